"""The decisions of kcli copy: which batches keep their bytes, what is compared, and where a copy continues."""

import json
import random
from math import inf

import pytest

from kcli.client.consumer.truncation import LogPosition
from kcli.client.model import ConfigEntry, NewTopic, Partition, Topic, TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch, own_records
from kcli.client.producer.partitioner import partitions_by_key
from kcli.copying import journal, plan, render, schema_ids
from kcli.copying.comparison import compare
from kcli.copying.packing import pack, without_first
from kcli.copying.plan import LeftRecords, Route
from kcli.copying.schema_ids import Registered
from kcli.errors import ConfigurationError
from kcli.records.plan.record_filter import RecordFilter, record_filter
from kcli.records.ranges.offset_range import Bounds, OffsetRange
from kcli.records.serialization import KEY, VALUE, framing
from kcli_protocol.records.batch import GZIP, HEADER_SIZE, ZSTD, Record, header
from kcli_protocol.records.build import build, rebuild, recompress, restamp_append_time
from tests.support.thorough import seeds

RECORDS = [Record(n, 5000 - n, b"key-%d" % n, b"value-%d" % n, (("\udcff", None),)) for n in range(10)]
SAME = {"a": Route("a", "b", 1, 1)}


def fetched(data: bytes, start: int = 0, partition: int = 0) -> FetchedBatch:
    return FetchedBatch("a", partition, header(data), memoryview(data), start)


def contents(records: list[Record]) -> list[tuple]:
    return [record[1:] for record in records]


def packed(batch: FetchedBatch, key: str | None = None) -> list[tuple]:
    (result,) = pack([batch], SAME, record_filter(key)).batches["b", 0]
    assert result.codec == batch.head.codec
    return contents(own_records(result))


def test_copy_reuses_the_compressed_records_of_a_batch_but_replaces_its_producer_id() -> None:
    data = build(RECORDS, codec=GZIP, level=1, producer_id=7, producer_epoch=0, base_sequence=3, transactional=True)
    (result,) = pack([fetched(data)], SAME, RecordFilter()).batches["b", 0]
    front, body = result.pieces((9, 0, 0))
    assert body == data[HEADER_SIZE:]
    assert (header(front).attributes, header(front).producer_id) == (GZIP, 9)


def test_partial_filtered_and_compacted_batches_are_reencoded() -> None:
    data = build(RECORDS, codec=ZSTD)
    assert packed(fetched(data, start=4)) == contents(RECORDS[4:])
    assert packed(fetched(data), key="key-3") == contents(RECORDS[3:4])
    assert packed(fetched(rebuild(header(data), RECORDS[1::3], delete_horizon_ms=9000))) == contents(RECORDS[1::3])


def test_log_append_time_of_the_source_becomes_the_record_timestamp() -> None:
    data = bytearray(build(RECORDS))
    restamp_append_time(data, 7777)
    assert packed(fetched(bytes(data))) == [(7777, *record[2:]) for record in RECORDS]


def test_tiny_uncompressed_batches_are_joined() -> None:
    batches = [fetched(build([record], base_offset=record.offset)) for record in RECORDS]
    (result,) = pack(batches, SAME, RecordFilter()).batches["b", 0]
    assert own_records(result) == RECORDS


def test_a_batch_that_is_too_large_for_the_target_is_split() -> None:
    parts = pack([fetched(build(RECORDS))], {"a": Route("a", "b", 1, 1, max_batch_bytes=150)}, RecordFilter()).batches[
        "b", 0
    ]
    assert max(part.size for part in parts) <= 150
    assert contents([record for part in parts for record in own_records(part)]) == contents(RECORDS)


def test_copy_builds_the_same_batches_regardless_of_the_order_of_source_partitions() -> None:
    """An interrupted copy round is packed again, and must result in the same batches."""
    batches = [fetched(build(RECORDS[partition::2]), partition=partition) for partition in (0, 1)]
    routes = {"a": Route("a", "b", 2, 3)}
    assert pack(batches, routes, RecordFilter()).batches == pack(batches[::-1], routes, RecordFilter()).batches


@pytest.mark.parametrize("count", [0, 3, 10, 14, 20, 25])
def test_dropping_the_first_n_records_works_in_the_middle_of_a_batch(count: int) -> None:
    batches = pack([fetched(build(RECORDS))] * 2, SAME, RecordFilter()).batches["b", 0]
    rest = [record for batch in without_first(batches, count) for record in own_records(batch)]
    assert contents(rest) == contents((RECORDS * 2)[count:])


def test_compare_ignores_batching_and_compression_but_not_record_content() -> None:
    data = build(RECORDS)
    sent = pack([fetched(data)], SAME, RecordFilter()).batches["b", 0]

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
def test_resumed_copy_has_no_gap_and_repeated_copy_has_no_duplicates(
    bounds: Bounds, is_complete: bool, expected: tuple[int, int]
) -> None:
    chosen = [OffsetRange("a", 0, 70, 200), OffsetRange("a", 1, 0, 5)]
    ranges = plan.remaining_ranges(
        chosen, bounds, {TopicPartition("a", 0): OffsetRange("a", 0, 40, 100)}, is_complete=is_complete
    )
    assert ranges == [OffsetRange("a", 0, *expected), chosen[1]]


def test_copy_resumed_after_source_records_were_deleted_skips_no_uncopied_record() -> None:
    planned = 5
    for arrived in range(planned + 1):
        for mask in range(1 << planned):
            available = [index for index in range(planned) if mask >> index & 1]
            skipped, limit = plan.records_to_skip(planned, len(available), arrived)
            assert all(index < arrived for index in available[:skipped])
            assert sum(index < arrived for index in available[skipped:]) <= limit


def test_copy_to_an_internal_topic_is_rejected() -> None:
    """--create would give the internal topic the wrong number of partitions."""
    with pytest.raises(ConfigurationError, match="Only brokers write to __consumer_offsets"):
        plan.target_names(["consumer_offsets"], None, "__")


def test_copy_onto_itself_is_detected_by_topic_id() -> None:
    plan.reject_loops({"a": Topic("a", "1", ())}, {"a": Topic("a", "2", ())})
    with pytest.raises(ConfigurationError, match="Topic a would be copied onto itself"):
        plan.reject_loops({"a": Topic("a", "1", ())}, {"a": Topic("a", "1", ())})


def test_target_topic_fits_the_broker_count_and_keeps_source_retention() -> None:
    own = {"min.insync.replicas": "2", "segment.ms": "5", "message.timestamp.type": "LogAppendTime"}
    configs = [ConfigEntry(name, value, "DYNAMIC_TOPIC_CONFIG") for name, value in own.items()]
    configs.append(ConfigEntry("retention.ms", "-1", "STATIC_BROKER_CONFIG"))
    source = Topic("a", "1", (Partition(0, 1, (1, 2, 3), (1, 2, 3)),))
    expected = NewTopic("b", 1, 1, configs={"min.insync.replicas": "1", "segment.ms": "5"})
    assert plan.new_topic("b", source, configs, brokers=1) == expected
    assert plan.new_topic("b", source, configs, brokers=3, factor=1) == expected
    defaults = {"retention.ms": "1000", "message.timestamp.type": "LogAppendTime"}
    assert plan.needed_overrides(configs, defaults) == {"retention.ms": "-1", "message.timestamp.type": "CreateTime"}


@pytest.mark.parametrize(("source_ms", "expected"), [("86400000", "86400000"), ("60000", None)])
def test_a_new_topic_accepts_the_timestamps_that_the_source_accepts(source_ms: str, expected: str | None) -> None:
    defaults = {plan.AFTER_MAX: "3600000", plan.BEFORE_MAX: "3600000"}
    overrides = plan.needed_overrides([ConfigEntry(plan.AFTER_MAX, source_ms, "DYNAMIC_TOPIC_CONFIG")], defaults)
    assert (overrides.get(plan.AFTER_MAX), overrides[plan.BEFORE_MAX]) == (expected, plan.NO_LIMIT)


def test_second_copy_starts_at_from_offset_if_the_first_copy_ended_before_that_offset() -> None:
    chosen, earlier = [OffsetRange("a", 0, 70, 200)], {TopicPartition("a", 0): OffsetRange("a", 0, 40, 40)}
    assert plan.remaining_ranges(chosen, Bounds(from_offset=70), earlier, is_complete=True) == chosen


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_records_rejected_by_the_target_are_skipped_by_source_offset_in_a_later_copy(seed: int) -> None:
    rng = random.Random(seed)
    batches = [
        fetched(
            build([record._replace(value=b"%d %d" % (partition, record.offset)) for record in RECORDS]), 0, partition
        )
        for partition in (0, 1)
    ]
    routes = {"a": Route("a", "b", 2, rng.randint(1, 3), rng.choice([None, 150]))}
    first, later = (pack(batches, routes, RecordFilter()) for _ in range(2))

    def values(result, tp) -> list[bytes]:
        return [record.value for batch in result.batches[tp] for record in own_records(batch)]

    rejected: list[LeftRecords] = []
    for _ in range(4):
        tp = rng.choice([tp for tp in first.batches if values(first, tp)])
        expected = values(first, tp)
        index = rng.randrange(len(expected))
        (left,) = first.origins_of(tp, {index: "refused"})
        first.leave_out([left])
        assert expected.pop(index) == b"%d %d" % (left.offsets.partition, left.offsets.start)
        assert values(first, tp) == expected
        rejected.append(left)
    later.leave_out(plan.merge_adjacent(rejected))
    assert later.batches == first.batches


def test_copy_reports_an_undecodable_batch_and_continues_with_the_next_batch() -> None:
    data = build(RECORDS, codec=GZIP)
    corrupt = data[:HEADER_SIZE] + bytes(len(data) - HEADER_SIZE)
    later = build([record._replace(offset=record.offset + 10) for record in RECORDS], base_offset=10)
    result = pack([fetched(corrupt), fetched(later)], SAME, record_filter("key-3"))
    assert [left.offsets for left in result.unreadable] == [OffsetRange("a", 0, 0, 10)]
    assert contents(own_records(result.batches["b", 0][0])) == contents(RECORDS[3:4])


GUID, OTHER_GUID = (f"{digit * 8}-0000-0000-0000-000000000000" for digit in "12")


@pytest.mark.parametrize("part", [KEY, VALUE])
@pytest.mark.parametrize(
    ("header_before", "guid", "header_after"),
    [
        (None, OTHER_GUID, None),
        (framing.prefix(1, [2]), OTHER_GUID, framing.prefix(70000, [2])),
        (framing.header_value(GUID, [2]), OTHER_GUID, framing.header_value(OTHER_GUID, [2])),
        (framing.header_value(GUID), None, framing.prefix(70000)),
    ],
)
def test_with_schema_changes_only_the_schema_id_of_a_record(
    part: str, header_before: bytes | None, guid: str | None, header_after: bytes | None
) -> None:
    def record(schema_id: int, content: bytes | None) -> Record:
        data = b"payload" if content else framing.prefix(schema_id, [2]) + b"payload"
        headers = (("other", framing.prefix(1)), *([(framing.HEADERS[part], content)] if content else []))
        return Record(0, 0, data if part == KEY else b"text", data if part == VALUE else None, headers)

    original = record(1, header_before)
    copy = schema_ids.with_schema(original, part, schema_ids.frame_of(original, part), Registered(70000, guid))
    assert copy == record(70000, header_after)


def test_copy_journal_reads_the_old_format_and_round_trips_new_fields() -> None:
    released = {
        "remaining": [["a", 0, 5, 9]],
        "totals": [5, 50, 0, [5, 0, 7, 7]],
        "round": {
            "ranges": [["a", 0, 5, 7]],
            "routes": [["a", "b", 1, 1, None]],
            "writes": [["b", 0, 1, 0, 5, 5, 2, 0]],
        },
        "complete": False,
    }
    state = journal.from_document(released)
    assert (state.remaining["a", 0].start, state.round.writes["b", 0].records, state.read) == (5, 2, {})
    left = [LeftRecords(OffsetRange("a", 0, 3, 4), "too large")]
    state = state._replace(
        read={TopicPartition("a", 0): LogPosition(7, 2, is_exact=True)},
        first_copies={TopicPartition("b", 0): 0},
        left=left,
    )
    assert journal.from_document(json.loads(json.dumps(journal.to_document(state)))) == state


def test_copy_assigns_keys_to_target_partitions_with_the_configured_partitioner() -> None:
    batch = fetched(build([Record(0, 1000, b"u7", b"value")]))
    for partitioner, partition in (("murmur2_random", 2), ("consistent_random", 1)):
        packed = pack([batch], {"a": Route("a", "b", 2, 3, partitioner=partitioner)}, RecordFilter())
        assert [*packed.batches] == [("b", partition)]


@pytest.mark.parametrize(
    ("bounds", "end", "known", "expected"),
    [
        (Bounds(since_ms=1), 200, "begun", (40, 200)),
        (Bounds(since_ms=1), 70, "begun", (40, 70)),
        (Bounds(since_ms=1, until_ms=2), 200, "begun", (40, 200)),
        (Bounds(since_ms=1, until_ms=2), 70, "begun ended", (40, 40)),
        (Bounds(since_ms=1, last=130), 200, "begun", (70, 200)),
        (Bounds(since_ms=1), 200, "", (70, 200)),
        (Bounds(since_ms=1), 200, "cut_off", (40, 200)),
        (Bounds(last=500), 200, "cut_off", (40, 200)),
        (Bounds(since_ms=1, until_ms=2), 70, "cut_off", (40, 70)),
        (Bounds(until_ms=2), 70, "cut_off ended", (40, 40)),
    ],
)
def test_a_repeated_copy_includes_deleted_offsets_that_may_have_been_selected(bounds, end, known, expected) -> None:
    """The options now select the offsets from 70 on."""
    earlier = {TopicPartition("a", 0): OffsetRange("a", 0, 40, 40)}
    facts = dict.fromkeys(known.split(), earlier)
    ranges = plan.remaining_ranges([OffsetRange("a", 0, 70, end)], bounds, earlier, is_complete=True, **facts)
    assert ranges == [OffsetRange("a", 0, *expected)]


def test_a_later_until_opens_the_ranges_that_an_earlier_one_has_ended() -> None:
    ends = plan.RangeEnds(1000, frozenset({TopicPartition("a", 0)}))
    assert [plan.ended_earlier(ends, until_ms) for until_ms in (1000, 1001, None)] == [ends.partitions, set(), set()]


@pytest.mark.parametrize(
    ("target_partitions", "source_limit", "target_limit", "is_exceeded"),
    [(2, inf, 150, True), (2, inf, 200, False), (2, 150, 150, False), (1, 200, 200, True), (3, inf, 100, False)],
)
def test_a_copy_overfills_only_a_target_that_keeps_fewer_bytes(
    target_partitions, source_limit, target_limit, is_exceeded
) -> None:
    route = Route("a", "b", 2, target_partitions)
    assert plan.exceeds_retention_bytes(route, [200, 50], source_limit, target_limit) == is_exceeded


def test_a_target_may_be_compacted_unless_its_configs_say_otherwise() -> None:
    policies = [{}, *({"cleanup.policy": policy} for policy in ("compact,delete", "delete", None))]
    assert list(map(plan.may_be_compacted, policies)) == [True, True, False, False]


def test_only_keys_with_a_new_schema_id_leave_their_partition() -> None:
    keys = [framing.prefix(schema_id) + bytes([number]) for number in range(10) for schema_id in (1, 2)]
    batch = fetched(build([Record(offset, 0, key, b"v") for offset, key in enumerate([*keys, None])]), partition=1)

    def translate(batch: FetchedBatch, selected: None) -> list[Record]:
        old, new = framing.prefix(1), framing.prefix(9)
        return [record._replace(key=record.key and record.key.replace(old, new)) for record in batch.records()]

    route = Route("a", "b", 3, 3, partitioner="consistent", moves_new_keys=True)
    batches = pack([batch], {"a": route}, RecordFilter(), translate).batches
    places = {record.key: index for (_, index), (part,) in batches.items() for record in own_records(part)}
    new_keys = [framing.prefix(9) + bytes([number]) for number in range(10)]
    assert places == dict.fromkeys([*keys[1::2], None], 1) | partitions_by_key(new_keys, 3, "consistent")


def keys_by_partition(numbers: range, count: int, partitioner: str) -> dict[int, set[bytes]]:
    places = partitions_by_key([b"key-%d" % number for number in numbers], count, partitioner)
    return {partition: {key for key in places if places[key] == partition} for partition in range(count)}


@pytest.mark.parametrize("partitioner", ["murmur2_random", "consistent_random", "fnv1a_random"])
@pytest.mark.parametrize(("first_count", "count"), [(1, 2), (2, 3), (2, 6), (4, 8)])
def test_a_sample_without_a_repeated_key_shows_that_a_topic_has_grown(partitioner, first_count, count) -> None:
    steady = keys_by_partition(range(200), count, partitioner)
    grown = steady | keys_by_partition(range(200, 400), first_count, partitioner)
    assert not plan.keys_have_moved(steady, count, is_complete=False)
    assert plan.keys_have_moved(grown, count, is_complete=False)
    assert not plan.keys_have_moved(grown, count, is_complete=True)


def test_ranges_from_before_a_topic_grew_have_no_moved_keys() -> None:
    assert not plan.keys_have_moved(keys_by_partition(range(200), 2, "murmur2_random"), 6, is_complete=False)


def test_under_an_unknown_hash_only_a_complete_sample_shows_that_no_key_has_moved() -> None:
    keys = {partition: {b"%d" % number for number in range(partition, 300, 3)} for partition in range(3)}
    assert plan.keys_have_moved(keys, 3, is_complete=False)
    assert not plan.keys_have_moved(keys, 3, is_complete=True)
    assert plan.keys_have_moved(keys | {2: {b"0"}}, 3, is_complete=True)


def test_a_record_and_its_copy_are_equal_without_their_schema_ids() -> None:
    def record(key_id: int, guid: str, payload: bytes) -> Record:
        header = framing.HEADERS[VALUE], framing.header_value(guid * 32)
        return schema_ids.without_ids(Record(0, 0, framing.prefix(key_id) + b"k", payload, (header,)))

    assert record(1, "a", b"v") == record(2, "b", b"v") != record(2, "b", b"w")


def overrides(values: dict[str, str]) -> list[ConfigEntry]:
    return [ConfigEntry(name, value, plan.OVERRIDE) for name, value in values.items()]


def test_a_config_differs_unless_it_is_a_default_that_the_target_does_not_report() -> None:
    defaults = [ConfigEntry(name, "1", "DEFAULT_CONFIG") for name in ("equal", "other", "unknown")]
    source = [*defaults, *overrides({"remote.storage.enable": "true"})]
    differences = plan.config_differences(source, {"equal": "1", "other": "2"})
    assert differences == {"other": ("1", "2"), "remote.storage.enable": ("true", None)}


def test_the_timestamp_limit_of_an_older_kafka_is_restored_in_both_directions() -> None:
    source = overrides({plan.TIMESTAMP_TYPE: plan.CREATE_TIME, plan.DIFFERENCE_MAX: "5", "retention.ms": "1"})
    target = {plan.TIMESTAMP_TYPE: plan.CREATE_TIME, plan.BEFORE_MAX: plan.NO_LIMIT, plan.AFTER_MAX: "3600000"}
    assert plan.timestamp_configs(source, target) == {plan.BEFORE_MAX: "5", plan.AFTER_MAX: "5"}


@pytest.mark.parametrize(
    ("configs", "hours", "expected"),
    [
        ({"cleanup.policy": "compact"}, 26, False),
        ({"cleanup.policy": "compact"}, 27, True),
        ({"cleanup.policy": "compact,delete", "delete.retention.ms": "3600000"}, 2, True),
        ({"cleanup.policy": "delete"}, 99, False),
        ({}, 27, True),
    ],
)
def test_tombstones_outlast_the_pause_of_a_daily_copy(configs, hours: int, expected: bool) -> None:
    assert plan.tombstones_may_have_expired(configs, hours * 3_600_000) == expected


def test_a_batch_whose_timestamp_overflows_is_listed_as_corrupt() -> None:
    data = bytearray(build([Record(0, 0, None, b"first"), Record(1, 5, None, b"second")]))
    data[27:35] = ((1 << 63) - 1).to_bytes(8)  # the base timestamp
    result = pack([fetched(bytes(data))], SAME, RecordFilter())
    assert (result.batches, [left.offsets for left in result.unreadable]) == ({}, [("a", 0, 0, 2)])


@pytest.mark.parametrize(
    ("configs", "limits"),
    [
        ({}, []),
        ({plan.BEFORE_MAX: plan.NO_LIMIT, plan.DIFFERENCE_MAX: "5"}, [(plan.DIFFERENCE_MAX, 5)]),
        ({plan.DIFFERENCE_MAX: "5", plan.BEFORE_MAX: "7"}, [(plan.BEFORE_MAX, 7), (plan.DIFFERENCE_MAX, 5)]),
        ({plan.BEFORE_MAX: "7", plan.TIMESTAMP_TYPE: plan.APPEND_TIME}, []),
    ],
)
def test_the_configs_that_limit_the_age_of_records(configs, limits) -> None:
    assert [*plan.age_limits(configs).items()] == limits


def test_a_route_has_only_the_ranges_of_its_source_that_are_not_empty() -> None:
    ranges = [OffsetRange("a", 0, 0, 5), OffsetRange("a", 1, 5, 5), OffsetRange("other", 0, 0, 5)]
    assert SAME["a"].ranges_among(ranges) == ranges[:1]


@pytest.mark.parametrize(("target", "source_name"), [("orders", "its source"), ("purchases", "orders")])
def test_a_target_with_the_name_of_its_source_is_not_compared_with_itself(target, source_name) -> None:
    sentence = render.timestamps_restored("orders", target, {"message.timestamp.type": "LogAppendTime"})
    assert sentence.startswith(f"{target} now has the timestamp configs of {source_name}: ")
