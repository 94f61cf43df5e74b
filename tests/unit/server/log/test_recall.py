"""A producer may retry its last five batches even after a clean shutdown, though a snapshot has only the last batch."""

import pytest

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch
from kcli_server.log.partition_log import Appended, PartitionLog
from kcli_server.log.producer_snapshot_format import SnapshotEntry
from kcli_server.log.producer_state_manager import ProducerStateManager
from kcli_server.log.producer_state_replay import LOOKBACK_MS
from tests.support.server_parts.logs import NOW, idempotent, new_disk, open_log, reopened


def again(log: PartitionLog, producer_id: int, sequence: int, **options: int) -> tuple[int, bool]:
    """Append a batch, and return its offset and whether it was recognized as a duplicate."""
    appended: Appended = log.append(idempotent(producer_id, sequence, **options), 0, NOW)
    return appended.base_offset, appended.duplicate


@pytest.mark.parametrize("segment_bytes", [1 << 30, 400])
def test_last_five_batches_are_deduplicated_after_a_clean_shutdown(segment_bytes: int) -> None:
    disk = new_disk()
    log = open_log(disk, segment_bytes=segment_bytes, index_interval_bytes=0)
    for sequence in range(0, 14, 2):
        log.append(idempotent(1, sequence, count=2), 0, NOW)
        log.append(idempotent(2, sequence, count=2), 0, NOW)
    log = reopened(log, disk, clean=True, segment_bytes=segment_bytes, index_interval_bytes=0)
    assert [again(log, 1, sequence, count=2) for sequence in range(4, 14, 2)] == [(8 + 4 * n, True) for n in range(5)]
    assert [again(log, 2, sequence, count=2) for sequence in range(4, 14, 2)] == [(10 + 4 * n, True) for n in range(5)]
    assert again(log, 1, 14) == (28, False)


def test_sixth_last_batch_is_not_deduplicated_after_a_restart() -> None:
    disk = new_disk()
    log = open_log(disk)
    for sequence in range(6):
        log.append(idempotent(1, sequence), 0, NOW)
    log = reopened(log, disk, clean=True)
    with pytest.raises(Rejected, match="OUT_OF_ORDER"):
        again(log, 1, 0)
    assert again(log, 1, 1) == (1, True)


def test_retry_with_an_old_producer_epoch_is_rejected_after_a_restart() -> None:
    disk = new_disk()
    log = open_log(disk)
    log.append(idempotent(1, 0), 0, NOW)
    log.append(idempotent(1, 0, epoch=1), 0, NOW)
    log.append(idempotent(1, 1, epoch=1), 0, NOW)
    log = reopened(log, disk, clean=True)
    assert again(log, 1, 0, epoch=1) == (1, True)
    with pytest.raises(Rejected, match="EPOCH"):
        again(log, 1, 0)


def test_batches_of_long_inactive_producers_are_not_restored() -> None:
    disk = new_disk()
    log = open_log(disk)
    for sequence in range(3):
        log.append(idempotent(1, sequence, at=NOW), 0, NOW)
    log = reopened(log, disk, clean=True, timestamp_ms=NOW + LOOKBACK_MS + 1)
    assert again(log, 1, 2) == (2, True)
    with pytest.raises(Rejected, match="OUT_OF_ORDER"):
        again(log, 1, 0)


def test_duplicates_are_recognized_after_a_truncation() -> None:
    """A follower may truncate its log and then become leader, when the producer has received none of its responses."""
    disk = new_disk()
    log = open_log(disk, segment_bytes=400)
    for sequence in range(12):
        log.append(idempotent(1, sequence), 0, NOW)
    assert len(log.segments) > 2
    roll = log.segments[-1].base
    log.truncate_to(roll)  # the snapshot there has the last batch before it
    assert [again(log, 1, sequence) for sequence in range(roll - 5, roll)] == [(n, True) for n in range(roll - 5, roll)]
    assert again(log, 1, roll) == (roll, False)


def test_the_last_batches_of_many_producers_are_restored() -> None:
    disk = new_disk()
    log = open_log(disk, segment_bytes=1 << 20, index_interval_bytes=0)
    for sequence in range(6):
        for producer in range(1, 201):
            log.append(idempotent(producer, sequence), 0, NOW)
    log = reopened(log, disk, clean=True, segment_bytes=1 << 20, index_interval_bytes=0)
    for producer in range(1, 201):
        assert [again(log, producer, sequence) for sequence in range(1, 6)] == [
            (200 * sequence + producer - 1, True) for sequence in range(1, 6)
        ]


def test_batches_with_old_timestamps_are_deduplicated_after_a_restart() -> None:
    """Copied records have their old timestamps, and may be sent again like all others."""
    disk = new_disk()
    log = open_log(disk)
    for sequence in range(3):
        log.append(idempotent(1, sequence, at=NOW - 2 * LOOKBACK_MS), 0, NOW)
    log = reopened(log, disk, clean=True, timestamp_ms=NOW)
    assert again(log, 1, 0) == (0, True)


def test_producer_state_recovery_stops_reading_once_all_recent_batches_are_found() -> None:
    states = ProducerStateManager()
    heads = [batch.header(idempotent(1, sequence)) for sequence in range(9)]
    heads = [head._replace(base_offset=offset) for offset, head in enumerate(heads)]
    states.load_snapshot(
        [
            SnapshotEntry(1, 0, 9, 9, 0, NOW, -1, -1),
            SnapshotEntry(2, 0, 70, 50, 0, NOW - 2, -1, -1),
            SnapshotEntry(3, 0, 0, 51, 0, NOW, -1, -1),
        ]
    )
    assert states.restore_batches(heads[6:], since_ms=NOW - 1), (
        "producer 1 has four; 2 was last heard too long ago, 3 began here"
    )
    assert not states.restore_batches(heads[4:6], since_ms=NOW - 1)
    assert states.restore_batches(heads[:4], since_ms=NOW - 2)
