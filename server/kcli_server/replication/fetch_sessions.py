"""Fetch sessions: a client lists its partitions once; after that, requests and responses contain only changes.

Pure. `plan` returns the partitions to read for a request, and `FetchPlan.changed_partitions` selects the results that
the client does not know yet. A session has an id drawn by the broker, and an epoch that both sides count up with each
request; a request with a wrong epoch is rejected, and the client begins a new session with a full request.

A session outlives its connection, so their number is limited (max.incremental.fetch.session.cache.slots). A follower's
session may evict any consumer's. A consumer's session may evict a session that was not used for two minutes, or that is
older than two minutes and smaller. A client without a slot gets full responses and session id 0.

A session may have thousands of partitions, most of them idle. A partition whose records and offsets the client already
has is marked idle (it "rests"), and is not read until it changes, so a request costs only the active partitions.

Source: KIP-227, KIP-516 (topic ids).
"""

from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, PartitionData

NO_SESSION = 0
FIRST_EPOCH = 0
FINAL_EPOCH = -1
EVICTABLE_AFTER_MS = 120_000
MAX_PARTITIONS = 100_000  # in one session; a request for more gets full responses
INT_MAX = 2**31 - 1
NEVER_SENT = -1

Key = tuple[str | UUID, int]  # topic name or id, partition


class IdleState(Protocol):
    """Marks one partition as idle in one fetch session, so that fetches skip it."""

    def end(self) -> None:
        """End the idle state, so that the partition is read again. Calls `FetchSession.wake`."""
        ...


@dataclass(slots=True, eq=False)
class SessionPartition:
    """A partition in a fetch session, with the high watermark and log start offset last sent to the client.

    is_client_current  whether the client is known to have these offsets. A follower that lists the partition again may
                       have ignored the last response, because its fetch offset changed in the meantime
    idle_state         None unless the partition is idle
    """

    topic: str
    topic_id: UUID
    want: FetchPartition
    hw: int = NEVER_SENT
    log_start_offset: int = NEVER_SENT
    is_client_current: bool = False
    idle_state: IdleState | None = None

    def needs_update(self, hw: int, log_start_offset: int) -> bool:
        """Return whether the high watermark or log start offset has advanced past what the follower was last sent."""
        return self.hw != NEVER_SENT and (self.hw < hw or self.log_start_offset < log_start_offset)

    def is_new(self, result: PartitionData) -> bool:
        """Return whether a partition's fetch result has anything that the client does not know."""
        return bool(
            result.records
            or not self.is_client_current
            or result.error_code
            or result.high_watermark != self.hw
            or result.log_start_offset != self.log_start_offset
            or result.preferred_read_replica != -1
            or result.diverging_epoch.epoch != -1
        )

    def record_response(self, result: PartitionData) -> None:
        """Remember the offsets in a partition's fetch result, which is being sent to the client."""
        # A result after an error is new even if it is the same as before the error; a follower whose log diverges
        # truncates it, and ignores everything else in that response.
        is_ignored = result.error_code or result.diverging_epoch.end_offset >= 0
        self.hw = NEVER_SENT if is_ignored else result.high_watermark
        self.log_start_offset = result.log_start_offset
        self.is_client_current = True


@dataclass(slots=True, eq=False)
class FetchSession:
    """A fetch session (KIP-227): the partitions that a client fetches repeatedly, so that requests list only changes.

    awake          the partitions that each fetch reads, in rotation; the other partitions are idle and skipped
    wake_count     how many times an idle partition has become active again
    polls          the session's waiting Fetch requests, which are notified when a partition becomes active
    conditions     what the last request's results depended on, besides its partitions
    is_authorized  whether the client may read all partitions under these conditions; False: ACLs must be checked
    """

    id: int
    by_id: bool
    is_follower: bool
    created_ms: int
    used_ms: int
    epoch: int = FIRST_EPOCH + 1  # of the next request
    partitions: dict[Key, SessionPartition] = field(default_factory=dict)
    awake: dict[SessionPartition, None] = field(init=False)
    wake_count: int = 0
    polls: dict[Any, None] = field(default_factory=dict)
    conditions: Any = None
    is_authorized: bool = False
    broker_epoch: int = -1  # of a follower

    def __post_init__(self) -> None:
        self.awake = dict.fromkeys(self.partitions.values())

    def rest(self, partition: SessionPartition, idle_state: IdleState) -> None:
        """Mark `partition` as idle, so that the session's fetches skip it until `idle_state` ends."""
        del self.awake[partition]
        partition.idle_state = idle_state

    def wake(self, partition: SessionPartition) -> None:
        partition.idle_state = None
        self.awake[partition] = None
        self.wake_count += 1

    def wake_all(self) -> None:
        for partition in self.partitions.values():
            if partition.idle_state is not None:
                partition.idle_state.end()

    def update(self, request: FetchRequest, conditions: object) -> None:
        """Add, update and remove the fetch session's partitions according to an incremental Fetch request."""
        if conditions != self.conditions or request.replica_state.replica_epoch != self.broker_epoch:
            self.conditions = conditions
            self.broker_epoch = request.replica_state.replica_epoch
            self.is_authorized = False
            self.wake_all()
        for topic in request.topics:
            name = topic.topic_id if self.by_id else topic.topic
            for want in topic.partitions:
                partition = self.partitions.get((name, want.partition))
                if partition is None:
                    partition = SessionPartition(topic.topic, topic.topic_id, want)
                    self.partitions[name, want.partition] = partition
                    self.awake[partition] = None
                    self.is_authorized = False
                elif partition.idle_state is not None:
                    partition.idle_state.end()
                partition.want = want
                if self.is_follower:
                    partition.is_client_current = False
        for forgotten in request.forgotten_topics_data:
            for index in forgotten.partitions:
                self._forget((forgotten.topic_id if self.by_id else forgotten.topic, index))

    def _forget(self, key: Key) -> None:
        partition = self.partitions.pop(key, None)
        if partition is not None:
            if partition.idle_state is not None:
                partition.idle_state.end()
            del self.awake[partition]

    def close(self) -> None:
        """End the session. A request that still waits gets its response, but marks no partition as idle."""
        self.epoch = FINAL_EPOCH
        self.wake_all()


@dataclass(slots=True)
class FetchPlan:
    """The partitions to read for one request, in order, and its session.

    session     None: respond with session id 0
    next_epoch  the session's epoch for as long as this request is its latest
    rejected    partitions that the client may not read; each response says so
    """

    partitions: Sequence[SessionPartition]
    session: FetchSession | None
    full: bool
    next_epoch: int = FINAL_EPOCH
    rejected: Sequence[SessionPartition] = ()

    @property
    def session_id(self) -> int:
        return NO_SESSION if self.session is None else self.session.id

    @property
    def polls(self) -> dict[Any, None]:
        """The waiting requests of this session."""
        return {} if self.session is None else self.session.polls

    @property
    def resting_session(self) -> FetchSession | None:
        """Return the fetch session if this is its latest incremental Fetch, otherwise None.

        Only such a request may skip idle partitions and pick up partitions that become active. A full fetch must report
        all partitions, and a superseded fetch is not authorized for the partitions of the later request.
        """
        session = self.session
        return session if session is not None and not self.full and session.epoch == self.next_epoch else None

    @property
    def wake_count(self) -> int:
        return 0 if self.session is None else self.session.wake_count

    @property
    def is_empty(self) -> bool:
        """Return whether the Fetch has no partitions at all: none to read now, and none idle in its session."""
        session = self.session
        return not self.partitions and (session is None or len(session.awake) == len(session.partitions))

    def without(self, topics: Container[str | UUID], *, by_id: bool) -> FetchPlan:
        """Return a copy of the plan in which the partitions of these topics are rejected as unauthorized."""
        allowed = list[SessionPartition]()
        rejected = list[SessionPartition]()
        for partition in self.partitions:
            (rejected if (partition.topic_id if by_id else partition.topic) in topics else allowed).append(partition)
        return FetchPlan(allowed, self.session, self.full, self.next_epoch, rejected)

    def after_wait(self) -> FetchPlan:
        """Return the plan for rereading a delayed Fetch, including idle partitions that have since become active."""
        session = self.resting_session
        if session is None:
            return self
        rejected = set(self.rejected)
        partitions = tuple([partition for partition in session.awake if partition not in rejected])
        return FetchPlan(partitions, session, self.full, self.next_epoch, self.rejected)

    def changed_partitions(
        self, fetched: Sequence[PartitionData | None]
    ) -> Sequence[tuple[SessionPartition, PartitionData]]:
        """Select the fetch results that the client must get.

        `fetched` is parallel to `partitions`; None means unchanged.

        Partitions that returned records move behind the others, so that each gets its turn when responses are full.
        """
        results = [
            (partition, result)
            for partition, result in zip(self.partitions, fetched, strict=True)
            if result is not None and (self.full or partition.is_new(result))
        ]
        results += [(partition, _rejection(partition)) for partition in self.rejected]
        if self.session is not None:
            awake = self.session.awake
            for partition, result in results:
                partition.record_response(result)
                if result.records and partition in awake:
                    awake[partition] = awake.pop(partition)
        return results


class FetchSessions:
    def __init__(self, slots: int) -> None:
        self._slots = slots
        self._sessions: dict[int, FetchSession] = {}  # least recently used first
        self.evicted = 0  # the number of sessions evicted to make room

    def __len__(self) -> int:
        return len(self._sessions)

    def plan(
        self,
        request: FetchRequest,
        *,
        by_id: bool,
        is_follower: bool,
        now_ms: int,
        draw: Callable[[int], int],
        conditions: object = None,
    ) -> FetchPlan:
        """Create or update the request's fetch session, and return the plan of partitions to read.

        by_id       whether the request identifies topics by id (version 13 and later)
        draw        returns a uniformly random integer in [0, n)
        conditions  whatever else the results depend on; if that has changed, idle partitions are read again
        raises      Rejected: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH, FETCH_SESSION_TOPIC_ID_ERROR
        """
        if request.session_epoch in (FIRST_EPOCH, FINAL_EPOCH):
            self._drop(request.session_id)
            partitions = dict(_requested_partitions(request, by_id))
            session = None
            if (
                request.session_epoch == FIRST_EPOCH
                and partitions
                and self._make_room(len(partitions), is_follower, now_ms)
            ):
                session = FetchSession(self._new_id(draw), by_id, is_follower, now_ms, now_ms, partitions=partitions)
                session.conditions = conditions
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
        session.update(request, conditions)
        del self._sessions[session.id]
        if not session.partitions or len(session.partitions) > MAX_PARTITIONS:
            session.close()
            return FetchPlan(tuple(session.partitions.values()), None, full=True)
        self._advance_epoch(session)
        return FetchPlan(tuple(session.awake), session, full=False, next_epoch=session.epoch)

    def withhold(self, plan: FetchPlan) -> int:
        """Return the session id for a response without partitions.

        An existing session continues; a new one is dropped.
        """
        if plan.full:
            self._drop(plan.session_id)
            return NO_SESSION
        return plan.session_id

    def find(self, id_: int) -> FetchSession | None:
        return self._sessions.get(id_)

    def continue_session(self, session: FetchSession, epoch: int, broker_epoch: int, now_ms: int) -> bool:
        """Advance the session epoch for a follower's request that changes no partitions.

        Return False, having changed nothing, if `plan` must process the request instead.
        """
        is_known = self._sessions.get(session.id) is session
        if not is_known or session.epoch != epoch or session.broker_epoch != broker_epoch:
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
            session.close()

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


def _requested_partitions(request: FetchRequest, by_id: bool) -> Iterator[tuple[Key, SessionPartition]]:
    for topic in request.topics:
        name = topic.topic_id if by_id else topic.topic
        for want in topic.partitions:
            yield (name, want.partition), SessionPartition(topic.topic, topic.topic_id, want)


def _rejection(partition: SessionPartition) -> PartitionData:
    code = ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return PartitionData(partition.want.partition, code, -1, records=b"")
