"""Functions that all codecs use: varints, UUIDs, and the exception for invalid messages.

Source: KIP-482 (unsigned varints, compact lengths).
"""

from functools import lru_cache
from uuid import UUID

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID

MAX_STRING_BYTES = 0x7FFF
MAX_CACHED_UUIDS = 4096
MAX_VARINT_BYTES = 5
# Unsigned varints of one byte, which are enough for the lengths of names and most arrays.
UVARINTS = tuple(bytes([n]) for n in range(128))


class Malformed(Rejected):
    """The bytes are not a valid message."""

    def __init__(self, message: str) -> None:
        super().__init__(ErrorCode.INVALID_REQUEST, message)


def short(what: str) -> Malformed:
    return Malformed(f"the message ends before {what} does")


def uvarint(value: int) -> bytes:
    """Write an unsigned varint; `value` is from 0 to 2**32 - 1."""
    if value < 128:
        return UVARINTS[value]
    if value < 1 << 14:
        return bytes((value & 127 | 128, value >> 7))
    out = bytearray()
    while value > 127:
        out.append(value & 127 | 128)
        value >>= 7
    out.append(value)
    return bytes(out)


def rest_of_uvarint(buffer: Buffer, at: int, first: int) -> tuple[int, int]:
    """Read the rest of an unsigned varint after its `first` byte. Returns (value, next offset).

    Raises IndexError at the end of the buffer, and Malformed if the value exceeds 32 bits.
    """
    if buffer[at] < 128:  # up to 16 KB, as most batches
        return first & 127 | buffer[at] << 7, at + 1
    value = first & 127
    shift = 7
    while True:
        byte = buffer[at]
        at += 1
        value |= (byte & 127) << shift
        if byte < 128:
            break
        shift += 7
        if shift >= 7 * MAX_VARINT_BYTES:
            raise Malformed("a varint is longer than 5 bytes")
    if value > 0xFFFFFFFF:
        raise Malformed("a varint is larger than 32 bits")
    return value, at


def read_uvarint(buffer: Buffer, at: int) -> tuple[int, int]:
    """Read an unsigned varint: (value, next offset). Raises Malformed."""
    try:
        first = buffer[at]
        return rest_of_uvarint(buffer, at + 1, first) if first > 127 else (first, at + 1)
    except IndexError:
        raise Malformed("the message ends inside a varint") from None


def past_tags(buffer: Buffer, at: int, end: int, first: int, what: str) -> int:
    """Skip unknown tagged fields, and return the position after them.

    `first` is the first byte of their count, which has already been read. Raises Malformed or IndexError.
    """
    count, at = rest_of_uvarint(buffer, at, first) if first > 127 else (first, at)
    if count * 2 > end - at:
        raise short(what)
    for _ in range(count):
        _, at = read_uvarint(buffer, at)
        size, at = read_uvarint(buffer, at)
        at += size
        if at > end:
            raise short(what)
    return at


@lru_cache(MAX_CACHED_UUIDS)
def uuid_from(raw: bytes) -> UUID:
    """A UUID from 16 bytes. Cached, as requests repeat the same topic ids, and creating a UUID takes a microsecond."""
    return UUID(bytes=raw) if any(raw) else ZERO_UUID
