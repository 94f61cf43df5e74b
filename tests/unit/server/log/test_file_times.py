"""Where record timestamps are missing or old, the time of a segment's file says when it was written."""

import errno

import pytest

from kcli_protocol.records.batch import NO_TIMESTAMP
from kcli_server.log import dirty_ratio
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.partition_log import PartitionLog
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import NOW, FixedClock, idempotent, open_log, records, reopened

DAY_MS = 86_400_000
LONG_AGO = NOW - 3 * DAY_MS
RETRY_WINDOW_MS = 600_000


@pytest.fixture
def clock() -> FixedClock:
    return FixedClock()


@pytest.fixture
def disk(clock: FixedClock) -> MemoryDisk:
    disk = MemoryDisk(clock.timestamp_ms)
    disk.make_dirs("/data")
    return disk


def log_without_timestamps(disk: MemoryDisk, clock: FixedClock) -> PartitionLog:
    """The log has a compaction lag of 1000 ms, and two closed segments, written at NOW and 500 ms later."""
    log = open_log(disk, cleanup_policy=frozenset({"compact"}), min_compaction_lag_ms=1000)
    for clock.ms in (0, 500):
        log.append(records(at=NO_TIMESTAMP, key=b"key"), 0, clock.timestamp_ms())
        log.roll(clock.timestamp_ms())
    log.hw = log.leo
    return log


def test_the_compaction_lag_protects_records_without_timestamps(disk: MemoryDisk, clock: FixedClock) -> None:
    log = log_without_timestamps(disk, clock)
    assert [dirty_ratio.clean_up_to(log, 0, NOW + ms) for ms in (999, 1000, 1499, 1500)] == [0, 1, 1, 2]


def test_a_segment_of_unknown_age_is_reported_and_not_compacted(
    disk: MemoryDisk, clock: FixedClock, caplog: pytest.LogCaptureFixture
) -> None:
    """An exception would end the cleaner's check of all other logs."""
    log = log_without_timestamps(disk, clock)
    path = log.segments[1].log_path
    disk.remove(path)
    assert dirty_ratio.clean_up_to(log, 0, NOW + DAY_MS) == 1
    assert (
        f"Not compacting {path} and later segments, because its age is unknown: [Errno {errno.ENOENT}]" in caplog.text
    )


def test_the_file_time_does_not_delay_the_compaction_of_records_with_timestamps(disk: MemoryDisk) -> None:
    """Compaction can leave an empty segment, which has no timestamps either."""
    configs = {"cleanup_policy": frozenset({"compact"}), "min_compaction_lag_ms": 1000}
    log = open_log(disk, **configs)
    for timestamp in (0, LONG_AGO):
        log.append(records(at=timestamp, key=b"key"), 0, NOW)
        log.roll(NOW)
    log.hw = log.leo
    assert dirty_ratio.clean_up_to(log, 0, NOW) == 2
    log.close()
    disk.open(log.segments[0].log_path).truncate(0)
    disk.open(log.segments[0].stem + ".timeindex").truncate(0)
    log = open_log(disk, checkpoint=LogCheckpoint(2, clean=True), **configs)
    log.hw = log.leo
    assert dirty_ratio.clean_up_to(log, 0, NOW) == 2


@pytest.mark.parametrize("has_rolled", [False, True], ids=["in the active segment", "in a closed segment"])
@pytest.mark.parametrize("event", ["clean restart", "kill", "truncation"])
def test_a_producer_of_old_timestamps_may_retry_after_its_state_was_loaded(
    disk: MemoryDisk, event: str, has_rolled: bool
) -> None:
    log = open_log(disk, retention_ms=-1)
    for sequence in range(3):
        log.append(idempotent(7, sequence, at=LONG_AGO), 0, NOW)
    if has_rolled:
        log.roll(NOW)
    last_retry_ms = NOW + RETRY_WINDOW_MS - 1
    if event == "truncation":
        log.append(idempotent(8, 0, at=LONG_AGO), 0, NOW)
        log.truncate_to(3)
    else:
        log = reopened(log, disk, clean=event == "clean restart", timestamp_ms=last_retry_ms, retention_ms=-1)
    log.tick(0, last_retry_ms, 0)
    retries = [log.append(idempotent(7, sequence, at=LONG_AGO), 0, last_retry_ms) for sequence in range(3)]
    assert ([retry.base_offset for retry in retries], log.leo) == ([0, 1, 2], 3)
    log.tick(0, last_retry_ms + 1, 0)
    assert len(log.producers) == 0


@pytest.mark.parametrize(("written_ms", "is_kept"), [(-DAY_MS, False), (1000, True), (DAY_MS, False)])
def test_only_a_file_time_near_the_present_keeps_an_expired_producer(
    disk: MemoryDisk, clock: FixedClock, written_ms: int, is_kept: bool
) -> None:
    """A file server's clock may be a little ahead, and a restored file may have any time."""
    clock.ms = written_ms
    log = open_log(disk)
    log.append(idempotent(7, 0, at=LONG_AGO), 0, NOW)
    assert (7 in reopened(log, disk, clean=True).producers) == is_kept


def test_a_wrong_file_time_does_not_hide_the_recent_batches_of_a_producer(disk: MemoryDisk, clock: FixedClock) -> None:
    clock.ms = -DAY_MS
    log = open_log(disk)
    for sequence in range(3):
        log.append(idempotent(7, sequence), 0, NOW)
    assert reopened(log, disk, clean=True).append(idempotent(7, 0), 0, NOW).base_offset == 0
