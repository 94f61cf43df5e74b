"""Idle connections are closed in time, and no others."""

from dataclasses import dataclass

from kcli.client.pipeline.idle_connections import IdleConnections

LIMIT_MS = 60_000


@dataclass(eq=False)
class Connection:
    request_count: int = 0
    in_flight: int = 0


def test_only_connections_idle_past_the_limit_are_closed() -> None:
    idling, unused, waiting, used = IdleConnections(LIMIT_MS, 0), Connection(), Connection(in_flight=1), Connection()
    closed_at = {}
    for now in range(0, LIMIT_MS + LIMIT_MS // 10 + 1, 1000):
        used.request_count += now % 50_000 == 0
        if closed := idling.idle([unused, waiting, used], now):
            closed_at[now] = closed
    assert closed_at == {LIMIT_MS + LIMIT_MS // 10: [unused]}


def test_negative_idle_limit_never_closes_connections() -> None:
    idling, unused = IdleConnections(-1, 0), Connection()
    assert [idling.idle([unused], now) for now in (0, 1e6, 1e12)] == [[], [], []]


def test_new_connection_gets_a_grace_period_with_zero_idle_limit() -> None:
    idling, new = IdleConnections(0, 0), Connection()
    assert [idling.idle([new], now) for now in (0, 500, 1500)] == [[], [], [new]]
