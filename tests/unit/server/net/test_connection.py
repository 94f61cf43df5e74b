"""One connection: request frames in, responses out, in order. Runs in virtual time, over a fake transport."""

import asyncio
import logging
from collections.abc import Callable

import pytest

from kcli_server.net import connection_limits
from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.service import ConnectionPeer, Disconnect, ServiceResult, Settled
from tests.sim.loop import SimLoop
from tests.unit.server.net.wires import Later, Wire, World, frame, run, turn


async def test_all_requests_of_one_read_get_their_responses_in_one_write() -> None:
    world = World()
    wire = world.connect()
    wire.send(frame(b"a") + frame(b"b") + frame(b"c"))
    assert world.events == ["a", "b", "c", "flush"]
    assert wire.writes == [b"A;B;C;"]


async def test_large_in_memory_response_is_sent_in_one_write() -> None:
    world, pieces = World(), [b"head", bytes(2 * connection_limits.PORTION_BYTES), b"tail"]
    world.responses["f"] = lambda: list(pieces)
    wire = world.connect()
    wire.send(frame(b"f"))
    assert wire.writes == [b"".join(pieces)]


@pytest.mark.parametrize("at_a_time", [1, 2, 3, 5, 7])
async def test_request_frames_split_across_reads_are_reassembled(at_a_time: int) -> None:
    wire = World().connect()
    wire.send(frame(b"hello") + frame(b"") + frame(b"world"), at_a_time)
    assert wire.sent == b"HELLO;;WORLD;"


async def test_response_that_depends_on_a_log_flush_is_built_after_the_flush() -> None:
    world = World()

    def settle() -> Settled:
        world.events.append("settle")
        return [b"P;"]

    world.responses["p"] = lambda: Later(settle)
    wire = world.connect()
    wire.send(frame(b"p") + frame(b"p"))
    assert world.events == ["p", "p", "flush", "settle", "settle"]
    assert wire.writes == [b"P;P;"]


async def test_pending_async_request_delays_later_requests_on_its_connection() -> None:
    world = World()
    world.responses["w"] = world.wait("w")
    wire = world.connect()
    wire.send(frame(b"a") + frame(b"w") + frame(b"b"))
    wire.send(frame(b"c"))
    await turn()
    assert (wire.sent, [e for e in world.events if e != "flush"]) == (b"A;", ["a", "w"])
    world.later["w"].set_result([b"W;"])
    await turn()
    assert wire.sent == b"A;W;B;C;"


async def test_requests_that_wait_for_replication_do_not_delay_later_ones() -> None:
    world = World()
    for name in "pq":
        world.responses[name] = world.replicate(name)
    wire = world.connect()
    wire.send(frame(b"p") + frame(b"a"))
    wire.send(frame(b"q") + frame(b"b"))
    assert wire.sent == b""
    world.later["q"].set_result([b"Q;"])
    await turn()
    assert wire.sent == b"", "answers keep their order"
    world.later["p"].set_result([b"P;"])
    await turn()
    assert wire.sent == b"P;A;Q;B;"


async def test_number_of_responses_waiting_for_replication_is_limited() -> None:
    world = World()
    world.responses["p"] = world.replicate("p")
    wire = world.connect()
    wire.send(frame(b"p") + frame(b"x") * (connection_limits.PIPELINED_RESPONSES + 10))
    assert world.events.count("x") == connection_limits.PIPELINED_RESPONSES - 1
    world.later["p"].set_result([b"P;"])
    await turn()
    assert wire.sent == b"P;" + b"X;" * (connection_limits.PIPELINED_RESPONSES + 10)


async def test_a_client_with_many_requests_does_not_block_others() -> None:
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop)
    world = World()

    def slowly() -> ServiceResult:
        loop._jump.now_s += connection_limits.TURN_SECONDS / 2
        return [b"S;"]

    world.responses["slow"] = slowly
    greedy, other = world.connect(), world.connect()
    greedy.send(frame(b"slow") * 5)
    assert greedy.sent == b"S;S;"
    other.send(frame(b"b"))
    assert other.sent == b"B;"
    greedy.send(frame(b"c"))
    assert greedy.sent == b"S;S;", "what comes in the meantime waits behind the rest"
    await turn()
    await turn()
    assert greedy.sent == b"S;S;S;S;S;C;"


async def test_a_client_that_disconnects_before_its_next_turn_is_not_served() -> None:
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop)
    world = World()

    def slowly() -> ServiceResult:
        loop._jump.now_s += connection_limits.TURN_SECONDS
        return [b"S;"]

    world.responses["slow"] = slowly
    wire = world.connect()
    wire.send(frame(b"slow") * 3)
    wire.abort()
    await turn()
    assert world.events.count("slow") == 1


def test_earlier_responses_are_sent_before_the_server_closes_the_connection(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = World()

        def reject() -> ServiceResult:
            raise Disconnect("api key 999 is not served")

        world.responses["bad"] = reject
        wire = world.connect()
        wire.send(frame(b"a") + frame(b"bad") + frame(b"b"))
        assert (wire.sent, wire.closed) == (b"A;", True)

    with caplog.at_level(logging.WARNING):
        run(main)
    assert caplog.messages == ["closed the connection of 10.0.0.1: api key 999 is not served"]


async def test_pending_response_is_cancelled_when_the_client_disconnects() -> None:
    world = World()
    world.responses["w"] = world.wait("w")
    wire = world.connect()
    wire.send(frame(b"w"))
    await turn()
    wire.abort()
    await turn()
    assert world.later["w"].cancelled()
    assert (len(world.registry), world.registry.held_bytes) == (0, 0)


async def test_no_response_is_sent_if_replication_completes_after_a_disconnect() -> None:
    world = World()
    world.responses["p"] = world.replicate("p")
    wire = world.connect()
    wire.send(frame(b"p"))
    wire.abort()
    world.later["p"].set_result([b"P;"])
    await turn()
    assert wire.sent == b""


async def test_dual_stack_sockets_report_plain_ipv4_addresses() -> None:
    peers: list[ConnectionPeer] = []
    world = World()

    def serve(peer: ConnectionPeer) -> Callable[[memoryview], ServiceResult]:
        peers.append(peer)
        return world.serve

    Wire(Connection(ConnectionOptions(world.registry, serve, world.flush)), "::ffff:10.1.2.3")
    assert peers == [ConnectionPeer("10.1.2.3", 4711)]
