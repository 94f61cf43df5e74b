"""ClientMetricsSubscriptions: which metrics each client has to push, and how often; and checks of what it pushes.

A subscription has metrics, an interval and a filter for clients. A client pushes the metrics of all subscriptions that
match it, at the shortest interval. After each change it has to request its subscription again. It may only push early
after such a request, or when it terminates.
Source: KIP-714; requests are accepted and rejected as by Kafka 4.3.1.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.records.batch import crc32c
from kcli_server.metadata.image import Image, Resource
from kcli_server.model.configs.definition import ResourceType, Value, parse
from kcli_server.model.configs.group import CLIENT_METRICS

ALL_METRICS = "*"
DEFAULT_INTERVAL_MS = 300_000
MIN_EXPIRY_MS = 60_000  # a client is forgotten if it is silent for this time, and for three intervals
MAX_CLIENTS = 16_384
NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
ACCEPTED = (ZSTD, LZ4, GZIP, SNAPPY)  # in the order of preference
RESERVED_IDS = (ZERO_UUID, UUID(int=1))


class MetricsClient(NamedTuple):
    """The properties of a client that a subscription can match, by the names that subscriptions use."""

    client_instance_id: str
    client_id: str
    client_software_name: str
    client_software_version: str
    client_source_address: str
    client_source_port: str


class ClientMetricsSubscription(NamedTuple):
    """The metrics that one client must push, and how often (KIP-714). `number` is the subscription id."""

    number: int
    metrics: tuple[str, ...]
    interval_ms: int


class _ConfiguredSubscription(NamedTuple):
    """A client metrics subscription as configured by the user.

    `match` selects clients by (property name, regex) pairs.
    """

    metrics: tuple[str, ...]
    interval_ms: int
    match: tuple[tuple[str, re.Pattern[str]], ...]

    def matches(self, client: MetricsClient) -> bool:
        return all(pattern.fullmatch(getattr(client, name)) for name, pattern in self.match)


@dataclass(slots=True)
class _ClientState:
    """What the broker remembers of a client that pushes metrics.

    version       the version of all subscriptions from which `subscription` was computed
    requested_ms  when it last requested its subscription
    pushed_ms     when it last pushed metrics
    must_request  whether its last metrics were rejected, so that it has to request its subscription again
    """

    client: MetricsClient
    subscription: ClientMetricsSubscription
    version: int
    last_seen_ms: int
    requested_ms: int | None = None
    pushed_ms: int | None = None
    has_terminated: bool = False
    must_request: bool = False

    def is_expired(self, now_ms: int) -> bool:
        return now_ms - self.last_seen_ms > max(MIN_EXPIRY_MS, 3 * self.subscription.interval_ms)


class ClientMetricsSubscriptions:
    def __init__(self) -> None:
        self._configs: Mapping[Resource, Mapping[str, str]] = {}
        self._subscriptions: tuple[_ConfiguredSubscription, ...] = ()
        self._version = 0
        self._clients: dict[UUID, _ClientState] = {}  # by instance id, least recently seen first

    def __len__(self) -> int:
        return len(self._clients)

    def has_subscriptions(self, image: Image) -> bool:
        self._update_subscriptions(image)
        return bool(self._subscriptions)

    def get_subscription(
        self, image: Image, instance_id: UUID, client: MetricsClient, now_ms: int
    ) -> ClientMetricsSubscription:
        """Return the metrics that a client must push, for a GetTelemetrySubscriptions request.

        Raises Rejected(THROTTLING_QUOTA_EXCEEDED) if the client's last request was too recent.
        """
        state = self._update_client(image, instance_id, client, now_ms)
        times_ms = [time_ms for time_ms in (state.requested_ms, state.pushed_ms) if time_ms is not None]
        if not state.must_request and times_ms and now_ms - max(times_ms) < state.subscription.interval_ms:
            raise Rejected(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
        state.requested_ms, state.must_request = now_ms, False
        return state.subscription

    def push_telemetry(
        self,
        image: Image,
        instance_id: UUID,
        client: MetricsClient,
        now_ms: int,
        *,
        number: int,
        codec: int,
        terminates: bool,
    ) -> None:
        """Validate a PushTelemetry request for the subscription id `number`. `terminates` marks a client's last push.

        Raises Rejected: INVALID_REQUEST (it has no id, or had terminated), THROTTLING_QUOTA_EXCEEDED (too early),
        UNKNOWN_SUBSCRIPTION_ID, UNSUPPORTED_COMPRESSION_TYPE.
        """
        if instance_id in RESERVED_IDS:
            raise Rejected(ErrorCode.INVALID_REQUEST)
        state = self._update_client(image, instance_id, client, now_ms)
        had_terminated, state.has_terminated = state.has_terminated, terminates
        if had_terminated:
            raise Rejected(ErrorCode.INVALID_REQUEST)
        if self._is_push_due(state, now_ms):
            state.pushed_ms = now_ms
        elif not terminates:
            raise Rejected(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
        state.must_request = number != state.subscription.number or codec not in (NONE, *ACCEPTED)
        if number != state.subscription.number:
            raise Rejected(ErrorCode.UNKNOWN_SUBSCRIPTION_ID)
        if codec not in (NONE, *ACCEPTED):
            raise Rejected(ErrorCode.UNSUPPORTED_COMPRESSION_TYPE)

    @staticmethod
    def _is_push_due(state: _ClientState, now_ms: int) -> bool:
        if state.pushed_ms is None or now_ms - state.pushed_ms >= state.subscription.interval_ms:
            return True
        return state.requested_ms is not None and state.requested_ms > state.pushed_ms

    def remove_client(self, instance_id: UUID) -> None:
        """Forget a disconnected client, so that it is not throttled after reconnecting."""
        self._clients.pop(instance_id, None)

    def _update_client(self, image: Image, instance_id: UUID, client: MetricsClient, now_ms: int) -> _ClientState:
        """Return a telemetry client's state, which is recreated if it expired or the subscriptions changed."""
        self._update_subscriptions(image)
        state = self._clients.pop(instance_id, None)
        if state is None or state.version != self._version or state.is_expired(now_ms):
            state = _ClientState(client, self._subscription_of(instance_id, client), self._version, now_ms)
        state.last_seen_ms = now_ms
        self._clients[instance_id] = state
        oldest_id = next(iter(self._clients))
        if len(self._clients) > MAX_CLIENTS or self._clients[oldest_id].is_expired(now_ms):
            del self._clients[oldest_id]
        return state

    def _update_subscriptions(self, image: Image) -> None:
        if image.configs is self._configs:
            return
        self._configs = image.configs
        parsed = (
            _parse_subscription(values)
            for resource, values in image.configs.items()
            if resource.type == ResourceType.CLIENT_METRICS
        )
        subscriptions = tuple(subscription for subscription in parsed if subscription is not None)
        if subscriptions != self._subscriptions:
            self._subscriptions, self._version = subscriptions, self._version + 1

    def _subscription_of(self, instance_id: UUID, client: MetricsClient) -> ClientMetricsSubscription:
        matching = [subscription for subscription in self._subscriptions if subscription.matches(client)]
        names = sorted({name for subscription in matching for name in subscription.metrics})
        metrics = (ALL_METRICS,) if ALL_METRICS in names else tuple(names)
        interval_ms = min((subscription.interval_ms for subscription in matching), default=DEFAULT_INTERVAL_MS)
        return ClientMetricsSubscription(_subscription_id(instance_id, metrics, interval_ms), metrics, interval_ms)


def _parse_subscription(values: Mapping[str, str]) -> _ConfiguredSubscription | None:
    """Parse a client metrics subscription. Return None, matching no client, if it has a Java-only regex."""

    def value(name: str) -> Value:
        config = CLIENT_METRICS[name]
        if name in values:
            return parse(config, values[name])
        assert isinstance(config.default, int | tuple)
        return config.default

    def list_value(name: str) -> Sequence[str]:
        elements = value(name)
        return elements if isinstance(elements, tuple) else ()

    interval_ms = value("interval.ms")
    assert isinstance(interval_ms, int)
    pairs = (pair.partition("=") for pair in list_value("match"))
    try:
        match = tuple((name.strip(), re.compile(pattern.strip())) for name, _, pattern in pairs)
    except re.error:
        return None
    return _ConfiguredSubscription(tuple(list_value("metrics")), interval_ms, match)


def _subscription_id(instance_id: UUID, metrics: Sequence[str], interval_ms: int) -> int:
    """Compute a subscription id that is the same on each broker. For up to one metric name it also equals Kafka's."""
    id_bits = (instance_id.int >> 64) ^ (instance_id.int & 0xFFFF_FFFF_FFFF_FFFF)
    number = crc32c(f"[{', '.join(metrics)}]{interval_ms}".encode()) ^ (id_bits >> 32) ^ (id_bits & 0xFFFF_FFFF)
    return number - (1 << 32) if number >> 31 else number
