"""Collects the records of batches column by column, as DuckDB takes them."""

from collections.abc import Iterable, Sequence
from itertools import repeat
from operator import attrgetter

from kcli.pipeline.decoding import Corrupt, FetchedBatch
from kcli.serialization.decoder import RecordDecoder
from kcli_protocol.errors import Rejected
from kcli_protocol.records import fast_reader
from kcli_protocol.records.fast_reader import FastRecord


class RecordColumns:
    """The values of some columns. count, size: the records since the last `take`, and their uncompressed bytes."""

    def __init__(self, names: Sequence[str], decoder: RecordDecoder) -> None:
        self._names, self._decoder = names, decoder
        self._values: list[list[object]] = [[] for _ in names]
        self.count = self.size = 0

    def add(self, batch: FetchedBatch) -> None:
        """Raises Corrupt."""
        data = bytes(batch.decompressed())
        try:
            records = list(fast_reader.records(data, batch.head)) if batch.is_whole else batch.records()
        except Rejected as error:
            raise Corrupt(f"{batch.description} has a record that cannot be read") from error
        self.count, self.size = self.count + len(records), self.size + len(data)
        for name, values in zip(self._names, self._values, strict=True):
            values += (
                repeat(batch.partition, len(records))
                if name == "partition"
                else self._column(name, records, batch.topic)
            )

    def take(self) -> list[list[object]]:
        values, self._values = self._values, [[] for _ in self._names]
        self.count = self.size = 0
        return values

    def _column(self, name: str, records: Sequence[FastRecord], topic: str) -> Iterable[object]:
        if name == "headers":
            return [{_text(name): _text(value) for name, value in record.headers} for record in records]
        if name == "header_list":
            return [[(_text(name), value) for name, value in record.headers] for record in records]
        if name in ("key", "value") and self._decoder.is_active:
            return [self._decoded(name, record, topic) for record in records]
        return map(attrgetter(name.removesuffix("_bytes")), records)

    def _decoded(self, part: str, record: FastRecord, topic: str) -> bytes | None:
        """A key or value that has a schema as JSON, and its plain text if it is a string; others as they are."""
        data, decode = (record.key, self._decoder.key) if part == "key" else (record.value, self._decoder.value)
        decoded = decode(data, record.headers, topic)
        if decoded is None:
            return data
        if isinstance(decoded.value, str):
            return decoded.value.encode()
        return None if decoded.value is None else decoded.text


def _text(data: str | bytes | None) -> str | None:
    """The name or value of a header, with escapes for the bytes that are not UTF-8."""
    raw = data.encode(errors="surrogateescape") if isinstance(data, str) else data
    return None if raw is None else raw.decode(errors="backslashreplace")
