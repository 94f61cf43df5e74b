"""Decodes and encodes long messages in portions, so that the event loop can serve other requests in between.

Decoding a request with a million list entries takes a second, and so does encoding its response. The format is the same
as in `kcli_protocol.codec`; this module only adds pauses between the entries of one list.
"""

from collections.abc import Generator, Iterator
from functools import cache
from typing import Any, NamedTuple

from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import decoder, encoder, value_decoder
from kcli_protocol.primitives import read_uvarint, short, uvarint
from kcli_protocol.schema import FORMATS, Field, Struct, element_bytes

ENTRIES_PER_PAUSE = 1_000  # list entries decoded between two pauses
PIECE_BYTES = 1 << 17  # size of a piece of the encoded message, unless one entry is longer


class Portions(NamedTuple):
    """A message with a long list, whose entries are created lazily while the message is encoded.

    message   the message without this list
    field     the list's name
    total     the number of entries in the list
    portions  the entries, in chunks
    """

    message: Any
    field: str
    total: int
    portions: Iterator[list[Any]]

    @classmethod
    def of(cls, message: Any, field: str) -> Portions:
        """Split the list `field` of a message into chunks of ROWS entries, to be encoded one chunk at a time."""
        entries = getattr(message, field)
        return cls(
            message,
            field,
            len(entries),
            (entries[at : at + ENTRIES_PER_PAUSE] for at in range(0, len(entries), ENTRIES_PER_PAUSE)),
        )

    def whole(self) -> Any:
        setattr(self.message, self.field, [entry for portion in self.portions for entry in portion])
        return self.message


def read_with_pauses(struct: Struct, buffer: Buffer, at: int) -> Generator[None, None, Any]:
    """Decode and return a message. Yields from time to time if its first list is long. Raises Malformed."""
    index = next((index for index, field in enumerate(struct.plain) if field.array), None)
    if index is None or struct.plain[index].type in FORMATS:  # numbers are decoded at once
        return decoder(struct)(buffer, at)[0]
    values, position, first_list = dict[str, Any](), at, struct.plain[index]
    for field in struct.plain[:index]:
        values[field.name], position = value_decoder(struct, field)(buffer, position)
    count, position = _read_count(struct, buffer, position)
    if count <= ENTRIES_PER_PAUSE:
        return decoder(struct)(buffer, at)[0]
    if count * element_bytes(struct, first_list) > len(buffer) - position:
        raise short(f"{struct.name} {first_list.name}")
    read, entries = value_decoder(struct, first_list), []
    for number in range(1, count + 1):
        entry, position = read(buffer, position)
        entries.append(entry)
        if number % ENTRIES_PER_PAUSE == 0:
            yield
    values[first_list.name] = tuple(entries)
    message, _ = decoder(_part(struct, index + 1, None))(buffer, position)
    for name, value in values.items():
        setattr(message, name, value)
    return message


def _read_count(struct: Struct, buffer: Buffer, at: int) -> tuple[int, int]:
    """Return the length of the array at `at` (negative for null) and the position of its first entry."""
    if struct.flexible:
        count, start = read_uvarint(buffer, at)
        return count - 1, start
    return int.from_bytes(buffer[at : at + 4], "big", signed=True), at + 4


def write_in_pieces(struct: Struct, long: Portions) -> Iterator[bytearray]:
    """Encode a message with a long array incrementally, yielding chunks of bytes to be sent in order."""
    at, list_field = _field(struct, long.field)
    assert isinstance(list_field.type, Struct)
    out, write = bytearray(), encoder(list_field.type)
    encoder(_part(struct, 0, at))(long.message, out)
    if struct.flexible:
        del out[-1:]  # the number of tagged fields, which come last
        out += uvarint(long.total + 1)
    else:
        out += long.total.to_bytes(4, "big", signed=True)
    for portion in long.portions:
        yield out  # a pause, as creating the entries may have taken as long as encoding them
        out = bytearray()
        for entry in portion:
            write(entry, out)
            if len(out) >= PIECE_BYTES:
                yield out
                out = bytearray()
        yield out
        out = bytearray()
    encoder(_part(struct, at + 1, None))(long.message, out)
    yield out


def _field(struct: Struct, name: str) -> tuple[int, Field]:
    return next((at, field) for at, field in enumerate(struct.plain) if field.name == name)


@cache
def _part(struct: Struct, start: int, stop: int | None) -> Struct:
    """Return a struct definition with only the fields at indexes `start` up to `stop`.

    The tagged fields are included if `stop` is None.
    """
    tagged = struct.tagged if stop is None else ()
    return Struct(struct.name, (*struct.plain[start:stop], *tagged), struct.flexible, struct.make)
