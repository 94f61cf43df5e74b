"""The Produce request and its response. Batches are passed in pieces, which are never copied.

Source: KIP-98 (v3), KIP-467 (v8: errors of single records), KIP-482 (v9), KIP-516 (v13: topic ids).
"""

import struct
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple
from uuid import UUID

from kcli.client.model import TopicPartition
from kcli.client.pipeline.api_versions import TOPIC_IDS
from kcli.client.pipeline.topology import Topic
from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import scatterer
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, ProduceResponse, TopicProduceData
from kcli_protocol.primitives import uvarint

_NO_ERRORS = b"\1\0\0\0"  # no record errors, no message, no tagged fields
_int32 = struct.Struct(">i").pack


class ProduceResult(NamedTuple):
    """The broker's result for the batch of one partition. Each record error is an index in the batch and a message."""

    error: int
    base_offset: int
    message: str | None
    record_errors: tuple[tuple[int, str | None], ...]


SENT = ProduceResult(0, -1, None, ())
NO_RESPONSE = ProduceResult(ErrorCode.NETWORK_EXCEPTION, -1, None, ())  # there was no response
EXPIRED = ProduceResult(ErrorCode.REQUEST_TIMED_OUT, -1, None, ())  # the batch waited for too long

BatchPieces = tuple[Buffer, ...]  # a record batch in pieces
# Pairs of a partition and its batch, with at most one batch for each partition.
BatchesByTopic = Mapping[Topic, Sequence[tuple[int, BatchPieces]]]


def encode_request(
    version: int, acks: int, timeout_ms: int, batches_by_topic: BatchesByTopic, transactional_id: str | None = None
) -> list[Buffer]:
    """The body of the request as a list of buffers."""
    topics = [
        TopicProduceData(
            topic.name,
            topic.id,
            [PartitionProduceData(index, list(batch)) for index, batch in batches],  # type: ignore[arg-type]  # in pieces
        )
        for topic, batches in batches_by_topic.items()
    ]
    return scatterer(api.request_struct(ApiKey.PRODUCE, version))(
        ProduceRequest(transactional_id, acks, timeout_ms, topics)
    )


class SingleBatchRequest:
    """Encodes Produce requests with one batch of one partition, the usual case, and reads their responses.

    Such requests differ only in the batch and its size, so everything else is encoded once, and a successful response
    is recognized instead of decoded. This takes 0.4 us for a batch, where the general code takes 6.5 us.
    """

    def __init__(
        self,
        version: int,
        acks: int,
        timeout_ms: int,
        topic: Topic,
        partition: int,
        transactional_id: str | None = None,
    ) -> None:
        self._compact = api.header_versions(ApiKey.PRODUCE, version)[0] > 1
        empty_request = b"".join(
            encode_request(version, acks, timeout_ms, {topic: [(partition, ())]}, transactional_id)
        )
        # A compact request ends with the tagged fields of the partition, the topic and the request.
        batch_end = len(empty_request) - (3 if self._compact else 0)
        self._start = empty_request[: batch_end - (1 if self._compact else 4)]
        self._end = empty_request[batch_end:]
        self._size = -1
        self._prefix = b""
        self._success = _success(version, topic, partition)
        # After that: base offset, append time and start offset; record errors, message, tagged fields; throttle time.
        self._success_layout = struct.Struct(f">{len(self._success)}sq16x4si")

    def encode(self, batch: tuple[bytes, Buffer]) -> tuple[bytes, Buffer, bytes]:
        """The body of the request for a batch, which is given as its header and its records."""
        header, records = batch
        size = len(header) + len(records)
        if size != self._size:
            self._size = size
            self._prefix = self._start + (uvarint(size + 1) if self._compact else _int32(size))
        return self._prefix + header, records, self._end

    def success_offsets(self, responses: Iterable[Buffer | None]) -> list[int]:
        """Return the base offsets of the responses before the first one that does not report plain success."""
        offsets = list[int]()
        layout = self._success_layout
        for response in responses if self._compact else ():
            if response is None or len(response) < layout.size:
                break
            beginning, offset, errors, throttle_ms = layout.unpack_from(response)
            if beginning != self._success or errors != _NO_ERRORS or throttle_ms:
                break
            offsets.append(offset)
        return offsets


def _success(version: int, topic: Topic, partition: int) -> bytes:
    """Return the bytes that start a successful Produce response (flexible version) for one partition."""
    encoded_name = topic.name.encode()
    encoded_topic = topic.id.bytes if version >= TOPIC_IDS else uvarint(len(encoded_name) + 1) + encoded_name
    array_of_one = uvarint(2)  # the length of an array with one element
    return array_of_one + encoded_topic + array_of_one + struct.pack(">ih", partition, ErrorCode.NONE)


def read_results(response: ProduceResponse, names: Mapping[UUID, str]) -> dict[TopicPartition, ProduceResult]:
    """Return each partition's result from a Produce response. `names` maps the request's topic ids to topic names."""
    return {
        TopicPartition(topic.name or names.get(topic.topic_id, ""), partition.index): ProduceResult(
            partition.error_code,
            partition.base_offset,
            partition.error_message,
            tuple([(error.batch_index, error.batch_index_error_message) for error in partition.record_errors]),
        )
        for topic in response.responses
        for partition in topic.partition_responses
    }
