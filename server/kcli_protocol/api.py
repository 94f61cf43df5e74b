"""Encodes and decodes the messages of every API, by API key and version.

The classes are in `kcli_protocol.messages`, one module per API, with the fields of the newest version. A field that an
older version lacks gets its default when decoded, and is dropped when encoded. None is written as an empty value where
an older version has no null. A module is imported, and a codec compiled, when a message is first used.

`buffer` must end where the message ends. Bytes after a message are ignored, as in Kafka.
Raises Rejected(UNSUPPORTED_VERSION) for an API or version that is not in the schema, and Malformed from decoding.
"""

from collections.abc import Generator, Iterator
from functools import cache
from importlib import import_module
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import Decoder, Encoder, Scatterer, decoder, encoder, scatterer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.long_messages import ENTRIES_PER_PAUSE, Portions, read_with_pauses, write_in_pieces
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.schema import Field, Rows, Struct

# Structs that a long response repeats: a thousand topics have 35,000 configs, and most topics have the same ones.
ALIKE = frozenset({"DescribeConfigsResourceResult"})
# Versions in the schema that Kafka 4.4 serves only with unstable.api.versions.enable: InitProducerId 6 (KIP-939).
NEWEST_STABLE = {ApiKey.INIT_PRODUCER_ID: 5}


def decode_request(api_key: int, version: int, buffer: Buffer, at: int = 0) -> Any:
    """Decode the request that starts at `at`, after its header."""
    return _request_decoder(api_key, version)(buffer, at)[0]


def encode_response(api_key: int, version: int, message: Any) -> bytearray:
    """Encode a response, without its header."""
    out = bytearray()
    _response_encoder(api_key, version)(message, out)
    return out


def read_request(api_key: int, version: int, buffer: Buffer, at: int) -> Generator[None, None, Any]:
    """Decode a request like `decode_request`, as a generator that yields periodically if the request is long."""
    return read_with_pauses(request_struct(api_key, version), buffer, at)


def write_response(api_key: int, version: int, portions: Portions) -> Iterator[bytearray]:
    """Encode a response with a long array incrementally, yielding chunks of bytes; the header is omitted."""
    return write_in_pieces(response_struct(api_key, version), portions)


def split_long_response(api_key: int, version: int, message: Any) -> Portions | None:
    """Prepare a response with a long array for incremental encoding, or return None if all its arrays are short."""
    for name in _struct_array_fields(api_key, version):
        elements = getattr(message, name)
        if elements is not None and len(elements) > ENTRIES_PER_PAUSE:
            return Portions.of(message, name)
    return None


def encode_response_pieces(api_key: int, version: int, message: Any) -> list[Buffer]:
    """Encode a response, without its header, as a list of pieces, so that record data is not copied."""
    return _response_scatterer(api_key, version)(message)


def encode_request(api_key: int, version: int, message: Any) -> bytearray:
    """Encode a request, without its header."""
    out = bytearray()
    _request_encoder(api_key, version)(message, out)
    return out


def decode_response(api_key: int, version: int, buffer: Buffer, at: int = 0) -> Any:
    """Decode the response that starts at `at`, after its header."""
    return _response_decoder(api_key, version)(buffer, at)[0]


def header_versions(api_key: int, version: int) -> tuple[int, int]:
    """Return the versions of the request header and of the response header.

    Accepts API versions that are too new, because an ApiVersions request of any version must get a response.
    """
    flexible = version >= _api(api_key)[4]
    # The client does not know the supported versions before this response, so its header never has tags (KIP-511).
    return (2 if flexible else 1), int(flexible and api_key != ApiKey.API_VERSIONS)


def served_versions(api_key: int) -> tuple[int, int]:
    """The oldest and the newest version that Kafka 4.4 serves, both inclusive."""
    _, _, oldest, newest, _ = _api(api_key)
    return oldest, NEWEST_STABLE.get(api_key, newest)


def request_struct(api_key: int, version: int) -> Struct:
    return _message(api_key, version, "Request")


def response_struct(api_key: int, version: int) -> Struct:
    return _message(api_key, version, "Response")


@cache
def _request_decoder(api_key: int, version: int) -> Decoder:
    return decoder(request_struct(api_key, version))


@cache
def _response_encoder(api_key: int, version: int) -> Encoder:
    return encoder(response_struct(api_key, version))


@cache
def _struct_array_fields(api_key: int, version: int) -> tuple[str, ...]:
    """Return the names of a response's fields that are arrays of structs."""
    fields = response_struct(api_key, version).plain
    return tuple(field.name for field in fields if field.array and isinstance(field.type, Struct))


@cache
def _response_scatterer(api_key: int, version: int) -> Scatterer:
    return scatterer(response_struct(api_key, version))


@cache
def _request_encoder(api_key: int, version: int) -> Encoder:
    return encoder(request_struct(api_key, version))


@cache
def _response_decoder(api_key: int, version: int) -> Decoder:
    return decoder(response_struct(api_key, version))


def _api(api_key: int) -> tuple[str, str, int, int, int]:
    if api_key not in ALL:
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION, f"There is no API with key {api_key}.")
    return ALL[api_key]


@cache
def _message(api_key: int, version: int, direction: str) -> Struct:
    module_name, stem, oldest, newest, flexible_from = _api(api_key)
    if not oldest <= version <= newest:
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION, f"{stem} has no version {version}.")
    module = import_module(f"kcli_protocol.messages.{module_name}")
    return _struct(module, module.SCHEMA, stem + direction, version, version >= flexible_from)


def _struct(module: Any, schema: Rows, name: str, version: int, flexible: bool) -> Struct:
    """Build one version of a struct from the generated schema."""
    make = getattr(module, name)
    defaults = make()
    fields = []
    for field, kind, first, last, null_from, tag in schema[name]:
        if not first <= version <= last:
            continue
        array = kind.startswith("[]")
        bare = kind.removeprefix("[]")
        inner = _struct(module, schema, bare, version, flexible) if bare in schema else bare
        nullable = null_from is not None and version >= null_from
        default = getattr(defaults, field)
        null_is_empty = null_from is not None and not nullable
        fields.append(Field(field, inner, array, nullable, tag, default, null_is_empty=null_is_empty))
    return Struct(name, tuple(fields), flexible, make, alike=name in ALIKE)
