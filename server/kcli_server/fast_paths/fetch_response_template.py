"""The response to a follower's fetch of one partition: always the same bytes, except for three offsets and the records.

It is encoded once, with marks in those places; after that one `pack` writes everything before the records. The follower
decodes it with one `unpack` (`FetchResponseReader`).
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
_MARK = -0x1234567890ABCDEF  # three in a row are in no topic's id
_MARKS = Struct(">qqq").pack(_MARK, _MARK, _MARK)
# Of an answer: correlation id, tags, throttle time; what names session and partition; the offsets; then no aborted
# transactions (no list, or an empty one), and no preferred replica.
_ANSWER = Struct(">4xx4x30sqqq5s")
_NAMES = Struct(">hiB16sBih").pack
_NO_MORE = b"\0\xff\xff\xff\xff", b"\1\xff\xff\xff\xff"
_END = b"\0\0\0"  # the tags of the partition, the topic and the message: there are none


class FetchResponseTemplate:
    """For one partition of one session, in a flexible version of Fetch that names topics by id: 13 at least."""

    __slots__ = ("_head", "_middle", "_nothing", "_pack", "_rest_bytes", "_tail")

    def __init__(self, version: int, session_id: int, topic_id: UUID, index: int) -> None:
        row = PartitionData(index, 0, _MARK, _MARK, _MARK, aborted_transactions=None, records=_MARKS)
        topic = FetchableTopicResponse("", topic_id, [row])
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
        """A response without any partition; the next request then takes the normal way."""
        return [self._nothing[:4], correlation_id.to_bytes(4, signed=True), self._nothing[8:]]


class FetchResponseReader:
    """Decodes responses of one session that hold the records of one partition and nothing else, in the
    same versions.
    """

    __slots__ = ("_names",)

    def __init__(self, session_id: int, topic_id: UUID, index: int) -> None:
        self._names = _NAMES(0, session_id, 2, topic_id.bytes, 2, index, 0)

    def read(self, frame: memoryview) -> tuple[int, int, memoryview] | None:
        """The high watermark, the log start offset and the records; None if the response holds something else."""
        if len(frame) <= _ANSWER.size + len(_END):
            return None
        names, high_watermark, _, log_start, rest = _ANSWER.unpack_from(frame)
        if names != self._names or rest not in _NO_MORE:
            return None
        size, at = read_uvarint(frame, _ANSWER.size)
        stop = at + max(size - 1, 0)
        return (high_watermark, log_start, frame[at:stop]) if frame[stop:] == _END else None


def _frame(version: int, response: FetchResponse) -> bytes:
    return response_frame(
        0, api.header_versions(ApiKey.FETCH, version)[1], api.encode_response(ApiKey.FETCH, version, response)
    )
