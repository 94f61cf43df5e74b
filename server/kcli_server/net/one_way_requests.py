"""Finds one-way requests in the bytes that a connection has received.

A one-way request is a Produce with acks=0. It has no response, so its client may close before it is served.
"""

import ssl
import struct
from contextlib import suppress

from kcli_protocol.api import header_versions
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_protocol.frames import SIZE_BYTES, decode_request_header, frame_size
from kcli_protocol.primitives import read_uvarint
from kcli_server.net.connection_limits import READ_MIN_BYTES

SEARCHED_FRAMES = 1000  # at a time, so that a buffer of tiny frames does not block the event loop
_INT16 = struct.Struct(">h")
_PRODUCE = _INT16.pack(ApiKey.PRODUCE)


def is_one_way(frame: memoryview) -> bool:
    """Return whether a request, or the beginning of one, is a Produce with acks=0."""
    if frame[: _INT16.size] != _PRODUCE:
        return False
    try:
        header, at = decode_request_header(frame)
        is_flexible = header_versions(header.api_key, header.version)[0] > 1
        acks: int = _INT16.unpack_from(frame, _past_transactional_id(frame, at, is_flexible=is_flexible))[0]
    except Rejected, struct.error:
        return False
    return acks == 0


def _past_transactional_id(frame: memoryview, at: int, *, is_flexible: bool) -> int:
    if is_flexible:
        size_plus_one, at = read_uvarint(frame, at)
        return at + max(size_plus_one - 1, 0)
    size: int = _INT16.unpack_from(frame, at)[0]
    return at + _INT16.size + max(size, 0)


def may_hold_one_way(received: memoryview, *, counts_incomplete: bool = False) -> bool:
    """Return whether these size-prefixed frames include a one-way request, or are too many to search."""
    for _ in range(SEARCHED_FRAMES):
        if len(received) < SIZE_BYTES:
            return False
        stop = SIZE_BYTES + frame_size(received)
        if stop < SIZE_BYTES or (stop > len(received) and not counts_incomplete):
            return False
        if is_one_way(received[SIZE_BYTES:stop]):
            return True
        received = received[stop:]
    return True


def decrypt_rest(tls: ssl.SSLObject) -> bytes:
    """Return what a closed TLS connection has received, but not passed on.

    The transport reads ahead even while it is paused, and uvloop discards these bytes at the end of the stream.
    """
    pieces = []
    with suppress(ssl.SSLError):  # the stream has ended without a close_notify
        while piece := tls.read(READ_MIN_BYTES):
            pieces.append(piece)
    return b"".join(pieces)
