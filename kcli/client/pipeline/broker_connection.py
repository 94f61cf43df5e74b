"""One non-blocking connection to one broker: requests are sent in order, and responses arrive in the same order.

A request's timeout measures silence: it begins again with each response, and bytes that arrive extend it.

When a quota throttles the client, the broker reports how long it will stop reading. The connection is muted for that
time: requests stay queued, and their timeouts are extended (KIP-219).

A SASL session may expire (KIP-368). The connection then continues on a new socket, which `continue_on` provides. Order
is kept and nothing is lost, since nothing is sent on the new socket before the response to a final request has arrived
on the old socket.
"""

import math
import socket
import struct
import time
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, NamedTuple

from kcli.client.connection import Address
from kcli.client.pipeline import api_versions
from kcli.client.pipeline.api_versions import THROTTLED_FROM, api_name
from kcli.client.pipeline.meter import CLIENT, Meter
from kcli.client.transport import request_trace
from kcli.client.transport.deadlines import SLOWEST_BYTES_PER_S
from kcli.errors import CONTROLLER_ADDRESS, BrokerError, Failure
from kcli.system import networking
from kcli_protocol import api as protocol
from kcli_protocol import frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import RequestHeader

MAX_FRAME_BYTES = 1 << 30
STAGING_BYTES = 1 << 16
SMALL_BYTES = 1 << 14  # for TLS, smaller pieces are joined, because each send makes a separate TLS record
MAX_BUFFERS = 256  # per sendmsg call
FRONT_BYTES = 8  # api, version and correlation id
_size = struct.Struct(">i")
_front = struct.Struct(">ihhi").pack  # size, api, version, correlation id

# Gets the bodies of responses that have arrived together, in order; None: there will be no response.
OnResponseBodies = Callable[[Sequence[memoryview | None]], None]
OnResponse = Callable[[Any], None]  # gets the message in a response, or None


class Malformed(Failure):
    """A malformed response, which no Kafka broker would send."""


class ConnectionLost(ConnectionError):
    """The connection to the broker was lost. Exceptions raised by callbacks are not wrapped in this error."""


class HeaderFormat(NamedTuple):
    """The request header suffix and the response header version for one version of an API."""

    request_tail: bytes  # what follows the correlation id
    response_version: int  # the version of the response header


# With its correlation id, and its deadline and timeout in ms.
PendingRequest = tuple[int, HeaderFormat, float, float, OnResponseBodies]


class BrokerVersions(NamedTuple):
    """The oldest and newest version of each API that a broker supports, and the level of each feature."""

    versions: Mapping[int, tuple[int, int]]
    features: Mapping[str, int]
    throttle_ms: int = 0  # for how long the client is throttled


def monotonic_ms() -> float:
    return time.monotonic() * 1000


class BrokerConnection:
    """A non-blocking connection to a broker.

    `opened` is a connected and authenticated socket; `broker_versions` is the broker's ApiVersions response.
    """

    def __init__(
        self,
        opened: socket.socket,
        address: Address,
        client_id: str,
        broker_versions: BrokerVersions,
        now_ms: Callable[[], float] = monotonic_ms,
        lifetime_ms: int = 0,
    ) -> None:
        self.address = address
        self._versions = broker_versions.versions
        self.features = broker_versions.features
        self._now_ms = now_ms
        self.lifetime_ms = lifetime_ms  # of the SASL session; 0: unlimited
        self._common_versions: dict[int, int] = {}
        self.meter: Meter | None = None
        # Gets the name of an API and its request before that is queued, and raises if it must not be sent.
        self.approve_request: Callable[[str, object], None] = lambda api_name, request: None
        # The owner's connections that may have unsent data, as an ordered set. A request adds its connection.
        self.to_flush: dict[BrokerConnection, None] = {}
        self.scope = CLIENT  # the name of this node in metrics
        self._sent_requests: deque[tuple[int, float]] = deque()  # API and time of each request, if there is a meter
        self._client_id = client_id
        self._socket = opened
        opened.setblocking(False)
        self._send_buffers = networking.vectored_send(opened)
        self._correlation = 0
        self._pending: deque[PendingRequest] = deque()
        self.has_one_way_requests = False  # whether it has carried requests that get no response (acks=0)
        self._is_dropped = False
        self._header_formats: dict[tuple[int, int], HeaderFormat] = {}
        self._outgoing: deque[Buffer] = deque()
        self._staging = memoryview(bytearray(STAGING_BYTES))
        self._staged_bytes = 0  # bytes in staging
        self._large_frame: memoryview | None = None  # a frame that is too large for the staging buffer
        self._frame_buffers: list[bytearray] = []  # buffers of such frames, for reuse
        self.kept_buffers = 2  # one for the response that the caller reads, and one for the next
        self._large_frame_bytes = 0
        self._low_water_bytes = 1
        self.received_ms = now_ms()  # when data last arrived; set by the owner
        self.first_byte_ms = math.inf  # of a response that has arrived in part; its callback still sees this time
        self._responded_ms = now_ms()  # when the last response was complete
        self.muted_until_ms = 0.0  # 0: not muted. The owner resets it
        self.mute(broker_versions.throttle_ms)
        self._next_connection: BrokerConnection | None = None
        self._old_outgoing: deque[Buffer] = deque()  # data for the old socket, when there is a new one
        self._final_request = 0  # the id of the final request on the old socket

    @property
    def named(self) -> str:
        return f"{self.address[0]}:{self.address[1]}"

    def fileno(self) -> int:
        return self._socket.fileno()

    def close(self) -> None:
        self.to_flush.pop(self, None)
        self.to_flush = {}
        self._socket.close()
        if self._next_connection:
            self._next_connection.close()

    @property
    def in_flight(self) -> int:
        """How many requests wait for their responses."""
        return len(self._pending)

    @property
    def request_count(self) -> int:
        """The number of requests so far, which is the correlation id of the last request."""
        return self._correlation

    @property
    def arrived_bytes(self) -> int:
        """How much of the next response has arrived."""
        return self._staged_bytes if self._large_frame is None else self._large_frame_bytes

    def deadline_by(self, limit_ms: float) -> float | None:
        """Return `next_deadline_ms`, unless it is after `limit_ms`. That is usual, and quick to rule out."""
        if not self._pending or self._pending[0][2] > limit_ms:  # a deadline is only ever extended
            return None
        deadline_ms = self.next_deadline_ms
        return deadline_ms if deadline_ms is not None and deadline_ms <= limit_ms else None

    @property
    def next_deadline_ms(self) -> float | None:
        if not self._pending:
            return None
        # Responses arrive in order, so only the first deadline counts.
        _, _, deadline_ms, timeout_ms, _ = self._pending[0]
        deadline_ms = max(deadline_ms, self._responded_ms + timeout_ms)
        renewed_ms = min(deadline_ms + 1000 * self.arrived_bytes / SLOWEST_BYTES_PER_S, self.received_ms + timeout_ms)
        return max(deadline_ms, renewed_ms)

    @property
    def silent_since_ms(self) -> float:
        """Since when a response has been awaited without any data arriving; infinite if none is awaited."""
        if not self._pending:
            return math.inf
        _, _, deadline_ms, timeout_ms, _ = self._pending[0]
        return max(deadline_ms - timeout_ms, self.received_ms, self._responded_ms)

    @property
    def has_unsent_data(self) -> bool:
        return bool(self._outgoing or self._old_outgoing)

    @property
    def has_sendable_data(self) -> bool:
        """Whether there is data that may be sent now."""
        return bool(self._old_outgoing if self._next_connection else self._outgoing) and not self.muted_until_ms

    def mute(self, throttle_ms: int) -> None:
        """Send nothing for `throttle_ms`, and extend the deadlines of pending requests accordingly."""
        if throttle_ms <= 0:
            return
        now_ms = self._now_ms()
        added_ms = now_ms + throttle_ms - max(now_ms, self.muted_until_ms)
        if added_ms > 0:
            self.muted_until_ms = now_ms + throttle_ms
            self._pending = deque(
                (correlation_id, header_format, deadline_ms + added_ms, timeout_ms, on_response)
                for correlation_id, header_format, deadline_ms, timeout_ms, on_response in self._pending
            )

    def version(self, api: int) -> int:
        """The newest version of `api` that both sides support. Raises BrokerError(UNSUPPORTED_VERSION)."""
        common = self._common_versions.get(api)
        if common is not None:
            return common
        oldest, newest = self._versions.get(api, (0, -1))
        version = api_versions.common_version(api, oldest, newest)
        if version is None:
            message = f"The broker at {self.named} and kcli support no common version of {api_name(api)}"
            advice = CONTROLLER_ADDRESS if api == ApiKey.METADATA and api not in self._versions else None
            raise BrokerError(ErrorCode.UNSUPPORTED_VERSION, message, advice)
        self._common_versions[api] = version
        return version

    def request(
        self, api: int, message: Any, deadline_ms: float, on_response: OnResponse, *, newest: int | None = None
    ) -> None:
        """Queue a request; `on_response` gets the response message, or None if none will come.

        newest  the newest version that may be used
        raises  BrokerError: the broker does not support this API
        """
        self.approve_request(api_name(api), message)
        version = self.version(api) if newest is None else min(self.version(api), newest)

        def on_body(bodies: Sequence[memoryview | None]) -> None:
            (body,) = bodies
            on_response(None if body is None else self.decode_response(api, version, body))

        try:
            body = protocol.encode_request(api, version, message)
        except UnicodeEncodeError:
            raise  # the command line reports which name is not valid text
        except ValueError as error:
            why = f"The values do not fit into a request {api_name(api)}: {error}"
            raise BrokerError(ErrorCode.INVALID_REQUEST, why) from error
        self.request_encoded(api, version, [[body]], deadline_ms, on_body)

    def decode_response(self, api: int, version: int, body: Buffer) -> Any:
        """Decode the body of a response, and mute the connection if the response reports throttling."""
        try:
            message = protocol.decode_response(api, version, body)
        except Rejected as error:
            raise Malformed(
                f"The broker at {self.named} sent an invalid response to {api_name(api)}: {error.message}"
            ) from error
        if version >= THROTTLED_FROM[api]:
            self.mute(message.throttle_time_ms)
        return message

    def request_encoded(
        self,
        api: int,
        version: int,
        bodies: Iterable[Sequence[Buffer]],
        deadline_ms: float,
        on_bodies: OnResponseBodies | None,
    ) -> None:
        """Queue requests whose bodies are already encoded, each as a sequence of buffers.

        `on_bodies` receives the response bodies; if it is None, no responses are expected.
        """
        header_format = self._header_formats.get((api, version)) or self._header_format(api, version)
        tail = header_format.request_tail
        self.to_flush[self] = None
        outgoing = self._outgoing
        tracer = None if request_trace.is_optional else request_trace.tracer
        timeout_ms = deadline_ms - self._now_ms()
        if self.muted_until_ms:
            deadline_ms += max(0.0, self.muted_until_ms - self._now_ms())
        if on_bodies is None:
            self.has_one_way_requests = True
        for body in bodies:
            self._correlation = correlation = (self._correlation + 1) & 0x7FFFFFFF
            size = sum(map(len, body), FRONT_BYTES + len(tail))
            outgoing.append(_front(size, api, version, correlation) + tail)
            outgoing += body
            if on_bodies:
                callback = _traced(tracer, api, version, body, on_bodies) if tracer else on_bodies
                self._pending.append((correlation, header_format, deadline_ms, timeout_ms, callback))
            if self.meter:
                self.meter.request_sent(self.scope, api, size + _size.size)
                if on_bodies:
                    self._sent_requests.append((api, self.meter.now_ms()))

    def _header_format(self, api: int, version: int) -> HeaderFormat:
        """Build and cache the constant part of the request header for one version of an API.

        Requests with pre-encoded bodies pass `approve_request` here, once, so that later requests skip it.
        """
        self.approve_request(api_name(api), None)
        frame = frames.request_frame(RequestHeader(api, version, 0, self._client_id), b"")
        header_format = HeaderFormat(frame[_size.size + FRONT_BYTES :], protocol.header_versions(api, version)[1])
        self._header_formats[api, version] = header_format
        return header_format

    def flush(self) -> None:
        """Send as much as the socket accepts; nothing while muted. Raises ConnectionLost."""
        if self.muted_until_ms:
            return
        queue = self._old_outgoing if self._next_connection else self._outgoing
        try:
            while queue:
                if self._send_buffers:
                    buffers = list(islice(queue, MAX_BUFFERS))
                    sent = self._send_buffers(buffers)
                    if self.meter:
                        self.meter.add(CLIENT, "operation")
                    if len(buffers) == len(queue) and sent == sum(map(len, buffers)):
                        queue.clear()
                        return
                else:
                    _join_small_pieces(queue)
                    sent = self._socket.send(queue[0])
                    if self.meter:
                        self.meter.add(CLIENT, "operation")
                while queue and sent >= len(queue[0]):
                    sent -= len(queue.popleft())
                if sent:
                    queue[0] = memoryview(queue[0])[sent:]
        except BlockingIOError:
            return
        except OSError as error:
            if not _needs_retry(error):
                raise ConnectionLost(str(error)) from error

    def receive(self) -> None:
        """Read available data and deliver complete responses. Raises ConnectionLost and the callbacks' exceptions."""
        while True:
            try:
                buffer = (
                    self._staging[self._staged_bytes :]
                    if self._large_frame is None
                    else self._large_frame[self._large_frame_bytes :]
                )
                received = self._socket.recv_into(buffer)
                if self.meter:
                    self.meter.add(CLIENT, "operation")
            except BlockingIOError:
                return
            except OSError as error:
                if _needs_retry(error):
                    return
                raise ConnectionLost(str(error)) from error
            if not received:
                raise ConnectionLost("the broker closed the connection")
            if self._large_frame is None:
                self._staged_bytes += received
                self._take_frames()
            else:
                self._large_frame_bytes += received
                if self._large_frame_bytes == len(self._large_frame):
                    frame = self._large_frame
                    self._large_frame = None
                    # The next response probably has a similar size.
                    self.set_low_water_mark(min(2 * len(frame), MAX_FRAME_BYTES))
                    self._deliver([frame])
                    if self._send_buffers and not self._pending:
                        return  # no further response is expected
            if received < len(buffer) and self._send_buffers:
                return  # that was all; a TLS socket may hold more

    def set_low_water_mark(self, size: int) -> None:
        """Set SO_RCVLOWAT so that `size` bytes can arrive while the caller is busy. Reset it to 1 before waiting.

        Above this mark, Linux delays its acknowledgements until the data is read. A broker with a small send buffer,
        such as Kafka's default, then stops in the middle of a large response.
        """
        if size != self._low_water_bytes and networking.HAS_LOW_WATER_MARK:
            # Some sandboxes lack the option. Reading is only slower without it.
            with suppress(OSError):
                self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT, size)
                self._low_water_bytes = size

    # --- continuing on another socket

    def continue_on(self, new_connection: BrokerConnection, timeout_ms: float) -> None:
        """Schedule a switch to the socket of `new_connection`, once the requests on the old socket are complete."""

        def on_final_response(bodies: Sequence[memoryview | None]) -> None:
            self._final_request = 0

        self.request_encoded(ApiKey.API_VERSIONS, 0, [[]], self._now_ms() + timeout_ms, on_final_response)
        self._next_connection = new_connection
        self._final_request = self._correlation
        self._old_outgoing = self._outgoing
        self._outgoing = deque()

    def can_switch(self, *, lost: bool = False) -> bool:
        """Return whether the connection can move to its replacement socket: no response is due on the old one.

        lost   whether the old socket is closed, in which case the final request needs no response
        """
        return self._next_connection is not None and (
            not self._final_request or (lost and self._pending[0][0] == self._final_request and not self._old_outgoing)
        )

    def switch(self) -> None:
        """Close the old socket, and continue on the socket that was passed to `continue_on`."""
        new_connection = self._next_connection
        assert new_connection, "there is a new connection"
        if self._final_request:  # the old socket ended before the final response
            self._pending.popleft()
            if self.meter:
                self._sent_requests.popleft()
        self._socket.close()
        self._socket = new_connection._socket
        self._send_buffers = new_connection._send_buffers
        self._versions = new_connection._versions
        self.features = new_connection.features
        self.lifetime_ms = new_connection.lifetime_ms
        self.muted_until_ms = new_connection.muted_until_ms
        self._common_versions.clear()
        self._low_water_bytes = 1
        self._next_connection = None
        self._final_request = 0
        self._staged_bytes = 0
        self._large_frame = None
        self.first_byte_ms = math.inf

    def drop(self) -> None:
        """Close the connection, and pass None to the callbacks of all pending requests."""
        self.close()
        self._is_dropped = True
        pending = self._pending
        self._pending = deque()
        self._outgoing.clear()
        self._old_outgoing.clear()
        for request in pending:
            request[-1]([None])

    def _take_frames(self) -> None:
        at = 0
        staged = self._staged_bytes
        received = memoryview(self._staging[:staged].tobytes())  # a copy, since callbacks may keep their views
        complete_frames = []
        while staged - at >= 4:
            (size,) = _size.unpack_from(received, at)
            end = at + 4 + size
            if not 4 <= size <= MAX_FRAME_BYTES:
                raise Malformed(f"The server at {self.named} does not speak Kafka's protocol", "Check the port.")
            if end <= staged:
                complete_frames.append(received[at + 4 : end])
                at = end
            elif size > STAGING_BYTES // 2:
                self._large_frame = self._frame_buffer(size)
                self._large_frame_bytes = staged - at - 4
                self._large_frame[: self._large_frame_bytes] = received[at + 4 :]
                at = staged
            else:
                break
        if 0 < at < staged:
            self._staging[: staged - at] = received[at:]
        self._staged_bytes = staged - at
        self._deliver(complete_frames)
        if self._staged_bytes or self._large_frame is not None:
            self.first_byte_ms = min(self.first_byte_ms, self._now_ms())

    def _frame_buffer(self, size: int) -> memoryview:
        """Return a buffer for a large frame, reusing a buffer without live views, since allocation is expensive."""
        for buffer in self._frame_buffers:
            if len(buffer) >= size:
                try:
                    buffer.pop()  # fails while there are views
                except BufferError:
                    continue
                buffer.append(0)
                return memoryview(buffer)[:size]
        new_buffer = bytearray(size + size // 8)
        self._frame_buffers = [*self._frame_buffers, new_buffer][-self.kept_buffers :]
        return memoryview(new_buffer)[:size]

    def _deliver(self, responses: Sequence[memoryview]) -> None:
        """Pass responses to their callbacks. Consecutive responses with the same callback are passed in one call."""
        bodies = []
        if responses:
            self._responded_ms = self._now_ms()
        remaining = iter(responses)
        for frame in remaining:
            pending = self._pending  # a callback may have replaced it
            if not pending or pending[0][0] != _size.unpack_from(frame)[0]:
                if self._is_dropped:  # by the callback of an earlier response
                    return
                raise Malformed(f"The broker at {self.named} sent a response without a request")
            _, header_format, _, _, on_bodies = pending.popleft()
            try:
                _, at = frames.decode_response_header(frame, header_format.response_version)
            except Rejected as error:
                raise Malformed(f"The broker at {self.named} sent an invalid response: {error.message}") from error
            if self.meter:
                self.meter.response_received(self.scope, len(frame) + _size.size, *self._sent_requests.popleft())
            bodies.append(frame[at:])
            if frame is responses[-1] or not pending or pending[0][-1] != on_bodies:
                try:
                    on_bodies(bodies)
                except Failure:
                    self._deliver([*remaining])  # the connection stays in use, for example to leave a group
                    raise
                bodies = []
                self.first_byte_ms = math.inf


def _traced(
    tracer: request_trace.RequestTracer, api: int, version: int, request: Sequence[Buffer], on_bodies: OnResponseBodies
) -> OnResponseBodies:
    """Return a callback that passes the response to the --explain tracer, and then to `on_bodies`."""
    pieces = [bytes(piece) for piece in request]

    def on_traced_body(bodies: Sequence[memoryview | None]) -> None:
        if bodies[0] is not None:
            tracer.on_response(api, version, pieces, bodies[0])
        on_bodies(bodies)

    return on_traced_body


def _join_small_pieces(queue: deque[Buffer]) -> None:
    """Join the buffers at the front of the queue until they total SMALL_BYTES or a large buffer follows."""
    pieces = list[Buffer]()
    size = 0
    while queue and size < SMALL_BYTES and len(queue[0]) <= SMALL_BYTES:
        size += len(queue[0])
        pieces.append(queue.popleft())
    if pieces:
        queue.appendleft(b"".join(pieces))


def _needs_retry(error: OSError) -> bool:
    """Whether the error only means that a TLS socket must be called again when the network is ready."""
    return type(error).__name__ in ("SSLWantReadError", "SSLWantWriteError")
