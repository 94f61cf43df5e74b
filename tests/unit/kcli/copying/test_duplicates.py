"""A copy compares all its records with the target, or says that it cannot."""

from collections.abc import Sequence
from random import Random

import pytest

from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import duplicates, render
from kcli.copying.duplicates import DuplicateSearch, Findings, HashTable, Limit, TargetIndex
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.serialization import framing
from kcli_protocol.records.batch import CRC_FROM, HEADER_SIZE, Record, crc32c
from kcli_protocol.records.build import build
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.open_ranges import opened

COPIED = Findings(has_duplicates=True)


def record(timestamp: int, value: bytes | None = b"v", key: bytes | None = None, offset: int = 0) -> Record:
    return Record(offset, timestamp, key, value)


def search(
    originals: Sequence[Record], present: Sequence[Record | bytes], *, is_compacted=False, own=(), **options
) -> Findings:
    """Each record gets its own batch, and each batch of the source its own fetch. Producer 7 writes `own` first."""
    with (
        LogCluster({"from": 1, "to": 1}) as cluster,
        opened(cluster, max_partition_fetch_bytes="1") as source,
        opened(cluster) as target,
    ):
        for sequence, stored in enumerate(own):
            cluster.logs["to", 0].append(build([stored], producer_id=7, producer_epoch=0, base_sequence=sequence))
        for topic, records in (("from", originals), ("to", present)):
            log = cluster.logs[topic, 0]
            for stored in records:
                if isinstance(stored, bytes):  # a corrupt batch of one record, which the log would reject
                    log.batches.append((log.end, stored))
                    log.end += 1
                else:
                    log.append(build([stored]))
        named = NamedCluster(Connection((cluster.nodes[0].address,), {}), ())
        finder = DuplicateSearch(source, target, named, RecordFilter(), False, False, None, ReadProgressBar())
        ranges, logs = (side.resolve(side.partitions([topic])) for side, topic in ((source, "from"), (target, "to")))
        return finder._replace(**options).search(ranges, logs, is_compacted=is_compacted)


@pytest.mark.parametrize("late_ms", [5, -1])
def test_the_copy_of_a_late_record_is_found_before_newer_records(late_ms: int) -> None:
    originals = [record(100), record(late_ms, b"late"), record(101)]
    assert search(originals, [record(1), record(late_ms, b"late"), record(50), record(200)]) == COPIED
    assert search(originals, [record(1), record(late_ms, b"other"), record(50), record(200)]) == Findings()


def test_too_many_records_cannot_rule_out_duplicates_but_older_ones_are_not_read(monkeypatch) -> None:
    limit = Limit(bytes=3 * len(build([record(1)])), records=100)
    monkeypatch.setattr(duplicates, "PLAIN_LIMIT", limit)
    present = [record(timestamp) for timestamp in range(10)]
    assert search([record(7, b"new")], present) == Findings()
    assert search([record(6, b"new")], present) == Findings(obstacle=render.too_much_to_compare(*limit))


def test_only_the_beginning_of_a_target_with_too_many_records_is_compared(monkeypatch) -> None:
    limit = Limit(bytes=1 << 20, records=5)
    monkeypatch.setattr(duplicates, "COMPACTED_LIMIT", limit)
    monkeypatch.setattr(duplicates, "BEGINNING", limit._replace(records=2))
    present = [record(1, b"%d" % number) for number in range(10)]
    unknown = Findings(obstacle=render.too_much_to_compare(*limit))
    assert search(present[2:], present, is_compacted=True) == unknown
    assert search(present, present, is_compacted=True) == unknown._replace(has_duplicates=True)


def test_with_a_journal_little_of_either_side_is_compared_unless_values_can_be_replaced(monkeypatch) -> None:
    limit = Limit(bytes=1 << 20, records=3)
    monkeypatch.setattr(duplicates, "JOURNAL_LIMIT", limit)
    originals = [record(1, b"%d" % number) for number in range(10)]
    unknown = Findings(obstacle=render.too_much_to_compare(*limit))
    assert search(originals, originals[2:3], has_journal=True) == COPIED
    assert search(originals, originals[9:], has_journal=True) == unknown
    assert search([record(1)], originals, has_journal=True) == unknown
    assert search(originals, originals[9:], has_journal=True, is_compacted=True) == COPIED


def test_the_records_of_an_interrupted_run_are_no_reason_to_suspect_duplicates(monkeypatch) -> None:
    limit = Limit(bytes=1 << 20, records=3)
    monkeypatch.setattr(duplicates, "JOURNAL_LIMIT", limit)
    originals = [record(1, b"%d" % number) for number in range(10)]
    journal = {"has_journal": True, "own_producers": frozenset({7}), "unconfirmed": {TopicPartition("to", 0): 6}}
    assert search(originals, [], own=originals[:5], **journal) == Findings()
    assert search(originals, originals[:1], own=originals[:5], **journal) == COPIED


def test_a_duplicate_does_not_hide_a_newer_value_after_it() -> None:
    originals = [record(1, b"same", b"ann"), record(2, b"old", b"bob")]
    present = [record(1, b"same", b"ann"), record(3, b"new", b"bob")]
    assert search(originals, present, is_compacted=True) == COPIED._replace(replaced_keys=1)
    assert search(originals, present) == COPIED


@pytest.mark.parametrize("has_valid_crc", [False, True])
def test_a_corrupt_batch_of_the_target_may_hide_duplicates(has_valid_crc: bool) -> None:
    data = bytearray(build([record(5)]))
    data[HEADER_SIZE] = 0x7E  # the length of its record
    if has_valid_crc:
        data[CRC_FROM - 4 : CRC_FROM] = crc32c(data[CRC_FROM:]).to_bytes(4)
    findings = search([record(-1, b"new")], [bytes(data)])
    assert findings == Findings(obstacle=render.TARGET_CORRUPT)


def test_the_search_ends_at_the_first_duplicate() -> None:
    searched = []
    observing = RecordFilter(key=b"k", on_chunk=lambda chunk: searched.append(chunk.start))
    originals = [record(timestamp, key=b"k") for timestamp in range(20)]
    assert (search(originals, originals[:1], filter=observing), searched) == (COPIED, [0])


def test_only_selected_records_count() -> None:
    originals = [record(1, b"bob", b"ann"), record(1, b"v", b"bob")]
    assert search(originals, originals[:1], filter=RecordFilter(key=b"bob")) == Findings()
    assert search(originals, originals[:1], filter=RecordFilter(key=b"ann")) == COPIED


@pytest.mark.parametrize(
    ("original", "has_append_time", "is_duplicate"),
    [
        (record(5), False, True),
        (record(4), False, False),
        (record(4), True, True),
        (record(5, key=b""), False, False),
        (record(5)._replace(headers=(("a", None),)), False, False),
    ],
)
def test_a_duplicate_is_equal_in_all_that_a_copy_keeps(original, has_append_time, is_duplicate) -> None:
    index = TargetIndex(tracks_keys=False, changes_ids=False)
    index.add([record(5, offset=9)], has_append_time=has_append_time)
    index.compare([original])
    assert index.has_duplicates == is_duplicate


@pytest.mark.parametrize("changes_ids", [False, True])
def test_schema_ids_are_ignored_only_if_the_copy_changes_them(changes_ids: bool) -> None:
    index = TargetIndex(tracks_keys=False, changes_ids=changes_ids)
    index.add([record(5, framing.prefix(1) + b"v")], has_append_time=False)
    index.compare([record(5, framing.prefix(2) + b"v")])
    assert index.has_duplicates == changes_ids


@pytest.mark.parametrize(
    ("values", "replaced_keys"),
    [
        ([(4, b"old")], 1),
        ([(4, None)], 1),
        ([(5, b"first")], 1),
        ([(4, b"old"), (3, b"older")], 1),
        ([(6, b"new"), (4, b"corrected")], 1),
        ([(4, b"old"), (6, b"new")], 0),
        ([(5, b"first"), (5, b"current")], 0),
    ],
)
def test_the_last_copied_value_of_a_key_decides_whether_a_newer_one_is_replaced(values, replaced_keys) -> None:
    index = TargetIndex(tracks_keys=True, changes_ids=False)
    index.add([record(5, b"current", b"k", offset=2), record(9)], has_append_time=False)
    index.add([record(5, b"first", b"k", offset=1)], has_append_time=False)
    index.compare([record(1), *(record(timestamp, value, b"k") for timestamp, value in values)])
    assert index.replaced_keys == replaced_keys


def test_a_hash_table_behaves_like_a_dict() -> None:
    rng = Random(0)
    table, expected = HashTable(2), {}
    keys = [number * duplicates.BUCKETS + bucket for number in range(-5, 5) for bucket in (0, 1)]
    for key in rng.choices(keys[1:], k=200):
        expected[key] = [rng.randrange(-9, 9), rng.randrange(9)]
        table.put(key, expected[key])
    assert {key: list(table[key]) for key in keys if key in table} == expected


def test_only_the_beginning_of_the_source_is_compared_with_a_target_that_is_too_large(monkeypatch) -> None:
    limit = Limit(bytes=1 << 20, records=5)
    monkeypatch.setattr(duplicates, "PLAIN_LIMIT", limit)
    monkeypatch.setattr(duplicates, "BEGINNING", limit._replace(records=2))
    present = [record(1, b"%d" % number) for number in range(10)]
    originals = [*[record(1, b"new")] * 10, present[0]]
    assert search(originals, present) == Findings(obstacle=render.too_much_to_compare(*limit))
