"""The limits on each connection and on all connections of a node hold, whatever a peer does."""

import asyncio
import logging
from dataclasses import replace
from struct import pack

import pytest

from kcli_server.net import connection_limits
from kcli_server.net.connection_limits import READ_MAX_BYTES, READ_MIN_BYTES, READ_TOGETHER_BYTES, ConnectionLimits
from kcli_server.net.service import ServiceResult
from tests.unit.server.net.wires import World, frame, run, turn


async def test_read_buffer_grows_for_a_large_frame_and_shrinks_later() -> None:
    world = World(connections_max_idle_ms=8_000)
    wire = world.connect()
    body = b"z" * 3_000_000
    wire.send(frame(body)[:100_000], 10_000)
    assert len(wire.protocol.get_buffer(-1)) < 200_000, "a length field alone takes no memory"
    wire.send(frame(body)[100_000:], 10_000)
    assert wire.sent == body.upper() + b";"
    await asyncio.sleep(2.5)
    assert len(wire.protocol.get_buffer(-1)) == READ_MIN_BYTES


@pytest.mark.parametrize(
    ("limits", "buffer_bytes"),
    [
        ({}, READ_TOGETHER_BYTES),
        ({"queued_max_request_bytes": 10_000_000}, READ_MAX_BYTES),
        ({"socket_request_max_bytes": 500_000}, READ_MAX_BYTES),
    ],
)
async def test_busy_connection_gets_a_larger_read_buffer(limits: dict[str, int], buffer_bytes: int) -> None:
    wire = World(**limits).connect()
    wire.send(frame(b"x" * 1000) * 2_000)
    assert buffer_bytes // 2 < len(wire.protocol.get_buffer(-1)) <= buffer_bytes
    assert wire.sent == (b"X" * 1000 + b";") * 2_000


@pytest.mark.parametrize("size", [-1, 101, 2**31 - 1, -(2**31)])
def test_a_frame_with_an_invalid_size_closes_only_its_connection(size: int, caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = World(socket_request_max_bytes=100)
        bad, good = world.connect(), world.connect("10.0.0.2")
        bad.send(frame(b"a") + pack(">i", size) + b"garbage" * 9)
        assert (bad.sent, bad.closed) == (b"A;", True)
        bad.send(frame(b"b"))
        good.send(frame(b"c" * 100))
        assert good.sent == b"C" * 100 + b";"

    with caplog.at_level(logging.WARNING):
        run(main)
    (line,) = caplog.messages
    assert f"a frame of {size} bytes" in line


def test_warnings_about_misbehaving_clients_are_rate_limited(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = World()
        for _ in range(100):
            world.connect().send(pack(">i", -1))
        await asyncio.sleep(1.5)
        world.connect().send(pack(">i", -1))

    with caplog.at_level(logging.WARNING):
        run(main)
    assert len(caplog.messages) == connection_limits.COMPLAINTS_PER_SECOND + 2
    assert caplog.messages[-2] == "and 95 more such lines"


async def test_requests_are_not_served_while_the_client_reads_no_responses() -> None:
    world = World()
    wire = world.connect()
    wire.protocol.pause_writing()
    wire.send(frame(b"x" * 1000) * 100)
    assert (world.events, wire.reading) == ([], False)
    assert len(wire.unread) >= 100 * 1004 - READ_MIN_BYTES
    wire.protocol.resume_writing()
    await asyncio.sleep(0)
    assert wire.reading
    wire.send(wire.unread)
    assert wire.sent == (b"X" * 1000 + b";") * 100


async def test_buffered_responses_are_sent_once_they_exceed_the_size_limit() -> None:
    world = World()
    world.responses["big"] = lambda: [bytes(connection_limits.RESPONSE_BUFFER_BYTES + 1)]
    wire = world.connect()
    wire.send(frame(b"big") * 3)
    assert list(map(len, wire.writes)) == [connection_limits.RESPONSE_BUFFER_BYTES + 1] * 3


async def test_size_of_responses_waiting_for_replication_is_limited() -> None:
    world = World()
    world.responses["p"] = world.replicate("p")
    world.responses["big"] = lambda: [bytes(connection_limits.RESPONSE_BUFFER_BYTES // 2 + 1)]
    wire = world.connect()
    wire.send(frame(b"p") + frame(b"big") * 9)
    wire.send(frame(b"big"))
    assert world.events.count("big") == 2
    world.later["p"].set_result([b"P;"])
    await turn()
    assert world.events.count("big") == 10


async def test_serving_stops_when_the_client_stops_reading() -> None:
    world = World()
    wire = world.connect()

    def big() -> ServiceResult:
        wire.protocol.pause_writing()  # what a transport does once its buffer is full
        return [bytes(connection_limits.RESPONSE_BUFFER_BYTES + 1)]

    world.responses["big"] = big
    wire.send(frame(b"big") * 3)
    assert world.events.count("big") == 1
    wire.protocol.resume_writing()
    await asyncio.sleep(0)
    assert world.events.count("big") == 2


async def test_connection_stops_reading_after_one_buffer_while_a_response_is_pending() -> None:
    world = World()
    world.responses["w"] = world.wait("w")
    wire = world.connect()
    wire.send(frame(b"w"))
    wire.send(frame(b"x" * 1000) * 1000)
    assert not wire.reading
    assert len(wire.unread) >= 1000 * 1004 - READ_MAX_BYTES
    await turn()
    world.later["w"].set_result([b"W;"])
    await turn()
    assert wire.reading
    wire.send(wire.unread)
    assert wire.sent == b"W;" + (b"X" * 1000 + b";") * 1000


async def test_only_idle_connections_are_closed() -> None:
    world = World(connections_max_idle_ms=10_000)
    silent, half, busy, waiting = (world.connect(f"10.0.0.{n}") for n in range(4))
    world.responses["w"] = world.wait("w")
    half.send(frame(b"abc")[:5])
    waiting.send(frame(b"w"))
    for _ in range(13):
        busy.send(frame(b"x"))
        await asyncio.sleep(1)
    assert (silent.aborted, half.aborted, busy.aborted, waiting.aborted) == (True, True, False, False)
    assert len(world.registry) == 2


async def test_a_connection_is_not_closed_before_its_idle_time() -> None:
    world = World(connections_max_idle_ms=10_000)
    await asyncio.sleep(0.7)
    wire = world.connect()
    await asyncio.sleep(9.9)
    assert not wire.closed


async def test_closing_connection_is_aborted_if_its_last_responses_are_not_read() -> None:
    world = World(connections_max_idle_ms=10_000)
    wire = world.connect()
    wire.send(frame(b"a") + pack(">i", -1))
    assert wire.closed
    assert not wire.aborted
    await asyncio.sleep(15)
    assert wire.aborted


def test_connections_beyond_the_limit_wait_until_others_end(caplog: pytest.LogCaptureFixture) -> None:
    """KIP-402."""

    async def main() -> None:
        world = World(max_connections=2)
        first, second, third, fourth = wires = [world.connect(f"10.0.0.{n}") for n in range(4)]
        for wire in wires:
            wire.send(frame(b"a"))
        assert [wire.sent for wire in wires] == [b"A;", b"A;", b"", b""]
        first.abort()
        await turn()
        assert [wire.sent for wire in wires] == [b"A;", b"A;", b"A;", b""], "in the order in which they came"
        fourth.abort()
        second.abort()
        third.abort()
        await turn()
        assert len(world.registry) == 0
        assert not world.connect().closed

    with caplog.at_level(logging.WARNING):
        run(main)
    assert caplog.messages == [f"a connection from 10.0.0.{n} waits: max.connections=2 reached" for n in (2, 3)]


async def test_longest_idle_connection_is_closed_to_admit_a_broker() -> None:
    world = World(max_connections=2, connections_max_idle_ms=8_000)
    silent, busy = world.connect(), world.connect()
    await asyncio.sleep(1.5)
    busy.send(frame(b"a"))
    await asyncio.sleep(1)
    broker = world.connect(protected=True)
    assert [wire.closed for wire in (silent, busy, broker)] == [True, False, False]


async def test_the_number_of_waiting_connections_is_limited() -> None:
    world = World(max_connections=1)
    wires = [world.connect() for _ in range(connection_limits.WAITING_CONNECTIONS + 3)]
    assert sum(wire.closed for wire in wires) == 2


async def test_raising_max_connections_admits_waiting_connections() -> None:
    world = World(max_connections=1)
    wires = [world.connect() for _ in range(3)]
    for wire in wires:
        wire.send(frame(b"a"))
    world.registry.limits = replace(world.registry.limits, max_connections=2)
    await turn()
    assert [wire.sent for wire in wires] == [b"A;", b"A;", b""]


async def test_the_number_of_connections_per_address_is_limited() -> None:
    world = World(max_connections_per_ip=1)
    first = world.connect("10.0.0.1")
    assert not first.closed
    assert world.connect("10.0.0.1").closed
    assert not world.connect("10.0.0.2").closed
    first.abort()
    assert not world.connect("10.0.0.1").closed


async def test_lowering_max_connections_closes_idle_clients_but_not_brokers() -> None:
    world = World(connections_max_idle_ms=8_000)
    broker = world.connect(protected=True)
    busy, first, second = (world.connect() for _ in range(3))
    await asyncio.sleep(1.5)
    busy.send(frame(b"a"))
    await asyncio.sleep(1)
    world.registry.limits = replace(world.registry.limits, max_connections=2)
    assert [wire.closed for wire in (broker, busy, first, second)] == [False, False, True, True]


async def test_connection_limits_can_be_overridden_per_address_and_listener() -> None:
    world = World()
    world.registry.limits = ConnectionLimits(
        max_connections_per_ip=1,
        max_connections_per_ip_overrides={"10.0.0.7": 2, "10.0.0.8": 0},
        max_connections_of_listener={"EXTERNAL": 1},
    )
    assert [world.connect("10.0.0.7").closed for _ in range(3)] == [False, False, True]
    assert [world.connect(host).closed for host in ("10.0.0.8", "10.0.0.9")] == [True, False]
    external = [world.connect(f"10.0.1.{n}", listener="EXTERNAL") for n in range(2)]
    for wire in external:
        wire.send(frame(b"a"))
    assert [wire.sent for wire in external] == [b"A;", b""], "the second one waits"


async def test_the_rate_of_new_connections_is_limited() -> None:
    """KIP-612: one second's worth of connections is accepted at once."""

    world = World(max_connection_creation_rate=2)
    wires = [world.connect() for _ in range(4)]
    for wire in wires:
        wire.send(frame(b"a"))
    assert [wire.sent for wire in wires] == [b"A;", b"A;", b"", b""]
    await asyncio.sleep(0.6)
    assert [wire.sent for wire in wires] == [b"A;", b"A;", b"A;", b""]
    await asyncio.sleep(0.6)
    assert wires[3].sent == b"A;"


def test_connections_are_rejected_before_logs_run_out_of_open_files(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = World(connections_with_files=2)
        assert [world.connect().closed for _ in range(3)] == [False, False, True]

    run(main)
    assert "its 2 connections exhaust the open file limit (ulimit -n)" in caplog.text


async def test_a_connection_beyond_the_rate_of_its_address_is_closed_after_a_delay() -> None:
    """KIP-612: a client that is disconnected immediately would reconnect immediately."""

    world = World(lambda address: 0.5 if address == "10.0.0.7" else 0.0)
    held, other = world.connect("10.0.0.7"), world.connect()
    for wire in held, other:
        wire.send(frame(b"a") * 20_000)
    assert other.sent
    await asyncio.sleep(0.4)
    assert (held.sent, held.closed, len(world.registry)) == (b"", False, 2)
    await asyncio.sleep(0.2)
    assert (held.sent, held.closed, len(world.registry)) == (b"", True, 1)


async def test_the_memory_of_large_frames_is_limited() -> None:
    """The limit is queued.max.request.bytes."""

    world = World(queued_max_request_bytes=1_000_000)
    body = b"y" * 900_000
    wires = [world.connect(f"10.0.0.{n}") for n in range(5)]
    for wire in wires:
        wire.send(frame(body)[:-1])
    assert [wire.reading for wire in wires] == [True, True, False, False, False]
    assert world.registry.held_bytes <= 1_000_000 + 900_004
    for wire in wires[:2]:
        wire.send(frame(body)[-1:])
    assert [len(wire.sent) for wire in wires[:2]] == [900_001, 900_001]
    assert [wire.reading for wire in wires] == [True] * 4 + [False], "as many go on as there is room for"


async def test_the_memory_of_a_closed_connection_is_released() -> None:
    world = World(queued_max_request_bytes=1_000_000)
    first, second = world.connect(), world.connect()
    first.send(frame(b"y" * 2_000_000)[:-1])
    second.send(frame(b"z" * 2_000_000)[:-1])
    assert not second.reading
    first.abort()
    assert second.reading
    second.send(second.unread + b"z")
    assert len(second.sent) == 2_000_001
    assert world.registry.held_bytes == 0


async def test_close_all_closes_every_connection() -> None:
    world = World()
    wires = [world.connect() for _ in range(3)]
    world.registry.close_all()
    assert all(wire.aborted for wire in wires)
    assert len(world.registry) == 0
