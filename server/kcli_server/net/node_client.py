"""A client for requests to another node.

    client = NodeClient(network, "host", 9093, "raft-client-1")
    response = await client.request(FETCH, message, timeout_ms=2000)

It connects for the first request, and again after a connection broke; after a failed attempt it waits for a back-off.
Each connection starts with ApiVersions, and every request has the newest version that both nodes know. Requests are
pipelined. A Kafka node responds to a connection's requests in order, so requests that may wait long (a Fetch) and
requests that must not (a heartbeat) need two clients.

A request that gets no response in time closes its connection, as in Apache Kafka: later requests would have to wait as
well. All pending requests then fail with Unreachable.

Record data in a response is a view of the receive buffer, which is not reused while such a view exists.
"""

import asyncio
from collections import deque
from dataclasses import dataclass
from struct import Struct
from typing import Any, Protocol, cast

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.codec import Malformed
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import RequestHeader, decode_response_header, request_frame
from kcli_protocol.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse
from kcli_protocol.values import value_class
from kcli_server.model import software_names
from kcli_server.ports import Network
from kcli_server.shared_futures import result_of

SIZE = Struct(">i")
ID_BYTES = 4  # of the correlation id, with which every response begins
INTRODUCTION_VERSION = 3  # of ApiVersions: every Kafka since 2.4 knows it
SOFTWARE = (software_names.NODES, "1")


class Unreachable(Exception):
    """Another node did not respond; the message says why.

    rejected  its host rejected the connection, so the node is not running
    sent     the request was sent, so the node may have processed it
    """

    def __init__(self, message: str, *, rejected: bool = False, sent: bool = False) -> None:
        super().__init__(message)
        self.rejected = rejected
        self.sent = sent


@value_class
class NodeClientLimits:
    max_response_bytes: int = 128 << 20
    requests_in_flight: int = 64
    receive_bytes: int = 64 << 10  # size of the receive buffer; a larger frame gets a dedicated buffer
    kept_bytes: int = 2 << 20  # such a buffer is reused up to this size
    reconnect_backoff_ms: int = 20
    reconnect_backoff_max_ms: int = 250
    connect_timeout_ms: int = 2_000  # then a new attempt starts, as the kernel retries at ever longer intervals


@dataclass(slots=True)
class NodeTraffic:
    """The requests, responses and bytes of a group of NodeClients since the node started."""

    requests: int = 0
    responses: int = 0
    bytes_out: int = 0
    bytes_in: int = 0

    def count_request(self, size: int) -> None:
        self.requests += 1
        self.bytes_out += size


class RepeatedRequest(Protocol):
    """A fast-path handler that processes each response to a request and builds the next, similar request."""

    def first_request(self, frame: bytes) -> None:
        """Called with the frame of the first request, its size included."""
        ...

    def next_request(self, response: memoryview, correlation_id: int) -> bytes | None:
        """Process a response (with its header), and return the next request's frame. `response` is invalid afterwards.

        Return None to leave the response unprocessed, so that `NodeClient.request` returns it. Exceptions also
        propagate to that caller.
        """
        ...


class NodeClient:
    def __init__(
        self,
        network: Network,
        host: str,
        port: int,
        client_id: str,
        limits: NodeClientLimits | None = None,
        traffic: NodeTraffic | None = None,
    ) -> None:
        """Create a client for the node at host:port. Its requests and responses are counted in `traffic`."""
        self.host = host
        self.port = port
        self._network = network
        self._client_id = client_id
        self._limits = limits or NodeClientLimits()
        self._traffic = traffic or NodeTraffic()
        self._connection: NodeConnection | None = None
        self._versions: dict[int, tuple[int, int]] = {}
        self._connecting: asyncio.Task[NodeConnection] | None = None
        self._failures = 0
        self._closed = False

    def __repr__(self) -> str:
        return f"{self.host}:{self.port}"

    @property
    def connected(self) -> bool:
        return self._connection is not None and not self._connection.lost

    async def request(
        self,
        api_key: int,
        message: Any,
        timeout_ms: int,
        *,
        max_version: int | None = None,
        again: RepeatedRequest | None = None,
    ) -> Any:
        """Send a request to the other node, in the newest version that both support, and return the response.

        timeout_ms   for connecting and the response
        again        repeats the request, each time with this timeout, until it returns None for a response
        raises       Unreachable; Rejected(UNSUPPORTED_VERSION): there is no version that both nodes know
        """
        connection = self._connection
        # This is the usual case, in which a plain timer is much cheaper than asyncio.timeout.
        if connection is not None and not connection.lost:
            timer = _ResponseTimer(self, connection, timeout_ms)
            try:
                return await connection.send_request(api_key, self._version(api_key, max_version), message, again)
            finally:
                timer.cancel()
        connection = None
        try:
            async with asyncio.timeout(timeout_ms / 1000):
                connection = await self._get_connection()
                version = self._version(api_key, max_version)
                return await connection.send_request(api_key, version, message)
        except TimeoutError as e:
            reason = self.time_out(self._connection, timeout_ms)
            raise Unreachable(reason, sent=connection is not None) from e

    def time_out(self, connection: NodeConnection | None, timeout_ms: int) -> str:
        reason = f"{self} did not answer within {timeout_ms} ms"
        if connection is not None:
            connection.close(reason)
        return reason

    def close(self) -> None:
        self._closed = True
        if self._connecting is not None:
            self._connecting.cancel()
        if self._connection is not None:
            self._connection.close("closed")

    def _version(self, api_key: int, max_version: int | None) -> int:
        low, high = wire.served_versions(api_key)
        theirs = self._versions.get(api_key, (0, -1))
        version = min(high, theirs[1], high if max_version is None else max_version)
        if version < max(low, theirs[0]):
            raise Rejected(
                ErrorCode.UNSUPPORTED_VERSION, f"{self} supports no version of API {api_key} that this node supports."
            )
        return version

    async def _get_connection(self) -> NodeConnection:
        if self._closed:
            raise Unreachable(f"the connection to {self} was closed")
        if self._connection is not None and not self._connection.lost:
            return self._connection
        if self._connecting is None:  # all requests at this time share the attempt
            self._connecting = asyncio.get_running_loop().create_task(self._connect())
            self._connecting.add_done_callback(self._on_connected)
        try:
            return await result_of(self._connecting)
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if task is not None and task.cancelling():  # this request was cancelled, not only the connection attempt
                raise
            raise Unreachable(f"the connection to {self} was closed") from None

    def _on_connected(self, task: asyncio.Task[NodeConnection]) -> None:
        self._connecting = None
        if not task.cancelled():
            task.exception()  # else asyncio warns, if all requests were cancelled

    async def _connect(self) -> NodeConnection:
        limits = self._limits
        if self._failures:
            backoff_ms = min(limits.reconnect_backoff_ms << (self._failures - 1), limits.reconnect_backoff_max_ms)
            await asyncio.sleep(backoff_ms / 1000)
        self._failures = min(self._failures + 1, 16)
        try:
            async with asyncio.timeout(limits.connect_timeout_ms / 1000):
                connection = await self._network.dial(
                    lambda: NodeConnection(limits, self._client_id, self._traffic), self.host, self.port
                )
                await self._negotiate_versions(connection)
        except Unreachable as e:
            raise Unreachable(str(e)) from e  # without `sent`: only ApiVersions was sent
        except ConnectionRefusedError as e:
            raise Unreachable(f"{self} refuses connections", rejected=True) from e
        except (OSError, TimeoutError) as e:
            raise Unreachable(f"{self} cannot be reached: {str(e) or 'no answer'}") from e
        self._connection = connection
        self._failures = 0
        return connection

    async def _negotiate_versions(self, connection: NodeConnection) -> None:
        try:
            response = await connection.send_request(
                ApiKey.API_VERSIONS, INTRODUCTION_VERSION, ApiVersionsRequest(*SOFTWARE)
            )
        except BaseException:
            connection.close("its versions are not known")
            raise
        assert isinstance(response, ApiVersionsResponse)
        if response.error_code != ErrorCode.NONE:
            connection.close("it rejects ApiVersions")
            raise Unreachable(f"{self} responded to ApiVersions with error {response.error_code}")
        self._versions = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}


class _ResponseTimer:
    """Closes a connection if a response is late. For repeated requests, the timeout restarts with each request."""

    __slots__ = ("_client", "_connection", "_loop", "_timeout_ms", "_timer")

    def __init__(self, client: NodeClient, connection: NodeConnection, timeout_ms: int) -> None:
        self._client = client
        self._connection = connection
        self._timeout_ms = timeout_ms
        self._loop = connection.loop
        self._timer = self._loop.call_later(timeout_ms / 1000, self._on_timer)

    def cancel(self) -> None:
        self._timer.cancel()

    def _on_timer(self) -> None:
        remaining_s = self._connection.last_request_at + self._timeout_ms / 1000 - self._loop.time()
        if remaining_s > 0:
            self._timer = self._loop.call_later(remaining_s, self._on_timer)
        else:
            self._client.time_out(self._connection, self._timeout_ms)


class NodeConnection(asyncio.BufferedProtocol):
    """One connection of a NodeClient."""

    def __init__(self, limits: NodeClientLimits, client_id: str, traffic: NodeTraffic) -> None:
        self.lost = False
        self._traffic = traffic
        self.loop = asyncio.get_running_loop()  # cached, as each such call looks up the process id
        self.last_request_at = 0.0  # by the loop's time
        self._limits = limits
        self._client_id = client_id
        self._transport: asyncio.Transport | None = None
        self._buffer = bytearray(limits.receive_bytes)
        self._view = memoryview(self._buffer)
        self._start = self._end = 0
        self._next_id = 0
        # Correlation id, API key, version, the future response, and what repeats the request.
        self._pending: deque[tuple[int, int, int, asyncio.Future[Any], RepeatedRequest | None]] = deque()
        self._reason = "the other end closed the connection"

    async def send_request(self, api_key: int, version: int, message: Any, again: RepeatedRequest | None = None) -> Any:
        """Send a request, and wait for its response. Raises Unreachable."""
        if self.lost or self._transport is None:
            raise Unreachable(self._reason)
        if len(self._pending) >= self._limits.requests_in_flight:
            raise Unreachable(f"{self._limits.requests_in_flight} requests are waiting for responses already")
        self._next_id = (self._next_id + 1) & 0x7FFFFFFF
        header = RequestHeader(api_key, version, self._next_id, self._client_id)
        frame = request_frame(header, wire.encode_request(api_key, version, message))
        future: asyncio.Future[Any] = self.loop.create_future()
        self._pending.append((self._next_id, api_key, version, future, again))
        if again is not None:
            again.first_request(frame)
        self._transport.write(frame)
        self._traffic.count_request(len(frame))
        return await future

    def close(self, reason: str) -> None:
        """Close the connection. Requests that wait fail with this reason."""
        if not self.lost:
            self.lost = True
            self._reason = reason
            if self._transport is not None:
                self._transport.abort()
            self._fail()

    # called by asyncio

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.lost:
            self.lost = True
            if exc is not None:
                self._reason = f"the connection broke: {exc}"
            self._fail()
        self._transport = None

    def get_buffer(self, sizehint: int) -> memoryview:
        if self._start == self._end > 0:
            self._reuse_buffer()
        return self._view[self._end :]

    def buffer_updated(self, nbytes: int) -> None:
        self._end += nbytes
        self._traffic.bytes_in += nbytes
        try:
            while not self.lost and self._receive_one():
                pass
        except Malformed as e:
            self.close(f"a response that cannot be read: {e.message}")

    # receiving

    def _receive_one(self) -> bool:
        """Process one complete response. Returns False if there is none yet, and the buffer has room for the rest."""
        have = self._end - self._start
        size = SIZE.unpack_from(self._view, self._start)[0] if have >= SIZE.size else 0
        if not 0 <= size <= self._limits.max_response_bytes:
            raise Malformed(f"a frame of {size} bytes")
        if have < SIZE.size or have < SIZE.size + size:
            self._make_room(SIZE.size + size)
            return False
        at = self._start + SIZE.size
        self._start = at + size
        self._receive_response(self._view[at : self._start])
        return True

    def _reuse_buffer(self) -> None:
        """Rewind to the start of the receive buffer, unless views of it exist. That is cheaper than a new buffer."""
        if len(self._buffer) > self._limits.kept_bytes:
            return
        self._view.release()
        try:
            self._buffer.append(0)  # raises BufferError if there are views
            self._buffer.pop()
            self._start = self._end = 0
        except BufferError:
            pass
        self._view = memoryview(self._buffer)

    def _make_room(self, need: int) -> None:
        """Switch to a new receive buffer if `need` bytes do not fit, as views of the old buffer may still exist."""
        if self._start + need <= len(self._view) and self._end < len(self._view):
            return
        usual = self._limits.receive_bytes
        buffer = bytearray(usual if need <= usual // 2 else need + usual)
        fresh = memoryview(buffer)
        rest = self._end - self._start
        fresh[:rest] = self._view[self._start : self._end]
        self._buffer = buffer
        self._view = fresh
        self._start = 0
        self._end = rest

    def _receive_response(self, frame: memoryview) -> None:
        if not self._pending:
            raise Malformed("a response without a request")
        request_id, api_key, version, future, again = self._pending.popleft()
        self._traffic.responses += 1
        try:
            response_id = int.from_bytes(frame[:ID_BYTES])
            if response_id != request_id:
                raise Malformed(f"a response to request {response_id}, where request {request_id} comes first")
            if again is not None and self._request_again(frame, api_key, version, future, again):
                return
            _, at = decode_response_header(frame, wire.header_versions(api_key, version)[1])
            response = wire.decode_response(api_key, version, frame, at)
        except Malformed as e:
            if not future.done():
                future.set_exception(Unreachable(f"a response that cannot be read: {e.message}", sent=True))
            raise
        if not future.done():
            future.set_result(response)

    def _request_again(
        self, frame: memoryview, api_key: int, version: int, future: asyncio.Future[Any], again: RepeatedRequest
    ) -> bool:
        """Pass a response to the handler `again`, and send the follow-up request that it returns.

        Return False if the response still needs normal handling. Raises Malformed.
        """
        if future.done() or self._transport is None:
            return False
        next_id = (self._next_id + 1) & 0x7FFFFFFF
        try:
            following = again.next_request(frame, next_id)
        except Malformed:
            raise
        except Exception as e:
            future.set_exception(e)
            return True
        if following is None:
            return False
        self._next_id = next_id
        self.last_request_at = self.loop.time()
        self._pending.append((next_id, api_key, version, future, again))
        self._transport.write(following)
        self._traffic.count_request(len(following))
        return True

    def _fail(self) -> None:
        pending = self._pending
        self._pending = deque()
        for _, _, _, future, _ in pending:
            if not future.done():
                future.set_exception(Unreachable(self._reason, sent=True))
                future.exception()  # else asyncio warns, if the request was cancelled
