"""Collects the records of batches column by column, as DuckDB takes them."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import repeat
from operator import attrgetter

from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.commands.sql.field_usage import PARTS
from kcli.records.consoles.schema_census import SchemaCensus
from kcli.records.serialization import KEY, framing
from kcli.records.serialization.decoder import Decoded, RecordDecoder
from kcli.records.serialization.schema_cache import SchemaFacts
from kcli_protocol.errors import Rejected
from kcli_protocol.records import fast_reader
from kcli_protocol.records.fast_reader import FastRecord


class RecordColumns:
    """The values of some columns of one topic.

    count, size  the records since the last `take`, and their uncompressed bytes
    schemas      those that all keys, and all values, have named so far
    """

    def __init__(self, names: Sequence[str], decoder: RecordDecoder, census: SchemaCensus) -> None:
        self._names, self._decoder, self._census = names, decoder, census
        self._values: list[list[object]] = [[] for _ in names]
        self.count = self.size = 0
        # The records of one schema share its facts, so their identity is the quickest key.
        self.schemas: dict[str, dict[int, SchemaFacts]] = {
            part: {} for part in PARTS if part in names or f"{part}_schema" in names
        }

    def add(self, batch: FetchedBatch) -> None:
        """Append the records of a batch to the columns. Raises Corrupt."""
        data = bytes(batch.decompressed())
        try:
            records = list(fast_reader.records(data, batch.head)) if batch.is_whole else batch.records()
        except Rejected as error:
            raise Corrupt(f"{batch.description} has a record that cannot be read") from error
        self.count, self.size = self.count + len(records), self.size + len(data)
        decoded = {part: self._decode(part, batch, records) for part in self.schemas if self._decoder.is_active}
        for name, values in zip(self._names, self._values, strict=True):
            values += repeat(batch.partition, len(records)) if name == "partition" else _column(name, records, decoded)

    def take(self) -> list[list[object]]:
        values, self._values = self._values, [[] for _ in self._names]
        self.count = self.size = 0
        return values

    def _decode(self, part: str, batch: FetchedBatch, records: Sequence[FastRecord]) -> list[Decoded | None]:
        if part == KEY:
            decoded = [self._decoder.key(record.key, record.headers, batch.topic) for record in records]
        else:
            decoded = [self._decoder.value(record.value, record.headers, batch.topic) for record in records]
        schemas = [item.schema for item in decoded if item is not None]
        self.schemas[part].update(zip(map(id, schemas), schemas, strict=True))
        plain, undecodable = [], 0
        for record, item in zip(records, decoded, strict=True):
            if item is None and (data := getattr(record, part)) is not None:
                if framing.frame_of(data, record.headers, part) is None:
                    plain.append(record.offset)
                else:
                    undecodable += 1
        self._census.add_framed(batch.topic, part, len(schemas), undecodable)
        self._census.add_plain(batch.topic, batch.partition, part, len(plain), lambda: plain)
        return decoded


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
    return map(_content, stored, decoded[name]) if name in decoded else stored


def _content(data: bytes | None, decoded: Decoded | None) -> bytes | None:
    """A key or value that has a schema as JSON, and its plain text if it is a string; others as they are."""
    if decoded is None:
        return data
    if isinstance(decoded.value, str):
        return decoded.value.encode()
    return None if decoded.value is None else decoded.text


def _text(data: str | bytes | None) -> str | None:
    """The name or value of a header, with escapes for the bytes that are not UTF-8."""
    raw = data.encode(errors="surrogateescape") if isinstance(data, str) else data
    return None if raw is None else raw.decode(errors="backslashreplace")
