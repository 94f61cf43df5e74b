"""A broker in memory that coordinates transactions, and a producer whose steps the test controls."""

from typing import Any

from kcli_protocol.messages.add_partitions_to_txn import AddPartitionsToTxnRequest, AddPartitionsToTxnTopic
from kcli_protocol.messages.end_txn import EndTxnRequest, EndTxnResponse
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic, PartitionData
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_protocol.messages.produce import (
    PartitionProduceData,
    PartitionProduceResponse,
    ProduceRequest,
    TopicProduceData,
)
from kcli_protocol.messages.write_txn_markers import WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest
from kcli_server.metadata import metadata_records as r
from kcli_server.model.coordination import Producer
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.unit.server.handlers.worlds import plane

ALL, READ_COMMITTED = -1, 1
V1, V2 = 11, 12  # the Produce versions that transactions v1 and v2 clients use


def coordinating(level: int = 2, **topics: int) -> DataPlane:
    """Create a broker with these topics and one partition of __transaction_state."""
    data_plane = plane(**topics)
    data_plane.publish(r.FeatureLevelRecord("transaction.version", level))
    data_plane.create("__transaction_state", 1, cleanup_policy="compact")
    return data_plane


class Client:
    """One transactional producer."""

    def __init__(self, plane: DataPlane, transactional_id: str = "t", version: int = V2) -> None:
        self.plane, self.id, self.version = plane, transactional_id, version
        self.producer = Producer(-1, -1)
        self.sequences: dict[tuple[str, int], int] = {}

    async def init(self) -> int:
        response = await self.plane.call(InitProducerIdRequest(self.id, 60_000), 5)
        if not response.error_code:
            self.producer, self.sequences = Producer(response.producer_id, response.producer_epoch), {}
        return int(response.error_code)

    async def add(self, topic: str, *indexes: int) -> list[int]:
        request = AddPartitionsToTxnRequest((), self.id, *self.producer, [AddPartitionsToTxnTopic(topic, indexes)])
        response = await self.plane.call(request, 3)
        return [
            partition.partition_error_code
            for partition in response.results_by_topic_v3_and_below[0].results_by_partition
        ]

    async def send(self, value: bytes, topic: str = "a", index: int = 0) -> PartitionProduceResponse:
        at = self.sequences.get((topic, index), 0)
        producer_id, epoch = self.producer
        data = self.plane.batch(
            value, producer_id=producer_id, producer_epoch=epoch, base_sequence=at, transactional=True
        )
        topics = [TopicProduceData(topic, topic_id(topic), [PartitionProduceData(index, data)])]
        response = await self.plane.call(ProduceRequest(self.id, ALL, 1000, topics), self.version)
        partition: PartitionProduceResponse = response.responses[0].partition_responses[0]
        if not partition.error_code:
            self.sequences[topic, index] = at + 1
        return partition

    async def end(self, commit: bool) -> EndTxnResponse:
        request = EndTxnRequest(self.id, *self.producer, commit)
        response: EndTxnResponse = await self.plane.call(request, 5 if self.version >= V2 else 4)
        if not response.error_code and self.version >= V2:
            self.producer, self.sequences = Producer(response.producer_id, response.producer_epoch), {}
        return response


async def mark(plane: DataPlane, producer: Producer, commit: bool, *, epoch: int = 0, version: int = 0) -> int:
    """Write a marker into a-0, as an administrator does."""
    marker = WritableTxnMarker(*producer, commit, [WritableTxnMarkerTopic("a", [0])], epoch, version)
    response = await plane.call(WriteTxnMarkersRequest([marker]), 2)
    return int(response.markers[0].topics[0].partitions[0].error_code)


async def read(plane: DataPlane, topic: str = "a") -> PartitionData:
    topics = [FetchTopic(topic, topic_id(topic), [FetchPartition(0, partition_max_bytes=1 << 20)])]
    request = FetchRequest(isolation_level=READ_COMMITTED, max_bytes=1 << 20, topics=topics)
    response: Any = await plane.call(request, 12)
    partition: PartitionData = response.responses[0].partitions[0]
    return partition
