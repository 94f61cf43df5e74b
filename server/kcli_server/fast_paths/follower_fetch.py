"""The Fetch fast path for a follower that keeps up, while one partition of its session is written to.

Under load each of its fetches changes only the offset. This skips decoding the request, planning what to read, the
handler, a waiting task, and encoding the response. Conditions: all other partitions of the session are idle, the
follower is in sync, fetches the next records in the leader's epoch, and uses a version since Kafka 3.5.

Otherwise `serve` returns None without any effect, and the normal path (`handlers/fetch`) responds.

A follower that has all records waits without a task. When a batch is appended, the fetch response is sent at once,
before the producer's response is built, because producers wait for the followers. Batches appended meanwhile wait for
the next fetch.
"""

import asyncio
from collections.abc import Callable
from contextvars import Context
from typing import Any

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.fetch import FetchRequest
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.purgatory import WatchedPartition
from kcli_server.broker.request_metrics import FETCH_FOLLOWER
from kcli_server.broker.requests.fetch_reader import FOLLOWER_AT_ONCE_BYTES, RESPONSE_BYTES, WATERMARK_DELAY_MS
from kcli_server.fast_paths.fetch_response_template import FetchResponseTemplate
from kcli_server.net.service import AfterWrite, Bytes, Settled
from kcli_server.replication.fetch_sessions import FetchSession, SessionPartition
from kcli_server.replication.partition_leader import PartitionLeader

TIMER_TOLERANCE_S = 0.0005  # a timer may fire this much too early


class FollowerFetch:
    """Serves a follower's repeated fetches of one partition.

    It is also the `FetchWaiter` of its one pending response.
    """

    follows = True

    def __init__(
        self,
        broker: Broker,
        version: int,
        request: FetchRequest,
        partition: Partition,
        leader: PartitionLeader,
        session: FetchSession,
        tracked: SessionPartition,
    ) -> None:
        self._broker = broker
        self._partition = partition
        self._leader = leader
        self._session = session
        self._tracked = tracked
        self._follower = NodeId(request.replica_state.replica_id), request.replica_state.replica_epoch
        self._template = FetchResponseTemplate(version, session.id, tracked.topic_id, partition.index)
        configured = broker.config.number("fetch.max.bytes")
        self._limit = min(request.max_bytes, configured, RESPONSE_BYTES, tracked.want.partition_max_bytes)
        self._wait_ms = request.max_wait_ms
        self._clock = broker.clock
        self._served = broker.request_metrics.of_api(FETCH_FOLLOWER, version)
        self._loop = asyncio.get_running_loop()
        self._waiting: WaitingResponse | None = None  # the waiting response
        self._sources: list[WatchedPartition] = []  # further partitions that it waits for
        self._due = self._timer_due = 0.0
        self._timer: asyncio.TimerHandle | None = None  # reused for many waits, because most of them end early

    @staticmethod
    def of(broker: Broker, version: int, request: FetchRequest) -> FollowerFetch | None:
        """Create the fast path for repetitions of this single-partition Fetch, or return None if it is not eligible."""
        session = broker.fetch_sessions.find(request.session_id)
        follows = request.replica_state.replica_id >= 0 and session is not None and session.is_follower
        if session is None or not follows or request.min_bytes > 1:
            return None
        topic = request.topics[0]
        requested = topic.partitions[0]
        tracked = session.partitions.get((topic.topic_id, requested.partition))
        try:
            partition = broker.partition(topic.topic_id, requested.partition)
        except Rejected:
            return None
        leader = partition.leader
        if (
            tracked is None
            or leader is None
            or not leader.epoch == requested.current_leader_epoch == requested.last_fetched_epoch
        ):
            return None
        return FollowerFetch(broker, version, request, partition, leader, session, tracked)

    @property
    def closed(self) -> bool:
        """Whether this fast path is no longer usable, because the partition's leadership has changed."""
        return self._partition.leader is not self._leader

    def serve(self, correlation_id: int, epoch: int, offset: int) -> Bytes | WaitingResponse | None:
        """Serve a follower's Fetch at `offset`, or return None if the regular Fetch handler must serve it.

        The fetch offset also confirms that the follower has all earlier records.
        """
        partition = self._partition
        leader = self._leader
        session = self._session
        tracked = self._tracked
        replica, broker_epoch = self._follower
        log = partition.log
        if (
            partition.leader is not leader
            or self._waiting is not None
            or log.failed
            or log.epochs.latest != leader.epoch
            or not log.log_start_offset <= offset <= leader.leo
            or replica not in leader.isr  # so no throttle limits it, and it need not join the ISR
            or not leader.is_current_replica(replica, broker_epoch)
            or len(session.awake) != 1
            or tracked not in session.awake
            or not self._broker.fetch_sessions.continue_session(
                session, epoch, broker_epoch, self._broker.clock.now_ms()
            )
        ):
            return None
        requested = tracked.want
        requested.fetch_offset = offset
        tracked.is_client_current = False
        partition.follower_fetched(replica, offset, requested.log_start_offset, broker_epoch)
        if offset < leader.leo:
            began_ms = self._clock.now_ms()
            response = self.deliver(correlation_id)
            self._served.count_requests(1, self._clock.now_ms() - began_ms, 0)
            return response
        lags = tracked.needs_update(leader.hw, log.log_start_offset)
        return self._wait(correlation_id, min(self._wait_ms, WATERMARK_DELAY_MS) if lags else self._wait_ms)

    def deliver(self, correlation_id: int) -> Bytes:
        """Build the Fetch response with the records that can be read now."""
        partition = self._partition
        tracked = self._tracked
        if self.closed:
            return self._template.nothing(correlation_id)
        try:
            offset = tracked.want.fetch_offset
            end = partition.leo
            records = partition.find(offset, self._limit, end, at_once=FOLLOWER_AT_ONCE_BYTES).data
        except Rejected:  # the next request takes the normal path, and gets the error
            return self._template.nothing(correlation_id)
        hw = partition.hw
        log_start = partition.log_start_offset
        tracked.hw = hw
        tracked.log_start_offset = log_start
        tracked.is_client_current = True
        partition.metrics.fetches += 1
        partition.metrics.replicated_out += len(records)
        return self._template.frame(correlation_id, hw, partition.lso, log_start, records)

    # waiting

    def _wait(self, correlation_id: int, wait_ms: int) -> WaitingResponse:
        self._waiting = waiting = WaitingResponse(loop=self._loop)
        waiting.correlation_id = correlation_id
        waiting.began_ms = self._clock.now_ms()
        self._partition.polls[self] = self._session.polls[self] = None
        self._due = self._loop.time() + wait_ms / 1000
        if self._timer is None or self._timer_due > self._due:
            self._set_timer()
        return waiting

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer_due = self._due
        self._timer = self._loop.call_at(self._due, self._time_out)

    def _time_out(self) -> None:
        self._timer = None
        if self._waiting is not None:
            if self._due - self._loop.time() > TIMER_TOLERANCE_S:
                self._set_timer()
            else:
                self.wake()

    def watch_also(self, source: WatchedPartition) -> None:
        self._sources.append(source)
        source.polls[self] = None

    def data_added(self, size: int) -> None:
        self.wake()

    def wake(self) -> None:
        waiting = self._waiting
        self._waiting = None
        if waiting is not None:
            self._partition.polls.pop(self, None)
            self._session.polls.pop(self, None)
            while self._sources:
                self._sources.pop().polls.pop(self, None)
            if not waiting.done():
                self._served.count_requests(1, 0, self._clock.now_ms() - waiting.began_ms)
                waiting.set_result(self.deliver(waiting.correlation_id))


class WaitingResponse(asyncio.Future[Bytes], AfterWrite[Settled]):
    """A future for the Fetch response to a follower that has caught up and is waiting for new records.

    Unlike a normal Future, it runs its callback immediately instead of in the next event loop iteration.
    """

    correlation_id: int
    began_ms: int
    _callback: Callable[[WaitingResponse], object] | None = None

    def add_done_callback(self, fn: Callable[[Any], object], /, *, context: Context | None = None) -> None:
        if context is not None or self._callback is not None or self.done():
            super().add_done_callback(fn, context=context)
        else:
            self._callback = fn

    def set_result(self, result: Bytes, /) -> None:
        super().set_result(result)
        callback = self._callback
        self._callback = None
        if callback is not None:
            try:
                callback(self)
            except Exception as e:  # not an error of the caller that set the result
                self.get_loop().call_exception_handler({"message": "a response could not be sent", "exception": e})

    def settle(self) -> Settled:
        return self
