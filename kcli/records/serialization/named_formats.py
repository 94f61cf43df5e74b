"""Reads keys and values in a format that the user has specified: schemaless, or with a schema from a file or subject.

The user may have the schema file but no access to the records' registry, so a schema ID prefix (frame) is skipped.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from kcli.errors import ConfigurationError
from kcli.records.registry import PROTOBUF, SchemaSource
from kcli.records.serialization import (
    Codec,
    Headers,
    JsonValue,
    Notation,
    Remark,
    Undecodable,
    formats,
    framing,
    other_frames,
)
from kcli.records.serialization.formats import Format
from kcli.records.serialization.schema_cache import SchemaFacts

if TYPE_CHECKING:
    from kcli.records.serialization.protobuf_codec import ProtobufSchema

# Gets the bytes of a key or value and the headers of its record; raises Undecodable.
Read = Callable[[bytes, Headers, Remark], tuple[JsonValue, SchemaFacts]]


def reader(
    chosen: Format, part: str, notation: Notation, find_source: Callable[[], SchemaSource | None]
) -> Read | None:
    """Return a function that decodes keys or values (`part`) in the format that the user specified.

    Returns None if each record's schema id determines the format, or if nothing is decoded. Raises Failure.
    """
    if chosen.subject is not None:
        return _subject_reader(chosen.subject, chosen.message_type, part, notation, find_source())
    if chosen.name == "protobuf" and chosen.schema_file is not None:
        with formats.using_schema(chosen.schema_file):
            messages = formats.protobuf_file(chosen.schema_file, chosen.message_type, notation)
            return _protobuf_reader(messages, chosen.message_type, part)
    codec = formats.local_codec(chosen, notation)
    return None if codec is None else partial(_read, codec, chosen.name in formats.SCHEMA_TYPES)


def _subject_reader(
    name: str, message_type: str | None, part: str, notation: Notation, source: SchemaSource | None
) -> Read:
    from kcli.records.serialization.encoder import find_schema  # it imports orjson, which is slow to import

    if source is None:
        advice = "If it is a subject, configure its registry: kcli context set NAME --schema-registry URL"
        raise ConfigurationError(f"There is no file {name}, and no schema registry is configured", advice)
    schema = find_schema(source, name, message_type).schema
    with formats.using_schema(name):
        if schema.type == PROTOBUF:
            return _protobuf_reader(formats.protobuf_schema(source, schema, notation), message_type, part)
        return partial(_read, formats.registered_codec(source, schema, notation), True)


def _read(
    codec: Codec, may_have_frame: bool, data: bytes, headers: Headers, remark: Remark
) -> tuple[JsonValue, SchemaFacts]:
    try:
        return codec.decode(data, remark), {}
    except Undecodable:
        if not may_have_frame:
            raise
        frame = framing.prefix_frame(data)
        payload = frame.body if frame else other_frames.payload_of(data)
        if payload is None:
            raise
    return codec.decode(payload, remark), {}


def _protobuf_reader(messages: "ProtobufSchema", message_type: str | None, part: str) -> Read:
    """Return a Protobuf reader.

    Without `message_type`, a frame's message indexes select the type. Raises InvalidSchema.
    """
    default_codec = messages.codec_at(messages.indexes_of(message_type))

    def read(data: bytes, headers: Headers, remark: Remark) -> tuple[JsonValue, SchemaFacts]:
        # No message begins with a zero byte, so a prefix cannot be mistaken for one.
        frame = framing.frame_of(data, headers, part)
        if frame is None:
            return default_codec.decode(data, remark), {}
        indexes, payload = frame.protobuf_parts()
        if message_type is not None:
            return default_codec.decode(payload, remark), {}
        codec = messages.codec_at(indexes)
        id_name = "id" if isinstance(frame.schema_id, int) else "guid"
        return codec.decode(payload, remark), {"type": PROTOBUF, id_name: frame.schema_id, "message": codec.name}

    return read
