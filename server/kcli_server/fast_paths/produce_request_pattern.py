"""Recognizes Produce requests that differ from an earlier one of their connection only in their records.

While a producer writes to the same partition, header and body of its requests are the same bytes from the client id to
the partition index. A request is recognized by these bytes; of the rest, only the length of the records is decoded. All
requests received together are recognized together (`run`).

This works for requests with one partition only, which is what librdkafka sends, and any connection under load.
"""

from dataclasses import dataclass
from struct import Struct

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.produce import ProduceRequest
from kcli_protocol.primitives import Malformed, read_uvarint, uvarint

BEGIN = 8  # after API key, version and correlation id
FIRST_FLEXIBLE = 9
NO_TAGS = bytes(3)  # of the partition, of the topic, of the request
MAX_KNOWN = 256  # partitions of one connection
LONGEST_RUN = 64  # the connection checks its time limit between two runs
SIZE_BYTES = 4  # before each frame

_int32 = Struct(">i")
_api = Struct(">hh").pack  # key, version
_LONGEST_LENGTH = 5

Run = list[tuple[int, int, int]]  # of requests: (correlation id, where the record data begins, where it ends)


@dataclass(slots=True)
class KnownRequest[T]:
    """The byte pattern shared by Produce requests that differ only in their records.

    `handler` serves the matching requests without decoding them, and may be None.
    """

    api: bytes  # key and version, as they are sent
    tail: int  # bytes after the records
    handler: T | None = None
    begins: tuple[int, bytes, int] = (-1, b"", 0)  # cached: frame size, records length, start of the records


class ProduceRequestPatterns[T]:
    """The Produce request patterns that one connection has sent."""

    __slots__ = ("_head", "_known")

    def __init__(self) -> None:
        self._known: dict[bytes, KnownRequest[T]] = {}
        self._head = _head_up_to(BEGIN)

    def run(self, received: memoryview, start: int, end: int, longest: int) -> tuple[KnownRequest[T], T, Run] | None:
        """Find consecutive Produce requests in received[start:end] that repeat an earlier request's header.

        Return the byte pattern that they share, its handler, and the positions of up to `longest` requests. Return None
        if the first request does not match.
        """
        unpack = self._head.unpack_from
        head_size = self._head.size
        last = end - head_size  # where a frame may begin
        if start > last or not self._known:
            return None
        size, api, correlation_id, head, length = unpack(received, start)
        known = self._known.get(head)
        if known is None or known.api != api or known.handler is None:
            return None
        run = Run()
        tail = known.tail
        its_api = api
        its_head = head
        (same_size, same_length, begin) = known.begins
        for _ in range(longest):
            stop = start + SIZE_BYTES + size
            if stop > end or its_head != head or its_api != api:
                break
            if size != same_size or length != same_length:
                same_size = size
                same_length = length
                begin = _data_begins(length, head_size - _LONGEST_LENGTH, SIZE_BYTES + size - tail, tail > 0)
                known.begins = size, length, begin
            if begin == 0 or (tail and received[stop - tail : stop] != NO_TAGS):
                break
            run.append((correlation_id, start + begin, stop - tail))
            start = stop
            if start > last:
                break
            size, its_api, correlation_id, its_head, length = unpack(received, start)
        return (known, known.handler, run) if run else None

    def learn(self, version: int, frame: memoryview, request: ProduceRequest) -> KnownRequest[T] | None:
        """Remember a single-partition Produce request's byte pattern; return the pattern if it was seen before.

        `request` was decoded from `frame`.
        """
        if len(request.topic_data) != 1 or len(request.topic_data[0].partition_data) != 1:
            return None
        records = request.topic_data[0].partition_data[0].records
        if not records:
            return None
        size = len(records)
        flexible = version >= FIRST_FLEXIBLE
        length, tags = (uvarint(size + 1), NO_TAGS) if flexible else (_int32.pack(size), b"")
        at = len(frame) - len(tags) - size
        end = at - len(length)
        # If there are tags, or bytes after the message, something else is in these places.
        if end < BEGIN or frame[end:at] != length or frame[at + size :] != tags:
            return None
        if end != self._head.size - SIZE_BYTES - _LONGEST_LENGTH:
            self._head = _head_up_to(end)
        head = frame[BEGIN:end].tobytes()
        api = _api(ApiKey.PRODUCE, version)
        known = self._known.get(head)
        if known is not None and known.api == api:
            return known
        if frame[at : at + size] != records:
            return None
        if len(self._known) >= MAX_KNOWN:
            self._known.clear()
        self._known[head] = KnownRequest(api, len(tags))
        return None


def _head_up_to(end: int) -> Struct:
    """Return a Struct that splits a Produce frame's first bytes for pattern matching.

    The parts are the size, API key and version, correlation id, the bytes up to `end`, and the length of the records.
    """
    return Struct(f">i4si{end - BEGIN}s{_LONGEST_LENGTH}s")


def _data_begins(length: bytes, position: int, end: int, flexible: bool) -> int:
    """Return the position of a Produce request's records, which follow the `length` bytes at `position`.

    Return 0 if that length does not make the records end exactly at `end`.
    """
    if not flexible:
        position += _int32.size
        return position if _int32.unpack_from(length)[0] == end - position else 0
    try:
        size, used = read_uvarint(length, 0)
    except Malformed:
        return 0
    return position + used if 0 < size == end - position - used + 1 else 0
