"""Reads the first unread records of groups, to count unread records and to find the age of the oldest."""

import struct
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import SAMPLE_BYTES, Place
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.errors import BrokerError, Failure
from kcli.groups.plan.unread_records import KnownLog, LogBatch, LogPiece
from kcli.groups.sample_reader import SampleReader
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import HEADER_SIZE, MAGIC, Header, header

# A truncated batch is not fetched again if its newest record is at most this much later than the first. Most batches of
# a busy topic are large, and span a few milliseconds.
PRECISION_MS = 1000
GROWTH = 8  # each round reads this many times more pieces of a partition
# The header of a message before Kafka 0.11, which may wrap other messages: the last offset, the length of the rest, a
# checksum, the format's version (0 has no timestamp), attributes, a timestamp.
OLD_HEADER = struct.Struct(">qi4xbxq")
BEFORE_LENGTH_END, NO_TIME = 12, -1  # bytes up to the end of the length; no timestamp
PartsByOffset = dict[int, list[LogBatch]]  # the parts of batches, by the base offset of each batch


def read_pieces(
    admin: Admin, positions: Mapping[TopicPartition, Sequence[int]], failed: dict[FailedItem, BrokerError]
) -> dict[TopicPartition, list[LogPiece]]:
    """Fetch the batches at the given ascending offsets of each partition; nearby offsets are served by one fetch.

    The first round fetches once per partition, which often covers most offsets. Each later round sends more fetches, so
    that a few rounds are enough for any number of groups.
    """
    reader = _PieceReader(admin, positions)
    pieces: dict[TopicPartition, list[LogPiece]] = {partition: [] for partition in positions}
    remaining, max_pieces = {partition: offsets for partition, offsets in positions.items() if offsets}, 1
    while remaining:
        requested = {
            partition: frozenset(offsets[:: -(-len(offsets) // max_pieces)]) for partition, offsets in remaining.items()
        }
        sizes = {(partition, offset): SAMPLE_BYTES for partition, offsets in requested.items() for offset in offsets}
        for partition, piece in reader.read(sizes):
            pieces[partition].append(piece)
        following: dict[TopicPartition, Sequence[int]] = {}
        for partition, offsets in remaining.items():
            pieces[partition].sort(key=lambda piece: piece.start)
            log = KnownLog(0, 0, pieces[partition])
            rest = [offset for offset in offsets if offset not in requested[partition] and log.piece(offset) is None]
            if rest and partition not in failed and partition not in reader.errors:
                following[partition] = rest
        remaining, max_pieces = following, max_pieces * GROWTH
    for partition, parts in reader.read_truncated().items():
        pieces[partition] = [_with_parts(piece, parts) for piece in pieces[partition]]
    for partition in pieces:
        if partition in reader.errors:
            failed[partition] = reader.errors[partition]
        # Describe permission on a topic does not include Read: then only offsets are counted, and times are unknown.
        if partition in failed and failed[partition].code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            del failed[partition]
    return pieces


def _with_parts(piece: LogPiece, parts: PartsByOffset) -> LogPiece:
    return LogPiece(piece.start, [part for batch in piece.batches for part in parts.get(batch.start, [batch])])


class _PieceReader:
    """Fetches and parses pieces of logs. It decodes only the batches that have one of the `positions` inside."""

    def __init__(self, admin: Admin, positions: Mapping[TopicPartition, Sequence[int]]) -> None:
        self._samples = SampleReader(admin)
        self._positions = positions
        self._truncated: dict[Place, int] = {}  # the sizes of the batches that have to be fetched in full
        self.errors: dict[TopicPartition, BrokerError] = {}

    def read(self, sizes: Mapping[Place, int], *, whole: bool = False) -> Iterator[tuple[TopicPartition, LogPiece]]:
        for (partition, offset), result in self._samples.read(sizes, whole=whole):
            if isinstance(result, BrokerError):
                self.errors[partition] = result
                continue
            try:
                yield partition, self._piece(partition, result, offset)
            except Failure as failure:
                corrupt = BrokerError(ErrorCode.CORRUPT_MESSAGE, failure.message)
                self.errors[partition] = failure if isinstance(failure, BrokerError) else corrupt

    def read_truncated(self) -> dict[TopicPartition, PartsByOffset]:
        """Fetch the batches whose records are needed but did not fit in their pieces, and cut them at the positions."""
        sizes = {
            place: max(size, SAMPLE_BYTES) for place, size in self._truncated.items() if place[0] not in self.errors
        }
        parts: dict[TopicPartition, PartsByOffset] = {}
        for partition, piece in self.read(sizes, whole=True):
            for batch in piece.batches[:1]:
                parts.setdefault(partition, {})[batch.start] = batch.split(self._positions[partition])
        return parts

    def _piece(self, partition: TopicPartition, data: bytes, start: int) -> LogPiece:
        """Parse the batches fetched from `start`; the last may be truncated. Raises Failure if unreadable."""
        view, position, batches = memoryview(data), 0, list[LogBatch]()
        while len(view) - position >= OLD_HEADER.size:
            offset, length, magic, old_ms = OLD_HEADER.unpack_from(view, position)
            if magic < MAGIC:
                first = batches[-1].end if batches else start
                batches.append(LogBatch(first, offset + 1, offset + 1 - first, old_ms if magic else NO_TIME))
            elif len(view) - position >= HEADER_SIZE:
                end = position + BEFORE_LENGTH_END + length
                batches.append(self._batch(partition, header(view, position), view[position:end]))
            if length <= 0:
                raise Failure("A record batch has an impossible length")
            position += BEFORE_LENGTH_END + length
        return LogPiece(start, batches)

    def _batch(self, partition: TopicPartition, head: Header, data: memoryview) -> LogBatch:
        count = 0 if head.is_control else head.count
        timestamp_ms = head.max_timestamp if head.has_append_time else head.base_timestamp
        batch = LogBatch(head.base_offset, head.next_offset, count, timestamp_ms)
        offsets = self._positions[partition]
        inside = bisect_right(offsets, batch.start)
        if inside == len(offsets) or offsets[inside] >= batch.end:
            return batch
        # A group has read a part of this batch: its records are needed.
        if len(data) < head.size:
            # If the first record is the newest, or the base is a delete horizon (KIP-534), the span is unknown.
            if not (head.has_append_time or 0 < head.max_timestamp - timestamp_ms <= PRECISION_MS):
                self._truncated[partition, offsets[inside]] = head.size
            return batch
        records = FetchedBatch(*partition, head, data, batch.start).records()
        return batch._replace(records=[(record.offset, record.timestamp) for record in records])
