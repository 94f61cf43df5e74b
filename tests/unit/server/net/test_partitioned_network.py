"""Network partitions over real loopback sockets.

No data flows while an address is cut off, and all data arrives after healing.
"""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from kcli_server.net.partitioned_network import MAX_HELD_BYTES, PartitionedNetwork
from kcli_server.net.tcp_network import TcpNetwork

HOST = "127.0.0.1"


class Echo(asyncio.Protocol):
    transport: asyncio.Transport

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.transport.write(data)


class Caller(asyncio.BufferedProtocol):
    """A client protocol that collects the data it receives."""

    def __init__(self) -> None:
        self.heard, self.lost, self.news = b"", False, asyncio.Event()
        self._buffer = memoryview(bytearray(1024))

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def connection_lost(self, exc: Exception | None) -> None:
        self.lost = True
        self.news.set()

    def get_buffer(self, sizehint: int) -> memoryview:
        return self._buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.heard += self._buffer[:nbytes]
        self.news.set()

    async def until(self, expected: bytes) -> None:
        async with asyncio.timeout(10):
            while self.heard != expected:
                self.news.clear()
                await self.news.wait()


class PlainCaller(asyncio.Protocol):
    def __init__(self) -> None:
        self.heard: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        transport.write(b"plain")

    def data_received(self, data: bytes) -> None:
        self.heard.set_result(data)


class World:
    """An echo server at one port, and a network that can be cut off from it."""

    def __init__(self) -> None:
        self.cuts = PartitionedNetwork(TcpNetwork())
        self.echoes: list[Echo] = []

    def echo(self) -> Echo:
        self.echoes.append(Echo())
        return self.echoes[-1]

    def cut(self, *ports: int) -> None:
        self.cuts.update("".join(f"{HOST}:{port}\n" for port in ports))


def run_scenario(scene: Callable[[World, int], Awaitable[None]]) -> None:
    async def all_of_it() -> None:
        world = World()
        server = await world.cuts.listen(world.echo, HOST, 0)
        try:
            await scene(world, server.port)
        finally:
            server.close()
            for end in (*world.cuts.connections, *(echo.transport for echo in world.echoes)):
                end.abort()
            await asyncio.sleep(0)  # what was aborted is closed in the next turn

    asyncio.run(all_of_it())


async def wait_for_possible_echo(caller: Caller) -> None:
    """Wait for an echo on another connection; by then, any echo for `caller` would have arrived too."""
    ours = caller.transport.get_extra_info("peername")
    other = await TcpNetwork().dial(Caller, *ours[:2])
    other.transport.write(b"x")
    await other.until(b"x")
    other.transport.abort()


def test_data_sent_during_a_network_partition_arrives_only_after_it_heals() -> None:
    async def scene(world: World, port: int) -> None:
        caller = await world.cuts.dial(Caller, HOST, port)
        caller.transport.write(b"one ")
        await caller.until(b"one ")
        world.cut(port)
        caller.transport.write(b"two ")
        caller.transport.write(b"three")
        await wait_for_possible_echo(caller)
        assert (caller.heard, caller.lost) == (b"one ", False)
        world.cut()
        await caller.until(b"one two three")

    run_scenario(scene)


def test_new_connection_waits_until_the_network_partition_heals() -> None:
    async def scene(world: World, port: int) -> None:
        world.cut(port)
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.05):
                await world.cuts.dial(Caller, HOST, port)
        waiting = asyncio.ensure_future(world.cuts.dial(Caller, HOST, port))
        world.cut(port, 1)
        await asyncio.sleep(0)
        assert not waiting.done()
        world.cut()
        (await waiting).transport.write(b"here")
        await waiting.result().until(b"here")

    run_scenario(scene)


def test_network_partition_leaves_other_addresses_reachable() -> None:
    async def scene(world: World, port: int) -> None:
        world.cut(port + 1)
        caller = await world.cuts.dial(PlainCaller, HOST, port)
        async with asyncio.timeout(10):
            assert await caller.heard == b"plain"

    run_scenario(scene)


def test_partitioned_connection_with_too_much_unsent_data_is_closed() -> None:
    async def scene(world: World, port: int) -> None:
        caller = await world.cuts.dial(Caller, HOST, port)
        caller.transport.write(b"accepted")
        await caller.until(b"accepted")  # asyncio leaks a connection that it accepts while its server closes
        world.cut(port)
        caller.transport.write(bytes(MAX_HELD_BYTES))
        assert not caller.transport.is_closing()
        caller.transport.write(b"x")
        assert caller.transport.is_closing()
        world.cut()

    run_scenario(scene)
