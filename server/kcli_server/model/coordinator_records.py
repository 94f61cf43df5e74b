"""Encodes and decodes coordinator records: a key is a type number and fields, a value is a version and fields.

    TYPES = RecordTypes(RecordType(1, OffsetCommitKey, OffsetCommitValue, schemas("GROUPS")[1], written=4))
    entry = TYPES.entry(OffsetCommitKey("g", "t", 0), OffsetCommitValue(7, ...))
    key, value = TYPES.read(entry)

The fields of all types are in `kcli_protocol.coordinator_schemas`.
Source: KIP-98, KIP-848, KIP-915 (tagged fields in values).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import cache
from struct import Struct as Layout
from typing import Any

from kcli_protocol.codec import Decoder, Encoder, Malformed, decoder, encoder
from kcli_protocol.coordinator_schemas import Schema
from kcli_protocol.schema_text import parse
from kcli_server.model.coordination import Entry

_NUMBER = Layout(">h")
Makers = Mapping[str, Callable[..., Any]]


@dataclass(frozen=True, eq=False)
class RecordType:
    """The definition of one record type in a coordinator's topic, such as __consumer_offsets.

    number    the type number; older types may share key and value classes
    written   the version in which values are written
    nested    the constructors of structs inside the value, by field name
    """

    number: int
    key: type
    value: type
    schema: Schema
    written: int = 0
    nested: Makers = field(default_factory=dict)


class RecordTypes:
    def __init__(self, *types: RecordType) -> None:
        self._by_number = {record_type.number: record_type for record_type in types}
        # If several types share a key class, the last one is written.
        self._by_key = {record_type.key: record_type for record_type in types}

    def entry(self, key: Any, value: Any | None, version: int | None = None) -> Entry:
        """Encode a record, or a tombstone if the value is None. `version` overrides the value's usual version."""
        record_type = self._by_key[type(key)]
        out = bytearray(_NUMBER.pack(record_type.number))
        _key(record_type)[0](key, out)
        if value is None:
            return Entry(bytes(out), None)
        version = record_type.written if version is None else version
        body = bytearray(_NUMBER.pack(version))
        _value(record_type, version)[0](value, body)
        return Entry(bytes(out), bytes(body))

    def read(self, entry: Entry) -> tuple[Any, Any | None] | None:
        """Decode a record to its key and value; the value of a tombstone is None. Returns None for an unknown type.

        Raises Malformed: the record is too short or invalid, or has an unknown version.
        """
        if len(entry.key) < _NUMBER.size:
            raise Malformed(f"a coordinator record has a key of {len(entry.key)} bytes")
        record_type = self._by_number.get(_NUMBER.unpack_from(entry.key)[0])
        if record_type is None:
            return None
        key, _ = _key(record_type)[1](entry.key, _NUMBER.size)
        if entry.value is None:
            return key, None
        if len(entry.value) < _NUMBER.size:
            raise Malformed(f"a coordinator record has a value of {len(entry.value)} bytes")
        (version,) = _NUMBER.unpack_from(entry.value)
        if version not in record_type.schema.values:
            raise Malformed(f"{record_type.value.__name__} has the unknown version {version}")
        value, _ = _value(record_type, version)[1](entry.value, _NUMBER.size)
        return key, value


@cache
def _key(record_type: RecordType) -> tuple[Encoder, Decoder]:
    struct = parse(record_type.key.__name__, record_type.schema.key, record_type.key)
    return encoder(struct), decoder(struct)


@cache
def _value(record_type: RecordType, version: int) -> tuple[Encoder, Decoder]:
    struct = parse(
        record_type.value.__name__, record_type.schema.values[version], record_type.value, record_type.nested
    )
    return encoder(struct), decoder(struct)
