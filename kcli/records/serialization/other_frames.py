"""The schema prefixes of serializers other than Confluent's. kcli cannot look up their schemas, but can skip them.

0xC3 0x01  fingerprint (8 bytes)       "Single-object encoding" in Avro's specification
0x03  compression  UUID (16 bytes)     AWS Glue; the compression is 0 for none, or 5 for zlib
0x00  id (8 bytes)                     Apicurio Registry 2
"""

import zlib
from typing import NamedTuple

from kcli.records.serialization import Undecodable

MAX_DECOMPRESSED_BYTES = 64 << 20


class OtherFrame(NamedTuple):
    """A non-Confluent serializer's wire format: a prefix of `size` bytes that begins with the magic bytes `start`."""

    name: str
    start: bytes
    size: int
    is_compressed: bool = False


FRAMES = (
    OtherFrame("Avro's single-object encoding", b"\xc3\x01", 10),
    OtherFrame("AWS Glue", b"\x03\x00", 18),
    OtherFrame("AWS Glue", b"\x03\x05", 18, is_compressed=True),
    OtherFrame("Apicurio", b"\0\0\0\0\0", 9),
)


def frame_of(data: bytes) -> OtherFrame | None:
    for frame in FRAMES:
        if data.startswith(frame.start) and len(data) >= frame.size and any(data[len(frame.start) : frame.size]):
            return frame
    return None


def payload_of(data: bytes) -> bytes | None:
    """Return the decompressed data after a non-Confluent schema prefix; None if it has no such prefix.

    Raises Undecodable.
    """
    frame = frame_of(data)
    if frame is None or not frame.is_compressed:
        return None if frame is None else data[frame.size :]
    decompressor = zlib.decompressobj()
    try:
        payload = decompressor.decompress(data[frame.size :], MAX_DECOMPRESSED_BYTES)
    except zlib.error as error:
        raise Undecodable("it cannot be decompressed") from error
    if not decompressor.eof:
        raise Undecodable(f"it is truncated, or larger than {MAX_DECOMPRESSED_BYTES >> 20} MB when decompressed")
    return payload
