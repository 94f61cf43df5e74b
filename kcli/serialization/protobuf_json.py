"""Protobuf messages as JSON values, and back. Source: "ProtoJSON Format" in Protobuf's documentation.

The runtime's json_format converts the well-known types, and parses values. Other messages are walked here, because it
puts fields with default values last, and refuses a whole message for one `Any` of an unknown type.
"""

import functools
import re
from collections.abc import Callable, Iterator
from typing import Any

from google.protobuf import json_format, message_factory
from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import EncodeError, Message

from kcli.errors import few_of
from kcli.names.spelling import did_you_mean
from kcli.serialization import InvalidValue, JsonValue, Notation, Undecodable, decimals, json_values

ANY, DECIMAL, WELL_KNOWN = "google.protobuf.Any", "confluent.type.Decimal", "google.protobuf."
CACHED_MESSAGES = 4_096
Convert = Callable[[Any], JsonValue]
_PARSE_ERRORS = (json_format.ParseError, EncodeError, TypeError, ValueError, AttributeError, OverflowError)
_PLACE = re.compile(r"^(Failed to parse \w+ field: )+| at [\w.\[\]-]+?\.*$|\.+$")


def to_json(message: Message, notation: Notation) -> JsonValue:
    """Raises Undecodable, DecodeError."""
    try:
        return _message(notation, message)
    except (json_format.Error, TypeError, ValueError) as error:  # such as a timestamp beyond the year 9999
        raise Undecodable(f"it has no form in JSON: {error}") from error
    except RecursionError as error:
        raise Undecodable("it is nested too deeply") from error


def _standard(message: Any) -> JsonValue:
    value: JsonValue = json_format.MessageToDict(message, descriptor_pool=message.DESCRIPTOR.file.pool)
    return value


def _message(notation: Notation, message: Message) -> JsonValue:
    return _message_converter(message.DESCRIPTOR, notation)(message)


@functools.lru_cache(CACHED_MESSAGES)
def _message_converter(descriptor: Descriptor, notation: Notation) -> Convert:
    is_readable = notation.is_readable
    if descriptor.full_name == DECIMAL and is_readable:
        return lambda decimal: decimals.to_json(decimal.value, decimal.scale, notation)
    if descriptor.full_name == ANY:
        return functools.partial(_any, notation)
    if descriptor.full_name.startswith(WELL_KNOWN):
        return _standard
    fields = [
        (
            field.json_name if notation is Notation.CONFLUENT else field.name,
            field.name,
            field.has_presence,
            _field_converter(field, notation),
        )
        for field in (descriptor.fields if is_readable else sorted(descriptor.fields, key=lambda field: field.number))
    ]

    def convert(message: Message) -> JsonValue:
        value = {
            shown_name: convert_field(getattr(message, name))
            for shown_name, name, has_presence, convert_field in fields
            if not has_presence or message.HasField(name)
        }
        if descriptor.extension_ranges:
            for field, content in message.ListFields():
                if field.is_extension:
                    value[f"[{field.full_name}]"] = _field_converter(field, notation)(content)
        return value

    return convert


def _field_converter(field: FieldDescriptor, notation: Notation) -> Convert:
    if (map_value := _map_value(field)) is not None:
        convert_value = _item_converter(map_value, notation)
        return lambda entries: {_map_key(key): convert_value(entries[key]) for key in sorted(entries)}
    convert = _item_converter(field, notation)
    is_repeated = not field.has_presence and isinstance(field.default_value, list)
    return (lambda items: list(map(convert, items))) if is_repeated else convert


def _item_converter(field: FieldDescriptor, notation: Notation) -> Convert:
    if field.message_type is not None:
        return functools.partial(_message, notation)
    if field.enum_type is not None:
        is_null = field.enum_type.full_name == "google.protobuf.NullValue"
        names = {value.number: None if is_null else value.name for value in reversed(field.enum_type.values)}
        return lambda number: names.get(number, number)
    if field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64):
        return int if notation is Notation.NUMERIC else str
    converters: dict[int, Convert] = {
        field.TYPE_BYTES: json_values.from_bytes,
        field.TYPE_FLOAT: json_values.from_float,
        field.TYPE_DOUBLE: json_values.from_double,
        field.TYPE_STRING: lambda text: text if isinstance(text, str) else text.decode(),  # proto2 allows any bytes
    }
    return converters.get(field.type, lambda scalar: scalar)


def _map_value(field: FieldDescriptor) -> FieldDescriptor | None:
    """The field of the values of a map; None: the field is no map."""
    entry = field.message_type
    return entry.fields_by_name["value"] if entry is not None and entry.GetOptions().map_entry else None


def _map_key(key: str | int) -> str:
    return str(key).lower() if isinstance(key, bool) else str(key)


def _any(notation: Notation, packed: Any) -> JsonValue:
    descriptor = _packed_type(packed, packed.type_url)
    if descriptor is None:
        return {"@type": packed.type_url, "@bytes": json_values.from_bytes(packed.value)} if packed.type_url else {}
    if _has_short_form(descriptor):
        return _standard(packed)
    content = _message(notation, message_factory.GetMessageClass(descriptor).FromString(packed.value))
    return {"@type": packed.type_url, **content} if isinstance(content, dict) else content


def _packed_type(packed: Any, type_url: str) -> Descriptor | None:
    """The type of the message in an `Any`; None: the schema does not have it."""
    try:
        descriptor: Descriptor = packed.DESCRIPTOR.file.pool.FindMessageTypeByName(type_url.rpartition("/")[2])
    except KeyError:
        return None
    return descriptor


def _has_short_form(descriptor: Descriptor) -> bool:
    return descriptor.full_name.startswith(WELL_KNOWN) or descriptor.full_name == DECIMAL


def fill(message: Message, value: JsonValue) -> None:
    """Set the fields of an empty message from a value in either notation. Raises InvalidValue."""
    try:
        _fill(message, value)
    except RecursionError as error:
        raise InvalidValue("it is nested too deeply") from error


def _fill(message: Any, value: JsonValue) -> None:
    """The fields are parsed one by one, so that an error has its path."""
    descriptor = message.DESCRIPTOR
    message.SetInParent()
    if descriptor.full_name == DECIMAL and not isinstance(value, dict):
        unscaled, message.scale = decimals.parse(value)
        message.value = decimals.shortest_bytes(unscaled)
    elif descriptor.full_name == ANY and isinstance(value, dict) and "@type" in value:
        _fill_any(message, value)
    elif descriptor.full_name.startswith(WELL_KNOWN):
        _parse(message, value)
    elif not isinstance(value, dict):
        json_values.refuse(f"an object ({descriptor.full_name})", value)
    else:
        for name, content in value.items():
            try:
                _fill_field(message, name, content)
            except InvalidValue as error:
                raise error.inside(name) from None


def _fill_any(packed: Any, value: dict[str, JsonValue]) -> None:
    type_url = str(value["@type"])
    descriptor = _packed_type(packed, type_url)
    if value.keys() == {"@type", "@bytes"}:
        packed.type_url, packed.value = type_url, json_values.to_bytes(value["@bytes"])
    elif descriptor is None or _has_short_form(descriptor):
        _parse(packed, value)
    else:
        content = message_factory.GetMessageClass(descriptor)()
        _fill(content, {name: item for name, item in value.items() if name != "@type"})
        packed.type_url, packed.value = type_url, serialize(content)


def serialize(message: Message) -> bytes:
    """Raises InvalidValue: required fields are missing."""
    try:
        return message.SerializeToString(deterministic=True)
    except EncodeError as error:
        raise InvalidValue(str(error)) from error


def _fill_field(message: Message, name: str, content: JsonValue) -> None:
    field = _fields_by_any_name(message.DESCRIPTOR).get(name)
    if field is None and not name.startswith("["):
        names = [field.name for field in message.DESCRIPTOR.fields]
        suggestion = did_you_mean(name, names) or f"It has {few_of(names)}."
        raise InvalidValue(f"{message.DESCRIPTOR.full_name} has no such field. {suggestion}")
    oneof = field.containing_oneof if field and content is not None else None
    if oneof is not None and (other := message.WhichOneof(oneof.name)):
        raise InvalidValue(f"only one field of the oneof {oneof.name} may be set, and {other} is")
    if field is None or content is None or (_map_value(field) or field).message_type is None:
        if field is not None:
            _refuse_booleans(_map_value(field) or field, content)
        _parse(message, {name: content})
        return
    for step, part, part_value in _parts(message, field, content):
        try:
            _fill(part, part_value)
        except InvalidValue as error:
            raise error if step is None else error.inside(step) from None


def _refuse_booleans(field: FieldDescriptor, content: JsonValue) -> None:
    """json_format takes true and false for numbers and enums."""
    items = content.values() if isinstance(content, dict) else content if isinstance(content, list) else [content]
    for item in items:
        if isinstance(item, bool) and field.type != field.TYPE_BOOL:
            json_values.refuse("a value of the field's type", item)


def _parts(
    message: Message, field: FieldDescriptor, content: JsonValue
) -> Iterator[tuple[str | int | None, Message, JsonValue]]:
    """Add the messages of a field. Yields the index or key of each, the empty message, and its value."""
    container = getattr(message, field.name)
    if field.has_presence:
        yield None, container, content
    elif _map_value(field) is None:
        if not isinstance(content, list):
            json_values.refuse("an array", content)
        yield from ((index, container.add(), item) for index, item in enumerate(content))
    elif not isinstance(content, dict):
        json_values.refuse("an object", content)
    else:
        for key, item in content.items():
            entry = container.GetEntryClass()()
            is_bool = entry.DESCRIPTOR.fields_by_name["key"].type == field.TYPE_BOOL
            _parse(entry, {"key": {"true": True, "false": False}.get(key, key) if is_bool else key})
            yield key, container[entry.key], item


@functools.lru_cache(CACHED_MESSAGES)
def _fields_by_any_name(descriptor: Descriptor) -> dict[str, FieldDescriptor]:
    return {name: field for field in descriptor.fields for name in (field.json_name, field.name)}


def _parse(message: Any, value: Any) -> None:
    try:
        json_format.ParseDict(value, message, descriptor_pool=message.DESCRIPTOR.file.pool)
    except _PARSE_ERRORS as error:
        raise InvalidValue(_PLACE.sub("", str(error).splitlines()[0])) from error
