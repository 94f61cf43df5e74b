"""Which records count as read, so that their offsets may be committed."""

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import BatchRules, ChunkSplitter, FetchedChunk
from kcli.client.consumer.group.read_positions import ReadPositions
from kcli.client.model import TopicPartition
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build

T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)


def chunk_of(partition: int, first: int, count: int) -> FetchedChunk:
    data = memoryview(build([Record(0, 0, None, b"%d" % n) for n in range(count)], base_offset=first))
    row = FetchedPartition("t", partition, 0, -1, -1, 0, (), data)
    (chunk,) = ChunkSplitter(row, first, BatchRules(committed=False, check_crcs=True)).split()
    return chunk


def test_a_position_advances_only_when_its_records_are_marked_as_read() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5), chunk_of(0, 15, 5)])
    assert reading.position(T0, fetched=20) == 10
    reading.mark_read({T0: 12})
    assert reading.position(T0, 20) == 12
    reading.mark_read({T0: 15})
    assert reading.position(T0, 20) == 15


def test_where_all_is_read_the_position_is_where_the_fetcher_stands() -> None:
    """The end may be higher than the last record, because transaction markers have offsets, too."""
    reading = ReadPositions()
    assert reading.position(T1, 7) == 7
    reading.add([chunk_of(0, 10, 5)])
    reading.mark_read({T0: 15})
    assert reading.position(T0, 17) == 17


def test_a_poll_has_so_many_records_whatever_the_batches_hold() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 0, 3), chunk_of(1, 5, 4)])
    polls = [[(key[1], record.offset) for key, record in reading.next_records(3)] for _ in range(4)]
    assert polls == [[(0, 0), (0, 1), (0, 2)], [(1, 5), (1, 6), (1, 7)], [(1, 8)], []]


def test_of_a_partition_that_will_be_lost_only_what_was_taken_may_still_be_read() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5), chunk_of(0, 15, 5), chunk_of(1, 0, 1)])
    assert reading.next_chunk()
    reading.stop_partition(T0, fetched=20)
    rest = reading.next_chunk()
    assert rest
    assert (rest.partition, reading.next_chunk()) == (1, None)
    reading.mark_read({T0: 15})
    assert reading.position(T0, -1) == 15


def test_a_partition_that_was_lost_begins_anew() -> None:
    reading = ReadPositions()
    reading.add([chunk_of(0, 10, 5)])
    reading.forget([T0])
    assert reading.next_chunk() is None
    assert reading.position(T0, 3) == 3
