"""Avro schemas. Apache's package `avro` decides what is compatible."""

import json
from collections.abc import Iterator

import avro.errors
import avro.schema
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityResult
from avro.schema import ArraySchema, EnumSchema, Field, FixedSchema, MapSchema, RecordSchema, Schema, UnionSchema

from kcli_schemas import InvalidSchema
from kcli_schemas.avro_text import NO_NAMESPACE, Layout, rewritten
from kcli_server.schema_registry.formats import MAX_INCOMPATIBILITIES, Incompatibility, Source, Style

_LAYOUTS = {
    Style.NORMALIZED: Layout(sorts=True),
    Style.RESOLVED: Layout(inlines_imports=True),
    Style.IDENTITY: Layout(inlines_imports=True, sorts=True),
}
_BITS = {"int": 32, "long": 64}
_JSON_TYPES = {"null": type(None), "boolean": bool, "string": str, "bytes": str, "fixed": str, "enum": str}


def write(source: Source, style: Style) -> str:
    """Only a schema that is normalized must have valid defaults: many schemas in use have others."""
    schema = _parse(source)
    if style is Style.NORMALIZED:
        _check_defaults(schema, set())
    try:
        value = rewritten(source.text, dict(source.imports).values(), _LAYOUTS.get(style, Layout()))
        return json.dumps(value, separators=(",", ":"), ensure_ascii=False, allow_nan=False).encode().decode()
    except ValueError as error:  # a number beyond a double, or half a surrogate pair
        raise InvalidSchema(str(error)) from error


def _parse(source: Source) -> Schema:
    try:
        bare = rewritten(source.text, dict(source.imports).values(), Layout(inlines_imports=True, is_bare=True))
        return avro.schema.make_avsc_object(bare, validate_enum_symbols=False, validate_names=False)
    except avro.errors.AvroException as error:
        cause: BaseException = error
        while isinstance(cause.__context__, avro.errors.AvroException):  # each outer message quotes its whole type
            cause = cause.__context__
        raise InvalidSchema(str(cause).replace(NO_NAMESPACE, "")) from error


def _check_defaults(schema: Schema, checked_records: set[str]) -> None:
    if isinstance(schema, RecordSchema) and schema.fullname not in checked_records:
        checked_records.add(schema.fullname)
        for field in schema.fields:
            if field.has_default and not _is_value_of(field.type, field.default):
                raise InvalidSchema(f"Invalid default for field {field.name}: {json.dumps(field.default)}")
            _check_defaults(field.type, checked_records)
    elif isinstance(schema, UnionSchema):
        for branch in schema.schemas:
            _check_defaults(branch, checked_records)
    elif isinstance(schema, ArraySchema | MapSchema):
        _check_defaults(schema.items if isinstance(schema, ArraySchema) else schema.values, checked_records)


def _is_value_of(schema: Schema, value: object) -> bool:
    """value: in JSON, where bytes are strings"""
    if isinstance(schema, UnionSchema):
        return any(_is_value_of(branch, value) for branch in schema.schemas)
    if isinstance(schema, ArraySchema):
        return isinstance(value, list) and all(_is_value_of(schema.items, element) for element in value)
    if isinstance(schema, MapSchema):
        return isinstance(value, dict) and all(_is_value_of(schema.values, element) for element in value.values())
    if isinstance(schema, RecordSchema):
        return isinstance(value, dict) and all(
            _is_value_of(field.type, value[field.name]) if field.name in value else field.has_default
            for field in schema.fields
        )
    if schema.type in _BITS:
        return type(value) is int and (value if value >= 0 else ~value).bit_length() < _BITS[schema.type]
    if schema.type in _JSON_TYPES:
        return type(value) is _JSON_TYPES[schema.type]
    return type(value) in (int, float) or value in ("NaN", "Infinity", "-Infinity")


def incompatibilities(reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
    checker = _DescribingChecker()
    result = checker.get_compatibility(_parse(reader), _parse(writer))
    return [incompatibility for label, incompatibility in checker.described.items() if label in result.messages]


class _DescribingChecker(ReaderWriterCompatibilityChecker):
    """The library's result has its messages in one set and their places in another. To keep them together, each
    message is described as soon as it is made, and replaced by a label.
    """

    def __init__(self) -> None:
        self.memoize_map: dict[object, object] = {}
        self.described: dict[str, Incompatibility] = {}  # by label

    def calculate_compatibility(self, reader: Schema, writer: Schema, location: list[str]) -> SchemaCompatibilityResult:
        result = super().calculate_compatibility(reader, writer, location)
        labels = result.messages & self.described.keys()
        if new_messages := result.messages - labels:
            for incompatibility in _describe(reader, writer, new_messages, "/".join(location)[1:] or "/"):
                label = f"#{len(self.described):09}"
                self.described[label] = incompatibility
                labels.add(label)
        return SchemaCompatibilityResult(result.compatibility, [], set(sorted(labels)[:MAX_INCOMPATIBILITIES]))

    def check_reader_writer_record_fields(
        self, reader: RecordSchema, writer: RecordSchema, location: list[str]
    ) -> SchemaCompatibilityResult:
        return super().check_reader_writer_record_fields(reader, _IndexedRecord(writer), location)


class _IndexedRecord(RecordSchema):
    """The library would build `fields_dict` anew for each field that it looks up."""

    def __init__(self, record: RecordSchema) -> None:
        vars(self).update(vars(record))
        self._fields_by_name: dict[str, Field] = record.fields_dict

    @property
    def fields_dict(self) -> dict[str, Field]:
        return self._fields_by_name


def _describe(reader: Schema, writer: Schema, messages: set[str], path: str) -> Iterator[Incompatibility]:
    """messages: the library's, about this pair itself; for a missing default, the name of the field"""
    if isinstance(reader, UnionSchema):
        missing = ", ".join(sorted({message.split()[-1].lower() for message in messages}))
        description = f"The {{reader}} schema is missing a type inside a union field at path '{path}'"
        yield Incompatibility("MISSING_UNION_BRANCH", f"{description} in the {{writer}} schema: {missing}")
        return
    if reader.type != writer.type:
        description = f"The type (path '{path}') of a field in the {{reader}} schema does not match with the {{writer}}"
        yield Incompatibility("TYPE_MISMATCH", f"{description} schema: {reader.type} cannot read {writer.type}")
        return
    assert isinstance(reader, RecordSchema | EnumSchema | FixedSchema)
    assert isinstance(writer, RecordSchema | EnumSchema | FixedSchema)
    path = path.rstrip("/")
    if f"expected: {writer.fullname}" in messages:
        description = f"The name of the schema has changed (path '{path}/name')"
        yield Incompatibility("NAME_MISMATCH", f"{description}: {reader.name} cannot read {writer.name}")
    if isinstance(reader, FixedSchema) and isinstance(writer, FixedSchema) and reader.size != writer.size:
        description = f"The size of FIXED type field at path '{path}/size' in the {{reader}} schema does not match"
        yield Incompatibility("FIXED_SIZE_MISMATCH", f"{description} with the {{writer}} schema")
    if isinstance(reader, EnumSchema) and isinstance(writer, EnumSchema) and any(m[0] == "{" for m in messages):
        symbols = ", ".join(symbol for symbol in writer.symbols if symbol not in reader.symbols)
        description = f"The {{reader}} schema is missing enum symbols '[{symbols}]' at path '{path}/symbols'"
        yield Incompatibility("MISSING_ENUM_SYMBOLS", f"{description} in the {{writer}} schema")
    for index, field in enumerate(reader.fields if isinstance(reader, RecordSchema) else ()):
        if field.name in messages:
            yield Incompatibility(
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                f"The field '{field.name}' at path '{path}/fields/{index}' in the {{reader}} schema has no default "
                "value and is missing in the {writer} schema",
            )
