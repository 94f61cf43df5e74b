"""A formatter that decodes keys and values before another formatter prints them."""

import sys
from collections.abc import Collection, Iterable, Sequence
from typing import NamedTuple

from kcli.render.console import DecodedRecord, Formatter, Record
from kcli.serialization import KEY, VALUE, framing
from kcli.serialization.decoder import Decoded, RecordDecoder

NO_REGISTRY = (
    "Some records begin as if they had a schema, and no schema registry is known. "
    "If there is one: kcli context set NAME --schema-registry URL"
)


class SchemaIds(NamedTuple):
    """How the id of its schema follows a key or value, as Confluent's property print.schema.ids has it."""

    separator: bytes
    null: bytes


class DecodingFormatter(Formatter):
    """As long as no record names a schema, this costs next to nothing, and no registry is looked for."""

    def __init__(self, formatter: Formatter, decoder: RecordDecoder, schema_ids: SchemaIds | None = None) -> None:
        self._formatter, self.decoder, self._schema_ids = formatter, decoder, schema_ids
        self._parts: Collection[str] = [part for part in formatter.parts if decoder.may_decode_part(part)]
        self._decodes_all = schema_ids is not None or any(map(decoder.has_named_format, self._parts))
        self._lacks_registry = False
        self.values_only = formatter.values_only and not self._decodes_all
        self.schema_header = framing.HEADERS[VALUE].encode() if self._parts else b""

    def records(self, topic: str, partition: int, append_time: bool, records: Iterable[Record]) -> bytes:
        return self._formatter.records(topic, partition, append_time, records)

    def values(self, values: Sequence[bytes | None]) -> bytes | None:
        text = self._formatter.values(values)
        if self._parts and text and b"\0" in text:  # one search for the whole batch: texts have no such byte
            has_frames = any(value and framing.frame_of(value, (), VALUE) for value in values)
            return None if has_frames and self._has_registry() else text
        return text

    def decoded(self, records: Sequence[Record], topic: str = "") -> Sequence[Record]:
        if self._decodes_all or (self._parts and any(map(self._names_schema, records)) and self._has_registry()):
            return [self._decoded_record(record, topic) for record in records]
        return records

    def problems(self) -> list[str]:
        hints = [NO_REGISTRY] if self._lacks_registry and sys.stdout.isatty() else []
        return [*self.decoder.problems(), *hints]

    def _names_schema(self, record: Record) -> bool:
        if not (record.headers or (record.value and not record.value[0]) or (record.key and not record.key[0])):
            return False
        return any(framing.schema_id_of(getattr(record, part), record.headers, part) for part in self._parts)

    def _has_registry(self) -> bool:
        if not self.decoder.is_active:
            self._parts, self.schema_header, self._lacks_registry = (), b"", True
        return bool(self._parts)

    def _decoded_record(self, record: Record, topic: str) -> DecodedRecord:
        key = self.decoder.key(record.key, record.headers, topic) if KEY in self._parts else None
        value = self.decoder.value(record.value, record.headers, topic) if VALUE in self._parts else None
        shown_key, shown_value = self._shown(KEY, record.key, key), self._shown(VALUE, record.value, value)
        return DecodedRecord(
            record.offset, record.timestamp, shown_key, shown_value, record.headers, record, key, value
        )

    def _shown(self, part: str, data: bytes | None, decoded: Decoded | None) -> bytes | None:
        text, ids = data if decoded is None else decoded.text, self._schema_ids
        if ids is None or part not in self._parts:
            return text
        schema_id = decoded and decoded.schema.get("id", decoded.schema.get("guid"))
        return (
            (ids.null if text is None else text) + ids.separator + (str(schema_id).encode() if schema_id else ids.null)
        )
