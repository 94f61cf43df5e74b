"""A service that lets some frames wait for a later turn of the loop."""

import asyncio

from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.service import Answer, ConnectionPeer
from tests.unit.server.net.wires import Wire, World, frame, turn


class TurnTaker:
    """The frame "t" has to wait until the test ends `turns[-1]`."""

    def __init__(self) -> None:
        self.world, self.turns = World(), list[asyncio.Future[None]]()

    def connect(self) -> Wire:
        def serve(peer: ConnectionPeer) -> TurnTaker:
            self.peer = peer
            return self

        return Wire(Connection(ConnectionOptions(self.world.registry, serve, self.world.flush)))

    def __call__(self, request: memoryview) -> Answer:
        return self.world.serve(request)

    def reserve_turn(self, request: memoryview) -> asyncio.Future[None] | None:
        if request != b"t":
            return None
        self.turns.append(asyncio.get_running_loop().create_future())
        return self.turns[-1]


async def test_a_frame_that_waits_for_its_turn_delays_later_ones_but_no_other_connection() -> None:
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


async def test_each_frame_reserves_one_turn() -> None:
    service = TurnTaker()
    wire = service.connect()
    wire.send(frame(b"t") * 2)
    for answered in (b"T;", b"T;T;"):
        service.turns[-1].set_result(None)
        await turn()
        assert wire.sent == answered
    assert len(service.turns) == 2


async def test_a_client_that_disconnects_gives_up_its_turn() -> None:
    service = TurnTaker()
    wire = service.connect()
    wire.send(frame(b"t"))
    wire.abort()
    await turn()
    assert service.turns[-1].cancelled()
    assert "t" not in service.world.events


async def test_a_turn_does_not_end_the_pause_of_a_quota() -> None:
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
