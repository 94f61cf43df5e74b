"""The migration of a group with members from the classic protocol to that of KIP-848, and back.

The first member of the new protocol turns the group into a consumer group. Its classic members keep their partitions,
and continue as before (classic_members.py). When the last member of the new protocol has left, the group becomes a
classic group again, and rebalances. group.consumer.migration.policy says which of the two is allowed.

Source: KIP-848 (Upgrade to, and downgrade from, the new protocol).
"""

from collections.abc import Collection, Iterable, Mapping

from kcli_protocol import consumer_protocol
from kcli_protocol.codec import Malformed
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.sync_group import SyncGroupResponse
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.classic.classic_group import (
    CONSUMER_PROTOCOL,
    ClassicGroup,
    ClassicGroupMember,
    ClassicGroupState,
)
from kcli_server.groups.classic.classic_group_rebalance import (
    ClassicGroupRebalance,
    join_error,
    respond_to_pending_join,
    respond_to_pending_sync,
)
from kcli_server.groups.consumer.consumer_group import ConsumerGroup, hash_of_topics, target_value
from kcli_server.groups.consumer.consumer_group_member import ConsumerGroupMember, TopicIdPartitions
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.modern_group import Topic, Topics


def upgrade_to_consumer_group(
    classic_group: ClassicGroup, topics: Topics, decision: DecisionBuilder, config: GroupConfig
) -> ConsumerGroup:
    """The consumer group that replaces a classic group; its records are added to the decision.

    Raises Rejected(GROUP_ID_NOT_FOUND): the group cannot be upgraded.
    """
    group_id = classic_group.group_id
    if not config.consumer.upgrades:
        raise _upgrade_error(group_id, "online upgrade is disabled")
    if classic_group.protocol_type != CONSUMER_PROTOCOL:
        raise _upgrade_error(group_id, "the group does not use the consumer embedded protocol")
    if len(classic_group.members) > config.consumer.max_size:
        raise _upgrade_error(group_id, "the group size exceeds the consumer group maximum size")
    try:
        members = [_upgrade_member(classic_group, member, topics()) for member in classic_group.members.values()]
    except Malformed as e:
        raise _upgrade_error(group_id, "the embedded consumer protocol is malformed") from e
    epoch = classic_group.generation
    metadata_hash = hash_of_topics({name for member in members for name in member.topic_names}, topics())
    group_records: list[tuple[records.GroupKey, object]] = [
        *((records.MemberKey(group_id, member.member_id), member.to_member_value()) for member in members),
        (records.EpochKey(group_id), records.EpochValue(epoch, metadata_hash)),
        *((records.TargetKey(group_id, member.member_id), target_value(member.assigned)) for member in members),
        (records.TargetEpochKey(group_id), records.TargetEpochValue(epoch)),
        *((records.CurrentKey(group_id, member.member_id), member.to_current_value()) for member in members),
    ]
    group = ConsumerGroup(group_id, topics)
    for key, value in group_records:
        group.replay(key, value)
    decision.records += classic_group.tombstones()
    decision.records += [records.CONSUMER_TYPES.entry(key, value) for key, value in group_records]
    return group


def _upgrade_error(group_id: str, reason: str) -> Rejected:
    message = f"Cannot upgrade classic group {group_id} to consumer group because {reason}."
    return Rejected(ErrorCode.GROUP_ID_NOT_FOUND, message)


def _upgrade_member(
    group: ClassicGroup, member: ClassicGroupMember, topics: Mapping[str, Topic]
) -> ConsumerGroupMember:
    """Convert a member of a classic group to one of a consumer group.

    Raises Malformed, or Rejected(GROUP_ID_NOT_FOUND) if its assignor stores data that would be lost.
    """
    # A new member may lack the group's protocol. All its protocols have the same topics.
    metadata = member.metadata(group.protocol) or member.protocols[0][1]
    subscription = consumer_protocol.read_subscription(metadata)
    assignment = consumer_protocol.read_assignment(member.assignment)
    if assignment.user_data:
        reason = (
            "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default"
            " assignor before re-attempting the upgrade"
        )
        raise _upgrade_error(group.group_id, reason)
    return ConsumerGroupMember(
        member.member_id,
        member.instance_id,
        subscription.rack_id,
        member.client_id,
        member.client_host,
        tuple(sorted(set(subscription.topics))),
        rebalance_timeout_ms=member.rebalance_timeout_ms,
        epoch=group.generation,
        previous_epoch=group.generation,
        assigned=dict.fromkeys(existing_partitions(assignment.assigned_partitions, topics), group.generation),
        classic_metadata=classic_metadata(member.session_timeout_ms, member.protocols),
    )


def classic_metadata(session_timeout_ms: int, protocols: Iterable[tuple[str, bytes]]) -> records.ClassicMember:
    return records.ClassicMember(session_timeout_ms, tuple(records.Protocol(*protocol) for protocol in protocols))


def existing_partitions(
    topic_partitions: Iterable[consumer_protocol.TopicPartition], topics: Mapping[str, Topic]
) -> TopicIdPartitions:
    """Convert partitions listed by topic name to (topic id, index) pairs, omitting topics that do not exist."""
    return frozenset(
        (topics[entry.topic].topic_id, index)
        for entry in topic_partitions
        if entry.topic in topics
        for index in entry.partitions
    )


def send_members_back_to_join(classic_group: ClassicGroup, decision: DecisionBuilder) -> None:
    """Fail the pending JoinGroup and SyncGroup requests of an upgraded group, so that its members rejoin."""
    for member in classic_group.members.values():
        code = ErrorCode.REBALANCE_IN_PROGRESS
        respond_to_pending_join(decision, member, join_error(member.member_id, code))
        respond_to_pending_sync(decision, member, SyncGroupResponse(error_code=code))


def can_downgrade(config: GroupConfig, member_count: int) -> bool:
    """Whether a consumer group may become a classic group of this size."""
    return config.consumer.downgrades and member_count <= config.max_size


def downgrade_to_classic_group(
    group: ConsumerGroup,
    members: Collection[ConsumerGroupMember],
    decision: DecisionBuilder,
    config: GroupConfig,
    *,
    rebalance: bool = True,
) -> None:
    """Replace a consumer group with a classic group of `members`, which all use the classic protocol.

    This takes effect when the decision's records are replayed. Until the rebalance is complete, each member keeps the
    partitions that it may still be reading.
    """
    classic_group = ClassicGroup(group.group_id, decision.now.timestamp_ms)
    classic_group.generation = group.epoch
    for member in members:
        assert member.classic_metadata is not None
        classic_member = ClassicGroupMember(
            member.member_id,
            member.instance_id,
            client_id=member.client_id,
            client_host=member.client_host,
            rebalance_timeout_ms=member.rebalance_timeout_ms,
            session_timeout_ms=member.classic_metadata.session_timeout_ms,
            protocols=[
                (protocol.name, bytes(protocol.metadata)) for protocol in member.classic_metadata.supported_protocols
            ],
        )
        classic_group.add_member(classic_member, CONSUMER_PROTOCOL)
    classic_group.protocol = classic_group.elect_protocol()
    classic_group.subscribed_topics = classic_group.read_subscriptions()
    classic_group.state = ClassicGroupState.STABLE
    for member in members:
        classic_member = classic_group.members[member.member_id]
        subscription = classic_member.metadata(classic_group.protocol)
        classic_member.assignment = encode_assignment(group, (*member.assigned, *member.revoking), subscription)
        classic_group.restart_session(decision, classic_member)
    decision.records += group.tombstones(successor=classic_group)
    # After a failover the new coordinator does not know of this rebalance. The higher generation in the record shows
    # the members that their generation is over, so they rejoin.
    decision.records.append(classic_group.to_record(generation=classic_group.generation + rebalance))
    if rebalance:
        ClassicGroupRebalance(classic_group, decision, config).prepare()


def encode_assignment(group: ConsumerGroup, partitions: Iterable[TopicIdPartition], subscription: bytes) -> bytes:
    """Encode a classic consumer protocol assignment, in the same version as the member's subscription."""
    by_topic_name = group.partitions_by_topic_name(partitions)
    assignment = consumer_protocol.Assignment([consumer_protocol.TopicPartition(*entry) for entry in by_topic_name])
    return consumer_protocol.encode(assignment, consumer_protocol.version_of(subscription))
