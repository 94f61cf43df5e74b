"""A client's host on which a test sees and replaces the responses of the brokers."""

import asyncio
from collections.abc import Callable
from typing import Any

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from tests.sim.kcli_network import Socket
from tests.sim.network import Host

# Gets a broker's host, an API key, a request and its response. Returns a response, or None to close the connection.
Alter = Callable[[str, int, Any, Any], Any]
UNALTERED = (ApiKey.PRODUCE, ApiKey.FETCH, ApiKey.SHARE_FETCH)


class AlteredHost:
    def __init__(self, host: Host, alter: Alter) -> None:
        self._host = host
        self._alter = alter

    async def dial(self, make: Callable[[], Socket], host: str, port: int) -> Socket:
        socket = make()
        await self._host.dial(lambda: _Relay(socket, host, self._alter), host, port)
        return socket


class _Relay(asyncio.Protocol):
    """Stands between a socket and its transport."""

    def __init__(self, socket: Socket, broker: str, alter: Alter) -> None:
        self._socket = socket
        self._broker = broker
        self._alter = alter
        self._received = bytearray()
        self._requests: dict[int, tuple[frames.RequestHeader, Any]] = {}

    def connection_made(self, transport: Any) -> None:
        self._transport = transport
        self.abort = transport.abort
        self.write_eof = transport.write_eof
        self._socket.transport = self

    def connection_lost(self, exc: Exception | None) -> None:
        self._socket.connection_lost(exc)

    def write(self, data: bytes) -> None:
        for frame in _take_frames(bytearray(data)):
            header, at = frames.decode_request_header(frame, frames.SIZE_BYTES)
            if header.api_key not in UNALTERED:
                request = api.decode_request(header.api_key, header.version, frame, at)
                self._requests[header.correlation_id] = header, request
        self._transport.write(data)

    def data_received(self, data: bytes) -> None:
        self._received += data
        for frame in _take_frames(self._received):
            altered = self._altered(frame)
            if altered is None:
                self.abort()
                return
            self._socket.data_received(altered)

    def _altered(self, frame: bytes) -> bytes | None:
        correlation_id, _ = frames.decode_response_header(frame, 0, frames.SIZE_BYTES)
        if correlation_id not in self._requests:
            return frame
        header, request = self._requests.pop(correlation_id)
        key, version = header.api_key, header.version
        _, header_version = api.header_versions(key, version)
        _, at = frames.decode_response_header(frame, header_version, frames.SIZE_BYTES)
        response = self._alter(self._broker, key, request, api.decode_response(key, version, frame, at))
        if response is None:
            return None
        return frames.response_frame(correlation_id, header_version, api.encode_response(key, version, response))


def _take_frames(buffer: bytearray) -> list[bytes]:
    """Remove the complete frames from a buffer, and return them with their size fields."""
    complete = []
    while len(buffer) >= frames.SIZE_BYTES and len(buffer) >= (end := frames.SIZE_BYTES + frames.frame_size(buffer)):
        complete.append(bytes(buffer[:end]))
        del buffer[:end]
    return complete
