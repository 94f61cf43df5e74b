"""Crashes during compaction: every key keeps its latest value.

As in crash_states.py, a seed is one sequence of operations on a log; here a few keys are written many times, with
tombstones, and compacted. The worker advances a few steps at a time, or dies; its results and syncs arrive late.
Meanwhile the log is appended to and truncated, retention and deletions remove its oldest records, and offsets are
looked up by time. A recovered log must hold only records that were written, at their offsets, and must have the same
latest value for every key as the records that were written between its start and end offsets.
"""

from collections.abc import Callable, Iterator
from random import Random
from uuid import UUID

from kcli_protocol.errors import Rejected
from kcli_protocol.ids import DirectoryId, TopicId
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_server.log.compaction_round import CompactionRound, RoundLimits
from kcli_server.log.log_cleaner import CleanerLimits
from kcli_server.log.log_manager import LogManager, LogManagerConfig
from kcli_server.log.log_reader import first_since
from kcli_server.log.meta_properties import MetaProperties, format
from kcli_server.log.partition_log import PartitionLog
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import SYNCS, ProcessJob, ThreadJob, WorkerDied
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.support.server_parts.logs import NOW, CountingRng, FixedClock

DATA = "/data"


class ManualWorkers:
    """Workers that run their jobs only when the test says so."""

    def __init__(self, disk: MemoryDisk) -> None:
        self._disk = disk
        self._jobs: list[ThreadJob] = []
        self._steps: Iterator[object] | None = None

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        self._jobs.append(job)

    def start_in_process(
        self,
        job: ProcessJob,
        bytes_per_second: float,
        on_result: Callable[[object], None],
        on_end: Callable[[Exception | None], None],
    ) -> Callable[[], None]:
        self._steps, self._on_result, self._on_end = job.steps(self._disk), on_result, on_end
        return self._stop

    def _stop(self) -> None:
        self._steps = None

    def advance(self, rng: Random) -> None:
        if self._jobs and rng.random() < 0.4:
            job = self._jobs.pop(0)
            job.run()
            job.finish()
        elif self._steps and rng.random() < 0.03:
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
            delete_retention_ms=300,
            min_cleanable_dirty_ratio=0.1,
            file_delete_delay_ms=50,
        )
        self.written: list[Record] = []
        self.present = set[int]()  # offsets that were present at the last truncation, or appended later
        self._cutting = False
        self.synced = self.started = 0
        self.disk = MemoryDisk(self.clock.timestamp_ms)
        self.disk.make_dirs(DATA)
        meta = MetaProperties("c", 1, DirectoryId(UUID(int=1 << 70)))
        self.disk.replace(f"{DATA}/meta.properties", format(meta, NOW).encode())
        self._workers, self._rounds = ManualWorkers(self.disk), list[CompactionRound]()
        self.rounds = 0
        self.cleaned_to = 0
        self._sequence = 0
        self._dirs = self._start(self.disk)
        self._dirs.create_log("t", 0, TopicId(UUID(int=1 << 90)), self.configs)
        self.log.flush()
        self._judging = False
        self.disk.before = self._maybe_crash

    def _start(self, disk: MemoryDisk) -> LogManager:
        dirs = LogManager(disk, self.clock, CountingRng(), [DATA], config=LogManagerConfig(retention_check_ms=300))
        dirs.compaction = CleanerLimits(threads=0)
        dirs.claim(1)
        dirs.load(lambda topic: self.configs)
        return dirs

    @property
    def log(self) -> PartitionLog:
        log = self._dirs.get("t", 0)
        assert log is not None
        return log

    def step(self) -> None:
        self.clock.ms += self.rng.randrange(60)
        draw = self.rng.random()
        if draw < 0.45:
            self._append()
        elif draw < 0.85:
            self._compact()
        elif draw < 0.88:
            self.log.flush()
        elif draw < 0.9:
            self._truncate()
        elif draw < 0.91:
            self._delete_records()
        elif draw < 0.93:
            self._look_up()
        elif draw < 0.96:
            self._dirs.tick()
            self._dirs.sync()
        else:
            self._restart()
        self.synced = self.log.recovery_point

    def _append(self) -> None:
        rng = self.rng
        records = [
            Record(
                0,
                self.clock.timestamp_ms(),
                b"k%d" % rng.randrange(6),
                None if rng.random() < 0.2 else rng.randbytes(rng.randrange(60)),
            )
            for _ in range(rng.randrange(1, 5))
        ]
        codec = rng.choice([batch.NONE, batch.GZIP])
        data = build.build(records, codec=codec)
        if rng.random() < 0.5:
            data = build.build(records, codec=codec, producer_id=7, producer_epoch=0, base_sequence=self._sequence)
            self._sequence += len(records)
        base = self.log.leo
        self.written += [record._replace(offset=base + n) for n, record in enumerate(records)]
        self.present.update(range(base, base + len(records)))
        self.log.append(data, 0, self.clock.timestamp_ms())
        self.log.hw = self.log.leo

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
        expected = next((record.offset for record in _records(log) if record.timestamp >= since), None)
        assert (result and result.offset) == expected, f"seed {self.seed}: {result} since {since}, not {expected}"

    def _truncate(self) -> None:
        """Truncate committed records, as after an unclean election.

        If a key loses its latest record, compaction may already have removed its older records.
        """
        log = self.log
        self.synced, self._cutting = min(self.synced, log.log_start_offset), True
        log.truncate_to(self.rng.randrange(log.log_start_offset, log.leo + 1))
        self._cut_off()
        self.present = {record.offset for record in _records(log)}
        self._cutting = False
        self._append()  # the preceding records may have been compacted away: then the log ends where its files do
        log.flush()

    def _compact(self) -> None:
        if self._rounds or self.log.swap is not None:
            self._workers.advance(self.rng)
            return
        share = RoundLimits(self.rng.choice([0, 1 << 20]), 0)
        cleaning = CompactionRound(self.log, self.cleaned_to, self.clock.timestamp_ms(), share, f"r{self.rounds}")
        self._rounds.append(cleaning)
        cleaning.begin(self._workers, self._round_ended)

    def _round_ended(self, error: Exception | None) -> None:
        assert error is None or isinstance(error, WorkerDied), (self.seed, error)
        self.cleaned_to = self._rounds.pop().cleaned_to
        self.rounds += 1

    def _restart(self) -> None:
        for cleaning in self._rounds:
            cleaning.stop()
        self._workers, self._rounds = ManualWorkers(self.disk), []
        if self.rng.random() < 0.5:
            self._dirs.close()
        else:
            self.disk.before = _nothing
            self.disk.crash(self.rng)
            self.disk.before = self._maybe_crash
        self._dirs = self._start(self.disk)
        self._judge_log(self.log, "went on")
        self.log.hw = self.log.leo
        self._cut_off()

    def _cut_off(self) -> None:
        self.cleaned_to = min(self.cleaned_to, self.log.leo)
        del self.written[self.log.leo :]
        self._sequence = max((entry.last_sequence + 1 for entry in self.log.producers.snapshot_entries()), default=0)

    def _maybe_crash(self, operation: str, path: str) -> None:
        if self._judging or self.rng.random() >= self._images:
            return
        self._judging = True
        for temper in Temper:
            image = self.disk.crashed(self.rng, temper)
            image.before = _nothing
            self.judged += 1
            dirs = self._start(image)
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
        records = _records(log)
        assert all(self.written[record.offset] == record for record in records), f"{words}: never written so"
        assert [record.offset for record in records] == sorted({record.offset for record in records}), f"{words}: order"
        expected = [record for record in self.written[: log.leo] if record.offset in self.present]
        start = log.log_start_offset
        assert self._cutting or _values(records, start) == _values(expected, start), f"{words}: other values"
        for record in records:
            segment = log.segments[log.segments.floor(record.offset)]
            located = segment.locate(record.offset)
            assert located is not None, words
            assert located[1].base_offset <= record.offset <= located[1].last_offset, f"{words}: index"


def _records(log: PartitionLog) -> list[Record]:
    records, offset = list[Record](), log.log_start_offset
    while offset < log.leo:
        part = log.read(offset, 400, log.leo)
        if part.next_offset == offset:
            break
        for at, _ in batch.headers(part.data):
            batch.verify(part.data, at)
            records += list(body.of_batch(part.data, at))
        offset = part.next_offset
    return [record for record in records if record.offset >= log.log_start_offset]


def _values(records: list[Record], start: int) -> dict[bytes | None, bytes]:
    """Return the latest value of each key, omitting tombstones and records below the log start offset."""
    last = {record.key: record for record in records}
    return {key: record.value for key, record in last.items() if record.value is not None and record.offset >= start}


def _nothing(operation: str, path: str) -> None:
    pass


def live(seed: int, steps: int = 80, images: float = 0.1) -> int:
    """Run one seed's sequence of log operations; return how many crashed disk states were checked."""
    life = KeyedLife(seed, images)
    for _ in range(steps):
        life.step()
    return life.judged
