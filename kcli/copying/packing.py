"""Turns source batches into batches for the target partitions. Deterministic, and does no I/O.

A batch keeps its bytes if possible. It is re-encoded, with the same compression, if a range or a filter cuts it, if
compaction has left gaps in it, if its header overrides its records' timestamps, if its records go to several partitions
or get different schema ids, or if it is too large for the target.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, chain
from operator import attrgetter
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk, Source
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt, FetchedBatch, check_timestamps, own_records
from kcli.client.pipeline.encoding import Batch, BatchList
from kcli.client.producer.partitioner import partitions_by_key
from kcli.copying.plan import LeftRecords, Route
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.serialization.framing import may_have_prefix
from kcli_protocol.errors import Rejected
from kcli_protocol.records.batch import APPEND_TIME, CODEC_MASK, DELETE_HORIZON, HEADER_SIZE, Record
from kcli_protocol.records.fast_reader import FastRecord, as_record
from kcli_protocol.records.record_kernel import RecordReader

# A Produce request carries one batch per partition, so merging uncompressed batches below both limits is cheaper.
FEW_RECORDS = 8
FEW_BYTES = 1 << 13
FILL = 0.8  # the fraction of the target's size limit to fill when splitting an oversized batch


# Takes a batch and the records that a filter has selected from it (None for all). Returns the records to write instead,
# or None to leave them unchanged. Raises Corrupt, Failure.
Translate = Callable[[FetchedBatch, list[Record] | None], list[Record] | None]


class _Origin(NamedTuple):
    """The source partition and ascending offsets of records that were copied from one source batch or chunk."""

    source: TopicPartition
    offsets: Sequence[int]


class Packed:
    """The record batches to produce to each target partition, with the source offset of every record.

    unreadable  the source batches whose records were needed and could not be decoded

    If the filter could not decide on a record, `undecided` says why, and `ends` has the offset of the first record that
    was not packed, for each source partition that has one.
    """

    def __init__(
        self,
        batches: dict[TopicPartition, list[Batch]],
        origins: Mapping[TopicPartition, list[_Origin]],
        unreadable: list[LeftRecords],
        undecided: UndecidedRecord | None = None,
        ends: Mapping[TopicPartition, int] = {},
    ) -> None:
        self.batches = batches
        self._origins = origins
        self.unreadable = unreadable
        self.undecided = undecided
        self.ends = ends

    def origins_of(self, target: TopicPartition, reasons: Mapping[int, str]) -> list[LeftRecords]:
        """Map records that `target` rejected back to their source partitions and offsets.

        `reasons` maps the index of a record, among all records for `target`, to the reason for its rejection.
        """
        origins = self._origins[target]
        left = []
        first_indexes = list(accumulate((len(origin.offsets) for origin in origins), initial=0))
        for index, reason in sorted(reasons.items()):
            position = bisect_right(first_indexes, index) - 1
            source, offsets = origins[position]
            offset = offsets[index - first_indexes[position]]
            left.append(LeftRecords(OffsetRange(*source, offset, offset + 1), reason))
        return left

    def leave_out(self, left: Iterable[LeftRecords]) -> None:
        """Remove the records at the source offsets in `left` from the target batches.

        Only the affected batches are re-encoded.
        """
        left_offsets = defaultdict[TopicPartition, list[int]](list)
        for part, _ in sorted(left):
            left_offsets[part.topic_partition] += range(part.start, part.end)
        for target, origins in self._origins.items():
            indexes = set[int]()
            first_index = 0
            for position, (source, offsets) in enumerate(origins):
                if removed := _indexes_of(offsets, left_offsets[source]):
                    remaining = [offset for index, offset in enumerate(offsets) if index not in removed]
                    origins[position] = _Origin(source, remaining)
                    indexes |= {first_index + index for index in removed}
                first_index += len(offsets)
            self.batches[target] = _without_records(self.batches[target], sorted(indexes))


class _Selection:
    """Applies a filter to fetched batches. Its attributes are those of `Packed`."""

    def __init__(self, record_filter: RecordFilter) -> None:
        self._filter = record_filter
        self.unreadable: list[LeftRecords] = []
        self.undecided: UndecidedRecord | None = None
        self.ends: dict[TopicPartition, int] = {}

    def batches(self, sources: Iterable[Source]) -> Iterator[tuple[FetchedBatch, list[Record] | None]]:
        """Yield the batches that may have selected records, each with these records, or with None for all."""
        for source in sources:
            if self._filter.selects_all:
                yield from ((batch, None) for batch in source.batches())
            elif self.undecided:
                first = next(source.batches())
                self.ends.setdefault(source.topic_partition, max(first.start, first.head.base_offset))
            elif isinstance(source, FetchedBatch):
                try:
                    candidates = self._filter.candidates_of_batch(source)
                except Corrupt as corruption:
                    self.unreadable.append(left_batch(source, corruption))
                else:
                    yield from self._matches(source, candidates)
            elif (of_chunk := self._filter.candidates_of_chunk(source)) is not None:
                yield from self._matches(source, of_chunk)
            else:
                yield from self.batches(source.batches())

    def _matches(self, source: Source, candidates: Sequence[FastRecord]) -> Iterator[tuple[FetchedBatch, list[Record]]]:
        matching, self.undecided = self._filter.select(source, candidates)
        if self.undecided:
            self.ends[source.topic_partition] = source.end
        first = 0
        while first < len(matching):
            batch = source.batch_with(matching[first].offset)
            end = bisect_left(matching, batch.end, first + 1, key=attrgetter("offset"))
            yield batch, list(map(as_record, matching[first:end]))
            first = end


def pack(
    batches: Iterable[Source],
    routes: Mapping[str, Route],
    record_filter: RecordFilter,
    translate: Translate | None = None,
) -> Packed:
    """Pack fetched batches or chunks into batches for the target partitions. Each source partition must be in order."""
    targets = defaultdict[TopicPartition, BatchList](BatchList)
    origins = defaultdict[TopicPartition, list[_Origin]](list)
    selection = _Selection(record_filter)
    sources = sorted(batches, key=lambda batch: (batch.topic, batch.partition))
    merges_chunks = record_filter.selects_all and translate is None
    for source in sources:
        route = routes[source.topic]
        if merges_chunks and not route.by_key and (merged := _tiny_batches(source)):
            data, offsets = merged
            target = TopicPartition(route.target, source.partition)
            targets[target].add_batches(data)
            origins[target].append(_Origin(source.topic_partition, offsets))
            continue
        for batch, selected in selection.batches([source]):
            try:
                _add_batch(targets, origins, batch, selected, route, translate)
            except Corrupt as corruption:
                selection.unreadable.append(left_batch(batch, corruption))
    limits = {route.target: route.max_batch_bytes for route in routes.values()}
    packed = {
        target: [part for batch in batch_list.close() for part in _split(batch, limits[target.topic])]
        for target, batch_list in targets.items()
    }
    return Packed(packed, origins, selection.unreadable, selection.undecided, selection.ends)


def _add_batch(
    targets: Mapping[TopicPartition, BatchList],
    origins: Mapping[TopicPartition, list[_Origin]],
    batch: FetchedBatch,
    selected: list[Record] | None,
    route: Route,
    translate: Translate | None,
) -> None:
    """Add the selected records of a batch to their target partitions. Raises Corrupt, before it adds any."""
    head = batch.head
    source = batch.topic_partition
    translated = translate(batch, selected) if translate else None
    records = _records_to_encode(batch, route, selected) if translated is None else translated
    if records is None:
        target = TopicPartition(route.target, batch.partition)
        body = bytes(batch.data[HEADER_SIZE:])
        targets[target].add_batch(Batch(body, head.codec, head.count, head.base_timestamp, head.max_timestamp))
        origins[target].append(_Origin(source, range(head.base_offset, head.next_offset)))
        return
    check_timestamps(records)
    new_keys = _new_keys(batch, selected, translated) if translated and route.moves_new_keys else []
    by_partition = defaultdict[int, list[Record]](list)
    for record, partition in zip(records, _partitions(route, batch.partition, records, new_keys), strict=True):
        by_partition[partition].append(record)
    for partition, of_target in by_partition.items():
        target = TopicPartition(route.target, partition)
        for record in of_target:
            targets[target].add_record(record, head.codec)
        origins[target].append(_Origin(source, [record.offset for record in of_target]))


def _tiny_batches(source: Source) -> tuple[bytes, Sequence[int]] | None:
    """Return the bytes of a chunk and the offsets of its records, if all its batches are to be merged."""
    if not isinstance(source, FetchedChunk) or source.attributes & CODEC_MASK:
        return None
    if not (source.is_whole and source.has_only_batches_below(FEW_RECORDS, FEW_BYTES)):
        return None
    data = source.data
    try:
        offsets = RecordReader(data).regular_offsets()
    except Rejected:
        return None
    return (data, offsets) if offsets and source.start <= offsets[0] and offsets[-1] < source.end else None


def left_batch(batch: FetchedBatch, corruption: Corrupt) -> LeftRecords:
    start = max(batch.start, batch.head.base_offset)
    return LeftRecords(OffsetRange(batch.topic, batch.partition, start, batch.end), corruption.message)


def _records_to_encode(batch: FetchedBatch, route: Route, selected: list[Record] | None) -> list[Record] | None:
    """Return the records to re-encode, or None if the batch can be copied byte for byte. Raises Corrupt."""
    fits = route.max_batch_bytes is None or batch.head.size <= route.max_batch_bytes
    if not route.by_key and _can_copy_verbatim(batch) and (selected is None or len(selected) == batch.head.count):
        if not fits and selected is None:
            # It is going to be split, which is possible only if it can be read.
            check_timestamps(batch.records())
        return None
    return batch.records() if selected is None else selected


def _new_keys(batch: FetchedBatch, selected: list[Record] | None, copies: Sequence[Record]) -> list[bytes | None]:
    """Return the keys whose bytes a new schema id has changed. Raises Corrupt."""
    if not may_have_prefix(copy.key for copy in copies):
        return []
    originals = batch.records() if selected is None else selected
    return [copy.key for original, copy in zip(originals, copies, strict=True) if copy.key != original.key]


def _indexes_of(offsets: Sequence[int], searched: Sequence[int]) -> set[int]:
    """Return the indexes in `offsets` of the values in `searched`. Both sequences must be ascending."""
    within = searched[bisect_left(searched, offsets[0]) : bisect_right(searched, offsets[-1])] if offsets else ()
    return {index for offset in within if offsets[index := bisect_left(offsets, offset)] == offset}


def _without_records(batches: Sequence[Batch], indexes: Sequence[int]) -> list[Batch]:
    """Return the batches without the records at `indexes`, which must be ascending."""
    remaining = list[Batch]()
    first = 0
    for batch in batches:
        removed = set(indexes[bisect_left(indexes, first) : bisect_left(indexes, first + batch.count)])
        if not removed:
            remaining.append(batch)
        elif len(removed) < batch.count:
            records = enumerate(own_records(batch), first)
            remaining += _encode((record for index, record in records if index not in removed), batch.codec)
        first += batch.count
    return remaining


def without_first(batches: Sequence[Batch], count: int) -> list[Batch]:
    """Return `batches` with the first `count` records removed, counting across batch boundaries."""
    for index, batch in enumerate(batches):
        if count == 0:
            return list(batches[index:])
        if count < batch.count:
            return [*_encode(own_records(batch)[count:], batch.codec), *batches[index + 1 :]]
        count -= batch.count
    return []


def record_count(batches: Iterable[Batch]) -> int:
    return sum(batch.count for batch in batches)


def _encode(records: Iterable[Record], codec: int) -> list[Batch]:
    batches = BatchList()
    for record in records:
        batches.add_record(record, codec)
    return batches.close()


def _split(batch: Batch, limit: int | None) -> list[Batch]:
    """Split a batch into parts of at most `limit` bytes.

    The producer would also split it, but only after a rejection, and not if the response to an attempt was lost.
    """
    if limit is None or batch.size <= limit or batch.count == 1:
        return [batch]
    records = own_records(batch)
    count = max(int(batch.count * FILL * limit / batch.size), 1)
    parts = (_encode(records[first : first + count], batch.codec) for first in range(0, batch.count, count))
    return [piece for part in chain.from_iterable(parts) for piece in _split(part, limit)]


def _can_copy_verbatim(batch: FetchedBatch) -> bool:
    head = batch.head
    if not head.codec and head.count < FEW_RECORDS and head.size < FEW_BYTES:
        return False
    has_gaps = head.count != head.last_offset_delta + 1
    return batch.is_whole and not has_gaps and not head.attributes & (APPEND_TIME | DELETE_HORIZON)


def _partitions(
    route: Route, source_partition: int, records: Sequence[Record], new_keys: Sequence[bytes | None]
) -> list[int]:
    """The target partition of each record. Records without a key stay together, and so in their order."""
    keys = [record.key for record in records]
    moved = keys if route.by_key else new_keys
    by_key = partitions_by_key(moved, route.target_partitions, route.partitioner) if moved else {}
    return [by_key.get(key, source_partition % route.target_partitions) for key in keys]
