"""Writes a compiled Protobuf schema as `.proto` text, in the layout of Confluent's registry. Comments are not kept.

Records name their message by its position in the text. So a map is written as `map<K, V>` only if it was written so
before; in a descriptor from a client, its entry is a message like others, and has a position.
"""

import math
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby

from google.protobuf import message_factory, text_encoding, text_format
from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.descriptor_pb2 import (
    DescriptorProto,
    Edition,
    EnumDescriptorProto,
    FieldDescriptorProto,
    ServiceDescriptorProto,
)
from google.protobuf.message import Message

from kcli_schemas.proto_compiler import CompiledProto, messages_of

MAX_FIELD_NUMBER, MAX_ENUM_NUMBER = (1 << 29) - 1, (1 << 31) - 1
Lines = list[str]


def to_text(compiled: CompiledProto) -> str:
    """The text of the schema itself, without the files that it imports."""
    return "".join(f"{line}\n" for line in _Writer(compiled).file())


class _Writer:
    def __init__(self, compiled: CompiledProto) -> None:
        self._compiled, self._file = compiled, compiled.file
        self._messages = {f".{name}": message for name, message in messages_of(self._file)}
        self._is_proto2 = self._file.syntax in ("", "proto2")
        fields = [*self._file.extension, *(f for m in self._messages.values() for f in (*m.field, *m.extension))]
        groups = {field.type_name for field in fields if self._is_group(field)}
        self._written_in_fields = groups | {f".{name}" for name in compiled.implied_entries}

    def file(self) -> Lines:
        file = self._file
        scope = f".{file.package}" if file.package else ""
        if file.syntax == "editions":
            head = [f'edition = "{Edition.Name(file.edition).removeprefix("EDITION_")}";']
        else:
            head = [f'syntax = "{file.syntax or "proto2"}";']
        return _paragraphs(
            [*head, f"package {file.package};"] if file.package else head,
            [
                f"import {'public ' * (index in file.public_dependency)}{_quoted(name)};"
                for index, name in enumerate(file.dependency)
            ],
            self._option_lines(file.options),
            self._types(scope, file.message_type, file.enum_type),
            self._extensions(file.extension),
            [line for service in file.service for line in self._service(service)],
        )

    def _types(self, scope: str, messages: Iterable[DescriptorProto], enums: Iterable[EnumDescriptorProto]) -> Lines:
        lines = []
        for message in messages:
            if (full_name := f"{scope}.{message.name}") not in self._written_in_fields:
                lines += _block(f"message {message.name}", self._message_body(full_name))
        for enum in enums:
            lines += self._enum(enum)
        return lines

    def _message_body(self, full_name: str) -> Lines:
        message = self._messages[full_name]
        reserved = [(numbers.start, numbers.end - 1) for numbers in message.reserved_range]
        in_oneofs = [field for field in message.field if field.HasField("oneof_index") and not field.proto3_optional]
        oneofs = []
        for index, oneof in enumerate(message.oneof_decl):
            if members := [line for f in in_oneofs if f.oneof_index == index for line in self._field(f, label="")]:
                oneofs += _block(f"oneof {oneof.name}", _paragraphs(self._option_lines(oneof.options), members))
        return _paragraphs(
            self._reserved(reserved, message.reserved_name, MAX_FIELD_NUMBER),
            self._option_lines(message.options),
            [line for f in message.field if f not in in_oneofs for line in self._field(f, self._label(f))],
            oneofs,
            [f"extensions {_range(r.start, r.end - 1, MAX_FIELD_NUMBER)};" for r in message.extension_range],
            self._extensions(message.extension),
            self._types(full_name, message.nested_type, message.enum_type),
        )

    def _label(self, field: FieldDescriptorProto) -> str:
        if field.label == field.LABEL_REPEATED:
            return "repeated "
        if field.label == field.LABEL_REQUIRED:
            return "required "
        return "optional " if self._is_proto2 or field.proto3_optional else ""

    def _is_group(self, field: FieldDescriptorProto) -> bool:
        return self._is_proto2 and field.type == field.TYPE_GROUP

    def _field(self, field: FieldDescriptorProto, label: str) -> Lines:
        settings = list(self._options(field.options))
        if field.HasField("default_value"):
            settings.append(f"default = {_default(field)}")
        if field.json_name not in ("", _camel_case(field.name)):
            settings.append(f"json_name = {_quoted(field.json_name)}")
        number = f"= {field.number}{_in_brackets(settings)}"
        if self._is_group(field):
            name = self._messages[field.type_name].name
            return _block(f"{label}group {name} {number}", self._message_body(field.type_name))
        if field.type_name in self._written_in_fields:
            key, value = map(_type_name, self._messages[field.type_name].field)
            return [f"map<{key}, {value}> {field.name} {number};"]
        return [f"{label}{_type_name(field)} {field.name} {number};"]

    def _extensions(self, fields: Iterable[FieldDescriptorProto]) -> Lines:
        lines = []
        for extended, added in groupby(fields, lambda field: field.extendee):
            lines += _block(f"extend {extended}", [line for f in added for line in self._field(f, self._label(f))])
        return lines

    def _enum(self, enum: EnumDescriptorProto) -> Lines:
        reserved = [(numbers.start, numbers.end) for numbers in enum.reserved_range]
        body = [
            *self._reserved(reserved, enum.reserved_name, MAX_ENUM_NUMBER),
            *self._option_lines(enum.options),
            *(f"{v.name} = {v.number}{_in_brackets(list(self._options(v.options)))};" for v in enum.value),
        ]
        return _block(f"enum {enum.name}", body)

    def _service(self, service: ServiceDescriptorProto) -> Lines:
        body = self._option_lines(service.options)
        for method in service.method:
            request = f"{'stream ' * method.client_streaming}{method.input_type}"
            response = f"{'stream ' * method.server_streaming}{method.output_type}"
            head, options = f"rpc {method.name} ({request}) returns ({response})", self._option_lines(method.options)
            body += _block(head, options) if options else [f"{head};"]
        return _block(f"service {service.name}", body)

    def _reserved(self, ranges: Iterable[tuple[int, int]], names: Iterable[str], largest: int) -> Lines:
        is_quoted = self._file.syntax != "editions"
        return [
            *(f"reserved {_range(first, last, largest)};" for first, last in ranges),
            *(f"reserved {_quoted(name) if is_quoted else name};" for name in names),
        ]

    def _option_lines(self, options: Message) -> Lines:
        return [f"option {setting};" for setting in self._options(options)]

    def _options(self, options: Message) -> Iterator[str]:
        """Each option as `name = value`. Custom options are only known to the pool of the schema that imports them."""
        if any(file.name == "google/protobuf/descriptor.proto" for file in self._compiled.imports):
            descriptor = self._compiled.pool.FindMessageTypeByName(options.DESCRIPTOR.full_name)
            options = message_factory.GetMessageClass(descriptor).FromString(options.SerializeToString())
        for field, content in options.ListFields():
            name = f"({field.full_name})" if field.is_extension else field.name
            is_single = isinstance(content, Message | str | bytes | int | float)
            for value in [content] if is_single else content:
                yield f"{name} = {_option_value(field, value)}"


def _option_value(field: FieldDescriptor, value: object) -> str:
    if isinstance(value, Message):
        return f"{{ {text_format.MessageToString(value, as_one_line=True, as_utf8=True)} }}"
    if isinstance(value, str | bytes):
        return _quoted(value)
    if field.enum_type is not None and isinstance(value, int):
        return str(field.enum_type.values_by_number[value].name)
    return "nan" if isinstance(value, float) and math.isnan(value) else str(value).lower()


def _default(field: FieldDescriptorProto) -> str:
    if field.type == field.TYPE_BYTES:
        return f'"{field.default_value}"'  # a descriptor has these with their escapes
    return _quoted(field.default_value) if field.type == field.TYPE_STRING else field.default_value


def _type_name(field: FieldDescriptorProto) -> str:
    return field.type_name or FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()


def _camel_case(name: str) -> str:
    first, *others = name.split("_")
    return first + "".join(word[:1].upper() + word[1:] for word in others)


def _quoted(text: str | bytes) -> str:
    data = text.encode() if isinstance(text, str) else text
    return f'"{text_encoding.CEscape(data, as_utf8=isinstance(text, str))}"'


def _range(first: int, last: int, largest: int) -> str:
    return str(first) if first == last else f"{first} to {'max' if last >= largest else last}"


def _in_brackets(settings: Sequence[str]) -> str:
    return f" [{', '.join(settings)}]" if settings else ""


def _block(head: str, body: Lines) -> Lines:
    return [f"{head} {{", *(f"  {line}" if line else "" for line in body), "}"] if body else [f"{head} {{}}"]


def _paragraphs(*paragraphs: Lines) -> Lines:
    """The lines of all paragraphs that have some, with an empty line between them."""
    return [line for paragraph in paragraphs if paragraph for line in ("", *paragraph)][1:]
