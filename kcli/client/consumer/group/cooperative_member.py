"""A member of a classic group with the cooperative-sticky assignor: it keeps reading during a rebalance.

It joins with its partitions, and gives up only the partitions that the new assignment lacks: it commits their offsets
first, and then rejoins, so that other members get them. Source: KIP-429.
"""

from collections.abc import Mapping, Sequence

from kcli.client.consumer.group.classic_member import ClassicMember, Phase
from kcli.client.consumer.group.effects import Effect, FetchOffsets, JoinGroup, StartReading, StopReading
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.model import TopicPartition

LEAVE_MS = 5_000  # how long leaving waits for the end of a rebalance
# In these phases between generations, the coordinator accepts no commit.
REBALANCING = frozenset({Phase.JOINING, Phase.ASSIGNING, Phase.SYNCING})


class CooperativeMember(ClassicMember):
    def __init__(self, config: GroupConfig, topics: Sequence[str]) -> None:
        super().__init__(config, topics)
        self._new_assignment: frozenset[TopicPartition] = frozenset()  # the last assignment by the leader
        self._leave_deadline_ms: float | None = None

    @property
    def losing(self) -> frozenset[TopicPartition]:
        if self._leave_deadline_ms is not None:
            return self.assigned
        return self.assigned - self._new_assignment if self.phase is Phase.COMMITTING else super().losing

    @property
    def next_ms(self) -> float:
        return super().next_ms if self._leave_deadline_ms is None else min(super().next_ms, self._leave_deadline_ms)

    def on_time(self, now_ms: float) -> list[Effect]:
        if self._leave_deadline_ms is not None and (now_ms >= self._leave_deadline_ms or not self.assigned):
            return self._leave(now_ms)
        return super().on_time(now_ms)

    def leave(self, now_ms: float) -> list[Effect]:
        """Leave the group. During a rebalance no commit is possible, so leaving waits for the rebalance to end."""
        if not self.assigned or self.phase not in REBALANCING:
            return super().leave(now_ms)
        self._leave_deadline_ms = now_ms + LEAVE_MS
        return self.on_time(now_ms)

    def _leave(self, now_ms: float) -> list[Effect]:
        self._leave_deadline_ms = None
        return super().leave(now_ms)

    def _on_assignment(self, now_ms: float, assignment: frozenset[TopicPartition]) -> list[Effect]:
        if self._leave_deadline_ms is not None:
            return self._leave(now_ms)
        self._new_assignment = assignment
        self._next_heartbeat_ms = now_ms + self._configs.heartbeat_ms
        if self.assigned - self._new_assignment:
            self.phase, self._commit_deadline_ms = Phase.COMMITTING, now_ms + self._configs.session_ms
        else:
            self.phase = Phase.RESTORING
        return self.on_time(now_ms)

    def _restore_positions(
        self, now_ms: float, offsets: Mapping[TopicPartition, int], epochs: Mapping[TopicPartition, int]
    ) -> list[Effect]:
        if self.phase is not Phase.RESTORING:  # the next rebalance has already begun
            return self.on_time(now_ms)
        added = self._new_assignment - self.assigned
        self.assigned |= added
        self.phase, self._next_step_ms = Phase.STABLE, now_ms + self._configs.commit_ms
        return [self._start_reading(added, offsets, epochs)]

    def _next_step(self, now_ms: float) -> list[Effect]:
        if self.phase is Phase.RESTORING and self.coordinator is not None:
            if added := self._new_assignment - self.assigned:
                self._request_pending = True
                return [FetchOffsets(tuple(sorted(added)))]
            return self.on_committed_offsets(now_ms, 0, {})
        return super()._next_step(now_ms)

    def _join_request(self) -> JoinGroup:
        return JoinGroup(self.epoch.member_id, self._topics, self.assigned, self._generation)

    def _rejoin(self, now_ms: float) -> list[Effect]:
        if self.epoch.generation < 0:  # the group has assigned all partitions to others
            self._new_assignment = frozenset()
            return super()._rejoin(now_ms)
        self._forget_requests()
        revoked = self.assigned - self._new_assignment
        self._drop(revoked)
        self.phase, self._next_step_ms = Phase.JOINING, now_ms
        # As in Java's consumer, an assignment ends every rebalance. The added partitions follow in the next one.
        revocation: list[Effect] = [StopReading(revoked), StartReading({})] if revoked else []
        return [*revocation, *self.on_time(now_ms)]
