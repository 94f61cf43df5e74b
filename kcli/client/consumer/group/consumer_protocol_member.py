"""A member of a consumer group by the consumer protocol (KIP-848): the coordinator assigns the partitions.

The interface is that of classic_member.py, with the same rules for commits. The difference: a heartbeat contains the
subscribed topics and the owned partitions, and its response the target assignment. The member commits and gives up
partitions that are not in the target, reports that in the next heartbeat, and then gets new partitions. It keeps
reading all other partitions. As in Java's consumer, each new target ends with a StartReading, even of no partition.
"""

from collections.abc import Mapping, Sequence

from kcli.client.consumer.group.classic_member import COORDINATOR_MOVED, EXPELLED, RETRIABLE, ClassicMember, Phase
from kcli.client.consumer.group.effects import (
    ConsumerHeartbeat,
    Effect,
    Fail,
    FetchOffsets,
    FindCoordinator,
    Notify,
    StartReading,
    StopReading,
)
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_requests import MemberEpoch
from kcli.client.model import TopicPartition
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

FENCED = EXPELLED | {ErrorCode.FENCED_MEMBER_EPOCH}
JOIN, LEAVE, LEAVE_FOR_NOW = 0, -1, -2  # special values of the epoch


class ConsumerProtocolMember(ClassicMember):
    """A consumer group member that uses the consumer protocol (KIP-848). `member_id` must be unique."""

    def __init__(self, config: GroupConfig, topics: Sequence[str], member_id: str) -> None:
        super().__init__(config, topics)
        self.epoch, self.phase = MemberEpoch(member_id, JOIN), Phase.STABLE
        self._target: frozenset[TopicPartition] = frozenset()
        self._is_target_new = False  # until the member has announced that it has reached the target
        self._epoch_is_stale = False  # a commit was rejected, since a heartbeat has changed the epoch, or is about to

    @property
    def is_stable(self) -> bool:
        return self.phase is Phase.STABLE and self.epoch.generation != JOIN and self.assigned == self._target

    @property
    def losing(self) -> frozenset[TopicPartition]:
        return self.assigned if self.phase is Phase.LEAVING else self.assigned - self._target

    # --- calls of the application

    def on_metadata(self, now_ms: float, topics: Sequence[str], counts: Mapping[str, int]) -> list[Effect]:
        if tuple(topics) != self._topics:
            self._topics, self._next_heartbeat_ms = tuple(topics), now_ms
        return self.on_time(now_ms)

    # --- responses

    def on_consumer_heartbeat(
        self,
        now_ms: float,
        error: int,
        message: str | None,
        epoch: int,
        interval_ms: int,
        target: frozenset[TopicPartition] | None,
    ) -> list[Effect]:
        """Handle the response to a heartbeat. `target` is the new assignment, or None if that is unchanged."""
        self._heartbeat_pending = False
        if error in RETRIABLE:
            self._next_heartbeat_ms = now_ms + self._configs.backoff_ms
            return self._explain_delay(now_ms, error, message)
        if error:
            return self._on_error(now_ms, error, message)
        if not self.awaits_transaction:
            self._delayed_since_ms = None
            self._delay_explained = False
        self._epoch_is_stale = False
        has_joined = self.epoch.generation == JOIN
        self.epoch, self._heartbeat_interval_ms = MemberEpoch(self.epoch.member_id, epoch), interval_ms
        self._next_heartbeat_ms = min(self._next_heartbeat_ms, now_ms + interval_ms)
        if target is None:
            self._next_heartbeat_ms = min(self._next_heartbeat_ms, now_ms + self._configs.backoff_ms)
        elif (has_joined or target != self._target) and self.phase is Phase.STABLE:
            self._target, self._next_step_ms = target, now_ms
            self._is_target_new = True
            self._commit_deadline_ms = now_ms + self._configs.session_ms
        return self.on_time(now_ms)

    def _restore_positions(
        self, now_ms: float, offsets: Mapping[TopicPartition, int], epochs: Mapping[TopicPartition, int]
    ) -> list[Effect]:
        added = frozenset(offsets) & self._target - self.assigned  # the target may have changed since
        self._next_step_ms = now_ms
        if not added or self.phase is not Phase.STABLE:
            return self.on_time(now_ms)
        self.assigned |= added
        self._is_target_new = self.assigned != self._target
        self._next_heartbeat_ms = now_ms
        return [self._start_reading(added, offsets, epochs), *self.on_time(now_ms)]

    def on_commit(
        self, now_ms: float, errors: Mapping[TopicPartition, int], offsets: Mapping[TopicPartition, int]
    ) -> list[Effect]:
        error = self._record_commit(errors, offsets)
        if error == ErrorCode.STALE_MEMBER_EPOCH:  # the next heartbeat returns the new epoch, even while leaving
            self._epoch_is_stale = True
            self._next_heartbeat_ms, self._next_step_ms = now_ms, now_ms + self._configs.backoff_ms
            return self.on_time(now_ms)
        if error:
            return self._on_error(now_ms, error) if error in FENCED else self._on_commit_error(now_ms, error)
        is_settled = self.phase is Phase.STABLE and self.assigned == self._target
        self._next_step_ms = now_ms + self._configs.commit_ms if is_settled else now_ms
        return self.on_time(now_ms)

    # --- internals

    @property
    def _may_send_heartbeat(self) -> bool:
        return super()._may_send_heartbeat or (
            self._epoch_is_stale and self.coordinator is not None and not self._heartbeat_pending
        )

    def _next_step(self, now_ms: float) -> list[Effect]:
        if self.phase is Phase.LEAVING and self.epoch.generation == JOIN:  # the group does not know this member
            self.phase = Phase.LEFT
            return []
        if self.coordinator is None:
            self._request_pending = True
            return [FindCoordinator()]
        if self.phase is Phase.LEAVING or self.losing:
            if (effects := self._last_commit(now_ms)) is not None:
                return effects
            return self._leave_group() if self.phase is Phase.LEAVING else self._give_up(now_ms, self.losing)
        if added := self._target - self.assigned:
            self._request_pending = True
            return [FetchOffsets(tuple(sorted(added)))]
        self.awaits_transaction = False
        announcement = [StartReading({})] if self._is_target_new else []
        self._is_target_new = False
        self._next_step_ms = now_ms + self._configs.commit_ms
        return [*announcement, *self._commit()]

    def _heartbeat(self) -> Effect:
        return ConsumerHeartbeat(self.epoch, self._topics, self.assigned)

    def _leave_group(self) -> list[Effect]:
        self._request_pending = True
        epoch = LEAVE if self._configs.instance is None else LEAVE_FOR_NOW
        return [ConsumerHeartbeat(MemberEpoch(self.epoch.member_id, epoch), (), frozenset())]

    def _give_up(self, now_ms: float, partitions: frozenset[TopicPartition]) -> list[Effect]:
        self._drop(partitions)
        self._next_step_ms = self._next_heartbeat_ms = now_ms
        return [StopReading(partitions), *self.on_time(now_ms)]

    def _on_error(self, now_ms: float, error: int, message: str | None = None) -> list[Effect]:
        if error in COORDINATOR_MOVED:
            return [*self._explain_delay(now_ms, error, message), *self.on_no_response(now_ms)]
        if error in RETRIABLE:
            self._next_step_ms = now_ms + self._configs.backoff_ms
            return self._explain_delay(now_ms, error, message)
        if self.phase is Phase.LEAVING:
            self.phase = Phase.LEFT
            return [Notify(f"The last offsets were not committed: {BrokerError(error).message}")]
        if error not in FENCED:
            return [Fail(BrokerError(error, message)) if message else self._failure(error)]
        notice = [Notify(f"The group {self._configs.group} has removed this member; joining again")]
        self._forget_requests()
        self.epoch, self._target = MemberEpoch(self.epoch.member_id, JOIN), frozenset()
        self._is_target_new = False
        previous_partitions = self.assigned
        return [*notice, *self._give_up(now_ms, previous_partitions)] if previous_partitions else self.on_time(now_ms)
