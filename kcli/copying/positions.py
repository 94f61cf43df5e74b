"""Finds where committed offsets of the source are in the target, by reading both backwards from the end of the copy."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import pairwise
from operator import attrgetter
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import alignment, contents, plan, render
from kcli.copying.alignment import Cause, Extent, NoPosition, Original, Position, Stored
from kcli.copying.journal import CopyState
from kcli.errors import Failure
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import SAMPLE_BYTES, RangeSource
from kcli_protocol.records.batch import Record
from kcli_protocol.special_timestamps import EARLIEST, LATEST

Configs = Mapping[str, Mapping[str, str | None]]  # by topic
Translation = Mapping[int, Position | NoPosition]  # by committed offset

# The offsets of one read. The first one is made for all partitions at once, and suffices for groups without a backlog.
FIRST_WINDOW = 100
MAX_WINDOW = 100_000
WINDOW_GROWTH = 10


class _BackwardReader[Entry]:
    """Reads logs from their ends, and turns each batch into entries. The methods raise Failure."""

    def __init__(
        self,
        read: Callable[[Sequence[OffsetRange]], Iterable[FetchedBatch]],
        logs: Iterable[OffsetRange],
        to_entries: Callable[[FetchedBatch], list[Entry]],
    ) -> None:
        self._read = read
        self._to_entries = to_entries
        self._logs = {log.topic_partition: log for log in logs}
        self._last_entries = self._entries([_window(log, FIRST_WINDOW) for log in self._logs.values()])

    def newest_first(self, partition: TopicPartition) -> Iterator[Entry]:
        yield from reversed(self._last_entries.pop(partition, []))
        log = self._logs[partition]
        size = FIRST_WINDOW
        while (log := log._replace(end=log.end - size)).length > 0:
            size = min(size * WINDOW_GROWTH, MAX_WINDOW)
            yield from reversed(self._entries([_window(log, size)])[partition])

    def _entries(self, ranges: Sequence[OffsetRange]) -> dict[TopicPartition, list[Entry]]:
        entries = defaultdict[TopicPartition, list[Entry]](list)
        for batch in self._read(ranges):
            # Its records then have no counterparts, which the pairing reports.
            with suppress(Corrupt):
                entries[batch.topic_partition] += self._to_entries(batch)
        return entries


def _window(log: OffsetRange, size: int) -> OffsetRange:
    return log._replace(start=max(log.start, log.end - size))


class PositionFinder(NamedTuple):
    """Finds the offsets at which groups continue in the target.

    names        the target topic of each source topic
    changes_ids  whether a copied record can have other schema IDs than its original
    rate         the limit in bytes per second
    """

    source: RangeSource
    target: RangeSource
    target_cluster: NamedCluster
    names: Mapping[str, str]
    source_configs: Configs
    target_configs: Configs
    filter: RecordFilter
    changes_ids: bool
    rate: int | None

    def target_of(self, partition: TopicPartition) -> TopicPartition:
        return TopicPartition(self.names[partition.topic], partition.partition)

    def translate(
        self, committed: Mapping[TopicPartition, Collection[int]], state: CopyState
    ) -> dict[TopicPartition, Translation]:
        """Return the positions of the committed offsets of each source partition. Raises Failure."""
        return {
            tp: pair.translate(committed[tp], originals, stored)
            for tp, pair, originals, stored in self._read_pairs(committed, state)
        }

    def after_last_copies(self, targets: Collection[TopicPartition], state: CopyState) -> dict[TopicPartition, int]:
        """Return the offset after the last copy in each target partition, or where one would be. Raises Failure."""
        if not targets:
            return {}
        with self.target_cluster.named_in_failures():
            logs = self.target.resolve(sorted(targets))
        positions = dict[TopicPartition, int]()
        shared = list[OffsetRange]()
        for log in logs:
            tp = log.topic_partition
            history = state.history.targets[tp]
            start = max(history.start, log.start)
            end = state.written[tp].offset if tp in state.written else history.start
            if end - history.start == history.records or end <= start:
                positions[tp] = max(start, end)
            else:
                shared.append(OffsetRange(*tp, start, end))
        own_producers = state.history.producer_ids
        ends = _BackwardReader(
            self._read_target, shared, lambda batch: [batch.end] if batch.head.producer_id in own_producers else []
        )
        positions |= {log.topic_partition: next(ends.newest_first(log.topic_partition), log.start) for log in shared}
        with self.target_cluster.named_in_failures():
            self.target.check_unchanged(state.written)
        return positions

    def with_records(self, ranges: Iterable[OffsetRange]) -> list[OffsetRange]:
        """Return the ranges of the source in which a consumer gets a record, and not only markers. Raises Failure."""
        parts = [part for part in ranges if part.length > 0]
        batches = self.source.first_batches(parts, SAMPLE_BYTES, 1) if parts else ()
        partitions_with_records = {batch.topic_partition for batch in batches}
        return [part for part in parts if part.topic_partition in partitions_with_records]

    def other_records(self, spans: Collection[OffsetRange], producer_ids: Collection[int]) -> dict[OffsetRange, int]:
        """Return the offset of a record that none of these producers wrote, for each span of the target that has one.

        Raises Failure.
        """
        first_offsets = dict[OffsetRange, int]()
        for tp, pending in _by_partition(span for span in spans if span.length > 0).items():
            whole = OffsetRange(*tp, min(span.start for span in pending), max(span.end for span in pending))
            with self.target_cluster.named_in_failures():
                existing = self.target.existing_parts([whole])
            others = (batch for batch in self._read_target(existing) if batch.head.producer_id not in producer_ids)
            for offset in _offsets_of(others):
                first_offsets |= {span: offset for span in pending if span.start <= offset < span.end}
                pending = [span for span in pending if span not in first_offsets and offset < span.end]
                if not pending:
                    break
        return first_offsets

    def others_among_copies(self, spans: Collection[OffsetRange], state: CopyState) -> dict[OffsetRange, int]:
        """Like `other_records`, for spans between the start of the copy and its last record. Raises Failure."""
        shared = []
        for span in spans:
            history = state.history.targets[span.topic_partition]
            written = state.written.get(span.topic_partition)
            if written and written.offset - history.start != history.records:
                shared.append(span)
        return self.other_records(shared, state.history.producer_ids)

    def _read_pairs(
        self, partitions: Collection[TopicPartition], state: CopyState
    ) -> Iterator[tuple[TopicPartition, _PartitionPair, Iterator[Original], Iterator[Stored]]]:
        """Yield the records of each source partition and of its target, newest first. Raises Failure."""
        if not partitions:
            return
        starts = self.source.offsets(dict.fromkeys(partitions, EARLIEST))
        ends = self.source.offsets(dict.fromkeys(partitions, LATEST), committed=False)
        with self.target_cluster.named_in_failures():
            target_logs = self.target.resolve([self.target_of(tp) for tp in partitions])
        ranges = _by_partition(state.history.ranges)
        left = _by_partition(state.history.left)
        pairs = {
            tp: _PartitionPair(self, state, OffsetRange(*tp, starts[tp], ends[tp]), target_log, ranges[tp], left[tp])
            for tp, target_log in zip(partitions, target_logs, strict=True)
        }
        by_target = {self.target_of(tp): pair for tp, pair in pairs.items()}
        originals = _BackwardReader(
            self._read_source,
            [pair.originals_range for pair in pairs.values()],
            lambda batch: pairs[batch.topic_partition].originals_of(batch),
        )
        stored = _BackwardReader(
            self._read_target,
            [pair.stored_range for pair in pairs.values()],
            lambda batch: by_target[batch.topic_partition].stored_of(batch),
        )
        for tp, pair in pairs.items():
            yield tp, pair, originals.newest_first(tp), stored.newest_first(self.target_of(tp))
        self.source.check_unchanged(state.read)
        with self.target_cluster.named_in_failures():
            self.target.check_unchanged(state.written)

    def _read_source(self, ranges: Sequence[OffsetRange]) -> Iterator[FetchedBatch]:
        reader = self.source.read(ranges, rate=self.rate)
        reader.skip_corrupt_batches()
        yield from reader
        if reader.deleted:
            raise Failure(render.deleted_while_compared(reader.deleted))

    def _read_target(self, ranges: Sequence[OffsetRange]) -> Iterator[FetchedBatch]:
        with self.target_cluster.named_in_failures():
            reader = self.target.read(ranges, rate=self.rate)
            reader.skip_corrupt_batches()
            yield from reader


class _PartitionPair:
    """A source partition and its target, with what the journal knows of them. No I/O, except by the filter."""

    def __init__(
        self,
        finder: PositionFinder,
        state: CopyState,
        source_log: OffsetRange,
        target_log: OffsetRange,
        ranges: Sequence[OffsetRange],
        left: Sequence[OffsetRange],
    ) -> None:
        self._finder = finder
        self._source_log = source_log
        self._target_log = target_log
        self._left = left
        self._producer_ids = state.history.producer_ids
        self._history = history = state.history.targets[target_log.topic_partition]
        target_configs = finder.target_configs[target_log.topic]
        self._has_timestamps = target_configs.get(plan.TIMESTAMP_TYPE) == plan.CREATE_TIME
        start = end = state.remaining[source_log.topic_partition].start
        # The offsets that the selection has passed over, such as those before --since.
        bounds = [source_log._replace(end=source_log.start), *ranges, source_log._replace(start=end)]
        gaps = [before._replace(start=before.end, end=after.start) for before, after in pairwise(bounds)]
        self._unselected = [gap for gap in gaps if gap.length > 0]
        self._without_copies = sorted([*self._unselected, *left])
        if ranges:
            start = ranges[0].start
        written = state.written.get(target_log.topic_partition)
        written_end = written.offset if written else history.start
        is_source_compacted = plan.may_be_compacted(finder.source_configs[source_log.topic])
        self._extent = Extent(
            source_start=start,
            source_end=end,
            intact_from=end if is_source_compacted else source_log.start,
            target_start=history.start,
            is_exclusive=written_end - history.start == history.records,
            is_compacted=plan.may_be_compacted(target_configs),
        )
        self.originals_range = source_log._replace(start=min(max(start, source_log.start), end), end=end)
        # The later records of other producers matter only if they can have replaced copies.
        stored_start = max(history.start, target_log.start)
        stored_end = target_log.end if self._extent.is_compacted else written_end
        self.stored_range = target_log._replace(start=stored_start, end=max(stored_start, stored_end))

    def originals_of(self, batch: FetchedBatch) -> list[Original]:
        record_filter = self._finder.filter
        copied = (record for record in record_filter.candidates_of_batch(batch) if self._was_copied(record.offset))
        return [
            Original(record.offset, *self._hashes(record), is_tombstone=record.value is None)
            for record in copied
            if record_filter.selects(record, batch.topic)
        ]

    def stored_of(self, batch: FetchedBatch) -> list[Stored]:
        is_copy = batch.head.producer_id in self._producer_ids
        return [Stored(record.offset, *self._hashes(record), is_copy=is_copy) for record in batch.records()]

    def translate(
        self, committed: Collection[int], originals: Iterator[Original], stored: Iterator[Stored]
    ) -> Translation:
        extent = self._extent
        has_older_records = self._history.start > self._target_log.start
        has_other_records = has_older_records or not extent.is_exclusive
        positions = dict[int, Position | NoPosition]()
        within_extent = dict[int, int]()
        for offset in committed:
            if obstacle := self._obstacle(offset, has_other_records=has_other_records):
                positions[offset] = obstacle
            else:
                within_extent[offset] = min(max(offset, extent.source_start), extent.source_end)
        aligned = alignment.translate({*within_extent.values()}, originals, stored, extent) if within_extent else {}
        for offset, inner_offset in within_extent.items():
            position = aligned[inner_offset]
            if isinstance(position, Position):
                position = position._replace(offset=max(position.offset, self._target_log.start))
            positions[offset] = position
        return positions

    def _obstacle(self, committed: int, *, has_other_records: bool) -> NoPosition | None:
        """Return why an offset has no position, if the journal alone shows that."""
        if committed > self._source_log.end:
            return NoPosition(Cause.AFTER_THE_LOG, committed)
        first_unread = max(committed, self._source_log.start)
        if self._left and self._left[-1].end > first_unread:
            return NoPosition(Cause.NOT_COPIED, self._left[-1].end - 1)
        if has_other_records and self._unselected and self._unselected[-1].end > first_unread:
            return NoPosition(Cause.NOT_SELECTED, self._unselected[-1].end - 1)
        return None

    def _was_copied(self, offset: int) -> bool:
        index = bisect_right(self._without_copies, offset, key=attrgetter("start"))
        return index == 0 or offset >= self._without_copies[index - 1].end

    def _hashes(self, stored: Record) -> tuple[int, int | None]:
        """Return the hashes of a record's content and of its key."""
        record = contents.comparable(stored, changes_ids=self._finder.changes_ids)
        content = contents.content_hash(record, with_timestamp=self._has_timestamps)
        return content, None if record.key is None else hash(record.key)


def _offsets_of(batches: Iterable[FetchedBatch]) -> Iterator[int]:
    for batch in batches:
        # No consumer can read such a batch.
        with suppress(Corrupt):
            yield from (record.offset for record in batch.records())


def _by_partition(ranges: Iterable[OffsetRange]) -> Mapping[TopicPartition, list[OffsetRange]]:
    by_partition = defaultdict[TopicPartition, list[OffsetRange]](list)
    for part in ranges:
        by_partition[part.topic_partition].append(part)
    return by_partition
