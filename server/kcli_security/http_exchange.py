"""HTTP requests with a deadline for the whole exchange.

Python's own timeout restarts with every byte that arrives, so a slow server could block a client for hours.
Here the connection, the TLS handshake, the request and the complete response share one deadline.
"""

import io
import re
import socket
import ssl
import time
from collections.abc import Callable
from email.utils import parsedate_to_datetime
from functools import partial
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, NamedTuple
from urllib.error import HTTPError, URLError
from urllib.request import HTTPHandler, HTTPSHandler, ProxyHandler, Request, build_opener

from kcli_security import host_addresses
from kcli_security.tls import client_context

MAX_BODY_BYTES = 1 << 20
Connect = Callable[[tuple[str, int], float], socket.socket]  # gets an address, and a timeout in seconds


class RequestFailed(Exception):
    """An HTTP request got no complete response. The message says why."""


class Response(NamedTuple):
    status: int
    body: bytes
    retry_after_s: int | None = None  # how long a busy server asks its client to wait


def send_request(
    request: Request,
    seconds: float,
    tls: ssl.SSLContext | None = None,
    max_bytes: int = MAX_BODY_BYTES,
    proxy: str | None = None,
    connect: Connect | None = None,
) -> Response:
    """Send a request and read the response, with any status.

    tls      for https; None: trust the system's certificates
    proxy    HOST:PORT of an HTTP proxy; None: use the environment's proxy, if any, unless `connect` is given
    connect  opens the sockets, in place of a direct connection
    raises   RequestFailed: the server cannot be reached or is too slow, or its response exceeds `max_bytes`
    """
    deadline = time.monotonic() + seconds
    opener = build_opener(
        _PlainHandler(deadline, connect or _connect),
        _TlsHandler(deadline, connect or _connect, tls),
        _NamedProxy(proxy) if proxy else ProxyHandler({} if connect else None),
    )
    try:
        try:
            with opener.open(request, timeout=seconds) as response:
                result = Response(response.status, response.read(max_bytes + 1))
        except HTTPError as error:
            with error:
                result = Response(error.code, error.read(max_bytes + 1), _retry_after_s(error))
    except (OSError, HTTPException, ValueError) as error:  # ValueError: the URL is invalid
        reason = error.reason if isinstance(error, URLError) else error
        if isinstance(reason, TimeoutError):
            raise RequestFailed(f"no complete response within {seconds:g} s") from error
        raise RequestFailed(str(reason) or type(reason).__name__) from error
    if len(result.body) > max_bytes:
        raise RequestFailed(f"its response has more than {max_bytes >> 20} MiB")
    return result


def _retry_after_s(response: HTTPError) -> int | None:
    """Read seconds or a date. A date is compared with the server's own, since the two clocks may differ."""
    retry_after = response.headers.get("Retry-After", "").strip()
    if re.fullmatch(r"[0-9]{1,9}", retry_after):
        return int(retry_after)
    try:
        wait = parsedate_to_datetime(retry_after) - parsedate_to_datetime(response.headers.get("Date", ""))
    except ValueError, TypeError, OverflowError:  # TypeError: only one of the dates has a time zone
        return None
    return max(0, int(wait.total_seconds()))


class _NamedProxy(ProxyHandler):
    """Sends every request through one proxy, whatever the environment says."""

    def __init__(self, address: str) -> None:
        super().__init__({"http": address, "https": address})

    def proxy_open(self, request: Request, address: str, scheme: str) -> None:
        request.set_proxy(address, "http")


class _PlainHandler(HTTPHandler):
    def __init__(self, deadline: float, connect: Connect) -> None:
        super().__init__()
        self._connection: Any = partial(_connection, HTTPConnection, deadline, connect)

    def http_open(self, request: Request) -> Any:
        return self.do_open(self._connection, request)


class _TlsHandler(HTTPSHandler):
    def __init__(self, deadline: float, connect: Connect, tls: ssl.SSLContext | None) -> None:
        # Loading the system's certificates takes longer than most requests, so it is deferred until an HTTPS request.
        super().__init__(context=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        self._connection: Any = partial(_connection, HTTPSConnection, deadline, connect)
        self._tls = tls

    def https_open(self, request: Request) -> Any:
        return self.do_open(self._connection, request, context=self._tls or client_context({}))


def _connection(connection_class: Any, deadline: float, connect: Connect, *args: Any, **kwargs: Any) -> Any:
    """Create a urllib connection that obeys the deadline. OpenSSL applies a socket's timeout to the whole handshake."""

    def open_socket(address: tuple[str, int], *_: object) -> socket.socket:
        opened = connect(address, _remaining_s(deadline))
        opened.settimeout(max(deadline - time.monotonic(), 0.001))  # for the TLS handshake and the request
        return opened

    connection = connection_class(*args, **kwargs)
    # This name is internal to Python. Without it, a request must fail rather than bypass the user's proxy.
    if connect is not _connect and not hasattr(connection, "_create_connection"):
        raise RequestFailed("with this version of Python, kcli cannot send HTTP through --proxy or --connect-to")
    connection._create_connection = open_socket
    connection.response_class = partial(_response, deadline)
    return connection


def _connect(address: tuple[str, int], timeout_s: float) -> socket.socket:
    """Try each address of a host, all within the timeout."""
    deadline = time.monotonic() + timeout_s
    failure: OSError = OSError("the host name does not resolve")
    for family, kind, protocol, _name, socket_address in host_addresses.resolve(*address):
        connection = socket.socket(family, kind, protocol)
        try:
            connection.settimeout(_remaining_s(deadline))
            connection.connect(socket_address)
            return connection
        except OSError as error:
            connection.close()
            failure = error
    raise failure


def _response(deadline: float, connection: socket.socket, *args: Any, **kwargs: Any) -> HTTPResponse:
    received: Any = _DeadlineReader(deadline, connection)
    return HTTPResponse(received, *args, **kwargs)


class _DeadlineReader(io.RawIOBase):
    """A readable stream over a socket that raises TimeoutError after the deadline."""

    def __init__(self, deadline: float, connection: socket.socket) -> None:
        self._deadline = deadline
        self._connection = connection
        self._file = connection.makefile("rb", buffering=0)

    def makefile(self, mode: str) -> io.BufferedReader:
        """Return a buffered reader. HTTPResponse calls this method, as it treats this object as a socket."""
        return io.BufferedReader(self)

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int | None:
        self._connection.settimeout(_remaining_s(self._deadline))
        return self._file.readinto(buffer)

    def close(self) -> None:
        self._file.close()
        super().close()


def _remaining_s(deadline: float) -> float:
    remaining = deadline - time.monotonic()
    if remaining <= 0:
        raise TimeoutError("timed out")
    return remaining
