"""Samples both sides of a copy that has no journal, for records that it would duplicate or overwrite."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
from kcli.clock import wall_clock_ms
from kcli.command_line.second_cluster import NamedCluster
from kcli.commands.copy import render, schema_ids
from kcli.commands.copy.plan import Route
from kcli.commands.copy.topics import first_offsets_since
from kcli.errors import BrokerError
from kcli.records.plan.record_filter import RecordFilter, UndecidedRecord
from kcli.records.ranges.offset_range import Bounds, OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli.records.serialization.framing import prefix_frame
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record

PROBED_PARTITIONS = 3
PROBED_RECORDS = 1_000  # at each end of a partition
PROBED_OFFSETS = 10_000
PROBED_LAST_OFFSETS = 100
PROBED_BYTES = 4 << 20


class TargetRecords(NamedTuple):
    """The partitions of a target that have records, and the last record of each."""

    logs: Sequence[OffsetRange] = ()
    last: Mapping[int, Record] = {}
    has_append_time: bool = False


class EarlierCopies(NamedTuple):
    """Compares the records that a copy selects with those that its target has. The methods raise Failure.

    changes_ids  whether a copied record can have other schema ids than its original
    rate         the limit in bytes per second; a sample has at most one second's worth
    """

    source: RangeSource
    target: RangeSource
    target_cluster: NamedCluster
    filter: RecordFilter
    changes_ids: bool
    rate: int | None

    def target_records(self, topic: str) -> TargetRecords:
        """The result is empty if the topic cannot be read."""
        with self.target_cluster.named_in_failures():
            try:
                logs = [log for log in self.target.resolve(self.target.partitions([topic])) if log.length]
                ends = self.target.resolve([log.topic_partition for log in logs], Bounds(last=1))
                last = dict[int, Record]()
                has_append_time = False
                for batch, record in _first_records(self.target, ends):
                    last[batch.partition] = record
                    has_append_time |= batch.head.has_append_time
                return TargetRecords(logs, last, has_append_time)
            except Corrupt:
                return TargetRecords()
            except BrokerError as error:
                if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
                    raise
                return TargetRecords()

    def harm(
        self, route: Route, ranges: Sequence[OffsetRange], present: TargetRecords, *, may_be_compacted: bool
    ) -> str | None:
        """Return what copying `ranges` would duplicate or overwrite; None if the samples show nothing."""
        is_selected = partial(self._is_selected, route.source)
        if self._has_any(self.source, ranges, route, present.last, is_selected):
            return render.copied_before(route)
        originals = list[Record]()
        first_originals = dict[int, Record]()
        oldest_ms = wall_clock_ms()
        for batch, records in self._outer_records(self.source, ranges):
            oldest_ms = min([oldest_ms, *(record.timestamp for record in records)])
            if selected := list(filter(is_selected, records)):
                first_originals.setdefault(batch.partition, selected[0])
                originals += map(self._content, selected)
        if self._has_any(self.source, ranges, route, self._first_since(present.logs, oldest_ms), is_selected):
            return render.has_copies(route)
        with self.target_cluster.named_in_failures():
            if self._has_any(self.target, present.logs, route, first_originals):
                return render.has_copies(route)
            if not originals or not (may_be_compacted or present.has_append_time):
                return None
            contents = {(record.key, record.value) for record in originals}
            last_ms = {record.key: record.timestamp for record in originals if record.key is not None}
            for batch, records in self._outer_records(self.target, present.logs):
                for record in map(self._content, records):
                    if batch.head.has_append_time and (record.key, record.value) in contents:
                        return render.has_copies(route)
                    if may_be_compacted and record.key in last_ms and record.timestamp >= last_ms[record.key]:
                        return render.has_newer_values(route)
        return None

    def _is_selected(self, topic: str, record: Record) -> bool:
        try:
            return self.filter.selects(record, topic)
        except UndecidedRecord:  # the filter may select it once the registry responds
            return True

    def _content(self, record: Record) -> Record:
        """Return what an original has in common with its copy."""
        return (schema_ids.without_ids(record) if self.changes_ids else record)._replace(offset=0)

    def _first_since(self, logs: Sequence[OffsetRange], time_ms: int) -> dict[int, Record]:
        """Return the first record at or after `time_ms` in each target partition, where an earlier copy would begin."""
        with self.target_cluster.named_in_failures():
            parts = _parts_since(self.target, dict.fromkeys(logs, time_ms))
            return {batch.partition: record for batch, record in _first_records(self.target, parts)}

    def _has_any(
        self,
        cluster: RangeSource,
        ranges: Sequence[OffsetRange],
        route: Route,
        records: Mapping[int, Record],
        is_selected: Callable[[Record], bool] = lambda record: True,
    ) -> bool:
        """Return whether `ranges` of one side have any of the other side's `records`, which are given by partition.

        Each is looked for in the partition with the same number, and a few of them in all partitions.
        """

        def matches(record: Record, other: Record) -> bool:
            return self._content(other) == self._content(record) and is_selected(other)

        few = [records[partition] for partition in sorted(records)[:PROBED_PARTITIONS]]
        searches = [{part: records[part.partition] for part in ranges if part.partition in records}]
        if route.by_key or route.moves_new_keys:
            searches += [dict.fromkeys(ranges, record) for record in few]
        return any(_has_record(cluster, ranges, record) for record in few) or any(
            _has_counterpart(cluster, search, matches) for search in searches
        )

    def _outer_records(
        self, cluster: RangeSource, ranges: Sequence[OffsetRange]
    ) -> Iterator[tuple[FetchedBatch, list[Record]]]:
        """Yield the first records of a few ranges, and then their last records."""
        ranges = ranges[:PROBED_PARTITIONS]
        ends = [part._replace(start=max(part.start, part.end - PROBED_RECORDS)) for part in ranges]
        for parts in (ranges, [end for end in ends if end not in ranges]):
            for batch in cluster.first_batches(parts, min(PROBED_BYTES, self.rate or PROBED_BYTES), PROBED_RECORDS):
                with suppress(Corrupt):
                    yield batch, batch.records()


def _has_record(cluster: RangeSource, ranges: Sequence[OffsetRange], record: Record) -> bool:
    """Return whether `ranges` contain a record equal to `record`, searching only the offsets near its timestamp."""
    if record.timestamp < 0:
        return False
    starts = first_offsets_since(cluster, dict.fromkeys(ranges, record.timestamp))
    ends = first_offsets_since(cluster, dict.fromkeys(ranges, record.timestamp + 1))
    near = []
    for part in ranges:
        if starts.get(part.topic_partition, -1) >= 0 and part.topic_partition in ends:
            start = max(starts[part.topic_partition], part.start)
            end = part.end if ends[part.topic_partition] < 0 else ends[part.topic_partition]
            near.append(part._replace(start=start, end=max(start, min(end, part.end, start + PROBED_OFFSETS))))
    reader = cluster.read(near)
    reader.skip_corrupt_batches()
    for batch in reader:
        with suppress(Corrupt):
            if any(candidate[1:] == record[1:] for candidate in batch.records()):
                return True
    return False


def _has_counterpart(
    cluster: RangeSource, records: Mapping[OffsetRange, Record], matches: Callable[[Record, Record], bool]
) -> bool:
    """Return whether any range has the original or the copy of its record, which `matches` recognizes.

    Unlike `_has_record`, this allows for timestamps that are out of order. The record is then at the end of a range
    that has not grown since, or some way after the first record that is as new.
    """
    ranges = _parts_since(cluster, {part: record.timestamp for part, record in records.items()})
    by_partition = {part.partition: record for part, record in records.items()}
    range_ends = [part._replace(start=max(part.start, part.end - PROBED_LAST_OFFSETS)) for part in ranges]
    longer_ranges = [part for part in ranges if part.length > PROBED_LAST_OFFSETS]
    for parts in filter(None, (range_ends, longer_ranges)):
        for batch in cluster.first_batches(parts, PROBED_BYTES, PROBED_OFFSETS):
            record = by_partition[batch.partition]
            if any(other.timestamp == record.timestamp and matches(record, other) for other in _similar(batch, record)):
                return True
    return False


def _similar(batch: FetchedBatch, record: Record) -> Sequence[Record]:
    """Decode a batch only if it has the bytes of `record`. A schema id before them may have changed."""
    field = max(record.key or b"", record.value or b"", key=len)
    payload = frame.body if (frame := prefix_frame(field)) else field
    try:
        return batch.records_at(lambda data: None if payload in data else ())
    except Corrupt:
        return ()


def _parts_since(cluster: RangeSource, times_ms: Mapping[OffsetRange, int]) -> list[OffsetRange]:
    """Return the part of each range from its time on, unless it is empty. A negative time selects the whole range."""
    starts = {part.topic_partition: part.start for part, time_ms in times_ms.items() if time_ms < 0}
    starts |= first_offsets_since(cluster, {part: time_ms for part, time_ms in times_ms.items() if time_ms >= 0})
    return [
        part._replace(start=max(start, part.start))
        for part in times_ms
        if 0 <= (start := starts.get(part.topic_partition, -1)) < part.end
    ]


def _first_records(cluster: RangeSource, ranges: Sequence[OffsetRange]) -> Iterator[tuple[FetchedBatch, Record]]:
    """Yield the first record of each range, with its batch."""
    for batch in cluster.first_batches(ranges, PROBED_BYTES, 1):
        with suppress(Corrupt):
            yield from ((batch, record) for record in batch.records()[:1])
