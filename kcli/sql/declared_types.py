"""Translates Avro, Protobuf and JSON schemas into SQL types for keys and values that are decoded with Notation.NUMERIC.

A value has a list of alternative types: the branches of a union, and its types in the versions of a subject, newest
first. A recursive schema becomes a graph with cycles.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import urljoin

from kcli.records.serialization.avro_unions import TYPE_FIELD
from kcli_schemas import InvalidSchema

if TYPE_CHECKING:
    from google.protobuf.descriptor import Descriptor, FieldDescriptor
    from referencing._core import Resolver

TEXT = "VARCHAR"
BOOLEAN = "BOOLEAN"
INTEGER = "BIGINT"
DOUBLE = "DOUBLE"
JSON = "JSON"
# Each of these types can hold the values of the types after it.
TIMES = ("TIMESTAMPTZ", "TIMESTAMP", "DATE", "TIME", "INTERVAL")


class Decimal(NamedTuple):
    """A decimal type that a schema declares, with its number of digits before and after the point.

    Both numbers are 0 if each value has its own scale.
    """

    whole_digits: int = 0
    scale: int = 0


@dataclass(eq=False)
class Fields:
    """An Avro record or Protobuf message. With `is_on_demand`, a field is a column only if a statement refers to it."""

    by_name: dict[str, Declared] = field(default_factory=dict)
    is_on_demand: bool = False


@dataclass(eq=False)
class Items:
    """An array type that a schema declares. `declared` has the possible types of its elements."""

    declared: Declared


@dataclass(eq=False)
class Entries:
    """A map with string keys."""

    declared: Declared


Declared = list[str | Decimal | Fields | Items | Entries]

_AVRO_TYPES = {"boolean": BOOLEAN, "int": INTEGER, "long": INTEGER, "float": DOUBLE, "double": DOUBLE}
_AVRO_TIMES = {
    ("int", "date"): "DATE",
    ("int", "time-millis"): "TIME",
    ("long", "time-micros"): "TIME",
    **{("long", f"timestamp-{unit}"): "TIMESTAMPTZ" for unit in ("millis", "micros", "nanos")},
    **{("long", f"local-timestamp-{unit}"): "TIMESTAMP" for unit in ("millis", "micros", "nanos")},
}
_PROTOBUF_MESSAGES: dict[str, Declared] = {
    "confluent.type.Decimal": [Decimal()],
    "google.protobuf.Timestamp": ["TIMESTAMPTZ"],
    "google.protobuf.Duration": ["INTERVAL"],
    "google.protobuf.FieldMask": [TEXT],
    **{f"google.protobuf.{name}": [JSON] for name in ("Any", "Empty", "Struct", "Value", "ListValue")},
}
_JSON_TYPES = {"boolean": BOOLEAN, "integer": INTEGER, "number": DOUBLE, "string": TEXT}
_JSON_FORMATS = {"date-time": "TIMESTAMPTZ", "date": "DATE"}


def of_avro(text: str, references: Iterable[str] = ()) -> Declared:
    """The types that an Avro schema declares.

    `references` has the schemas whose types it uses, in dependency order. Raises InvalidSchema.
    """
    named: dict[str, Declared] = {}
    try:
        return [_avro_type(json.loads(schema), "", named) for schema in (*references, text)][-1]
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError) as error:
        raise InvalidSchema("it is not a valid Avro schema") from error


def _avro_type(schema: Any, namespace: str, named: dict[str, Declared]) -> Declared:
    if isinstance(schema, list):
        branches = [alternative for branch in schema for alternative in _avro_type(branch, namespace, named)]
        has_rivals = sum(isinstance(branch, Fields) for branch in branches) > 1
        return [*branches, Fields({TYPE_FIELD: [TEXT]}, is_on_demand=True)] if has_rivals else branches
    schema = {"type": schema} if isinstance(schema, str) else schema
    match kind := schema["type"]:
        case "null":
            return []
        case "array":
            return [Items(_avro_type(schema["items"], namespace, named))]
        case "map":
            return [Entries(_avro_type(schema["values"], namespace, named))]
        case "record" | "error" | "enum" | "fixed":
            return _avro_named_type(schema, namespace, named)
        case "boolean" | "int" | "long" | "float" | "double" | "string" | "bytes":
            return [_avro_simple_type(schema)]
        case str():
            return named.get(f"{namespace}.{kind}") or named[kind]
    return _avro_type(kind, namespace, named)


def _avro_named_type(schema: Mapping[str, Any], enclosing_namespace: str, named: dict[str, Declared]) -> Declared:
    name = schema["name"]
    namespace = schema.get("namespace", enclosing_namespace)
    full_name = name if "." in name or not namespace else f"{namespace}.{name}"
    if schema["type"] in ("enum", "fixed"):
        named[full_name] = [_avro_simple_type(schema)]
    else:
        record = Fields()
        named[full_name] = [record]
        for avro_field in schema["fields"]:
            record.by_name[avro_field["name"]] = _avro_type(avro_field["type"], full_name.rpartition(".")[0], named)
    return named[full_name]


def _avro_simple_type(schema: Mapping[str, Any]) -> str | Decimal | Fields:
    """Return the SQL type of an Avro primitive, enum or fixed. Invalid logical types are ignored, as the spec says."""
    match schema["type"], str(schema.get("logicalType")), schema.get("precision"), schema.get("scale", 0):
        case "bytes" | "fixed", "decimal", int(precision), int(scale) if 0 <= scale <= precision:
            return Decimal(precision - scale, scale)
        case "bytes", "big-decimal", _, _:
            return Decimal()
        case "fixed", "duration", _, _ if schema["size"] == 12:
            return Fields({name: [INTEGER] for name in ("months", "days", "milliseconds")})
    return _AVRO_TIMES.get((schema["type"], str(schema.get("logicalType")))) or _AVRO_TYPES.get(schema["type"], TEXT)


def of_protobuf(message: Descriptor) -> Declared:
    return _protobuf_message(message, {})


def _protobuf_message(message: Descriptor, named: dict[str, Declared]) -> Declared:
    name = message.full_name
    if name in _PROTOBUF_MESSAGES:
        return _PROTOBUF_MESSAGES[name]
    if message.file.name == "google/protobuf/wrappers.proto":
        return _protobuf_item(message.fields_by_name["value"], named)
    if name not in named:
        record = Fields()
        named[name] = [record]
        record.by_name.update((member.name, _protobuf_field(member, named)) for member in message.fields)
    return named[name]


def _protobuf_field(member: FieldDescriptor, named: dict[str, Declared]) -> Declared:
    if member.message_type is not None and member.message_type.GetOptions().map_entry:
        return [Entries(_protobuf_item(member.message_type.fields_by_name["value"], named))]
    return [Items(_protobuf_item(member, named))] if member.is_repeated else _protobuf_item(member, named)


def _protobuf_item(member: FieldDescriptor, named: dict[str, Declared]) -> Declared:
    if member.message_type is not None:
        return _protobuf_message(member.message_type, named)
    types = {
        member.CPPTYPE_BOOL: BOOLEAN,
        member.CPPTYPE_FLOAT: DOUBLE,
        member.CPPTYPE_DOUBLE: DOUBLE,
        member.CPPTYPE_STRING: TEXT,
        member.CPPTYPE_ENUM: TEXT,
    }
    return [types.get(member.cpp_type, INTEGER)]


def of_json_schema(text: str, references: Mapping[str, str]) -> Declared:
    """The types that a JSON Schema declares.

    `references` has the texts of the schemas that it refers to, by name. Raises InvalidSchema.
    """
    from referencing import Registry, Resource
    from referencing.exceptions import Unresolvable
    from referencing.jsonschema import DRAFT7

    def resource(schema_text: str) -> Resource[Any]:
        return Resource.from_contents(json.loads(schema_text), DRAFT7)

    try:
        root = resource(text)
        resources = [(name, resource(schema_text)) for name, schema_text in references.items()]
        # A `$ref` is resolved against the `$id` around it.
        resources += [(urljoin(root.id() or "", name), referenced) for name, referenced in resources]
        resolver = Registry[Any]().with_resources(resources).resolver_with_root(root)
        return _json_type(root.contents, resolver, {})
    except Unresolvable as error:
        raise InvalidSchema(f"it refers to {error.ref}, which was not found") from error
    except (ValueError, TypeError, AttributeError, RecursionError) as error:
        raise InvalidSchema("it is not a valid JSON Schema") from error


def _json_type(schema: Any, resolver: Resolver[Any], visited: dict[int, Declared]) -> Declared:
    """Return the types that a JSON subschema allows. `visited` caches the results for earlier subschemas by `id()`."""
    if not isinstance(schema, dict):
        return []
    if id(schema) in visited:
        return visited[id(schema)]
    declared = visited[id(schema)] = []
    kinds = schema.get("type", [])
    kinds = [kinds] if isinstance(kinds, str) else kinds
    declared += [
        _JSON_FORMATS.get(str(schema.get("format")), TEXT) if kind == "string" else _JSON_TYPES[kind]
        for kind in kinds
        if kind in _JSON_TYPES
    ]
    # Containers are added before their contents are read, which may refer to them.
    record = Fields()
    items = Items([])
    declared += [record] if "object" in kinds or "properties" in schema else []
    declared += [items] if "array" in kinds or "items" in schema else []
    if "$ref" in schema:
        target = resolver.lookup(schema["$ref"])
        declared += _json_type(target.contents, target.resolver, visited)
    parts = [part for keyword in ("allOf", "anyOf", "oneOf") for part in schema.get(keyword, ())]
    for part in (*parts, schema.get("then"), schema.get("else")):
        declared += [alternative for alternative in _json_type(part, resolver, visited) if alternative not in declared]
    for name, member in schema.get("properties", {}).items():
        record.by_name[name] = _json_type(member, resolver, visited)
    if "prefixItems" not in schema:
        items.declared = _json_type(schema.get("items"), resolver, visited)
    return declared
