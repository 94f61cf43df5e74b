"""Generates example JSON for a schema, as a starting point in the form that sends a record. Pure."""

from collections.abc import Mapping
from typing import Any

from kcli.text.json_value import JsonValue

# Below this depth an example has null, so that recursive schemas end.
MAX_DEPTH = 6
MAX_VALUES = 1_000
TIME, UUID = "2026-01-31T12:00:00", "123e4567-e89b-12d3-a456-426614174000"
BY_TYPE: Mapping[str, JsonValue] = {
    "boolean": False,
    **dict.fromkeys(("int", "long", "integer", "float", "double", "number"), 0),
    **dict.fromkeys(("string", "bytes"), ""),
}
# By Avro's logical type, or by the format of JSON Schema.
BY_FORMAT: Mapping[str, JsonValue] = {
    **dict.fromkeys(("decimal", "big-decimal"), "0"),
    **dict.fromkeys(("timestamp-millis", "timestamp-micros", "timestamp-nanos", "date-time"), f"{TIME}Z"),
    **dict.fromkeys(("local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos"), TIME),
    **dict.fromkeys(("time-millis", "time-micros"), "12:00:00"),
    "date": "2026-01-31",
    "uuid": UUID,
}


class AvroExample:
    """Generates an example value for an Avro schema. Types that another subject defines become null."""

    def __init__(self) -> None:
        self._named: dict[str, Any] = {}
        self._count = 0

    def of(self, schema: Any, depth: int = 0) -> JsonValue:
        self._count += 1
        if depth > MAX_DEPTH or self._count > MAX_VALUES:
            return None
        if isinstance(schema, str):
            named = self._named.get(schema.rpartition(".")[2])
            return BY_TYPE.get(schema) if named is None else self.of(named, depth + 1)
        if isinstance(schema, list):
            return self.of(schema[0], depth) if schema else None
        if "name" in schema:
            self._named[schema["name"].rpartition(".")[2]] = schema
        if schema.get("logicalType") in BY_FORMAT:
            return BY_FORMAT[schema["logicalType"]]
        match schema["type"]:
            case "record" | "error":
                return {field["name"]: self.of(field["type"], depth + 1) for field in schema["fields"]}
            case "enum":
                return next(iter(schema["symbols"]), None)
            case "array":
                item = self.of(schema["items"], depth + 1)
                return [] if item is None else [item]
            case "map":
                return {}
        return self.of(schema["type"], depth)


def json_schema_example(schema: Any) -> JsonValue:
    """Generate an example value for a JSON Schema. References and constraints such as patterns are ignored."""
    if not isinstance(schema, dict):
        return None
    fixed = [schema[name] for name in ("const", "default") if name in schema]
    for values in (schema.get("examples"), fixed, schema.get("enum")):
        if isinstance(values, list) and values:
            example: JsonValue = values[0]
            return example
    if alternatives := schema.get("oneOf") or schema.get("anyOf"):
        return json_schema_example(alternatives[0])
    kinds = schema.get("type") or ("object" if "properties" in schema else "null")
    kind = kinds if isinstance(kinds, str) else kinds[0]
    if kind == "object":
        return {name: json_schema_example(member) for name, member in schema.get("properties", {}).items()}
    if kind == "array":
        item = json_schema_example(schema.get("items"))
        return [] if item is None else [item]
    return BY_FORMAT.get(schema.get("format", ""), "") if kind == "string" else BY_TYPE.get(kind)
