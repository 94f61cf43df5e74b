"""A client with one connection that sends our own message classes, for requests that no client library would send.

with RawClient(broker.bootstrap) as client:
    client.call(HeartbeatRequest("g", 1, "nobody"))         # the newest version that is served
    client.send(JoinGroupRequest(...)) ; client.receive()   # a response that may have to wait for others
"""

import socket
from types import TracebackType
from typing import Any, Self

from kcli_protocol import api, frames
from kcli_protocol.messages.by_hand import ALL

WAIT_S = 30.0
KEYS = {module: key for key, (module, *_) in ALL.items()}


class RawClient:
    def __init__(self, bootstrap: str, client_id: str = "tests", wait_s: float = WAIT_S) -> None:
        host, _, port = bootstrap.rpartition(":")
        self._socket = socket.create_connection((host, int(port)), wait_s)
        self._client_id = client_id
        self._correlation_id = 0
        self._sent: list[tuple[int, int, int]] = []  # correlation ID, API and version of each request in flight

    def send(self, request: Any, version: int | None = None) -> None:
        key = KEYS[type(request).__module__.rpartition(".")[2]]
        version = api.served_versions(key)[1] if version is None else version
        self._correlation_id += 1
        header = frames.RequestHeader(key, version, self._correlation_id, self._client_id)
        self._socket.sendall(frames.request_frame(header, api.encode_request(key, version, request)))
        self._sent.append((self._correlation_id, key, version))

    def receive(self) -> Any:
        """Return the response to the oldest request in flight. Raises TimeoutError, ConnectionError."""
        frame = self._exactly(frames.frame_size(self._exactly(frames.SIZE_BYTES)))
        sent, key, version = self._sent.pop(0)
        correlation_id, at = frames.decode_response_header(frame, api.header_versions(key, version)[1])
        assert correlation_id == sent, "answers come in the order of their requests"
        return api.decode_response(key, version, frame, at)

    def call(self, request: Any, version: int | None = None) -> Any:
        self.send(request, version)
        return self.receive()

    def _exactly(self, size: int) -> bytearray:
        data = bytearray()
        while len(data) < size:
            piece = self._socket.recv(size - len(data))
            if not piece:
                raise ConnectionError("the broker hung up")
            data += piece
        return data

    def close(self) -> None:
        self._socket.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, e: BaseException | None, at: TracebackType | None) -> None:
        self.close()
