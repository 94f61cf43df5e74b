"""The Produce response for an appended batch: always the same bytes, except for three numbers.

It is encoded once, with placeholders for those numbers; after that one `pack` writes the whole frame.
"""

from struct import Struct
from uuid import UUID

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.frames import response_frame
from kcli_protocol.messages.produce import PartitionProduceResponse, ProduceResponse, TopicProduceResponse
from kcli_server.fast_paths.produce_request_pattern import Run
from kcli_server.log.appendable_log import Appended

_IDS = 8  # size and correlation id
_MARK = -0x1234567890ABCDEF  # a placeholder; no topic name or id can contain three in a row
_MARKS = Struct(">qqq").pack(_MARK, _MARK, _MARK)


class ProduceResponseTemplate:
    """A pre-encoded Produce response for one partition and one version (5 or later, with the log start offset)."""

    __slots__ = ("_head", "_index", "_pack", "_size", "_tail", "_topic", "_version")

    def __init__(self, version: int, topic: str, topic_id: UUID, index: int) -> None:
        """Pre-encode a Produce response for partition `index`; the API version decides if name or id is used."""
        self._version = version
        self._topic = (topic, topic_id)
        self._index = index
        frame = self._frame(0, PartitionProduceResponse(index, 0, _MARK, _MARK, _MARK))
        at = frame.index(_MARKS)
        self._size = frame[:4]
        self._head = frame[_IDS:at]
        self._tail = frame[at + len(_MARKS) :]
        self._pack = Struct(f">4si{len(self._head)}sqqq{len(self._tail)}s").pack

    def done(self, run: Run, batches: list[Appended]) -> bytes:
        """Encode a successful Produce response for each appended batch, paired in order with the requests in `run`."""
        pack = self._pack
        size = self._size
        head = self._head
        tail = self._tail
        frames = b""
        for (correlation_id, _, _), appended in zip(run, batches, strict=False):
            base_offset, _, append_time_ms, log_start_offset, _ = appended
            frames += pack(size, correlation_id, head, base_offset, append_time_ms, log_start_offset, tail)
        return frames

    def failed(self, correlation_id: int, code: ErrorCode) -> bytes:
        return self._frame(correlation_id, PartitionProduceResponse(self._index, int(code), -1, -1, -1))

    def _frame(self, correlation_id: int, partition: PartitionProduceResponse) -> bytes:
        body = api.encode_response(
            ApiKey.PRODUCE, self._version, ProduceResponse([TopicProduceResponse(*self._topic, [partition])])
        )
        return response_frame(correlation_id, api.header_versions(ApiKey.PRODUCE, self._version)[1], body)
