"""ClientTelemetry: the latest metrics that clients have sent to this broker.

They stay in memory as received: OTLP, with the compression that the client chose. ReadTelemetry returns them.
Source: KIP-714.
"""

from collections import deque
from collections.abc import Iterator
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.push_telemetry import PushTelemetryRequest
from kcli_protocol.values import value_class
from kcli_server.metadata.client_metrics_subscriptions import (
    ClientMetricsSubscription,
    ClientMetricsSubscriptions,
    MetricsClient,
)
from kcli_server.metadata.image import Image
from kcli_server.ports import Clock
from kcli_server.request_context import RequestContext

KEPT_BYTES = 32 << 20  # for all clients together; beyond that, the oldest pushes are dropped
KEPT_MS = 15 * 60_000
PUSH_OVERHEAD_BYTES = 1_000  # the memory for a push besides its metrics


@value_class
class TelemetryPush:
    """The metrics of one PushTelemetry request. Pushes are numbered from 0 when the node starts."""

    number: int
    timestamp_ms: int
    client: MetricsClient
    instance: UUID
    terminating: bool
    codec: int
    metrics: bytes


@value_class
class _RemoveClient:
    """Removes a client when its connection has ended."""

    subscriptions: ClientMetricsSubscriptions
    instance: UUID

    def __call__(self) -> None:
        self.subscriptions.remove_client(self.instance)


class ClientTelemetry:
    def __init__(self, clock: Clock, max_bytes: int) -> None:
        """Create an empty store of client metrics. `max_bytes` is the size limit of one push (telemetry.max.bytes)."""
        self.max_bytes = max_bytes
        self._clock = clock
        self._subscriptions = ClientMetricsSubscriptions()
        self._pushes: deque[TelemetryPush] = deque()
        self._size = 0
        self._next = 0

    def has_subscriptions(self, image: Image) -> bool:
        return self._subscriptions.has_subscriptions(image)

    def subscription(self, image: Image, ctx: RequestContext, instance: UUID) -> ClientMetricsSubscription:
        """Return the client metrics subscription (KIP-714) for a client instance. Raises Rejected."""
        subscription = self._subscriptions.get_subscription(
            image, instance, _client(ctx, instance), self._clock.now_ms()
        )
        remove_client = _RemoveClient(self._subscriptions, instance)
        if remove_client not in ctx.client.on_disconnect:
            ctx.client.on_disconnect.append(remove_client)
        return subscription

    def store(self, image: Image, ctx: RequestContext, request: PushTelemetryRequest) -> None:
        """Validate a PushTelemetry request, and store its metrics. Raises Rejected."""
        instance = request.client_instance_id
        client = _client(ctx, instance)
        self._subscriptions.push_telemetry(
            image,
            instance,
            client,
            self._clock.now_ms(),
            number=request.subscription_id,
            codec=request.compression_type,
            terminates=request.terminating,
        )
        if len(request.metrics) > self.max_bytes:
            raise Rejected(ErrorCode.TELEMETRY_TOO_LARGE)
        if not request.metrics:
            return
        metrics, now_ms = bytes(request.metrics), self._clock.timestamp_ms()
        push = TelemetryPush(
            number=self._next,
            timestamp_ms=now_ms,
            client=client,
            instance=instance,
            terminating=request.terminating,
            codec=request.compression_type,
            metrics=metrics,
        )
        self._pushes.append(push)
        self._next += 1
        self._size += len(metrics) + PUSH_OVERHEAD_BYTES
        self._forget(now_ms)

    def _forget(self, now_ms: int) -> None:
        while self._size > KEPT_BYTES or (self._pushes and now_ms - self._pushes[0].timestamp_ms > KEPT_MS):
            self._size -= len(self._pushes.popleft().metrics) + PUSH_OVERHEAD_BYTES

    def since(self, number: int) -> Iterator[TelemetryPush]:
        """Return the stored client telemetry pushes whose sequence number is at least `number`, oldest first."""
        self._forget(self._clock.timestamp_ms())
        return (push for push in self._pushes if push.number >= number)

    @property
    def next_number(self) -> int:
        """The number that the next push gets."""
        return self._next


def _client(ctx: RequestContext, instance: UUID) -> MetricsClient:
    client = ctx.client
    return MetricsClient(
        client_instance_id=uuid_text(instance),
        client_id=ctx.client_id or "",
        client_software_name=client.software_name,
        client_software_version=client.software_version,
        client_source_address=client.host,
        client_source_port=str(client.port),
    )
