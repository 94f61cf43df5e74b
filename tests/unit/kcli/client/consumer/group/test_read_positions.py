"""Which records count as read, so that their offsets may be committed."""

from uuid import UUID

import pytest

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import BatchRules, ChunkSplitter, FetchedChunk
from kcli.client.consumer.group.read_positions import ReadPositions
from kcli.client.consumer.read_log import OffsetOrigin, ReadLog
from kcli.client.model import TopicPartition
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build, empty

T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)


def chunk_of(partition: int, first: int, count: int, batch_count: int = 1) -> FetchedChunk:
    records = [Record(0, 0, None, b"%d" % n) for n in range(count)]
    data = memoryview(b"".join(build(records, base_offset=first + n * count) for n in range(batch_count)))
    fetched = FetchedPartition("t", partition, 0, -1, -1, 0, (), data)
    (chunk,) = ChunkSplitter(fetched, first, BatchRules(committed=False, check_crcs=True)).split()
    return chunk


@pytest.mark.parametrize(("start", "position"), [(0, 0), (3, 5)])
def test_an_empty_batch_is_read_only_after_the_records_before_it(start: int, position: int) -> None:
    data = memoryview(build([Record(0, 0, b"k", b"v")] * 3) + empty(3, 5, 0))
    fetched = FetchedPartition("t", 0, 0, -1, -1, 0, (), data)
    reading = ReadPositions()
    reading.add(ChunkSplitter(fetched, start, BatchRules(committed=False, check_crcs=True)).split())
    reading.next_records(500)
    assert reading.position(T0, fetched=5) == position


def test_a_position_advances_only_when_its_records_are_marked_as_read() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5), chunk_of(0, 15, 5)])
    assert reading.position(T0, fetched=20) == 10
    reading.mark_read({T0: 12})
    assert reading.position(T0, 20) == 12
    reading.mark_read({T0: 15})
    assert reading.position(T0, 20) == 15


def test_position_is_the_fetch_position_once_all_records_are_read() -> None:
    """The fetch position may be beyond the last record, because transaction markers have offsets, too."""
    reading = ReadPositions()
    assert reading.position(T1, 7) == 7
    reading.add([chunk_of(0, 10, 5)])
    reading.mark_read({T0: 15})
    assert reading.position(T0, 17) == 17


def test_a_position_has_the_origin_of_the_last_processed_record_whatever_the_fetcher_reads_by_now() -> None:
    old_id, new_id = UUID(int=1), UUID(int=2)
    logs = {T0: ReadLog(OffsetOrigin(old_id, 2), {3: 10, 4: 12})}
    reading = ReadPositions(logs.get)
    reading.add([chunk_of(0, 10, 5)])
    logs[T0] = ReadLog(OffsetOrigin(new_id), {0: 0})
    assert [reading.origin(T0, offset) for offset in (10, 12, 13)] == [(old_id, 2), (old_id, 3), (old_id, 4)]
    reading.add([chunk_of(0, 0, 5)])
    assert reading.origin(T0, 10) == (old_id, 2)
    reading.mark_read({T0: 3})
    assert reading.origin(T0, 3) == (new_id, 0)


def test_a_stopped_partition_keeps_its_origin_after_the_fetcher_has_dropped_it() -> None:
    old, new = OffsetOrigin(UUID(int=1), 2), OffsetOrigin(UUID(int=2))
    logs = {T0: ReadLog(old), T1: ReadLog(old)}
    reading = ReadPositions(logs.get)
    reading.add([chunk_of(0, 10, 5)])
    logs[T0] = ReadLog(new)
    reading.stop_partition(T0, fetched=0)
    reading.stop_partition(T1, fetched=7)
    logs.clear()
    assert (reading.origin(T0, 10), reading.origin(T1, 7)) == (old, old)


def test_next_records_returns_at_most_the_limit_across_batches() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 0, 3), chunk_of(1, 5, 4)])
    polls = [[(partition[1], record.offset) for partition, record in reading.next_records(3)] for _ in range(4)]
    assert polls == [[(0, 0), (0, 1), (0, 2)], [(1, 5), (1, 6), (1, 7)], [(1, 8)], []]


def test_stopping_a_partition_discards_its_fetched_but_undelivered_records() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5), chunk_of(0, 15, 5), chunk_of(1, 0, 1)])
    assert reading.next_chunk()
    reading.stop_partition(T0, fetched=20)
    rest = reading.next_chunk()
    assert rest
    assert (rest.partition, reading.next_chunk()) == (1, None)
    reading.mark_read({T0: 15})
    assert reading.position(T0, -1) == 15


def test_forgetting_a_partition_discards_its_buffered_records_and_its_position() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5)])
    reading.forget([T0])
    assert reading.next_chunk() is None
    assert reading.position(T0, 3) == 3


@pytest.mark.parametrize(("forgotten", "expected"), [(T0, []), (T1, [1, 2, 3])])
def test_the_rest_of_a_partly_returned_chunk_is_discarded_only_with_its_partition(
    forgotten: TopicPartition, expected: list[int]
) -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 0, 2, batch_count=2)])
    reading.next_records(1)
    reading.forget([forgotten])
    assert [record.offset for _, record in reading.next_records(10)] == expected
