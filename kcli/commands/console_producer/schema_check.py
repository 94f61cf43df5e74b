"""Warns if a printed record's bytes would decode differently in the target cluster.

This can happen because schema ids are per registry.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, Any

from kcli.client.connection import Connection
from kcli.records.plan.console import ParsedRecord
from kcli.records.serialization import KEY, VALUE
from kcli.text import exact_json

if TYPE_CHECKING:
    from kcli.records.serialization.decoder import RecordDecoder

OPTIONS = {KEY: "--key-schema", VALUE: "--schema"}
MAX_SHOWN = 100  # characters of a decoded key or value


class SchemaCheck:
    """Detects input records whose schema id means another schema, or none, in the target's schema registry.

    encoded  which of KEY and VALUE are re-encoded, and so get an id from the target's registry
    """

    def __init__(self, connection: Connection, topic: str, encoded: Collection[str]) -> None:
        self._connection = connection
        self._topic = topic
        self._parts = [part for part in OPTIONS if part not in encoded]
        self._reported_schemas: set[tuple[str, str]] = set()

    @cached_property
    def _decoder(self) -> "RecordDecoder":
        from kcli.records.serialization.decoder import record_decoder  # most lines have no schema

        return record_decoder(self._connection)

    def warnings(self, record: ParsedRecord, fields: Mapping[str, Any], number: int) -> Iterator[str]:
        """Yield warnings about a line's schema ids, at most one for each key schema and each value schema."""
        for part in self._parts:
            schema = fields.get(f"{part}_schema")
            schema_id = str(schema.get("id") or schema.get("guid") or "") if isinstance(schema, dict) else ""
            if not schema_id or (part, schema_id) in self._reported_schemas:
                continue
            if problem := self._problem(part, record, fields):
                self._reported_schemas.add((part, schema_id))
                yield (
                    f"Warning: the {part} of line {number} keeps its schema ID {schema_id}, {problem}.\n"
                    f"To encode {part}_decoded with a schema from this cluster's registry, add {OPTIONS[part]} SUBJECT."
                )

    def _problem(self, part: str, record: ParsedRecord, fields: Mapping[str, Any]) -> str | None:
        data, decode = (record.key, self._decoder.key) if part == KEY else (record.value, self._decoder.value)
        if data is None:
            return None
        if not self._decoder.has_registry:
            return "and no schema registry is configured to check what that ID means in this cluster"
        decoded = decode(data, record.headers, self._topic)
        if decoded is None:
            return "and cannot be decoded with this cluster's registry"
        printed = fields.get(f"{part}_decoded", decoded.value)
        # Tools such as jq reformat numbers, so the JSON text may differ where the values do not.
        if printed == decoded.value or printed == exact_json.loads(decoded.json):
            return None
        return f"so consumers of this cluster read it as {decoded.json.decode()[:MAX_SHOWN]}, not as its {part}_decoded"
