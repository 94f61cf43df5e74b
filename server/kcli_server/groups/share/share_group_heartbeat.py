"""ShareGroupHeartbeat: members join, subscribe, get their partitions, and leave; and their session timeouts.

A partition can be read once the share coordinator has initialized its state. So a heartbeat has two results: the
response, and the partitions whose states are to be initialized before members can get them.

Source: KIP-932.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import NamedTuple
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.share_group_heartbeat import (
    Assignment,
    ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
    TopicPartitions,
)
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.consumer.consumer_group import hash_of_topics
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller, next_heartbeat_ms
from kcli_server.groups.consumer.consumer_group_member import NO_PARTITIONS, TopicIdPartitions, partitions_by_topic
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import ShareConfig
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH
from kcli_server.groups.share.share_group import ShareGroup, ShareGroupMember, partition_entries
from kcli_server.groups.share.share_partition_states import begin_initialization
from kcli_server.groups.share.simple_share_assignor import ShareSubscriber, assign_evenly

SESSION = "share session"
# A request to initialize states is repeated if it gets no response in this time.
INITIALIZATION_RETRY_MS = 30_000
Members = Mapping[str, ShareGroupMember]


class ShareHeartbeatResult(NamedTuple):
    """A heartbeat response, and the partitions whose state the share coordinator must initialize at `state_epoch`."""

    response: ShareGroupHeartbeatResponse
    partitions_to_initialize: Mapping[UUID, list[int]]
    state_epoch: int


def heartbeat(
    group: ShareGroup,
    decision: DecisionBuilder,
    config: ShareConfig,
    request: ShareGroupHeartbeatRequest,
    caller: HeartbeatCaller,
    *,
    full: bool = False,
) -> ShareHeartbeatResult:
    """Let a member join, stay or leave. With `full`, the response contains the assignment in any case.

    Raises Rejected: FENCED_MEMBER_EPOCH, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID.
    """
    if request.member_epoch == LEAVE_EPOCH:
        remove_member(group, decision, group.require_member(request.member_id).member_id)
        response = ShareGroupHeartbeatResponse(member_id=request.member_id, member_epoch=LEAVE_EPOCH)
        return ShareHeartbeatResult(response, {}, 0)
    previous = _requesting_member(group, config, request)
    described = _updated_member(previous, request, caller)
    member_id = described.member_id
    if described != previous or member_id not in group.members:
        _add_record(decision, records.MemberKey(group.group_id, member_id), described.to_member_value())
    members = {**group.members, member_id: described}
    subscription_changed = described.topic_names != previous.topic_names
    epoch = _update_epoch(group, decision, members, subscription_changed=subscription_changed)
    targets, target_epoch = _update_target_assignments(group, decision, config, members, epoch)
    member = _reconcile(group, described, targets.get(member_id, NO_PARTITIONS), target_epoch)
    if member != described:
        _add_record(decision, records.CurrentKey(group.group_id, member_id), member.to_current_value())
    decision.set_timer((SESSION, group.group_id, member_id), config.session_ms)
    is_new_target = target_epoch != group.target_epoch
    age_ms = 0 if is_new_target else decision.now.timestamp_ms - group.target_timestamp_ms
    response = ShareGroupHeartbeatResponse(
        member_id=member_id,
        member_epoch=member.epoch,
        heartbeat_interval_ms=next_heartbeat_ms(config.heartbeat_ms, age_ms, len(members)),
    )
    is_full = full or request.member_epoch == JOIN_EPOCH or request.subscribed_topic_names is not None
    if is_full or member.assigned != previous.assigned:
        by_topic = partitions_by_topic(member.assigned).items()
        response.assignment = Assignment([TopicPartitions(*entry) for entry in by_topic])
    return ShareHeartbeatResult(response, _request_initialization(group, decision, members.values()), epoch)


def _add_record(decision: DecisionBuilder, key: records.GroupKey, value: object | None) -> None:
    decision.records.append(records.SHARE_TYPES.entry(key, value))


def _requesting_member(group: ShareGroup, config: ShareConfig, request: ShareGroupHeartbeatRequest) -> ShareGroupMember:
    """Return the heartbeat's member as it was before the request. A new member is not added yet. Raises Rejected."""
    member = group.members.get(request.member_id)
    if member is None and len(group.members) >= config.max_size:
        message = f"The share group has reached its maximum capacity of {config.max_size} members."
        raise Rejected(ErrorCode.GROUP_MAX_SIZE_REACHED, message)
    epoch = request.member_epoch
    if epoch == JOIN_EPOCH:
        return member or ShareGroupMember(request.member_id)
    member = group.require_member(request.member_id)
    if epoch not in (member.epoch, member.previous_epoch):
        size = "greater" if epoch > member.epoch else "smaller"
        also = f", and it does not match the previous member epoch ({member.previous_epoch})" * (epoch < member.epoch)
        message = (
            f"The share group member has a {size} member epoch ({epoch}) than the one known by the group"
            f" coordinator ({member.epoch}){also}. The member must abandon all its partitions and rejoin."
        )
        raise Rejected(ErrorCode.FENCED_MEMBER_EPOCH, message)
    return member


def _updated_member(
    member: ShareGroupMember, request: ShareGroupHeartbeatRequest, caller: HeartbeatCaller
) -> ShareGroupMember:
    """The member with the new values of the request; a field that the request leaves out is unchanged."""
    topic_names = request.subscribed_topic_names
    return replace(
        member,
        rack_id=member.rack_id if request.rack_id is None else request.rack_id,
        client_id=caller.client_id,
        client_host=caller.client_host,
        topic_names=member.topic_names if topic_names is None else tuple(sorted(set(topic_names))),
    )


def _update_epoch(group: ShareGroup, decision: DecisionBuilder, members: Members, *, subscription_changed: bool) -> int:
    """Return the group epoch, after bumping it if subscriptions, topics or the partitions with share state changed."""
    needs_epoch = subscription_changed
    if group.target_epoch >= group.epoch and group.members:
        assigned = {partition for target in group.target_assignments.values() for partition in target}
        needs_epoch |= _initialized_partitions(group, group.members) != assigned
    if not needs_epoch and not group.topics_may_have_changed:
        return group.epoch
    metadata_hash = _metadata_hash(group, members.values())
    if not needs_epoch and metadata_hash == group.metadata_hash:
        group.topics_may_have_changed = False
        return group.epoch
    return _bump_epoch(group, decision, metadata_hash)


def _metadata_hash(group: ShareGroup, members: Iterable[ShareGroupMember]) -> int:
    return hash_of_topics({name for member in members for name in member.topic_names}, group.topics())


def _bump_epoch(group: ShareGroup, decision: DecisionBuilder, metadata_hash: int) -> int:
    epoch = group.epoch + 1
    _add_record(decision, records.EpochKey(group.group_id), records.EpochValue(epoch, metadata_hash))
    return epoch


def _subscribed_topic_ids(group: ShareGroup, member: ShareGroupMember) -> frozenset[UUID]:
    topics = group.topics()
    return frozenset(topics[name].topic_id for name in member.topic_names if name in topics)


def _initialized_partitions(group: ShareGroup, members: Members) -> TopicIdPartitions:
    """Return the partitions of the members' subscribed topics whose share state has been initialized."""
    topic_ids = frozenset[UUID]().union(*(_subscribed_topic_ids(group, member) for member in members.values()))
    return frozenset(
        (topic_id, index)
        for topic_id, indexes in group.initialized.items()
        if topic_id in topic_ids
        for index in indexes
    )


def _update_target_assignments(
    group: ShareGroup, decision: DecisionBuilder, config: ShareConfig, members: Members, epoch: int
) -> tuple[Mapping[str, TopicIdPartitions], int]:
    """Return the target assignments and their epoch, recomputed if the group epoch has advanced.

    Recomputing waits for the assignment interval, unless no partition is assigned yet.
    """
    now_ms = decision.now.timestamp_ms
    is_recent = 0 <= now_ms - group.target_timestamp_ms < config.assignment_ms
    if group.target_epoch >= epoch or (is_recent and any(group.target_assignments.values())):
        return group.target_assignments, group.target_epoch
    subscribers = {
        member_id: ShareSubscriber(
            _subscribed_topic_ids(group, member), group.target_assignments.get(member_id, NO_PARTITIONS)
        )
        for member_id, member in members.items()
    }
    targets = assign_evenly(subscribers, _initialized_partitions(group, members))
    for member_id, target in targets.items():
        if group.target_assignments.get(member_id) != target:
            value = records.TargetValue(partition_entries(target))
            _add_record(decision, records.TargetKey(group.group_id, member_id), value)
    _add_record(decision, records.TargetEpochKey(group.group_id), records.TargetEpochValue(epoch, now_ms))
    return targets, epoch


def _reconcile(group: ShareGroup, member: ShareGroupMember, target: TopicIdPartitions, epoch: int) -> ShareGroupMember:
    """Return the member at `epoch`, assigned the partitions of `target` whose topics it still subscribes to."""
    topic_ids = _subscribed_topic_ids(group, member)
    assigned = frozenset(partition for partition in target if partition[0] in topic_ids)
    previous_epoch = member.previous_epoch if epoch == member.epoch else member.epoch
    return replace(member, epoch=epoch, previous_epoch=previous_epoch, assigned=assigned)


def _request_initialization(
    group: ShareGroup, decision: DecisionBuilder, members: Iterable[ShareGroupMember]
) -> dict[UUID, list[int]]:
    """Mark subscribed partitions without share state as initializing, and return those partitions."""
    requested_ms = group.initialization_requested_ms
    is_pending = requested_ms is not None and decision.now.ms - requested_ms < INITIALIZATION_RETRY_MS
    topics, missing = group.topics(), dict[UUID, frozenset[int]]()
    for name in sorted({name for member in members for name in member.topic_names}):
        topic = topics.get(name)
        if topic is None:
            continue
        existing = group.initialized.get(topic.topic_id, frozenset())
        if is_pending:
            existing |= group.initializing.get(topic.topic_id, frozenset())
        if len(existing) < len(topic.partitions):
            missing[topic.topic_id] = frozenset(topic.partitions) - existing
    if not missing:
        return {}
    group.initialization_requested_ms = decision.now.ms
    begin_initialization(group, decision, missing)
    return {topic_id: sorted(indexes) for topic_id, indexes in missing.items()}


def remove_member(group: ShareGroup, decision: DecisionBuilder, member_id: str) -> None:
    """Remove a member. The others get its partitions at their next heartbeats."""
    decision.records += records.member_tombstones(records.SHARE_TYPES, group.group_id, member_id)
    remaining = (member for id_, member in group.members.items() if id_ != member_id)
    epoch = _bump_epoch(group, decision, _metadata_hash(group, remaining))
    # When the last member leaves, there is nothing to assign.
    if group.members.keys() == {member_id}:
        _add_record(decision, records.TargetEpochKey(group.group_id), records.TargetEpochValue(epoch))
    decision.cancel_timer((SESSION, group.group_id, member_id), if_recorded=True)


def on_timer(group: ShareGroup, decision: DecisionBuilder, config: ShareConfig, kind: str, member_id: str) -> None:
    """Remove a member whose session has timed out."""
    if kind == SESSION and member_id in group.members:
        remove_member(group, decision, member_id)


def on_loaded(group: ShareGroup, decision: DecisionBuilder, config: ShareConfig) -> None:
    """Restart the sessions of all members. Topics may have changed in the meantime."""
    group.topics_may_have_changed = True
    for member_id in group.members:
        decision.set_timer((SESSION, group.group_id, member_id), config.session_ms)
