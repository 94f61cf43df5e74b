"""Appending to a log and reading from it."""

from random import Random

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_server.log.log_loader import LogCheckpoint
from kcli_server.log.log_reader import FoundOffset
from kcli_server.log.partition_log import Appended, AppendOrigin, LogSlice, PartitionLog, StorageFailed
from tests.support.server_parts.logs import (
    ABORT,
    NOW,
    at_time,
    content,
    idempotent,
    marker,
    new_disk,
    open_log,
    records,
    reopened,
)
from tests.support.thorough import seeds

EIO = 5


def rejection_code(log: PartitionLog, data: bytearray, origin: AppendOrigin = AppendOrigin.CLIENT) -> ErrorCode:
    before = (log.leo, log.size, log.producers.snapshot_entries(), log.epochs.entries)
    with pytest.raises(Rejected) as rejection:
        log.append(data, 0, NOW, origin=origin)
    assert (log.leo, log.size, log.producers.snapshot_entries(), log.epochs.entries) == before
    return rejection.value.code


def test_an_append_gets_the_next_offsets_and_the_leader_epoch() -> None:
    log = open_log(new_disk())
    assert log.append(records(3), 4, NOW) == Appended(0, 2, -1, 0, False)
    assert log.append(records(2), 4, NOW) == Appended(3, 4, -1, 0, False)
    heads = [head for _, head in batch.headers(content(log))]
    assert [(head.base_offset, head.partition_leader_epoch) for head in heads] == [(0, 4), (3, 4)]
    assert (log.leo, log.epochs.entries) == (5, [(4, 0)])


def test_buffered_batches_get_offsets_but_are_unreadable_until_written_to_disk() -> None:
    log = open_log(new_disk())
    log.append(records(1), 0, NOW)
    log.stage(records(1), 0, NOW)
    log.stage(records(1), 0, NOW)
    assert log.leo == 3
    assert log.read(0, 1000, log.leo).next_offset == 1
    assert log.read(2, 1000, log.leo) == LogSlice(b"", 2, 0, 88)
    log.write()
    assert log.read(0, 1000, log.leo).next_offset == 3


def test_buffered_batches_are_written_to_the_segment_in_one_disk_write() -> None:
    disk = new_disk()
    log = open_log(disk)
    writes: list[str] = []
    disk.before = lambda operation, path: writes.append(path) if operation == "write" else None
    for _ in range(5):
        log.stage(records(1), 0, NOW)
    assert writes == []
    log.write()
    assert writes == ["/data/t-0/00000000000000000000.log"]


def test_append_sets_offsets_in_place_only_in_a_writable_buffer() -> None:
    log = open_log(new_disk())
    log.append(records(3), 0, NOW)
    mine, theirs = records(1), bytes(records(1))
    log.append(memoryview(mine), 2, NOW)
    log.append(theirs, 2, NOW)
    assert batch.header(mine)[:3] == (3, len(mine) - 12, 2)
    assert batch.header(theirs).base_offset == 0


def test_a_duplicate_batch_gets_its_original_offset() -> None:
    log = open_log(new_disk())
    first = log.append(idempotent(7, 0, 2), 0, NOW)
    log.append(records(1), 0, NOW)
    assert log.append(idempotent(7, 0, 2), 0, NOW) == Appended(0, 1, NOW, 0, True)
    assert first == Appended(0, 1, -1, 0, False)
    assert log.leo == 3


def test_rejected_batches_leave_the_log_unchanged() -> None:
    log = open_log(new_disk(), max_message_bytes=300)
    log.append(idempotent(7, 0, 2), 0, NOW)
    corrupt = records(1)
    corrupt[-1] ^= 1
    assert rejection_code(log, corrupt) is ErrorCode.CORRUPT_MESSAGE
    assert rejection_code(log, records(1, size=400)) is ErrorCode.MESSAGE_TOO_LARGE
    assert rejection_code(log, idempotent(7, 5)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert rejection_code(log, records(1) + records(1)) is ErrorCode.INVALID_RECORD
    assert rejection_code(log, marker(7, ABORT)) is ErrorCode.INVALID_RECORD
    assert rejection_code(log, records(1, at=NOW + 4_000_000)) is ErrorCode.INVALID_TIMESTAMP
    assert rejection_code(log, records(1, size=400), AppendOrigin.COORDINATOR) is ErrorCode.MESSAGE_TOO_LARGE


def test_batch_larger_than_a_segment_is_rejected() -> None:
    assert (
        rejection_code(open_log(new_disk(), segment_bytes=100), records(1, size=100)) is ErrorCode.RECORD_LIST_TOO_LARGE
    )


def test_compacted_topic_rejects_records_without_a_key() -> None:
    log = open_log(new_disk(), cleanup_policy=frozenset({"compact"}))
    assert rejection_code(log, records(1)) is ErrorCode.INVALID_RECORD
    assert log.append(records(1, key=b"k"), 0, NOW).base_offset == 0


def test_log_append_time_is_set_by_the_broker() -> None:
    log = open_log(new_disk(), message_timestamp_type="LogAppendTime")
    assert log.append(records(2, at=5), 0, NOW) == Appended(0, 1, NOW, 0, False)
    data = content(log)
    batch.verify(data)
    assert [record.timestamp for record in body.of_batch(data)] == [NOW, NOW]
    assert at_time(log, NOW) == FoundOffset(NOW, 0, 0)


def test_batches_are_recompressed_unless_compression_type_is_producer() -> None:
    log = open_log(new_disk(), compression_type="zstd")
    log.append(records(3, size=500), 0, NOW)
    log.append(records(3, size=500, codec=batch.ZSTD), 0, NOW)
    heads = [(at, head) for at, head in batch.headers(content(log))]
    assert [head.codec for _, head in heads] == [batch.ZSTD, batch.ZSTD]
    assert [len(list(body.of_batch(content(log), at))) for at, _ in heads] == [3, 3]
    plain = open_log(new_disk())
    gzipped = records(3, codec=batch.GZIP)
    plain.append(bytes(gzipped), 0, NOW)
    assert content(plain)[61:] == gzipped[61:]


def test_a_raft_leader_appends_several_batches_without_producer() -> None:
    log = open_log(new_disk())
    control = bytearray(build.build([Record(0, NOW, b"\0\0\0\2", b"\0\0")], control=True))
    assert log.append(control + records(2), 3, NOW, origin=AppendOrigin.RAFT_LEADER) == Appended(0, 2, -1, 0, False)
    assert [head.partition_leader_epoch for _, head in batch.headers(content(log))] == [3, 3]
    assert rejection_code(log, idempotent(1, 0), AppendOrigin.RAFT_LEADER) is ErrorCode.INVALID_RECORD
    assert rejection_code(log, records(1)[:-1], AppendOrigin.RAFT_LEADER) is ErrorCode.INVALID_RECORD


def test_a_follower_keeps_the_leaders_offsets_and_epochs() -> None:
    leader, follower = open_log(new_disk()), open_log(new_disk())
    for epoch, data in ((0, idempotent(7, 0, 2)), (0, records(1)), (2, idempotent(7, 2, 1))):
        leader.append(data, epoch, NOW)
    follower.append_as_follower(content(leader)[:-3])
    assert follower.leo == 3
    follower.append_as_follower(leader.read(3, 1000, 4).data)
    assert content(follower) == content(leader)
    assert follower.epochs.entries == leader.epochs.entries == [(0, 0), (2, 3)]
    assert follower.producers.snapshot_entries() == leader.producers.snapshot_entries()


def test_a_follower_ignores_batches_of_a_later_epoch_than_its_leader() -> None:
    leader, follower = open_log(new_disk()), open_log(new_disk())
    for epoch in (4, 5, 6, 5):
        leader.append(records(2), epoch, NOW)
    follower.append_as_follower(content(leader), leader_epoch=5)
    assert (follower.leo, follower.epochs.entries) == (4, [(4, 0), (5, 2)])
    follower.append_as_follower(leader.read(4, 1000, 8).data, leader_epoch=5)
    assert follower.leo == 4


def test_follower_rejects_decreasing_offsets_and_corrupt_batches() -> None:
    log = open_log(new_disk())
    log.append(records(3), 0, NOW)
    with pytest.raises(Rejected) as rejection:
        log.append_as_follower(content(log))
    assert rejection.value.code is ErrorCode.OFFSET_OUT_OF_RANGE
    data = records(1)
    batch.stamp(data, 0, 3, 0)
    data[-1] ^= 1
    with pytest.raises(Rejected) as rejection:
        log.append_as_follower(data)
    assert (rejection.value.code, log.leo) == (ErrorCode.CORRUPT_MESSAGE, 3)


def test_a_follower_accepts_a_first_batch_that_contains_its_log_start() -> None:
    """The leader's log start offset lies within a batch, which a fetch returns whole."""
    leader, follower = open_log(new_disk()), open_log(new_disk(), checkpoint=LogCheckpoint(log_start=2))
    leader.append(records(4), 0, NOW)
    follower.append_as_follower(content(leader))
    assert (follower.log_start_offset, follower.leo) == (2, 4)
    assert content(follower) == content(leader)


def test_log_rejects_all_operations_after_a_failed_write() -> None:
    """KAFKA-10778: memory and disk may differ."""
    disk = new_disk()
    log = open_log(disk)
    log.append(records(1), 0, NOW)
    disk.fail(EIO, "write", "*.log")
    with pytest.raises(StorageFailed):
        log.append(records(1), 0, NOW)
    disk.heal()
    assert log.failed
    for act in (
        lambda: log.append(records(1), 0, NOW),
        lambda: log.append_as_follower(records(1)),
        lambda: log.read(0, 100, 1),
        lambda: log.truncate_to(0),
        lambda: log.batch_by_timestamp(0, 0),
        lambda: log.tick(0, NOW, 0),
    ):
        with pytest.raises(StorageFailed):
            act()
    log.close()


def test_log_rejects_appends_after_a_failed_sync() -> None:
    """Data lost by a failed sync stays lost: a later sync would not write it."""
    disk = new_disk()
    log = open_log(disk)
    log.append(records(1), 0, NOW)
    disk.fail(EIO, "sync", times=1)
    with pytest.raises(StorageFailed):
        log.flush()
    with pytest.raises(StorageFailed):
        log.append(records(1), 0, NOW)


def test_read_error_on_first_use_after_a_restart_marks_the_log_as_failed() -> None:
    disk = new_disk()
    log = open_log(disk)
    log.append(records(1), 0, NOW)
    log = reopened(log, disk, clean=True)
    disk.fail(EIO, "read", "*.log")
    with pytest.raises(StorageFailed):
        log.append(records(1), 0, NOW)
    assert log.failed


def test_read_outside_the_log_raises_offset_out_of_range() -> None:
    log = open_log(new_disk())
    log.append(records(5), 0, NOW)
    log.advance_log_start(2)
    for offset in (-1, 1, 6):
        with pytest.raises(Rejected) as rejection:
            log.read(offset, 100, 5)
        assert rejection.value.code is ErrorCode.OFFSET_OUT_OF_RANGE
    assert log.read(5, 100, 5).data == b""
    assert log.read(2, 100, 5).next_offset == 5


def test_the_first_batch_is_returned_even_if_it_is_too_large() -> None:
    """KIP-74; without minimum_one, nothing is returned."""
    log = open_log(new_disk())
    log.append(records(1, size=500), 0, NOW)
    assert len(log.read(0, 10, 1, minimum_one=True).data) == log.size
    assert log.read(0, 10, 1, minimum_one=False) == LogSlice(b"", 0, 0, 0)


def reference_read(
    log: PartitionLog, batches: list[bytes], offset: int, max_bytes: int, end: int, minimum_one: bool
) -> list[bytes]:
    """Return the expected read: whole batches of one segment, from `offset`, below `end`, within `max_bytes`."""
    selected: list[bytes] = []
    segments = set()
    for data in batches:
        head = batch.header(data)
        if head.last_offset < offset:
            continue
        segments.add(max(segment.base for segment in log.segments if segment.base <= head.base_offset))
        too_many = sum(len(batch_) for batch_ in selected) + len(data) > max_bytes and (
            bool(selected) or not minimum_one
        )
        if head.last_offset >= end or len(segments) > 1 or too_many:
            break
        selected.append(data)
    return selected


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_every_read_agrees_with_a_linear_search(seed: int) -> None:
    rng = Random(seed)
    log = open_log(new_disk(), segment_bytes=rng.choice([800, 3000]), index_interval_bytes=rng.choice([0, 200, 1000]))
    batches: list[bytes] = []
    for _ in range(60):
        data = records(rng.randrange(1, 4), size=rng.randrange(1, 150))
        batch.stamp(data, 0, log.leo + rng.choice([0, 0, 0, 7]), 0)  # with gaps, as compaction leaves them
        log.append_as_follower(data)
        batches.append(bytes(data))
    offset = 0
    for _ in range(300):
        if rng.random() < 0.6:
            offset = rng.randrange(log.leo)
        max_bytes, end = rng.randrange(1, 1500), rng.choice([log.leo, rng.randrange(log.leo + 1)])
        minimum_one = rng.random() < 0.5
        result = log.read(offset, max_bytes, end, minimum_one=minimum_one)
        expected = reference_read(log, batches, offset, max_bytes, end, minimum_one)
        assert bytes(result.data) == b"".join(expected), (seed, offset, max_bytes, end, minimum_one)
        assert result.next_offset >= (batch.header(expected[-1]).next_offset if expected else offset)
        unread = log.find_batches(offset, max_bytes, end, minimum_one=minimum_one, at_once=0)
        assert bytes(unread.data) == b"".join(expected)
        offset = result.next_offset if result.next_offset < log.leo else 0


def test_offsets_are_found_by_timestamp() -> None:
    log = open_log(new_disk(), segment_bytes=300, index_interval_bytes=0)
    for at in (100, 300, 200, 500, 500, 400):
        log.append(records(2, at=at, step=10), 0, NOW)
    assert at_time(log, 0) == FoundOffset(100, 0, 0)
    assert at_time(log, 105) == FoundOffset(110, 1, 0)
    assert at_time(log, 200) == FoundOffset(300, 2, 0)
    assert at_time(log, 505) == FoundOffset(510, 7, 0)
    assert at_time(log, 511) is None
    assert log.largest_timestamp() == 510
    log.advance_log_start(8)
    assert at_time(log, 0) == FoundOffset(500, 8, 0)


def test_a_log_without_records_has_no_largest_timestamp() -> None:
    log = open_log(new_disk())
    assert log.largest_timestamp() == -1
    assert at_time(log, 0) is None


def test_lso_stops_at_an_open_transaction() -> None:
    log = open_log(new_disk())
    log.append(records(2), 0, NOW)
    log.append(idempotent(7, 0, 2, transactional=True), 0, NOW)
    assert log.lso(log.leo) == 2
    log.append(marker(7, ABORT), 0, NOW, origin=AppendOrigin.COORDINATOR)
    assert log.lso(log.leo) == 5
    assert [tuple(txn) for txn in log.aborted_transactions(0, 5)] == [(7, 2, 4, 5)]
    assert log.aborted_transactions(0, 2) == []


def test_the_lso_is_never_below_the_log_start() -> None:
    log = open_log(new_disk())
    log.append(idempotent(7, 0, 2, transactional=True), 0, NOW)
    log.append(records(2), 0, NOW)
    log.advance_log_start(3)
    assert log.lso(4) == 3
