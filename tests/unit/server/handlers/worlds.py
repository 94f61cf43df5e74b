"""Shared by tests of handlers: a broker in virtual time, with a disk in memory."""

from collections.abc import Awaitable, Callable
from random import Random
from struct import pack

from kcli_server.net.service import Service, ServiceResult
from tests.sim.disk import MemoryDisk
from tests.sim.doors import SimClock, SimRng, SimWorkers
from tests.sim.loop import simulate
from tests.support.server_parts.data_plane import DataPlane


def plane(**options: object) -> DataPlane:
    """Create a DataPlane with these topics and options. Call it in the event loop that the test uses."""
    clock = SimClock()
    disk = MemoryDisk(clock.timestamp_ms)
    return DataPlane(disk, clock, SimRng(Random(0)), workers=SimWorkers(disk, Random(0)), **options)  # type: ignore[arg-type]


def run(main: Callable[[], Awaitable[None]]) -> None:
    """Run a test's body in virtual time."""

    async def body() -> None:
        await main()

    simulate(body())


def memory(plane: DataPlane) -> MemoryDisk:
    assert isinstance(plane.disk, MemoryDisk)
    return plane.disk


def serve_frame(service: Service, frame: bytes | memoryview) -> ServiceResult:
    """Serve a request frame (without its size prefix) as a connection does, trying the fast paths first."""
    received = memoryview(bytearray(pack(">i", len(frame)) + frame))
    served = service.serve_repeated(received, 0, len(received))
    return service(received[4:]) if served is None else served[0]
