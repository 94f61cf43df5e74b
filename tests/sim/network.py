"""A network in memory with the guarantees of TCP, random delays, links that can be cut, and hosts that can crash.

    net = MemoryNetwork(rng)
    a, b = net.host("a"), net.host("b")      # each is a kcli_server.ports.Network
    net.cut("a", "b")                        # what a sends, b does not get (one way); mend() or mend("a", "b") ends it
    net.crash("b")                           # the process died: its kernel resets all its connections
    net.crash("b", power=True)               # the host died: nothing is sent; a finds out when it sends, and b is back
    net.trace = print                        # each event as one line

Dialing a cut link waits and times out; dialing a port without a listener is rejected. The behavior of a connection is
in tests/sim/transport.py.
"""

import asyncio
import contextvars
import errno
from collections.abc import Callable
from random import Random

from tests.sim.story import no_trace
from tests.sim.transport import MemoryTransport, os_error

HERE = {"", "0.0.0.0", "::", "localhost", "127.0.0.1", "::1"}
SYN_RETRY_S = (1, 2, 4, 8, 16, 32)
FIRST_EPHEMERAL_PORT = 32_768


class MemoryNetwork:
    def __init__(self, rng: Random, delay_s: tuple[float, float] = (0.000_05, 0.002)) -> None:
        self.rng, self.delay_range = rng, delay_s
        self.trace: Callable[[str], None] = no_trace
        self.listening: dict[tuple[str, int], Listener] = {}
        self._cut: set[tuple[str, str]] = set()
        self._down: set[str] = set()
        self._transports: list[MemoryTransport] = []
        self._next_port = FIRST_EPHEMERAL_PORT

    def host(self, name: str) -> Host:
        return Host(self, name)

    def cut(self, source: str, target: str) -> None:
        """Block all data from `source` to `target`. "*" is every host."""
        self._cut.add((source, target))
        self.note(f"cut {source}->{target}")

    def mend(self, source: str | None = None, target: str | None = None) -> None:
        """Remove a cut; without names, all of them."""
        self._cut = {path for path in self._cut if source and path != (source, target)}
        self.note("mend")

    def is_cut(self, source: str, target: str) -> bool:
        if not self._cut and not self._down:
            return False
        paths = {(source, target), ("*", target), (source, "*")}
        return source != target and (bool(paths & self._cut) or bool({source, target} & self._down))

    def crash(self, name: str, *, power: bool = False) -> None:
        """Close all connections of the host `name` without calling its callbacks again."""
        self.note(f"crash {name}")
        self.listening = {at: listener for at, listener in self.listening.items() if at[0] != name}
        for transport in self._transports:
            if transport.source == name:
                transport.vanish(reset_peer=not power)
        self._transports = [t for t in self._transports if t.source != name]
        if power:
            self._down.add(name)

    def restore(self, name: str) -> None:
        """The host is up again after a crash with `power`."""
        self._down.discard(name)

    def delay_s(self) -> float:
        (low, high), random = self.delay_range, self.rng.random
        return (low + (high - low) * random()) * (20 if random() < 0.01 else 1)

    def note(self, *words: object) -> None:
        """Add an event to the trace. The words are only joined if the trace is used."""
        if self.trace is not no_trace:
            self.trace(f"{asyncio.get_running_loop().time():.6f} {' '.join(map(str, words))}")

    def free_port(self) -> int:
        self._next_port += 1
        return self._next_port

    def connections(self, name: str) -> int:
        """How many connections a host has open."""
        self._transports = [t for t in self._transports if not t.gone]
        return sum(t.source == name for t in self._transports)

    def join(self, ours: asyncio.BaseProtocol, source: str, listener: Listener) -> None:
        theirs = listener.context.run(listener.make)
        address = (source, self.free_port())
        remote = MemoryTransport(self, ours, contextvars.copy_context(), address, listener.address)
        back = MemoryTransport(self, theirs, listener.context.copy(), listener.address, address)
        remote.peer, back.peer = back, remote
        self._transports = [t for t in self._transports if not t.gone] + [remote, back]
        back.soon(theirs.connection_made, back)
        remote.call(ours.connection_made, remote)


class Listener:
    def __init__(self, net: MemoryNetwork, make: Callable[[], asyncio.BaseProtocol], address: tuple[str, int]) -> None:
        self._net, self.make, self.address = net, make, address
        self.port = address[1]
        self.context = contextvars.copy_context()

    def close(self) -> None:
        self._net.listening.pop(self.address, None)


class Host:
    """The implementation of the server's Network interface for one simulated host."""

    def __init__(self, net: MemoryNetwork, name: str) -> None:
        self._net, self.name = net, name

    async def listen(
        self, make: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: object = None
    ) -> Listener:
        """Listen on a port of this host. `tls` is ignored."""
        if host not in HERE | {self.name}:
            raise os_error(errno.EADDRNOTAVAIL)
        address = (self.name, port or self._net.free_port())
        if address in self._net.listening:
            raise os_error(errno.EADDRINUSE)
        listener = self._net.listening[address] = Listener(self._net, make, address)
        return listener

    def machine(self) -> str:
        return self.name

    async def dial[P: asyncio.BaseProtocol](self, make: Callable[[], P], host: str, port: int, tls: object = None) -> P:
        target = self.name if host in HERE else host
        await self._syn(target)
        listener = self._net.listening.get((target, port))
        if listener is None:
            raise os_error(errno.ECONNREFUSED)
        ours = make()
        self._net.join(ours, self.name, listener)
        return ours

    async def _syn(self, target: str) -> None:
        for retry_s in (*SYN_RETRY_S, None):
            await asyncio.sleep(self._net.delay_s())
            if not self._net.is_cut(self.name, target) and not self._net.is_cut(target, self.name):
                return
            if retry_s is None:
                raise os_error(errno.ETIMEDOUT)
            await asyncio.sleep(retry_s)
