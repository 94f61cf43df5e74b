"""The production `Network`: TCP sockets on the running event loop."""

import asyncio
import errno
import socket
import ssl
from collections.abc import Callable

from kcli_server.net.tls_server import TlsServer
from kcli_server.ports import Listening, Tls

BACKLOG = 1024  # connections that the kernel queues until they are accepted


class _Server:
    def __init__(self, server: asyncio.Server) -> None:
        self._server = server
        self.port = int(server.sockets[0].getsockname()[1])

    def close(self) -> None:
        self._server.close()


class TcpNetwork:
    async def listen(
        self, make: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: Tls | None = None
    ) -> Listening:
        """Listen on an address; an empty host means all addresses of this machine, with IPv6 if it has that."""
        loop = asyncio.get_running_loop()
        if tls is not None:
            return TlsServer(await _bound(host, port) if host else [_any_address(port)], make, tls)
        if host:
            addresses = [address for _, address in await _addresses(host)]
            # For port 0 each address would get a different port, and only one can be returned.
            return _Server(await loop.create_server(make, addresses if port else addresses[:1], port, backlog=BACKLOG))
        return _Server(await loop.create_server(make, sock=_any_address(port), backlog=BACKLOG))

    async def dial[P: asyncio.BaseProtocol](
        self, make: Callable[[], P], host: str, port: int, tls: ssl.SSLContext | None = None
    ) -> P:
        """Connect to a host. Raises OSError.

        Raises ConnectionRefusedError if all of the host's addresses refuse the connection, which asyncio reports only
        in its message.
        """
        try:
            _, protocol = await asyncio.get_running_loop().create_connection(make, host, port, ssl=tls)
        except OSError as e:
            parts = str(e).removeprefix("Multiple exceptions: ").split(", [Errno ")
            if e.errno is None and all(
                part.removeprefix("[Errno ").startswith(f"{errno.ECONNREFUSED}]") for part in parts
            ):
                raise ConnectionRefusedError(errno.ECONNREFUSED, str(e)) from e
            raise
        return protocol

    def machine(self) -> str:
        """The full name of this machine; "localhost" if the name does not resolve."""
        name = socket.getfqdn()
        try:
            socket.getaddrinfo(name, None)
        except OSError:
            return "localhost"
        return name


async def _bound(host: str, port: int) -> list[socket.socket]:
    """A listening socket for each address of a host name. Raises OSError."""
    sockets: list[socket.socket] = []
    try:
        for family, address in await _addresses(host):
            chosen_port = port or (sockets[0].getsockname()[1] if sockets else 0)
            sockets.append(socket.create_server((address, chosen_port), family=family, backlog=BACKLOG))
    except OSError:
        for listening in sockets:
            listening.close()
        raise
    return sockets


async def _addresses(host: str) -> list[tuple[socket.AddressFamily, str]]:
    """The addresses of a host name that this machine can bind. Raises OSError: the name does not resolve.

    /etc/hosts may give localhost an IPv6 address where IPv6 is off. If no address can be bound, all are returned, so
    that listening on them raises the reason.
    """
    resolved = await asyncio.get_running_loop().getaddrinfo(host, 0, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    addresses = [
        *dict.fromkeys((socket.AddressFamily(family), str(address[0])) for family, _, _, _, address in resolved)
    ]
    return [address for address in addresses if _can_bind(*address)] or addresses


def _can_bind(family: socket.AddressFamily, address: str) -> bool:
    try:
        with socket.socket(family, socket.SOCK_STREAM) as probe:
            probe.bind((address, 0))
    except OSError as error:
        return error.errno not in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)
    return True


def _any_address(port: int) -> socket.socket:
    """Create one listening socket for IPv4 and IPv6.

    A port that is free in one family may be in use in the other.
    """
    if socket.has_dualstack_ipv6():
        try:
            return socket.create_server(("", port), family=socket.AF_INET6, dualstack_ipv6=True)
        except OSError as e:
            if e.errno != errno.EAFNOSUPPORT:
                raise
    return socket.create_server(("", port))
