"""The decisions of kcli copy: which batches keep their bytes, what is compared, and where a copy continues."""

import pytest

from kcli.commands.copy import plan
from kcli.commands.copy.comparison import compare
from kcli.commands.copy.packing import pack, without_first
from kcli.commands.copy.plan import Route
from kcli.common.ranges.offset_range import Bounds, OffsetRange
from kcli.errors import Setup
from kcli.model import NewTopic, Partition, Setting, Topic
from kcli.pipeline.decoding import FetchedBatch, own_records
from kcli.plan.record_filter import RecordFilter, record_filter
from kcli_protocol.records.batch import GZIP, HEADER_SIZE, ZSTD, Record, header
from kcli_protocol.records.build import build, rebuild, recompress, restamp_append_time

RECORDS = [Record(n, 5000 - n, b"key-%d" % n, b"value-%d" % n, (("\udcff", None),)) for n in range(10)]
SAME = {"a": Route("a", "b", 1, 1)}


def fetched(data: bytes, start: int = 0, partition: int = 0) -> FetchedBatch:
    return FetchedBatch("a", partition, header(data), memoryview(data), start)


def contents(records: list[Record]) -> list[tuple]:
    return [record[1:] for record in records]


def packed(batch: FetchedBatch, key: str | None = None) -> list[tuple]:
    (result,) = pack([batch], SAME, record_filter(key))["b", 0]
    assert result.codec == batch.head.codec
    return contents(own_records(result))


def test_a_compressed_transactional_batch_keeps_its_bytes_and_loses_its_producer() -> None:
    data = build(RECORDS, codec=GZIP, level=1, producer_id=7, producer_epoch=0, base_sequence=3, transactional=True)
    (result,) = pack([fetched(data)], SAME, RecordFilter())["b", 0]
    front, body = result.pieces((9, 0, 0))
    assert body == data[HEADER_SIZE:]
    assert (header(front).attributes, header(front).producer_id) == (GZIP, 9)


def test_cut_filtered_and_compacted_batches_are_encoded_anew() -> None:
    data = build(RECORDS, codec=ZSTD)
    assert packed(fetched(data, start=4)) == contents(RECORDS[4:])
    assert packed(fetched(data), key="key-3") == contents(RECORDS[3:4])
    assert packed(fetched(rebuild(header(data), RECORDS[1::3], delete_horizon_ms=9000))) == contents(RECORDS[1::3])


def test_the_time_of_the_source_broker_becomes_that_of_the_records() -> None:
    data = bytearray(build(RECORDS))
    restamp_append_time(data, 7777)
    assert packed(fetched(bytes(data))) == [(7777, *record[2:]) for record in RECORDS]


def test_tiny_uncompressed_batches_are_joined() -> None:
    batches = [fetched(build([record], base_offset=record.offset)) for record in RECORDS]
    (result,) = pack(batches, SAME, RecordFilter())["b", 0]
    assert own_records(result) == RECORDS


def test_a_batch_that_is_too_large_for_the_target_is_split() -> None:
    parts = pack([fetched(build(RECORDS))], {"a": Route("a", "b", 1, 1, max_batch_bytes=150)}, RecordFilter())["b", 0]
    assert max(part.size for part in parts) <= 150
    assert contents([record for part in parts for record in own_records(part)]) == contents(RECORDS)


def test_the_order_in_which_partitions_arrive_does_not_change_the_batches() -> None:
    """An interrupted round is packed again, and has to give the same batches."""
    batches = [fetched(build(RECORDS[partition::2]), partition=partition) for partition in (0, 1)]
    routes = {"a": Route("a", "b", 2, 3)}
    assert pack(batches, routes, RecordFilter()) == pack(batches[::-1], routes, RecordFilter())


@pytest.mark.parametrize("count", [0, 3, 10, 14, 20, 25])
def test_the_first_records_are_left_out_also_inside_a_batch(count: int) -> None:
    batches = pack([fetched(build(RECORDS))] * 2, SAME, RecordFilter())["b", 0]
    rest = [record for batch in without_first(batches, count) for record in own_records(batch)]
    assert contents(rest) == contents((RECORDS * 2)[count:])


def test_the_form_in_which_the_target_stores_records_does_not_matter_but_their_content_does() -> None:
    data = build(RECORDS)
    sent = pack([fetched(data)], SAME, RecordFilter())["b", 0]

    def compared(*stored: tuple[int, bytes]) -> tuple[int, int, bool]:
        result = compare(sent, [(index, fetched(batch)) for index, batch in stored])
        return result.records, result.different, result.source_sum == result.target_sum

    assert compared((0, data)) == compared((0, recompress(data, ZSTD))) == (10, 0, True)
    assert compared((0, build(RECORDS[:4])), (4, build(RECORDS[4:], base_offset=4))) == (10, 0, True)
    assert compared((0, rebuild(header(data), RECORDS[5:]))) == (5, 0, True)
    assert compared((0, build([*RECORDS[:9], RECORDS[9]._replace(timestamp=1)]))) == (10, 1, False)
    assert compared((0, data), (10, build(RECORDS[:2]))) == (12, 2, False)


@pytest.mark.parametrize(
    ("bounds", "is_complete", "expected"),
    [
        (Bounds(since_ms=1), False, (40, 200)),
        (Bounds(last=130), False, (40, 100)),
        (Bounds(since_ms=1), True, (70, 200)),
        (Bounds(), True, (40, 200)),
    ],
)
def test_an_interrupted_copy_gets_no_gap_and_a_repeated_one_no_duplicate(
    bounds: Bounds, is_complete: bool, expected: tuple[int, int]
) -> None:
    chosen = [OffsetRange("a", 0, 70, 200), OffsetRange("a", 1, 0, 5)]
    ranges = plan.remaining_ranges(chosen, bounds, {("a", 0): OffsetRange("a", 0, 40, 100)}, is_complete=is_complete)
    assert ranges == [OffsetRange("a", 0, *expected), chosen[1]]


def test_whatever_the_source_has_removed_no_record_is_lost_and_duplicates_stay_within_the_limit() -> None:
    planned = 5
    for arrived in range(planned + 1):
        for mask in range(1 << planned):
            available = [index for index in range(planned) if mask >> index & 1]
            skipped, limit = plan.records_to_skip(planned, len(available), arrived)
            assert all(index < arrived for index in available[:skipped])
            assert sum(index < arrived for index in available[skipped:]) <= limit


def test_an_internal_topic_is_no_target() -> None:
    """--create would give it the wrong number of partitions."""
    with pytest.raises(Setup, match="Only brokers write to __consumer_offsets"):
        plan.target_names(["consumer_offsets"], None, "__")


def test_topics_of_two_clusters_with_one_id_are_told_apart_by_their_own_ids() -> None:
    plan.refuse_loops({"a": Topic("a", "1", ())}, {"a": Topic("a", "2", ())})
    with pytest.raises(Setup, match="Topic a would be copied onto itself"):
        plan.refuse_loops({"a": Topic("a", "1", ())}, {"a": Topic("a", "1", ())})


def test_a_new_topic_fits_its_cluster_and_keeps_what_the_source_keeps() -> None:
    own = {"min.insync.replicas": "2", "segment.ms": "5", "message.timestamp.type": "LogAppendTime"}
    settings = [Setting(name, value, "DYNAMIC_TOPIC_CONFIG") for name, value in own.items()]
    settings.append(Setting("retention.ms", "-1", "STATIC_BROKER_CONFIG"))
    source = Topic("a", "1", (Partition(0, 1, (1, 2, 3), (1, 2, 3)),))
    expected = NewTopic("b", 1, 1, configs={"min.insync.replicas": "1", "segment.ms": "5"})
    assert plan.new_topic("b", source, settings, brokers=1) == expected
    defaults = {"retention.ms": "1000", "message.timestamp.type": "LogAppendTime"}
    assert plan.needed_overrides(settings, defaults) == {"retention.ms": "-1", "message.timestamp.type": "CreateTime"}
