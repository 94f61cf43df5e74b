"""The leader epoch checkpoint is synced in a background thread, and is durable before anything relies on it."""

from random import Random

import pytest

from kcli_server.log.partition_log import PartitionLog
from kcli_server.log.sync import SyncJob
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import DIRECTORY, NOW, new_disk, open_log, records, reopened

FILE = f"{DIRECTORY}/leader-epoch-checkpoint"


def grown(disk: MemoryDisk, batches: int, log: PartitionLog | None = None) -> PartitionLog:
    """Append `batches` records, each in a new leader epoch, three to a segment, and return the log."""
    log = log or open_log(disk, segment_bytes=270)
    for _ in range(batches):
        log.append(records(1), log.leo, NOW)
    return log


def run_sync(log: PartitionLog) -> SyncJob:
    """Run the log's pending sync job, and return the job without reporting its completion to the log."""
    job = log.sync_job()
    assert job is not None
    job.run()
    return job


def complete_sync(log: PartitionLog) -> None:
    run_sync(log).finish()


def test_segment_rolls_after_the_first_do_not_sync_the_leader_epoch_checkpoint() -> None:
    disk = new_disk()
    log = grown(disk, 4)
    complete_sync(log)
    for operation in ("sync", "sync_dir", "sync_volume", "replace"):
        disk.fail(5, operation)
    grown(disk, 3, log)
    assert (len(log.segments), log.failed) == (3, False)


def test_recovery_point_advances_once_the_epoch_file_rename_is_durable() -> None:
    disk = new_disk()
    log = grown(disk, 4)
    complete_sync(log)
    assert (log.recovery_point, disk.read(FILE)) == (0, b"0\n3\n0 0\n1 1\n2 2\n")
    complete_sync(log)
    assert (log.recovery_point, log.sync_job()) == (3, None)


def test_leader_epoch_checkpoint_waits_for_the_next_sync_if_a_segment_rolls_mid_sync() -> None:
    disk = new_disk()
    log = grown(disk, 4)
    job = run_sync(log)
    grown(disk, 3, log)
    job.finish()
    assert (log.recovery_point, disk.exists(FILE)) == (0, False)
    complete_sync(log)
    complete_sync(log)
    assert (log.recovery_point, disk.read(FILE).count(b"\n")) == (6, 8)


def test_segments_rolled_during_a_sync_are_covered_by_the_next_sync() -> None:
    log = open_log(new_disk())
    log.append(records(1), 0, NOW)
    log.roll(NOW)
    job = run_sync(log)
    for _ in range(5):
        log.append(records(1, size=1_000_000), 0, NOW)
    job.finish()
    complete_sync(log)
    assert (log.recovery_point, log.sync_job()) == (5, None)


def test_log_flush_persists_the_leader_epoch_checkpoint_despite_a_background_sync() -> None:
    disk = new_disk()
    log = grown(disk, 4)
    job = run_sync(log)
    log.flush()
    job.finish()
    assert (log.recovery_point, disk.synced(FILE)) == (4, b"0\n4\n0 0\n1 1\n2 2\n3 3\n")


@pytest.mark.parametrize("steps", range(10))
def test_a_crash_loses_no_epoch_of_the_remaining_records(steps: int) -> None:
    disk = new_disk()
    log = grown(disk, 4)
    for step in range(steps):
        if step == 3:
            grown(disk, 3, log)
        elif (job := log.sync_job()) is not None:
            job.run()
            job.finish()
    for seed in range(30):
        recovered = reopened(log, disk.crashed(Random(seed)), clean=False)
        assert recovered.leo >= log.recovery_point
        assert recovered.epochs.entries == [(epoch, epoch) for epoch in range(recovered.leo)]
