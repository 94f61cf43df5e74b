"""ModernGroupUpdate: what updates of consumer groups and of streams groups have in common."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any

from kcli_server.groups.decision_builder import DecisionBuilder
from kcli_server.groups.modern_group import ReconcilingGroup
from kcli_server.groups.modern_group_records import CurrentKey, GroupKey, TargetEpochKey, TargetEpochValue, TargetKey
from kcli_server.groups.reconciliation import STATIC_LEAVE_EPOCH, MemberState, ReconciliationStep
from kcli_server.model.coordinator_records import RecordTypes

# Member timers: the session timeout, and the rebalance timeout for revoking partitions. Group timer: the next target
# assignment may be computed.
SESSION, REBALANCE, ASSIGN = "member session", "member rebalance", "assign"


class ModernGroupUpdate[M: Any]:
    """A working copy of a group's state while a request changes it; each change adds a __consumer_offsets record."""

    record_types: RecordTypes

    def __init__(self, group: ReconcilingGroup[M], decision: DecisionBuilder) -> None:
        self.decision = decision
        self.group_id = group.group_id
        self.members: Mapping[str, M] = group.members
        self.epoch = group.epoch
        self.target_epoch = group.target_epoch
        self.target_timestamp_ms = group.target_timestamp_ms
        self.target_assignments: Mapping[str, frozenset[Any]] = group.target_assignments

    def add_record(self, key: GroupKey, value: object | None) -> None:
        self.decision.records.append(self.record_types.entry(key, value))

    def set_target_assignments(
        self, target_assignments: Mapping[str, frozenset[Any]], to_value: Callable[[frozenset[Any]], object]
    ) -> None:
        """Record a target assignment for the group epoch."""
        for member_id, target in target_assignments.items():
            if self.target_assignments.get(member_id) != target:
                self.add_record(TargetKey(self.group_id, member_id), to_value(target))
        self.target_assignments = target_assignments
        self.target_epoch = self.epoch
        self.target_timestamp_ms = self.decision.now.timestamp_ms
        self.add_record(TargetEpochKey(self.group_id), TargetEpochValue(self.epoch, self.target_timestamp_ms))

    def record_empty_assignment(self) -> None:
        """Write a record that advances the target assignment epoch to the group epoch, for a group without members."""
        self.target_epoch = self.epoch
        self.add_record(TargetEpochKey(self.group_id), TargetEpochValue(self.epoch))

    def record_absence(self, member: M) -> None:
        """Record that a static member has left temporarily.

        It keeps its assignment until it returns or its session ends.
        """
        absent = replace(member, epoch=STATIC_LEAVE_EPOCH, state=MemberState.STABLE, revoking={})
        self.add_record(CurrentKey(self.group_id, member.member_id), absent.to_current_value())
        self.decision.cancel_timer((REBALANCE, self.group_id, member.member_id), if_recorded=True)

    def apply_step(self, member: M, step: ReconciliationStep[Any]) -> M:
        """Move a member one step toward its target assignment, write the new state, and return the updated member.

        The rebalance timeout runs while the member has partitions to revoke.
        """
        after = step.apply_to(member)
        if after != member:
            self.add_record(CurrentKey(self.group_id, member.member_id), after.to_current_value())
            timer = (REBALANCE, self.group_id, member.member_id)
            if after.state is MemberState.UNREVOKED:
                self.decision.set_timer(timer, after.rebalance_timeout_ms)
            elif member.state is MemberState.UNREVOKED:
                self.decision.cancel_timer(timer, if_recorded=True)
        return after
