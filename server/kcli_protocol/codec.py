"""Compiles encoders and decoders of structs to Python functions, at their first use.

`encoder(struct)(message, out)` appends to a bytearray; `decoder(struct)(buffer, at)` returns (message, next offset).
Both functions are cached. Call them when a message is processed, not at import, as compiling takes a millisecond or
two. The codecs of the most common messages are compiled when kcli is installed (`hatch_build.py`).

A decoder needs a buffer that ends where the message ends. The only exception that it raises is Malformed: for truncated
input, lengths or counts that the buffer cannot hold, forbidden nulls, varints that are too long, and invalid UTF-8.
Fields of type `records` are memoryviews of the buffer, without a copy. Unknown tagged fields are skipped.

An encoder does not check its message: a value that a field cannot hold is a bug, and raises any exception of Python's.
`records` may be bytes, a memoryview, a list of buffers, or None.
"""

import struct as packing
from binascii import crc32
from collections.abc import Callable
from functools import cache
from itertools import repeat
from types import FunctionType
from typing import Any

from kcli_protocol.buffers import Buffer
from kcli_protocol.decoder_generator import Source, decoder_source, value_decoder_source
from kcli_protocol.encoder_generator import encoder_source
from kcli_protocol.primitives import MAX_STRING_BYTES, Malformed, past_tags, rest_of_uvarint, short, uuid_from, uvarint
from kcli_protocol.schema import Field, Struct

try:
    import kcli_protocol.precompiled_codecs as precompiled_codecs

    PRECOMPILED = vars(precompiled_codecs)
except ImportError:  # a checkout in which nothing was built: each codec is compiled at its first use
    PRECOMPILED = {}

__all__ = ["Decoder", "Encoder", "Malformed", "Scatterer", "decoder", "encoder", "scatterer", "value_decoder"]

Encoder = Callable[[Any, bytearray], None]
Scatterer = Callable[[Any], list[Buffer]]
Decoder = Callable[[Buffer, int], tuple[Any, int]]


def too_long(what: str) -> ValueError:
    return ValueError(f"{what} is longer than {MAX_STRING_BYTES} bytes")


# A scatterer copies records that are smaller than this.
MIN_UNCOPIED_BYTES = 1024
# The number of array lengths for which a packer is cached.
MAX_COUNTS = 64
NAMES: dict[str, Any] = {
    "MAX_STRING_BYTES": MAX_STRING_BYTES,
    "MIN_UNCOPIED_BYTES": MIN_UNCOPIED_BYTES,
    "Malformed": Malformed,
    "past_tags": past_tags,
    "repeat": repeat,
    "rest_of_uvarint": rest_of_uvarint,
    "short": short,
    "too_long": too_long,
    "uuid": uuid_from,
    "uvarint": uvarint,
}


@cache
def encoder(struct: Struct) -> Encoder:
    """The function that encodes this struct."""
    encode: Encoder = _compiled(encoder_source(struct), struct.name, "encode")
    return encode


@cache
def scatterer(struct: Struct) -> Scatterer:
    """Return a function that encodes this struct as a list of buffers, to be sent in order.

    Record data is not copied but gets separate entries, so its buffers must not change until they are sent.
    """
    inner: Callable[[Any, bytearray, list[Buffer]], None] = _compiled(
        encoder_source(struct, scatter=True), struct.name, "encode"
    )

    def scatter(message: Any) -> list[Buffer]:
        parts: list[Buffer] = []
        inner(message, bytearray(), parts)
        return parts

    return scatter


@cache
def decoder(struct: Struct) -> Decoder:
    """Return the generated function that decodes this struct from a buffer; it raises Malformed on bad input."""
    return _decoder(decoder_source(struct), struct.name)


@cache
def value_decoder(struct: Struct, field: Field) -> Decoder:
    """Return a decoder for one value of a field: the whole field, or one element if the field is an array."""
    return _decoder(value_decoder_source(struct, field), struct.name)


def _decoder(source: Source, name: str) -> Decoder:
    inner: Callable[[Buffer, int, int], tuple[Any, int]] = _compiled(source, name, "decode")
    # A decoder that recognizes repeated values needs bytes, as the keys of its tables.
    view: Callable[[Buffer], Buffer] = bytes if source.memory else memoryview

    def decode(buffer: Buffer, at: int = 0) -> tuple[Any, int]:
        try:
            return inner(view(buffer), at, len(buffer))
        except IndexError, packing.error:
            raise Malformed(f"the message ends inside {name}") from None
        except UnicodeDecodeError:
            raise Malformed(f"a string of {name} is not UTF-8") from None

    return decode


class Packers(dict[int, Callable[..., bytes]]):
    """A cache of `struct` pack functions, by array length, for fixed-size fields followed by an array of numbers."""

    def __init__(self, formats: tuple[str, str]) -> None:
        super().__init__()
        self.head, self.element = formats

    def __missing__(self, count: int) -> Callable[..., bytes]:
        pack = packing.Struct(f"{self.head}{count}{self.element}").pack
        if len(self) < MAX_COUNTS:
            self[count] = pack
        return pack


class Unpackers(dict[int, Callable[[Buffer, int], tuple[Any, ...]]]):
    """A lazy cache, by array length, of functions that unpack an array of numbers."""

    def __init__(self, formats: tuple[str, str]) -> None:
        super().__init__()
        self.head, self.element = formats

    def __missing__(self, count: int) -> Callable[[Buffer, int], tuple[Any, ...]]:
        unpack = packing.Struct(f"{self.head}{count}{self.element}").unpack_from
        if len(self) < MAX_COUNTS:
            self[count] = unpack
        return unpack


def unchanged(value: Any) -> Any:
    return value


# How the constants of generated code are converted to the functions that it calls, by the stem of their names.
BINDINGS: dict[str, Callable[[Any], Any]] = {
    "pack": lambda text: packing.Struct(text).pack,
    "packers": Packers,
    "unpack": lambda text: packing.Struct(text).unpack_from,
    "unpackers": Unpackers,
}


def _compiled(source: Source, name: str, function: str) -> Any:
    names = dict(NAMES)
    for bound, value in source.names.items():
        names[bound] = BINDINGS.get(bound.rstrip("0123456789"), unchanged)(value)
    text = "\n".join(source.lines)
    if compiled := PRECOMPILED.get(precompiled_name(function, text)):
        return FunctionType(compiled.__code__, names)
    exec(compile(text, f"<{function} {name}>", "exec"), names)
    return names[function]


def precompiled_name(function: str, text: str) -> str:
    """Return the name under which a generated encoder or decoder is stored in `precompiled_codecs`.

    The name includes a checksum of the source `text`, so that stale code is never used.
    """
    return f"{function}_{crc32(text.encode()):08x}"
