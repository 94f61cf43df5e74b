"""Avro schemas. Apache's package `avro` decides what is compatible."""

from collections.abc import Iterator
from itertools import chain

import avro.errors
import avro.name
import avro.schema
from avro.compatibility import ReaderWriterCompatibilityChecker, SchemaCompatibilityResult
from avro.schema import EnumSchema, Field, FixedSchema, RecordSchema, Schema, UnionSchema

from kcli_schemas import InvalidSchema
from kcli_schemas.avro_review import AvroTypes
from kcli_schemas.avro_text import NO_NAMESPACE, Layout, rewritten, to_text
from kcli_server.schema_registry.formats import MAX_INCOMPATIBILITIES, Incompatibility, Source, Style

_LAYOUTS = {
    Style.NORMALIZED: Layout(sorts=True),
    Style.RESOLVED: Layout(inlines_imports=True),
    Style.IDENTITY: Layout(inlines_imports=True, sorts=True),
}


def write(source: Source, style: Style) -> str:
    return to_text(rewritten(source.text, dict(source.imports).values(), _LAYOUTS.get(style, Layout())))


def validate(source: Source, *, is_strict: bool) -> None:
    types = AvroTypes(source.text, dict(source.imports).values())
    if is_strict and (mistake := next(chain(types.invalid_namespaces(), types.invalid_defaults()), None)):
        raise InvalidSchema(f'{mistake}. The config {{"validateNewSchemas": false}} allows it')


def _parse(source: Source) -> Schema:
    """Parse an Avro schema with the `avro` library.

    Fields are passed one by one, because the library compares each field of a record with all earlier fields.
    """
    types = AvroTypes(source.text, dict(source.imports).values(), is_bare=True)
    names = avro.name.Names(validate_names=False)

    def parsed(schema: object) -> Schema:
        return avro.schema.make_avsc_object(schema, names, validate_enum_symbols=False, validate_names=False)

    try:
        named_types = [
            parsed(definition | {"fields": []} if "fields" in definition else definition)
            for definition in types.named.values()
        ]
        for record, definition in zip(named_types, types.named.values(), strict=True):
            if isinstance(record, RecordSchema):
                field_lists = [[field | {"type": _by_name(field["type"])}] for field in definition["fields"]]
                record.set_prop(
                    "fields", [record.make_field_objects(field_list, names, False)[0] for field_list in field_lists]
                )
        # A named type comes before those that it contains.
        return named_types[0] if isinstance(types.root, dict) and "name" in types.root else parsed(_by_name(types.root))
    except avro.errors.AvroException as error:
        cause: BaseException = error
        while isinstance(cause.__context__, avro.errors.AvroException):  # each outer message quotes its whole type
            cause = cause.__context__
        raise InvalidSchema(str(cause).replace(NO_NAMESPACE, "")) from error


def _by_name(schema: object) -> object:
    """Return an Avro schema with each named type's definition replaced by its name."""
    if isinstance(schema, list):
        return [*map(_by_name, schema)]
    if not isinstance(schema, dict):
        return schema
    return schema.get("name") or schema | {key: _by_name(schema[key]) for key in ("items", "values") if key in schema}


def incompatibilities(reader: Source, writer: Source, *, lenient: bool) -> list[Incompatibility]:
    checker = _DescribingChecker()
    result = checker.get_compatibility(_parse(reader), _parse(writer))
    return [incompatibility for label, incompatibility in checker.described.items() if label in result.messages]


class _DescribingChecker(ReaderWriterCompatibilityChecker):
    """An Avro compatibility checker that records where in the schema each incompatibility is.

    The `avro` library returns messages and locations in separate sets. So each new message is stored with its location
    in `described`, and replaced by its key there.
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
    """A record schema with a cached `fields_dict`, which the library would rebuild for each field lookup."""

    def __init__(self, record: RecordSchema) -> None:
        vars(self).update(vars(record))
        self._fields_by_name: dict[str, Field] = record.fields_dict

    @property
    def fields_dict(self) -> dict[str, Field]:
        return self._fields_by_name


def _describe(reader: Schema, writer: Schema, messages: set[str], path: str) -> Iterator[Incompatibility]:
    """Convert the `avro` library's messages for one reader/writer pair to Confluent-style incompatibilities at `path`.

    For a missing default, the message is the name of the field.
    """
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
