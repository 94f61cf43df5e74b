"""Validation of the records in a batch: a malformed record is rejected, and reported by its index."""

from random import Random
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import HEADER_SIZE, Record, RecordsRejected
from kcli_protocol.records.record_validation import MAX_ERRORS, MAX_TIMESTAMP, check_records
from tests.support.sample_data.corruption import corrupt
from tests.support.thorough import seeds

NOW = 1_700_000_000_000
# Two records of 8 bytes: length, attributes, timestamp, offset, the key's length (-1), the value's, the value, headers.
PLAIN = build.build([Record(0, NOW, None, b"x"), Record(0, NOW, None, b"y")])


def errors(data: bytes, *, keyed: bool = False) -> list[int]:
    """Return the indexes of the rejected records."""
    head = batch.header(data)
    try:
        check_records(data, head, keyed=keyed)
    except RecordsRejected as e:
        return [index for index, _ in e.record_errors]
    return []


@pytest.mark.parametrize(
    ("how", "rejected"),
    [
        ({}, []),
        ({"put": {0: 1}}, [0]),  # a negative length
        ({"put": {0: 12}}, [0]),  # shorter than its fields
        ({"put": {8: 32}}, [1]),  # longer than the remaining bytes
        ({"put": {4: 3}}, []),  # every negative length of a key or value means null
        ({"put": {5: 60}}, [0]),  # a value longer than its record
        ({"put": {7: 60}}, [0]),  # headers that are not there
        ({"put": {15: 1}}, [1]),  # a negative header count
        ({"put": {9: 1}}, []),  # record attributes, which are unused
        ({"put": {11: 0}}, [1]),  # the same offset as the previous record
        ({"put": {11: 8}}, [1]),  # a gap
        ({"more": b"a"}, [1]),
        ({"cut": 1}, [1]),
        ({"cut": 8}, [1]),  # one record is missing
        ({"count": 1, "last_offset_delta": 0}, [0]),  # one record too many
    ],
    ids=str,
)
def test_malformed_records_are_rejected_by_index(how: dict[str, Any], rejected: list[int]) -> None:
    """Same as Apache Kafka 4.3.1, except that Kafka checks offsets only in compressed batches."""
    assert errors(corrupt(PLAIN, **how)) == rejected


def test_compacted_topic_rejects_records_without_a_key() -> None:
    data = build.build([Record(0, NOW, key, b"v") for key in (b"k", None, b"", None)])
    assert errors(data, keyed=True) == [1, 3]
    assert errors(data) == []


def check_timestamps(timestamps, header_name="name"):
    data = build.build([Record(0, timestamp, None, None, ((header_name, b""),)) for timestamp in timestamps])
    return check_records(data, batch.header(data), times=(NOW - 20, NOW + 10))


@pytest.mark.parametrize("header_name", ["name", "\udcff"], ids=["UTF-8", "not UTF-8"])
@pytest.mark.parametrize("timestamps", [(NOW, NOW + 10, NOW), (NOW - 20, NOW), (-1, -1), (NOW, -1), (-1, NOW)])
def test_the_largest_timestamp_of_accepted_records_is_returned(timestamps, header_name):
    assert check_timestamps(timestamps, header_name) == max(timestamps)


@pytest.mark.parametrize(
    ("timestamps", "rejected"),
    [
        ((NOW, NOW + 11), [1]),
        ((NOW - 21, NOW), [0]),
        ((NOW, NOW - 21, NOW), [1]),  # the header has neither the smallest timestamp
        ((NOW, NOW + 11, NOW), [1]),  # nor the position of the largest
        ((NOW - 30, NOW - 30), [0, 1]),
        ((-1, 0), [1]),
        ((0,) * (MAX_ERRORS + 1), range(MAX_ERRORS)),
    ],
)
def test_each_record_with_a_timestamp_out_of_range_has_an_error(timestamps, rejected):
    """KIP-937: message.timestamp.before.max.ms and message.timestamp.after.max.ms."""
    with pytest.raises(RecordsRejected) as rejection:
        check_timestamps(timestamps)
    message = "Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]"
    assert rejection.value.code is ErrorCode.INVALID_TIMESTAMP
    assert rejection.value.record_errors == tuple(
        (index, message % (timestamps[index], index, NOW - 20, NOW + 10)) for index in rejected
    )


def test_a_timestamp_that_does_not_fit_into_the_header_is_rejected():
    data = build.build([Record(0, timestamp, None, None) for timestamp in (0, 1)])
    data = corrupt(data, base_timestamp=MAX_TIMESTAMP)
    with pytest.raises(RecordsRejected, match="invalid timestamp"):
        check_records(data, batch.header(data), times=(NOW - MAX_TIMESTAMP, NOW + MAX_TIMESTAMP))


def test_header_names_need_not_be_utf8() -> None:
    data = build.build([Record(0, NOW, None, b"v", (("\udcff", b"v"),))])
    assert errors(data) == []


def test_record_validation_ignores_the_base_offset_sent_by_the_client() -> None:
    assert errors(((1 << 63) - 1).to_bytes(8) + PLAIN[8:]) == []


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_validation_accepts_exactly_the_batches_that_can_be_decoded(seed: int) -> None:
    """With random bytes changed, the check and the reader agree on which batches are corrupt."""
    rng = Random(seed)
    sizes = [rng.choice((0, 3, 70, 9_000)) for _ in range(rng.randrange(1, 90))]
    records = [
        Record(0, NOW + rng.randrange(-9, 9_999), rng.choice((None, b"key")), bytes(size), (("h", None),) * (size % 4))
        for size in sizes
    ]
    data = build.build(records)
    assert errors(data) == []
    for _ in range(100):
        mutated = corrupt(
            data, {rng.randrange(len(data) - HEADER_SIZE): rng.randrange(256) for _ in range(rng.choice((1, 3)))}
        )
        try:
            offsets = [record.offset for record in body.records(mutated[HEADER_SIZE:], batch.header(mutated))]
        except Rejected:
            offsets = []
        assert (errors(mutated) == []) == (offsets == list(range(len(records))))
