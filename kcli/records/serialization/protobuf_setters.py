"""Fills a Protobuf message quickly, by setting the fields whose JSON values need no parsing.

protobuf_json sets all other fields, and only it explains what is wrong with a value.
"""

import functools
import math
from collections.abc import Callable
from types import NoneType
from typing import Any

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import Message

from kcli.records.serialization import InvalidValue, JsonValue, protobuf_json
from kcli.records.serialization.protobuf_json import CACHED_MESSAGES, SHORT_FORMS

# Its arguments are a message, the name of a field, and the JSON value of that field.
Setter = Callable[[Any, str, Any], None]
Setters = dict[tuple[str, type], tuple[Setter, str]]
_PLAIN_TYPES: dict[int, type] = {
    **{getattr(FieldDescriptor, f"CPPTYPE_{name}"): int for name in ("INT32", "INT64", "UINT32", "UINT64")},
    FieldDescriptor.CPPTYPE_STRING: str,
    FieldDescriptor.CPPTYPE_BOOL: bool,
}


def try_fill(message: Message, value: JsonValue) -> bool:
    """Fill an empty message as `protobuf_json.fill` does, and return True. After False, discard the message."""
    try:
        _fill(message, value)
    except InvalidValue, TypeError, ValueError, AttributeError, OverflowError, RecursionError:
        return False
    return True


def _fill(message: Any, value: JsonValue) -> None:
    descriptor = message.DESCRIPTOR
    setters = _setters(descriptor)
    if not (setters and value and isinstance(value, dict)):
        protobuf_json.fill(message, value)
        return
    for name, content in protobuf_json.with_one_spelling(descriptor, value).items():
        if setter := setters.get((name, type(content))):
            set_field, field_name = setter
            set_field(message, field_name, content)
        else:
            protobuf_json.fill_field(message, name, content)


@functools.lru_cache(CACHED_MESSAGES)
def _setters(descriptor: Descriptor) -> Setters:
    """Return the setters of a message type, with their fields, by the name and the type of a JSON value."""
    names = [(name, field) for field in descriptor.fields for name in {field.name, field.json_name}]
    if descriptor.full_name in SHORT_FORMS or len(dict(names)) < len(names):  # a name stands for two fields
        return {}
    return {
        (name, json_type): (setter, field.name)
        for name, field in names
        if field.containing_oneof is None or len(field.containing_oneof.fields) == 1
        for json_type, setter in _field_setters(field).items()
    }


def _field_setters(field: FieldDescriptor) -> dict[type, Setter]:
    if field.message_type is not None:
        if field.message_type.GetOptions().map_entry:
            return {}
        return {dict: _set_message} if field.has_presence else {list: _add_messages}
    if field.type == field.TYPE_BYTES:
        return {}
    plain_type = _PLAIN_TYPES.get(field.cpp_type)
    if isinstance(field.default_value, list):
        return {list: functools.partial(_add_scalars, plain_type)} if plain_type else {}
    if field.enum_type is not None:
        numbers = {value.name: value.number for value in field.enum_type.values}
        return {str: functools.partial(_set_enum, numbers)}
    if field.type == field.TYPE_DOUBLE:
        return {int: _set_double, float: _set_double, NoneType: _leave_unset}
    if plain_type is int:
        return {int: setattr, str: _set_quoted_integer, NoneType: _leave_unset}
    return {plain_type: setattr, NoneType: _leave_unset} if plain_type else {}


def _set_message(message: Any, name: str, content: JsonValue) -> None:
    part = getattr(message, name)
    part.SetInParent()
    _fill(part, content)


def _add_messages(message: Any, name: str, items: list[JsonValue]) -> None:
    add = getattr(message, name).add
    for item in items:
        _fill(add(), item)


def _add_scalars(plain_type: type, message: Any, name: str, items: list[JsonValue]) -> None:
    if {*map(type, items)} <= {plain_type}:
        getattr(message, name).extend(items)
    else:
        protobuf_json.fill_field(message, name, items)


def _set_enum(numbers: dict[str, int], message: Any, name: str, text: str) -> None:
    if text in numbers:
        setattr(message, name, numbers[text])
    else:
        protobuf_json.fill_field(message, name, text)


def _set_double(message: Any, name: str, number: float) -> None:
    if math.isfinite(number):
        setattr(message, name, float(number))
    else:
        protobuf_json.fill_field(message, name, number)


def _set_quoted_integer(message: Any, name: str, text: str) -> None:
    if text.isascii() and text.isdigit():
        setattr(message, name, int(text))
    else:
        protobuf_json.fill_field(message, name, text)


def _leave_unset(message: Any, name: str, content: None) -> None:
    """In ProtoJSON, null means that a scalar field is not set."""
