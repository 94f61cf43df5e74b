"""How keys and values are shown: as text, as numbers, or as JSON for the records of Kafka's internal topics."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, NamedTuple

from kcli.errors import Failure
from kcli.logs import jackson
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.corruption import UnreadableBatch
from kcli.text import utf8

API = "org.apache.kafka.tools.api."
STRING = f"{API}StringDecoder"
PREVIOUS = "kafka.serializer."  # the package of these classes up to Kafka 3.9

Decoded = tuple[Any, Any]  # key and value; None: not shown
Decode = Callable[[bytes], Any]


class ContentFormat(NamedTuple):
    """Decodes keys and values.

    is_text      they are shown as UTF-8 text, for which there is a fast path
    decode_data  for --output json, where that differs from Kafka's text
    """

    decode: Callable[[DumpedRecord], Decoded]
    is_text: bool = False
    decode_data: Callable[[DumpedRecord], Decoded] | None = None


def content_text(decoded: Any) -> str:
    """What Kafka's tool prints for a decoded key or value: text unchanged, anything else as JSON in one line."""
    return decoded if isinstance(decoded, str) else jackson.dumps(decoded)


def format_by_classes(key: str, value: str) -> ContentFormat:
    """The format for Kafka's Decoder classes. Raises Failure: there is no such class."""
    value_decoder = _decoder(value)
    key_decoder = _decoder(key)

    def decode(record: DumpedRecord) -> Decoded:
        return (
            None if record.key is None else _decoded(key_decoder, record.key, f"key at offset {record.offset}"),
            None if record.value is None else _decoded(value_decoder, record.value, f"value at offset {record.offset}"),
        )

    return ContentFormat(decode, is_text=key_decoder is value_decoder is utf8.text)


def _decoder(name: str) -> Decode:
    class_name = name.removeprefix(API).removeprefix(PREVIOUS)
    if class_name == name or class_name not in _DECODERS:
        names = ", ".join(f"{API}{known_class}" for known_class in _DECODERS)
        raise Failure(f"Failed to load decoder class\n{name}", f"Choose from {names}.")
    return _DECODERS[class_name]


def _decoded(decode: Decode, content: bytes, description: str) -> str:
    try:
        text: str = decode(content)
    except ValueError as error:
        raise UnreadableBatch(f"The {description} {error}") from error
    return text


def _number(size: int) -> Decode:
    def decode(content: bytes) -> str:
        if len(content) < size:
            raise ValueError(f"has {len(content)} bytes, too few for a {size}-byte number")
        return str(int.from_bytes(content[:size], "big", signed=True))

    return decode


_DECODERS: dict[str, Decode] = {
    "StringDecoder": utf8.text,
    "IntegerDecoder": _number(4),
    "LongDecoder": _number(8),
    "DefaultDecoder": utf8.text,  # Java prints the address of the bytes
}


def coordinator_format(schema: str) -> ContentFormat:
    """Return the format for __consumer_offsets, __transaction_state or __share_group_state.

    See `coordinator_records`.
    """
    from kcli.logs.internal_records import consumer_protocol
    from kcli.logs.internal_records import coordinator_records as records

    def decode(record: DumpedRecord, *, status_names: bool = True) -> Decoded:
        if record.key is None:
            raise UnreadableBatch(
                f"Failed to decode message at offset {record.offset} using the specified decoder (message had a "
                "missing key)"
            )
        try:
            decoded = records.read_coordinator_record(schema, record.key, record.value)
        except Failure as failure:
            return f"Error at offset {record.offset}, skipping. {failure.message}", None
        if decoded is None:
            number = int.from_bytes(record.key[:2], "big", signed=True)
            return f"Unknown record type {number} at offset {record.offset}, skipping.", None
        decoded = decoded.with_status_name() if status_names else decoded
        key = {"type": str(decoded.number), "data": decoded.key}
        if decoded.value is None:
            return key, "<DELETE>"
        return key, {"version": str(decoded.version), "data": consumer_protocol.with_decoded_members(decoded.value)}

    return ContentFormat(decode, decode_data=partial(decode, status_names=False))


def cluster_metadata_format() -> ContentFormat:
    """Return the format for the records of __cluster_metadata and its snapshots."""
    from kcli.logs.internal_records import metadata_records

    def decode(record: DumpedRecord) -> Decoded:
        try:
            return None, metadata_records.read_metadata_record(record.value or b"")
        except Failure as failure:
            return None, f"Error at {record.offset}, skipping. {failure.message}"

    return ContentFormat(decode)


NO_VALUE = (
    'Cannot invoke "java.nio.ByteBuffer.remaining()" because the return value of '
    '"org.apache.kafka.common.record.internal.Record.value()" is null'
)


def remote_log_format() -> ContentFormat:
    """Return the format for the records of __remote_log_metadata."""
    from kcli.logs.internal_records import remote_log_records

    def decode(record: DumpedRecord) -> Decoded:
        try:
            if record.value is None:
                raise Failure(NO_VALUE)
            return None, remote_log_records.record_text(record.value)
        except Failure as failure:
            return None, f"Error at offset {record.offset}, skipping. {failure.message}"

    return ContentFormat(decode)


# The decoder of each option. Of several options, the first in this order is used.
DECODERS: Mapping[str, Callable[[], ContentFormat]] = {
    "offsets-decoder": lambda: coordinator_format("GROUPS"),
    "transaction-log-decoder": lambda: coordinator_format("TRANSACTIONS"),
    "cluster-metadata-decoder": cluster_metadata_format,
    "remote-log-metadata-decoder": remote_log_format,
    "share-group-state-decoder": lambda: coordinator_format("SHARE_STATE"),
}
