"""Converts messages from before Kafka 0.11 into record batches.

Brokers have not written these formats since Kafka 4 (KIP-724), but still return existing messages.
"""

from collections.abc import Iterable
from itertools import groupby
from typing import NamedTuple

from kcli.client.pipeline import old_messages
from kcli.client.pipeline.decoding import MAGIC_AT, Corrupt, decompress_records
from kcli.client.pipeline.old_messages import OldMessage, UnreadableMessage
from kcli_protocol.records import build
from kcli_protocol.records.batch import APPEND_TIME, MAGIC, Header
from kcli_protocol.records.record_kernel import NO_HEADERS, put_record, record_content


class _Record(NamedTuple):
    offset: int
    append_time: bool
    timestamp_ms: int
    key: bytes | None
    value: bytes | None


def batches_of(data: memoryview, partition_name: str) -> memoryview:
    """Convert fetched data to record batches of format 2; it may already contain such batches. Raises Corrupt."""
    converted, pending = bytearray(), list[_Record]()
    try:
        for frame in old_messages.frames(data):
            if frame[MAGIC_AT] < MAGIC:
                pending += _records(old_messages.read_message(frame), partition_name)
            else:
                converted += _batches(pending) + frame
                pending.clear()
    except UnreadableMessage as error:
        raise Corrupt(f"A message of {partition_name} cannot be read: {error}") from error
    return memoryview(converted + _batches(pending))


def _records(outer: OldMessage, partition_name: str) -> list[_Record]:
    _check_crc(outer, partition_name)
    messages = old_messages.unwrapped(outer, decompress_records)
    if outer.codec:
        for message in messages:
            _check_crc(message, partition_name)
            if message.codec:
                raise UnreadableMessage("Inner messages should not be compressed")
    return [
        _Record(message.offset, outer.has_append_time, message.timestamp_ms, *message.key_and_value())
        for message in messages
    ]


def _check_crc(message: OldMessage, partition_name: str) -> None:
    if not message.is_valid:
        raise Corrupt(
            f"The message at offset {message.offset} of {partition_name} is corrupt: its CRC does not match its bytes"
        )


def _batches(records: Iterable[_Record]) -> bytes:
    """Encode legacy messages as record batches. With LogAppendTime, each new timestamp starts a new batch."""
    groups = groupby(records, lambda record: (record.append_time, record.append_time and record.timestamp_ms))
    return b"".join(_batch(list(group), append_time=append_time) for (append_time, _), group in groups)


def _batch(records: list[_Record], *, append_time: bool) -> bytes:
    first, last, body = records[0], records[-1], bytearray()
    for offset, _, time_ms, key, value in records:
        put_record(body, offset - first.offset, time_ms, first.timestamp_ms, record_content(key, value, NO_HEADERS))
    attributes, max_time_ms = append_time and APPEND_TIME, max(record.timestamp_ms for record in records)
    header_rest = last.offset - first.offset, first.timestamp_ms, max_time_ms, -1, -1, -1, len(records)
    return build.assemble(Header(first.offset, 0, -1, MAGIC, 0, attributes, *header_rest), bytes(body))
