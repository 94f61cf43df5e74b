"""Record batches: the header, the validation of produced batches, and the records inside."""

import struct
from collections.abc import Callable
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, batch_validation, body, build
from kcli_protocol.records.batch import Record

LIMIT = 1 << 20
NOW = 1_700_000_000_000


def plain(count: int = 3, **options: Any) -> bytearray:
    records = [Record(0, NOW + i, b"k%d" % i, b"v%d" % i) for i in range(count)]
    return bytearray(build.build(records, **options))


def patched(data: bytearray, at: int, form: str, value: int) -> bytearray:
    """Change a header field, and recompute the CRC."""
    struct.pack_into(form, data, at, value)
    struct.pack_into(">I", data, 17, batch.crc32c(bytes(data[21:])))
    return data


def code(data: bytes | bytearray, limit: int = LIMIT, *, zstd: bool = True) -> ErrorCode:
    try:
        batch_validation.check_batch(data, limit, zstd=zstd)
    except Rejected as error:
        return error.code
    return ErrorCode.NONE


def test_header_is_decoded_at_an_offset() -> None:
    data = b"xx" + plain(2, base_offset=7, leader_epoch=5, producer_id=9, producer_epoch=1, base_sequence=3)
    head = batch.header(data, 2)
    assert head._replace(crc=0) == batch.Header(7, len(data) - 14, 5, 2, 0, 0, 1, NOW, NOW + 1, 9, 1, 3, 2)
    assert (head.size, head.last_offset, head.next_offset, head.last_sequence) == (len(data) - 2, 8, 9, 4)


@pytest.mark.parametrize(
    ("given", "what"),
    [
        ({"codec": 3}, {"codec": 3}),
        ({"timestamp_type": 1}, {"timestamp_type": 1}),
        ({"transactional": True, "producer_id": 1}, {"is_transactional": True, "producer_id": 1}),
        ({"control": True}, {"is_control": True}),
        ({"delete_horizon_ms": 5}, {"has_delete_horizon": True, "base_timestamp": 5}),
    ],
)
def test_batch_attributes_are_decoded_from_the_header(given: dict[str, Any], what: dict[str, Any]) -> None:
    head = batch.header(plain(**given))
    names = ("codec", "timestamp_type", "is_transactional", "is_control", "has_delete_horizon")
    unset = {name: 0 for name in names if name not in what}
    assert {name: getattr(head, name) for name in what} == what
    assert {name: int(getattr(head, name)) for name in unset} == unset


def test_sequence_numbers_wrap_to_zero() -> None:
    """KIP-98: sequence numbers are positive int32."""
    head = batch.header(plain(3, producer_id=1, producer_epoch=0, base_sequence=batch.MAX_SEQUENCE - 1))
    assert head.last_sequence == 0


def test_headers_stop_before_an_incomplete_batch() -> None:
    first, second = plain(1), plain(2, base_offset=1)
    data = first + second
    for end in range(len(first) + len(second)):
        whole = [0] if end >= len(first) else []
        assert [at for at, _ in batch.headers(data, 0, end)] == whole
        assert [at for at, _, _ in batch.frames(data, 0, end)] == whole
    assert [(at, head.base_offset) for at, head in batch.headers(data)] == [(0, 0), (len(first), 1)]
    assert list(batch.frames(data)) == [(0, len(first), 0), (len(first), len(second), 1)]


@pytest.mark.parametrize("walk", [batch.headers, batch.frames])
def test_invalid_batch_length_raises_corrupt_message(walk: Callable[[bytes], Any]) -> None:
    with pytest.raises(Rejected, match="CORRUPT_MESSAGE"):
        list(walk(struct.pack(">qi", 0, 48) + bytes(100)))


def test_a_valid_batch_is_accepted() -> None:
    data = plain()
    assert batch_validation.check_batch(memoryview(b"abc" + data)[3:], len(data)) == batch.header(data)
    assert code(plain(producer_id=0, producer_epoch=0, base_sequence=0, transactional=True)) is ErrorCode.NONE


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (b"", ErrorCode.INVALID_RECORD),
        (bytes(60), ErrorCode.CORRUPT_MESSAGE),
        (plain() + plain(), ErrorCode.INVALID_RECORD),
        (plain()[:-1], ErrorCode.CORRUPT_MESSAGE),
        (plain() + b"x", ErrorCode.INVALID_RECORD),
        (patched(plain(), 8, ">i", 10), ErrorCode.CORRUPT_MESSAGE),
        (patched(plain(), 16, ">b", 1), ErrorCode.INVALID_RECORD),
        (patched(plain(), 57, ">i", 4), ErrorCode.INVALID_RECORD),
        (patched(plain(), 57, ">i", 0), ErrorCode.INVALID_RECORD),
        (patched(plain(), 23, ">i", 7), ErrorCode.INVALID_RECORD),
        (patched(patched(plain(), 23, ">i", -1), 57, ">i", 0), ErrorCode.INVALID_RECORD),
        (plain(control=True), ErrorCode.INVALID_RECORD),
        (patched(plain(), 21, ">h", 5), ErrorCode.INVALID_RECORD),
        (plain(producer_id=1, producer_epoch=0), ErrorCode.INVALID_RECORD),
        (plain(producer_id=1, base_sequence=0), ErrorCode.INVALID_PRODUCER_EPOCH),
        (plain(transactional=True), ErrorCode.INVALID_RECORD),
    ],
)
def test_invalid_batch_is_rejected_with_the_right_error_code(data: bytes, expected: ErrorCode) -> None:
    assert code(data) is expected


def test_every_flipped_bit_after_the_crc_is_detected() -> None:
    good = plain(2)
    for at in range(16, len(good)):
        for bit in range(8):
            data = bytearray(good)
            data[at] ^= 1 << bit
            assert code(data) is not ErrorCode.NONE


def test_batch_over_the_size_limit_gets_message_too_large() -> None:
    data = plain()
    assert code(data, limit=len(data)) is ErrorCode.NONE
    assert code(data, limit=len(data) - 1) is ErrorCode.MESSAGE_TOO_LARGE


def test_zstd_needs_a_newer_version_of_the_request() -> None:
    """KIP-110: Produce v7."""
    assert code(plain(codec=batch.ZSTD), zstd=False) is ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    assert code(plain(codec=batch.ZSTD)) is ErrorCode.NONE


def test_assigning_base_offset_and_leader_epoch_leaves_the_rest_of_the_batch_unchanged() -> None:
    data = plain()
    before = batch.header(data)
    batch.stamp(data, 0, 1 << 40, 77)
    assert batch.verify(data) == before._replace(base_offset=1 << 40, partition_leader_epoch=77)


def test_a_stored_batch_may_lack_compacted_records() -> None:
    head = batch.header(plain(5, base_offset=100))
    rest = build.rebuild(head, [])
    assert batch.verify(rest).last_offset == 104
    assert list(body.of_batch(rest)) == []


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (plain()[:60], ErrorCode.CORRUPT_MESSAGE),
        (plain()[:-1], ErrorCode.CORRUPT_MESSAGE),
        (plain()[:-1] + b"\x01", ErrorCode.CORRUPT_MESSAGE),
        (patched(plain(), 16, ">b", 3), ErrorCode.CORRUPT_MESSAGE),
        (patched(plain(), 16, ">b", 1), ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT),
        (patched(plain(), 16, ">b", 0), ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT),
        (patched(plain(), 57, ">i", 9), ErrorCode.CORRUPT_MESSAGE),
        (patched(plain(), 57, ">i", -1), ErrorCode.CORRUPT_MESSAGE),
        (patched(plain(), 8, ">i", 48), ErrorCode.CORRUPT_MESSAGE),
    ],
)
def test_corrupt_stored_batch_is_detected(data: bytes, expected: ErrorCode) -> None:
    with pytest.raises(Rejected) as rejected:
        batch.verify(data)
    assert rejected.value.code is expected


def test_with_append_time_every_record_has_the_timestamp_of_the_batch() -> None:
    data = plain()
    build.restamp_append_time(data, NOW + 5000)
    assert batch.verify(data).timestamp_type == 1
    assert {record.timestamp for record in body.of_batch(data)} == {NOW + 5000}


def test_a_stored_batch_that_is_incomplete_at_any_byte_is_rejected() -> None:
    data = plain()
    for end in range(len(data), 2 * len(data)):
        with pytest.raises(Rejected):
            batch.verify(data + data, len(data), end)
        with pytest.raises(Rejected):
            list(body.of_batch((data + data)[:end], len(data)))
