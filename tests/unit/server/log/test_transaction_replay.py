"""Indexes that are removed or corrupt are rebuilt with their aborted transactions."""

from collections.abc import Callable
from random import Random

import pytest

from kcli_server.log import txn_index
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.support.server_parts.log_dirs import EIO
from tests.support.server_parts.logs import ABORT, COMMIT, DIRECTORY, NOW, idempotent, marker, new_disk, open_log

CLEAN = LogCheckpoint(clean=True)
ABORTED = [(8, 2, 4, 3), (9, 3, 5, 6)]  # producer, first offset, marker's offset, last stable offset
ZEROED_ENTRY = bytes(txn_index.ENTRY_BYTES)
FIRST_TXN_INDEX = f"{DIRECTORY}/{0:020}.txnindex"


def stopped_log() -> MemoryDisk:
    """Each batch has its own segment. A committed transaction precedes two aborted ones, which overlap."""
    disk = new_disk()
    log = open_log(disk)
    for data in (
        idempotent(8, 0, transactional=True),
        marker(8, COMMIT),
        idempotent(8, 1, transactional=True),
        idempotent(9, 0, transactional=True),
        marker(8, ABORT),
        marker(9, ABORT),
    ):
        log.roll(NOW)
        log.append(data, 0, NOW, origin=AppendOrigin.COORDINATOR)
    log.close()
    return disk


def remove(disk: MemoryDisk, bases: range, *suffixes: str) -> None:
    for name in disk.list(DIRECTORY):
        if name.endswith(suffixes) and int(name.partition(".")[0]) in bases:
            disk.remove(f"{DIRECTORY}/{name}")
    disk.sync_dir(DIRECTORY)


def restarted(disk: MemoryDisk) -> PartitionLog:
    return open_log(disk, checkpoint=CLEAN, timestamp_ms=2 * NOW)  # so late that no producer retries a batch


@pytest.mark.parametrize("snapshots", [range(0), range(4, 6), range(7)], ids=str)
@pytest.mark.parametrize("indexes", [range(4, 5), range(5, 6), range(6)], ids=str)
def test_rebuilt_indexes_have_the_same_aborted_transactions(indexes: range, snapshots: range) -> None:
    disk = stopped_log()
    remove(disk, indexes, "index")
    remove(disk, snapshots, ".snapshot")
    assert restarted(disk).aborted_transactions(0, 6) == ABORTED


@pytest.mark.parametrize("is_zeroed", [False, True], ids=["removed", "zeroed"])
def test_no_crash_during_the_rebuild_loses_an_aborted_transaction(is_zeroed: bool) -> None:
    disk, crashed_disks, rng = stopped_log(), list[MemoryDisk](), Random(0)
    if is_zeroed:
        disk.replace(f"{DIRECTORY}/{4:020}.txnindex", ZEROED_ENTRY)
    else:
        remove(disk, range(4, 5), "index")
    disk.before = lambda operation, path: crashed_disks.extend(disk.crashed(rng, temper) for temper in Temper)
    restarted(disk)
    assert crashed_disks
    for crashed in crashed_disks:
        crashed.before = lambda operation, path: None
        assert restarted(crashed).aborted_transactions(0, 6) == ABORTED


def test_a_corrupt_earlier_segment_neither_truncates_the_log_nor_hides_committed_records() -> None:
    disk = stopped_log()
    remove(disk, range(4, 6), "index")
    remove(disk, range(6), ".snapshot")
    disk.open(f"{DIRECTORY}/{1:020}.log").pwritev([bytes(20)], 0)
    log = restarted(disk)
    assert (log.leo, log.aborted_transactions(0, 6)) == (6, ABORTED)


@pytest.mark.parametrize(("base", "snapshots"), [(3, range(6)), (4, range(0))], ids=["no marker", "a snapshot"])
def test_earlier_segments_are_read_only_for_markers_without_a_snapshot(base: int, snapshots: range) -> None:
    disk = stopped_log()
    remove(disk, range(base, base + 1), "index")
    remove(disk, snapshots, ".snapshot")
    disk.fail(EIO, "read", "*[012].log")
    assert restarted(disk).aborted_transactions(0, 6) == ABORTED


def log_with_four_aborts() -> MemoryDisk:
    """One segment has the transactions of producer 0 at the offsets 0, 2, 4 and 6, each followed by its marker."""
    disk = new_disk()
    log = open_log(disk)
    for sequence in range(4):
        log.append(idempotent(0, sequence, transactional=True), 0, NOW)
        log.append(marker(0, ABORT), 0, NOW, origin=AppendOrigin.COORDINATOR)
    log.close()
    return disk


@pytest.mark.parametrize(
    "corrupt",
    [
        pytest.param(lambda data: bytes(len(data)), id="only zeros"),
        pytest.param(lambda data: ZEROED_ENTRY + data[len(ZEROED_ENTRY) :], id="zeros at the start"),
        pytest.param(lambda data: data[:-16] + bytes(16), id="zeros at the end"),
        pytest.param(lambda data: data + ZEROED_ENTRY, id="zeros after the end"),
        pytest.param(lambda data: data[:-1], id="torn"),
    ],
)
def test_a_corrupt_transaction_index_is_rebuilt_at_startup(corrupt: Callable[[bytes], bytes]) -> None:
    disk = log_with_four_aborts()
    intact = disk.read(FIRST_TXN_INDEX)
    disk.replace(FIRST_TXN_INDEX, corrupt(intact))
    assert [txn.first_offset for txn in restarted(disk).aborted_transactions(0, 8)] == [0, 2, 4, 6]
    assert disk.read(FIRST_TXN_INDEX) == intact


def test_a_zeroed_entry_within_a_transaction_index_hides_no_transaction() -> None:
    disk = log_with_four_aborts()
    disk.open(FIRST_TXN_INDEX).pwritev([ZEROED_ENTRY], len(ZEROED_ENTRY))
    assert [txn.first_offset for txn in restarted(disk).aborted_transactions(0, 8)] == [0, 2, 4, 6]


def test_a_zeroed_index_of_a_segment_without_markers_is_rebuilt_only_once(caplog: pytest.LogCaptureFixture) -> None:
    disk = stopped_log()
    disk.replace(FIRST_TXN_INDEX, ZEROED_ENTRY)
    for _ in range(2):
        assert restarted(disk).aborted_transactions(0, 6) == ABORTED
    assert caplog.text.count("Rebuilding the indexes of 1 segments") == 1
