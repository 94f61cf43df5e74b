"""Logs on an in-memory disk, and helpers that build batches."""

from collections.abc import Callable
from typing import Any
from uuid import UUID

from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_server.log.log_loader import NO_CHECKPOINT, LogCheckpoint
from kcli_server.log.log_owner import LogContext
from kcli_server.log.log_reader import FoundOffset, first_since
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.os_disk import OsDisk
from kcli_server.log.partition_log import PartitionLog
from kcli_server.model.log_configs import LogConfig
from kcli_server.ports import SYNCS, ThreadJob
from tests.sim.disk import MemoryDisk

NOW = 1_700_000_000_000
DIRECTORY = "/data/t-0"
ABORT, COMMIT = 0, 1


class FixedClock:
    def __init__(self) -> None:
        self.ms = 0

    def now_ms(self) -> int:
        return self.ms

    def timestamp_ms(self) -> int:
        return NOW + self.ms


class CountingRng:
    """An RNG that always returns 0 as its random number, and consecutive UUIDs."""

    def __init__(self) -> None:
        self._drawn = 1 << 70

    def below(self, stop: int) -> int:
        return 0

    def uuid(self) -> UUID:
        self._drawn += 1
        return UUID(int=self._drawn)


class NoOwner:
    """An owner that runs jobs at once, and ignores everything else."""

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        job.run()
        job.finish()

    def measure(self, sync: Callable[[], None]) -> None:
        sync()

    def log_failed(self, log: object, error: OSError) -> None:
        pass

    def checkpoint_now(self, log: object) -> None:
        pass

    def schedule_tick(self, log: object) -> None:
        pass

    def schedule_save(self, log: object, *, only_appended: bool) -> None:
        pass


def new_disk() -> MemoryDisk:
    disk = MemoryDisk(lambda: NOW)
    disk.make_dirs("/data")
    disk.sync_dir("/")
    return disk


def open_log(
    disk: MemoryDisk | OsDisk,
    directory: str = DIRECTORY,
    *,
    checkpoint: LogCheckpoint = NO_CHECKPOINT,
    now_ms: int = 0,
    timestamp_ms: int = NOW,
    topic_id: UUID | None = None,
    files: OpenFiles | None = None,
    owner: Any = None,
    jitter: Callable[[int], int] = lambda stop: 0,
    **configs: Any,
) -> PartitionLog:
    """Open a log with these topic configs; everything else is as for a first start by default."""
    context = LogContext(OpenFiles(disk) if files is None else files, owner or NoOwner(), jitter)
    return PartitionLog.open(context, directory, LogConfig(**configs), now_ms, timestamp_ms, topic_id, checkpoint)


def reopened(log: PartitionLog, disk: MemoryDisk | OsDisk, *, clean: bool, **options: Any) -> PartitionLog:
    """Reopen the log as a new process would, after a clean shutdown or a kill."""
    if clean:
        log.close()
    return open_log(
        disk,
        log.path,
        checkpoint=LogCheckpoint(log.recovery_point, log.log_start_offset, clean),
        **options,
    )


def records(
    count: int = 1, *, size: int = 20, at: int = NOW, step: int = 0, key: bytes | None = None, **options: Any
) -> bytearray:
    """Build a batch of `count` records of `size` bytes, with timestamps from `at`, `step` ms apart.

    Other options go to `build`.
    """
    values = [Record(0, at + step * n, key, bytes([65 + n % 26]) * size) for n in range(count)]
    return bytearray(build.build(values, **options))


def idempotent(producer_id: int, sequence: int, count: int = 1, epoch: int = 0, **options: Any) -> bytearray:
    return records(count, producer_id=producer_id, producer_epoch=epoch, base_sequence=sequence, **options)


def marker(producer_id: int, kind: int, epoch: int = 0, coordinator_epoch: int = 0, at: int = NOW) -> bytearray:
    key, value = b"\0\0" + kind.to_bytes(2, "big"), b"\0\0" + coordinator_epoch.to_bytes(4, "big")
    return bytearray(
        build.build(
            [Record(0, at, key, value)],
            producer_id=producer_id,
            producer_epoch=epoch,
            transactional=True,
            control=True,
        )
    )


def content(log: PartitionLog) -> bytes:
    """All bytes of the log from its start, read as by a consumer."""
    data, offset = bytearray(), log.log_start_offset
    while offset < log.leo:
        part = log.read(offset, 1 << 20, log.leo)
        assert part.next_offset > offset
        data += part.data
        offset = part.next_offset
    return bytes(data)


def stored_records(log: PartitionLog, *, hides_aborted: bool = False) -> list[Record]:
    """The records from the log's start on. `hides_aborted` skips markers and aborted records, as a consumer does."""
    stored, offset = list[Record](), log.log_start_offset
    while (part := log.read(offset, 400, log.leo)).data:
        aborted = log.aborted_transactions(offset, part.next_offset)
        for at, head in batch.headers(part.data):
            batch.verify(part.data, at)
            is_aborted = any(
                txn.producer_id == head.producer_id and txn.first_offset <= head.last_offset <= txn.last_offset
                for txn in aborted
            )
            if not (hides_aborted and (head.is_control or is_aborted)):
                stored += body.of_batch(part.data, at)
        offset = part.next_offset
    return [record for record in stored if record.offset >= log.log_start_offset]


def at_time(log: PartitionLog, timestamp: int) -> FoundOffset | None:
    """The first record at `timestamp` or later, as broker/partitions/timestamp_lookup.py finds it."""
    start = log.log_start_offset
    while (candidate := log.batch_by_timestamp(timestamp, start)) is not None:
        record = first_since(*candidate, timestamp, start)
        if record is not None:
            return record
        start = candidate[0].next_offset
    return None
