"""Checks whether data written with one .proto file can be read with another, as Confluent's registry does.

Fields are matched by their numbers, and messages by their names. Enums never conflict: their values are numbers.
"""

from collections.abc import Iterator, Mapping

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto

from kcli_schemas.proto_compiler import CompiledProto
from kcli_server.schema_registry.formats import Incompatibility

Field = FieldDescriptorProto
# The types of a group have the same encoding, so each can be read as another.
_GROUPS = (
    (Field.TYPE_INT32, Field.TYPE_INT64, Field.TYPE_UINT32, Field.TYPE_UINT64, Field.TYPE_BOOL, Field.TYPE_ENUM),
    (Field.TYPE_SINT32, Field.TYPE_SINT64),
    (Field.TYPE_STRING, Field.TYPE_BYTES),
    (Field.TYPE_FIXED32, Field.TYPE_SFIXED32),
    (Field.TYPE_FIXED64, Field.TYPE_SFIXED64),
    (Field.TYPE_FLOAT,),
    (Field.TYPE_DOUBLE,),
)
_GROUP_BY_TYPE = {field_type: group for group in _GROUPS for field_type in group}
_PROBLEMS = {
    "PACKAGE_CHANGED": "The package of the {reader} schema is not that of the {writer} schema",
    "MESSAGE_REMOVED": "The {reader} schema lacks a message of the {writer} schema",
    "FIELD_KIND_CHANGED": "A field is a scalar, a message or a map in only one of the schemas",
    "FIELD_SCALAR_KIND_CHANGED": "The types of a field in the {reader} and the {writer} schema are encoded differently",
    "FIELD_NAMED_TYPE_CHANGED": "The message of a field in the {reader} schema cannot read that in the {writer} schema",
    "FIELD_NUMERIC_LABEL_CHANGED": "A numeric field has different labels in the {reader} and the {writer} schema",
    "REQUIRED_FIELD_ADDED": "The {reader} schema has a required field that the {writer} schema lacks",
    "REQUIRED_FIELD_REMOVED": "The {reader} schema lacks a required field of the {writer} schema",
    "ONEOF_FIELD_REMOVED": "The {reader} schema lacks a field of a oneof of the {writer} schema",
    "MULTIPLE_FIELDS_MOVED_TO_ONEOF": "The {reader} schema joins fields of the {writer} schema in a oneof",
    "FIELD_MOVED_TO_EXISTING_ONEOF": "The {reader} schema moves a field of the {writer} schema into a oneof",
}


def _conflict(kind: str, path: str) -> Incompatibility:
    return Incompatibility(kind, f"{_PROBLEMS[kind]} (path '{path}')")


class _Side:
    """The reader's or the writer's Protobuf schema in a compatibility check.

    Messages are indexed by full name with a leading dot, as fields refer to them.
    """

    def __init__(self, compiled: CompiledProto) -> None:
        self.file = compiled.file
        self.messages: dict[str, DescriptorProto] = {}
        self.local_names: dict[str, str] = {}  # without the package
        self.own_names: set[str] = set()  # full names of the messages that are not imported
        for file in (*compiled.imports, compiled.file):
            for message in file.message_type:
                self._add(file, message, message.name)

    def _add(self, file: FileDescriptorProto, message: DescriptorProto, local_name: str) -> None:
        full_name = f".{file.package}.{local_name}" if file.package else f".{local_name}"
        self.messages[full_name], self.local_names[full_name] = message, local_name
        if file is self.file:
            self.own_names.add(full_name)
        for nested in message.nested_type:
            self._add(file, nested, f"{local_name}.{nested.name}")

    def own_messages(self) -> dict[str, DescriptorProto]:
        """Return the messages defined in this file by local name, excluding map entries."""
        return {
            self.local_names[name]: message
            for name, message in self.messages.items()
            if name in self.own_names and not message.options.map_entry
        }

    def kind(self, field: Field) -> str:
        if field.type in _GROUP_BY_TYPE:
            return "scalar"
        return "map" if self.messages[field.type_name].options.map_entry else "message"

    def label(self, field: Field) -> int | None:
        """Return a field's label, or None if the field has no label in the `.proto` text."""
        is_implicit = self.file.syntax not in ("", "proto2") and not field.proto3_optional
        if field.label == Field.LABEL_OPTIONAL and (is_implicit or _is_in_oneof(field)):
            return None
        return field.label


class Comparison:
    def __init__(self, reader: CompiledProto, writer: CompiledProto) -> None:
        self._reader, self._writer = _Side(reader), _Side(writer)
        self._imported_pairs: set[tuple[str, str]] = set()  # pairs of imported messages that were already compared

    def conflicts(self) -> Iterator[Incompatibility]:
        if self._reader.file.package != self._writer.file.package:
            yield _conflict("PACKAGE_CHANGED", "#/")
        read_messages = self._reader.own_messages()
        for name, written in self._writer.own_messages().items():
            path = f"#/{name.replace('.', '/')}"
            if name in read_messages:
                yield from self._messages(read_messages[name], written, path)
            elif "." not in name or name.rpartition(".")[0] in read_messages:
                yield _conflict("MESSAGE_REMOVED", path)

    def _messages(self, reader: DescriptorProto, writer: DescriptorProto, path: str) -> Iterator[Incompatibility]:
        read, written = _by_number(reader), _by_number(writer)
        read_oneofs, written_oneofs = _oneofs(reader), _oneofs(writer)
        yield from _new_exclusions(read_oneofs, written_oneofs, written, path)
        remaining_oneofs = {*read_oneofs.values(), *(name for number, name in written_oneofs.items() if number in read)}
        for number in sorted(read | written):
            oneof = (read_oneofs if number in read else written_oneofs).get(number)
            field_path = f"{path}/{oneof}/{number}" if oneof else f"{path}/{number}"
            if number in read and number in written:
                yield from self._fields(read[number], written[number], field_path)
            elif (read if number in read else written)[number].label == Field.LABEL_REQUIRED:
                yield _conflict("REQUIRED_FIELD_ADDED" if number in read else "REQUIRED_FIELD_REMOVED", field_path)
            elif number in written and oneof in remaining_oneofs:
                yield _conflict("ONEOF_FIELD_REMOVED", field_path)

    def _fields(self, reader: Field, writer: Field, path: str) -> Iterator[Incompatibility]:
        kind = self._reader.kind(reader)
        if kind != self._writer.kind(writer):
            yield _conflict("FIELD_KIND_CHANGED", path)
        elif kind == "map":
            entries = self._reader.messages[reader.type_name], self._writer.messages[writer.type_name]
            for read, written in zip(entries[0].field, entries[1].field, strict=True):
                yield from self._fields(read, written, path)
        elif kind == "message":
            yield from self._message_fields(reader.type_name, writer.type_name, path)
        elif _GROUP_BY_TYPE[reader.type] != _GROUP_BY_TYPE[writer.type]:
            yield _conflict("FIELD_SCALAR_KIND_CHANGED", path)
        elif reader.type not in (Field.TYPE_STRING, Field.TYPE_BYTES):
            labels = {self._reader.label(reader), self._writer.label(writer)}
            if len(labels) > 1 and None not in labels:
                yield _conflict("FIELD_NUMERIC_LABEL_CHANGED", path)

    def _message_fields(self, read_name: str, written_name: str, path: str) -> Iterator[Incompatibility]:
        """Compare the message types of two fields. Imported messages are compared at the first field that uses them."""
        are_own = read_name in self._reader.own_names and written_name in self._writer.own_names
        if self._reader.local_names[read_name] != self._writer.local_names[written_name]:
            yield _conflict("FIELD_NAMED_TYPE_CHANGED", path)
        elif not are_own and (read_name, written_name) not in self._imported_pairs:
            self._imported_pairs.add((read_name, written_name))
            read, written = self._reader.messages[read_name], self._writer.messages[written_name]
            if conflicts := list(self._messages(read, written, path)):
                yield from (*conflicts, _conflict("FIELD_NAMED_TYPE_CHANGED", path))


def _new_exclusions(
    read_oneofs: Mapping[int, str], written_oneofs: Mapping[int, str], written: Mapping[int, Field], path: str
) -> Iterator[Incompatibility]:
    """Yield an incompatibility for each oneof in the reader's schema whose fields the writer could set together."""
    for oneof in dict.fromkeys(read_oneofs.values()):
        numbers = [number for number, name in read_oneofs.items() if name == oneof and number in written]
        independent_count = sum(number not in written_oneofs for number in numbers)
        previous_oneofs = {written_oneofs[number] for number in numbers if number in written_oneofs}
        if independent_count > 1:
            yield _conflict("MULTIPLE_FIELDS_MOVED_TO_ONEOF", f"{path}/{oneof}")
        elif independent_count + len(previous_oneofs) > 1:
            yield _conflict("FIELD_MOVED_TO_EXISTING_ONEOF", f"{path}/{oneof}")


def _by_number(message: DescriptorProto) -> dict[int, Field]:
    return {field.number: field for field in message.field}


def _oneofs(message: DescriptorProto) -> dict[int, str]:
    """Map the number of each field in a oneof to the oneof's name."""
    return {field.number: message.oneof_decl[field.oneof_index].name for field in message.field if _is_in_oneof(field)}


def _is_in_oneof(field: Field) -> bool:
    """Return whether a field is in a real oneof. Descriptors represent proto3's `optional` as a one-field oneof."""
    return field.HasField("oneof_index") and not field.proto3_optional
