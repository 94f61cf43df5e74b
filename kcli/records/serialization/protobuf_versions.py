"""Chooses between two versions of a Protobuf schema: the one that the user has named, and the one that wrote a record.

Protobuf finds fields by their numbers, so the named version reads the records of the others under its own field names.
The writer's version is used only where that would certainly give other values.
"""

import math
from collections.abc import Callable, Iterator, Mapping, Set
from functools import partial
from typing import Any

from google.protobuf.descriptor import Descriptor, FieldDescriptor
from google.protobuf.message import Message

from kcli.records.serialization import Undecodable
from kcli.records.serialization.protobuf_codec import Indexes, ProtobufCodec, ProtobufSchema

_NOT_NUMBERS = (FieldDescriptor.CPPTYPE_STRING, FieldDescriptor.CPPTYPE_MESSAGE)
# Returns the codec for a payload. Raises Undecodable.
ChooseCodec = Callable[[bytes], ProtobufCodec]


def chooser(named: ProtobufSchema, written: ProtobufCodec, indexes: Indexes) -> ChooseCodec:
    """Return how to choose the codec for the records that `written` wrote with these message indexes.

    Raises Undecodable.
    """
    package = named.codec_at((0,)).descriptor.file.package
    full_names = {name.removeprefix(f"{package}."): name for name in named.message_names}
    if full_name := full_names.get(_local_name(written.descriptor)):
        return chooser_between(named.codec_at(named.indexes_of(full_name)), written)
    # The message was added, removed or renamed, or the ID is that of another registry.
    written_names = set(_local_names(written.descriptor.file.message_types_by_name))
    try:
        codec = named.codec_at(indexes)
    except Undecodable:
        if written_names.isdisjoint(full_names):
            raise
        return lambda payload: written
    is_another_message = _local_name(codec.descriptor) in written_names
    return lambda payload: written if is_another_message else codec


def chooser_between(named: ProtobufCodec, written: ProtobufCodec) -> ChooseCodec:
    """Return how to choose between two versions of one message."""
    pairs = _message_pairs(named.descriptor, written.descriptor)
    fields = [pair for messages in pairs for pair in _field_pairs(*messages)]
    enums = [(ours.enum_type, theirs.enum_type) for ours, theirs in fields if ours.enum_type and theirs.enum_type]
    # The name of an enum value is a record's value, so it must stay even if its number now has another name.
    has_moved_values = any(_moved_names(ours.values_by_name, theirs.values_by_name) for ours, theirs in enums)
    if has_moved_values or any(_is_renumbered(ours.fields_by_name, theirs.fields_by_name) for ours, theirs in pairs):
        return lambda payload: written
    if any(ours.type != theirs.type and ours.cpp_type not in _NOT_NUMBERS for ours, theirs in fields):
        return partial(_by_numbers, named, written, {field for pair in fields for field in pair})
    return lambda payload: named


def _moved_names(named: Mapping[str, Any], written: Mapping[str, Any]) -> list[str]:
    """Return the fields or enum values that both versions have, with different numbers."""
    return [name for name in named if name in written and named[name].number != written[name].number]


def _is_renumbered(named: Mapping[str, Any], written: Mapping[str, Any]) -> bool:
    """Return whether a number has passed from one field to another, and both versions have both names.

    A name that merely has a new number proves nothing: its field may have been renamed, and the name reused.
    """
    moved_names = _moved_names(named, written)
    return not {named[name].number for name in moved_names}.isdisjoint(written[name].number for name in moved_names)


def _by_numbers(
    named: ProtobufCodec, written: ProtobufCodec, shared_fields: Set[FieldDescriptor], payload: bytes
) -> ProtobufCodec:
    """Choose the named version unless it changes a number, as an int32 does with a large int64. Raises Undecodable."""
    named_numbers, written_numbers = (
        set(_numbers(codec.parse(payload)[0], (), shared_fields)) for codec in (named, written)
    )
    return named if named_numbers == written_numbers else written


def _numbers(
    content: Any, path: tuple[int, ...], fields: Set[FieldDescriptor]
) -> Iterator[tuple[tuple[int, ...], float]]:
    """Yield each number in these `fields` of a message or a field, with the field numbers that lead to it."""
    if isinstance(content, Message):
        for field, value in content.ListFields():
            if field in fields:
                yield from _numbers(value, (*path, field.number), fields)
    elif isinstance(content, int | float):
        if content and not math.isnan(content):  # one version may omit a zero, and NaN is not equal to itself
            yield path, content
    elif not isinstance(content, str | bytes):
        for item in (*content, *content.values()) if isinstance(content, Mapping) else content:
            yield from _numbers(item, path, fields)


def _message_pairs(named: Descriptor, written: Descriptor) -> set[tuple[Descriptor, Descriptor]]:
    """Return two versions of a message, and those of all messages in its fields."""
    pairs = set[tuple[Descriptor, Descriptor]]()
    pending = [(named, written)]
    while pending:
        pair = pending.pop()
        if pair not in pairs:
            pairs.add(pair)
            nested = ((ours.message_type, theirs.message_type) for ours, theirs in _field_pairs(*pair))
            pending += [(ours, theirs) for ours, theirs in nested if ours and theirs]
    return pairs


def _field_pairs(named: Descriptor, written: Descriptor) -> list[tuple[FieldDescriptor, FieldDescriptor]]:
    written_fields = written.fields_by_number
    return [(field, written_fields[field.number]) for field in named.fields if field.number in written_fields]


def _local_name(message: Descriptor) -> str:
    """Return a message's name without its package, which may differ between versions."""
    return str(message.full_name).removeprefix(f"{message.file.package}.")


def _local_names(messages: Mapping[str, Descriptor]) -> Iterator[str]:
    for message in messages.values():
        yield _local_name(message)
        yield from _local_names(message.nested_types_by_name)
