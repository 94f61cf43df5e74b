"""Samples both sides of a copy that has no journal, for records that it would duplicate or overwrite."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kcli.client.pipeline.decoding import Corrupt, FetchedBatch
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
    """The partitions of a target that have records, and the last record of a few of them."""

    logs: Sequence[OffsetRange] = ()
    last: Sequence[tuple[int, Record]] = ()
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
                ends = self.target.resolve([log.topic_partition for log in logs[:PROBED_PARTITIONS]], Bounds(last=1))
                batches = list(self.target.read(ends))
                last = {batch.partition: record for batch in batches for record in batch.records()}
                return TargetRecords(logs, list(last.items()), any(batch.head.has_append_time for batch in batches))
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
        if any(self._has(self.source, ranges, route, *last, is_selected) for last in present.last):
            return render.copied_before(route)
        originals = list[Record]()
        first_originals = dict[int, Record]()
        for batch, records in self._outer_records(self.source, ranges):
            if selected := list(filter(is_selected, records)):
                first_originals.setdefault(batch.partition, selected[0])
                originals += map(self._content, selected)
        with self.target_cluster.named_in_failures():
            if any(self._has(self.target, present.logs, route, *first) for first in first_originals.items()):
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

    def _has(
        self,
        cluster: RangeSource,
        ranges: Sequence[OffsetRange],
        route: Route,
        partition: int,
        record: Record,
        is_selected: Callable[[Record], bool] = lambda record: True,
    ) -> bool:
        """Return whether `ranges` of one side have a record that is in `partition` on the other side."""
        content = self._content(record)
        likely = [part for part in ranges if route.by_key or route.moves_new_keys or part.partition == partition]
        return _has_record(cluster, ranges, record) or _has_counterpart(
            cluster, likely, record, lambda other: self._content(other) == content and is_selected(other)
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
    starts = first_offsets_since(cluster, ranges, record.timestamp)
    ends = first_offsets_since(cluster, ranges, record.timestamp + 1)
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
    cluster: RangeSource, ranges: Sequence[OffsetRange], record: Record, matches: Callable[[Record], bool]
) -> bool:
    """Return whether `ranges` have the original or the copy of `record`, which `matches` recognizes.

    Unlike `_has_record`, this allows for timestamps that are out of order. The record is then at the end of a range
    that has not grown since, or some way after the first record that is as new.
    """
    if record.timestamp >= 0:
        starts = first_offsets_since(cluster, ranges, record.timestamp)
        ranges = [
            part._replace(start=max(start, part.start))
            for part in ranges
            if 0 <= (start := starts.get(part.topic_partition, -1)) < part.end
        ]
    range_ends = [part._replace(start=max(part.start, part.end - PROBED_LAST_OFFSETS)) for part in ranges]
    longer_ranges = [part for part in ranges if part.length > PROBED_LAST_OFFSETS]
    # Only batches with these bytes are decoded. A schema id before them may have changed.
    field = max(record.key or b"", record.value or b"", key=len)
    payload = frame.body if (frame := prefix_frame(field)) else field
    for parts in filter(None, (range_ends, longer_ranges)):
        for batch in cluster.first_batches(parts, PROBED_BYTES, PROBED_OFFSETS):
            with suppress(Corrupt):
                records = batch.records_at(lambda data: None if payload in data else ())
                if any(other.timestamp == record.timestamp and matches(other) for other in records):
                    return True
    return False
