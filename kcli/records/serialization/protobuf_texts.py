"""Repairs the strings in a serialized Protobuf message, which the runtime rejects if any string is invalid UTF-8.

Source: "Encoding" in Protobuf's documentation.
"""

from google.protobuf.descriptor import Descriptor
from google.protobuf.message import DecodeError

from kcli.records.serialization import Undecodable, framing
from kcli_protocol.primitives import uvarint

_VARINT = 0
_WITH_LENGTH = 2
# By wire type; the start and the end of a group have no content.
_FIXED_SIZES = {1: 8, 3: 0, 4: 0, 5: 4}


def with_valid_texts(descriptor: Descriptor, payload: bytes) -> bytes:
    """The same message with U+FFFD for the invalid bytes in its strings. Raises DecodeError."""
    pieces = []
    position = 0
    while position < len(payload):
        tag, content_start = _read_varint(payload, position)
        field_number, wire_type = divmod(tag, 8)
        if wire_type == _WITH_LENGTH:
            size, start = _read_varint(payload, content_start)
            end = start + size
            content = _content(descriptor, field_number, payload[start:end])
            pieces += [payload[position:content_start], uvarint(len(content)), content]
        elif wire_type == _VARINT or wire_type in _FIXED_SIZES:
            is_varint = wire_type == _VARINT
            end = _read_varint(payload, content_start)[1] if is_varint else content_start + _FIXED_SIZES[wire_type]
            pieces.append(payload[position:end])
        else:
            raise DecodeError(f"there is no wire type {wire_type}")
        position = end
    if position > len(payload):
        raise DecodeError("the message is truncated")
    return b"".join(pieces)


def _content(descriptor: Descriptor, field_number: int, content: bytes) -> bytes:
    field = descriptor.fields_by_number.get(field_number) if field_number < 1 << 29 else None
    if field is not None and field.message_type is not None:
        return with_valid_texts(field.message_type, content)
    is_text = field is not None and field.type == field.TYPE_STRING
    return content.decode(errors="replace").encode() if is_text else content


def _read_varint(payload: bytes, position: int) -> tuple[int, int]:
    try:
        return framing.read_unsigned_varint(payload, position)
    except Undecodable as error:
        raise DecodeError(str(error)) from error
