"""Dead letters of share groups on a whole node: written when the topic is right, and after a crash."""

import asyncio
import errno
import logging
from collections.abc import Awaitable, Sequence
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig, CreateTopicsRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.share_fetch import (
    AcknowledgementBatch,
    AcquiredRecords,
    FetchPartition,
    FetchTopic,
    ShareFetchRequest,
)
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.metrics.coordinators import of_dead_letters
from kcli_server.model.settings.definition import ResourceType
from tests.support.asking import KEYS
from tests.support.one_node import OneNode

BROKER, GROUP = 4, 32
ACCEPT, RELEASE, REJECT = 1, 2, 3
ENABLED = {"errors.deadletterqueue.group.enable": "true"}
PROPERTIES = """
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
"""


class ShareNode(OneNode):
    """A node with the topic `orders`, and the group `workers`, whose dead letters go to `dlq.orders`."""

    def __init__(self, properties: str = "") -> None:
        super().__init__(properties=PROPERTIES + properties)

    async def set_up(self) -> None:
        await self.start()
        await self.create("orders")
        await self.set(
            GROUP,
            "workers",
            {"share.auto.offset.reset": "earliest", "errors.deadletterqueue.topic.name": "dlq.orders"},
        )

    async def call(self, request: Any) -> Any:
        answer = await self.ask(KEYS[type(request).__module__.rpartition(".")[2]], request)
        self.node.broker.staged_writes.flush()
        answer = answer.settle() if hasattr(answer, "settle") else answer
        return await answer if isinstance(answer, Awaitable) else answer

    async def create(self, name: str, settings: dict[str, str] | None = None, partitions: int = 1) -> None:
        configs = [CreatableTopicConfig(*setting) for setting in (settings or {}).items()]
        response = await self.call(CreateTopicsRequest([CreatableTopic(name, partitions, 1, configs=configs)], 10_000))
        assert not response.topics[0].error_code, response

    async def set(self, kind: int, name: str, settings: dict[str, str]) -> None:
        rows = [AlterableConfig(setting, 0, value) for setting, value in settings.items()]
        response = await self.call(IncrementalAlterConfigsRequest([AlterConfigsResource(kind, name, rows)]))
        assert not response.responses[0].error_code, response

    def topic_id(self, name: str) -> UUID:
        return self.node.broker.image.topics[name].topic_id

    async def produce(self, *values: bytes) -> None:
        data = build([Record(0, 1000, b"key", value, (("trace", b"1"),)) for value in values])
        topic = TopicProduceData("orders", self.topic_id("orders"), [PartitionProduceData(0, data)])
        await self.call(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[topic]))

    async def join(self) -> None:
        """Send heartbeats until the group is assigned its partition."""
        async with asyncio.timeout(30):
            epoch = 0
            while True:
                await self.call(FindCoordinatorRequest(coordinator_keys=["workers"]))  # creates its topic
                answer = await self.call(ShareGroupHeartbeatRequest("workers", "me", epoch, None, ["orders"]))
                if answer.assignment is not None and answer.assignment.topic_partitions:
                    break
                epoch = answer.member_epoch
                await asyncio.sleep(0.1)

    async def fetch(
        self, epoch: int, count: int, batches: Sequence[AcknowledgementBatch] = ()
    ) -> list[AcquiredRecords]:
        topics = [FetchTopic(self.topic_id("orders"), [FetchPartition(0, batches)])]
        answer = await self.call(
            ShareFetchRequest("workers", "me", epoch, 100, 1, 1 << 20, count, count, topics=topics)
        )
        rows = [row for topic in answer.responses for row in topic.partitions]
        assert not any((answer.error_code, *(row.error_code or row.acknowledge_error_code for row in rows))), answer
        return [acquired for row in rows for acquired in row.acquired_records]

    async def take(self, acknowledgement: int, count: int) -> None:
        """Fetch records, and acknowledge all of them."""
        await self.join()
        acquired, epoch = list[AcquiredRecords](), 0
        async with asyncio.timeout(30):
            while sum(batch.last_offset - batch.first_offset + 1 for batch in acquired) < count:
                acquired += await self.fetch(epoch, 1)
                epoch += 1
        batches = [AcknowledgementBatch(row.first_offset, row.last_offset, [acknowledgement]) for row in acquired]
        await self.fetch(epoch, 0, batches)

    async def fetch_once(self) -> None:
        await self.join()
        await self.fetch(0, 1)

    async def letters(self) -> list[Record]:
        """The records in all partitions of `dlq.orders`, a second later."""
        await asyncio.sleep(1)
        records = []
        for index in self.node.broker.image.topics["dlq.orders"].partitions:
            partition = self.node.broker.partition("dlq.orders", index)
            data = partition.read(0, 1 << 20, partition.hw, minimum_one=True).data
            records += [record for at, _ in batch.headers(data) for record in body.of_batch(data, at)]
        return records


def texts(letter: Record) -> dict[str, str]:
    return {name.removeprefix("__dlq.errors."): (value or b"").decode() for name, value in letter.headers}


async def test_a_rejected_record_gets_a_letter() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED, partitions=2)
    await world.produce(b"one", b"two")
    await world.take(REJECT, 2)
    letters = await world.letters()
    assert [texts(letter) for letter in letters] == [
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
    assert {(letter.key, letter.value) for letter in letters} == {(None, None)}
    await world.node.stop()


async def test_a_record_that_is_released_too_often_gets_a_letter_with_its_content() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    settings = {"errors.deadletterqueue.copy.record.enable": "true", "share.delivery.count.limit": "2"}
    await world.set(GROUP, "workers", settings)
    await world.produce(b"one")
    await world.take(RELEASE, 1)
    await world.take(RELEASE, 1)
    (letter,) = await world.letters()
    assert texts(letter)["message"] == "Offset delivery count exceeded the threshold."
    assert (letter.key, letter.value) == (b"key", b"one")
    await world.node.stop()


async def test_brokers_create_the_topic_if_they_may() -> None:
    world = ShareNode()
    await world.set_up()
    await world.set(BROKER, "", {"errors.deadletterqueue.auto.create.topics.enable": "true"})
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert len(await world.letters()) == 1
    settings = world.node.broker.image.config(ResourceType.TOPIC, "dlq.orders")
    assert settings == {"errors.deadletterqueue.group.enable": "true", "message.timestamp.type": "CreateTime"}
    await world.node.stop()


async def test_letters_are_lost_if_the_topic_is_not_right_and_the_reason_is_logged_once(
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
    (letter,) = await world.letters()
    assert texts(letter)["offset"] == "2"
    errors = [record.getMessage() for record in caplog.records if record.levelno == logging.ERROR]
    assert errors == [
        "Failed to write to DLQ, proceeding to ARCHIVED regardless. DLQ topic does not exist and auto create is "
        "disabled on cluster for share group: workers, topic: dlq.orders."
    ]
    counts = world.node.broker.dead_letters.counts["workers"]
    assert (counts.lost, counts.written) == (2, 1)
    metrics = {metric.prometheus_name: list(metric.rows) for metric in of_dead_letters(world.node.broker)}
    group = (("group", "workers"),)
    assert metrics == {
        "kafka_server_sharegroupmetrics_deadletterqueuerecordcount": [(group, 1)],
        "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests": [(group, 1)],
        "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests": [(group, 0)],
        "kcli_sharegroups_deadletterslostbygroup": [(group, 2)],
        "kcli_sharegroups_deadletterslost": [((), 2)],
    }
    await world.node.stop()


async def test_letters_that_the_topic_refuses_are_lost(caplog: pytest.LogCaptureFixture) -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED | {"cleanup.policy": "compact"})  # letters have no keys
    await world.produce(b"one")
    await world.take(REJECT, 1)
    await asyncio.sleep(1)
    assert world.node.broker.dead_letters.counts["workers"].lost == 1
    assert "dlq.orders refuses them: " in caplog.text
    await world.node.stop()


async def test_the_group_goes_on_while_the_topic_is_unavailable_and_the_reason_is_logged_once(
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
    assert [message for message in caplog.messages if "Dead letters" in message] == [
        "Dead letters of share group workers wait, because dlq.orders-0 is not available (LEADER_NOT_AVAILABLE). They "
        "are written when it is back. If hundreds wait, the group gets no more records of their partition."
    ]

    await world.node.stop()
    await world.start()
    await world.fetch_once()
    await asyncio.sleep(10)
    assert [texts(letter)["offset"] for letter in await world.letters()] == ["0"]
    await world.node.stop()


async def test_a_letter_that_was_not_written_before_a_stop_is_written_after_the_next_start() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert not world.node.broker.dead_letters.counts, "the node stops before it is written"
    await world.node.stop()
    await world.start()
    await world.fetch_once()  # a group's partitions are loaded when members fetch
    (letter,) = await world.letters()
    assert texts(letter)["message"] == "Offset rejected by client."
    await world.node.stop()


async def test_there_are_no_letters_before_share_version_2() -> None:
    world = ShareNode()
    await world.set_up()
    await world.create("dlq.orders", ENABLED)
    downgrade = UpdateFeaturesRequest(10_000, [FeatureUpdateKey("share.version", 1, 2)])
    assert not (await world.call(downgrade)).error_code
    await world.produce(b"one")
    await world.take(REJECT, 1)
    assert not world.node.broker.dead_letters.counts
    await world.node.stop()
