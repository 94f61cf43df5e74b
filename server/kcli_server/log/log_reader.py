"""Reading a log: batches from an offset on, offsets by timestamp, aborted transactions of a range.

A read ends between two batches, and that position is remembered: a consumer or a follower that continues there needs no
search in the index.
Source: KIP-74 (at least one batch), KIP-98 (aborted transactions).
"""

from struct import Struct
from typing import NamedTuple

from kcli_protocol.buffers import Buffer, Piece
from kcli_protocol.records import batch, body, compression, fast_reader, record_validation
from kcli_protocol.records.batch import HEADER_SIZE, LENGTH_END, Header
from kcli_server.log import batch_scan, txn_index
from kcli_server.log.file_records import FileRecords, LogOfRecords
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.log_segments import LogSegments
from kcli_server.log.txn_index import AbortedTxn
from kcli_server.log.uncached_reads import UncachedPart

REMEMBERED_ENDS = 64  # the most read positions remembered for one log
READ_AT_ONCE_BYTES = 4 * 1024  # up to this many bytes are cheaper to read now than when they are sent
SEARCHED_BYTES = 1024 * 1024  # the assumed read size of a lookup by timestamp: one batch, whose size is not known yet
_unpack_place = Struct(">qi").unpack_from  # base offset, length
_unpack_delta = Struct(">i").unpack_from
_DELTA_AT = 23


class LogSlice[Data: Piece](NamedTuple):
    """Whole batches, which begin at `position` in the file of the segment with the base offset `segment`."""

    data: Data
    next_offset: int  # after the last batch; the requested offset if there is no data
    segment: int
    position: int


class FoundOffset(NamedTuple):
    """A record that was found by its timestamp."""

    timestamp: int
    offset: int
    leader_epoch: int


class LogReader:
    def __init__(self, segments: LogSegments) -> None:
        self._segments = segments
        self._ends: dict[int, tuple[LogSegment, int]] = {}

    def forget(self) -> None:
        """Clear the cached file positions at which recent reads ended, because batches were removed or moved."""
        self._ends.clear()

    def find(
        self, log: LogOfRecords, offset: int, max_bytes: int, end: int, minimum_one: bool, at_once: int
    ) -> LogSlice[Piece]:
        """Return whole batches, starting with the batch that holds `offset`, whose offsets are all below `end`.

        log       the partition's log; not stored, so that a deleted log is not kept alive by a reference cycle
        at_once   read up to this many bytes now; larger results are read when they are sent
        """
        remembered = self._ends.get(offset)  # all followers and consumers that keep up are served here
        if remembered is not None:
            segment, position = remembered
            if position < segment.written:
                return self._read_from(log, segment, position, offset, max_bytes, end, minimum_one, at_once)
        segments = self._segments
        for at in range(segments.floor(offset), len(segments)):
            segment = segments[at]
            start = segment.locate(offset) if segment.written else None
            if start is not None:
                return self._read_from(log, segment, start[0], offset, max_bytes, end, minimum_one, at_once)
        return LogSlice(b"", offset, segments.active.base, segments.active.written)

    def uncached_parts(self, offset: int, max_bytes: int) -> list[UncachedPart]:
        """Return the file ranges that a fetch at `offset` needs and that are not in the page cache.

        If index files are uncached, only they are returned, since they are needed to locate the batches.
        """
        remembered = self._ends.get(offset)
        if remembered is not None and remembered[1] < remembered[0].written:
            segment, position = remembered
            return segment.uncached_indexes() or segment.uncached_batches(position, max(max_bytes, HEADER_SIZE))
        return _uncached_from(self._segments[self._segments.floor(offset)], offset, max_bytes)

    def _read_from(
        self,
        log: LogOfRecords,
        segment: LogSegment,
        position: int,
        offset: int,
        max_bytes: int,
        end: int,
        minimum_one: bool,
        at_once: int,
    ) -> LogSlice[Piece]:
        file = segment.file()
        room = min(max(max_bytes, HEADER_SIZE), segment.written - position)
        data = file.pread(room, position) if room <= at_once else b""
        if end == log.leo and segment is self._segments.active and position + room == segment.size:
            # All the rest of the log, as for every reader that keeps up.
            size = room
            next_offset = end
        else:
            size, next_offset = _whole_batches(segment, position, data, room, offset, end)
        if size == 0 or size > max_bytes:
            # The first batch is larger than max_bytes, or extends beyond `end`.
            size = 0
            first = data or file.pread(HEADER_SIZE, position)
            base, length = _unpack_place(first)
            delta = _unpack_delta(first, _DELTA_AT)[0]
            if minimum_one and base + delta < end:
                size = LENGTH_END + length
                next_offset = base + delta + 1
            if size == 0 or position + size > segment.written:
                return LogSlice(b"", offset, segment.base, position)
        ends = self._ends
        if len(ends) >= REMEMBERED_ENDS and next_offset not in ends:
            del ends[next(iter(ends))]
        ends[next_offset] = (segment, position + size)
        if size <= len(data):
            piece: Piece = data if size == len(data) else memoryview(data)[:size]
        else:
            piece = FileRecords(log, segment, position, size, committed=next_offset <= log.hw)
            if size <= max(at_once, READ_AT_ONCE_BYTES):
                piece = piece.read(0, size)
        return LogSlice(piece, next_offset, segment.base, position)


def _uncached_from(segment: LogSegment, offset: int, size: int) -> list[UncachedPart]:
    return segment.uncached_indexes() or segment.uncached_batches(
        segment.offsets.before(offset - segment.base), size + batch_scan.HEADERS_CHUNK
    )


def _whole_batches(segment: LogSegment, position: int, data: bytes, room: int, first: int, end: int) -> tuple[int, int]:
    """Return the size of the complete batches from `position` that fit in `room` bytes, and the next offset.

    Only batches that end below offset `end` count. Returns (0, 0) if there are none.

    data   the bytes already read from `position`; further headers are read from the file
    first  an offset in the first batch. The offset index is used to skip ahead, so that only a few headers are read
    """
    relative, near = segment.offsets.last_within(end - segment.base, position + room - HEADER_SIZE)
    at = max(0, near - position)
    next_offset = 0
    last = segment.base + relative
    origin = 0
    if at and (last <= first or at + HEADER_SIZE > room):
        at = 0
    elif at:
        if at + HEADER_SIZE > len(data):
            data = segment.file().pread(min(batch_scan.HEADERS_CHUNK, room - at), position + at)
            origin = at
        if len(data) < HEADER_SIZE or _last_offset(data, at - origin) != last:
            at = 0  # the index is corrupt: read every header
    start = at
    while at + HEADER_SIZE <= room:
        if not origin <= at <= origin + len(data) - HEADER_SIZE:
            data = segment.file().pread(min(batch_scan.HEADERS_CHUNK, room - at), position + at)
            origin = at
            if len(data) < HEADER_SIZE:
                break
        base, length = _unpack_place(data, at - origin)
        last = base + _unpack_delta(data, at - origin + _DELTA_AT)[0]
        if at + LENGTH_END + length > room or last >= end or length < batch.MIN_BATCH_LENGTH:
            break
        at += LENGTH_END + length
        next_offset = last + 1
    if at == start and at > 0:
        next_offset = _unpack_place(data, at - origin)[0]
    return at, next_offset


def _last_offset(data: bytes, at: int) -> int:
    last: int = _unpack_place(data, at)[0] + _unpack_delta(data, at + _DELTA_AT)[0]
    return last


def batch_by_timestamp(segments: LogSegments, timestamp: int, start: int) -> tuple[Header, bytes] | None:
    """Find the first batch that ends at offset `start` or later and has a record at `timestamp` or later."""
    for segment in segments:
        if segment.written == 0 or segment.max_timestamp[0] < timestamp:
            continue
        first = segment.locate(max(segment.base + segment.times.before(timestamp), start))
        file = segment.file()
        for at, head in () if first is None else batch_scan.headers(file, first[0], segment.written):
            if head.max_timestamp >= timestamp and head.last_offset >= start:
                return head, file.pread(head.size, at)
    return None


def uncached_by_timestamp(segments: LogSegments, timestamp: int, start: int) -> list[UncachedPart]:
    """Return the file ranges that a lookup by timestamp needs and that are not in the page cache.

    If index files are uncached, only they are returned, since they are needed to locate the batches.
    """
    if indexes := [
        part for segment in segments if not segment.knows_max_timestamp for part in segment.uncached_indexes()
    ]:
        return indexes
    for segment in segments:
        if segment.written and segment.max_timestamp[0] >= timestamp:
            return segment.uncached_indexes() or _uncached_from(
                segment, max(segment.base + segment.times.before(timestamp), start), SEARCHED_BYTES
            )
    return []


def first_since(
    head: Header, data: Buffer, timestamp: int, start: int, max_record_bytes: int | None = None
) -> FoundOffset | None:
    """Find the first record of a batch at `timestamp` or later, from offset `start` on.

    Raises Rejected: CORRUPT_MESSAGE; INVALID_RECORD if the search reads a compressed record above `max_record_bytes`.
    """
    records = compression.decompress(head.codec, memoryview(data)[HEADER_SIZE:])
    match = None
    records_read = 0
    for record in body.reader(records, head):
        records_read += 1
        if record.timestamp >= timestamp and record.offset >= start:
            match = FoundOffset(record.timestamp, record.offset, head.partition_leader_epoch)
            break
    if head.codec and max_record_bytes is not None and len(records) > max_record_bytes:
        plain = fast_reader.uncompressed_batch(records, head)
        record_validation.check_record_sizes(plain, records_read, max_record_bytes)
    return match


def aborted(segments: LogSegments, start: int, end: int) -> list[AbortedTxn]:
    """Find the aborted transactions with records in [start, end)."""
    transactions: list[AbortedTxn] = []
    for at in range(segments.floor(start), len(segments)):
        overlapping, is_complete = txn_index.overlapping(segments[at].txns.entries, start, end)
        transactions += overlapping
        if is_complete:
            break
    return transactions
