"""GetTelemetrySubscriptions (key 71): the metrics that a client should send, and how often.

A client without an id gets one. Clients that connected before there was any subscription do not use this API until they
connect again.
Errors: THROTTLING_QUOTA_EXCEEDED (the client repeats this request too soon).
Source: KIP-714.
"""

from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.get_telemetry_subscriptions import (
    GetTelemetrySubscriptionsRequest,
    GetTelemetrySubscriptionsResponse,
)
from kcli_server.broker.broker import Broker
from kcli_server.metadata.client_metrics_subscriptions import ACCEPTED
from kcli_server.request_context import RequestContext


def handle(
    broker: Broker, ctx: RequestContext, request: GetTelemetrySubscriptionsRequest
) -> GetTelemetrySubscriptionsResponse:
    instance = request.client_instance_id
    if instance == ZERO_UUID:
        instance = broker.rng.uuid()
    subscription = broker.telemetry.subscription(broker.image, ctx, instance)
    return GetTelemetrySubscriptionsResponse(
        client_instance_id=instance,
        subscription_id=subscription.number,
        accepted_compression_types=ACCEPTED,
        push_interval_ms=subscription.interval_ms,
        telemetry_max_bytes=broker.telemetry.max_bytes,
        delta_temporality=True,
        requested_metrics=subscription.metrics,
    )
