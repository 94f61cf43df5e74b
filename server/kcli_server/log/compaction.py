"""Log compaction: a log with cleanup.policy=compact keeps the latest record of every key.

A round reads the dirty part of the log (which no round has covered yet) and records the latest position of each key;
then it rewrites the segments from the log start on, without superseded records. Null values are tombstones: they are
kept for delete.retention.ms after a round first saw them, so that every reader learns of the deletion; so are
transaction markers. Batches keep their base and last offsets, and the last batch of each active producer stays, even
without records, because its sequence number is still needed.

All this runs in a worker process. It reads files that no longer change, and writes files that nothing else uses yet;
`compaction_round` swaps them in for the old segments.
Source: KIP-58, KIP-98 (transactions), KIP-534 (delete horizon).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from itertools import chain, groupby, starmap
from operator import attrgetter
from typing import NamedTuple

from kcli_protocol.buffers import Buffer
from kcli_protocol.records import batch, build, compression, fast_reader, filtering
from kcli_protocol.records.batch import CONTROL, CRC_FROM, DELETE_HORIZON, HEADER_SIZE, TRANSACTIONAL, Header
from kcli_protocol.records.fast_reader import FastRecord
from kcli_protocol.values import value_class
from kcli_server.log import batch_scan, file_names, txn_index
from kcli_server.log.cleaned_transaction_metadata import CleanedTransactionMetadata
from kcli_server.log.latest_records import STAYS, SUPERSEDED, TOMBSTONE, Keys, LatestRecords
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.sync import sync_all
from kcli_server.log.txn_index import AbortedTxn
from kcli_server.ports import Disk

WRITE_BYTES = 1 << 20
MARKED_BYTES = 1 << 20  # of batches, whose keys are looked up together
_NOT_PLAIN = CONTROL | TRANSACTIONAL | DELETE_HORIZON
_NO_TOMBSTONES = bytes.maketrans(bytes([TOMBSTONE]), bytes([SUPERSEDED]))
_key, _value = attrgetter("key"), attrgetter("value")


class SourceSegment(NamedTuple):
    """A closed log segment that is input to compaction, with offsets from `base` up to `end` (exclusive)."""

    base: int
    end: int
    size: int


class RewrittenSegment(NamedTuple):
    """A compacted segment that replaces the segments with base offsets from `first` to `last`.

    Its files are synced, and still have the temporary name suffix of their compaction round.
    """

    first: int
    last: int
    size: int


class CleanedUpTo(NamedTuple):
    """The last result of a compaction round.

    The log is compacted below offset `end` once the new segments are swapped in.
    """

    end: int


@value_class
class Compaction:
    """The work of one round of log compaction.

    sources    the segments, oldest first, up to the offset `end`, exclusive; everything before `start` is clean
    aborted_across_end
               the aborted transactions that begin before `end` but whose markers are at or after it, so the sources may
    not list them
    mark       the suffix of the files that it writes
    producers  (epoch, last offset) by producer ID; the offset is -1 if the producer has only markers
    keeps_expired
               whether tombstones and markers stay even after their delete horizon
    """

    directory: str
    sources: tuple[SourceSegment, ...]
    start: int
    end: int
    aborted_across_end: tuple[AbortedTxn, ...]
    high_watermark: int
    mark: str
    now_ms: int
    delete_retention_ms: int
    segment_bytes: int
    index_interval_bytes: int
    buffer_bytes: int
    producers: Mapping[int, tuple[int, int]] = field(default_factory=dict)
    keeps_expired: bool = False

    def steps(self, disk: Disk) -> Iterator[object]:
        """Yield RewrittenSegment for each new segment, and at last CleanedUpTo.

        Raises OSError, Rejected(CORRUPT_MESSAGE).
        """
        yield from _Compactor(self, disk).steps()


class _Compactor:
    def __init__(self, work: Compaction, disk: Disk) -> None:
        self._work, self._disk = work, disk
        self._end = work.end
        self._latest = LatestRecords(work.buffer_bytes)
        # The numbers of the records of dirty segments that have neither markers nor transactions.
        self._plain: dict[SourceSegment, range] = {}
        self._number = 0  # of the next record in the dirty part, while segments are rewritten

    def steps(self) -> Iterator[object]:
        work = self._work
        aborted = [entry for source in work.sources for entry in self._aborted(source) if entry.last_offset < work.end]
        aborted += work.aborted_across_end
        yield from self._read_keys([source for source in work.sources if source.end > work.start], aborted)
        self._latest.update_marks()
        sources = [source for source in work.sources if source.base < self._end]
        txns = CleanedTransactionMetadata(aborted)
        for group in self._groups(sources):
            yield from self._rewrite(group, txns)
        yield CleanedUpTo(self._end)

    # -- which records stay

    def _read_keys(self, sources: list[SourceSegment], aborted: list[AbortedTxn]) -> Iterator[int]:
        """Build compaction's map of each key's latest record, by scanning the not yet compacted part of the log.

        If the map fills up, the range to compact is shortened.
        """
        latest = self._latest
        txns = CleanedTransactionMetadata(entry for entry in aborted if entry.last_offset >= self._work.start)
        for source in sources:
            first, plain = len(latest.marks), True
            for _, head, data in self._batches(source):
                yield len(data)
                if self._is_clean(head):
                    plain = False
                    continue
                if head.base_offset >= self._end:
                    return
                if not latest.has_room_for(head.count):
                    self._end = head.base_offset
                    return
                plain = plain and head.count > 0 and not head.attributes & _NOT_PLAIN
                if head.is_control:
                    txns.on_control_batch_read(head, data)
                elif txns.on_batch_read(head):
                    latest.skip(head.count)
                else:
                    for keys, marks in _keys_and_marks(head, data):
                        latest.add(keys, marks)
            if plain:
                self._plain[source] = range(first, len(latest.marks))

    def _is_clean(self, head: Header) -> bool:
        return head.last_offset < self._work.start

    def _batches(self, source: SourceSegment) -> Iterator[tuple[int, Header, memoryview]]:
        file = self._disk.open(f"{self._work.directory}/{file_names.stem(source.base)}{file_names.LOG}")
        try:
            for at, head, data in batch_scan.batches(file, 0, source.size):
                if batch.crc32c(data[CRC_FROM:]) != head.crc or not 0 <= head.count <= head.last_offset_delta + 1:
                    batch.verify(data)  # reports what is wrong: a corrupt batch must not get a valid checksum
                yield at, head, data
        finally:
            file.close()

    def _aborted(self, source: SourceSegment) -> list[AbortedTxn]:
        path = f"{self._work.directory}/{file_names.stem(source.base)}{file_names.TXN_INDEX}"
        return txn_index.parse(self._disk.read(path)).entries if self._disk.exists(path) else []

    def _groups(self, sources: list[SourceSegment]) -> Iterator[list[SourceSegment]]:
        """Group adjacent segments whose remaining records fit into one segment.

        Each new segment takes several syncs.
        """
        group: list[SourceSegment] = []
        size = 0
        for source in sources:
            remaining = 0 if self._is_empty(source) else source.size
            if group and (
                size + remaining > self._work.segment_bytes
                or source.end - 1 - group[0].base > batch_scan.MAX_RELATIVE_OFFSET
            ):
                yield group
                group, size = [], 0
            group.append(source)
            size += remaining
        if group:
            yield group

    def _is_unchanged(self, source: SourceSegment) -> bool:
        """Return whether compaction is known to keep all of the segment's records, without reading the segment."""
        numbers = self._plain.get(source, range(0))
        return len(numbers) > 0 and self._latest.marks.count(STAYS, numbers.start, numbers.stop) == len(numbers)

    def _is_empty(self, source: SourceSegment) -> bool:
        """Return whether compaction drops the whole segment, with no batch kept to preserve a producer's state."""
        numbers = self._plain.get(source, range(0))
        return (
            len(numbers) > 0
            and self._latest.marks.count(SUPERSEDED, numbers.start, numbers.stop) == len(numbers)
            and not any(source.base <= last_offset < source.end for _, last_offset in self._work.producers.values())
        )

    def _filtered(
        self, head: Header, data: memoryview, marks: bytes, txns: CleanedTransactionMetadata
    ) -> Buffer | None:
        """Return what compaction keeps of a batch, or None if the batch is dropped."""
        if head.base_offset >= self._end:
            return data
        now_ms = self._work.now_ms
        expired = head.has_delete_horizon and head.base_timestamp <= now_ms and not self._work.keeps_expired
        horizon = None if head.has_delete_horizon else now_ms + self._work.delete_retention_ms
        if head.is_control:
            is_obsolete = txns.on_control_batch_read(head, data)
            if head.producer_id < 0 or not is_obsolete:
                return data
            if expired or not head.count:
                return self._without_records(head)
            if horizon is None:
                return data
            return filtering.filter_records(head, _body(head, data), b"\1" * head.count, horizon)
        if txns.on_batch_read(head):
            return self._without_records(head)
        if head.size == HEADER_SIZE:  # an earlier round emptied it
            return data if self._is_needed(head) else None
        return self._filter_by_marks(head, data, marks, expired, horizon)

    def _marked_batches(self, source: SourceSegment) -> Iterator[tuple[int, Header, memoryview, bytes]]:
        """Yield (position, header, bytes, marks) for each batch of a segment.

        `marks` has one byte per record that says whether compaction keeps it. It is empty for control batches, and for
        batches past the range being compacted.
        """
        for run in _runs(self._batches(source)):
            clean = [(head, data) for _, head, data in run if self._is_clean(head) and not head.is_control]
            clean_marks = self._latest.marks_of_earlier(chain.from_iterable(starmap(_keys_and_marks, clean)))
            first = 0
            for at, head, data in run:
                if head.is_control or head.base_offset >= self._end:
                    yield at, head, data, b""
                elif self._is_clean(head):
                    yield at, head, data, clean_marks[first : first + head.count]
                    first += head.count
                else:
                    yield at, head, data, self._next_marks(head.count)

    def _next_marks(self, count: int) -> bytes:
        """Return the keep-or-drop marks (one byte each) of the next `count` records of the log's dirty section."""
        first, self._number = self._number, self._number + count
        return bytes(self._latest.marks[first : self._number])

    def _filter_by_marks(
        self, head: Header, data: memoryview, marks: bytes, expired: bool, horizon: int | None
    ) -> Buffer | None:
        if expired:
            marks = marks.translate(_NO_TOMBSTONES)
        if TOMBSTONE not in marks:
            horizon = None
        if not any(marks):
            return self._without_records(head)
        if SUPERSEDED not in marks and horizon is None:
            return data
        return filtering.filter_records(head, _body(head, data), marks, horizon)

    def _without_records(self, head: Header) -> bytes | None:
        return build.without_records(head) if self._is_needed(head) else None

    def _is_needed(self, head: Header) -> bool:
        """Return whether compaction must keep an empty batch, to preserve producer state or the log end offset."""
        if head.next_offset == self._work.high_watermark:
            return True
        epoch, last_offset = self._work.producers.get(head.producer_id, (None, 0))
        is_last = head.is_control if last_offset < 0 else head.last_offset == last_offset
        return is_last and head.producer_epoch == epoch

    # -- writing segments

    def _rewrite(self, group: list[SourceSegment], txns: CleanedTransactionMetadata) -> Iterator[object]:
        """Rewrite a group of segments as one compacted segment.

        A single segment that would not change is not rewritten.
        """
        txns.begin_segment()
        output = _Output(self._work, self._disk, group[0]) if len(group) > 1 else None
        try:
            for source in group:
                if self._is_empty(source):
                    output = output or _Output(self._work, self._disk, source)
                    self._number = self._plain[source].stop
                    continue
                if output is None and self._is_unchanged(source):
                    self._number = self._plain[source].stop
                    continue
                for at, head, data, marks in self._marked_batches(source):
                    remaining = self._filtered(head, data, marks, txns)
                    if output is None and remaining is not data:
                        output = _Output(self._work, self._disk, source)
                        for _, earlier_head, earlier_data in self._batches(source._replace(size=at)):
                            output.add(earlier_head, earlier_data)
                    written = 0
                    if output is not None and remaining is not None:
                        output.add(head if remaining is data else batch.header(remaining), remaining)
                        written = len(remaining)
                    yield len(data) + written
            if output is not None:
                later_aborted = [entry for entry in self._aborted(group[-1]) if entry.last_offset >= self._end]
                yield RewrittenSegment(
                    group[0].base, group[-1].base, output.finish([*txns.kept_aborted, *later_aborted])
                )
        finally:
            if output is not None:
                output.close()


class _Output:
    """The compacted segment being written, with its indexes, under file names unique to this round."""

    def __init__(self, work: Compaction, disk: Disk, first: SourceSegment) -> None:
        self._files = OpenFiles(disk)
        interval = work.index_interval_bytes
        self._segment = LogSegment(
            self._files, work.directory, first.base, 0, interval=interval, created_ms=0, mark=work.mark
        )
        self._segment.create_files(new=True)
        self._segment.reset_indexes()
        self._unwritten: list[Buffer] = []

    def add(self, head: Header, data: Buffer) -> None:
        segment = self._segment
        segment.note_batch(head.size, head.last_offset, head.max_timestamp)
        self._unwritten.append(data)
        if segment.size - segment.written >= WRITE_BYTES:
            self._write()

    def _write(self) -> None:
        segment = self._segment
        segment.file().pwritev(self._unwritten, segment.written)
        segment.written, self._unwritten = segment.size, []

    def finish(self, aborted: list[AbortedTxn]) -> int:
        """Write the buffered batches and the indexes, sync them, and return the segment's size."""
        segment = self._segment
        self._write()
        segment.reset_txns(aborted)
        segment.complete_time_index()
        sync_all(self._files.disk, [segment.log_path, *segment.save_indexes()], [])
        return segment.size

    def close(self) -> None:
        self._segment.close()


def _runs(batches: Iterable[tuple[int, Header, memoryview]]) -> Iterator[list[tuple[int, Header, memoryview]]]:
    """Group a segment's consecutive batches into lists of about MARKED_BYTES bytes each."""
    return (list(run) for _, run in groupby(batches, lambda positioned: positioned[0] // MARKED_BYTES))


def _keys_and_marks(head: Header, data: memoryview) -> Iterator[tuple[Keys, bytes]]:
    """Yield the keys of a batch in chunks, each with the initial marks (STAYS or TOMBSTONE) of its records."""
    if head.count:
        for part in fast_reader.record_lists_of_batch(data, head):
            yield list(map(_key, part)), _marks(part)


def _marks(part: Sequence[FastRecord]) -> bytes:
    """Return each record's initial mark: TOMBSTONE for a null value, else STAYS."""
    if None not in map(_value, part):
        return b"\1" * len(part)
    return bytes([TOMBSTONE if record.value is None else STAYS for record in part])


def _body(head: Header, data: memoryview) -> bytes:
    return compression.decompress(head.codec, data[HEADER_SIZE:])
