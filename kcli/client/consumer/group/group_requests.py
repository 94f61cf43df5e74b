"""Requests and responses of group members that need more than filling in a message."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple
from uuid import UUID

from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.member_metadata import read_assignment
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.consumer.truncation import NO_EPOCH
from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import group_by_topic, partitions_by_topic
from kcli.client.pipeline.topology import Topic
from kcli_protocol.consumer_protocol import PROTOCOL_TYPE
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.describe_groups import DescribeGroupsResponse
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol, JoinGroupResponse
from kcli_protocol.messages.leave_group import LeaveGroupRequest, MemberIdentity
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitRequestTopic,
    OffsetCommitResponse,
)
from kcli_protocol.messages.offset_fetch import OffsetFetchRequest, OffsetFetchRequestTopic, OffsetFetchResponse

UNSTABLE = ErrorCode.UNSTABLE_OFFSET_COMMIT  # an open transaction has committed an offset (KIP-447)


class MemberEpoch(NamedTuple):
    """The member id and generation that identify a member to its coordinator."""

    member_id: str = ""
    generation: int = -1


class JoinResult(NamedTuple):
    """The response to JoinGroup."""

    error: int
    member: MemberEpoch
    is_leader: bool  # the member is the leader and must assign the partitions
    members: tuple[tuple[str, str | None, bytes], ...]  # id, group.instance.id, subscription; only sent to the leader
    assignor: str = "range"  # the assignor that the group uses


def join_request(config: GroupConfig, member_id: str, subscriptions: Mapping[str, bytes]) -> JoinGroupRequest:
    """A JoinGroup request with the member's metadata for each assignor, the preferred one first."""
    protocols = [JoinGroupRequestProtocol(assignor, data) for assignor, data in subscriptions.items()]
    return JoinGroupRequest(
        group_id=config.group,
        session_timeout_ms=config.session_ms,
        rebalance_timeout_ms=config.poll_ms,
        member_id=member_id,
        group_instance_id=config.instance,
        protocol_type=PROTOCOL_TYPE,
        protocols=protocols,
    )


def read_join(response: JoinGroupResponse) -> JoinResult:
    return JoinResult(
        response.error_code,
        MemberEpoch(response.member_id, response.generation_id),
        response.leader == response.member_id,  # even with skip_assignment, since the leader watches the partitions
        tuple([(member.member_id, member.group_instance_id, member.metadata) for member in response.members]),
        response.protocol_name or "",
    )


def read_owned(response: DescribeGroupsResponse) -> tuple[int, frozenset[TopicPartition] | None]:
    """Return the error code, and the partitions of all members if the group is stable. Raises Failure."""
    (group,) = response.groups
    if group.error_code or group.group_state != "Stable":
        return group.error_code, None
    return 0, frozenset(tp for member in group.members for tp in read_assignment(member.member_assignment))


def leave_request(config: GroupConfig, member: MemberEpoch) -> LeaveGroupRequest:
    """Build a LeaveGroup request. Only for members without a group.instance.id."""
    return LeaveGroupRequest(config.group, member.member_id, [MemberIdentity(member.member_id)])


def offset_fetch_request(config: GroupConfig, partitions: Iterable[TopicPartition]) -> OffsetFetchRequest:
    """A member that commits waits for the offsets of open transactions, because its commits would replace them."""
    topics = [OffsetFetchRequestTopic(topic, indexes) for topic, indexes in partitions_by_topic(partitions).items()]
    return OffsetFetchRequest(config.group, topics, require_stable=config.stable or config.auto_commit)


def read_committed_offsets(response: OffsetFetchResponse) -> tuple[int, dict[TopicPartition, int]]:
    """Return the error code and the committed offsets of an OffsetFetch response; -1 means no commit.

    If partitions have different errors, the retriable UNSTABLE_OFFSET_COMMIT has the lowest priority.
    """
    partitions = {
        TopicPartition(topic.name, partition.partition_index): partition
        for topic in response.topics
        for partition in topic.partitions
    }
    errors = {partition.error_code for partition in partitions.values()}
    error = min(errors, key=lambda error: (not error, error == UNSTABLE), default=0)
    return response.error_code or error, {tp: partition.committed_offset for tp, partition in partitions.items()}


def read_committed_epochs(response: OffsetFetchResponse) -> dict[TopicPartition, int]:
    """Return the leader epochs of the committed offsets that have one."""
    return {
        TopicPartition(topic.name, partition.partition_index): partition.committed_leader_epoch
        for topic in response.topics
        for partition in topic.partitions
        if partition.committed_leader_epoch > NO_EPOCH
    }


def offset_commit_request(
    config: GroupConfig,
    member: MemberEpoch,
    offsets: Mapping[TopicPartition, int],
    origins: Mapping[TopicPartition, OffsetOrigin] = {},
) -> OffsetCommitRequest:
    """Build an OffsetCommit request. An offset with an origin gets its topic id and its leader epoch."""
    entries = {}
    for (name, index), offset in offsets.items():
        origin = origins.get(TopicPartition(name, index), OffsetOrigin())
        entries[Topic(name, origin.topic_id), index] = OffsetCommitRequestPartition(index, offset, origin.epoch)
    topics = [
        OffsetCommitRequestTopic(topic.name, topic.id, [*partitions.values()])
        for topic, partitions in group_by_topic(entries.items()).items()
    ]
    return OffsetCommitRequest(
        config.group, member.generation, member.member_id, group_instance_id=config.instance, topics=topics
    )


def commit_errors(response: OffsetCommitResponse, names: Mapping[UUID, str] = {}) -> dict[TopicPartition, int]:
    """Return each partition's error code. A response that has only topic ids needs their `names`."""
    return {
        TopicPartition(names.get(topic.topic_id, topic.name), partition.partition_index): partition.error_code
        for topic in response.topics
        for partition in topic.partitions
    }
