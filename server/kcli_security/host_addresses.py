"""The addresses of a host, in the order in which a client tries them."""

import socket
import sys
from collections.abc import Sequence
from typing import Any

AddressInfo = tuple[socket.AddressFamily, socket.SocketKind, int, str, tuple[Any, ...]]


def resolve(host: str | bytes, port: int, platform: str = sys.platform) -> Sequence[AddressInfo]:
    """Return the TCP addresses of a host, like socket.getaddrinfo. Raises OSError."""
    addresses = socket.getaddrinfo(host, port, type=socket.SOCK_STREAM)
    if platform != "win32":
        return addresses
    # Windows lists ::1 first for localhost, and takes 2 s to report that a server listens only on 127.0.0.1.
    return sorted(addresses, key=lambda address: address[4][0] == "::1")
