"""Collects the records of batches column by column, as DuckDB takes them."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property, partial
from itertools import repeat
from operator import attrgetter

import pyarrow

from kcli.client.consumer.fetched_chunks import FetchedChunk, Source
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.records.consoles.schema_census import SchemaCensus
from kcli.records.serialization import KEY, framing
from kcli.records.serialization.decoder import Decoded, RecordDecoder
from kcli.records.serialization.schema_cache import SchemaFacts
from kcli.sql.field_usage import PARTS
from kcli_protocol.errors import Rejected
from kcli_protocol.records import fast_reader
from kcli_protocol.records.fast_reader import FastRecord

# Python objects are converted to Arrow in small chunks, so that the next chunk reuses their memory.
MAX_UNCONVERTED_BYTES = 1 << 20
HEADER = pyarrow.struct([("name", pyarrow.string()), ("value", pyarrow.binary())])
SCHEMA = pyarrow.struct(
    [("type", pyarrow.string()), ("id", pyarrow.int64()), ("guid", pyarrow.string()), ("message", pyarrow.string())]
)
ARROW_TYPES = {
    "partition": pyarrow.int32(),
    "offset": pyarrow.int64(),
    "timestamp": pyarrow.int64(),
    "key": pyarrow.large_binary(),
    "value": pyarrow.large_binary(),
    "headers": pyarrow.map_(pyarrow.string(), pyarrow.string()),
    "key_bytes": pyarrow.large_binary(),
    "value_bytes": pyarrow.large_binary(),
    "header_list": pyarrow.list_(HEADER),
    "key_schema": SCHEMA,
    "value_schema": SCHEMA,
}


class RecordColumns:
    """Buffers one topic's records column by column, to be loaded into DuckDB as an Arrow table.

    count, size  the records since the last `take`, and their uncompressed bytes
    schemas      the schemas that keys and values have referred to so far
    """

    def __init__(self, names: Sequence[str], decoder: RecordDecoder, census: SchemaCensus) -> None:
        self._decoder = decoder
        self._census = census
        self._values: dict[str, list[object]] = {name: [] for name in names}
        self._converted: list[pyarrow.Table] = []
        self.count = self.size = self._converted_size = 0
        # Records with the same schema share one SchemaFacts object, so its `id()` is the fastest dict key.
        self.schemas: dict[str, dict[int, SchemaFacts]] = {
            part: {} for part in PARTS if part in names or f"{part}_schema" in names
        }

    def add(self, batch: FetchedBatch) -> None:
        """Append the records of a batch to the columns. Raises Corrupt."""
        data = bytes(batch.decompressed())
        may_have_schema_header = self._may_have_schema_header(data)
        try:
            for records in fast_reader.record_lists(data, batch.head) if batch.is_whole else [batch.records()]:
                self._add_records(batch, records, may_have_schema_header=may_have_schema_header)
        except Rejected as error:
            raise Corrupt(f"{batch.description} has a record that cannot be read") from error
        self._add_size(len(data))

    def add_chunk(self, chunk: FetchedChunk) -> bool:
        """Append the records of a chunk. Return False if its batches must be added individually instead."""
        bodies = chunk.bodies()
        if bodies is None or (records := chunk.records(chunk.uncompressed(bodies))) is None:
            return False
        data = b"".join(bodies)
        self._add_records(chunk, records, may_have_schema_header=self._may_have_schema_header(data))
        self._add_size(len(data))
        return True

    def take(self) -> pyarrow.Table:
        self._convert()
        tables = self._converted
        self._converted = []
        self.count = self.size = self._converted_size = 0
        return pyarrow.concat_tables(tables)

    def _may_have_schema_header(self, data: bytes) -> bool:
        return bool(self._decodable_parts) and framing.HEADER_ENDING in data

    def _add_size(self, size: int) -> None:
        self.size += size
        if self.size - self._converted_size >= MAX_UNCONVERTED_BYTES:
            self._convert()

    def _add_records(self, batch: Source, records: Sequence[FastRecord], *, may_have_schema_header: bool) -> None:
        self.count += len(records)
        decoded = {}
        for part in self._decodable_parts:
            contents = list(map(attrgetter(part), records))
            if may_have_schema_header or framing.may_have_prefix(contents):
                decoded[part] = self._decode(part, batch, records)
            else:
                offsets = partial(_offsets_with, part, records)
                self._census.add_plain(batch.topic, batch.partition, part, len(records) - contents.count(None), offsets)
        for name, values in self._values.items():
            values += repeat(batch.partition, len(records)) if name == "partition" else _column(name, records, decoded)

    @cached_property
    def _decodable_parts(self) -> list[str]:
        return [part for part in self.schemas if self._decoder.is_active]

    def _convert(self) -> None:
        self._converted.append(to_arrow(self._values))
        self._values = {name: [] for name in self._values}
        self._converted_size = self.size

    def _decode(self, part: str, batch: Source, records: Sequence[FastRecord]) -> list[Decoded | None]:
        if part == KEY:
            decoded = [self._decoder.key(record.key, record.headers, batch.topic) for record in records]
        else:
            decoded = [self._decoder.value(record.value, record.headers, batch.topic) for record in records]
        schemas = [item.schema for item in decoded if item is not None]
        self.schemas[part].update(zip(map(id, schemas), schemas, strict=True))
        plain = []
        undecodable = 0
        for record, item in zip(records, decoded, strict=True):
            if item is None and (data := getattr(record, part)) is not None:
                if framing.frame_of(data, record.headers, part) is None:
                    plain.append(record.offset)
                else:
                    undecodable += 1
        self._census.add_framed(batch.topic, part, len(schemas), undecodable)
        self._census.add_plain(batch.topic, batch.partition, part, len(plain), lambda: plain)
        return decoded


def to_arrow(columns: Mapping[str, Sequence[object]]) -> pyarrow.Table:
    return pyarrow.table({name: pyarrow.array(values, ARROW_TYPES[name]) for name, values in columns.items()})


def _offsets_with(part: str, records: Sequence[FastRecord]) -> list[int]:
    return [record.offset for record in records if getattr(record, part) is not None]


def _column(
    name: str, records: Sequence[FastRecord], decoded: Mapping[str, Sequence[Decoded | None]]
) -> Iterable[object]:
    if name == "headers":
        return [{_text(name): _text(value) for name, value in record.headers} for record in records]
    if name == "header_list":
        return [[(_text(name), value) for name, value in record.headers] for record in records]
    if name.endswith("_schema"):
        return [item and item.schema for item in decoded.get(name.removesuffix("_schema"), [None] * len(records))]
    stored = map(attrgetter(name.removesuffix("_bytes")), records)
    return map(_content, stored, decoded[name], strict=False) if name in decoded else stored


def _content(data: bytes | None, decoded: Decoded | None) -> bytes | None:
    """Return a decoded key or value as JSON, or as plain text if it is a string. Data without a schema is unchanged."""
    if decoded is None:
        return data
    if isinstance(decoded.value, str):
        return decoded.value.encode()
    return None if decoded.value is None else decoded.text


def _text(data: str | bytes | None) -> str | None:
    """The name or value of a header, with escapes for the bytes that are not UTF-8."""
    raw = data.encode(errors="surrogateescape") if isinstance(data, str) else data
    return None if raw is None else raw.decode(errors="backslashreplace")
