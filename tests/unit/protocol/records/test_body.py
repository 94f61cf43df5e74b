"""The records inside a batch are either decoded completely or rejected."""

from collections.abc import Callable

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, body, build
from kcli_protocol.records.batch import Record
from kcli_protocol.records.record_kernel import zigzag
from tests.support.sample_data.record_strategies import RECORD


@given(st.lists(RECORD, min_size=1, max_size=20), st.integers(0, 1 << 60), st.sampled_from(range(5)))
def test_built_records_can_be_decoded(records: list[Record], base_offset: int, codec: int) -> None:
    data = build.build(records, base_offset=base_offset, codec=codec)
    assert list(body.of_batch(data)) == [r._replace(offset=base_offset + i) for i, r in enumerate(records)]


@given(st.integers(-(1 << 63), (1 << 63) - 1))
def test_varints_survive_a_round_trip(value: int) -> None:
    out = b"x" + zigzag(value)
    assert body.varint(out, 1) == (value, len(out))


def test_signed_varints_use_zigzag_encoding() -> None:
    """0, -1, 1, -2 are encoded as 0, 1, 2, 3, with seven bits per byte, lowest bits first."""
    out = b"".join(map(zigzag, (0, -1, 1, -2, 63, -64, 64, 300)))
    assert out.hex() == "00010203" + "7e7f8001" + "d804"


def header_for(count: int) -> batch.Header:
    return batch.header(build.build([Record(0, 0, None, None)] * count))


def corrupt(change: Callable[[bytearray], object]) -> bytes:
    """Return the encoded body of one record with a key, a value and a header, after `change` has corrupted it."""
    data = bytearray(body.record(0, 0, b"key", b"value", [("name", b"content")]))
    change(data)
    return bytes(data)


@pytest.mark.parametrize(
    ("change", "count"),
    [
        (lambda d: d.pop(), 1),
        (lambda d: d.append(0), 1),
        (lambda d: d.__setitem__(0, d[0] + 2), 1),
        (lambda d: d.__setitem__(0, d[0] - 2), 1),
        (lambda d: d.__setitem__(0, 1), 1),
        (lambda d: d.__setitem__(4, 0x7E), 1),
        (lambda d: d.__setitem__(8, 0x7E), 1),
        (lambda d: d.__setitem__(14, 0x7E), 1),
        (lambda d: d.__setitem__(14, 3), 1),
        (lambda d: d.__setitem__(15, 3), 1),
        (lambda d: d.__setitem__(15, 0x7E), 1),
        (lambda d: d.__setitem__(slice(2, 3), b"\xff" * 11), 1),
        (lambda d: None, 2),
        (lambda d: d.clear(), 1),
    ],
)
def test_corrupt_record_is_rejected_with_corrupt_message(change: Callable[[bytearray], object], count: int) -> None:
    with pytest.raises(Rejected) as rejected:
        list(body.records(corrupt(change), header_for(count)))
    assert rejected.value.code is ErrorCode.CORRUPT_MESSAGE


@given(st.binary(max_size=80), st.integers(-2, 5))
def test_arbitrary_record_bytes_are_decoded_or_rejected(data: bytes, count: int) -> None:
    head = header_for(1)._replace(count=count)
    outcome: ErrorCode | int
    try:
        outcome = len(list(body.records(data, head)))
    except Rejected as error:
        outcome = error.code
    assert outcome in (count, ErrorCode.CORRUPT_MESSAGE)


def test_any_negative_key_or_value_length_is_null() -> None:
    """Java's reader treats every negative length as null, not only -1."""
    data = bytes((12, 0, 0, 0, 3, 5, 0))
    assert list(body.records(data, header_for(1))) == [Record(0, 0, None, None)]


def test_header_names_that_are_not_utf8_are_preserved() -> None:
    out = body.record(0, 0, None, None, [("\udcff", b"x")])
    (record,) = body.records(out, header_for(1))
    assert body.record(0, 0, None, None, record.headers) == out
