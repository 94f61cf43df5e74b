"""ConsumerGroupHeartbeat: members join, subscribe, get their assignments, and leave; and the timeouts of members.

A heartbeat is one decision: the member's new description, a new group epoch if that or the topics have changed, a new
target assignment if there is a new epoch, and the member's next step towards it (consumer_group_update.py).

Source: KIP-848.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from kcli_protocol.messages.consumer_group_heartbeat import (
    Assignment,
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    TopicPartitions,
)
from kcli_server.groups.consumer.consumer_group import ConsumerGroup
from kcli_server.groups.consumer.consumer_group_member import (
    ConsumerGroupMember,
    TopicIdPartitions,
    partitions_by_topic,
)
from kcli_server.groups.consumer.consumer_group_update import REJOIN, SYNC, ConsumerGroupUpdate
from kcli_server.groups.consumer.joining_member import joining_member
from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.modern_group_update import ASSIGN, REBALANCE, SESSION
from kcli_server.groups.reconciliation import JOIN_EPOCH, LEAVE_EPOCH, STATIC_LEAVE_EPOCH, MemberState

# A member may wait for partitions that another member revokes, and both learn of that by a heartbeat. So the heartbeat
# interval is short while a target assignment is new: until all members know it, and for some time after.
SHORT_INTERVAL_MS = 100
SHORT_INTERVAL_DURATION_MS = 3_000
# This limits a group to 500 heartbeats a second.
MS_PER_MEMBER = 2


class HeartbeatCaller(NamedTuple):
    """The sender of a heartbeat.

    new_member_id  for a member that does not bring an id
    can_see_topic  whether it may see a topic that its regular expression matches
    """

    client_id: str
    client_host: str
    new_member_id: str
    can_see_topic: Callable[[str], bool] = lambda topic: True


def heartbeat(
    group: ConsumerGroup,
    decision: DecisionBuilder,
    config: GroupConfig,
    request: ConsumerGroupHeartbeatRequest,
    caller: HeartbeatCaller,
) -> ConsumerGroupHeartbeatResponse:
    """Handle a member's join, heartbeat or leave. The caller has validated the request's regular expression.

    Raises Rejected: FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID,
    UNRELEASED_INSTANCE_ID.
    """
    update = ConsumerGroupUpdate(group, decision, config, caller.can_see_topic)
    if request.member_epoch in (LEAVE_EPOCH, STATIC_LEAVE_EPOCH):
        return _leave(update, request)
    owned = _owned_partitions(request)
    if request.member_epoch == JOIN_EPOCH:
        member_id = request.member_id or caller.new_member_id
        previous = joining_member(update, member_id, request.instance_id, uses_classic_protocol=False)
    else:
        previous = group.require_sender(request.member_id, request.instance_id)
        group.check_epoch(previous, request.member_epoch, owned)
    member = update.update_member(previous, _updated_member(previous, request, caller), owned)
    decision.set_timer((SESSION, group.group_id, member.member_id), config.consumer.session_ms)
    age_ms = 0 if update.resolves_regex else decision.now.timestamp_ms - update.target_timestamp_ms
    response = ConsumerGroupHeartbeatResponse(
        member_id=member.member_id,
        member_epoch=member.epoch,
        heartbeat_interval_ms=next_heartbeat_ms(config.consumer.heartbeat_ms, age_ms, len(update.members)),
    )
    if _is_full_request(request) or member.assigned.keys() != previous.assigned.keys():
        by_topic = partitions_by_topic(member.assigned)
        response.assignment = Assignment([TopicPartitions(*entry) for entry in by_topic.items()])
    return response


def next_heartbeat_ms(interval_ms: int, assignment_age_ms: int, member_count: int) -> int:
    """Return the heartbeat interval for a group's members, shortened for a while after each new target assignment."""
    # An age far below zero means that the clock was set back.
    if not -SHORT_INTERVAL_DURATION_MS <= assignment_age_ms < interval_ms + SHORT_INTERVAL_DURATION_MS:
        return interval_ms
    return min(interval_ms, max(SHORT_INTERVAL_MS, member_count * MS_PER_MEMBER))


def _owned_partitions(request: ConsumerGroupHeartbeatRequest) -> TopicIdPartitions | None:
    topics = request.topic_partitions
    return (
        None if topics is None else frozenset((topic.topic_id, index) for topic in topics for index in topic.partitions)
    )


def _is_full_request(request: ConsumerGroupHeartbeatRequest) -> bool:
    """Return whether a heartbeat has all of the member's fields, as when joining or after an error.

    The response to such a heartbeat includes the whole assignment.
    """
    has_subscription = request.subscribed_topic_names is not None or request.subscribed_topic_regex is not None
    has_all_fields = request.rebalance_timeout_ms != -1 and has_subscription and request.topic_partitions is not None
    return request.member_epoch == JOIN_EPOCH or has_all_fields


def _updated_member(
    member: ConsumerGroupMember, request: ConsumerGroupHeartbeatRequest, caller: HeartbeatCaller
) -> ConsumerGroupMember:
    """Return a copy of the member with the fields that the heartbeat sets; omitted fields are unchanged."""
    topic_names = request.subscribed_topic_names
    regex = request.subscribed_topic_regex
    timeout_ms = request.rebalance_timeout_ms
    return replace(
        member,
        instance_id=member.instance_id if request.instance_id is None else request.instance_id,
        rack_id=member.rack_id if request.rack_id is None else request.rack_id,
        client_id=caller.client_id,
        client_host=caller.client_host,
        topic_names=member.topic_names if topic_names is None else tuple(sorted(set(topic_names))),
        regex=member.regex if regex is None else regex,
        rebalance_timeout_ms=member.rebalance_timeout_ms if timeout_ms == -1 else timeout_ms,
        assignor=member.assignor if request.server_assignor is None else request.server_assignor,
        classic_metadata=None,
    )


def _leave(update: ConsumerGroupUpdate, request: ConsumerGroupHeartbeatRequest) -> ConsumerGroupHeartbeatResponse:
    """Remove a leaving member, or record that a static member has left temporarily.

    Raises Rejected: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
    """
    member = update.group.require_sender(request.member_id, request.instance_id)
    if request.member_epoch == STATIC_LEAVE_EPOCH:
        update.record_absence(member)
    else:
        update.fence_members(member.member_id)
    return ConsumerGroupHeartbeatResponse(member_id=request.member_id, member_epoch=request.member_epoch)


def on_timer(group: ConsumerGroup, decision: DecisionBuilder, config: GroupConfig, kind: str, member_id: str) -> None:
    """Compute a deferred target assignment, or remove a member that has missed a deadline."""
    update = ConsumerGroupUpdate(group, decision, config)
    if kind == ASSIGN:
        update.update_target_assignment()
        return
    member = group.members.get(member_id)
    if member is None or kind not in (SESSION, REBALANCE, REJOIN, SYNC):
        return
    if kind != REBALANCE or member.state is MemberState.UNREVOKED:
        update.fence_members(member_id)


def on_loaded(group: ConsumerGroup, decision: DecisionBuilder, config: GroupConfig) -> None:
    """Restart the timers of all members. Topics may have changed in the meantime."""
    group.topics_may_have_changed = True
    for member in group.members.values():
        classic_metadata, session_ms = member.classic_metadata, config.consumer.session_ms
        if classic_metadata is not None:
            session_ms = classic_metadata.session_timeout_ms
        decision.set_timer((SESSION, group.group_id, member.member_id), session_ms)
        if member.state is MemberState.UNREVOKED:
            decision.set_timer((REBALANCE, group.group_id, member.member_id), member.rebalance_timeout_ms)
