"""A record as a row of the page: its key, value and headers as text, and what the console consumer prints for it."""

import base64
from collections.abc import Sequence

from kcli.monitor.json_output import Row
from kcli.monitor.records.selection import record_command
from kcli.records.consoles.decoding_formatter import DecodingFormatter
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.render.console import DecodedPart, DecodedRecord, Json
from kcli.records.serialization import KEY, VALUE, framing
from kcli.records.serialization.decoder import RecordDecoder
from kcli.text import shell_commands
from kcli_protocol.records.batch import Record

MAX_WHOLE_BYTES = 16_000  # the row of a larger record has truncated contents
CUT_CHARACTERS, CUT_HEADERS = 2_000, 20


class RecordRows:
    """Converts Kafka records to JSON rows for the monitor's web page. Large records are truncated unless `whole`."""

    def __init__(
        self, topic: str, decoder: RecordDecoder, cluster_options: Sequence[str], causes: HeaderReader, *, whole: bool
    ) -> None:
        self._topic, self._cluster_options, self._whole = topic, cluster_options, whole
        self._causes = causes
        self._json = DecodingFormatter(Json(), decoder)

    def row(self, partition: int, has_append_time: bool, record: Record) -> Row:
        """Return a record's row for the page. Its `json` is null if the contents are truncated."""
        (printed,) = self._json.decoded([record], self._topic, partition)
        decoded = (printed.decoded_key, printed.decoded_value) if isinstance(printed, DecodedRecord) else (None, None)
        key, value = _content(record.key, decoded[0]), _content(record.value, decoded[1])
        for name, content, data in ((KEY, key, record.key), (VALUE, value, record.value)):
            content["namesSchema"] = framing.schema_id_of(data, record.headers, name) is not None
        headers = [{"name": _text(name), **_content(data, None)} for name, data in record.headers]
        size = sum(len(part["text"] or "") + len(part.get("name", "")) + 1 for part in (key, value, *headers))
        line = None
        if self._whole or size <= MAX_WHOLE_BYTES:
            line = self._json.records(self._topic, partition, has_append_time, [printed]).decode()
        else:
            key, value, headers = _cut(key), _cut(value), [*map(_cut, headers[:CUT_HEADERS])]
        words = record_command(self._topic, partition, record.offset)
        return {
            "partition": partition,
            "offset": str(record.offset),  # JavaScript's numbers have 53 bits
            "time": record.timestamp if record.timestamp >= 0 else None,
            "bytes": len(record.key or b"") + len(record.value or b""),
            "key": key,
            "value": value,
            "headers": headers,
            "letter": _dead_letter_origin(record, self._causes),
            "json": line and line.rstrip("\n"),
            "line": shell_commands.line(words, self._cluster_options),
        }


def _dead_letter_origin(record: Record, causes: HeaderReader) -> Row | None:
    """Return a dead-letter record's origin and its error headers, or None if no header specifies an origin."""
    cause = causes.cause(record.headers)
    if cause.origin is None:
        return None
    error_headers = {_text(name) for name, _ in record.headers if causes.is_error_header(name)}
    return {"origin": cause.origin, "partition": cause.partition, "errorHeaders": sorted(error_headers)}


def _content(data: bytes | None, decoded: DecodedPart | None) -> Row:
    """Return a record key, value or header value as {"as": encoding, "text": ...}.

    The encoding is "null", "schema", "text" or "base64".
    """
    if data is None:
        return {"as": "null", "text": None}
    if decoded is not None:
        return {"as": "schema", "text": decoded.json.decode(), "schema": decoded.schema}
    try:
        return {"as": "text", "text": data.decode()}
    except UnicodeDecodeError:
        readable = data[:CUT_CHARACTERS].decode(errors="backslashreplace")
        return {"as": "base64", "text": base64.b64encode(data).decode(), "readable": readable}


def _text(name: str) -> str:
    """Escape the bytes of a header name that are not UTF-8."""
    return name.encode(errors="surrogateescape").decode(errors="backslashreplace")


def _cut(content: Row) -> Row:
    return {
        field: f"{text[:CUT_CHARACTERS]}…" if isinstance(text, str) and len(text) > CUT_CHARACTERS else text
        for field, text in content.items()
    }
