"""A service that lets some frames wait for a later turn of the loop."""

import asyncio

from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.service import ConnectionPeer, ServiceResult
from tests.unit.server.net.wires import Wire, World, frame, turn


class TurnTaker:
    """A service in which the frame "t" waits until the test resolves the future `turns[-1]`."""

    def __init__(self) -> None:
        self.world, self.turns = World(), list[asyncio.Future[None]]()

    def connect(self) -> Wire:
        def serve(peer: ConnectionPeer) -> TurnTaker:
            self.peer = peer
            return self

        return Wire(Connection(ConnectionOptions(self.world.registry, serve, self.world.flush)))

    def __call__(self, request: memoryview) -> ServiceResult:
        return self.world.serve(request)

    def reserve_turn(self, request: memoryview) -> asyncio.Future[None] | None:
        if request != b"t":
            return None
        self.turns.append(asyncio.get_running_loop().create_future())
        return self.turns[-1]


async def test_postponed_request_delays_later_requests_only_on_its_own_connection() -> None:
    service = TurnTaker()
    waiting, other = service.connect(), service.connect()
    waiting.send(frame(b"a") + frame(b"t") + frame(b"b"))
    waiting.send(frame(b"c"))
    other.send(frame(b"x"))
    await turn()
    assert (waiting.sent, other.sent) == (b"A;", b"X;")
    service.turns[-1].set_result(None)
    await turn()
    assert waiting.sent == b"A;T;B;C;"


async def test_request_postponed_to_a_later_event_loop_iteration_is_scheduled_only_once() -> None:
    service = TurnTaker()
    wire = service.connect()
    wire.send(frame(b"t") * 2)
    for expected in (b"T;", b"T;T;"):
        service.turns[-1].set_result(None)
        await turn()
        assert wire.sent == expected
    assert len(service.turns) == 2


async def test_postponed_request_is_canceled_when_its_client_disconnects() -> None:
    service = TurnTaker()
    wire = service.connect()
    wire.send(frame(b"t"))
    wire.abort()
    await turn()
    assert service.turns[-1].cancelled()
    assert "t" not in service.world.events


async def test_postponed_request_is_not_served_while_a_quota_mutes_the_connection() -> None:
    service = TurnTaker()
    wire = service.connect()
    wire.send(frame(b"t"))
    service.turns[-1].set_result(None)
    service.peer.mute(5)
    await asyncio.sleep(4)
    assert wire.sent == b""
    await asyncio.sleep(2)
    service.turns[-1].set_result(None)
    await turn()
    assert wire.sent == b"T;"
