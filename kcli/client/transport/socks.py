"""Connects through a SOCKS5 proxy, which resolves the host names. Source: RFC 1928, RFC 1929."""

import socket
from urllib.parse import unquote

from python_socks import ProxyConnectionError, ProxyError, ProxyType
from python_socks.sync import Proxy as SocksClient

from kcli.client.connection.routes import Address, Proxy, format_address
from kcli.errors import TunnelFailed, TunnelHungUp


def connect(proxy: Proxy, address: Address, timeout_s: float) -> socket.socket:
    """Return a socket that is connected to `address`. Raises TunnelFailed."""
    user, password = (text and unquote(text) for text in (proxy.user, proxy.password))
    name = f"The proxy at {format_address(proxy.address)}"
    try:
        return SocksClient(ProxyType.SOCKS5, *proxy.address, user, password, rdns=True).connect(*address, timeout_s)
    except ProxyConnectionError as error:
        reason = getattr(error.__cause__, "strerror", None) or "timed out"
        raise TunnelFailed(f"{name} cannot be reached: {reason}", "Start the tunnel, or correct --proxy.") from error
    except (ProxyError, OSError, ValueError) as error:  # ValueError: SOCKS5 cannot encode a name or a password
        reason = "timed out" if isinstance(error, TimeoutError) else str(error)
        # OpenSSH closes the connection without a reply if it cannot reach the target.
        is_closed = isinstance(error, ConnectionError) or "closed" in reason
        raise (TunnelHungUp if is_closed else TunnelFailed)(
            f"{name} did not connect to {format_address(address)}: {reason}",
            "Check that the proxy can reach this address, speaks SOCKS5, and accepts your credentials.",
        ) from error
