"""A service that handles runs of identical requests together: the connection responds as if each had come alone."""

from random import Random

import pytest

from kcli_server.net import connection_limits
from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.net.service import ServedFrames, ServiceResult, Settled
from tests.support.thorough import seeds
from tests.unit.server.net.wires import Later, Wire, World, frame, turn

BEHIND = 5  # bytes of a frame "r", with its size


class Repeater:
    """A service that handles runs of the frames "r" or "w" together, and passes all other frames to `World`."""

    def __init__(self, world: World) -> None:
        self.world = world

    def __call__(self, request: memoryview) -> ServiceResult:
        return [b"R;"] if bytes(request) == b"r" else self.world.serve(request)

    def serve_repeated(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        for kind in b"rw":
            stop = start
            while stop + BEHIND <= end and received[stop : stop + BEHIND] == frame(bytes([kind])):
                stop += BEHIND
            count = (stop - start) // BEHIND
            if count:
                self.world.events.append(f"{kind:c} {count}")
                return (self._done(count) if kind == ord("r") else self.world.replicate("w")()), stop
        return None

    def _done(self, count: int) -> ServiceResult:
        def settle() -> Settled:
            self.world.events.append("settle")
            return [b"R;" * count]

        return Later(settle)


def connect(world: World) -> Wire:
    return Wire(Connection(ConnectionOptions(world.registry, lambda peer: Repeater(world), world.flush)))


async def test_fast_path_flushes_the_log_once_before_responding_to_pipelined_requests() -> None:
    world = World()
    wire = connect(world)
    wire.send(frame(b"r") * 3)
    assert (world.events, wire.writes) == (["r 3", "flush", "settle"], [b"R;R;R;"])


async def test_mixed_fast_path_and_normal_requests_get_ordered_responses_in_one_write() -> None:
    world = World()
    wire = connect(world)
    wire.send(frame(b"r") * 2 + frame(b"x") + frame(b"r") + frame(b"r")[:3])
    assert (world.events, wire.writes) == (["r 2", "x", "r 1", "flush", "settle", "settle"], [b"R;R;X;R;"])
    wire.send(frame(b"r")[3:] + frame(b"y"))
    assert wire.sent == b"R;R;X;R;R;Y;"


async def test_fast_path_responses_are_not_sent_before_earlier_pending_responses() -> None:
    world = World()
    wire = connect(world)
    wire.send(frame(b"w") * 2)
    wire.send(frame(b"r") * 2)
    assert wire.sent == b""
    world.later["w"].set_result([b"W;W;"])
    await turn()
    assert wire.sent == b"W;W;R;R;"


async def test_fast_path_requests_count_toward_the_limit_on_pending_responses() -> None:
    world = World()
    wire = connect(world)
    for _ in range(connection_limits.PIPELINED_RESPONSES + 3):
        wire.send(frame(b"w"))
    assert world.events.count("w 1") == connection_limits.PIPELINED_RESPONSES


async def test_fast_path_is_disabled_if_socket_request_max_bytes_is_below_the_read_buffer() -> None:
    world = World(socket_request_max_bytes=connection_limits.READ_MAX_BYTES - 1)
    wire = connect(world)
    wire.send(frame(b"r") * 2)
    assert (world.events, wire.sent) == ([], b"R;R;")


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
async def test_responses_do_not_depend_on_how_requests_are_split_across_reads(seed: int) -> None:
    rng = Random(seed)
    texts = [rng.choice([b"r", b"r", b"r", b"x", b"y" * rng.randrange(40_000)]) for _ in range(200)]
    wire = connect(World())
    wire.send(b"".join(map(frame, texts)), rng.choice([500, 5_000, 20_000, 1 << 30]))
    await turn(50)
    assert wire.sent == b"".join(text.upper() + b";" for text in texts)
