"""Dead-letter records of share groups on a whole node: written if the DLQ topic is usable, even after a crash."""

import asyncio
import errno
import logging

import pytest

from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_protocol.records.batch import Record
from kcli_server.metrics.coordinators import of_dead_letters
from kcli_server.model.configs.definition import ResourceType
from tests.support.server_parts.share_node import BROKER, GROUP, ShareNode

ACCEPT, RELEASE, REJECT = 1, 2, 3
ENABLED = {"errors.deadletterqueue.group.enable": "true"}


def texts(record: Record) -> dict[str, str]:
    return {name.removeprefix("__dlq.errors."): (value or b"").decode() for name, value in record.headers}


async def test_rejected_record_is_written_to_the_dead_letter_topic() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED, partitions=2)
    await world.produce(b"one", b"two")
    await world.take(REJECT, 2)
    dead_letters = await world.dead_letters()
    assert [texts(record) for record in dead_letters] == [
        {
            "topic": "orders",
            "partition": "0",
            "offset": offset,
            "group": "workers",
            "delivery.count": "1",
            "message": "Offset rejected by client.",
        }
        for offset in ("0", "1")
    ]
    assert {(record.key, record.value) for record in dead_letters} == {(None, None)}
    await world.node.stop()


async def test_record_over_the_delivery_limit_is_dead_lettered_with_its_content() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    configs = {"errors.deadletterqueue.copy.record.enable": "true", "share.delivery.count.limit": "2"}
    await world.set(GROUP, "workers", configs)
    await world.produce(b"one")
    await world.take(RELEASE, 1)
    await world.take(RELEASE, 1)
    (record,) = await world.dead_letters()
    assert texts(record)["message"] == "Offset delivery count exceeded the threshold."
    assert (record.key, record.value) == (b"key", b"one")
    await world.node.stop()


async def test_dead_letter_topic_is_auto_created_when_enabled() -> None:
    world = ShareNode()
    await world.set_up()
    await world.set(BROKER, "", {"errors.deadletterqueue.auto.create.topics.enable": "true"})
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert len(await world.dead_letters()) == 1
    configs = world.node.broker.image.config(ResourceType.TOPIC, "dlq.orders")
    assert configs == {"errors.deadletterqueue.group.enable": "true", "message.timestamp.type": "CreateTime"}
    await world.node.stop()


async def test_missing_dead_letter_topic_loses_the_records_and_is_logged_once(
    caplog: pytest.LogCaptureFixture,
) -> None:
    world = ShareNode()
    await world.set_up()
    for value in (b"one", b"two"):
        await world.produce(value)
        await world.take(REJECT, 1)
    await world.create("dlq.orders", ENABLED)
    await world.produce(b"three")
    await world.take(REJECT, 1)
    (record,) = await world.dead_letters()
    assert texts(record)["offset"] == "2"
    errors = [record.getMessage() for record in caplog.records if record.levelno == logging.ERROR]
    assert errors == [
        "Failed to write to DLQ, proceeding to ARCHIVED regardless. DLQ topic does not exist and auto create is "
        "disabled on cluster for share group: workers, topic: dlq.orders."
    ]
    counts = world.node.broker.dead_letters.counts["workers"]
    assert (counts.lost, counts.written) == (2, 1)
    metrics = {metric.prometheus_name: list(metric.samples) for metric in of_dead_letters(world.node.broker)}
    group = (("group", "workers"),)
    assert metrics == {
        "kafka_server_sharegroupmetrics_deadletterqueuerecordcount": [(group, 1)],
        "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests": [(group, 1)],
        "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests": [(group, 0)],
        "kcli_sharegroups_deadletterslostbygroup": [(group, 2)],
        "kcli_sharegroups_deadletterslost": [((), 2)],
    }
    await world.node.stop()


async def test_records_that_the_dead_letter_topic_rejects_are_lost(caplog: pytest.LogCaptureFixture) -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED | {"cleanup.policy": "compact"})  # dead-letter records have no keys
    await world.produce(b"one")
    await world.take(REJECT, 1)
    await asyncio.sleep(1)
    assert world.node.broker.dead_letters.counts["workers"].lost == 1
    assert "dlq.orders rejects them: " in caplog.text
    await world.node.stop()


async def test_unavailable_dead_letter_topic_is_logged_once_and_group_continues(
    caplog: pytest.LogCaptureFixture,
) -> None:
    world = ShareNode("log.dirs=/data,/more")
    world.format_directory("/more")
    await world.set_up()
    await world.set(GROUP, "workers", {"share.partition.max.record.locks": "100"})
    await world.set(BROKER, "0", {"cordoned.log.dirs": "/data"})
    await world.create("dlq.orders", ENABLED)
    await world.set(BROKER, "0", {"cordoned.log.dirs": "/more"})
    world.node.broker.logs.dirs[1].fail(OSError(errno.EIO, "Input/output error"))
    await world.produce(b"bad")
    await world.take(REJECT, 1)
    for _ in range(3):
        await world.produce(*[b"good"] * 100)
        await world.take(ACCEPT, 100)
    await asyncio.sleep(20)
    assert [message for message in caplog.messages if "DLQ records" in message] == [
        "DLQ records of share group workers are delayed because dlq.orders-0 is not available (LEADER_NOT_AVAILABLE). "
        "They will be retried. If hundreds are pending, the group gets no more records from their partition."
    ]

    await world.node.stop()
    await world.start()
    await world.fetch_once()
    await asyncio.sleep(10)
    assert [texts(record)["offset"] for record in await world.dead_letters()] == ["0"]
    await world.node.stop()


async def test_dead_letter_pending_at_shutdown_is_written_after_restart() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert not world.node.broker.dead_letters.counts, "the node stops before it is written"
    await world.node.stop()
    await world.start()
    await world.fetch_once()  # a group's partitions are loaded when members fetch
    (record,) = await world.dead_letters()
    assert texts(record)["message"] == "Offset rejected by client."
    await world.node.stop()


async def test_no_dead_letters_are_written_before_share_version_2() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    downgrade = UpdateFeaturesRequest(10_000, [FeatureUpdateKey("share.version", 1, 2)])
    assert not (await world.call_api(downgrade)).error_code
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert not world.node.broker.dead_letters.counts
    await world.node.stop()
