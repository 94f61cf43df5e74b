"""A Network that cannot reach some addresses, as if a cable were unplugged. For `kcli cluster partition`.

Each node on one side of a partition has the addresses of all nodes on the other side. That needs no privileges, and
does not affect clients.

An unreachable address rejects nothing, it is only silent: a new connection waits as long as its caller does, and an
open connection neither sends nor receives. When the partition ends, everything continues, as TCP does when the cable is
plugged in again.
"""

import asyncio
import logging
import ssl
from collections.abc import Callable
from typing import Any, cast

from kcli_server.ports import Listening, Network, Tls

MAX_HELD_BYTES = 64 << 20  # of unsent data; then the connection is closed, as TCP gives up as well

Address = tuple[str, int]

log = logging.getLogger(__name__)


class PartitionedNetwork:
    """Wraps a `Network`, and makes chosen addresses unreachable to simulate a network partition."""

    def __init__(self, network: Network) -> None:
        self._network = network
        self.cut: frozenset[Address] = frozenset()
        self._changed = asyncio.Event()
        self.connections: set[_HeldTransport] = set()

    async def listen(
        self, make: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: Tls | None = None
    ) -> Listening:
        return await self._network.listen(make, host, port, tls)

    def machine(self) -> str:
        return self._network.machine()

    async def dial[P: asyncio.BaseProtocol](
        self, make: Callable[[], P], host: str, port: int, tls: ssl.SSLContext | None = None
    ) -> P:
        """Connect; while the address is unreachable, wait. Raises OSError."""
        while (host, port) in self.cut:
            await self._changed.wait()

        def make_held() -> asyncio.BaseProtocol:
            inner = make()
            wrapper = _HeldBufferedProtocol if isinstance(inner, asyncio.BufferedProtocol) else _HeldStreamProtocol
            return wrapper(inner, (host, port), self.connections)

        protocol = await self._network.dial(make_held, host, port, tls)
        transport = cast(_HeldProtocol, protocol).transport
        transport.set_silent(transport.address in self.cut)  # it may have become unreachable meanwhile
        return cast(P, cast(_HeldProtocol, protocol).inner)

    def update(self, addresses: str) -> None:
        """Make these addresses unreachable, and all others reachable. Each is a line `host:port`."""
        cut = frozenset(_address(line) for line in addresses.split())
        if cut == self.cut:
            return
        if cut:
            log.warning("Cut off from %s", ", ".join(f"{host}:{port}" for host, port in sorted(cut)))
        else:
            log.warning("Not cut off from any address any more")
        self.cut = cut
        self._changed.set()
        self._changed = asyncio.Event()
        for transport in list(self.connections):
            transport.set_silent(transport.address in cut)


class _HeldTransport(asyncio.Transport):
    """A transport wrapper that, during a network partition, stops reading and holds back writes."""

    def __init__(self, transport: asyncio.Transport, address: Address) -> None:
        super().__init__()
        self.address = address
        self._transport, self._unsent = transport, bytearray()
        self._silent = False

    def set_silent(self, silent: bool) -> None:
        if silent == self._silent:
            return
        self._silent = silent
        if self._transport.is_closing():
            return
        if silent:
            self._transport.pause_reading()
        else:
            self._transport.resume_reading()
            unsent, self._unsent = self._unsent, bytearray()
            if unsent:
                self._transport.write(unsent)

    def write(self, data: Any) -> None:
        if not self._silent:
            self._transport.write(data)
        elif len(self._unsent) + len(data) > MAX_HELD_BYTES:
            self._transport.abort()
        else:
            self._unsent += data

    def abort(self) -> None:
        self._transport.abort()

    def close(self) -> None:
        self._transport.close()

    def is_closing(self) -> bool:
        return self._transport.is_closing()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self._transport.get_extra_info(name, default)


class _HeldProtocol(asyncio.BaseProtocol):
    """Wraps a protocol to give it a `_HeldTransport`, which a network partition can silence."""

    transport: _HeldTransport

    def __init__(self, inner: Any, address: Address, connections: set[_HeldTransport]) -> None:
        self.inner, self._address, self._connections = inner, address, connections

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = _HeldTransport(cast(asyncio.Transport, transport), self._address)
        self._connections.add(self.transport)
        self.inner.connection_made(self.transport)

    def connection_lost(self, exc: Exception | None) -> None:
        self._connections.discard(self.transport)
        self.inner.connection_lost(exc)

    def pause_writing(self) -> None:
        self.inner.pause_writing()

    def resume_writing(self) -> None:
        self.inner.resume_writing()

    def eof_received(self) -> bool | None:
        return cast("bool | None", self.inner.eof_received())


class _HeldStreamProtocol(_HeldProtocol, asyncio.Protocol):
    def data_received(self, data: bytes) -> None:
        self.inner.data_received(data)


class _HeldBufferedProtocol(_HeldProtocol, asyncio.BufferedProtocol):
    """A `_HeldProtocol` for buffered protocols. It is not also an asyncio.Protocol, as asyncio would copy the data."""

    def get_buffer(self, sizehint: int) -> memoryview:
        return cast(memoryview, self.inner.get_buffer(sizehint))

    def buffer_updated(self, nbytes: int) -> None:
        self.inner.buffer_updated(nbytes)


def _address(line: str) -> Address:
    host, _, port = line.rpartition(":")
    return host, int(port)
