"""Offset checkpoints synced in a background thread: after a crash, the file on disk is always valid."""

from random import Random

import pytest

from kcli_server.log.checkpoint_formats import HIGH_WATERMARKS, format_offsets
from kcli_server.log.offset_checkpoints import OffsetCheckpoints
from kcli_server.log.sync import SyncJob
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import NOW

EIO = 5


def world() -> tuple[MemoryDisk, OffsetCheckpoints, list[OSError | None]]:
    disk = MemoryDisk(lambda: NOW)
    disk.make_dirs("/one")
    disk.sync_dir("/")
    files = OffsetCheckpoints(disk, "/one")
    files.write(hw(1))
    return disk, files, []


def hw(offset: int) -> dict[str, bytes]:
    return {HIGH_WATERMARKS: format_offsets([("t", 0, offset)])}


def stored_offset(disk: MemoryDisk) -> int:
    return OffsetCheckpoints(disk, "/one").read(HIGH_WATERMARKS)["t", 0]


def begin(files: OffsetCheckpoints, offset: int, done: list[OSError | None]) -> SyncJob:
    job = files.write_later(hw(offset), done.append)
    assert job is not None
    return job


def test_background_offset_checkpoint_takes_effect_only_when_its_job_finishes() -> None:
    disk, files, done = world()
    job = begin(files, 2, done)
    job.run()
    assert (stored_offset(disk), done) == (1, [])
    job.finish()
    assert (stored_offset(disk), done) == (2, [None])
    assert files.write_later(hw(2), done.append) is None, "nothing has changed"


@pytest.mark.parametrize("steps", range(4))
def test_a_crash_leaves_the_old_or_the_new_checkpoint(steps: int) -> None:
    disk, files, done = world()
    if steps:
        job = begin(files, 2, done)
        for step in (job.run, job.finish)[: steps - 1]:
            step()
    offsets = {stored_offset(disk.crashed(Random(seed))) for seed in range(40)}
    assert offsets == ({1, 2} if steps == 3 else {1})


def test_synchronous_checkpoint_write_supersedes_a_background_write() -> None:
    disk, files, done = world()
    job = begin(files, 9, done)
    files.write(hw(3))  # the log was truncated
    job.run()
    job.finish()
    assert (stored_offset(disk), done) == (3, [None])
    begin(files, 4, done).finish()
    assert stored_offset(disk) == 4


def test_one_checkpoint_job_runs_at_a_time() -> None:
    _, files, done = world()
    job = begin(files, 2, done)
    assert files.write_later(hw(3), done.append) is None
    job.run()
    job.finish()
    begin(files, 3, done)


@pytest.mark.parametrize("operation", ["sync", "rename"])
def test_a_failed_checkpoint_is_reported(operation: str) -> None:
    disk, files, done = world()
    disk.fail(EIO, operation, "/one/*.tmp")
    job = begin(files, 2, done)
    job.run()
    job.finish()
    assert [None if error is None else error.errno for error in done] == [EIO]
    assert stored_offset(disk) == 1
