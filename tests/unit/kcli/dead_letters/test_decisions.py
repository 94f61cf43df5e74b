"""The decisions of kcli dead-letters. tests/conformance/campaign/dead_letters.py uses the real frameworks."""

import random
import struct

import pytest

from kcli.client.producer.partitioner import partition_for_key
from kcli.dead_letters import plan, render
from kcli.dead_letters.key_history import KeyChange, KeyHistory, change_in_topic, producers_hash
from kcli.dead_letters.plan import DeadLetter, DeadLetterFilter, OffsetSet
from kcli.errors import UsageError
from kcli.records.plan.dead_letter_headers import Cause, HeaderReader
from kcli.records.plan.dead_letter_originals import record_to_replay
from kcli_protocol.records.batch import GZIP, NONE, Record
from tests.support.thorough import seeds

CONNECT = (
    ("__connect.errors.topic", b"orders"),
    ("__connect.errors.partition", b"2"),
    ("__connect.errors.offset", b"4711"),
    ("__connect.errors.connector.name", b"sink"),
    ("__connect.errors.stage", b"TASK_PUT"),
    ("__connect.errors.exception.class.name", b"x.TimeoutException"),
    ("__connect.errors.exception.message", b"too\nlate"),
)


def spring(topic: bytes, partition: int, offset: int) -> tuple:
    return (
        ("kafka_dlt-original-topic", topic),
        ("kafka_dlt-original-partition", struct.pack(">i", partition)),
        ("kafka_dlt-original-offset", struct.pack(">q", offset)),
        ("kafka_dlt-exception-fqcn", b"ListenerExecutionFailedException"),
        ("kafka_dlt-exception-cause-fqcn", b"Cause of " + topic),
    )


def dead_letter(offset: int, timestamp: int, headers: tuple) -> DeadLetter:
    return DeadLetter(0, Record(offset, timestamp, b"k", b"v", headers), HeaderReader().cause(headers))


def test_connect_error_headers_have_numbers_as_decimal_strings() -> None:
    assert HeaderReader().cause(CONNECT)[1:] == (
        "orders",
        2,
        4711,
        "x.TimeoutException",
        "too\nlate",
        "TASK_PUT",
        "sink",
        None,
    )


def test_spring_headers_yield_the_first_origin_and_the_last_exception() -> None:
    cause = HeaderReader().cause(spring(b"orders", 0x31, 1 << 40) + spring(b"orders-retry", 0, 3))
    assert cause[1:5] == ("orders", 0x31, 1 << 40, "Cause of orders-retry")


def test_spring_cloud_stream_headers_are_parsed_and_unrelated_ones_kept() -> None:
    headers = (
        ("x-original-url", b"/orders"),
        ("x-original-topic", b"orders"),
        ("x-original-partition", struct.pack(">i", 2)),
        ("x-original-offset", struct.pack(">q", 4711)),
        ("x-original-timestamp", struct.pack(">q", 5)),
        ("x-original-timestamp-type", b"CreateTime"),
        ("x-exception-fqcn", b"x.Timeout"),
        ("x-exception-message", b"late"),
        ("x-exception-stacktrace", b"at x"),
    )
    assert HeaderReader().cause(headers)[1:6] == ("orders", 2, 4711, "x.Timeout", "late")
    assert HeaderReader().replay_headers(headers) == (("x-original-url", b"/orders"), ("kcli.replay.attempts", b"1"))


def test_later_error_headers_win_if_two_frameworks_wrote_some() -> None:
    assert HeaderReader().cause(CONNECT + spring(b"refunds", 0, 0)).origin == "refunds"


@pytest.mark.parametrize("value", [None, b"", b"-1", b"two", b"\xff\xff\xff\xff", b"9" * 5000])
def test_a_header_that_is_not_a_number_gives_an_unknown_offset(value: bytes | None) -> None:
    for headers, name in ((CONNECT, "__connect.errors.offset"), (spring(b"a", 0, 0), "kafka_dlt-original-offset")):
        assert HeaderReader().cause(tuple((dict(headers) | {name: value}).items())).offset is None


def test_a_replayed_record_loses_the_error_headers_and_counts_its_attempts() -> None:
    reader = HeaderReader("from", "why")
    headers = (("trace", b"1"), ("kcli.replay.attempts", b"2"), ("from", b" a "), ("why", b"b"), *CONNECT)
    assert (reader.cause(headers).origin, reader.cause(headers).exception) == ("a", "b")
    assert reader.replay_headers(headers) == (("trace", b"1"), ("kcli.replay.attempts", b"3"))


def test_reason_filter_ignores_case_in_exception_message_and_stage() -> None:
    cause = HeaderReader().cause(CONNECT)
    assert all(DeadLetterFilter([reason]).selects(cause) for reason in ("timeout", "LATE", "task_put"))
    assert not DeadLetterFilter(["timeout"], ["order"]).selects(cause)
    assert not DeadLetterFilter(["timeout"]).selects(Cause())


def test_summary_shows_the_newest_dead_letter_of_each_group_as_example() -> None:
    dead_letters = [
        (dead_letter(0, 9000, CONNECT), True),
        (dead_letter(1, 2000, CONNECT), False),
        (dead_letter(2, -1, ()), False),
    ]
    examples = [render.Example("k", "\x1b[2J"), render.Example(None, "v" * 201)]
    assert render.summary_text(
        "dlt", plan.group_dead_letters(dead_letters), examples, is_filtered=False
    ).splitlines() == [
        "dlt has 3 dead letters.",
        "",
        "2 from orders: x.TimeoutException",
        "  stage      TASK_PUT",
        "  failed in  Kafka Connect: sink",
        "  oldest     1970-01-01T00:00:02Z",
        "  newest     1970-01-01T00:00:09Z",
        "  replayed   1, from this machine",
        "  example    partition 0, offset 0; from orders-2, offset 4711",
        "    message  too\\nlate",
        "    key      k",
        "    value    \\x1b[2J",
        "",
        "1 from an unknown origin: unknown reason",
        "  example    partition 0, offset 2",
        f"    value    {'v' * 200}...",
    ]


def test_original_record_is_replayed_only_if_it_matches_the_dead_letter() -> None:
    empty, full = Record(0, 5000, None, None), Record(0, 5000, b"k", b"v")
    original = Record(7, 4000, b"k", b"v", (("trace", b"1"),))
    assert record_to_replay(empty, original) == record_to_replay(full, original) == original
    assert record_to_replay(full, original._replace(value=b"other")) == full
    assert record_to_replay(empty, original._replace(timestamp=11_000)) is None
    assert record_to_replay(empty, original._replace(timestamp=7000)) is not None
    assert record_to_replay(empty, None) is None


@pytest.mark.parametrize("seed", range(5))
def test_an_offset_set_behaves_like_a_set(seed: int) -> None:
    rng, offsets, expected = random.Random(seed), OffsetSet(), set()
    for _ in range(6):
        added = rng.choices(range(40), k=10)
        offsets.add(added)
        expected |= set(added)
        assert {offset for offset in range(42) if offset in offsets} == expected
    offsets.add(range(40))
    assert offsets.bounds == [0, 40]


def test_dead_letter_position_is_parsed_as_partition_and_offset() -> None:
    assert plan.parse_positions(["0/96", " 2:7 "]) == {(0, 96), (2, 7)}
    with pytest.raises(UsageError, match="--letter 96 is not a partition and offset"):
        plan.parse_positions(["96"])


def test_summary_warns_if_records_have_no_dead_letter_headers() -> None:
    groups = plan.group_dead_letters([(dead_letter(0, 0, ()), False)])
    text = render.summary_text("orders", groups, [render.Example("k", "v")], is_filtered=False)
    assert text.startswith("orders has 1 record without the headers of dead letters. Is it a dead letter topic?\n")


def test_a_record_is_compressed_only_if_it_is_too_large_otherwise() -> None:
    values = (bytes(900), bytes(50_000), random.Random(0).randbytes(1000))
    assert [plan.fitting_codec(Record(0, 0, None, value), 1000) for value in values] == [NONE, GZIP, None]


def test_dead_letters_to_replay_are_split_into_groups_by_size_in_bytes() -> None:
    assert [*plan.portions([1, 2, 30, 30, 9, 1, 1], int, 10)] == [[1, 2, 30], [30], [9, 1], [1]]


@pytest.mark.parametrize("seed", seeds(8, thorough=40))
def test_replay_never_changes_the_latest_value_of_a_compacted_key(seed: int) -> None:
    """This holds whatever compaction has removed, and whether or not the dead letter has the original offset."""
    rng = random.Random(seed)
    log = [Record(offset, 0, b"%d" % rng.randrange(5), rng.choice([b"a", b"b", None])) for offset in range(15)]
    latest = {record.key: record for record in log}
    cleaned_up_to = rng.randrange(len(log) + 1)
    retained = [
        entry
        for entry in log
        if entry.offset >= cleaned_up_to or (latest[entry.key] == entry and entry.value is not None)
    ]
    history = KeyHistory(latest.keys(), range(len(log)))
    history.add(retained)
    history.end = len(log)
    for record in filter(lambda record: record.value is not None, log):
        for offset in (record.offset, None):
            change = history.change(DeadLetter(0, record, Cause(offset=offset)), record)
            if latest[record.key].value == record.value:
                assert change == KeyChange.NONE
            else:
                assert change == (KeyChange.SUPERSEDED if latest[record.key] in retained else KeyChange.GAP)


@pytest.mark.parametrize(
    ("timestamp_ms", "value", "is_superseded"),
    [(200, b"new", True), (200, None, True), (200, b"old", False), (50, b"older", False)],
)
def test_timestamps_decide_if_a_record_in_another_partition_supersedes_a_dead_letter(
    timestamp_ms, value, is_superseded
) -> None:
    """The topic got more partitions, either before or after the record failed."""
    record = Record(0, 100, b"k", b"old")
    histories = [KeyHistory({b"k"}, [0]), KeyHistory({b"k"}, []), KeyHistory({b"k"}, [])]
    histories[0].add([record])
    histories[2].add([Record(0, timestamp_ms, b"k", value)])
    failed = DeadLetter(0, record._replace(timestamp=300), Cause(partition=0, offset=0))
    expected = KeyChange.SUPERSEDED if is_superseded else KeyChange.NONE
    assert change_in_topic(histories, failed, failed.record) == expected


@pytest.mark.parametrize(
    ("last_origin", "later_origin"),
    [
        (b"orders", None),
        (b"orders-retry-1000", None),
        (b"orders.RETRY", None),
        (b"retry-orders", None),
        (b"orders.DLT", None),
        (b"orders-checked", "orders-checked"),
        (b"invoices-retry", "invoices-retry"),
    ],
)
def test_a_later_origin_counts_unless_it_is_named_as_a_retry_topic_or_dlq(last_origin, later_origin) -> None:
    assert HeaderReader().cause(spring(b"orders", 0, 0) + spring(last_origin, 0, 0)).later_origin == later_origin


def test_only_an_original_with_the_same_key_and_value_proves_the_first_origin() -> None:
    failed = dead_letter(0, 1000, spring(b"orders", 0, 0) + spring(b"invoices", 0, 0))
    originals = [Record(0, 0, b"k", b"v"), Record(0, 0, b"other", b"v"), Record(0, 0, b"k", b"other"), None]
    assert [plan.has_inherited_origin(failed, original) for original in originals] == [False, True, True, True]


@pytest.mark.parametrize("seed", seeds(40, thorough=2000))
def test_only_committed_updates_supersede_a_dead_letter_in_an_untidy_log(seed: int) -> None:
    """Transactions interleave and abort, clocks are skewed, the start is compacted, and values get new schema IDs."""
    rng = random.Random(seed)
    events, open_records, committed = [], {1: [], 2: []}, []
    for offset in range(40):
        producer = rng.choice([None, 1, 2])
        if producer and open_records[producer] and rng.random() < 0.4:
            events.append((producer, rng.random() < 0.5))
            committed += open_records[producer] if events[-1][1] else []
            open_records[producer] = []
            continue
        record = Record(offset, rng.randrange(1000), b"%d" % rng.randrange(6), rng.choice([b"a", b"b", None]))
        events.append((producer, record))
        (open_records[producer] if producer else committed).append(record)
    latest = {record.key: record for record in sorted(committed)}
    pending = [*open_records[1], *open_records[2]]
    cleaned_up_to = rng.randrange(min((record.offset for record in pending), default=40) + 1)
    history = KeyHistory(latest.keys(), range(40))
    retained = []
    for producer, event in events:
        if isinstance(event, bool):
            history.end_transaction(producer, is_committed=event)
        elif event.offset >= cleaned_up_to or (latest.get(event.key) == event and event.value is not None):
            history.add([event], producer)
            retained.append(event)
    history.end = 40
    for record in filter(lambda record: record.value is not None, committed):
        current = latest[record.key]
        is_in_doubt = any(update.key == record.key and update.offset > current.offset for update in pending)
        # Once a tombstone is removed, only the offset tells the original from an aborted record with the same value.
        is_purged = current.value is None and current.offset < cleaned_up_to
        is_indistinguishable = is_purged and any(other[2:] == record[2:] for other in retained)
        rewritten = record._replace(value=b"new id " + record.value)
        for failed, offset, is_changed in (
            (record, record.offset, current.value != record.value),
            (rewritten, record.offset, current != record),
            (record, None, current.value != record.value),
        ):
            if offset is None and is_indistinguishable:
                continue
            is_superseded = history.change(DeadLetter(0, failed, Cause(offset=offset)), failed) != KeyChange.NONE
            assert is_superseded == is_changed or (is_in_doubt and is_superseded)


@pytest.mark.parametrize("hash_name", ["murmur2", "consistent", "fnv1a", None])
@pytest.mark.parametrize("partition_header", [None, 0])
def test_gaps_count_where_the_key_is_produced_now(hash_name: str | None, partition_header: int | None) -> None:
    """Partition 0 has keys from before the topic grew. Under an unknown hash, any of them may have been deleted."""

    def home(key: bytes) -> int:
        return partition_for_key(key, 3, hash_name) if hash_name else int(key) // 7 % 3

    old_keys, new_keys = ([b"%d" % number for number in numbers] for numbers in (range(20), range(100, 200)))
    histories = [KeyHistory(old_keys, []) for _ in range(3)]
    for partition, history in enumerate(histories):
        keys = [*(old_keys if partition == 0 else ()), *(key for key in new_keys if home(key) == partition)]
        history.add([Record(offset, 0, key, b"v") for offset, key in enumerate(keys, start=5)])
        history.end = 5 + len(keys)
    assert producers_hash(histories) == hash_name
    for key in old_keys:
        failed = DeadLetter(0, Record(0, 0, key, b"v"), Cause(partition=partition_header))
        may_be_deleted = home(key) != 0 if hash_name else partition_header is None
        expected = KeyChange.GAP if may_be_deleted else KeyChange.NONE
        assert change_in_topic(histories, failed, failed.record, hash_name) == expected
