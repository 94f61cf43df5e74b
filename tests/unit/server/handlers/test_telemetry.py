"""The metrics that clients push (KIP-714) are stored for a limited time."""

import asyncio

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.get_telemetry_subscriptions import GetTelemetrySubscriptionsRequest
from kcli_protocol.messages.push_telemetry import PushTelemetryRequest
from kcli_protocol.messages.read_telemetry import ReadTelemetryRequest
from kcli_server.broker.client_telemetry import KEPT_MS
from tests.support.server_parts.share_node import ShareNode

CLIENT_METRICS = 16


async def subscribed_node() -> ShareNode:
    world = ShareNode("telemetry.max.bytes=100")
    await world.start()
    await world.set(CLIENT_METRICS, "all", {"metrics": "*", "interval.ms": "1000"})
    return world


async def push(world: ShareNode, metrics: bytes) -> None:
    """Push as a new client instance."""
    subscription = await world.call_api(GetTelemetrySubscriptionsRequest())
    request = PushTelemetryRequest(subscription.client_instance_id, subscription.subscription_id, metrics=metrics)
    assert not (await world.call_api(request)).error_code


async def stored(world: ShareNode) -> list[bytes]:
    return [bytes(entry.metrics) for entry in (await world.call_api(ReadTelemetryRequest(0, 1 << 20))).pushes]


async def test_pushes_are_stored_in_order_until_they_are_too_old() -> None:
    world = await subscribed_node()
    await push(world, b"first")
    await asyncio.sleep(2)
    await push(world, b"second")
    world.clock.skew_ms += KEPT_MS - 3000
    assert await stored(world) == [b"first", b"second"]
    await asyncio.sleep(2)
    assert await stored(world) == [b"second"]


async def test_an_empty_or_too_large_push_is_not_stored() -> None:
    world = await subscribed_node()
    await push(world, b"")
    with pytest.raises(Rejected) as caught:
        await push(world, bytes(101))
    assert caught.value.code == ErrorCode.TELEMETRY_TOO_LARGE
    assert await stored(world) == []
