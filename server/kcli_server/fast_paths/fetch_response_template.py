"""The response to a follower's fetch of one partition: always the same bytes, except for three offsets and the records.

It is encoded once, with placeholders for those fields; after that one `pack` writes everything before the records. The
follower decodes it with one `unpack` (`FetchResponseReader`).
"""

from struct import Struct
from uuid import UUID

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Piece
from kcli_protocol.frames import response_frame
from kcli_protocol.messages.fetch import FetchableTopicResponse, FetchResponse, PartitionData
from kcli_protocol.primitives import read_uvarint, uvarint

_IDS = 9  # size, correlation id, and the header's tags, of which there are none
_MARK = -0x1234567890ABCDEF  # a placeholder; no topic id can contain three in a row
_MARKS = Struct(">qqq").pack(_MARK, _MARK, _MARK)
# A response's layout: correlation id, tags, throttle time; the session and partition identifiers; the offsets; then no
# aborted transactions (a null or empty list), and no preferred replica.
_RESPONSE = Struct(">4xx4x30sqqq5s")
_NAMES = Struct(">hiB16sBih").pack
_NO_MORE = b"\0\xff\xff\xff\xff", b"\1\xff\xff\xff\xff"
_END = b"\0\0\0"  # the tags of the partition, the topic and the message: there are none


class FetchResponseTemplate:
    """A pre-encoded Fetch response (version 13 or later, with topic ids) for one partition of one fetch session."""

    __slots__ = ("_head", "_middle", "_nothing", "_pack", "_rest_bytes", "_tail")

    def __init__(self, version: int, session_id: int, topic_id: UUID, index: int) -> None:
        partition = PartitionData(index, 0, _MARK, _MARK, _MARK, aborted_transactions=None, records=_MARKS)
        topic = FetchableTopicResponse("", topic_id, [partition])
        frame = _frame(version, FetchResponse(session_id=session_id, responses=[topic]))
        offsets = frame.index(_MARKS)
        records = frame.rindex(_MARKS)
        length_bytes = len(uvarint(len(_MARKS) + 1))
        self._head = frame[_IDS:offsets]
        self._middle = frame[offsets + len(_MARKS) : records - length_bytes]
        self._tail = frame[records + len(_MARKS) :]
        pack = Struct(f">iix{len(self._head)}sqqq{len(self._middle)}s")
        self._pack = pack.pack
        self._rest_bytes = pack.size - 4 + len(self._tail)
        self._nothing = _frame(version, FetchResponse(session_id=session_id))

    def frame(
        self, correlation_id: int, high_watermark: int, last_stable: int, log_start: int, records: Piece
    ) -> list[Piece]:
        """The pieces of the response in order. The records are not copied."""
        size = len(records)
        length = uvarint(size + 1)
        before = self._pack(
            self._rest_bytes + len(length) + size,
            correlation_id,
            self._head,
            high_watermark,
            last_stable,
            log_start,
            self._middle,
        )
        return [before + length, records, self._tail] if size else [before + length + self._tail]

    def nothing(self, correlation_id: int) -> list[Piece]:
        """Encode an empty Fetch response. The follower's next request is then handled by the regular Fetch code."""
        return [self._nothing[:4], correlation_id.to_bytes(4, signed=True), self._nothing[8:]]


class FetchResponseReader:
    """Decodes Fetch responses (version 13 or later) of one session that hold only one partition's records."""

    __slots__ = ("_names",)

    def __init__(self, session_id: int, topic_id: UUID, index: int) -> None:
        self._names = _NAMES(0, session_id, 2, topic_id.bytes, 2, index, 0)

    def read(self, frame: memoryview) -> tuple[int, int, memoryview] | None:
        """Extract (high watermark, log start offset, records) from a Fetch response for the expected partition.

        Return None if the response has any other content.
        """
        if len(frame) <= _RESPONSE.size + len(_END):
            return None
        names, high_watermark, _, log_start, rest = _RESPONSE.unpack_from(frame)
        if names != self._names or rest not in _NO_MORE:
            return None
        size, at = read_uvarint(frame, _RESPONSE.size)
        stop = at + max(size - 1, 0)
        return (high_watermark, log_start, frame[at:stop]) if frame[stop:] == _END else None


def _frame(version: int, response: FetchResponse) -> bytes:
    return response_frame(
        0, api.header_versions(ApiKey.FETCH, version)[1], api.encode_response(ApiKey.FETCH, version, response)
    )
