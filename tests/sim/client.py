"""A Kafka client for simulated clusters: one connection, any version the broker supports, calls with a deadline."""

import asyncio
from collections.abc import Callable, Sequence
from random import Random
from typing import Any, NamedTuple

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.api_versions import ApiVersionsRequest
from kcli_server.ports import Network

CALL_S = 15.0
ZSTD_SINCE = {
    ApiKey.PRODUCE: 7,
    ApiKey.FETCH: 10,
}  # older versions cannot carry every codec that these worlds use (KIP-110)


class Broken(Exception):
    """The request was rejected, lost its connection or timed out. The broker may or may not have processed it."""


class _Waiting(NamedTuple):
    future: asyncio.Future[Any]
    api_key: int
    version: int
    heard: Callable[[Any], None]


class Connection(asyncio.Protocol):
    def __init__(self) -> None:
        self._received = bytearray()
        self._waiting: dict[int, _Waiting] = {}
        self._transport: asyncio.Transport
        self._next_id = 0
        self.lost = False

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport

    def data_received(self, data: bytes) -> None:
        self._received += data
        while len(self._received) >= frames.SIZE_BYTES:
            size = frames.frame_size(self._received) + frames.SIZE_BYTES
            if len(self._received) < size:
                return
            frame = bytes(self._received[frames.SIZE_BYTES : size])
            del self._received[:size]
            self._handle_response(frame)

    def connection_lost(self, exc: Exception | None) -> None:
        self.lost = True
        for waiting in self._waiting.values():
            if not waiting.future.done():
                waiting.future.set_exception(Broken(f"connection lost: {exc}"))
        self._waiting.clear()

    def send(
        self, api_key: int, version: int, request: Any, on_response: Callable[[Any], None] = lambda response: None
    ) -> asyncio.Future[Any]:
        """Send a request, and return a future.

        `on_response` gets the response on arrival, before anything else runs.
        """
        self._next_id += 1
        header = frames.RequestHeader(api_key, version, self._next_id, "sim")
        future: asyncio.Future[Any] = asyncio.get_running_loop().create_future()
        self._waiting[self._next_id] = _Waiting(future, api_key, version, on_response)
        self._transport.write(frames.request_frame(header, api.encode_request(api_key, version, request)))
        return future

    def close(self) -> None:
        self._transport.abort()

    def _handle_response(self, frame: bytes) -> None:
        correlation_id = int.from_bytes(frame[:4], "big", signed=True)
        assert correlation_id == min(self._waiting), "answers have to come in the order of the requests"
        request = self._waiting.pop(correlation_id)
        _, body_at = frames.decode_response_header(frame, api.header_versions(request.api_key, request.version)[1])
        response = api.decode_response(request.api_key, request.version, frame, body_at)
        if not request.future.done():
            request.heard(response)
            request.future.set_result(response)


class Client:
    """A simulated Kafka client. It connects on demand, and uses a random mutually supported version of each API.

    patience_s  how long it waits for a response; after some faults there is none
    """

    patience_s = CALL_S

    def __init__(self, network: Network, rng: Random, host: str, port: int) -> None:
        self._network, self._rng, self._host, self._port = network, rng, host, port
        self._connection: Connection | None = None
        self._versions: dict[int, int] = {}
        self.leader_epochs: dict[tuple[str, int], int] = {}  # the latest leader epochs seen (KIP-320)

    @property
    def metadata_epoch(self) -> int:
        """The leader epoch from the metadata; -1 for a client that sends none."""
        return -1

    def look(self) -> bool:
        """Refresh the metadata. Returns whether the newest metadata has a leader."""
        return True

    async def call(self, api_key: int, request: Any, on_response: Callable[[Any], None] = lambda response: None) -> Any:
        """Send a request and return the response; `on_response` gets it as soon as it arrives. Raises Broken."""
        (response,) = await self.calls(api_key, [(request, on_response)])
        if isinstance(response, Broken):
            raise response
        return response

    async def calls(self, api_key: int, requests: Sequence[tuple[Any, Callable[[Any], None]]]) -> list[Any]:
        """Send all requests at once on one connection; return their responses, or Broken for those without one."""
        futures: list[asyncio.Future[Any]] = []
        try:
            async with asyncio.timeout(self.patience_s):
                connection = await self._connected()
                version = self._version(api_key)
                futures = [connection.send(api_key, version, request, on_response) for request, on_response in requests]
                await asyncio.wait(futures)
        except (TimeoutError, OSError, Broken) as e:
            self.disconnect()
            broken = Broken(f"{type(e).__name__}: {e}")
            for future in futures:
                if not future.cancel() and not future.cancelled():
                    future.exception()  # mark it as retrieved, so that asyncio does not log it
            return [broken] * len(requests)
        return [future.exception() or future.result() for future in futures]

    def use_newest(self, api_key: int) -> None:
        """Use our newest version of an API, which the broker must support."""
        self._versions[api_key] = api.served_versions(api_key)[1]

    def use(self, api_key: int, version: int) -> None:
        """Use this version of an API."""
        self._versions[api_key] = version

    def disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    async def _connected(self) -> Connection:
        if self._connection is None or self._connection.lost:
            self._connection = connection = await self._network.dial(Connection, self._host, self._port)
            newest = api.served_versions(ApiKey.API_VERSIONS)[1]
            versions = await connection.send(ApiKey.API_VERSIONS, newest, ApiVersionsRequest("sim", "1"))
            assert versions.error_code == ErrorCode.NONE
            self._spoken = {entry.api_key: (entry.min_version, entry.max_version) for entry in versions.api_keys}
        return self._connection

    def _version(self, api_key: int) -> int:
        if api_key not in self._versions:
            oldest, newest = self._spoken[api_key]
            ours = api.served_versions(api_key)
            oldest = max(oldest, ours[0], ZSTD_SINCE.get(api_key, 0))
            self._versions[api_key] = self._rng.randint(oldest, min(newest, ours[1]))
        return self._versions[api_key]
