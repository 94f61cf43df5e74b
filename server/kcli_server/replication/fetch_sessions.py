"""Fetch sessions: a client names its partitions once, and then only changes; so does the broker in its responses.

Pure. `plan` returns the partitions to read for a request, and `FetchPlan.changed_partitions` selects the results that
the client does not know yet. A session has an id drawn by the broker, and an epoch that both sides count up with each
request; a request with a wrong epoch is refused, and the client begins a new session with a full request.

A session outlives its connection, so their number is limited (max.incremental.fetch.session.cache.slots). A follower's
session may replace any consumer's; a consumer's may replace one that was not used for two minutes, or one that is older
than that and smaller. A client without a slot gets full responses and session id 0.

A follower has thousands of partitions, most of them idle. Partitions whose records and offsets the follower already has
are not read until something happens there: they rest, and a request costs only the others.

Source: KIP-227, KIP-516 (topic ids).
"""

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, PartitionData

NO_SESSION = 0
FIRST_EPOCH, FINAL_EPOCH = 0, -1
EVICTABLE_AFTER_MS = 120_000
READ_ALL_INTERVAL_MS = (
    30_000  # then all partitions are read again: retention moves the start of a log without waking them
)
MAX_PARTITIONS = 100_000  # in one session; a request for more gets full answers
INT_MAX = 2**31 - 1
NEVER_SENT = -1

Key = tuple[str | UUID, int]  # topic name or id, partition


@dataclass(slots=True)
class SessionPartition:
    """One partition that a client wants, and what was last sent to the client about it.

    is_client_current      whether the client certainly knows that. A follower that names a partition again may have
                           changed its offset while the last response was on its way, and may have ignored it
    cached_read            whatever the shell keeps of its last read, to make the next one quick; None: read in full
    """

    topic: str
    topic_id: UUID
    want: FetchPartition
    hw: int = NEVER_SENT
    log_start_offset: int = NEVER_SENT
    is_client_current: bool = False
    cached_read: Any = None

    def needs_update(self, hw: int, log_start_offset: int) -> bool:
        """Whether a follower that has all records should soon get this high watermark and log start."""
        return self.hw != NEVER_SENT and (self.hw < hw or self.log_start_offset < log_start_offset)

    def record_response(self, row: PartitionData) -> bool:
        """Remember what `row` reports; return whether any of it is new."""
        is_new = bool(
            row.records
            or not self.is_client_current
            or row.error_code
            or row.high_watermark != self.hw
            or row.log_start_offset != self.log_start_offset
            or row.preferred_read_replica != -1
            or row.diverging_epoch.epoch != -1
        )
        # A result after an error is new even if it is the same as before the error; a follower whose log diverges
        # truncates it, and ignores everything else in that response.
        is_ignored = row.error_code or row.diverging_epoch.end_offset >= 0
        self.hw = NEVER_SENT if is_ignored else row.high_watermark
        self.log_start_offset = row.log_start_offset
        self.is_client_current = True
        return is_new


class IdleState(Protocol):
    def end(self) -> None:
        """Read the partition again: calls `FetchSession.wake`."""
        ...


@dataclass(slots=True, eq=False)
class FetchSession:
    """The partitions that a client fetches again and again, so that its requests need name only changes.

    awake     the partitions that a request reads, in turn; for a consumer, all of them
    polls     the shell's waiting requests of this session: they are notified of what wakes
    reader    whatever the shell keeps about the authorization to read all of it; None: check again
    """

    id: int
    by_id: bool
    is_follower: bool
    created_ms: int
    used_ms: int
    epoch: int = FIRST_EPOCH + 1  # of the next request
    partitions: dict[Key, SessionPartition] = field(default_factory=dict)
    awake: dict[Key, SessionPartition] = field(init=False)
    polls: dict[Any, None] = field(default_factory=dict)
    reader: Any = None
    _idle_states: dict[Key, IdleState] = field(default_factory=dict)
    _broker_epoch: int = -1
    _all_read_ms: int = field(init=False)

    def __post_init__(self) -> None:
        self.awake = dict(self.partitions) if self.is_follower else self.partitions
        self._all_read_ms = self.created_ms

    def rest(self, partition: SessionPartition, rest: IdleState) -> None:
        """Do not read this partition until `rest` ends."""
        key = _key(partition, self.by_id)
        del self.awake[key]
        self._idle_states[key] = rest

    def wake(self, partition: SessionPartition) -> None:
        key = _key(partition, self.by_id)
        if self._idle_states.pop(key, None) is not None:
            self.awake[key] = partition

    def wake_all(self) -> None:
        for rest in list(self._idle_states.values()):
            rest.end()

    def must_read_all(self, broker_epoch: int, now_ms: int) -> bool:
        """Whether it is time to read all partitions, including those at rest."""
        return self._broker_epoch != broker_epoch or now_ms - self._all_read_ms >= READ_ALL_INTERVAL_MS

    def update(self, request: FetchRequest, now_ms: int) -> None:
        """Add, change and remove partitions as an incremental request says."""
        if self.must_read_all(request.replica_state.replica_epoch, now_ms):
            self._broker_epoch, self._all_read_ms = request.replica_state.replica_epoch, now_ms
            self.wake_all()
        for key, partition in _wanted(request, self.by_id):
            self._end_rest(key)
            former = self.partitions.get(key)
            if former is None:
                self.partitions[key] = self.awake[key] = partition
                self.reader = None
            else:
                former.want = partition.want
                former.is_client_current = former.is_client_current and not self.is_follower
        for topic in request.forgotten_topics_data:
            for index in topic.partitions:
                key = topic.topic_id if self.by_id else topic.topic, index
                self._end_rest(key)
                self.partitions.pop(key, None)
                self.awake.pop(key, None)

    def _end_rest(self, key: Key) -> None:
        rest = self._idle_states.get(key)
        if rest is not None:
            rest.end()


@dataclass(slots=True)
class FetchPlan:
    """The partitions to read for one request, in order, and its session.

    session  None: answer with session id 0
    refused  partitions that the client may not read; each response says so
    """

    partitions: Sequence[SessionPartition]
    session: FetchSession | None
    full: bool
    refused: Sequence[SessionPartition] = ()

    @property
    def session_id(self) -> int:
        return NO_SESSION if self.session is None else self.session.id

    @property
    def polls(self) -> dict[Any, None]:
        """The waiting requests of this session."""
        return {} if self.session is None else self.session.polls

    @property
    def is_empty(self) -> bool:
        """Whether there is nothing to wait for; a follower's session has partitions even if all are at rest."""
        return not self.partitions and (self.session is None or not self.session.is_follower)

    def without(self, topics: Container[str | UUID], *, by_id: bool) -> "FetchPlan":
        """The same, with the partitions of these topics refused."""
        rows, refused = list[SessionPartition](), list[SessionPartition]()
        for row in self.partitions:
            (refused if (row.topic_id if by_id else row.topic) in topics else rows).append(row)
        return FetchPlan(rows, self.session, self.full, refused)

    def after_wait(self) -> "FetchPlan":
        """The plan for reading again after a wait: with the partitions that woke meanwhile."""
        if self.session is None or not self.session.is_follower:
            return self
        return FetchPlan(tuple(self.session.awake.values()), self.session, self.full)

    def changed_partitions(
        self, rows: Sequence[PartitionData | None]
    ) -> Sequence[tuple[SessionPartition, PartitionData]]:
        """Of the results, parallel to `partitions`, those that the client must get; None stands for unchanged.

        Partitions that returned records move behind the others, so that each gets its turn when responses are full.
        """
        answered = [(partition, row) for partition, row in zip(self.partitions, rows, strict=True) if row is not None]
        if self.refused:
            answered += [(partition, _refusal(partition)) for partition in self.refused]
        if self.session is None:
            return answered
        new_results = [pair for pair in answered if pair[0].record_response(pair[1]) or self.full]
        awake = self.session.awake
        for partition, row in new_results:
            if row.records:
                key = _key(partition, self.session.by_id)
                if awake.get(key) is partition:
                    awake[key] = awake.pop(key)
        return new_results


class FetchSessions:
    def __init__(self, slots: int) -> None:
        self._slots = slots
        self._sessions: dict[int, FetchSession] = {}  # least recently used first
        self.evicted = 0  # to make room for others

    def __len__(self) -> int:
        return len(self._sessions)

    def plan(
        self, request: FetchRequest, *, by_id: bool, is_follower: bool, now_ms: int, draw: Callable[[int], int]
    ) -> FetchPlan:
        """Return the partitions that `request` wants.

        by_id   whether it names topics by id (version 13 and later)
        draw    a uniform draw from [0, n)
        raises  Rejected: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR
        """
        if request.session_epoch in (FIRST_EPOCH, FINAL_EPOCH):
            self._drop(request.session_id)
            partitions = dict(_wanted(request, by_id))
            session = None
            if (
                request.session_epoch == FIRST_EPOCH
                and partitions
                and self._make_room(len(partitions), is_follower, now_ms)
            ):
                session = FetchSession(self._new_id(draw), by_id, is_follower, now_ms, now_ms, partitions=partitions)
                self._sessions[session.id] = session
            return FetchPlan(tuple(partitions.values()), session, full=True)
        session = self._sessions.get(request.session_id)
        if session is None or session.is_follower != is_follower:
            raise Rejected(ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
        if session.epoch != request.session_epoch:
            raise Rejected(ErrorCode.INVALID_FETCH_SESSION_EPOCH)
        if session.by_id != by_id:
            raise Rejected(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
        session.used_ms = now_ms
        session.update(request, now_ms)
        del self._sessions[session.id]
        if not session.partitions or len(session.partitions) > MAX_PARTITIONS:
            session.wake_all()
            return FetchPlan(tuple(session.partitions.values()), None, full=True)
        self._advance_epoch(session)
        return FetchPlan(tuple(session.awake.values()), session, full=False)

    def withhold(self, plan: FetchPlan) -> int:
        """Answer without partitions: a new session is not created, an existing one continues. Returns its id."""
        if plan.full:
            self._drop(plan.session_id)
            return NO_SESSION
        return plan.session_id

    def find(self, id_: int) -> FetchSession | None:
        return self._sessions.get(id_)

    def continue_session(self, session: FetchSession, epoch: int, broker_epoch: int, now_ms: int) -> bool:
        """Count a follower's request that changes no partitions.

        Returns False if nothing was done; then `plan` must process it.
        """
        is_known = self._sessions.get(session.id) is session
        if not is_known or session.epoch != epoch or session.must_read_all(broker_epoch, now_ms):
            return False
        session.used_ms = now_ms
        del self._sessions[session.id]
        self._advance_epoch(session)
        return True

    def _advance_epoch(self, session: FetchSession) -> None:
        self._sessions[session.id] = session
        session.epoch = session.epoch + 1 if session.epoch < INT_MAX else FIRST_EPOCH + 1

    def _drop(self, id_: int) -> None:
        session = self._sessions.pop(id_, None)
        if session is not None:
            session.wake_all()

    def _make_room(self, size: int, is_follower: bool, now_ms: int) -> bool:
        if size > MAX_PARTITIONS or self._slots <= 0:
            return False
        if len(self._sessions) < self._slots:
            return True
        oldest = next(iter(self._sessions.values()))
        if now_ms - oldest.used_ms > EVICTABLE_AFTER_MS:
            self._drop(oldest.id)
            self.evicted += 1
            return True
        evictable = [
            s
            for s in self._sessions.values()
            if not s.is_follower and (is_follower or now_ms - s.created_ms > EVICTABLE_AFTER_MS)
        ]
        smallest = min(evictable, key=lambda s: len(s.partitions), default=None)
        if smallest is None or (not is_follower and len(smallest.partitions) >= size):
            return False
        self._drop(smallest.id)
        self.evicted += 1
        return True

    def _new_id(self, draw: Callable[[int], int]) -> int:
        while True:
            id_ = draw(INT_MAX) + 1
            if id_ not in self._sessions:
                return id_


def _wanted(request: FetchRequest, by_id: bool) -> Iterator[tuple[Key, SessionPartition]]:
    for topic in request.topics:
        name = topic.topic_id if by_id else topic.topic
        for want in topic.partitions:
            yield (name, want.partition), SessionPartition(topic.topic, topic.topic_id, want)


def _refusal(partition: SessionPartition) -> PartitionData:
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return PartitionData(partition.want.partition, code, -1, records=b"")


def _key(partition: SessionPartition, by_id: bool) -> Key:
    return partition.topic_id if by_id else partition.topic, partition.want.partition
