"""One blocking connection to one broker; every request has a deadline.

The broker's API versions are requested first. Each request is then sent in the newest version that both sides support.
Source: KIP-35 (ApiVersions), KIP-219 (quotas), KIP-368 (SASL session expiry), KAFKA-13559 (pipelining with TLS).
"""

import math
import struct
import time
from collections import deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple
from weakref import WeakSet

from kcli.client.admin.api_codecs import ApiCodec, codec, codec_of
from kcli.client.connection import Address
from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import Route
from kcli.client.transport import cluster_check, parallel, request_trace, sockets
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS, Deadline, in_seconds, receive, send
from kcli.errors import CONTROLLER_ADDRESS, BrokerError, ConfigurationError, Unreachable
from kcli.waits import Wait
from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected

MAX_RESPONSE_BYTES = 512 * 1024 * 1024
# A broker reads no request while it sends a response. So pipelined requests must fit into the socket buffers, or else
# both sides could wait for the other to read.
MAX_IN_FLIGHT_BYTES = 64 * 1024
# Load balancers and firewalls drop unused connections silently, some after a minute; brokers close them after ten.
# Users whose network drops connections sooner set connections.max.idle.ms.
IDLE_S = 60.0
SHORTEST_IDLE_S = 1.0
# The advice if a new connection stays silent, after a long wait and after a short one.
WRONG_PORT = "Is this the port of a Kafka broker?"
MAY_BE_SLOW = "Check the port, and whether the broker or the link to it is slow."
RENEWED = 0.85  # the usable share of a SASL session's lifetime: brokers close the connection when it ends
# ReadTelemetry: kcli's broker lists it only for a client that sends its software name, as the first request does not.
UNLISTED_VERSIONS = {10714: (0, 0)}
OPEN_CONNECTIONS: WeakSet[BlockingConnection] = WeakSet()  # of all admin clients of the process
UPDATE_METADATA = 6  # an API that only brokers with ZooKeeper have
# The API versions that show Kafka 3.4 with ZooKeeper, and 3.5. With KRaft, 3.4 looks like 3.3.
PIPELINING_WITH_TLS = {UPDATE_METADATA: 8, ApiKey.FETCH: 14}
Clock = Callable[[], float]


class Interrupted(Unreachable):
    """Not all requests of a list got a response."""

    responses: Sequence[Any] = ()  # to the first requests


class NoResponse(Interrupted):
    """The broker accepted a request and did not respond in time."""


class ConnectionBroken(Interrupted):
    """The connection ended during a call."""


class RequestNotSent(ConnectionBroken):
    """The connection ended before the whole request was sent: the broker has done nothing."""


class Ports(NamedTuple):
    """The clock and the sleep function, which tests replace."""

    clock: Clock = time.monotonic
    sleep: Callable[[float], None] = time.sleep


class BlockingConnection:
    """A connection that knows which API versions its broker supports."""

    def __init__(
        self,
        address: Address,
        configs: Mapping[str, str],
        connect_s: float,
        timeout_s: float,
        ports: Ports,
        *,
        expected: cluster_check.ExpectedBroker | None = None,
        pin: ClusterPin | None = None,
        timeout_clock: Clock | None = None,
    ) -> None:
        """Connect within `connect_s`, and negotiate within `timeout_s`.

        expected       the broker that must be at this address; None: any broker
        timeout_clock  measures the timeouts; None: the clock of `ports`
        raises         Unreachable, WrongBroker, ConfigurationError, WrongRule
        """
        self.address = address
        self._clock = ports.clock
        self._timeout_clock = timeout_clock or ports.clock
        self._sleep = ports.sleep
        self._idle_s = _idle_s(configs)
        # The second time is when a quota lets the broker read again.
        self._last_used_s = self._throttled_until_s = self._clock()
        self._client_id = sockets.client_id(configs)
        self._correlation = 0
        self.is_identified = False  # the broker has shown that it belongs to the pinned cluster
        self.broker: int | None = None  # the id that a client has accepted this connection for
        self._configs = configs
        self._pin = pin = pin or ClusterPin()
        self._max_in_flight_bytes = MAX_IN_FLIGHT_BYTES
        has_check = pin.has_broker_check
        self._socket, lifetime_ms, versions = sockets.open_session(
            address, configs, connect_s, pin, self._timeout_clock
        )
        self._session_ends_s = self._clock() + RENEWED * lifetime_ms / 1000 if lifetime_ms else math.inf
        self._negotiate(expected, timeout_s, versions, has_check=has_check)
        OPEN_CONNECTIONS.add(self)

    def take_over(self, timeout_s: float, expected: cluster_check.ExpectedBroker | None, pin: ClusterPin) -> None:
        """Negotiate again for another client, which thus notices a silent or wrong broker as on a new connection."""
        if pin is not self._pin:
            self._pin = pin
            self.is_identified = False
            self.broker = None
        self._negotiate(expected, timeout_s, None, has_check=cluster_check.is_supported(self.versions))

    def is_negotiated_for(self, broker: int | None, pin: ClusterPin) -> bool:
        """Whether a client with this pin has accepted the connection for this broker; None: for any broker."""
        return pin is self._pin and broker in (None, self.broker)

    def _negotiate(
        self,
        expected: cluster_check.ExpectedBroker | None,
        timeout_s: float,
        versions: Mapping[int, tuple[int, int]] | None,
        *,
        has_check: bool,
    ) -> None:
        """Verify the broker, and request its API versions unless they are given. A failure closes the connection.

        has_check  whether the broker probably supports `cluster_check.check_broker`
        """
        address = self.address
        configs = self._configs
        pin = self._pin
        is_verified = False
        step = sockets.API_VERSIONS
        try:
            if expected and has_check:
                versions = self._check_broker(expected, timeout_s)
                is_verified = versions is not None
            self.versions = versions or self._request_versions(timeout_s)
            pin.reached_addresses.add(address)
            if expected and not has_check and cluster_check.is_supported(self.versions):
                is_verified = self._check_broker(expected, timeout_s) is not None
            if expected and not is_verified:
                step = "DescribeConfigs"
                deadline = Deadline(timeout_s, self._timeout_clock)
                cluster_check.check_rule(self._socket, expected, self.versions, configs, pin, deadline)
        except OSError as error:
            self.close()
            raise sockets.closed_connection(address, configs, pin, step, error) from error
        except BaseException:
            self.close()
            raise
        pin.has_broker_check = cluster_check.is_supported(self.versions)
        # Before Kafka 3.4, a TLS listener may wait 300 ms before each request that it has read with an earlier one.
        is_fixed = any(self.versions.get(key, (0, 0))[1] >= version for key, version in PIPELINING_WITH_TLS.items())
        if sockets.uses_tls(configs) and not is_fixed:
            self._max_in_flight_bytes = 0

    def _check_broker(
        self, expected: cluster_check.ExpectedBroker, timeout_s: float
    ) -> Mapping[int, tuple[int, int]] | None:
        """Verify the broker's identity, and return its API versions; None if it is too old for the check."""
        response = cluster_check.check_broker(
            self._socket, expected, self._client_id, Deadline(timeout_s, self._timeout_clock)
        )
        if response is None:
            return None
        self.is_identified = True
        return {
            entry.api_key: (entry.min_version, entry.max_version)
            for entry in response.api_keys
            if entry.api_key not in UNLISTED_VERSIONS
        }

    def close(self) -> None:
        OPEN_CONNECTIONS.discard(self)
        self._socket.close()

    def is_usable(self) -> bool:
        """Whether the next request may use this connection: it is open, and not idle for too long."""
        now = self._clock()
        if now - self._last_used_s >= self._idle_s or now >= self._session_ends_s:
            return False
        try:
            self._socket.settimeout(0)
            self._socket.recv(1)  # b"" if it was closed, or a byte that belongs to no request
        except OSError as error:
            return isinstance(error, BlockingIOError) or type(error).__name__ == "SSLWantReadError"
        return False

    @property
    def is_throttled(self) -> bool:
        return self._clock() < self._throttled_until_s

    def certificate_expiry_ms(self) -> int | None:
        return sockets.certificate_expiry_ms(self._socket) if sockets.uses_tls(self._configs) else None

    @property
    def named(self) -> str:
        return f"{self.address[0]}:{self.address[1]}"

    def supports(self, name: str) -> bool:
        """Whether the broker supports any version of an API, for example "Metadata"."""
        return codec(name).key in self.versions

    def version(self, name: str) -> int | None:
        """The newest version of an API that both sides support; None if there is none."""
        return self._version(codec(name))

    def _version(self, api_codec: ApiCodec) -> int | None:
        low, high = self.versions.get(api_codec.key) or UNLISTED_VERSIONS.get(api_codec.key, (0, -1))
        newest = min(high, api_codec.newest)
        return newest if newest >= max(low, api_codec.oldest) else None

    def request(self, requests: Sequence[Any], timeout_s: float, limit_s: float = math.inf) -> list[Any]:
        """Send requests of one API together, then read their responses.

        timeout_s  how long the broker may be silent
        limit_s    how long all responses together may take
        raises     BrokerError(UNSUPPORTED_VERSION): the broker does not know the API
                   NoResponse, ConnectionBroken: with the responses that have arrived
        """
        api_codec = codec_of(requests[0])
        name = api_codec.name
        version = self._version(api_codec)
        if version is None:
            advice = CONTROLLER_ADDRESS if api_codec.key == ApiKey.METADATA and not self.supports(name) else None
            raise BrokerError(
                ErrorCode.UNSUPPORTED_VERSION, f"The broker at {self.named} does not support {name}", advice
            )
        try:
            bodies = [api_codec.encode(version, request) for request in requests]
        except (struct.error, ValueError) as error:
            raise BrokerError(
                ErrorCode.INVALID_REQUEST, f"The values do not fit into a request {name}: {error}"
            ) from error
        responses: list[memoryview] = []
        try:
            with Wait(f"the response of {self.named} to {name}"):
                self._exchange(api_codec.key, name, version, bodies, responses, timeout_s, limit_s)
        except Interrupted as error:
            error.responses = self._decode(api_codec, version, bodies, responses)
            raise
        return self._decode(api_codec, version, bodies, responses)

    def _decode(
        self, api_codec: ApiCodec, version: int, bodies: Sequence[Buffer], responses: Sequence[memoryview]
    ) -> list[Any]:
        name = api_codec.name
        if request_trace.tracer and not request_trace.is_optional:
            for body, response in zip(bodies, responses, strict=False):
                request_trace.tracer.on_response(api_codec.key, version, [body], response)
        try:
            messages = [api_codec.decode(version, response) for response in responses]
        except (struct.error, IndexError, ValueError, Rejected) as error:
            why = error.message if isinstance(error, Rejected) else error
            raise Unreachable(f"The broker at {self.named} sent an unreadable response to {name}: {why}") from error
        throttled_ms = max((getattr(message, "throttle_time_ms", None) or 0 for message in messages), default=0)
        if throttled_ms > 0:  # a quota was exceeded: the broker reads no request for this time
            self._throttled_until_s = self._clock() + throttled_ms / 1000
        return messages

    def _request_versions(self, timeout_s: float) -> Mapping[int, tuple[int, int]]:
        """The oldest and newest version of each API that the broker supports, by API key."""
        responses: list[memoryview] = []
        self._exchange(ApiKey.API_VERSIONS, "ApiVersions", 0, [b""], responses, timeout_s, math.inf)
        try:
            code, versions = frames.decode_first_api_versions(responses[0])
        except struct.error as error:
            raise self._not_kafka() from error
        if code:
            raise BrokerError(code)
        return versions

    def _not_kafka(self) -> Unreachable:
        server = Route(self._configs).describe(self.address)
        return Unreachable(f"The server at {server} does not speak Kafka's protocol", "Check the port.")

    def _exchange(
        self,
        key: int,
        name: str,
        version: int,
        bodies: Sequence[Buffer],
        responses: list[memoryview],
        timeout_s: float,
        limit_s: float,
    ) -> None:
        """Send a frame for each body, and append the body of each response to `responses` when it arrives."""
        start_s = self._clock()
        deadline = Deadline(timeout_s, self._timeout_clock, limit_s)
        self._wait_for_quota(timeout_s)
        header_version = api.header_versions(key, version)[1]
        error_class: type[ConnectionBroken] = RequestNotSent
        unsent = deque(bodies)
        in_flight = deque[tuple[int, int]]()  # the correlation id and the size of each request
        in_flight_bytes = 0
        try:
            while unsent or in_flight:
                deadline.renew()
                while unsent and (not in_flight or in_flight_bytes + len(unsent[0]) <= self._max_in_flight_bytes):
                    self._correlation += 1
                    header = frames.RequestHeader(key, version, self._correlation, self._client_id)
                    frame = frames.request_frame(header, unsent.popleft())
                    send(self._socket, frame, deadline)
                    error_class = ConnectionBroken
                    in_flight.append((self._correlation, len(frame)))
                    in_flight_bytes += len(frame)
                responses.append(self._read_response(in_flight[0][0], header_version, deadline))
                in_flight_bytes -= in_flight.popleft()[1]
        except TimeoutError as error:
            waited_s = limit_s if self._clock() >= start_s + limit_s else timeout_s
            broker = Route(self._configs).describe(self.address)
            advice = WRONG_PORT if 1000 * waited_s >= SILENCE_LIMIT_MS else MAY_BE_SLOW
            raise NoResponse(
                f"The broker at {broker} did not answer {name} within {in_seconds(waited_s)}",
                advice if key == ApiKey.API_VERSIONS else None,
            ) from error
        except OSError as error:
            with suppress(OSError):  # if sending has failed, responses may still be waiting
                for correlation_id, _ in in_flight:
                    responses.append(self._read_response(correlation_id, header_version, deadline))
            failure = sockets.closed_connection(self.address, self._configs, self._pin, name, error)
            is_handshake = (key, version) == (ApiKey.API_VERSIONS, 0)  # a later ApiVersions is a query like any other
            raise failure if is_handshake else error_class(failure.message, failure.advice) from error
        self._last_used_s = self._clock()

    def _read_response(self, expected_id: int, header_version: int, deadline: Deadline) -> memoryview:
        """Read the next frame, check that it has the expected correlation id, and return its body."""
        size = frames.frame_size(receive(self._socket, frames.SIZE_BYTES, deadline))
        if not frames.SIZE_BYTES <= size <= MAX_RESPONSE_BYTES:
            raise self._not_kafka()
        response = memoryview(receive(self._socket, size, deadline))
        try:
            correlation_id, at = frames.decode_response_header(response, header_version)
        except Rejected as error:
            raise self._not_kafka() from error
        if correlation_id != expected_id:
            raise self._not_kafka()
        return response[at:]

    def _wait_for_quota(self, limit_s: float) -> None:
        wait_s = self._throttled_until_s - self._clock()
        if wait_s > limit_s:
            raise BrokerError(
                ErrorCode.THROTTLING_QUOTA_EXCEEDED,
                f"The broker at {self.named} is throttling this client for {in_seconds(wait_s)}",
            )
        if wait_s > 0:
            self._sleep(wait_s)


def are_descriptors_scarce() -> bool:
    """Whether the connections of all admin clients take over half of the file descriptors."""
    return len(OPEN_CONNECTIONS) > parallel.descriptor_limit() // 2


def _idle_s(configs: Mapping[str, str]) -> float:
    """Return how long an idle connection may be reused, in seconds.

    For Kafka's clients a negative config means forever.
    """
    name = "connections.max.idle.ms"
    try:
        ms = int(configs.get(name, "-1"))
    except ValueError as error:
        raise ConfigurationError(
            f"Invalid value {configs[name]} for configuration {name}: Not a number of type LONG"
        ) from error
    return IDLE_S if ms < 0 else min(max(ms / 1000, SHORTEST_IDLE_S), IDLE_S)
