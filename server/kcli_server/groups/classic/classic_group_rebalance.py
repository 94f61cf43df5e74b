"""The rebalance of a classic group, which leads from one generation to the next.

    Empty -> PreparingRebalance (members join; existing members have until the rebalance timeout, and a new group waits
    a little for more members) -> CompletingRebalance (the leader's SyncGroup brings the assignment) -> Stable

Joining exists only in memory: after a failover during a rebalance the previous generation is back, and its members
notice that at their next request. The assignment is a record, and valid once that is replayed. A generation without
members is recorded, too.

Source: KIP-62 (rebalance timeout), KIP-134 (initial delay), KIP-345, KIP-389 (group.max.size), KIP-394, KIP-814.
"""

from collections.abc import Iterable

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.join_group import JoinGroupRequest, JoinGroupResponse
from kcli_protocol.messages.sync_group import SyncGroupResponse
from kcli_server.groups.classic.classic_group import ClassicGroup, ClassicGroupMember, ClassicGroupState, Protocols
from kcli_server.groups.decision_builder import NO_TOKEN, DecisionBuilder
from kcli_server.groups.group_configs import GroupConfig

# How long the first JoinGroup may take: new members send no heartbeats yet.
NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000
UNKNOWN_MEMBER = ""


def join_error(member_id: str, code: ErrorCode) -> JoinGroupResponse:
    return JoinGroupResponse(member_id=member_id, error_code=code, protocol_name=None)


def join_success(
    group: ClassicGroup, member: ClassicGroupMember, *, is_leader: bool | None = None
) -> JoinGroupResponse:
    """The response to a member of the current generation. `is_leader` overrides whether it is treated as the leader."""
    is_leader = group.leader == member.member_id if is_leader is None else is_leader
    return JoinGroupResponse(
        generation_id=group.generation,
        protocol_type=group.protocol_type,
        protocol_name=group.protocol,
        leader=group.leader or "",
        member_id=member.member_id,
        members=group.members_for_leader() if is_leader else (),
    )


def respond_to_pending_join(decision: DecisionBuilder, member: ClassicGroupMember, response: JoinGroupResponse) -> None:
    """Send the response to a member's JoinGroup request, if one is waiting."""
    if member.join_token != NO_TOKEN:
        decision.respond(member.join_token, response)
        member.join_token = NO_TOKEN


def respond_to_pending_sync(decision: DecisionBuilder, member: ClassicGroupMember, response: SyncGroupResponse) -> bool:
    """Send the response to a member's SyncGroup request, if one is waiting. Return whether a response was sent."""
    if member.sync_token == NO_TOKEN:
        return False
    decision.respond(member.sync_token, response)
    member.sync_token = NO_TOKEN
    return True


def update_member(
    group: ClassicGroup, member: ClassicGroupMember, request: JoinGroupRequest, protocols: Protocols
) -> None:
    group.change_protocols(member, protocols)
    member.rebalance_timeout_ms = request.rebalance_timeout_ms
    member.session_timeout_ms = request.session_timeout_ms


class ClassicGroupRebalance:
    """Performs the rebalance steps of a classic group.

    The resulting records, timers and responses are collected in `decision`.
    """

    def __init__(self, group: ClassicGroup, decision: DecisionBuilder, config: GroupConfig) -> None:
        self.group = group
        self.decision = decision
        self.configs = config

    # members join

    def add_member(self, member: ClassicGroupMember, protocol_type: str) -> None:
        """Add a new member, whose JoinGroup waits until the rebalance is complete."""
        group = self.group
        if group.is_initial_rebalance:
            group.new_member_added = True
        member.is_new = True
        member.join_token = self.decision.token
        group.add_member(member, protocol_type)
        self.decision.set_timer(("session", group.group_id, member.member_id), NEW_MEMBER_JOIN_TIMEOUT_MS)
        self.prepare_or_complete()

    def rejoin(self, member: ClassicGroupMember, request: JoinGroupRequest, protocols: Protocols) -> None:
        """Handle a known member's JoinGroup, which may change its protocols.

        An earlier waiting JoinGroup is rejected.
        """
        update_member(self.group, member, request, protocols)
        respond_to_pending_join(self.decision, member, join_error(member.member_id, ErrorCode.REBALANCE_IN_PROGRESS))
        member.join_token = self.decision.token
        self.prepare_or_complete()

    # states

    def prepare_or_complete(self) -> None:
        if self.group.state is ClassicGroupState.PREPARING:
            self.complete_if_all_joined()
        else:
            self.prepare()

    def prepare(self) -> None:
        """Start a rebalance. Members learn of it by their heartbeats, and at once if they wait for an assignment."""
        group, decision = self.group, self.decision
        if group.state is ClassicGroupState.COMPLETING:
            for member in group.members.values():
                member.assignment = b""
                response = SyncGroupResponse(error_code=ErrorCode.REBALANCE_IN_PROGRESS)
                if respond_to_pending_sync(decision, member, response):
                    group.restart_session(decision, member)
        group.pending_sync_members.clear()
        decision.cancel_timer(("sync", group.group_id))
        group.transition_to(ClassicGroupState.PREPARING, decision.now.timestamp_ms)
        if group.is_initial_rebalance:
            delay_ms = self.configs.initial_rebalance_delay_ms
            # Members with a pending id are about to join.
            group.new_member_added = bool(group.pending_member_ids)
            group.remaining_delay_ms = max(group.rebalance_timeout_ms - delay_ms, 0)
            decision.set_timer(("join", group.group_id), delay_ms)
        elif group.all_joined:
            self.complete()
        else:
            decision.set_timer(("join", group.group_id), group.rebalance_timeout_ms)

    def complete_if_all_joined(self) -> None:
        group = self.group
        if group.state is ClassicGroupState.PREPARING and not group.is_initial_rebalance and group.all_joined:
            self.complete()

    def complete(self) -> None:
        """Complete the join phase: start the next generation with the rejoined members and all static members."""
        group, decision = self.group, self.decision
        decision.cancel_timer(("join", group.group_id))
        self.remove_members(
            member.member_id
            for member in list(group.members.values())
            if member.join_token == NO_TOKEN and member.instance_id is None
        )
        if group.members and not group.elect_leader():
            # Only static members are left, and none has joined: they will, or their sessions end.
            decision.set_timer(("join", group.group_id), group.rebalance_timeout_ms)
            return
        group.next_generation(decision.now.timestamp_ms)
        if group.is_empty:
            decision.records.append(group.to_record())
            return
        for member in group.members.values():
            respond_to_pending_join(decision, member, join_success(group, member))
            group.restart_session(decision, member)
            member.is_new = False
            group.pending_sync_members.add(member.member_id)
        decision.set_timer(("sync", group.group_id), group.rebalance_timeout_ms)

    # members leave

    def remove_members(self, member_ids: Iterable[str]) -> None:
        """Remove members, and reject their waiting requests. `after_removal` starts the rebalance."""
        for member_id in list(member_ids):
            member = self.group.members.get(member_id)
            if member is not None:
                code = ErrorCode.UNKNOWN_MEMBER_ID
                respond_to_pending_join(self.decision, member, join_error(UNKNOWN_MEMBER, code))
                respond_to_pending_sync(self.decision, member, SyncGroupResponse(error_code=code))
            self.group.remove_member(member_id)
            self.decision.cancel_timer(("session", self.group.group_id, member_id))

    def after_removal(self) -> None:
        """Start a rebalance after members were removed, or complete one that was waiting only for those members."""
        if self.group.state in (ClassicGroupState.STABLE, ClassicGroupState.COMPLETING):
            self.prepare()
        else:
            self.complete_if_all_joined()

    # timeouts

    def on_session_timeout(self, member_id: str) -> None:
        group = self.group
        member = group.members.get(member_id)
        if member is not None and not member.is_new and (member.join_token or member.sync_token):
            # A member sends no heartbeats while it waits; its session restarts when it gets the response.
            return
        if member is None and member_id not in group.pending_member_ids:
            return
        self.remove_members([member_id])
        if group.state is ClassicGroupState.PREPARING:
            if group.all_joined:
                self.complete()
        elif member is not None:
            self.after_removal()

    def on_join_timeout(self) -> None:
        """Complete the join phase after the rebalance timeout or initial delay, or extend the delay for new members."""
        group = self.group
        if group.state is not ClassicGroupState.PREPARING:
            return
        if not (group.is_initial_rebalance and group.new_member_added and group.remaining_delay_ms):
            self.complete()
            return
        group.new_member_added = False
        delay_ms = min(self.configs.initial_rebalance_delay_ms, group.remaining_delay_ms)
        group.remaining_delay_ms = max(group.remaining_delay_ms - delay_ms, 0)
        self.decision.set_timer(("join", group.group_id), delay_ms)

    def on_sync_timeout(self) -> None:
        """Remove the members that have joined, but never requested their assignment."""
        group = self.group
        if group.state in (ClassicGroupState.COMPLETING, ClassicGroupState.STABLE) and group.pending_sync_members:
            self.remove_members(group.pending_sync_members)
            self.prepare()


def on_timer(group: ClassicGroup, decision: DecisionBuilder, config: GroupConfig, kind: str, member_id: str) -> None:
    rebalance = ClassicGroupRebalance(group, decision, config)
    match kind:
        case "session":
            rebalance.on_session_timeout(member_id)
        case "join":
            rebalance.on_join_timeout()
        case "sync":
            rebalance.on_sync_timeout()


def on_loaded(group: ClassicGroup, decision: DecisionBuilder, config: GroupConfig) -> None:
    """Start all members' session timers after the coordinator has loaded the group.

    A group that is larger than group.max.size has to rebalance.
    """
    for member in group.members.values():
        group.restart_session(decision, member)
    if len(group.members) > config.max_size:
        ClassicGroupRebalance(group, decision, config).prepare()
