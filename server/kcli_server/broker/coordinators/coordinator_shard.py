"""CoordinatorShard: any coordinator's state and requests for one partition of its topic that this broker leads.

    response = await broker.group_coordinator.shard_for("my-group").decide(lambda core, now: core.heartbeat(request,
    now))

`decide` lets the core decide, appends the resulting records as one batch, replays them into the core, and returns the
response once everything that the decision may have read is committed. A shard lasts while this broker leads its
partition in one leader epoch, which is the coordinator's epoch. It is loaded from the log (`shard_loading`), serves,
and is closed; then all waiting requests are rejected. If records are never committed, the core is dropped with its
shard, so nothing has to be undone.

`group_coordinator`, `txn_coordinator` and `share_coordinator` have the cores and the requests of each coordinator.

Errors are those that Kafka's clients expect of a coordinator: NOT_COORDINATOR (this broker does not lead the
partition), COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE (too few replicas, or too slow ones),
UNKNOWN_SERVER_ERROR (a record is larger than the topic allows). Source: KIP-848 (the coordinator runtime); KIP-98
(transactional offsets).
"""

import asyncio
import logging
from collections import deque
from collections.abc import Awaitable, Callable, Hashable, Sequence
from contextlib import suppress
from enum import Enum
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, build, control
from kcli_protocol.records.batch import Record
from kcli_protocol.values import value_class
from kcli_server.broker.coordinators.legacy_group_migration import ShardMigration
from kcli_server.broker.coordinators.shard_loading import load
from kcli_server.broker.coordinators.shard_timers import ShardTimers, ShardTurns
from kcli_server.broker.partitions.log_flush import wait_until_flushed
from kcli_server.broker.partitions.partition import Partition
from kcli_server.log.batch_examination import ExamineBatch
from kcli_server.log.partition_log import Appended, AppendOrigin, StorageFailed
from kcli_server.model.coordination import Cancel, Core, Decision, Entry, Now, Producer, Respond, Timer, split_entries
from kcli_server.net.service import AfterWrite
from kcli_server.ports import Clock

logger = logging.getLogger(__name__)

Append = Callable[..., Appended | ExamineBatch]  # Partition.append, or Partition.stage

FREE_PART = 64  # a new segment is begun when less than 1/64 of the present one is free
RETRY_MS = 500  # for timers whose records could not be appended
LOAD_TIMEOUT_MS = 5_000  # how long a request waits for the log to be loaded
RESPONSES_PER_TURN = 50  # responses to parked requests in one turn of the event loop
MAX_PARKED = 100_000  # waiting requests of one shard
# Maps the errors of an append to the errors that a coordinator's clients get.
CLIENT_ERRORS = {
    ErrorCode.NOT_ENOUGH_REPLICAS: ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION: ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.REQUEST_TIMED_OUT: ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_LEADER_OR_FOLLOWER: ErrorCode.NOT_COORDINATOR,
    ErrorCode.KAFKA_STORAGE_ERROR: ErrorCode.NOT_COORDINATOR,
    ErrorCode.MESSAGE_TOO_LARGE: ErrorCode.UNKNOWN_SERVER_ERROR,
    ErrorCode.RECORD_LIST_TOO_LARGE: ErrorCode.UNKNOWN_SERVER_ERROR,
}
TOO_LARGE = (ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE)


@value_class
class CoordinatorConfig:
    """The configs of a coordinator's shards.

    load_bytes         how much to read at a time while loading
    commit_timeout_ms  how long a response waits for replicas before it is COORDINATOR_NOT_AVAILABLE
    codec              the compression of the batches, by Kafka's number
    """

    load_bytes: int
    commit_timeout_ms: int
    codec: int = batch.NONE


class ShardState(Enum):
    """The lifecycle state of a coordinator's shard, which serves one partition of the coordinator's topic.

    REPLAYED means that the log is loaded but groups are still being migrated: only transaction markers are accepted.
    """

    LOADING = "loading"
    REPLAYED = "replayed"
    ACTIVE = "active"
    CLOSED = "closed"


class CoordinatorShard[C: Core]:
    """The state of a coordinator for one partition of its topic, and the writes to that partition.

    core   the coordinator's state machine; used only by decisions and by replay
    epoch  the leader epoch of the partition, which is the epoch of the coordinator
    """

    def __init__(
        self,
        partition: Partition,
        core: C,
        clock: Clock,
        config: CoordinatorConfig,
        perform: Callable[[CoordinatorShard[C], Any], None],
        turns: ShardTurns,
        migrate: Callable[[], ShardMigration] | None = None,
    ) -> None:
        """Create the shard that serves `partition` with the state machine `core`.

        `perform` carries out the coordinator-specific side effects of committed records. `migrate` creates the
        migration of records that are stored in another partition.
        """
        self.partition = partition
        self.core = core
        self.epoch = partition.leader_epoch
        self.state = ShardState.LOADING
        self._clock = clock
        self._configs = config
        self._perform_own = perform
        self._migrate = migrate
        self._end = partition.leo  # of all records appended or loaded; responses wait until it is committed
        self._waiting: deque[tuple[int, Callable[[Rejected | None], None]]] = deque()  # by offset, ascending
        self._parked: dict[int, asyncio.Future[Any]] = {}
        self._tokens = 0
        self._timers = ShardTimers(clock, turns, self._on_timer)
        self.loading: asyncio.Task[None] | None = None
        self._rolling: asyncio.Task[None] | None = None

    @property
    def index(self) -> int:
        return self.partition.index

    @property
    def max_batch_bytes(self) -> int:
        """The size of the largest batch that the partition accepts."""
        configs = self.partition.log.configs
        return min(configs.max_message_bytes, configs.segment_bytes)

    def now(self) -> Now:
        return Now(self._clock.now_ms(), self._clock.timestamp_ms())

    # requests

    async def decide[R](self, decide: Callable[[C, Now], Decision[R]]) -> R:
        """Call `decide` on the coordinator's state, append the resulting records, and return the response.

        The response is returned once the records are committed.

        Raises Rejected with this module's errors, or if `decide` rejects the request. That rejection also waits for a
        commit, since it may be based on uncommitted state.
        """
        if self.state is not ShardState.ACTIVE:
            await self.wait_until_loaded()
        try:
            decision = decide(self.core, self.now())
        except Rejected:
            await self.wait_until_committed()
            raise
        self._apply(decision)
        await self.wait_until_committed()
        return decision.response

    def apply(self, decide: Callable[[C, Now], Decision[None]]) -> None:
        """Call `decide` on the coordinator's state and append the resulting records, without waiting for their commit.

        Later records are committed after these. See also `wait_until_committed`.

        Raises Rejected, as `decide`.
        """
        self.check_active()
        self._apply(decide(self.core, self.now()))

    def stage[R](self, decide: Callable[[C, Now], Decision[R]]) -> StagedDecision[C, R]:
        """Like `decide`, but buffer the records, to write them with those of requests received at the same time.

        Raises Rejected with this module's errors. If `decide` rejects the request, the returned StagedDecision raises
        that error.
        """
        self.check_active()
        try:
            decision = decide(self.core, self.now())
        except Rejected as error:
            return StagedDecision(self, error)
        self._apply(decision, self.partition.stage)
        return StagedDecision(self, decision.response)

    async def read[R](self, read: Callable[[C], R]) -> R:
        """Call `read` on the coordinator's state, and return its result once that state is committed.

        Raises Rejected like `decide`.
        """
        return await self.decide(lambda core, _: Decision((), read(core)))

    def decide_unawaited(self, decide: Callable[[C, Now], Decision[None]]) -> None:
        """Call `decide` and append its records for background work, logging any rejection.

        Does nothing unless active.
        """
        if self.state is ShardState.ACTIVE:
            try:
                self._apply(decide(self.core, self.now()))
            except Rejected as error:
                logger.info("%s: %s", self.partition, error)

    async def decide_or_park[R](self, decide: Callable[[C, Now, int], Decision[R | None]]) -> R:
        """Run a decision like `decide`, for a request that may have to wait for other group members.

        Such a decision returns None, and a later decision supplies the response with an `Respond` effect for its token.
        """
        await self.wait_until_loaded()
        if len(self._parked) >= MAX_PARKED:
            raise Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        self._tokens += 1
        token = self._tokens
        future = self._parked[token] = asyncio.get_running_loop().create_future()
        try:
            response = await self.decide(lambda core, now: decide(core, now, token))
            if response is None:
                response = await future
        finally:
            self._parked.pop(token, None)
            if future.done() and not future.cancelled():
                future.exception()  # mark the exception as seen if the decision itself was rejected
        return response

    async def end_transaction(self, producer: Producer, coordinator_epoch: int, *, commit: bool) -> None:
        """Append a transaction's marker, apply or drop its records in the core, and wait until that is committed.

        Raises Rejected: INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED, NOT_ENOUGH_REPLICAS, as `check_active`.
        """
        if self.state is not ShardState.REPLAYED:
            self.check_active()
        marker = control.batch_of(
            [control.EndTxn(commit, coordinator_epoch)],
            timestamp_ms=self._clock.timestamp_ms(),
            producer_id=producer.id,
            producer_epoch=producer.epoch,
            transactional=True,
        )
        self._append(marker, self.partition.append)
        self.core.on_transaction_end(producer.id, commit)
        await self.wait_until_committed()

    async def wait_until_loaded(self) -> None:
        """Wait briefly for the shard's log to load, as loading is usually quick and not all clients retry.

        Raises Rejected, as `check_active`.
        """
        if self.state in (ShardState.LOADING, ShardState.REPLAYED) and self.loading is not None:
            await asyncio.wait([self.loading], timeout=LOAD_TIMEOUT_MS / 1000)
        self.check_active()

    def check_active(self) -> None:
        """Check that the shard is loaded and not closed.

        Raises Rejected: NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
        """
        if self.state is ShardState.CLOSED:
            raise Rejected(ErrorCode.NOT_COORDINATOR)
        if self.state is not ShardState.ACTIVE:
            raise Rejected(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)

    # results of decisions

    def _apply(self, decision: Decision[Any], append: Append | None = None) -> None:
        """Append a decision's records to the log, apply them to the coordinator's state, and perform its side effects.

        Raises Rejected if the records cannot be appended.
        """
        append = append or self.partition.append
        try:
            if not decision.is_atomic:
                for entries in split_entries(decision.records, self.max_batch_bytes - batch.HEADER_SIZE):
                    self._write(entries, decision.producer, append)
            elif decision.records:
                self._write(decision.records, decision.producer, append)
        except Rejected as error:
            self._perform(decision.effects, error)
            raise
        self._perform(decision.effects, None)

    def _write(self, entries: Sequence[Entry], producer: Producer | None, append: Append) -> None:
        timestamp_ms = self._clock.timestamp_ms()
        records = [Record(0, timestamp_ms, key, value) for key, value in entries]
        producer_id, epoch = producer or (batch.NO_PRODUCER_ID, -1)
        data = build.build(
            records,
            codec=self._configs.codec,
            producer_id=producer_id,
            producer_epoch=epoch,
            transactional=producer is not None,
        )
        base_offset = self._append(data, append)
        for index, entry in enumerate(entries):
            self.core.replay(entry, base_offset + index, producer_id)

    def _append(self, data: bytes, append: Append) -> int:
        """Append a record batch to the coordinator's partition, and return its base offset. Raises Rejected."""
        try:
            appended = append(data, all_replicas=True, origin=AppendOrigin.COORDINATOR)
        except Rejected as error:
            if self.partition.log.failed:
                self.close()
            if error.code in TOO_LARGE:
                logger.error("%s: the records of a request are too large for one batch: %s", self.partition, error)
            raise Rejected(CLIENT_ERRORS.get(error.code, error.code), error.message) from error
        assert isinstance(appended, Appended), "only batches of clients are examined"
        self._end = appended.last_offset + 1
        if self._rolling is None and self._nearly_full():
            self._rolling = asyncio.get_running_loop().create_task(self._roll())
        return appended.base_offset

    def _nearly_full(self) -> bool:
        log = self.partition.log
        return log.roll_needs_sync(log.configs.segment_bytes // FREE_PART)

    async def _roll(self) -> None:
        """Roll the log slightly early, once the active segment is flushed, so no request must wait for the flush."""
        try:
            log = self.partition.log
            await wait_until_flushed(log)
            if self.state is not ShardState.CLOSED and not log.failed and self._nearly_full():
                with suppress(StorageFailed):  # the partition reports it
                    log.roll(self._clock.timestamp_ms())
        finally:
            self._rolling = None

    def _perform(self, effects: Sequence[Any], rejected: Rejected | None) -> None:
        after_commit = []
        for effect in effects:
            match effect:
                case Timer(key, at_ms, stay):
                    self._timers.set(key, at_ms, stay=stay)
                case Cancel(key, if_recorded):
                    if rejected is None or not if_recorded:
                        self._timers.cancel(key)
                case _:
                    after_commit.append(effect)
        if not after_commit:
            return
        if rejected is not None:
            self._deliver(after_commit, rejected)
        elif self.partition.hw >= self._end:
            self._deliver(after_commit, None)
        else:
            self._call_when_committed(lambda error: self._deliver(after_commit, error))

    def _deliver(self, effects: Sequence[Any], rejected: Rejected | None) -> None:
        responses = []
        for effect in effects:
            if isinstance(effect, Respond):
                responses.append(effect)
            elif rejected is None:
                self._perform_own(self, effect)
        self._respond_to_parked(responses, 0, rejected)

    def _respond_to_parked(self, effects: Sequence[Respond], start: int, rejected: Rejected | None) -> None:
        """Complete the parked requests from index `start` on, a few per loop turn.

        The work is spread out because a rebalance releases all members at once.
        """
        stop = start + RESPONSES_PER_TURN
        for effect in effects[start:stop]:
            future = self._parked.get(effect.token)
            if future is None or future.done():
                continue  # its client has disconnected, or this shard is closed
            if rejected is None:
                future.set_result(effect.response)
            else:
                future.set_exception(Rejected(rejected.code, rejected.message))
        if stop < len(effects):
            asyncio.get_running_loop().call_soon(self._respond_to_parked, effects, stop, rejected)

    def _on_timer(self, key: Hashable) -> None:
        try:
            self._apply(self.core.on_timer(key, self.now()))
        except Rejected as error:
            if self.state is ShardState.ACTIVE:
                logger.info("%s: the timer %s will be retried: %s", self.partition, key, error)
                self._timers.set(key, self._clock.now_ms() + RETRY_MS)
        except Exception as e:
            logger.error("%s: the timer %s failed", self.partition, key, exc_info=e)

    # waiting for the high watermark

    def all_committed(self) -> bool:
        """Whether everything appended so far is committed. Raises Rejected(NOT_COORDINATOR): the shard is closed."""
        if self.partition.log.failed:
            self.close()
        if self.state is ShardState.CLOSED:
            raise Rejected(ErrorCode.NOT_COORDINATOR)
        return self.partition.hw >= self._end

    async def wait_until_committed(self) -> None:
        """Wait until everything appended so far is committed.

        Raises Rejected: as `all_committed`; COORDINATOR_NOT_AVAILABLE: the replicas are too slow.
        """
        if self.all_committed():
            return
        loop = asyncio.get_running_loop()
        future: asyncio.Future[None] = loop.create_future()

        def finish(error: Rejected | None) -> None:
            if not future.done():
                future.set_exception(error) if error is not None else future.set_result(None)

        self._call_when_committed(finish)
        timeout = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
        timer = loop.call_later(self._configs.commit_timeout_ms / 1000, finish, timeout)
        try:
            await future
        finally:
            timer.cancel()

    def _call_when_committed(self, callback: Callable[[Rejected | None], None]) -> None:
        """Call `callback` when everything appended so far is committed, or with an error when this shard closes."""
        if not self._waiting or self._waiting[-1][0] < self._end:
            self.partition.high_watermark_waiters.wait(self._end, self._on_commit)
        self._waiting.append((self._end, callback))

    def _on_commit(self) -> None:
        waiting = self._waiting
        hw = self.partition.hw
        while waiting and waiting[0][0] <= hw:
            waiting.popleft()[1](None)
        if waiting and self.partition.log.failed:
            self.close()

    # start and end

    def start(self) -> None:
        self.loading = asyncio.get_running_loop().create_task(self._load())

    async def _load(self) -> None:
        try:
            migration = None if self._migrate is None else self._migrate()
            is_relevant = None if migration is None else migration.is_own_record
            count = await load(self.partition, self.core, self._configs.load_bytes, self._clock, is_relevant)
            self.state = ShardState.REPLAYED
            self._end = self.partition.leo
            if migration is not None:
                await migration.run(self._add_migrated)
        except Exception as e:
            logger.error("%s cannot be loaded: %s", self.partition, e, exc_info=None if isinstance(e, Rejected) else e)
            self.close()
            return
        logger.debug("%s: %d records loaded in epoch %d", self.partition, count, self.epoch)
        self.state = ShardState.ACTIVE
        try:
            self._apply(self.core.on_loaded(self.now()))
        except Rejected as error:
            logger.info("%s: %s", self.partition, error)

    def _add_migrated(self, records: Sequence[Record], persist: bool) -> None:
        """Replay group records migrated from another partition; with `persist`, also append them to this log.

        Raises Rejected if that is not possible.
        """
        base_offset = -len(records)  # older than all records of this log
        if persist:
            base_offset = self._append(build.build(records, codec=self._configs.codec), self.partition.append)
        for offset, record in enumerate(records, base_offset):
            assert record.key is not None
            self.core.replay(Entry(record.key, record.value), offset, batch.NO_PRODUCER_ID)

    def close(self) -> None:
        """Close the shard and reject all waiting requests, as this broker no longer leads the partition."""
        if self.state is ShardState.CLOSED:
            return
        self.state = ShardState.CLOSED
        if self.loading is not None:
            self.loading.cancel()
            self.loading = None  # a cancelled task keeps its frames, and so this shard
        self._timers.close()
        error = Rejected(ErrorCode.NOT_COORDINATOR)
        waiting = self._waiting
        self._waiting = deque()
        for _, callback in waiting:
            callback(error)
        for future in self._parked.values():
            if not future.done():
                future.set_exception(Rejected(ErrorCode.NOT_COORDINATOR))


class StagedDecision[C: Core, R](AfterWrite[R | Awaitable[R]]):
    """A coordinator's pending response (or error), which is delivered once its records are written and replicated."""

    __slots__ = ("response", "shard")

    def __init__(self, shard: CoordinatorShard[C], response: R | Rejected) -> None:
        self.shard = shard
        self.response = response

    def settle(self) -> R | Awaitable[R]:
        return self._result() if self.shard.all_committed() else self._wait_for_result()

    async def _wait_for_result(self) -> R:
        await self.shard.wait_until_committed()
        return self._result()

    def _result(self) -> R:
        if isinstance(self.response, Rejected):
            raise self.response
        return self.response
