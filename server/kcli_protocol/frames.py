"""Frames and headers of requests and responses.

A frame is an int32 size and that many bytes: a header, then the body. The header of a request has the API key, the
version, the correlation id that the response repeats, and the client id. The header of a flexible version ends with
tagged fields, which are skipped, as none are defined.
Source: KIP-482 (header versions), KIP-511 (the response to ApiVersions).
"""

from struct import Struct
from struct import error as ShortBuffer
from typing import NamedTuple

from kcli_protocol.api import header_versions
from kcli_protocol.buffers import Buffer
from kcli_protocol.primitives import MAX_STRING_BYTES, Malformed, past_tags, uvarint

SIZE_BYTES = 4

_SIZE = Struct(">i")
_SIZE_AND_ID = Struct(">ii")
_SIZE_ID_NO_TAGS = Struct(">iix")
_HEAD = Struct(">hhih")
_CODE_AND_COUNT, _VERSIONS = Struct(">hi"), Struct(">hhh")


class RequestHeader(NamedTuple):
    api_key: int
    version: int
    correlation_id: int
    client_id: str | None


def frame_size(buffer: Buffer, at: int = 0) -> int:
    """The number of bytes after the size prefix. It may be any int32, so the caller must check it."""
    size: int = _SIZE.unpack_from(buffer, at)[0]
    return size


def decode_request_header(buffer: Buffer, at: int = 0) -> tuple[RequestHeader, int]:
    """Decode the request header at `at`, after the size prefix. Returns the header and the position of the body.

    Raises Malformed, or Rejected(UNSUPPORTED_VERSION) for an unknown API key. The caller must check the version, as
    ApiVersions needs a response for any version.
    """
    try:
        api_key, version, correlation_id, size = _HEAD.unpack_from(buffer, at)
    except ShortBuffer:
        raise Malformed("the request ends inside its header") from None
    at += _HEAD.size
    client_id = None
    if size >= 0:
        if at + size > len(buffer):
            raise Malformed("the request ends inside its client id")
        try:
            client_id = str(memoryview(buffer)[at : at + size], "utf-8")
        except UnicodeDecodeError:
            raise Malformed("the client id is not UTF-8") from None
        at += size
    if header_versions(api_key, version)[0] > 1:
        at = _skip_header_tags(buffer, at)
    return RequestHeader(api_key, version, correlation_id, client_id), at


def response_frame(correlation_id: int, header_version: int, body: Buffer) -> bytes:
    """A complete response frame, with size and header."""
    return response_head(correlation_id, header_version, len(body)) + body


def response_head(correlation_id: int, header_version: int, body_bytes: int) -> bytes:
    """Size and header of a response whose body is sent separately."""
    if header_version:
        return _SIZE_ID_NO_TAGS.pack(body_bytes + 5, correlation_id)
    return _SIZE_AND_ID.pack(body_bytes + 4, correlation_id)


def request_frame(header: RequestHeader, body: Buffer) -> bytes:
    """A complete request frame, with size and header."""
    client = b"" if header.client_id is None else header.client_id.encode()
    if len(client) > MAX_STRING_BYTES:
        raise ValueError(f"client id longer than {MAX_STRING_BYTES} bytes")
    length = -1 if header.client_id is None else len(client)
    head = _HEAD.pack(header.api_key, header.version, header.correlation_id, length) + client
    if header_versions(header.api_key, header.version)[0] > 1:
        head += uvarint(0)
    return _SIZE.pack(len(head) + len(body)) + head + body


def decode_response_header(buffer: Buffer, header_version: int, at: int = 0) -> tuple[int, int]:
    """Decode the response header at `at`, after the size. Returns the correlation id, and where the body starts."""
    try:
        correlation_id: int = _SIZE.unpack_from(buffer, at)[0]
    except ShortBuffer:
        raise Malformed("the response ends inside its header") from None
    at += _SIZE.size
    return correlation_id, _skip_header_tags(buffer, at) if header_version else at


def _skip_header_tags(buffer: Buffer, at: int) -> int:
    """Return the position after a header's tagged fields. Nearly all headers have none."""
    try:
        first = buffer[at]
        return past_tags(buffer, at + 1, len(buffer), first, "its header") if first else at + 1
    except IndexError:
        raise Malformed("the message ends inside its header") from None


def decode_first_api_versions(body: Buffer) -> tuple[int, dict[int, tuple[int, int]]]:
    """Decode version 0 of the ApiVersions response: an error code, and the oldest and newest version of each API.

    It is the first response on every connection of a client. Raises struct.error.
    """
    code, count = _CODE_AND_COUNT.unpack_from(body)
    end = _CODE_AND_COUNT.size + _VERSIONS.size * count
    entries = _VERSIONS.iter_unpack(memoryview(body)[_CODE_AND_COUNT.size : end])
    return code, {key: (oldest, newest) for key, oldest, newest in entries}
