"""The view of records on a terminal: where each record is, and below that its value.

Parts that a record does not have are left out:

    partition 3  offset 4711  2026-01-31T12:00:00.000Z  key ann  header source=web
      {"id": 1}
"""

from collections.abc import Iterable, Iterator, Sequence

from kcli.records.render.console import Formatter, Record
from kcli.report import printable, printable_bytes
from kcli.text.format_timestamps import format_utc

GAP = "  "
INDENT = b"  "


class RecordView(Formatter):
    parts = ("key", "value")
    prints_headers = True

    def __init__(self, columns: int, *, shows_topic: bool) -> None:
        self._columns = columns
        self._shows_topic = shows_topic

    def records(self, topic: str, partition: int, append_time: bool, records: Sequence[Record]) -> bytes:
        lines = []
        for record in records:
            lines += [line.encode() for line in _fill_lines(self._fields(topic, partition, record), self._columns)]
            value = b"(null)" if record.value is None else record.value or b"(empty)"
            lines += [INDENT + line for line in value.split(b"\n")]
        return b"\n".join([*lines, b""])

    def _fields(self, topic: str, partition: int, record: Record) -> Iterator[str]:
        if self._shows_topic:
            yield f"topic {topic}"
        yield f"partition {partition}"
        yield f"offset {record.offset}"
        if record.timestamp >= 0:
            yield format_utc(record.timestamp)
        if record.key is not None:
            yield f"key {printable_bytes(record.key) or '(empty)'}"
        for name, value in record.headers:
            yield f"header {printable(name)}" + ("" if value is None else f"={printable_bytes(value)}")


def _fill_lines(fields: Iterable[str], columns: int) -> list[str]:
    """Join fields into lines that break only between two fields."""
    lines: list[str] = []
    for field in fields:
        if lines and len(lines[-1] + GAP + field) <= columns:
            lines[-1] += GAP + field
        else:
            lines.append(field)
    return lines
