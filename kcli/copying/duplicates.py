"""Finds what a copy would duplicate or overwrite, by comparing every record that it selects.

A copy keeps its timestamp or gets a later one, so only the target's records from the oldest selected record on matter.
No lookup finds that record, since timestamps can be out of order. The search therefore reads the source once, and
reads further back in the target whenever it meets an older record.
"""

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import Corrupt
from kcli.clock import wall_clock_ms
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import contents, render
from kcli.copying.topics import first_offsets_since
from kcli.errors import BrokerError
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.fast_reader import FastRecord


class Limit(NamedTuple):
    """How much of a topic is compared."""

    bytes: int
    records: int

    def is_below(self, size: int, records: int) -> bool:
        return self.bytes < size or self.records < records


# With these numbers of records, the hashes need about as many bytes.
PLAIN_LIMIT = Limit(bytes=256_000_000, records=32_000_000)
COMPACTED_LIMIT = Limit(bytes=256_000_000, records=5_000_000)
# This also applies to the source. A scheduled copy into a busy topic must not spend its time on the comparison.
JOURNAL_LIMIT = Limit(bytes=64_000_000, records=100_000)
# Of a target that exceeds its limit, the first records are still compared. An earlier copy usually begins with them.
BEGINNING = Limit(bytes=8_000_000, records=20_000)
BUCKETS = 1 << 16


class HashTable:
    """Maps hashes to rows of `width` integers. It needs about a tenth of the memory of a dict of tuples."""

    def __init__(self, width: int) -> None:
        self._width = width
        self._hashes = defaultdict[int, "array[int]"](partial(array, "q"))
        self._rows = defaultdict[int, "array[int]"](partial(array, "q"))

    def __bool__(self) -> bool:
        return bool(self._hashes)

    def __contains__(self, key: int) -> bool:
        return key in self._hashes.get(key % BUCKETS, ())

    def __getitem__(self, key: int) -> Sequence[int]:
        return self._rows[key % BUCKETS][self._place(key)]

    def put(self, key: int, row: Sequence[int] = ()) -> None:
        if key not in self:
            self._hashes[key % BUCKETS].append(key)
        if row:
            self._rows[key % BUCKETS][self._place(key)] = array("q", row)

    def _place(self, key: int) -> slice:
        start = self._hashes[key % BUCKETS].index(key) * self._width
        return slice(start, start + self._width)


class _NewestValue(NamedTuple):
    """The newest record of a key in the target, and whether the originals so far would end with an older value."""

    timestamp: int
    offset: int
    value_hash: int
    is_replaced: int = False


class TargetIndex:
    """Compares originals with the records of a target topic. No I/O.

    Before an original is compared, the index must have the target's records that are at least as new.

    has_duplicates  whether an original is in the target already
    replaced_keys   how many keys would lose their value to another one that is not newer; 0 unless `tracks_keys`
    """

    def __init__(self, *, tracks_keys: bool, changes_ids: bool) -> None:
        self._tracks_keys = tracks_keys
        self._changes_ids = changes_ids
        self._contents = HashTable(0)
        self._newest_values = HashTable(len(_NewestValue._fields))
        self._has_append_time = False
        self.has_duplicates = False
        self.replaced_keys = 0

    def add(self, records: Iterable[FastRecord], *, has_append_time: bool) -> None:
        self._has_append_time |= has_append_time
        for stored in records:
            record = contents.comparable(stored, changes_ids=self._changes_ids)
            self._contents.put(contents.content_hash(record, with_timestamp=not has_append_time))
            if self._tracks_keys and record.key is not None:
                key = hash(record.key)
                value = _NewestValue(record.timestamp, record.offset, hash(record.value))
                if key not in self._newest_values or value > tuple(self._newest_values[key]):
                    self._newest_values.put(key, value)

    def compare(self, originals: Iterable[FastRecord]) -> None:
        """Compare the next records in the order in which they would be copied."""
        if not self._contents:
            return
        for original in originals:
            record = contents.comparable(original, changes_ids=self._changes_ids)
            if contents.content_hash(record, with_timestamp=True) in self._contents:
                self.has_duplicates = True
            if self._has_append_time and contents.content_hash(record, with_timestamp=False) in self._contents:
                self.has_duplicates = True
            if record.key is not None and (key := hash(record.key)) in self._newest_values:
                newest = _NewestValue(*self._newest_values[key])
                is_replaced = newest.timestamp >= record.timestamp and newest.value_hash != hash(record.value)
                self.replaced_keys += is_replaced - newest.is_replaced
                self._newest_values.put(key, newest._replace(is_replaced=is_replaced))


class Findings(NamedTuple):
    """What a comparison has found in one target topic.

    replaced_keys  how many keys would lose a value that is at least as new
    obstacle       why the comparison is incomplete, if it is
    """

    has_duplicates: bool = False
    replaced_keys: int = 0
    obstacle: str | None = None


class DuplicateSearch(NamedTuple):
    """Compares the records that a copy selects with those that its targets have. The methods raise Failure.

    changes_ids        whether a copied record can have other schema IDs than its original
    has_journal        whether earlier runs of this copy are known
    rate               the limit in bytes per second
    own_producers      the producers of earlier runs, whose records in the target are ignored
    has_moved_groups   whether the applications have used the target, so that its records may have been copied back
    unconfirmed        how many records an interrupted run may have written to each target partition
    """

    source: RangeSource
    target: RangeSource
    target_cluster: NamedCluster
    filter: RecordFilter
    changes_ids: bool
    has_journal: bool
    rate: int | None
    bar: ReadProgressBar
    own_producers: frozenset[int] = frozenset()
    has_moved_groups: bool = False
    unconfirmed: Mapping[TopicPartition, int] = {}

    def search(self, ranges: Sequence[OffsetRange], logs: Sequence[OffsetRange], *, is_compacted: bool) -> Findings:
        """Return the risks of copying `ranges` to the topic whose partitions have the offsets `logs`."""
        logs = self._after_unconfirmed(logs)
        if not logs:
            return Findings()
        index = TargetIndex(tracks_keys=is_compacted, changes_ids=self.changes_ids)
        is_brief = self.has_journal and not is_compacted
        limit = COMPACTED_LIMIT if is_compacted else PLAIN_LIMIT
        target = _TargetReader(self, logs, index, JOURNAL_LIMIT if is_brief else limit)
        source_limit = JOURNAL_LIMIT if is_brief else None
        size = count = 0
        try:
            for chunk in self._chunks(ranges):
                if source_limit and source_limit.is_below(size, count):
                    obstacle = target.obstacle or render.too_much_to_compare(*source_limit)
                    return Findings(index.has_duplicates, index.replaced_keys, obstacle)
                self._compare(chunk, target, index)
                if index.has_duplicates and not is_compacted:
                    break
                size += chunk.size
                count += chunk.count
                if target.obstacle and source_limit is not BEGINNING:
                    source_limit = BEGINNING
                    size = count = 0
        finally:
            self.bar.clear()
        return Findings(index.has_duplicates, index.replaced_keys, target.obstacle)

    def _after_unconfirmed(self, logs: Sequence[OffsetRange]) -> list[OffsetRange]:
        """Return what remains of the logs without the interrupted run's batches at their beginning."""
        starts = {log.topic_partition: log.start for log in logs}
        beginnings = [
            log._replace(end=min(log.end, log.start + count))
            for log in logs
            if (count := self.unconfirmed.get(log.topic_partition))
        ]
        if beginnings:
            with self.target_cluster.named_in_failures():
                reader = self.target.read(beginnings, rate=self.rate)
                reader.skip_corrupt_batches()
                try:
                    for batch in reader:
                        tp = batch.topic_partition
                        if batch.head.producer_id in self.own_producers and batch.head.base_offset == starts[tp]:
                            starts[tp] = batch.end
                except BrokerError as error:
                    # The comparison reports the missing permission.
                    if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                        raise
        return [log._replace(start=start) for log in logs if (start := starts[log.topic_partition]) < log.end]

    def _chunks(self, ranges: Sequence[OffsetRange]) -> Iterator[FetchedChunk]:
        reader = self.source.read(self.source.existing_parts(ranges), rate=self.rate)
        # The copy itself reports the batches that cannot be read.
        reader.skip_corrupt_batches()
        while not reader.is_finished:
            self.bar.update(reader.progress)
            yield from reader.poll_chunks()

    def _compare(self, chunk: FetchedChunk, target: _TargetReader, index: TargetIndex) -> None:
        if originals := contents.selectable(chunk, self.filter):
            # With LogAppendTime, a record that was copied back is newer than its original in the target.
            may_be_older = self.has_moved_groups and chunk.has_append_time
            target.read_back_to(-1 if may_be_older else min(record.timestamp for record in originals))
            index.compare(originals)


class _TargetReader:
    """Adds ever older records of a target topic to an index. Raises Failure.

    obstacle  why the index lacks records, if it does. No more are read then
    """

    def __init__(self, search: DuplicateSearch, logs: Sequence[OffsetRange], index: TargetIndex, limit: Limit) -> None:
        self._search = search
        self._index = index
        self._unread = list(logs)
        self._oldest_ms = inf
        self._limit = limit
        self._bytes = self._records = 0
        self.obstacle: str | None = None

    def read_back_to(self, time_ms: int) -> None:
        if self.obstacle:
            return
        if time_ms >= self._oldest_ms or not self._unread:
            return
        # With LogAppendTime, the copy of a record from the future is older than its original.
        time_ms = self._oldest_ms = min(time_ms, wall_clock_ms())
        with self._search.target_cluster.named_in_failures():
            # A negative time has no lookup, and the whole log is read.
            times = dict.fromkeys(self._unread, time_ms) if time_ms >= 0 else {}
            starts = first_offsets_since(self._search.target, times)
            parts = []
            unread = []
            for log in self._unread:
                start = starts.get(log.topic_partition, log.start)
                start = log.end if start < 0 else min(max(start, log.start), log.end)
                parts.append(log._replace(start=start))
                if start > log.start:
                    unread.append(log._replace(end=start))
            self._unread = unread
            try:
                self.obstacle = self._read(parts)
            except BrokerError as error:
                if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
                self.obstacle = render.TARGET_NOT_READABLE

    def _read(self, parts: Sequence[OffsetRange]) -> str | None:
        """Add the records of `parts`, and return why some are missing."""
        target = self._search.target
        too_much = render.too_much_to_compare(*self._limit)
        if sum(part.length for part in parts) > BEGINNING.records:
            # Compaction leaves far fewer records than offsets.
            estimate = target.estimate_roughly(parts)
            if self._limit.is_below(self._bytes + estimate.bytes, self._records + estimate.records):
                self._read_beginning([part for part in parts if part.length])
                return too_much
        reader = target.read(parts, rate=self._search.rate)
        corrupt = reader.skip_corrupt_batches()
        is_intact = True
        while not reader.is_finished:
            for chunk in reader.poll_chunks():
                self._bytes += chunk.size
                self._records += chunk.count
                records = list(contents.candidates(chunk, RecordFilter()))
                self._index.add(self._without_own(records, chunk), has_append_time=chunk.has_append_time)
                is_intact &= len(records) == chunk.count
                if self._limit.is_below(self._bytes, self._records):
                    return too_much
        return None if is_intact and not corrupt else render.TARGET_CORRUPT

    def _read_beginning(self, parts: Sequence[OffsetRange]) -> None:
        size = min(BEGINNING.bytes, self._search.rate or BEGINNING.bytes)
        for batch in self._search.target.first_batches(parts, size, BEGINNING.records // len(parts)):
            if batch.head.producer_id not in self._search.own_producers:
                with suppress(Corrupt):
                    self._index.add(batch.records(), has_append_time=batch.has_append_time)

    def _without_own(self, records: Sequence[FastRecord], chunk: FetchedChunk) -> Sequence[FastRecord]:
        if not self._search.own_producers:
            return records
        own_offsets = set[int]()
        for batch in chunk.batches():
            if batch.head.producer_id in self._search.own_producers:
                own_offsets.update(range(batch.head.base_offset, batch.head.last_offset + 1))
        return [record for record in records if record.offset not in own_offsets]
