"""Building record batches, compared with kafka-python's builder and with batches that Apache Kafka wrote."""

from random import Random
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from kafka.record.default_records import DefaultRecordBatch, DefaultRecordBatchBuilder

from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from tests.support.sample_data.random_records import random_records
from tests.support.sample_data.record_strategies import RECORD

NOW = 1_700_000_000_000


def kafka_python_batch(records: list[Record], codec: int, **options: Any) -> bytes:
    """Return kafka-python's batch of these records, with the same base offset and leader epoch as our builder sets."""
    fields: dict[str, Any] = {"producer_id": -1, "producer_epoch": -1, "base_sequence": -1, "is_transactional": False}
    builder = DefaultRecordBatchBuilder(magic=2, compression_type=codec, batch_size=1 << 30, **(fields | options))
    for offset, record in enumerate(records):
        builder.append(offset, record.timestamp, record.key, record.value, list(record.headers))
    out = builder.build()
    batch.stamp(out, 0, 0, -1)
    return bytes(out)


@given(st.lists(RECORD, min_size=1, max_size=12))
def test_uncompressed_batches_equal_those_of_kafka_python(records: list[Record]) -> None:
    assert build.build(records) == kafka_python_batch(records, 0)


def test_producer_fields_equal_those_of_kafka_python() -> None:
    records = [Record(0, NOW, b"k", b"v")] * 3
    ours = build.build(records, producer_id=7, producer_epoch=2, base_sequence=40, transactional=True)
    assert ours == kafka_python_batch(
        records, 0, producer_id=7, producer_epoch=2, base_sequence=40, is_transactional=True
    )


@pytest.mark.parametrize("codec", [batch.GZIP])
def test_kafka_python_reads_compressed_batches(codec: int) -> None:
    """The other codecs need libraries that we do not depend on; Kafka's tools read them in `make conformance`."""
    records = [Record(0, NOW + i, b"k%d" % i, b"v" * 50, (("h", b"x"),)) for i in range(50)]
    read = DefaultRecordBatch(build.build(records, codec=codec))
    assert read.validate_crc()
    assert [(r.offset, r.timestamp, r.key, r.value, r.headers) for r in read] == [
        (i, r.timestamp, r.key, r.value, list(r.headers)) for i, r in enumerate(records)
    ]
    assert list(body.of_batch(kafka_python_batch(records, codec))) == [
        r._replace(offset=i) for i, r in enumerate(records)
    ]


@given(st.lists(RECORD, min_size=1, max_size=12), st.sampled_from(range(5)), st.integers(0, 1 << 40))
def test_rebuilding_a_batch_from_its_records_changes_nothing(
    records: list[Record], codec: int, base_offset: int
) -> None:
    data = build.build(records, base_offset=base_offset, codec=codec, producer_id=3, producer_epoch=1, base_sequence=9)
    assert build.rebuild(batch.header(data), body.of_batch(data)) == data


def test_rebuild_preserves_offsets() -> None:
    data = build.build([Record(0, NOW + i, b"%d" % i, b"v") for i in range(6)], base_offset=10, leader_epoch=4)
    head = batch.header(data)
    records = [record for record in body.of_batch(data) if record.offset % 2]
    rest = build.rebuild(head, records)
    assert list(body.of_batch(rest)) == records
    changed = batch.verify(rest)
    assert (changed.base_offset, changed.last_offset, changed.count) == (10, 15, 3)
    assert (changed.base_timestamp, changed.max_timestamp) == (NOW, NOW + 5)
    assert changed.partition_leader_epoch == 4


def test_timestamp_deltas_are_relative_to_the_delete_horizon() -> None:
    """KIP-534."""
    data = build.build([Record(0, NOW, b"k", None), Record(0, NOW + 1, b"l", None)])
    marked = build.rebuild(batch.header(data), body.of_batch(data), delete_horizon_ms=NOW + 99)
    head = batch.verify(marked)
    assert head.has_delete_horizon
    assert (head.base_timestamp, head.max_timestamp) == (NOW + 99, NOW + 1)
    assert list(body.of_batch(marked)) == list(body.of_batch(data))
    again = build.rebuild(head, body.of_batch(marked))
    assert again == marked


@pytest.mark.parametrize("old", range(5))
@pytest.mark.parametrize("new", range(5))
def test_recompressing_changes_only_the_codec(old: int, new: int) -> None:
    records = [Record(i, NOW + i, b"k", b"v" * 40) for i in range(30)]
    data = build.build(records, codec=old, producer_id=5, producer_epoch=0, base_sequence=0, transactional=True)
    changed = build.recompress(data, new)
    head, before = batch.verify(changed), batch.header(data)
    assert head.codec == new
    same = head._replace(attributes=before.attributes, crc=before.crc, batch_length=before.batch_length)
    assert same == before
    assert list(body.of_batch(changed)) == records
    assert build.recompress(changed, old) == data


def test_a_batch_that_gets_log_append_time_keeps_its_base_timestamp() -> None:
    """As in a broker, only the max timestamp and the timestamp type change."""
    data = bytearray(b"before") + build.build([Record(0, NOW, None, b"v")], codec=batch.ZSTD)
    build.restamp_append_time(data, NOW + 9, at=6)
    head = batch.verify(data, 6)
    assert (head.base_timestamp, head.max_timestamp, head.timestamp_type, head.codec) == (NOW, NOW + 9, 1, batch.ZSTD)


@pytest.mark.parametrize(("sequence", "expected"), [(-1, -1), (0, 2), (batch.MAX_SEQUENCE, 1)])
def test_a_part_of_a_batch_keeps_its_records_offsets_and_sequence_numbers(sequence: int, expected: int) -> None:
    records = random_records(Random(1), 6, NOW, first_offset=10)
    whole = batch.header(build.build(records, base_offset=10, base_sequence=sequence))
    part = build.cut(whole, records[2:5], 12, 15)
    head = batch.verify(part)
    assert (head.base_offset, head.next_offset, head.base_sequence) == (12, 15, expected)
    assert list(body.of_batch(part)) == records[2:5]


def test_an_empty_batch_takes_up_its_offsets() -> None:
    head = batch.verify(build.empty(10, 15, leader_epoch=3))
    assert (head.base_offset, head.next_offset, head.partition_leader_epoch, head.count) == (10, 15, 3, 0)


def test_taking_a_batch_out_of_its_transaction_changes_nothing_else() -> None:
    records = random_records(Random(1), 3, NOW)
    options = {"codec": batch.LZ4, "producer_id": 7, "producer_epoch": 1, "base_sequence": 5}
    transactional = build.build(records, transactional=True, **options)
    assert build.without_transaction(transactional) == build.build(records, **options)
