"""A broker that sends the responses that a test defines: one thread, real sockets, the production codec.

`responses` maps an API's name to its response: a message, a function of the request, SILENCE, HANG_UP, or raw bytes in
place of a frame. ApiVersions is handled automatically, with `versions` or all versions that the server knows.

Like a real broker, it stops reading for a response's throttle_time_ms, and closes a connection at the first request
after the session_lifetime_ms. The next `away` connections are closed immediately. `send` writes each response.
"""

import contextlib
import math
import socket
import ssl
import struct
import threading
import time
from collections.abc import Callable, Mapping
from types import TracebackType
from typing import Any, Self

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_protocol.messages.index import APIS

SILENCE, HANG_UP = "silence", "hang up"
KEYS = {stem: key for key, (_, stem, *_rest) in APIS.items()}


class ScriptedBroker:
    def __init__(
        self, responses: Mapping[str, Any], versions: Mapping[str, tuple[int, int]] | None = None, *, slack_s: float = 0
    ) -> None:
        """Start listening. Sessions last `slack_s` longer than the broker reports, to allow for slow machines."""
        self._slack_s = slack_s
        self._responses = {KEYS[name]: response for name, response in responses.items()}
        spoken = versions or {name: api.served_versions(KEYS[name]) for name in responses}
        self._versions = {KEYS[name]: range_ for name, range_ in spoken.items()}
        self.requests: list[tuple[str, int, Any]] = []  # name, version, message
        self.away = 0
        self.tls_context: ssl.SSLContext | None = None
        self.send: Callable[[str, socket.socket, bytes], None] = lambda name, peer, frame: peer.sendall(frame)
        self.connections = 0  # total accepted so far
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.address: tuple[str, int] = self._listener.getsockname()
        self._threads = [threading.Thread(target=self._accept, daemon=True)]
        self._open: list[socket.socket] = []

    def __enter__(self) -> Self:
        self._threads[0].start()
        return self

    def hang_up(self) -> None:
        """Close all open connections."""
        while self._open:
            connection = self._open.pop()
            with contextlib.suppress(OSError):  # the client closed it first
                connection.shutdown(socket.SHUT_RDWR)

    def stop(self) -> None:
        """Stop accepting connections."""
        if self._listener.fileno() >= 0:
            # shutdown, not close alone: it wakes the thread that waits for a connection
            self._listener.shutdown(socket.SHUT_RDWR)
            self._threads[0].join()
            self._listener.close()

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self.stop()
        self.hang_up()
        for thread in self._threads[1:]:
            thread.join()

    def _accept(self) -> None:
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:
                return
            self.connections += 1
            if self.away:
                self.away -= 1
                connection.close()
                continue
            self._open.append(connection)
            self._threads.append(threading.Thread(target=self._serve, args=(connection,), daemon=True))
            self._threads[-1].start()

    def _serve(self, connection: socket.socket) -> None:
        try:
            with connection, self._secure(connection) as peer:
                end = math.inf
                while end := self._serve_request(peer, end):
                    pass
        except OSError:
            return  # the test ended, or the client hung up

    def _secure(self, connection: socket.socket) -> socket.socket:
        """TLS gets a duplicate of the socket, so that `hang_up` can use the original in another thread."""
        return self.tls_context.wrap_socket(connection.dup(), server_side=True) if self.tls_context else connection

    def _serve_request(self, connection: socket.socket, end: float) -> float:
        """Serve one request. Return the session's expiry time, or 0 if the connection is to be closed."""
        size = _receive_exactly(connection, 4)
        frame = _receive_exactly(connection, struct.unpack(">i", size)[0]) if len(size) == 4 else b""
        if not frame or time.monotonic() > end:
            return 0
        header, at = frames.decode_request_header(frame)
        key, version = header.api_key, header.version
        request = api.decode_request(key, version, frame, at)
        self.requests.append((APIS[key][1], version, request))
        response = self._response_for(key, request)
        if response is HANG_UP:
            return 0
        if response is SILENCE:
            while connection.recv(1 << 16):  # until the client gives up; it may send more requests first
                pass
            return 0
        if isinstance(response, bytes):
            connection.sendall(response)
            return end
        body = api.encode_response(key, version, response)
        tags = b"\0" if api.header_versions(key, version)[1] else b""
        head = struct.pack(">ii", len(body) + len(tags) + 4, header.correlation_id)
        self.send(APIS[key][1], connection, head + tags + body)
        time.sleep(getattr(response, "throttle_time_ms", 0) / 1000)
        lifetime_ms = getattr(response, "session_lifetime_ms", 0)
        return time.monotonic() + lifetime_ms / 1000 + self._slack_s if lifetime_ms else end

    def _response_for(self, key: int, request: Any) -> Any:
        if key == ApiKey.API_VERSIONS and key not in self._responses:
            api_keys = [
                ApiVersion(api_key=k, min_version=low, max_version=high) for k, (low, high) in self._versions.items()
            ]
            return ApiVersionsResponse(api_keys=tuple(api_keys))
        response = self._responses[key]
        return response(request) if callable(response) else response


def _receive_exactly(connection: socket.socket, size: int) -> bytes:
    """Receive `size` bytes, or empty bytes if the client closed the connection.

    MSG_WAITALL is not enough, because a paused process gets a short read.
    """
    flags = 0 if isinstance(connection, ssl.SSLSocket) else socket.MSG_WAITALL
    received = b""
    while len(received) < size:
        more = connection.recv(size - len(received), flags)
        if not more:
            return b""
        received += more
    return received
