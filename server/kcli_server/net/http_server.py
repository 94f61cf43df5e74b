"""An HTTP/1.1 server on the Network port, for the metrics page and the schema registry.

A response is sent in portions, and clients of the broker are served in between. A client that does not read its
response is disconnected after IDLE_SECONDS. If there are too many connections, the one that was idle longest is closed,
so that unused connections cannot keep other clients and health checks out.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from http import HTTPStatus
from typing import NamedTuple, cast

import h11

from kcli_server.net.service import Disconnect
from kcli_server.ports import Listening, Network, Tls

log = logging.getLogger(__name__)

MAX_HEADER_BYTES = 16 * 1024
IDLE_SECONDS = 75  # longer than the usual interval between two scrapes of the metrics
LINGER_SECONDS = 2  # after a rejection: a client that is still sending would get a reset instead of the reason


class HttpRequest(NamedTuple):
    """A request, whose headers have their names in lower case.

    `host` and `certificate` are the client's; the certificate is verified, and in DER.
    """

    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes
    host: str
    certificate: bytes | None


class HttpResponse(NamedTuple):
    """A response whose content is sent in portions, between which other clients are served."""

    status: int
    kind: str
    content: Iterable[bytes]
    headers: Sequence[tuple[str, str]] = ()


HttpHandler = Callable[[HttpRequest], Awaitable[HttpResponse]]


class HttpServer:
    """An HTTP server. Its handler is cancelled if the client disconnects, and may raise Disconnect."""

    def __init__(self, handler: HttpHandler, *, max_connections: int, max_body_bytes: int) -> None:
        self.handler, self.max_connections, self.max_body_bytes = handler, max_connections, max_body_bytes
        self._listening: Listening | None = None
        self.connections: dict[HttpConnection, None] = {}  # the longest idle first

    async def open(self, network: Network, host: str, port: int, tls: Tls | None = None) -> None:
        """Start to listen at this address. Raises OSError."""
        self._listening = await network.listen(lambda: HttpConnection(self), host, port, tls)

    @property
    def port(self) -> int:
        assert self._listening is not None
        return self._listening.port

    def close(self) -> None:
        if self._listening is not None:
            self._listening.close()
        for connection in list(self.connections):
            connection.close()


class HttpConnection(asyncio.Protocol):
    """An HTTP client's connection. Its requests are served one after another."""

    def __init__(self, server: HttpServer) -> None:
        self._server = server
        self._http = h11.Connection(h11.SERVER, max_incomplete_event_size=MAX_HEADER_BYTES)
        self._loop = asyncio.get_running_loop()
        self._transport: asyncio.Transport | None = None
        self._response_task: asyncio.Task[None] | None = None
        self._body = bytearray()
        self._is_rejected = False
        self._early_bytes = 0  # received while a request is being served
        self._writable = asyncio.Event()
        self._idle_timer: asyncio.TimerHandle | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        if len(self._server.connections) >= self._server.max_connections:
            message = "%d clients are connected to port %d: closing the connection that is idle longest"
            log.warning(message, self._server.max_connections, self._server.port)
            idlest = next(iter(self._server.connections))
            del self._server.connections[idlest]
            idlest.close()
        self._writable.set()
        self._restart_timer()

    def connection_lost(self, exc: Exception | None) -> None:
        self._transport = None
        self._server.connections.pop(self, None)
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        if self._response_task is not None:
            self._response_task.cancel()

    def pause_writing(self) -> None:
        self._writable.clear()

    def resume_writing(self) -> None:
        self._restart_timer()
        self._writable.set()

    def data_received(self, data: bytes) -> None:
        if self._is_rejected:
            return
        self._restart_timer()
        self._early_bytes = 0 if self._response_task is None else self._early_bytes + len(data)
        if self._early_bytes > MAX_HEADER_BYTES + self._server.max_body_bytes:
            log.info("a client sends HTTP requests without waiting for the responses")
            self.close()
            return
        try:
            if data:  # empty data would mean that the connection is closed
                self._http.receive_data(data)
            self._read_requests()
        except h11.RemoteProtocolError as e:
            self._reject(e)

    def eof_received(self) -> None:
        """Close the connection without responding to earlier requests: HTTP clients do not half-close connections."""

    def close(self) -> None:
        if self._transport is not None:
            self._transport.abort()

    def _restart_timer(self, seconds: float = IDLE_SECONDS) -> None:
        """Restart the idle timer, so that the connection is closed `seconds` from now."""
        self._server.connections.pop(self, None)
        self._server.connections[self] = None
        if self._idle_timer is not None:
            self._idle_timer.cancel()
        self._idle_timer = self._loop.call_later(seconds, self.close)

    def _read_requests(self) -> None:
        """Read from the connection until a complete request awaits its response. Raises RemoteProtocolError."""
        while self._response_task is None:
            event = self._http.next_event()
            if isinstance(event, h11.Request):
                self._request, self._body = event, bytearray()
                self._check_size(int(dict(event.headers).get(b"content-length", 0)))
                if self._http.they_are_waiting_for_100_continue:
                    self._send(h11.InformationalResponse(status_code=HTTPStatus.CONTINUE, headers=[]))
            elif isinstance(event, h11.Data):
                self._body += event.data
                self._check_size(len(self._body))
            elif isinstance(event, h11.EndOfMessage):
                self._response_task = self._loop.create_task(self._respond(self._complete_request()))
                self._response_task.add_done_callback(self._on_response_done)
            elif event is h11.NEED_DATA or event is h11.PAUSED:
                return
            elif isinstance(event, h11.ConnectionClosed):
                self.close()
                return

    def _check_size(self, body_bytes: int) -> None:
        if body_bytes > self._server.max_body_bytes:
            message = f"The body of a request may have {self._server.max_body_bytes} bytes at most."
            raise h11.RemoteProtocolError(message, HTTPStatus.REQUEST_ENTITY_TOO_LARGE)

    def _complete_request(self) -> HttpRequest:
        assert self._transport is not None
        encryption = self._transport.get_extra_info("ssl_object")
        body, self._body = bytes(self._body), bytearray()
        return HttpRequest(
            self._request.method.decode(),
            self._request.target.decode(errors="replace"),
            {name.decode(): value.decode("latin-1") for name, value in self._request.headers},
            body,
            (self._transport.get_extra_info("peername") or ("",))[0],
            None if encryption is None else encryption.getpeercert(binary_form=True),
        )

    async def _respond(self, request: HttpRequest) -> None:
        response = await self._server.handler(request)
        headers = [("Content-Type", response.kind), *response.headers]
        self._send(
            h11.Response(status_code=response.status, reason=HTTPStatus(response.status).phrase, headers=headers)
        )
        for portion in response.content if request.method != "HEAD" else ():
            if portion:
                self._send(h11.Data(data=portion))
            await asyncio.sleep(0)  # clients of the broker are served
            await self._writable.wait()
        self._send(h11.EndOfMessage())

    def _on_response_done(self, task: asyncio.Task[None]) -> None:
        """Continue with the next request after a response was sent, or close the connection."""
        self._response_task = None
        if task.cancelled() or self._transport is None:
            return
        if (error := task.exception()) is not None:
            if not isinstance(error, Disconnect):
                log.error("the page %s failed", self._request.target.decode("ascii", "replace"), exc_info=error)
            self.close()
        elif self._http.our_state is h11.MUST_CLOSE:
            self._transport.close()
        else:
            self._http.start_next_cycle()
            self.data_received(b"")

    def _reject(self, error: h11.RemoteProtocolError) -> None:
        """Respond to an invalid HTTP request with the reason, unless a response has already started."""
        log.info("a client has sent an invalid HTTP request: %s", error)
        if self._transport is not None and self._http.our_state in (h11.IDLE, h11.SEND_RESPONSE):
            headers = [("Content-Type", "text/plain"), ("Connection", "close")]
            status = error.error_status_hint
            self._send(h11.Response(status_code=status, reason=HTTPStatus(status).phrase, headers=headers))
            self._send(h11.Data(data=f"{error}\n".encode()))
            self._send(h11.EndOfMessage())
            self._is_rejected = True
            self._restart_timer(LINGER_SECONDS)
        else:
            self.close()

    def _send(self, event: h11.Event) -> None:
        data = self._http.send(event)
        if data and self._transport is not None:
            self._transport.write(data)
