"""kcli's own network code in a simulated cluster: only its sockets and its selector are replaced."""

import asyncio
import selectors
from collections.abc import Callable, Mapping, Sequence
from random import Random
from typing import Any

from kcli.client.connection import Address, Connection
from kcli.client.pipeline.broker_connection import BrokerConnection
from kcli.client.pipeline.handshake import read_versions, versions_request
from kcli.client.pipeline.network import SEED, Network
from kcli.errors import Unreachable
from kcli_protocol.buffers import Buffer
from tests.sim.network import Host
from tests.sim.turns import Turns


class Socket(asyncio.Protocol):
    """A replacement for a non-blocking socket.

    As with TCP, a closed socket still sends its data. But a response that is unread, or arrives later, resets the
    connection, which discards what the peer has not read.
    """

    def __init__(self, changed: asyncio.Event) -> None:
        self.received, self.lost, self.sent = bytearray(), False, bytearray()
        self.transport: Any = None
        self._changed = changed

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        if self.lost:
            self.transport.abort()
        self.received += data
        self._changed.set()

    def connection_lost(self, exc: Exception | None) -> None:
        self.lost = True
        self._changed.set()

    def setblocking(self, on: bool) -> None:
        assert not on

    def setsockopt(self, level: int, option: int, value: int) -> None:
        """Socket options change nothing in the simulation."""

    def sendmsg(self, buffers: Sequence[Buffer]) -> int:
        self.sent += b"".join(buffers)
        return sum(map(len, buffers))

    def recv_into(self, room: memoryview) -> int:
        size = min(len(room), len(self.received))
        if not size and not self.lost:
            raise BlockingIOError
        room[:size] = self.received[:size]
        del self.received[:size]
        return size

    def fileno(self) -> int:
        return 1_000_000 + id(self) % 1_000_000

    def close(self) -> None:
        self.lost = True


class Selector:
    """A replacement for the selector: while kcli waits for sockets, the simulation continues."""

    def __init__(self, turns: Turns, changed: asyncio.Event) -> None:
        self._turns, self._changed = turns, changed
        self._keys: dict[Any, selectors.SelectorKey] = {}
        self.sockets: dict[BrokerConnection, Socket] = {}

    def register(self, file: Any, events: int, data: Any = None) -> None:
        self._keys[file] = selectors.SelectorKey(file, 0, events, data)

    def modify(self, file: Any, events: int, data: Any = None) -> None:
        self.register(file, events, data)

    def unregister(self, file: Any) -> None:
        self._keys.pop(file)

    def close(self) -> None:
        self._turns.wait(self.send)

    def select(self, timeout: float) -> list[tuple[selectors.SelectorKey, int]]:
        self._turns.wait(lambda: self._wait(timeout))
        return [
            (key, selectors.EVENT_READ)
            for key in list(self._keys.values())
            if isinstance(key.data, BrokerConnection) and self._ready(self.sockets[key.data])
        ]

    @staticmethod
    def _ready(socket: Socket) -> bool:
        return bool(socket.received) or socket.lost

    async def send(self) -> None:
        for link, socket in list(self.sockets.items()):
            if socket.sent:
                socket.transport.write(bytes(socket.sent))
                socket.sent.clear()
            if socket.lost:
                if socket.received:
                    socket.transport.abort()
                else:
                    socket.transport.write_eof()
                if link not in self._keys:
                    del self.sockets[link]

    async def _wait(self, seconds: float) -> None:
        await self.send()
        if any(self._ready(socket) for link, socket in self.sockets.items() if link in self._keys):
            return
        self._changed.clear()
        try:
            async with asyncio.timeout(max(seconds, 0.000_01)):
                await self._changed.wait()
        except TimeoutError:
            return


class SimNetwork(Network):
    """kcli's Network on a simulated network. `host` is the simulated host of this client.

    To imitate older brokers, set `newest_versions` for some APIs before the start.
    """

    def __init__(self, turns: Turns, host: Host, connection: Connection, rng: Random, **more: Any) -> None:
        loop = asyncio.get_running_loop()
        super().__init__(connection, clock=loop.time, rng=rng, **more)
        self._turns, self._host, self._changed = turns, host, asyncio.Event()
        self.before_poll: Callable[[], None] = lambda: None
        self.newest_versions: Mapping[int, int] = {}
        self._dialer.begin_attempt = self._connect
        self._selector.close()
        self._selector = self._simulated = Selector(turns, self._changed)  # type: ignore[assignment]

    def poll(self, timeout_ms: float) -> set[int]:
        self.before_poll()
        return super().poll(timeout_ms)

    def work_for(self, seconds: float) -> None:
        """Let time pass without a poll. What has been written to the sockets still reaches the brokers."""
        self._turns.wait(self._simulated.send)
        self._turns.wait(lambda: asyncio.sleep(seconds))

    def start(self) -> None:
        self._dialer.start(SEED, self._connection.bootstrap[0])

    def _connect(self, node: int, address: Address) -> None:
        """Open a connection without any connection delay; other delays are simulated elsewhere."""
        link = self._turns.wait(lambda: self._dial(address))
        self._dialer.finish_attempt(node, address, link or Unreachable(f"Nobody answers at {address}"))
        self._accept_opened()

    async def _dial(self, address: Address) -> BrokerConnection | None:
        try:
            async with asyncio.timeout(1):
                socket = await self._host.dial(lambda: Socket(self._changed), *address)
                socket.transport.write(versions_request("sim", 3))
                while len(socket.received) < 4 or len(socket.received) < 4 + int.from_bytes(socket.received[:4]):
                    if socket.lost:
                        return None
                    self._changed.clear()
                    await self._changed.wait()
        except TimeoutError, OSError:
            return None
        versions = read_versions(bytes(socket.received[4:]), 3, str(address))
        socket.received.clear()
        assert versions
        older = {api: (versions.versions[api][0], newest) for api, newest in self.newest_versions.items()}
        versions = versions._replace(versions={**versions.versions, **older})
        link = BrokerConnection(socket, address, "sim", versions, self.now_ms)  # type: ignore[arg-type]
        self._simulated.sockets[link] = socket
        return link
