"""A simulated node with a share group that has a dead-letter topic."""

import asyncio
from collections.abc import Awaitable, Sequence
from typing import Any
from uuid import UUID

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
from kcli_protocol.records import batch, body
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.support.server_parts.one_node import OneNode
from tests.support.workloads.raw_client import KEYS

BROKER, GROUP = 4, 32
PROPERTIES = """
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
"""


class ShareNode(OneNode):
    """A node with the topic `orders`, and the share group `workers`, whose dead-letter records go to `dlq.orders`."""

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

    async def call_api(self, request: Any) -> Any:
        response = await self.call(KEYS[type(request).__module__.rpartition(".")[2]], request)
        self.node.broker.staged_writes.flush()
        response = response.settle() if hasattr(response, "settle") else response
        return await response if isinstance(response, Awaitable) else response

    async def create(self, name: str, overrides: dict[str, str] | None = None, partitions: int = 1) -> None:
        configs = [CreatableTopicConfig(*config) for config in (overrides or {}).items()]
        response = await self.call_api(
            CreateTopicsRequest([CreatableTopic(name, partitions, 1, configs=configs)], 10_000)
        )
        assert not response.topics[0].error_code, response

    async def set(self, kind: int, name: str, config_values: dict[str, str]) -> None:
        configs = [AlterableConfig(config, 0, value) for config, value in config_values.items()]
        response = await self.call_api(IncrementalAlterConfigsRequest([AlterConfigsResource(kind, name, configs)]))
        assert not response.responses[0].error_code, response

    def topic_id(self, name: str) -> UUID:
        return self.node.broker.image.topics[name].topic_id

    async def produce(self, *values: bytes) -> None:
        data = build([Record(0, 1000, b"key", value, (("trace", b"1"),)) for value in values])
        topic = TopicProduceData("orders", self.topic_id("orders"), [PartitionProduceData(0, data)])
        await self.call_api(ProduceRequest(acks=-1, timeout_ms=1000, topic_data=[topic]))

    async def join(self) -> None:
        """Send heartbeats until the group is assigned its partition."""
        async with asyncio.timeout(30):
            epoch = 0
            while True:
                await self.call_api(FindCoordinatorRequest(coordinator_keys=["workers"]))  # creates its topic
                response = await self.call_api(ShareGroupHeartbeatRequest("workers", "me", epoch, None, ["orders"]))
                if response.assignment is not None and response.assignment.topic_partitions:
                    break
                epoch = response.member_epoch
                await asyncio.sleep(0.1)

    async def fetch(
        self, epoch: int, count: int, batches: Sequence[AcknowledgementBatch] = ()
    ) -> list[AcquiredRecords]:
        topics = [FetchTopic(self.topic_id("orders"), [FetchPartition(0, batches)])]
        response = await self.call_api(
            ShareFetchRequest("workers", "me", epoch, 100, 1, 1 << 20, count, count, topics=topics)
        )
        partitions = [partition for topic in response.responses for partition in topic.partitions]
        assert not any(
            (
                response.error_code,
                *(partition.error_code or partition.acknowledge_error_code for partition in partitions),
            )
        ), response
        return [acquired for partition in partitions for acquired in partition.acquired_records]

    async def take(self, acknowledgement: int, count: int) -> None:
        """Fetch records, and acknowledge all of them."""
        await self.join()
        acquired, epoch = list[AcquiredRecords](), 0
        async with asyncio.timeout(30):
            while sum(batch.last_offset - batch.first_offset + 1 for batch in acquired) < count:
                acquired += await self.fetch(epoch, 1)
                epoch += 1
        batches = [AcknowledgementBatch(span.first_offset, span.last_offset, [acknowledgement]) for span in acquired]
        await self.fetch(epoch, 0, batches)

    async def fetch_once(self) -> None:
        await self.join()
        await self.fetch(0, 1)

    async def dead_letters(self) -> list[Record]:
        """Wait a second, and return the records in all partitions of `dlq.orders`."""
        await asyncio.sleep(1)
        records = []
        for index in self.node.broker.image.topics["dlq.orders"].partitions:
            partition = self.node.broker.partition("dlq.orders", index)
            data = partition.read(0, 1 << 20, partition.hw, minimum_one=True).data
            records += [record for at, _ in batch.headers(data) for record in body.of_batch(data, at)]
        return records
