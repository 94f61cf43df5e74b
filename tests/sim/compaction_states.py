"""Crashes during compaction: every key keeps its latest value.

As in crash_states.py, a seed is one sequence of operations on a log; here a few keys are written many times, with
tombstones, and compacted. The worker advances a few steps at a time, or dies; its results and syncs arrive late.
Meanwhile the log is appended to and truncated, retention and deletions remove its oldest records, and offsets are
looked up by time. Its cleanup.policy changes, it moves between two directories, and an operator removes its indexes.
Odd seeds have transactions instead of truncations.

A recovered log must hold only records that were written, at their offsets. A reader of committed records must get the
same latest value for every key as from the records that were written between its start and end offsets. No record may
disappear while it is younger than min.compaction.lag.ms, or while compaction is turned off.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from random import Random

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.log.log_cleaner import CleanerLimits
from kcli_server.log.log_manager import LogManager, LogManagerConfig
from kcli_server.log.log_reader import first_since
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import SYNCS, ProcessJob, ThreadJob, WorkerDied
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.support.server_parts.log_dirs import ID_ONE, ID_TWO, ONE, TOPIC, TWO, formatted
from tests.support.server_parts.logs import ABORT, COMMIT, CountingRng, FixedClock, marker, stored_records

IDEMPOTENT_PRODUCER = 7
TRANSACTIONAL_PRODUCERS = 8, 9


class ManualWorkers(InlineWorkers):
    """Workers that run their jobs only when the test says so, once `is_manual` is set."""

    def __init__(self, disk: MemoryDisk) -> None:
        super().__init__(disk)
        self.is_manual = False
        self._jobs: list[ThreadJob] = []
        self._steps: Iterator[object] | None = None

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        if self.is_manual:
            self._jobs.append(job)
        else:
            super().run_in_thread(job)

    def start_in_process(
        self,
        job: ProcessJob,
        bytes_per_second: float,
        on_result: Callable[[object], None],
        on_end: Callable[[Exception | None], None],
    ) -> Callable[[], None]:
        if not self.is_manual:
            return super().start_in_process(job, bytes_per_second, on_result, on_end)
        self._steps, self._on_result, self._on_end = job.steps(self._disk), on_result, on_end
        return self._stop

    def _stop(self) -> None:
        self._steps = None

    def advance(self, rng: Random, death_probability: float = 0.03) -> None:
        if self._jobs and rng.random() < 0.4:
            job = self._jobs.pop(0)
            job.run()
            job.finish()
        elif self._steps and rng.random() < death_probability:
            self._stop()
            self._on_end(WorkerDied())
        elif self._steps:
            try:
                result = next((step for step in self._steps if not isinstance(step, int)), None)
            except (OSError, Rejected) as error:
                self._on_end(error)
                return
            if result is not None:
                self._on_result(result)


class KeyedLife:
    def __init__(self, seed: int, images: float) -> None:
        self.seed, self.judged, self._images = seed, 0, images
        self.rng, self.clock = Random(seed), FixedClock()
        self.configs = LogConfig(
            cleanup_policy=frozenset(self.rng.choice([{"compact"}, {"compact", "delete"}])),
            retention_ms=800,
            segment_bytes=self.rng.choice([450, 900]),
            index_interval_bytes=self.rng.choice([0, 200]),
            delete_retention_ms=self.rng.choice([0, 300]),
            min_cleanable_dirty_ratio=0.1,
            file_delete_delay_ms=50,
            min_compaction_lag_ms=self.rng.choice([0, 500]),
        )
        self._compacting_policy = self.configs.cleanup_policy
        self._has_transactions = seed % 2 == 1
        self._transactional: dict[int, int] = {}  # the producer of each transactional record, by offset
        self._markers: dict[int, tuple[int, int]] = {}  # the producer and the kind of each marker, by offset
        self._end_before_move = 0
        self._removable = set[int]()  # while compaction is off: the offsets that it had removed before
        self.written: list[Record] = []
        self.present = set[int]()  # offsets that were present at the last truncation, or appended later
        self._cutting = False
        self.synced = self.started = 0
        self.disk = MemoryDisk(self.clock.timestamp_ms)
        formatted(self.disk, ONE, ID_ONE)
        formatted(self.disk, TWO, ID_TWO)
        self.disk.sync_dir("/")
        self._ids = CountingRng()
        self._dirs, self._workers = self._start(self.disk)
        self._dirs.create_log("t", 0, TOPIC, self.configs)
        self.log.flush()
        self._judging = False
        self.disk.before = self._maybe_crash

    def _start(self, disk: MemoryDisk) -> tuple[LogManager, ManualWorkers]:
        workers = ManualWorkers(disk)
        config = LogManagerConfig(retention_check_ms=300)
        dirs = LogManager(disk, self.clock, self._ids, [ONE, TWO], config=config, workers=workers)
        dirs.claim(1)
        dirs.load(lambda topic: self.configs)
        if dirs.get("t", 0) is None and dirs.future_logs.get("t", 0) is not None:
            dirs.future_logs.adopt("t", 0)
        workers.is_manual = True
        return dirs, workers

    @property
    def log(self) -> PartitionLog:
        log = self._dirs.get("t", 0)
        assert log is not None
        return log

    @property
    def _is_compacted(self) -> bool:
        return "compact" in self.configs.cleanup_policy

    def step(self) -> None:
        self.clock.ms += self.rng.randrange(60)
        weights = {
            self._append: 40,
            self._compact: 40,
            self._end_transaction: 15 if self._has_transactions else 0,
            self._truncate: 0 if self._has_transactions else 2,
            self.log.flush: 3,
            self._delete_records: 1,
            self._look_up: 2,
            self._dirs.tick: 3,
            self._change_policy: 2 if self._is_compacted else 15,
            self._move: 3,
            self._restart: 4,
        }
        self.rng.choices(list(weights), list(weights.values()))[0]()
        assert all(directory.offline is None for directory in self._dirs.dirs), self.seed
        assert not self._dirs.cleaner.has_given_up(self.log), self.seed
        self.synced = self.log.recovery_point

    def _append(self) -> None:
        rng = self.rng
        records = [
            Record(
                0,
                self.clock.timestamp_ms(),
                b"k%d" % rng.randrange(12),
                None if rng.random() < 0.2 else rng.randbytes(rng.randrange(60)),
            )
            for _ in range(rng.randrange(1, 5))
        ]
        codec = rng.choice([batch.NONE, batch.GZIP])
        data = build.build(records, codec=codec)
        base = self.log.leo
        if rng.random() < 0.5:
            producer = rng.choice(TRANSACTIONAL_PRODUCERS) if self._has_transactions else IDEMPOTENT_PRODUCER
            sequences = {entry.producer_id: entry.last_sequence for entry in self.log.producers.snapshot_entries()}
            data = build.build(
                records,
                codec=codec,
                producer_id=producer,
                producer_epoch=0,
                base_sequence=sequences.get(producer, -1) + 1,
                transactional=self._has_transactions,
            )
            if self._has_transactions:
                self._transactional |= dict.fromkeys(range(base, base + len(records)), producer)
        self.written += [record._replace(offset=base + n) for n, record in enumerate(records)]
        self.present.update(range(base, base + len(records)))
        self.log.append(data, 0, self.clock.timestamp_ms())
        self.log.hw = self.log.leo

    def _end_transaction(self) -> None:
        log = self.log
        producer, kind = self.rng.choice(TRANSACTIONAL_PRODUCERS), self.rng.choice([ABORT, COMMIT])
        data = marker(producer, kind, at=self.clock.timestamp_ms())
        self._markers[log.leo] = producer, kind
        self.written.append(next(body.of_batch(bytes(data)))._replace(offset=log.leo))
        log.append(data, 0, self.clock.timestamp_ms(), origin=AppendOrigin.COORDINATOR)
        log.flush()  # compaction relies on the outcome, which other replicas would preserve
        log.hw = log.leo

    def _change_policy(self) -> None:
        """Turn compaction off or on. The broker may crash before it learns of the change."""
        if self._is_compacted:
            self.log.finish_swap()
            self._removable = set(range(self.log.leo)) - {record.offset for record in stored_records(self.log)}
            self.configs = replace(self.configs, cleanup_policy=frozenset({"delete"}))
            self._judge_crashes()
        else:
            for log in (self.log, *self._dirs.future_logs):
                log.flush()  # in a compacted log, the lost end of a closed segment would look like a gap
            self.configs = replace(self.configs, cleanup_policy=self._compacting_policy)
        self._dirs.reconfigure(self.log, self.configs)

    def _move(self) -> None:
        """Copy the log to the other directory. The next call copies the rest, and replaces the log."""
        log, futures = self.log, self._dirs.future_logs
        is_last_part = futures.get("t", 0) is not None
        (target,) = (directory for directory in self._dirs.dirs if directory is not self._dirs.dir_of(log))
        copy = futures.get("t", 0) or futures.create("t", 0, TOPIC, self.configs, target)
        if not is_last_part:
            self._end_before_move = log.leo
        copy.configs = self.configs
        log.flush()  # without leader epochs, the copy could not notice that a crash has shortened the log
        if copy.leo < log.log_start_offset:
            copy.truncate_fully_and_start_at(log.log_start_offset, self.clock.timestamp_ms())
        while data := log.read(copy.leo, 400, log.leo).data:
            copy.append_as_follower(data, self.clock.timestamp_ms())
        copy.flush()
        if is_last_part and copy.leo == log.leo:
            copy.advance_log_start(log.log_start_offset)
            self._judge_log(futures.replace_original("t", 0), "moved")

    def _delete_records(self) -> None:
        log = self.log
        log.advance_log_start(self.rng.randrange(log.log_start_offset, log.hw + 1))
        self.started = log.log_start_offset

    def _look_up(self) -> None:
        """Check that a timestamp lookup finds the first record since that time, even if its neighbors were deleted."""
        log, since = self.log, self.clock.timestamp_ms() - self.rng.randrange(2_000)
        start, result = log.log_start_offset, None
        while result is None and (at := log.batch_by_timestamp(since, start)) is not None:
            head, data = at
            result, start = first_since(head, data, since, start), head.next_offset
        expected = next((record.offset for record in stored_records(log) if record.timestamp >= since), None)
        assert (result and result.offset) == expected, f"seed {self.seed}: {result} since {since}, not {expected}"

    def _truncate(self) -> None:
        """Truncate committed records, as after an unclean election.

        If a key loses its latest record, compaction may already have removed its older records.
        """
        log = self.log
        self._dirs.future_logs.discard("t", 0)
        self.synced, self._cutting = min(self.synced, log.log_start_offset), True
        log.truncate_to(self.rng.randrange(log.log_start_offset, log.leo + 1))
        self._cut_off()
        self.present = {record.offset for record in stored_records(log)}
        self._cutting = False
        self._append()  # the preceding records may have been compacted away: then the log ends where its files do
        log.flush()

    def _compact(self) -> None:
        size = self.log.size
        self._dirs.compaction = CleanerLimits(buffer_bytes=self.rng.choice([0, 1 << 20]), backoff_ms=1)
        self._dirs.sync()
        for _ in range(self.rng.randrange(60)):
            self._workers.advance(self.rng)
        if self.log.size < size:
            self._judge_log(self.log, "compacted")
            self._judge_copy()

    def _judge_copy(self) -> None:
        """Check that a copy can still get every tombstone and marker that was written after it began."""
        if self._dirs.future_logs.get("t", 0) is not None:
            needed = {
                record.offset
                for record in self.written[max(self._end_before_move, self.log.log_start_offset) :]
                if record.value is None or record.offset in self._markers
            }
            assert needed <= {record.offset for record in stored_records(self.log)}, f"seed {self.seed}: the copy"

    def _restart(self) -> None:
        if self.rng.random() < 0.5:
            self._dirs.close()
            if self.rng.random() < 0.5:
                self._remove_indexes()
        else:
            self.disk.before = _nothing
            self.disk.crash(self.rng)
            self.disk.before = self._maybe_crash
        self._dirs, self._workers = self._start(self.disk)
        self._judge_log(self.log, "went on")
        self.log.hw = self.log.leo
        self._cut_off()

    def _remove_indexes(self) -> None:
        self.disk.before = _nothing
        suffixes = self.rng.choice([("index",), ("index", ".snapshot")])
        for name in self.disk.list(self.log.path):
            if name.endswith(suffixes):
                self.disk.remove(f"{self.log.path}/{name}")
        self.disk.sync_dir(self.log.path)
        self.disk.before = self._maybe_crash

    def _cut_off(self) -> None:
        for offset in range(self.log.leo, len(self.written)):
            self._transactional.pop(offset, None)
            self._markers.pop(offset, None)
            self.present.discard(offset)
        del self.written[self.log.leo :]

    def _maybe_crash(self, operation: str, path: str) -> None:
        if not self._judging and self.rng.random() < self._images:
            self._judge_crashes()

    def _judge_crashes(self) -> None:
        self._judging = True
        for temper in Temper:
            image = self.disk.crashed(self.rng, temper)
            image.before = _nothing
            self.judged += 1
            dirs, _ = self._start(image)
            log = dirs.get("t", 0)
            if log is None:
                assert not self.synced, self.seed  # it has no directory before its first record
            else:
                self._judge_log(log, temper.name)
        self._judging = False

    def _judge_log(self, log: PartitionLog, how: str) -> None:
        words = f"seed {self.seed}, {how}"
        assert log.leo >= self.synced, f"{words}: ends at {log.leo}, not at {self.synced}"
        assert log.log_start_offset >= self.started, f"{words}: what was deleted is back"
        records = stored_records(log)
        assert all(self.written[record.offset] == record for record in records), f"{words}: never written so"
        assert [record.offset for record in records] == sorted({record.offset for record in records}), f"{words}: order"
        if not self._cutting:
            self._judge_contents(log, records, words)
        for record in records:
            segment = log.segments[log.segments.floor(record.offset)]
            located = segment.locate(record.offset)
            assert located is not None, words
            assert located[1].base_offset <= record.offset <= located[1].last_offset, f"{words}: index"

    def _judge_contents(self, log: PartitionLog, records: list[Record], words: str) -> None:
        start = log.log_start_offset
        expected = [record for record in self.written[start : log.leo] if record.offset in self.present]
        removed = {record.offset for record in expected} - {record.offset for record in records}
        assert self._is_compacted or removed <= self._removable, f"{words}: compacted against its policy"
        newest_ms = self.clock.timestamp_ms() - self.configs.min_compaction_lag_ms
        assert all(self.written[offset].timestamp <= newest_ms for offset in removed), f"{words}: compacted too early"
        undecided, aborted = self._uncommitted(log.leo)
        assert log.lso(log.leo) >= min(undecided, default=log.leo), f"{words}: an ended transaction is open"
        visible = [record for record in stored_records(log, hides_aborted=True) if record.offset not in undecided]
        assert aborted.isdisjoint(record.offset for record in visible), f"{words}: an aborted record is visible"
        committed = [record for record in expected if record.offset not in undecided and record.offset not in aborted]
        assert _values(visible, start) == _values(committed, start), f"{words}: other values"

    def _uncommitted(self, end: int) -> tuple[set[int], set[int]]:
        """Return the offsets in open transactions and in aborted ones, for a log that ends at `end`."""
        undecided, aborted = set[int](), set[int]()
        next_marker: dict[int, int] = {}
        for offset in reversed(range(end)):
            if offset in self._markers:
                producer, kind = self._markers[offset]
                next_marker[producer] = kind
            elif offset in self._transactional:
                if self._transactional[offset] not in next_marker:
                    undecided.add(offset)
                elif next_marker[self._transactional[offset]] == ABORT:
                    aborted.add(offset)
        return undecided, aborted


def _values(records: list[Record], start: int) -> dict[bytes | None, bytes]:
    """Return the latest value of each key, omitting tombstones and records below the log start offset."""
    last = {record.key: record for record in records}
    return {key: record.value for key, record in last.items() if record.value is not None and record.offset >= start}


def _nothing(operation: str, path: str) -> None:
    pass


def live(seed: int, steps: int = 150, images: float = 0.01) -> int:
    """Run one seed's sequence of log operations; return how many crashed disk states were checked."""
    life = KeyedLife(seed, images)
    for _ in range(steps):
        life.step()
    return life.judged
