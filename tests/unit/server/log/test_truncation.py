"""Background log truncation: what readers see immediately, what happens later, and what must not wait for it."""

from typing import Any

import pytest

from kcli_protocol.errors import Rejected
from kcli_server.log import producer_snapshots
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.partition_log import PartitionLog
from kcli_server.ports import SYNCS, ThreadJob
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import (
    NOW,
    NoOwner,
    content,
    idempotent,
    new_disk,
    open_log,
    records,
    reopened,
    stored_records,
)


class ManualOwner(NoOwner):
    """A log owner that queues background jobs, so that the test can run them one at a time."""

    def __init__(self) -> None:
        self.jobs: list[ThreadJob] = []
        self.errors: list[int | None] = []

    def run_in_thread(self, job: ThreadJob, queue: str = SYNCS) -> None:
        self.jobs.append(job)

    def log_failed(self, log: object, error: OSError) -> None:
        self.errors.append(error.errno)

    def do(self) -> None:
        job = self.jobs.pop(0)
        job.run()
        job.finish()


def cut(disk: MemoryDisk, at: int = 4, **configs: Any) -> tuple[PartitionLog, ManualOwner]:
    """Create a flushed log of ten batches in four segments, and start truncating it at offset `at`."""
    owner = ManualOwner()
    log = open_log(disk, segment_bytes=270, owner=owner, **configs)
    for epoch in range(10):
        log.append(idempotent(7, 0, epoch=epoch), epoch, NOW)
    log.flush()
    log.truncate_to(at, in_background=True)
    return log, owner


def test_truncated_batches_are_unreadable_at_once_and_removed_from_disk_gradually() -> None:
    disk, offsets = new_disk(), list[int]()
    log, owner = cut(disk)
    assert (log.leo, log.epochs.latest, log.recovery_point, len(content(log))) == (4, 3, 4, 4 * 88)
    with pytest.raises(Rejected):
        log.read(5, 100, 10)
    assert log.truncation is not None
    log.truncation.on_finished(lambda: offsets.append(log.leo))
    segments = []
    while owner.jobs:
        segments.append(sum(name.endswith(".log") for name in disk.list(log.path)))
        owner.do()
    assert segments[:3] == [3, 2, 2], "each when the one behind it is gone durably"
    assert (log.truncation, offsets, log.producers.describe()[0].producer_epoch) == (None, [4], 3)
    log.append(idempotent(7, 0, epoch=9), 9, NOW)
    assert log.epochs.entries[-1] == (9, 4)


def test_reloading_an_offset_index_from_disk_does_not_restore_truncated_entries(
    caplog: pytest.LogCaptureFixture,
) -> None:
    """A node with many logs closes files, and reads their indexes from disk again."""
    files = OpenFiles(new_disk(), limit=1)
    log, other = (open_log(files.disk, f"/data/{name}-0", files=files, index_interval_bytes=0) for name in "tu")
    for _ in range(10):
        log.append(records(), 0, NOW)
    log.segments.active.save_indexes()
    log.truncate_to(5)
    other.append(records(), 0, NOW)
    assert log.read(3, 1000, log.leo).next_offset == 5
    assert len(log.segments.active.offsets) == 4
    assert caplog.messages == []


def test_an_append_during_a_truncation_finishes_it_first() -> None:
    disk = new_disk()
    log, owner = cut(disk)
    owner.do()
    log.finish_truncation()
    assert (log.truncation, log.recovery_point) == (None, 4)
    log.append(records(1), 9, NOW)
    while owner.jobs:
        owner.do()  # the pending jobs are now obsolete and do nothing
    assert (log.leo, log.recovery_point) == (5, 4)


def test_fully_truncated_log_is_empty_before_its_files_are_removed() -> None:
    disk = new_disk()
    log, owner = cut(disk)
    log.truncate_fully_and_start_at(2, in_background=True)
    assert (log.log_start_offset, log.leo, log.read(2, 100, 10).data) == (2, 2, b"")
    while owner.jobs:
        owner.do()
    assert [name for name in disk.list(log.path) if name.endswith(".log")] == [f"{2:020}.log"]


def test_a_disk_failure_during_a_truncation_fences_the_log() -> None:
    disk = new_disk()
    log, owner = cut(disk)
    disk.fail(5, "sync_dir")
    owner.do()
    assert (log.failed, owner.errors, owner.jobs) == (True, [5], [])


def test_batches_that_were_found_before_a_truncation_are_not_read_from_their_successors() -> None:
    log = open_log(new_disk())
    for _ in range(2):
        log.append(records(size=5000), 0, NOW)
    unread = log.find_batches(1, 1 << 20, log.leo, at_once=0).data
    log.truncate_to(1)
    log.append(records(size=5000, key=b"successor"), 1, NOW)
    with pytest.raises(Rejected, match="was truncated"):
        unread.read(0, len(unread))


@pytest.mark.parametrize("offset", [2, 3])
def test_truncating_the_batch_that_contains_the_log_start_leaves_an_empty_log_there(offset: int) -> None:
    log = open_log(new_disk())
    log.append(records(5), 0, NOW)
    log.advance_log_start(2)
    log.truncate_to(offset)
    assert (log.log_start_offset, log.leo, log.size) == (2, 2, 0)


def test_truncation_to_the_log_start_also_removes_the_batches_before_it() -> None:
    log = open_log(new_disk())
    for _ in range(2):
        log.append(records(2), 0, NOW)
    log.advance_log_start(2)
    log.truncate_to(2)
    assert (log.log_start_offset, log.leo, log.size) == (2, 2, 0)


def test_truncation_ignores_a_leftover_producer_snapshot_from_before_the_first_segment() -> None:
    """The marker that ended its open transaction was in a deleted segment."""
    disk = new_disk()
    deleted = open_log(new_disk())
    deleted.append(idempotent(7, 0, transactional=True), 0, NOW)
    log = open_log(disk, checkpoint=LogCheckpoint(log_start=5))
    producer_snapshots.write(disk, log.path, deleted.leo, deleted.producers)
    for _ in range(2):
        log.append(records(), 0, NOW)
    log.truncate_to(6)
    assert log.lso(log.leo) == 6


def test_retention_continues_before_its_next_check_after_the_syncs_that_it_waited_for() -> None:
    owner = ManualOwner()
    log = open_log(new_disk(), retention_bytes=0, owner=owner)
    log.append(records(), 0, NOW)
    for is_retention_due in (True, False, False):
        log.tick(0, NOW, log.leo, retain=is_retention_due)
        while owner.jobs:
            owner.do()
    assert log.log_start_offset == 1


def test_a_truncation_finishes_the_deletion_of_the_current_segment_and_spares_the_others() -> None:
    disk, owner = new_disk(), ManualOwner()
    log = open_log(disk, segment_bytes=270, owner=owner, retention_ms=1000)
    for _ in range(10):
        log.append(records(), 0, NOW)
    log.flush()
    log.hw = 7
    log.tick(0, NOW + 2000, hw=7)
    assert log.deletion is not None

    log.truncate_to(8)
    while owner.jobs:
        owner.do()

    assert (log.deletion, owner.errors) == (None, [])
    assert [segment.base for segment in log.segments] == [3, 6]
    assert [record.offset for record in stored_records(log)] == [3, 4, 5, 6, 7]
    assert [record.offset for record in stored_records(reopened(log, disk, clean=False))] == [3, 4, 5, 6, 7]
