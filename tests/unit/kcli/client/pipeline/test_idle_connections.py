"""Idle connections are closed in time, and no others."""

from dataclasses import dataclass

from kcli.client.pipeline.idle_connections import IdleConnections

LIMIT_MS = 60_000


@dataclass(eq=False)
class Connection:
    request_count: int = 0
    in_flight: int = 0


def test_only_a_connection_that_has_been_idle_for_so_long_is_closed() -> None:
    idling, unused, waiting, used = IdleConnections(LIMIT_MS, 0), Connection(), Connection(in_flight=1), Connection()
    found = {}
    for now in range(0, LIMIT_MS + LIMIT_MS // 10 + 1, 1000):
        used.request_count += now % 50_000 == 0
        if closed := idling.idle([unused, waiting, used], now):
            found[now] = closed
    assert found == {LIMIT_MS + LIMIT_MS // 10: [unused]}


def test_a_connection_may_be_idle_for_ever() -> None:
    idling, unused = IdleConnections(-1, 0), Connection()
    assert [idling.idle([unused], now) for now in (0, 1e6, 1e12)] == [[], [], []]


def test_a_new_connection_is_used_before_it_is_closed() -> None:
    idling, new = IdleConnections(0, 0), Connection()
    assert [idling.idle([new], now) for now in (0, 500, 1500)] == [[], [], [new]]
