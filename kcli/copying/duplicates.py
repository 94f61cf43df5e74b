"""Finds what a copy would duplicate or overwrite, by comparing every record that it selects.

A copy keeps its timestamp or gets a later one, so only the target's records from the oldest selected record on matter.
No lookup finds that record, since timestamps can be out of order. The search therefore reads the source once, and
reads further back in the target whenever it meets an older record.
"""

from array import array
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partial
from math import inf
from typing import NamedTuple

from kcli.client.consumer.fetched_chunks import FetchedChunk
from kcli.clock import wall_clock_ms
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import contents, render
from kcli.copying.topics import first_offsets_since
from kcli.errors import BrokerError
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.fast_reader import FastRecord

# The limit both for the bytes that are read from a target topic, and for the memory of their hashes.
MAX_BYTES = 256_000_000
BUCKETS = 1 << 16
NUMBER_BYTES = 8


class HashTable:
    """Maps hashes to rows of `width` integers. It needs about a tenth of the memory of a dict of tuples."""

    def __init__(self, width: int) -> None:
        self._width = width
        self._hashes = defaultdict[int, "array[int]"](partial(array, "q"))
        self._rows = defaultdict[int, "array[int]"](partial(array, "q"))
        self.size = 0  # in bytes

    def __contains__(self, key: int) -> bool:
        return key in self._hashes.get(key % BUCKETS, ())

    def __getitem__(self, key: int) -> Sequence[int]:
        return self._rows[key % BUCKETS][self._place(key)]

    def put(self, key: int, row: Sequence[int] = ()) -> None:
        if key not in self:
            self._hashes[key % BUCKETS].append(key)
            self.size += NUMBER_BYTES * (1 + self._width)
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

    @property
    def size(self) -> int:
        return self._contents.size + self._newest_values.size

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
        if not self.size:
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


class _CannotCompare(Exception):
    """The target's records cannot all be read. The argument says why."""


class Findings(NamedTuple):
    """A sentence for each risk that a copy has in one target topic; None if the risk is ruled out or not searched."""

    duplicates: str | None = None
    newer_values: str | None = None


class DuplicateSearch(NamedTuple):
    """Compares the records that a copy selects with those that its targets have. The methods raise Failure.

    changes_ids        whether a copied record can have other schema IDs than its original
    allows_duplicates  whether only newer values matter
    rate               the limit in bytes per second
    own_producers      the producers of earlier runs, whose records in the target are ignored
    """

    source: RangeSource
    target: RangeSource
    target_cluster: NamedCluster
    filter: RecordFilter
    changes_ids: bool
    allows_duplicates: bool
    rate: int | None
    bar: ReadProgressBar
    own_producers: frozenset[int] = frozenset()

    def search(self, ranges: Sequence[OffsetRange], logs: Sequence[OffsetRange], *, is_compacted: bool) -> Findings:
        """Return the risks of copying `ranges` to the topic whose partitions have the offsets `logs`."""
        topic = logs[0].topic
        index = TargetIndex(tracks_keys=is_compacted, changes_ids=self.changes_ids)
        duplicates = newer_values = None
        try:
            self._compare(ranges, _TargetReader(self, logs, index), index, is_compacted=is_compacted)
        except _CannotCompare as reason:
            duplicates = render.may_have_copies(topic, str(reason))
            newer_values = render.may_have_newer_values(topic, str(reason)) if is_compacted else None
        else:
            newer_values = render.has_newer_values(topic, index.replaced_keys) if index.replaced_keys else None
        finally:
            self.bar.clear()
        if index.has_duplicates:
            duplicates = render.has_copies(topic)
        return Findings(None if self.allows_duplicates else duplicates, newer_values)

    def _compare(
        self, ranges: Sequence[OffsetRange], target: _TargetReader, index: TargetIndex, *, is_compacted: bool
    ) -> None:
        reader = self.source.read(self.source.existing_parts(ranges), rate=self.rate)
        # The copy itself reports the batches that cannot be read.
        reader.skip_corrupt_batches()
        while not reader.is_finished and (is_compacted or not index.has_duplicates):
            self.bar.update(reader.progress)
            for chunk in reader.poll_chunks():
                originals = list(contents.candidates(chunk, self.filter))
                if not self.filter.selects_all:
                    originals = [record for record in originals if self._may_select(chunk.topic, record)]
                if originals:
                    target.read_back_to(min(record.timestamp for record in originals))
                    index.compare(originals)

    def _may_select(self, topic: str, record: FastRecord) -> bool:
        try:
            return self.filter.selects(record, topic)
        except UndecidedRecord:  # the filter may select it once the registry responds
            return True


class _TargetReader:
    """Adds ever older records of a target topic to an index. Raises Failure, _CannotCompare."""

    def __init__(self, search: DuplicateSearch, logs: Sequence[OffsetRange], index: TargetIndex) -> None:
        self._search = search
        self._index = index
        self._unread = list(logs)
        self._oldest_ms = inf
        self._bytes = 0

    def read_back_to(self, time_ms: int) -> None:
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
                self._read(parts)
            except BrokerError as error:
                if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
                raise _CannotCompare(render.TARGET_NOT_READABLE) from error

    def _read(self, parts: Sequence[OffsetRange]) -> None:
        reader = self._search.target.read(parts, rate=self._search.rate)
        corrupt = reader.skip_corrupt_batches()
        while not reader.is_finished:
            for chunk in reader.poll_chunks():
                self._bytes += chunk.size
                if max(self._bytes, self._index.size) > MAX_BYTES:
                    raise _CannotCompare(render.too_much_to_compare(MAX_BYTES))
                records = list(contents.candidates(chunk, RecordFilter()))
                self._index.add(self._without_own(records, chunk), has_append_time=chunk.has_append_time)
                if len(records) < chunk.count:
                    raise _CannotCompare(render.TARGET_CORRUPT)
            if corrupt:
                raise _CannotCompare(render.TARGET_CORRUPT)

    def _without_own(self, records: Sequence[FastRecord], chunk: FetchedChunk) -> Sequence[FastRecord]:
        if not self._search.own_producers:
            return records
        own_offsets = set[int]()
        for batch in chunk.batches():
            if batch.head.producer_id in self._search.own_producers:
                own_offsets.update(range(batch.head.base_offset, batch.head.last_offset + 1))
        return [record for record in records if record.offset not in own_offsets]
