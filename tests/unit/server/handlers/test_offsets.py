"""ListOffsets, OffsetForLeaderEpoch and DeleteRecords."""

from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.messages.offset_for_leader_epoch import (
    EpochEndOffset,
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from kcli_server.log.partition_log import AppendOrigin
from tests.support.server_parts.data_plane import DataPlane
from tests.unit.server.handlers.worlds import plane

TWO = NodeId(2)
NOWHERE = (0, -1, -1, -1)


def append(p: DataPlane, *timestamps: int, topic: str = "a", **options: Any) -> None:
    for timestamp in timestamps:
        data = p.batch(b"v", timestamp_ms=timestamp, **options)
        p.partition(topic).append(data, all_replicas=False, origin=AppendOrigin.COORDINATOR)


async def find(p: DataPlane, timestamp: int, version: int = 11, **fields: Any) -> tuple[int, int, int, int]:
    """Send ListOffsets, and return the error code, timestamp, offset and leader epoch."""
    epoch = fields.pop("current_leader_epoch", -1)
    request = ListOffsetsRequest(-1, topics=[ListOffsetsTopic("a", [ListOffsetsPartition(0, epoch, timestamp)])])
    for name, value in fields.items():
        setattr(request, name, value)
    response = await p.call(request, version)
    (topic,) = response.topics
    (partition,) = topic.partitions
    assert (topic.name, partition.partition_index) == ("a", 0)
    return partition.error_code, partition.timestamp, partition.offset, partition.leader_epoch


async def test_list_offsets_resolves_the_special_timestamps() -> None:
    p = plane(a=1)
    append(p, 100, 300, 200)
    p.publish(p.registration("a", epoch=2, partition_epoch=1))
    append(p, 150)
    p.partition("a").delete_records(1)
    assert await find(p, -1) == (0, -1, 4, 2)
    assert await find(p, -2) == (0, -1, 1, 0)
    assert await find(p, -3) == (0, 300, 1, 0)
    assert await find(p, -4) == (0, -1, 1, 0)
    assert await find(p, -5) == NOWHERE
    assert await find(p, -6) == NOWHERE


async def test_list_offsets_on_an_empty_log_returns_0_for_earliest_and_latest_only() -> None:
    p = plane(a=1)
    assert await find(p, -1) == (0, -1, 0, 0)
    assert (await find(p, -2))[:3] == (0, -1, 0)
    assert await find(p, -3) == NOWHERE
    assert await find(p, 0) == NOWHERE


@pytest.mark.parametrize(("timestamp", "expected"), [(0, (100, 0)), (100, (100, 0)), (101, (300, 1)), (300, (300, 1))])
async def test_list_offsets_returns_the_first_record_at_or_after_a_timestamp(
    timestamp: int, expected: tuple[int, int]
) -> None:
    p = plane(a=1)
    append(p, 100, 300, 200)
    assert await find(p, timestamp) == (0, *expected, 0)
    assert await find(p, 301) == NOWHERE


async def test_list_offsets_hides_records_above_the_high_watermark() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, 100, 200, 300)
    p.partition("a").follower_fetched(TWO, 1)
    assert (await find(p, -1))[2] == 1
    assert (await find(p, -1, replica_id=2))[2] == 3, "a replica sees the end"
    assert await find(p, 200) == NOWHERE
    assert await find(p, -3) == NOWHERE
    assert (await find(p, 200, replica_id=2))[2] == 1


@pytest.mark.parametrize("isolation_level", [0, 1])
async def test_the_debugging_replica_id_gets_the_log_end_of_a_leader_or_a_follower(isolation_level: int) -> None:
    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, 100, 200, 300)
    assert await find(p, -1, isolation_level=isolation_level) == (0, -1, 0, 1)
    assert await find(p, -1, isolation_level=isolation_level, replica_id=-2) == (0, -1, 3, 1)
    p.publish(p.registration("a", leader=2, epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    assert await find(p, -1, isolation_level=isolation_level, replica_id=-2) == (0, -1, 3, 2)
    for replica_id in (-1, 2):
        assert (await find(p, -1, replica_id=replica_id))[0] == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_read_committed_list_offsets_stops_at_the_last_stable_offset() -> None:
    p = plane(a=1)
    append(p, 100)
    append(p, 200, producer_id=7, producer_epoch=0, base_sequence=0, transactional=True)
    append(p, 300)
    assert (await find(p, -1))[2] == 3
    assert (await find(p, -1, isolation_level=1))[2] == 1
    assert await find(p, 200, isolation_level=1) == NOWHERE


async def test_new_leader_returns_offset_not_available_until_hw_catches_up() -> None:
    """KIP-207: otherwise the latest offset would go backward after a failover."""

    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    append(p, 100, 200)
    p.publish(p.registration("a", epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    for timestamp in (-1, 200, -3):
        assert (await find(p, timestamp))[0] == ErrorCode.OFFSET_NOT_AVAILABLE
    assert (await find(p, -2))[0] == 0
    p.partition("a").follower_fetched(TWO, 2)
    assert await find(p, -1) == (0, -1, 2, 2)


async def test_list_offsets_rejects_wrong_epochs_versions_and_unknown_topics() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", epoch=3, partition_epoch=1))
    assert (await find(p, -1, current_leader_epoch=2))[0] == ErrorCode.FENCED_LEADER_EPOCH
    assert (await find(p, -1, current_leader_epoch=4))[0] == ErrorCode.UNKNOWN_LEADER_EPOCH
    assert (await find(p, -3, 6))[0] == ErrorCode.UNSUPPORTED_VERSION
    assert (await find(p, -7))[0] == ErrorCode.UNSUPPORTED_VERSION
    response = await p.call(ListOffsetsRequest(-1, topics=[ListOffsetsTopic("b", [ListOffsetsPartition(0)])]), 11)
    assert response.topics[0].partitions[0].error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def end_of(p: DataPlane, epoch: int, topic: str = "a", current: int = -1) -> EpochEndOffset:
    request = OffsetForLeaderEpochRequest(
        topics=[OffsetForLeaderTopic(topic, [OffsetForLeaderPartition(0, current, epoch)])]
    )
    response = await p.call(request, 4)
    partition = response.topics[0].partitions[0]
    assert isinstance(partition, EpochEndOffset)
    return partition


async def test_offset_for_leader_epoch_returns_the_end_offset_of_an_epoch() -> None:
    """KIP-279: an epoch that did not exist ends where the previous epoch ends."""

    p = plane(a=1)
    append(p, 100, 200)
    p.publish(p.registration("a", epoch=3, partition_epoch=1))
    append(p, 300)
    assert await end_of(p, 0) == EpochEndOffset(0, 0, 0, 2)
    assert await end_of(p, 2) == EpochEndOffset(0, 0, 0, 2)
    assert await end_of(p, 3) == EpochEndOffset(0, 0, 3, 3)
    assert await end_of(p, 4) == EpochEndOffset(0, 0, -1, -1)
    assert await end_of(p, 3, current=2) == EpochEndOffset(ErrorCode.FENCED_LEADER_EPOCH, 0)
    assert await end_of(p, 0, "b") == EpochEndOffset(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0)


async def delete(p: DataPlane, offset: int, topic: str = "a") -> tuple[int, int]:
    request = DeleteRecordsRequest([DeleteRecordsTopic(topic, [DeleteRecordsPartition(0, offset)])], 1000)
    response = await p.call(request, 2)
    partition = response.topics[0].partitions[0]
    return partition.error_code, partition.low_watermark


async def test_deleting_records_moves_the_log_start() -> None:
    """KIP-107."""

    p = plane(a=1, __consumer_offsets=1)
    append(p, 100, 200, 300)
    assert await delete(p, 2) == (0, 2)
    assert await delete(p, 1) == (0, 2), "it never goes back"
    assert await delete(p, 4) == (ErrorCode.OFFSET_OUT_OF_RANGE, -1)
    assert await delete(p, -2) == (ErrorCode.OFFSET_OUT_OF_RANGE, -1)
    assert await delete(p, -1) == (0, 3)
    assert await delete(p, 0, "b") == (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1)
    assert await delete(p, 0, "__consumer_offsets") == (ErrorCode.INVALID_TOPIC_EXCEPTION, -1)
    p.create("c", cleanup_policy="compact")
    assert await delete(p, -1, "c") == (ErrorCode.POLICY_VIOLATION, -1)
    assert (await find(p, -2))[2] == 3
