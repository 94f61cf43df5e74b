"""Reading the first unread records of groups, to count the unread ones and to find the age of the oldest."""

import struct
from bisect import bisect_right
from collections.abc import Iterator, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import Place
from kcli.client.pipeline.decoding import FetchedBatch
from kcli.errors import Failure, Refused
from kcli.groups.plan.unread_records import KnownLog, LogBatch, LogPiece
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import HEADER_SIZE, MAGIC, Header, header

MAX_PIECES = 500  # in memory at a time: 32 MB
GROWTH = 8  # each round reads so many times more pieces of a partition
# The head of a message before Kafka 0.11, which may contain others: the last offset, the length of the rest, a
# checksum, the format's version (0 has no timestamp), attributes, a timestamp.
OLD_HEADER = struct.Struct(">qi4xbxq")
BEFORE_LENGTH_END, NO_TIME = 12, -1  # bytes up to the end of the length; no timestamp


def read_pieces(
    admin: Admin, positions: Mapping[TopicPartition, Sequence[int]], failed: dict[FailedItem, Refused]
) -> dict[TopicPartition, list[LogPiece]]:
    """Read pieces of partitions that contain these ascending offsets; offsets that are close share a piece.

    The first round reads one piece of each partition, which often contains most offsets. Each following round reads
    more, so that a few rounds are enough for any number of groups.
    """
    pieces: dict[TopicPartition, list[LogPiece]] = {key: [] for key in positions}
    remaining, max_pieces = {key: offsets for key, offsets in positions.items() if offsets}, 1
    while remaining:
        requested = {key: frozenset(offsets[:: -(-len(offsets) // max_pieces)]) for key, offsets in remaining.items()}
        places = [(key, offset) for key, offsets in requested.items() for offset in offsets]
        for (key, offset), answer in _read(admin, places):
            try:
                if isinstance(answer, Refused):
                    raise answer
                pieces[key].append(_piece(key, answer, offset, positions[key]))
            except Failure as failure:
                corrupt = Refused(ErrorCode.CORRUPT_MESSAGE, failure.message)
                failed[key] = failure if isinstance(failure, Refused) else corrupt
        following: dict[TopicPartition, Sequence[int]] = {}
        for key, offsets in remaining.items():
            pieces[key].sort(key=lambda piece: piece.start)
            log = KnownLog(0, 0, pieces[key])
            rest = [offset for offset in offsets if offset not in requested[key] and log.piece(offset) is None]
            if rest and key not in failed:
                following[key] = rest
        remaining, max_pieces = following, max_pieces * GROWTH
    for key in pieces:
        # The right to describe a topic does not include reading it: then offsets are counted, and times are unknown.
        if key in failed and failed[key].code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            del failed[key]
    return pieces


def _read(admin: Admin, places: Sequence[Place]) -> Iterator[tuple[Place, bytes | Refused]]:
    for start in range(0, len(places), MAX_PIECES):
        yield from admin.read_records(places[start : start + MAX_PIECES]).items()


def _piece(key: TopicPartition, data: bytes, start: int, offsets: Sequence[int]) -> LogPiece:
    """The batches in what was read from an offset on; the last one may be cut. Raises Failure: it is unreadable."""
    view, position, batches = memoryview(data), 0, list[LogBatch]()
    while len(view) - position >= OLD_HEADER.size:
        offset, length, magic, old_ms = OLD_HEADER.unpack_from(view, position)
        if magic < MAGIC:
            first = batches[-1].end if batches else start
            batches.append(LogBatch(first, offset + 1, offset + 1 - first, old_ms if magic else NO_TIME))
        elif len(view) - position >= HEADER_SIZE:
            end = position + BEFORE_LENGTH_END + length
            batches.append(_batch(key, header(view, position), view[position:end], offsets))
        if length <= 0:
            raise Failure("A record batch has an impossible length")
        position += BEFORE_LENGTH_END + length
    return LogPiece(start, batches)


def _batch(key: TopicPartition, head: Header, data: memoryview, offsets: Sequence[int]) -> LogBatch:
    count = 0 if head.is_control else head.count
    timestamp_ms = head.max_timestamp if head.has_append_time else head.base_timestamp
    batch = LogBatch(head.base_offset, head.next_offset, count, timestamp_ms)
    inside = bisect_right(offsets, batch.start)
    if len(data) < head.size or inside == len(offsets) or offsets[inside] >= batch.end:
        return batch
    # A group has read a part of this batch: its records are needed.
    records = FetchedBatch(*key, head, data, batch.start).records()
    return batch._replace(records=[(record.offset, record.timestamp) for record in records])
