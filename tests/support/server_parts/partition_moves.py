"""Starts, advances and cancels a reassignment in the controller's metadata."""

from collections.abc import Sequence

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.alter_partition import AlterPartitionRequest, RequestPartitionData, RequestTopicData
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from kcli_protocol.messages.list_partition_reassignments import (
    ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsTopics,
    OngoingTopicReassignment,
)
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import alter_partition, reassignments
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from tests.unit.server.metadata.controller.partition_images import (
    NAME,
    TOPIC,
)

BAD = ErrorCode.INVALID_REPLICA_ASSIGNMENT
DONE = (ErrorCode.NONE, None)


def move(
    before: Image, replicas: Sequence[int] | None, *, topic: str = NAME, index: int = 0, factor: bool = True
) -> tuple[list[r.Record], tuple[int, str | None]]:
    request = AlterPartitionReassignmentsRequest(
        allow_replication_factor_change=factor,
        topics=[ReassignableTopic(topic, [ReassignablePartition(index, replicas)])],
    )
    decision = reassignments.alter_reassignments(before, {}, request)
    assert decision.response.allow_replication_factor_change is factor
    (result,) = decision.response.responses[0].partitions
    assert (decision.response.responses[0].name, result.partition_index) == (topic, index)
    return list(decision.records), (result.error_code, result.error_message)


def moved(before: Image, *replicas: int) -> Image:
    records, result = move(before, replicas)
    assert result == DONE
    return apply_records(before, records)


def cancelled(before: Image) -> Image:
    records, result = move(before, None)
    assert result == DONE
    return apply_records(before, records)


def synced(before: Image, *members: NodeId) -> list[r.Record]:
    """Return the records that the controller writes when the leader proposes `members` as the ISR."""
    now = before.topics[NAME].partitions[0]
    partition = RequestPartitionData(0, now.leader_epoch, members, partition_epoch=now.partition_epoch)
    epoch = before.brokers[now.leader].epoch
    return list(
        alter_partition.alter_isr(
            before, {}, AlterPartitionRequest(now.leader, epoch, [RequestTopicData(TOPIC, [partition])])
        ).records
    )


def listed(now: Image, *named: tuple[str, list[int]], every: bool = False) -> list[OngoingTopicReassignment]:
    topics = None if every else [ListPartitionReassignmentsTopics(*topic) for topic in named]
    return list(reassignments.list_reassignments(now, ListPartitionReassignmentsRequest(topics=topics)).topics)
