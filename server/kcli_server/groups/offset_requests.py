"""Requests about committed offsets: OffsetCommit, TxnOffsetCommit, OffsetFetch, OffsetDelete; and their expiry.

The functions get the group, or None if there is none. A commit without a group creates a simple group: it has offsets
but no members, and exists until the offsets expire.

Source: as in offset_store.py.
"""

from collections.abc import Iterator
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.offset_commit import (
    OffsetCommitRequest,
    OffsetCommitRequestPartition,
    OffsetCommitResponse,
    OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
)
from kcli_protocol.messages.offset_delete import (
    OffsetDeleteRequest,
    OffsetDeleteRequestTopic,
    OffsetDeleteResponse,
    OffsetDeleteResponsePartition,
    OffsetDeleteResponseTopic,
)
from kcli_protocol.messages.offset_fetch import (
    OffsetFetchRequestGroup,
    OffsetFetchResponseGroup,
    OffsetFetchResponsePartitions,
    OffsetFetchResponseTopics,
)
from kcli_protocol.messages.txn_offset_commit import (
    TxnOffsetCommitRequest,
    TxnOffsetCommitRequestPartition,
    TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition,
    TxnOffsetCommitResponseTopic,
)
from kcli_server.groups.consumer.consumer_group import ConsumerGroup
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group import Group
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.offset_records import NO_TIMESTAMP
from kcli_server.groups.offset_store import OffsetStore, StoredOffset, offset_record, offset_tombstone
from kcli_server.groups.streams.streams_group import StreamsGroup

NO_OFFSET, NO_EPOCH = -1, -1
DEFAULT_RETENTION = -1
# Clients with older versions of OffsetCommit do not know GROUP_ID_NOT_FOUND.
FIRST_GROUP_ERROR_VERSION = 9
# Clients with older versions of TxnOffsetCommit know neither GROUP_ID_NOT_FOUND nor STALE_MEMBER_EPOCH.
FIRST_TXN_GROUP_ERROR_VERSION = 6
PartitionToCommit = OffsetCommitRequestPartition | TxnOffsetCommitRequestPartition


def commit_offsets(
    group: Group | None,
    decision: DecisionBuilder,
    config: GroupConfig,
    request: OffsetCommitRequest,
    api_version: int,
) -> OffsetCommitResponse:
    """Handle an OffsetCommit request. Per-partition error: OFFSET_METADATA_TOO_LARGE.

    Raises Rejected with the errors of the group's `check_commit`, or with GROUP_ID_NOT_FOUND or ILLEGAL_GENERATION if a
    member commits to a group that does not exist.
    """
    generation = request.generation_id_or_member_epoch
    if group is not None:
        _check_version(group, request.member_id, api_version)
        group.check_commit(
            request.member_id,
            request.group_instance_id,
            generation,
            transactional=False,
            partitions=(
                (topic.name, partition.partition_index) for topic in request.topics for partition in topic.partitions
            ),
        )
        group.on_offset_commit(decision, request.member_id)
    elif generation >= 0:
        knows_error = api_version >= FIRST_GROUP_ERROR_VERSION
        raise Rejected(ErrorCode.GROUP_ID_NOT_FOUND if knows_error else ErrorCode.ILLEGAL_GENERATION)
    retention_ms = request.retention_time_ms
    expires_ms = NO_TIMESTAMP if retention_ms == DEFAULT_RETENTION else decision.now.timestamp_ms + retention_ms
    topics = []
    for topic in request.topics:
        partitions = []
        for partition in topic.partitions:
            code = _commit_partition(
                request.group_id,
                topic.name,
                partition,
                decision,
                config,
                topic_id=topic.topic_id,
                expires_ms=expires_ms,
            )
            partitions.append(OffsetCommitResponsePartition(partition.partition_index, code))
        topics.append(OffsetCommitResponseTopic(topic.name, topic.topic_id, partitions))
    return OffsetCommitResponse(topics=topics)


def _check_version(group: Group, member_id: str, api_version: int) -> None:
    """Raise Rejected(UNSUPPORTED_VERSION) if a member with a member epoch uses an OffsetCommit version below 9."""
    if api_version >= FIRST_GROUP_ERROR_VERSION or member_id not in group.members:
        return
    if isinstance(group, StreamsGroup):
        protocol = "streams group"
    elif isinstance(group, ConsumerGroup) and group.members[member_id].classic_metadata is None:
        protocol = "modern group"
    else:
        return
    message = (
        f"OffsetCommit version {FIRST_GROUP_ERROR_VERSION} or above must be used by members using the {protocol}"
        " protocol"
    )
    raise Rejected(ErrorCode.UNSUPPORTED_VERSION, message)


def commit_offsets_in_transaction(
    group: Group | None,
    decision: DecisionBuilder,
    config: GroupConfig,
    request: TxnOffsetCommitRequest,
    api_version: int,
) -> TxnOffsetCommitResponse:
    """Handle a TxnOffsetCommit request. The caller appends the resulting records as part of the transaction.

    Raises Rejected: as `commit_offsets`. Older clients get ILLEGAL_GENERATION for GROUP_ID_NOT_FOUND and
    STALE_MEMBER_EPOCH.
    """
    knows_errors = api_version >= FIRST_TXN_GROUP_ERROR_VERSION
    if group is not None:
        partitions = (
            (topic.name, partition.partition_index) for topic in request.topics for partition in topic.partitions
        )
        try:
            group.check_commit(
                request.member_id,
                request.group_instance_id,
                request.generation_id_or_member_epoch,
                transactional=True,
                partitions=partitions,
            )
        except Rejected as e:
            if e.code is ErrorCode.STALE_MEMBER_EPOCH and not knows_errors:
                raise Rejected(ErrorCode.ILLEGAL_GENERATION) from e
            raise
    elif request.generation_id_or_member_epoch >= 0:
        raise Rejected(ErrorCode.GROUP_ID_NOT_FOUND if knows_errors else ErrorCode.ILLEGAL_GENERATION)
    topics = []
    for topic in request.topics:
        results = []
        for partition in topic.partitions:
            code = _commit_partition(request.group_id, topic.name, partition, decision, config, topic_id=topic.topic_id)
            results.append(TxnOffsetCommitResponsePartition(partition.partition_index, code))
        topics.append(TxnOffsetCommitResponseTopic(topic.name, topic.topic_id, results))
    return TxnOffsetCommitResponse(topics=topics)


def _commit_partition(
    group_id: str,
    topic: str,
    partition: PartitionToCommit,
    decision: DecisionBuilder,
    config: GroupConfig,
    *,
    topic_id: UUID,
    expires_ms: int = NO_TIMESTAMP,
) -> ErrorCode:
    metadata = partition.committed_metadata or ""
    if len(metadata) > config.metadata_max_bytes:
        return ErrorCode.OFFSET_METADATA_TOO_LARGE
    now_ms = decision.now.timestamp_ms
    committed = StoredOffset(
        partition.committed_offset, partition.committed_leader_epoch, metadata, now_ms, expires_ms, topic_id
    )
    decision.records.append(offset_record(group_id, topic, partition.partition_index, committed))
    return ErrorCode.NONE


def fetch_offsets(
    group: Group | None, store: OffsetStore, request: OffsetFetchRequestGroup, *, require_stable: bool
) -> OffsetFetchResponseGroup:
    """Return a group's committed offsets for the requested partitions, or for all; -1 where none is committed.

    The offset of a deleted topic is not returned for a new topic of the same name: a consumer would skip records.

    With `require_stable`, a partition with a pending transactional offset gets UNSTABLE_OFFSET_COMMIT. Raises Rejected
    with the errors of the group's `check_fetch`.
    """
    group_id = request.group_id
    if group is not None:
        group.check_fetch(request.member_id, request.member_epoch)

    def fetch(topic: str, partition: int, topic_id: UUID = ZERO_UUID) -> OffsetFetchResponsePartitions:
        if require_stable and store.is_pending(group_id, topic, partition):
            code = ErrorCode.UNSTABLE_OFFSET_COMMIT
            return OffsetFetchResponsePartitions(partition, NO_OFFSET, NO_EPOCH, "", code)
        committed = store.get_offset(group_id, topic, partition)
        if committed is None or (topic_id != committed.topic_id and ZERO_UUID not in (topic_id, committed.topic_id)):
            return OffsetFetchResponsePartitions(partition, NO_OFFSET, NO_EPOCH, "")
        return OffsetFetchResponsePartitions(partition, committed.offset, committed.leader_epoch, committed.metadata)

    if request.topics is None:
        topics = [
            OffsetFetchResponseTopics(topic, partitions=[fetch(topic, index) for index in sorted(partitions)])
            for topic, partitions in store.offsets_of(group_id).items()
        ]
    else:
        topics = [
            OffsetFetchResponseTopics(
                topic.name,
                topic.topic_id,
                [fetch(topic.name, index, topic.topic_id) for index in topic.partition_indexes],
            )
            for topic in request.topics
        ]
    return OffsetFetchResponseGroup(group_id, topics)


def delete_offsets(
    group: Group | None, store: OffsetStore, decision: DecisionBuilder, request: OffsetDeleteRequest
) -> OffsetDeleteResponse:
    """Handle an OffsetDelete request. Per-partition error: GROUP_SUBSCRIBED_TO_TOPIC.

    Raises Rejected: GROUP_ID_NOT_FOUND, NON_EMPTY_GROUP.
    """
    if group is None:
        raise Rejected(ErrorCode.GROUP_ID_NOT_FOUND)
    group.check_offset_delete()
    topics = [
        OffsetDeleteResponseTopic(topic.name, list(_delete_topic_offsets(group, store, decision, topic)))
        for topic in request.topics
    ]
    return OffsetDeleteResponse(topics=topics)


def _delete_topic_offsets(
    group: Group, store: OffsetStore, decision: DecisionBuilder, topic: OffsetDeleteRequestTopic
) -> Iterator[OffsetDeleteResponsePartition]:
    code = ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC if group.is_subscribed_to(topic.name) else ErrorCode.NONE
    for requested in topic.partitions:
        partition = (group.group_id, topic.name, requested.partition_index)
        if code is ErrorCode.NONE and (store.get_offset(*partition) is not None or store.is_pending(*partition)):
            decision.records.append(offset_tombstone(*partition))
        yield OffsetDeleteResponsePartition(requested.partition_index, code)


def expire_offsets(group: Group, store: OffsetStore, decision: DecisionBuilder, retention_ms: int) -> bool:
    """Delete a group's expired offsets, and return whether the group has no offsets left."""
    group_id, now_ms, has_offsets = group.group_id, decision.now.timestamp_ms, False
    for topic, partitions in store.offsets_of(group_id).items():
        for index, committed in partitions.items():
            start_ms = group.retention_start_ms(committed.timestamp_ms)
            if committed.expires_ms == NO_TIMESTAMP:
                is_expired = start_ms is not None and now_ms - start_ms >= retention_ms
            else:
                is_expired = start_ms is not None and now_ms >= committed.expires_ms
            if is_expired and not group.is_subscribed_to(topic) and not store.is_pending(group_id, topic, index):
                decision.records.append(offset_tombstone(group_id, topic, index))
            else:
                has_offsets = True
    return not has_offsets and not store.has_pending_offsets(group_id)
