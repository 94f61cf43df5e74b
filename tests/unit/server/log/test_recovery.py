"""Opening logs after a clean shutdown, a crash, or corruption."""

import zlib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch
from kcli_server.background.inline_workers import InlineWorkers
from kcli_server.background.steps import run_to_end
from kcli_server.log import log_loader, log_segment
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.log.segment_check import RebuildIndexes, SegmentLocation
from kcli_server.ports import ProcessJob
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import (
    ABORT,
    DIRECTORY,
    NOW,
    content,
    idempotent,
    marker,
    new_disk,
    open_log,
    records,
    reopened,
)

FIXTURES = Path(__file__).parents[3] / "fixtures" / "log"
SMALL: dict[str, Any] = {"segment_bytes": 270, "index_interval_bytes": 0}


@pytest.fixture(autouse=True, params=[log_loader.READ_IN_PROCESS_BYTES, 0], ids=["here", "beside"])
def _read(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """A segment is read on the event loop or in a worker process, with the same result."""
    monkeypatch.setattr(log_loader, "READ_IN_PROCESS_BYTES", request.param)
    monkeypatch.setattr(log_loader, "UNINDEXED_BYTES", request.param)


def path(base: int, suffix: str = ".log") -> str:
    return f"{DIRECTORY}/{base:020d}{suffix}"


def filled(disk: MemoryDisk, batches: int = 8) -> PartitionLog:
    """Return a log with three one-record batches per segment, starting with an aborted transaction."""
    log = open_log(disk, **SMALL)
    log.append(idempotent(7, 0, transactional=True), 0, NOW)
    log.append(marker(7, ABORT), 0, NOW, origin=AppendOrigin.COORDINATOR)
    for n in range(2, batches):
        log.append(idempotent(8, n - 2, at=NOW + n), n // 3, NOW)
    return log


def overwrite(disk: MemoryDisk, name: str, data: bytes, at: int = 0) -> None:
    file = disk.open(name, create=True)
    file.pwritev([data], at)
    file.close()


def cut(disk: MemoryDisk, name: str, size: int) -> None:
    file = disk.open(name)
    file.truncate(size)
    file.close()


def state(log: PartitionLog) -> tuple[object, ...]:
    return (
        log.leo,
        content(log),
        log.epochs.entries,
        sorted(log.producers.snapshot_entries()),
        log.aborted_transactions(0, 1 << 40),
        [list(segment.offsets.positions) for segment in log.segments],
        [segment.max_timestamp for segment in log.segments],
    )


def test_after_a_kill_no_written_record_is_missing() -> None:
    disk = new_disk()
    log = filled(disk)
    assert state(reopened(log, disk, clean=False, **SMALL)) == state(log)


@pytest.mark.parametrize("base_offset", [6, 1 << 40], ids=["repeated", "beyond the index"])
def test_a_batch_with_a_corrupt_base_offset_is_removed(base_offset: int) -> None:
    """The CRC does not cover the base offset."""
    disk = new_disk()
    log = filled(disk)
    before = content(log)
    overwrite(disk, path(6), base_offset.to_bytes(8), at=88)
    again = reopened(log, disk, clean=False, **SMALL)
    assert (again.leo, content(again)) == (7, before[:-88])


def test_an_incomplete_batch_at_the_end_is_removed() -> None:
    disk = new_disk()
    log = filled(disk)
    before = content(log)
    cut(disk, path(6), 88 + 50)
    again = reopened(log, disk, clean=False, **SMALL)
    assert (again.leo, content(again), disk.size(path(6))) == (7, before[:-88], 88)
    assert again.append(idempotent(8, 5), 2, NOW).base_offset == 7


@pytest.mark.parametrize("tail", [bytes(200), b"\xff" * 200, bytes(16) + b"\1" + bytes(100)])
def test_garbage_at_the_end_is_removed(tail: bytes) -> None:
    disk = new_disk()
    log = filled(disk)
    before = state(log)
    overwrite(disk, path(6), tail, disk.size(path(6)))
    assert state(reopened(log, disk, clean=False, **SMALL)) == before


def test_recovery_truncates_the_log_at_a_corrupt_batch() -> None:
    disk = new_disk()
    log = filled(disk)
    before = content(log)
    overwrite(disk, path(3), b"X", 88 + 80)
    again = reopened(log, disk, clean=False, **SMALL)
    assert (again.leo, content(again)) == (4, before[: 4 * 88 - (88 - 78)])
    assert [name for name in disk.list(DIRECTORY) if name.endswith(".log")] == [f"{0:020d}.log", f"{3:020d}.log"]
    assert again.epochs.latest == 1


class RecordingWorkers(InlineWorkers):
    def __init__(self, disk: MemoryDisk) -> None:
        super().__init__(disk)
        self.jobs: list[ProcessJob] = []

    def start_in_process(self, job: ProcessJob, *how: Any) -> Callable[[], None]:
        self.jobs.append(job)
        return super().start_in_process(job, *how)


@pytest.mark.parametrize("suffix", [".index", ".timeindex"])
@pytest.mark.parametrize("corruption", ["missing", "torn", "goes back"])
def test_a_missing_index_is_built_in_a_worker_process(
    suffix: str, corruption: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(log_loader, "UNINDEXED_BYTES", 0)
    disk = new_disk()
    log = filled(disk)
    log.close()
    name = path(3, suffix)
    before = disk.read(name)
    if corruption == "missing":
        disk.remove(name)
    elif corruption == "torn":
        cut(disk, name, len(before) - 1)
    else:
        overwrite(disk, name, b"\xff" * 12, len(before) - 12)
    workers, point = RecordingWorkers(disk), log.recovery_point
    checkpoint = log_loader.LogCheckpoint(point, clean=True)
    run_to_end(log_loader.load_in_steps(log.files, DIRECTORY, log.configs, checkpoint, NOW, workers))
    assert workers.jobs == [RebuildIndexes((SegmentLocation.of(DIRECTORY, log.segments[1]),))]
    assert disk.read(name) == before


def test_the_indexes_of_many_segments_are_built_by_one_process() -> None:
    """A job for each segment would take thousands of round trips in a directory with thousands of segments."""
    disk = new_disk()
    log = filled(disk, 60)
    log.close()
    before = {name: disk.read(name) for name in disk.files() if name.endswith("index")}
    for name in before:
        disk.remove(name) if name.endswith(".index") else cut(disk, name, 1)
    workers, point = RecordingWorkers(disk), log.recovery_point
    checkpoint = log_loader.LogCheckpoint(point, clean=True)
    run_to_end(log_loader.load_in_steps(log.files, DIRECTORY, log.configs, checkpoint, NOW, workers))
    assert len(workers.jobs) == 1
    assert {name: disk.read(name) for name in before if not name.endswith("txnindex")} == {
        name: data for name, data in before.items() if not name.endswith("txnindex")
    }


@pytest.mark.parametrize("left", [0, 1, 1000])
def test_offset_index_that_lacks_many_trailing_entries_is_rebuilt_at_startup(
    left: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Without the missing entries, each read past the end of the index would scan every batch."""
    monkeypatch.setattr(log_loader, "UNINDEXED_BYTES", 0)
    monkeypatch.setattr(log_segment, "UNINDEXED_BYTES", 0)
    disk = new_disk()
    log = open_log(disk, index_interval_bytes=0)
    for _ in range(log_segment.HEADERS_PER_STEP + left + 1):
        log.append(records(1), 0, NOW)
    log.close()
    before = disk.read(path(0, ".index"))
    cut(disk, path(0, ".index"), 8 * left)
    reopened(log, disk, clean=True, index_interval_bytes=0)
    assert disk.read(path(0, ".index")) == before


@given(st.integers(0, 99), st.binary(min_size=1, max_size=600), st.lists(st.integers(0, 99), min_size=1))
def test_corrupt_entries_inside_an_offset_index_are_removed(entry: int, rubble: bytes, wanted: list[int]) -> None:
    """The ends of the index look valid, so only a read finds the corruption, too late to rebuild the index."""
    disk = new_disk()
    log = open_log(disk, index_interval_bytes=0)
    for _ in range(101):
        log.append(records(1), 0, NOW)
    log.close()
    name = path(0, ".index")
    size = disk.size(name)
    overwrite(disk, name, rubble[: size - 8 - 8 * entry], 8 * entry)
    again = reopened(log, disk, clean=True, index_interval_bytes=0)
    assert disk.size(name) == size
    assert [batch.header(again.read(offset, 1, 101).data).base_offset for offset in wanted] == wanted
    assert again.segments[0].offsets.offsets[-1] == 100


def test_segments_below_the_recovery_point_are_not_read() -> None:
    disk = new_disk()
    log = filled(disk)
    log.flush()
    overwrite(disk, path(0), b"X", 70)
    again = reopened(log, disk, clean=False, **SMALL)
    assert again.leo == 8
    again.recovery_point = 0
    assert reopened(again, disk, clean=False, **SMALL).leo == 0


def test_recovery_truncates_at_an_offset_gap_unless_the_log_is_compacted() -> None:
    disk = new_disk()
    log = filled(disk)
    cut(disk, path(3), 88)
    assert reopened(log, disk, clean=False, **SMALL).leo == 4
    disk = new_disk()
    log = filled(disk)
    cut(disk, path(3), 88)
    assert reopened(log, disk, clean=False, cleanup_policy=frozenset({"compact"}), **SMALL).leo == 8


@pytest.mark.parametrize("suffix", [".index", ".timeindex"])
@pytest.mark.parametrize("corruption", ["missing", "torn", "wrong", "empty room"])
def test_corrupt_index_is_rebuilt_even_after_a_clean_shutdown(suffix: str, corruption: str) -> None:
    disk = new_disk()
    log = filled(disk)
    before = state(log)
    log.close()
    name = path(3, suffix)
    if corruption == "missing":
        disk.remove(name)
    elif corruption == "torn":
        cut(disk, name, 7)
    elif corruption == "wrong":
        overwrite(disk, name, b"\0\0\0\1\0\0\0\2" if suffix == ".index" else b"\0" * 8)
    else:
        overwrite(disk, name, bytes(1000), disk.size(name))
    again = reopened(log, disk, clean=True, **SMALL)
    for offset in range(8):
        assert batch.header(again.read(offset, 1, 8).data).base_offset == offset
    if corruption != "wrong":
        assert state(again) == before


def test_corrupt_batch_leaves_the_index_and_later_batches_usable() -> None:
    disk = new_disk()
    log = open_log(disk, index_interval_bytes=300)
    for _ in range(30):
        log.append(records(1), 0, NOW)
    size = log.size // 30
    before = log.segments[0].offsets.offsets[:]
    overwrite(disk, path(0), bytes(size), 17 * size)
    for offset in range(17, 20):
        with pytest.raises(Rejected, match="No record batch"):
            log.read(offset, 1, 30)
    assert batch.header(log.read(25, 1, 30).data).base_offset == 25
    assert log.segments[0].offsets.offsets == before


@pytest.mark.parametrize("corruption", ["missing", "corrupt"])
def test_missing_or_corrupt_producer_snapshot_is_rebuilt_from_the_log(corruption: str) -> None:
    disk = new_disk()
    log = filled(disk)
    before = state(log)
    log.close()
    if corruption == "missing":
        disk.remove(path(8, ".snapshot"))
    else:
        overwrite(disk, path(8, ".snapshot"), b"X", 20)
    assert state(reopened(log, disk, clean=True, **SMALL)) == before


def test_corrupt_segment_after_the_only_producer_snapshot_is_truncated() -> None:
    disk = new_disk()
    log = filled(disk, 7)
    log.configs = replace(log.configs, retention_bytes=0)
    log.tick(0, NOW, 6)
    log.append(idempotent(8, 5), 2, NOW)
    assert [segment.base for segment in log.segments] == [6]
    overwrite(disk, path(6), bytes(88), 88)
    again = reopened(log, disk, clean=False, **SMALL)
    assert (again.leo, again.size) == (7, 88)


def test_log_that_is_corrupt_despite_a_clean_shutdown_is_recovered() -> None:
    disk = new_disk()
    log = filled(disk)
    log.close()
    cut(disk, path(6), 88 + 50)
    assert reopened(log, disk, clean=True, **SMALL).leo == 7


def test_leftover_deleted_cleaned_and_index_swap_files_are_removed() -> None:
    disk = new_disk()
    log = filled(disk)
    before = state(log)
    log.close()
    for name in (path(0, ".log.deleted"), path(0, ".log.cleaned"), path(0, ".index.cleaned"), path(3, ".index.swap")):
        overwrite(disk, name, b"anything")
    overwrite(disk, path(1, ".index"), b"an index without log")
    snapshot = f"{DIRECTORY}/00000000000000000211-0000000002.checkpoint"
    overwrite(disk, snapshot, b"a snapshot of the metadata")
    again = reopened(log, disk, clean=True, **SMALL)
    assert state(again) == before
    assert disk.exists(snapshot)
    assert not [name for name in disk.list(DIRECTORY) if name.endswith((".deleted", ".cleaned", ".swap"))]
    assert not disk.exists(path(1, ".index"))


def test_a_compaction_that_had_written_its_swap_file_is_finished() -> None:
    disk = new_disk()
    log = filled(disk)
    before = content(log)
    log.close()
    first = disk.size(path(0))
    cleaned = before[: 88 + 78] + before[first + 88 : first + 264]  # offsets 0, 1, 4 and 5
    overwrite(disk, path(0, ".log.swap"), cleaned)
    overwrite(disk, path(0, ".index.swap"), b"an index")
    again = reopened(log, disk, clean=True, cleanup_policy=frozenset({"compact"}), **SMALL)
    assert content(again) == cleaned + before[first + 264 :]
    assert [segment.base for segment in again.segments] == [0, 6]
    assert again.aborted_transactions(0, 100) == log.aborted_transactions(0, 100)


def test_log_that_ends_before_its_start_offset_is_reset_to_that_offset() -> None:
    disk = new_disk()
    log = filled(disk)
    log.log_start_offset = 20
    again = reopened(log, disk, clean=False, **SMALL)
    assert (again.log_start_offset, again.leo, again.size) == (20, 20, 0)
    assert again.epochs.entries == []


def test_recovery_replaces_stale_leader_epoch_checkpoint_entries_from_the_log() -> None:
    disk = new_disk()
    log = filled(disk)
    overwrite(disk, f"{DIRECTORY}/leader-epoch-checkpoint", b"0\n3\n0 0\n1 1\n5 4\n")
    again = reopened(log, disk, clean=False, **SMALL)
    assert again.epochs.entries == [(0, 0), (1, 3), (2, 6)]


@pytest.mark.parametrize("earlier_batches", [b"", bytes(records(1))], ids=["first", "after a batch"])
def test_pre_0_11_message_format_is_rejected_and_the_file_is_kept(earlier_batches: bytes) -> None:
    disk = new_disk()
    disk.make_dirs(DIRECTORY)
    message = bytes([1, 0]) + bytes(8) + b"\xff\xff\xff\xff" + b"\0\0\0\1v"
    data = bytes(8) + (len(message) + 4).to_bytes(4, "big") + zlib.crc32(message).to_bytes(4, "big") + message
    overwrite(disk, path(0), earlier_batches + 3 * data)
    with pytest.raises(Rejected) as rejection:
        open_log(disk)
    assert rejection.value.code is ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT
    assert disk.size(path(0)) == len(earlier_batches) + 3 * len(data)


def kafka_fixture(name: str) -> tuple[MemoryDisk, dict[str, bytes]]:
    disk, files = new_disk(), {}
    disk.make_dirs(DIRECTORY)
    for file in sorted((FIXTURES / name).iterdir()):
        files[f"{DIRECTORY}/{file.name}"] = file.read_bytes()
        overwrite(disk, f"{DIRECTORY}/{file.name}", file.read_bytes())
    return disk, files


@pytest.mark.parametrize(("name", "leo"), [("plain", 23), ("txn", 11)])
@pytest.mark.parametrize("clean", [True, False])
def test_a_log_of_apache_kafka_is_opened_and_written_back_unchanged(name: str, leo: int, clean: bool) -> None:
    """After a crash everything except the batches is rebuilt, and must be the same as Kafka's."""
    disk, files = kafka_fixture(name)
    log = open_log(disk, checkpoint=LogCheckpoint(clean=clean), index_interval_bytes=200 if name == "plain" else 4096)
    assert log.leo == leo
    log.close()
    ours = {path: data for path, data in disk.files().items() if path.startswith(DIRECTORY)}
    ours.pop(f"{DIRECTORY}/leader-epoch-checkpoint", None)
    assert ours == files


def test_replicating_a_kafka_leaders_log_produces_files_identical_to_the_leaders() -> None:
    _, files = kafka_fixture("txn")
    disk = new_disk()
    log = open_log(disk)
    log.append_as_follower(files[path(0)])
    log.close()
    ours = {name: data for name, data in disk.files().items() if not name.endswith("-checkpoint")}
    assert ours == files
