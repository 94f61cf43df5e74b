"""A member of a consumer group by the classic protocol, as a pure state machine.

Every event method returns effects: requests to send, partitions to read. The response to a request is passed to the
next event method, unless `request_epoch` has changed since: then it is obsolete.

Rebalances are eager: the member commits what it has read while it still has the partitions, gives all of them up, and
joins the group again. So no other member reads committed records again, and none are missed. The application stops
reading partitions as soon as they are `losing`.

Topics and partitions can change in any phase, so the member compares the newest metadata with what its assignment was
made for. A static member that returns inherits an assignment without a rebalance, and does not know what that was made
for. It starts a rebalance if it inherits other topics, or if some partitions are assigned to nobody.
Source: KIP-62 (heartbeats, rebalance timeout), KIP-345 (group.instance.id), KIP-394 (a member id before joining),
KIP-447 (pending offsets), KIP-814 (a static leader).
"""

from collections.abc import Mapping, Sequence
from enum import Enum, auto

from kcli.client.consumer.group.assignor import GroupMember, assign_partitions
from kcli.client.consumer.group.effects import (
    CommitOffsets,
    DescribeGroup,
    Effect,
    ExplainDelay,
    Fail,
    FetchMetadata,
    FetchOffsets,
    FindCoordinator,
    Heartbeat,
    JoinGroup,
    LeaveGroup,
    Notify,
    StartReading,
    StopReading,
    SyncGroup,
)
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.client.consumer.group.group_requests import UNSTABLE, JoinResult, MemberEpoch
from kcli.client.consumer.group.member_metadata import STICKY, encode_assignment, read_assignment, read_subscription
from kcli.client.consumer.read_log import OffsetOrigin
from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import RESETS, partitions_by_topic
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

COORDINATOR_MOVED = frozenset({ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR})
RETRIABLE = frozenset(
    {ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, UNSTABLE}
)
# A deleted topic has no offsets.
COMMIT_SUCCEEDED = frozenset({ErrorCode.NONE, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID})
EXPELLED = frozenset({ErrorCode.ILLEGAL_GENERATION, ErrorCode.UNKNOWN_MEMBER_ID})
NEVER = float("inf")
BUSY_MS = 20.0  # how often to check whether the application has finished what it is reading
EXPLAIN_MS = 2_000.0  # how long joining may take before it is explained


class Phase(Enum):
    COMMITTING = auto()  # before the partitions are given up
    JOINING = auto()
    ASSIGNING = auto()  # as the leader: waiting for the metadata of all topics
    SYNCING = auto()
    RESTORING = auto()  # requesting the committed offsets
    STABLE = auto()
    LEAVING = auto()
    LEFT = auto()


HEARTBEAT_PHASES = frozenset({Phase.COMMITTING, Phase.RESTORING, Phase.STABLE})


class ClassicMember:
    """A consumer group member that uses the classic protocol. It subscribes to `topics`. Times are in ms."""

    def __init__(self, config: GroupConfig, topics: Sequence[str]) -> None:
        self._configs = config
        self._topics = tuple(topics)
        self._joined_topics = self._topics  # the subscription in the last JoinGroup
        self._newest_counts: Mapping[str, int] = {}  # of the partitions of each topic
        self._may_inherit = False  # whether the last JoinGroup may have replaced a static member
        self._must_describe = False  # the group, before the next SyncGroup
        self.phase = Phase.JOINING
        self.coordinator: int | None = None
        self.request_epoch = 0
        self.epoch = MemberEpoch()
        self.assigned: frozenset[TopicPartition] = frozenset()
        self._read: dict[TopicPartition, int] = {}
        self._origins: dict[TopicPartition, OffsetOrigin] = {}  # of the offsets that have been read
        self._sent_origins: Mapping[TopicPartition, OffsetOrigin] = {}  # of those in the last commit
        self._being_read: frozenset[TopicPartition] = frozenset()
        self._delayed_since_ms: float | None = None  # when the coordinator first returned a retriable error
        self._delay_explained = False
        self.awaits_transaction = False  # whether pending offsets keep it from reading its new partitions
        self._last_commit_failure: Failure | None = None
        self._committed: dict[TopicPartition, int] = {}
        self._request_pending = self._heartbeat_pending = False
        self._next_step_ms = self._next_heartbeat_ms = self._commit_deadline_ms = 0.0
        self._must_commit_all = False  # the phase starts with a commit of all offsets: the next chance may be late
        self._heartbeat_interval_ms: float = config.heartbeat_ms
        self._members: list[GroupMember] = []
        # The basis of the assignment; None: another member is the leader
        self._partition_counts: dict[str, int] | None = None
        self._is_outdated = False  # whether the metadata differs from what the assignment is made for
        self._assignments: dict[str, bytes] = {}
        self._assignor = config.assignors[0]
        # The previous partitions, and their generation.
        self._previous: tuple[frozenset[TopicPartition], int] = (frozenset(), -1)
        self._generation = -1

    @property
    def has_left(self) -> bool:
        """Whether the member has left the group."""
        return self.phase is Phase.LEFT

    @property
    def next_ms(self) -> float:
        """Return the time at which the next heartbeat or coordinator request is due, and `on_time` must be called."""
        if self.phase is Phase.LEFT:
            return NEVER
        times_ms = [NEVER if self._request_pending else self._next_step_ms]
        if self._may_send_heartbeat:
            times_ms.append(self._next_heartbeat_ms)
        return min(times_ms)

    @property
    def uncommitted(self) -> dict[TopicPartition, int]:
        """The offsets that have been read but not committed."""
        if not self._configs.auto_commit:
            return {}
        return {
            partition: offset for partition, offset in self._read.items() if self._committed.get(partition) != offset
        }

    @property
    def is_stable(self) -> bool:
        """Whether the member has joined, and has exactly the partitions of an assignment that is up to date."""
        return self.phase is Phase.STABLE and not self._is_outdated

    @property
    def losing(self) -> frozenset[TopicPartition]:
        """Return the partitions that are being revoked, which the member releases once their offsets are committed."""
        return self.assigned if self.phase in (Phase.COMMITTING, Phase.LEAVING) else frozenset()

    # --- calls of the application

    def mark_read(
        self, offsets: Mapping[TopicPartition, int], being_read: frozenset[TopicPartition] = frozenset()
    ) -> None:
        """Record that all records before `offsets` have been processed, so that these offsets can be committed.

        `being_read` lists the partitions whose records the application is still processing.
        """
        self._read |= {partition: offset for partition, offset in offsets.items() if partition in self.assigned}
        self._being_read = being_read

    def mark_origins(self, origins: Mapping[TopicPartition, OffsetOrigin]) -> None:
        """Record which logs the offsets of `mark_read` belong to.

        After a truncation, or in a recreated topic, a member can reach its committed offset again behind other records.
        So an offset with a new origin is committed even if it is the same.
        """
        for partition, origin in origins.items():
            if self._origins.get(partition, origin) != origin:
                self._committed.pop(partition, None)
        self._origins.update(origins)

    def on_time(self, now_ms: float) -> list[Effect]:
        """Handle a timer event: return the heartbeat and coordinator requests that are due at `now_ms`."""
        if self.phase is Phase.LEFT:
            return []
        effects: list[Effect] = []
        if not self._request_pending and now_ms >= self._next_step_ms:
            effects += self._next_step(now_ms)
        if self._may_send_heartbeat and now_ms >= self._next_heartbeat_ms:
            self._heartbeat_pending = True
            self._next_heartbeat_ms = now_ms + self._heartbeat_interval_ms
            effects.append(self._heartbeat())
        return effects

    def commit_now(self, now_ms: float) -> list[Effect]:
        """Commit what has been read without waiting for the next interval."""
        if self.phase is Phase.STABLE and self.uncommitted:
            self._next_step_ms = min(self._next_step_ms, now_ms)
        return self.on_time(now_ms)

    def on_metadata(self, now_ms: float, topics: Sequence[str], counts: Mapping[str, int]) -> list[Effect]:
        """Handle new metadata: the topics to read, and the number of partitions of every topic."""
        self._topics = tuple(topics)
        self._newest_counts = counts
        self._compare_metadata()
        return self._rebalance(now_ms) if self._is_outdated and self.phase is Phase.STABLE else []

    def leave(self, now_ms: float) -> list[Effect]:
        """Start leaving the consumer group: commit the processed offsets, then send LeaveGroup."""
        if self.phase is Phase.LEFT:
            return []
        self._forget_requests()
        self.phase = Phase.LEAVING
        self._next_step_ms = now_ms
        self._commit_deadline_ms = NEVER
        self._must_commit_all = True
        return self.on_time(now_ms)

    def raise_if_last_commit_failed(self) -> None:
        """Report, once, why the coordinator has rejected the commit before the member left."""
        failure, self._last_commit_failure = self._last_commit_failure, None
        if failure:
            raise failure

    def _last_commit(self, now_ms: float) -> list[Effect] | None:
        """Return the offset commit needed before partitions are revoked, or [] while their records are being processed.

        Return None if the revocation can proceed: the offsets are committed, or the deadline has passed.
        """
        revoked = self.losing
        if now_ms >= self._commit_deadline_ms:
            return None
        if self.uncommitted and (self._must_commit_all or any(partition in revoked for partition in self.uncommitted)):
            self._must_commit_all = False
            return self._commit()
        if self._being_read & revoked:
            self._next_step_ms = now_ms + BUSY_MS
            return []
        return None

    def _commit(self) -> list[Effect]:
        """Return the commit of the uncommitted offsets, if there are any."""
        offsets = self.uncommitted
        self._request_pending = bool(offsets)
        self._sent_origins = {tp: self._origins[tp] for tp in offsets if tp in self._origins}
        return [CommitOffsets(self.epoch, offsets, self._sent_origins)] if offsets else []

    # --- responses

    def on_no_response(self, now_ms: float) -> list[Effect]:
        """Forget the coordinator, which did not respond, so that it is looked up again."""
        self._forget_requests()
        self.coordinator = None
        self._request_pending = self.phase is Phase.ASSIGNING  # this phase does not wait for the coordinator
        self._next_step_ms = now_ms + self._configs.backoff_ms
        return []

    def on_coordinator(self, now_ms: float, error: int, node: int, message: str | None = None) -> list[Effect]:
        self._request_pending = False
        if error in COORDINATOR_MOVED or error in RETRIABLE:
            return [*self._explain_delay(now_ms, error, message), *self.on_no_response(now_ms)]
        if error:
            return [self._failure(error)]
        self.coordinator = node
        self._next_step_ms = now_ms
        return self.on_time(now_ms)

    def on_joined(self, now_ms: float, result: JoinResult) -> list[Effect]:
        self._request_pending = False
        if result.error == ErrorCode.MEMBER_ID_REQUIRED:
            self.epoch = MemberEpoch(result.member.member_id)
            return self.on_time(now_ms)
        if result.error:
            return self._on_error(now_ms, result.error)
        self._delayed_since_ms = None
        self._delay_explained = False
        self.epoch = result.member
        self._partition_counts = None
        self._compare_metadata()
        self._must_describe = self._may_inherit
        self._assignor = result.assignor
        self._generation = result.member.generation
        if result.is_leader:
            self.phase = Phase.ASSIGNING
            self._request_pending = True
            self._members = [
                GroupMember(name, instance, *read_subscription(data, result.assignor))
                for name, instance, data in result.members
            ]
            return [FetchMetadata(frozenset(topic for member in self._members for topic in member.topics))]
        self.phase = Phase.SYNCING
        self._assignments = {}
        return self.on_time(now_ms)

    def on_partition_counts(self, now_ms: float, counts: Mapping[str, int]) -> list[Effect]:
        """As group leader, assign the partitions, now that all topics' partition counts are known."""
        if self.phase is not Phase.ASSIGNING:
            return []
        self._partition_counts = {topic: counts.get(topic, 0) for member in self._members for topic in member.topics}
        assignments = assign_partitions(self._assignor, self._members, self._partition_counts)
        self._assignments = {member_id: encode_assignment(partitions) for member_id, partitions in assignments.items()}
        self.phase = Phase.SYNCING
        self._request_pending = False
        self._next_step_ms = now_ms
        return self.on_time(now_ms)

    def on_described(self, now_ms: float, error: int, owned: frozenset[TopicPartition] | None) -> list[Effect]:
        """Handle the partitions of all members. `owned` is None during a rebalance, and if the broker does not tell."""
        self._request_pending = False
        if error in COORDINATOR_MOVED or error in RETRIABLE:
            return self._on_error(now_ms, error)
        self._must_describe = False
        if owned is not None and not self._watched_partitions() <= owned:
            return self._reject_inherited_assignment(now_ms)
        return self.on_time(now_ms)

    def on_synced(self, now_ms: float, error: int, data: bytes) -> list[Effect]:
        self._request_pending = False
        if error:
            return self._on_error(now_ms, error)
        assignment = frozenset(read_assignment(data))
        topics = set(self._joined_topics)
        subscribed = frozenset(partition for partition in assignment if partition.topic in topics)
        if self._may_inherit and subscribed != assignment:
            return self._reject_inherited_assignment(now_ms)
        return self._on_assignment(now_ms, subscribed)

    def _on_assignment(self, now_ms: float, assignment: frozenset[TopicPartition]) -> list[Effect]:
        self.assigned = assignment
        self._read = {}
        self._committed = {}
        self.phase = Phase.RESTORING
        self._next_heartbeat_ms = now_ms + self._configs.heartbeat_ms
        return self.on_time(now_ms)

    def on_committed_offsets(
        self,
        now_ms: float,
        error: int,
        offsets: Mapping[TopicPartition, int],
        epochs: Mapping[TopicPartition, int] = {},
    ) -> list[Effect]:
        self._request_pending = False
        if error:
            return self._on_error(now_ms, error)
        return self._restore_positions(now_ms, offsets, epochs)

    def _restore_positions(
        self, now_ms: float, offsets: Mapping[TopicPartition, int], epochs: Mapping[TopicPartition, int]
    ) -> list[Effect]:
        """Start to read the newly assigned partitions at their committed offsets."""
        if self.phase is not Phase.RESTORING:  # the next rebalance has already begun
            return self.on_time(now_ms)
        self.phase = Phase.STABLE
        self._next_step_ms = now_ms + self._configs.commit_ms
        return [self._start_reading(self.assigned, offsets, epochs)]

    def on_heartbeat(self, now_ms: float, error: int) -> list[Effect]:
        self._heartbeat_pending = False
        # A change during a rebalance waits for this heartbeat, so that a group reads even if its topics keep changing.
        if error == ErrorCode.REBALANCE_IN_PROGRESS or (not error and self._is_outdated):
            return self._rebalance(now_ms)
        if not error or error in RETRIABLE:
            return []
        return self._on_error(now_ms, error)

    def on_commit(
        self, now_ms: float, errors: Mapping[TopicPartition, int], offsets: Mapping[TopicPartition, int]
    ) -> list[Effect]:
        error = self._record_commit(errors, offsets)
        if not error:
            if self.phase is Phase.STABLE:
                self._next_step_ms = now_ms + self._configs.commit_ms
                return []
            return self.on_time(now_ms)
        if error == ErrorCode.REBALANCE_IN_PROGRESS and self.phase is not Phase.LEAVING:
            return self._rejoin(now_ms)
        if self.phase is Phase.LEAVING and (error in EXPELLED or error == ErrorCode.REBALANCE_IN_PROGRESS):
            self._commit_deadline_ms = now_ms  # another member has the partitions, and starts at the committed offsets
            self._next_step_ms = now_ms
            return [Notify(f"The last offsets were not committed: {BrokerError(error).message}"), *self.on_time(now_ms)]
        return self._on_commit_error(now_ms, error)

    def on_left(self, now_ms: float, error: int) -> list[Effect]:
        self._request_pending = False
        if error in COORDINATOR_MOVED or error in RETRIABLE:
            return self.on_no_response(now_ms)
        self.phase = Phase.LEFT
        return []

    # --- internals

    @property
    def _may_send_heartbeat(self) -> bool:
        """Whether the next heartbeat may be sent."""
        return self.coordinator is not None and self.phase in HEARTBEAT_PHASES and not self._heartbeat_pending

    def _compare_metadata(self) -> None:
        counts = self._partition_counts or {}
        has_other_counts = any(self._newest_counts.get(topic, 0) != count for topic, count in counts.items())
        self._is_outdated = has_other_counts or self._topics != self._joined_topics

    def _watched_partitions(self) -> set[TopicPartition]:
        """Return the partitions of this member's topics; for the leader, those of all members' topics."""
        counts = self._partition_counts or {topic: self._newest_counts.get(topic, 0) for topic in self._joined_topics}
        return {TopicPartition(topic, index) for topic, count in counts.items() for index in range(count)}

    def _reject_inherited_assignment(self, now_ms: float) -> list[Effect]:
        """Join with the generation in the subscription: a follower starts a rebalance only by changing that."""
        self._previous = frozenset(), self._generation
        return self._rejoin(now_ms)

    def _record_commit(self, errors: Mapping[TopicPartition, int], offsets: Mapping[TopicPartition, int]) -> int:
        """Remember the committed offsets; returns the first relevant error, or 0."""
        self._request_pending = False
        committed = {partition for partition, error in errors.items() if error in COMMIT_SUCCEEDED}
        current = {tp for tp in committed if self._sent_origins.get(tp) == self._origins.get(tp)}
        self._committed |= {partition: offset for partition, offset in offsets.items() if partition in current}
        return next((error for partition, error in sorted(errors.items()) if partition not in committed), 0)

    def _drop(self, partitions: frozenset[TopicPartition]) -> None:
        """Forget partitions that no longer belong to this member."""
        self.assigned -= partitions
        for partition in partitions:
            self._read.pop(partition, None)
            self._committed.pop(partition, None)

    def _next_step(self, now_ms: float) -> list[Effect]:
        """Return the next coordinator request to send, if any, given the member's current phase."""
        if self.phase is Phase.LEAVING and not self.epoch.member_id:
            self.phase = Phase.LEFT
            return []
        if self.coordinator is None:
            self._request_pending = True
            return [FindCoordinator()]
        if self.phase in (Phase.COMMITTING, Phase.LEAVING):
            if (effects := self._last_commit(now_ms)) is not None:
                return effects
            return self._rejoin(now_ms) if self.phase is Phase.COMMITTING else self._leave_group()
        if self.phase is Phase.STABLE:
            self._next_step_ms = now_ms + self._configs.commit_ms
            return self._commit()
        self._request_pending = True
        if self.phase is Phase.SYNCING:
            if self._must_describe and self._watched_partitions():
                return [DescribeGroup()]
            return [SyncGroup(self.epoch, self._assignments, self._assignor)]
        if self.phase is Phase.JOINING:
            self._joined_topics = self._topics
            self._may_inherit = self._configs.instance is not None and not self.epoch.member_id
            return [self._join_request()]
        if self.assigned:
            return [FetchOffsets(tuple(sorted(self.assigned)))]
        return self.on_committed_offsets(now_ms, 0, {})

    def _join_request(self) -> JoinGroup:
        return JoinGroup(self.epoch.member_id, self._topics, *self._previous)

    def _heartbeat(self) -> Effect:
        return Heartbeat(self.epoch)

    def _start_reading(
        self,
        assigned: frozenset[TopicPartition],
        offsets: Mapping[TopicPartition, int],
        epochs: Mapping[TopicPartition, int],
    ) -> Effect:
        """Start each assigned partition at its committed offset, or according to auto.offset.reset if it has none."""
        self.awaits_transaction = False
        committed = {
            partition: offset for partition, offset in offsets.items() if offset >= 0 and partition in assigned
        }
        without_offset = sorted(assigned - set(committed))
        start = RESETS.get(self._configs.reset)
        if without_offset and start is None:
            partitions = ", ".join(str(partition) for partition in without_offset)
            message = f"The group has no offsets of {partitions}, and auto.offset.reset is none"
            topics = [
                word
                for topic, indexes in partitions_by_topic(without_offset).items()
                for word in ("--topic", f"{topic}:{','.join(map(str, indexes))}")
            ]
            command = ("groups", "reset", "--group", self._configs.group, *topics, "--to", "earliest")
            advice = "To start at their earliest records:"
            return Fail(Failure(message, advice, command=command), assigned)
        self._committed |= committed
        retained = self.assigned - assigned
        self._origins = {partition: origin for partition, origin in self._origins.items() if partition in retained}
        return StartReading({tp: committed.get(tp, start or 0) for tp in sorted(assigned)}, epochs)

    def _leave_group(self) -> list[Effect]:
        if self._configs.instance is not None:  # a member that returns with this id keeps its partitions
            self.phase = Phase.LEFT
            return []
        self._request_pending = True
        return [LeaveGroup(self.epoch)]

    def _rebalance(self, now_ms: float) -> list[Effect]:
        """Start a rebalance: commit offsets, give up the partitions, and rejoin the group."""
        if self.phase not in (Phase.STABLE, Phase.RESTORING):
            return []
        self.phase = Phase.COMMITTING
        self._next_step_ms = now_ms
        self._commit_deadline_ms = now_ms + self._configs.session_ms
        self._must_commit_all = True
        return self.on_time(now_ms)

    def _rejoin(self, now_ms: float) -> list[Effect]:
        """Give up all partitions, and join again."""
        self._forget_requests()
        # Like Java's consumer, a member of the last generation also revokes an empty assignment.
        was_member = self.phase in (Phase.STABLE, Phase.COMMITTING) and self.epoch.generation >= 0
        revocation = [StopReading(self.assigned)] if self.assigned or was_member else []
        if self.assigned and STICKY in self._configs.assignors:
            self._previous = self.assigned, self._generation
        self.assigned = frozenset()
        self._read = {}
        self._committed = {}
        self.phase = Phase.JOINING
        self._next_step_ms = now_ms
        return [*revocation, *self.on_time(now_ms)]

    def _on_commit_error(self, now_ms: float, error: int) -> list[Effect]:
        """A member also leaves if its last commit is rejected. Otherwise it would keep its partitions for a session."""
        if self.phase is not Phase.LEAVING or error in COORDINATOR_MOVED or error in RETRIABLE:
            return self._on_error(now_ms, error)
        advice = "The last offsets were not committed, so the group will read those records again."
        self._last_commit_failure = self._failure(error, advice).failure
        self._commit_deadline_ms = self._next_step_ms = now_ms
        return self.on_time(now_ms)

    def _on_error(self, now_ms: float, error: int) -> list[Effect]:
        """Handle an error of the coordinator."""
        if error in COORDINATOR_MOVED:
            return [*self._explain_delay(now_ms, error), *self.on_no_response(now_ms)]
        if error in RETRIABLE:
            self._next_step_ms = now_ms + self._configs.backoff_ms
            return self._explain_delay(now_ms, error)
        if self.phase is Phase.LEAVING:
            self.phase = Phase.LEFT
            return [self._failure(error)]
        if error in EXPELLED:
            self.epoch = MemberEpoch("" if error == ErrorCode.UNKNOWN_MEMBER_ID else self.epoch.member_id)
            notice = [Notify(f"The group {self._configs.group} has removed this member; joining again")]
            return [*(notice if self.assigned else []), *self._rejoin(now_ms)]
        if error == ErrorCode.REBALANCE_IN_PROGRESS:
            return self._rejoin(now_ms)
        return [self._failure(error)]

    def _explain_delay(self, now_ms: float, error: int, message: str | None = None) -> list[Effect]:
        """Explain to the user, once, that joining is delayed by retriable coordinator errors, if that takes long."""
        if error == UNSTABLE and not self.awaits_transaction:
            self.awaits_transaction = True
            self._delayed_since_ms = None
            self._delay_explained = False
        if self._delayed_since_ms is None:
            self._delayed_since_ms = now_ms
        is_reading = self.phase in (Phase.STABLE, Phase.LEAVING) and self.assigned and error != UNSTABLE
        if self._delay_explained or is_reading or now_ms < self._delayed_since_ms + EXPLAIN_MS:
            return []
        self._delay_explained = True
        return [ExplainDelay(error, message)]

    def _forget_requests(self) -> None:
        self.request_epoch += 1
        self._request_pending = self._heartbeat_pending = False

    def _failure(self, error: int, advice: str | None = None) -> Fail:
        if error == ErrorCode.GROUP_AUTHORIZATION_FAILED:
            return Fail(BrokerError(error, f"Not authorized to access group: {self._configs.group}", advice))
        return Fail(BrokerError(error, advice=advice))
