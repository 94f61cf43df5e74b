"""Messages from before Kafka 0.11 in a log file: the client's reader, with the records and errors of a dump."""

from collections.abc import Iterator

from kcli.client.pipeline import old_messages
from kcli.client.pipeline.old_messages import OldMessage, UnreadableMessage
from kcli.logs.checked_records import DumpedRecord, decompress_with_kafka_errors
from kcli.logs.corruption import UnreadableBatch


def read_message(data: bytes) -> OldMessage:
    """Parse a message of format 0 or 1, even if its CRC is wrong. Raises UnreadableBatch."""
    try:
        return old_messages.read_message(data)
    except UnreadableMessage as error:
        raise UnreadableBatch(str(error)) from error


def message_records(outer: OldMessage) -> Iterator[DumpedRecord]:
    """Yield the record of an old-format message, or the records of the messages that it wraps.

    Raises UnreadableBatch.
    """
    try:
        for message in old_messages.unwrapped(outer, _decompress):
            key, value = message.key_and_value()
            yield DumpedRecord(
                message.offset, message.timestamp_ms, key, value, crc=message.crc, is_valid=message.is_valid
            )
    except UnreadableMessage as error:
        raise UnreadableBatch(str(error)) from error


def _decompress(codec: int, data: bytes) -> bytes:
    return decompress_with_kafka_errors(codec, memoryview(data), "")
