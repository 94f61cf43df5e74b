"""Chooses the logs to compact: the dirtiest first, as many in parallel as log.cleaner.threads allows.

The offset where a round ended is kept in the directory's cleaner-offset-checkpoint.

A round begins only once the checkpointed recovery point has passed its segments. So recovery never meets the gaps that
it leaves, which it would take for lost records if cleanup.policy had changed meanwhile.

A log is not compacted while it moves to another directory: the copy might get a record, but miss its tombstone or abort
marker. A requested round runs even then, but keeps all of these.
"""

import logging
from collections.abc import Callable, Iterable
from functools import partial
from typing import NamedTuple

from kcli_protocol.errors import Rejected
from kcli_server.log import dirty_ratio
from kcli_server.log.compaction_round import CompactionRound, RoundLimits
from kcli_server.log.log_dir import LogDir
from kcli_server.log.log_owner import StorageFailed
from kcli_server.log.partition_log import PartitionLog
from kcli_server.ports import Rng, WorkerDied, Workers

logger = logging.getLogger(__name__)
IDLE_MS = 30_000  # before idle worker processes are stopped: starting one takes as long as compacting a small log
NEVER = float("inf")
RETRY_MS = 60_000  # before retrying a log whose worker process died, possibly for lack of memory


class CleanerLimits(NamedTuple):
    """The log.cleaner.* configs, which limit all concurrent compaction rounds together."""

    threads: int = 1
    buffer_bytes: int = 128 << 20
    bytes_per_second: float = float("inf")
    backoff_ms: int = 15_000

    @property
    def share(self) -> RoundLimits:
        return RoundLimits(self.buffer_bytes // self.threads, self.bytes_per_second / self.threads)


DEFAULT = CleanerLimits()


class LogCleaner:
    def __init__(
        self,
        logs: Callable[[], Iterable[PartitionLog]],
        dir_of: Callable[[PartitionLog], LogDir],
        workers: Workers,
        rng: Rng,
        times: Callable[[], tuple[int, int]],
        is_moving: Callable[[PartitionLog], bool] = lambda log: False,
    ) -> None:
        """Create an idle log cleaner. `times` returns the monotonic time and the wall clock time, in ms."""
        self._logs = logs
        self._dir_of = dir_of
        self._workers = workers
        self._rng = rng
        self._times = times
        self._is_moving = is_moving
        self._limits = DEFAULT
        self._rounds: dict[PartitionLog, CompactionRound] = {}
        # The dirty logs found by the last full check, the dirtiest last; and the logs whose configs changed.
        self._waiting: list[PartitionLog] = []
        self._reconfigured: list[PartitionLog] = []
        # The logs passed to `request_round`, in request order.
        self._requested: dict[PartitionLog, None] = {}
        self._next_check_ms = self._stop_workers_at_ms = 0
        self._is_starting = False
        self._retry_at_ms: dict[PartitionLog, float] = {}  # logs whose last round failed or was abandoned
        self._checked_ms = times()[0]
        self.dirtiest = 0.0  # the largest share of dirty bytes at the last check of all logs

    @property
    def ms_since_check(self) -> int:
        """Return the milliseconds since the log cleaner last scanned all logs for their dirty ratio.

        The next scan is delayed until the running compactions have ended.
        """
        return self._times()[0] - self._checked_ms

    def has_given_up(self, log: PartitionLog) -> bool:
        """Return whether compaction of a log has failed permanently. The reason is in the server log."""
        return self._retry_at_ms.get(log) == NEVER

    def check_soon(self, log: PartitionLog) -> None:
        """Check a reconfigured log for compaction as soon as its closed segments are synced.

        This check comes ahead of the next full check.
        """
        if self._limits.threads and "compact" in log.configs.cleanup_policy:
            self._reconfigured.append(log)

    def request_round(self, log: PartitionLog) -> None:
        """Compact a log's closed segments ahead of other logs, regardless of compaction lag and dirty ratio."""
        self._requested[log] = None
        self._begin_rounds()

    def has_round(self, log: PartitionLog) -> bool:
        """Return whether a compaction of this log is running or has been requested."""
        return log in self._rounds or log in self._requested

    def tick(self, limits: CleanerLimits) -> None:
        """Start compaction rounds for logs that are dirty enough. Each round that ends starts the next."""
        self._limits = limits
        for log in [log for log in self._rounds if log.failed]:
            self._rounds.pop(log).stop()
        self._requested = {log: None for log in self._requested if not log.failed}
        reconfigured = self._reconfigured
        self._reconfigured = []
        for log in reconfigured:
            is_synced = log.failed or log.recovery_point >= log.segments.active.base
            (self._waiting if is_synced else self._reconfigured).append(log)
        self._begin_rounds()

    def _begin_rounds(self) -> None:
        if self._is_starting:
            return  # re-entered by a round that ended while it was being started
        self._is_starting = True
        try:
            self._start_until_full()
        finally:
            self._is_starting = False

    def _start_until_full(self) -> None:
        while len(self._rounds) < self._limits.threads:
            now_ms, timestamp_ms = self._times()
            requested_log = self._next_requested_log()
            log = self._next_log(now_ms, timestamp_ms) if requested_log is None else requested_log
            if log is None:
                if not self._rounds and now_ms >= self._stop_workers_at_ms:
                    self._workers.stop_idle_processes()
                return
            self._stop_workers_at_ms = now_ms + IDLE_MS
            try:
                round_ = self._plan_round(log, timestamp_ms, is_requested=log is requested_log)
            except StorageFailed:  # the log's directory is offline now
                continue
            self._rounds[log] = round_
            self._dir_of(log).checkpoint_closed_segments(log, partial(self._begin_round, round_))

    def _plan_round(self, log: PartitionLog, timestamp_ms: int, *, is_requested: bool) -> CompactionRound:
        keeps_expired = self._is_moving(log)

        def may_continue() -> bool:
            return (keeps_expired or not self._is_moving(log)) if is_requested else self._may_compact(log)

        return CompactionRound(
            log,
            self._dir_of(log).cleaned_to(log),
            timestamp_ms,
            self._limits.share,
            self._rng.uuid().hex,
            ignores_lag=is_requested,
            keeps_expired=keeps_expired,
            may_continue=may_continue,
        )

    def _may_compact(self, log: PartitionLog) -> bool:
        return "compact" in log.configs.cleanup_policy and not self._is_moving(log)

    def _begin_round(self, round_: CompactionRound) -> None:
        if self._rounds.get(round_.log) is round_:  # otherwise it was stopped meanwhile
            round_.begin(self._workers, partial(self._on_round_ended, round_))

    def _on_round_ended(self, round_: CompactionRound, error: Exception | None) -> None:
        log = round_.log
        now_ms = self._times()[0]
        del self._rounds[log]
        if error is None:
            if not log.failed and self._dir_of(log).cleaned_to(log) != round_.cleaned_to:
                self._dir_of(log).note_cleaned(log, round_.cleaned_to)
            else:  # the round was abandoned
                self._retry_at_ms[log] = now_ms + self._limits.backoff_ms
        elif isinstance(error, OSError):
            self._dir_of(log).fail(error)
        elif isinstance(error, WorkerDied):
            self._retry_at_ms[log] = now_ms + RETRY_MS
            logger.warning("The worker that compacted the log in %s died; compaction will be retried", log.path)
        else:
            self._retry_at_ms[log] = NEVER
            logger.error(
                "Cannot compact the log in %s: %s",
                log.path,
                error,
                exc_info=None if isinstance(error, Rejected) else error,
            )
        self._begin_rounds()

    def _next_requested_log(self) -> PartitionLog | None:
        for log in self._requested:
            if log not in self._rounds and not dirty_ratio.is_changing(log):
                del self._requested[log]
                return log
        return None

    def _next_log(self, now_ms: int, timestamp_ms: int) -> PartitionLog | None:
        """Return the next log to compact: the dirtiest from the last full check.

        The full check is repeated only once its results run out.

        A full check is expensive, since a node may have thousands of logs.
        """
        while self._waiting:
            log = self._waiting.pop()
            if log not in self._rounds and self._dirtiness(log, now_ms, timestamp_ms):
                return log
        if now_ms < self._next_check_ms:
            return None
        self._checked_ms = now_ms
        self.dirtiest = 0.0
        self._retry_at_ms = {log: when for log, when in self._retry_at_ms.items() if not log.failed}
        shares = {log: self._dirtiness(log, now_ms, timestamp_ms) for log in self._logs() if log not in self._rounds}
        self._waiting = sorted(filter(shares.get, shares), key=shares.__getitem__)
        if not self._waiting:
            self._next_check_ms = now_ms + self._limits.backoff_ms
            return None
        return self._waiting.pop()

    def _dirtiness(self, log: PartitionLog, now_ms: int, timestamp_ms: int) -> float:
        if not self._may_compact(log) or self._retry_at_ms.get(log, 0) > now_ms:
            return 0.0
        ratio, is_due = dirty_ratio.dirty_share(log, self._dir_of(log).cleaned_to(log), timestamp_ms)
        self.dirtiest = max(self.dirtiest, ratio)
        return ratio if is_due else 0.0

    def stop(self) -> None:
        """Abort the compaction rounds in progress."""
        for round_ in self._rounds.values():
            round_.stop()
        self._rounds.clear()
        self._waiting.clear()
        self._reconfigured.clear()
        self._requested.clear()
