"""Messages from before Kafka 0.11, compared with those that kafka-python writes."""

import struct

import pytest

from kcli.client.pipeline import decoding, message_sets
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch, OldMessageFormat
from kcli.client.pipeline.encoding import OpenBatch
from kcli_protocol.records.batch import APPEND_TIME, Record
from tests.support.sample_data.message_sets import GZIP, LZ4, NONE, NOW, RECORDS, SNAPPY, messages, sealed


def expected(magic: int, first: int = 0, *, gap: int = 0) -> list[Record]:
    return [
        Record(first + at + (gap if at == 3 else 0), NOW + later if magic else -1, key, value, ())
        for at, (key, value, later) in enumerate(RECORDS)
    ]


def read(data: bytes, start: int = 0) -> list[Record]:
    records: list[Record] = []
    for head, batch in decoding.split_batches(message_sets.batches_of(memoryview(data), "t-0")):
        block = FetchedBatch("t", 0, head, batch, start)
        block.verify()
        records += block.records()
    return records


@pytest.mark.parametrize("gap", [0, 7])
@pytest.mark.parametrize("codec", [NONE, GZIP, SNAPPY, LZ4])
@pytest.mark.parametrize("magic", [0, 1])
def test_legacy_messages_decode_to_the_original_records(magic: int, codec: int, gap: int) -> None:
    data = messages(magic, codec, 40, gap=gap) + messages(magic, codec, 60)
    records = expected(magic, 40, gap=gap) + expected(magic, 60)
    assert read(data) == records
    assert read(data, 42) == records[2:]
    assert read(data[:-1]) == (records[:-1] if codec == NONE else records[:4]), "a broker cut the last one off"


@pytest.mark.parametrize("magic", [0, 1])
def test_a_response_may_end_at_any_byte_of_a_legacy_message(magic: int) -> None:
    whole, last = messages(magic, NONE), messages(magic, GZIP, 4)
    for size in range(len(last)):
        assert read(whole + last[:size]) == expected(magic)


def test_record_batches_and_legacy_messages_can_be_interleaved() -> None:
    """A topic's message.format.version may have gone up and down."""
    open_batch = OpenBatch(NOW)
    open_batch.add(b"new", None, (("h", b""),), NOW)
    batch = struct.pack(">q", 4) + b"".join(open_batch.close(0).pieces())[8:]
    data = messages(1, GZIP) + batch + messages(0, NONE, 5)
    new = Record(4, NOW, b"new", None, (("h", b""),))
    assert read(data) == [*expected(1), new, *expected(0, 5)]


@pytest.mark.parametrize("codec", [NONE, GZIP])
def test_log_append_time_of_a_wrapper_applies_to_its_inner_messages(codec: int) -> None:
    data = bytearray(messages(1, codec))
    size = 12 + struct.unpack_from(">i", data, 8)[0]
    data[17] |= APPEND_TIME
    sealed(data, size)
    ((head, _), *_rest) = decoding.split_batches(message_sets.batches_of(memoryview(data), "t-0"))
    assert head.has_append_time
    assert {record.timestamp for record in read(bytes(data))[: 4 if codec else 1]} == {head.max_timestamp}


def test_flipped_bit_in_a_legacy_message_raises_corrupt() -> None:
    data = bytearray(messages(1, NONE, 40))
    data[30] ^= 1
    with pytest.raises(Corrupt, match="The message at offset 40 of t-0 is corrupt"):
        read(bytes(data))


@pytest.mark.parametrize("data", [messages(0, NONE)[:27], messages(1, GZIP), messages(0, NONE)])
def test_reading_the_last_batch_header_fails_for_the_legacy_message_format(data: bytes) -> None:
    with pytest.raises(OldMessageFormat):
        decoding.last_header(memoryview(data))
