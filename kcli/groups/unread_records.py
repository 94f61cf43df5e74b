"""Reads the first unread records of groups, to count unread records and to find the age of the oldest."""

import struct
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import Place
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.errors import BrokerError, Failure
from kcli.groups.plan.unread_records import KnownLog, LogBatch, LogPiece
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import HEADER_SIZE, MAGIC, Header, header

MAX_PIECES = 500  # in memory at a time: 32 MB
GROWTH = 8  # each round reads this many times more pieces of a partition
# The header of a message before Kafka 0.11, which may wrap other messages: the last offset, the length of the rest, a
# checksum, the format's version (0 has no timestamp), attributes, a timestamp.
OLD_HEADER = struct.Struct(">qi4xbxq")
BEFORE_LENGTH_END, NO_TIME = 12, -1  # bytes up to the end of the length; no timestamp


def read_pieces(
    admin: Admin, positions: Mapping[TopicPartition, Sequence[int]], failed: dict[FailedItem, BrokerError]
) -> dict[TopicPartition, list[LogPiece]]:
    """Fetch the batches at the given ascending offsets of each partition; nearby offsets are served by one fetch.

    The first round fetches once per partition, which often covers most offsets. Each later round sends more fetches, so
    that a few rounds are enough for any number of groups.
    """
    pieces: dict[TopicPartition, list[LogPiece]] = {partition: [] for partition in positions}
    remaining, max_pieces = {partition: offsets for partition, offsets in positions.items() if offsets}, 1
    while remaining:
        requested = {
            partition: frozenset(offsets[:: -(-len(offsets) // max_pieces)]) for partition, offsets in remaining.items()
        }
        places = [(partition, offset) for partition, offsets in requested.items() for offset in offsets]
        for (partition, offset), result in _read(admin, places):
            try:
                if isinstance(result, BrokerError):
                    raise result
                pieces[partition].append(_piece(partition, result, offset, positions[partition]))
            except Failure as failure:
                corrupt = BrokerError(ErrorCode.CORRUPT_MESSAGE, failure.message)
                failed[partition] = failure if isinstance(failure, BrokerError) else corrupt
        following: dict[TopicPartition, Sequence[int]] = {}
        for partition, offsets in remaining.items():
            pieces[partition].sort(key=lambda piece: piece.start)
            log = KnownLog(0, 0, pieces[partition])
            rest = [offset for offset in offsets if offset not in requested[partition] and log.piece(offset) is None]
            if rest and partition not in failed:
                following[partition] = rest
        remaining, max_pieces = following, max_pieces * GROWTH
    for partition in pieces:
        # Describe permission on a topic does not include Read: then only offsets are counted, and times are unknown.
        if partition in failed and failed[partition].code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            del failed[partition]
    return pieces


def _read(admin: Admin, places: Sequence[Place]) -> Iterator[tuple[Place, bytes | BrokerError]]:
    for start in range(0, len(places), MAX_PIECES):
        yield from admin.read_records(places[start : start + MAX_PIECES]).items()


def _piece(partition: TopicPartition, data: bytes, start: int, offsets: Sequence[int]) -> LogPiece:
    """Parse the batches that were fetched from `start`; the last may be truncated. Raises Failure if unreadable."""
    view, position, batches = memoryview(data), 0, list[LogBatch]()
    while len(view) - position >= OLD_HEADER.size:
        offset, length, magic, old_ms = OLD_HEADER.unpack_from(view, position)
        if magic < MAGIC:
            first = batches[-1].end if batches else start
            batches.append(LogBatch(first, offset + 1, offset + 1 - first, old_ms if magic else NO_TIME))
        elif len(view) - position >= HEADER_SIZE:
            end = position + BEFORE_LENGTH_END + length
            batches.append(_batch(partition, header(view, position), view[position:end], offsets))
        if length <= 0:
            raise Failure("A record batch has an impossible length")
        position += BEFORE_LENGTH_END + length
    return LogPiece(start, batches)


def _batch(partition: TopicPartition, head: Header, data: memoryview, offsets: Sequence[int]) -> LogBatch:
    count = 0 if head.is_control else head.count
    timestamp_ms = head.max_timestamp if head.has_append_time else head.base_timestamp
    batch = LogBatch(head.base_offset, head.next_offset, count, timestamp_ms)
    inside = bisect_right(offsets, batch.start)
    if len(data) < head.size or inside == len(offsets) or offsets[inside] >= batch.end:
        return batch
    # A group has read a part of this batch: its records are needed.
    records = FetchedBatch(*partition, head, data, batch.start).records()
    return batch._replace(records=[(record.offset, record.timestamp) for record in records])
