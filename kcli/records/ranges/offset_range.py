"""Value types for reading partitions: bounds, offset ranges, size estimates and progress. No I/O."""

from collections.abc import Iterable
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.text.units import count_of, format_size

END_OF_TIME_MS = (1 << 63) - 1  # no record is newer
LATE_MS = 60_000  # a record is late if it follows one that is newer by more than this


class Bounds(NamedTuple):
    """The limits on which records to read, applied to every partition. None means no limit.

    since_ms      begin at the first record of this time or later
    until_ms      end before the first record of this time or later
    last          only the last records within the other bounds, at most this many
    from_offset   begin at this offset at the earliest
    until_offset  end before this offset at the latest
    """

    since_ms: int | None = None
    until_ms: int | None = None
    last: int | None = None
    from_offset: int | None = None
    until_offset: int | None = None

    @property
    def has_time(self) -> bool:
        return self.since_ms is not None or self.until_ms is not None


EVERYTHING = Bounds()


class OffsetRange(NamedTuple):
    """The offsets of a partition from `start` up to `end` (exclusive)."""

    topic: str
    partition: int
    start: int
    end: int

    @property
    def topic_partition(self) -> TopicPartition:
        return TopicPartition(self.topic, self.partition)

    @property
    def length(self) -> int:
        """The number of offsets. There may be fewer records: after compaction, and with transactions."""
        return self.end - self.start

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition} from offset {self.start} to {self.end - 1}"


class Cut(NamedTuple):
    """The range that bounds select in a partition, and the `rest` of the log that only their --until leaves out."""

    offsets: OffsetRange
    rest: OffsetRange


class LateRecords(NamedTuple):
    """The records of a time range behind the cut of one partition.

    cut_offset      the offset of the record before which the range ends
    is_lower_bound  whether the end of the log has not been read
    is_majority     whether they outnumber the records that the range delivers
    """

    topic_partition: TopicPartition
    cut_offset: int
    records: int
    is_lower_bound: bool
    is_majority: bool

    def data(self) -> dict[str, object]:
        """Return the entry for the `lateRecords` of a command's JSON."""
        topic, partition = self.topic_partition
        return {"topic": topic, "partition": partition, "cutOffset": self.cut_offset, "records": self.records}


class Estimate(NamedTuple):
    """The estimated size of offset ranges.

    `bytes` is the compressed batch size. `is_exact` means every batch was counted.
    """

    records: int
    bytes: int
    is_exact: bool


class ReadProgress(NamedTuple):
    """The progress of a read.

    `bytes` is the size of the returned batches. While following, `offsets_read` exceeds `offsets`.
    """

    offsets_read: int
    offsets: int
    records: int
    bytes: int


def merged(ranges: Iterable[OffsetRange]) -> tuple[OffsetRange, ...]:
    """Sort ranges that do not overlap, join the adjacent ones, and drop the empty ones."""
    result = list[OffsetRange]()
    for part in sorted(ranges):
        if result and (result[-1].topic_partition, result[-1].end) == (part.topic_partition, part.start):
            result[-1] = result[-1]._replace(end=part.end)
        elif part.length:
            result.append(part)
    return tuple(result)


def total(estimates: Iterable[Estimate]) -> Estimate:
    parts = list(estimates)
    return Estimate(
        sum(part.records for part in parts), sum(part.bytes for part in parts), all(part.is_exact for part in parts)
    )


def describe_size(estimate: Estimate) -> str:
    """Format an estimate, such as "about 1200000 records, 1.5 GB"."""
    size = f"{count_of(estimate.records, 'record')}, {format_size(estimate.bytes)}"
    return size if estimate.is_exact else f"about {size}"


def extrapolate(sample: ReadProgress, length: int) -> Estimate:
    """Estimate the record count and bytes of a range of `length` offsets from a `sample` of it."""
    if sample.offsets_read >= length:
        return Estimate(sample.records, sample.bytes, is_exact=True)
    factor = length / sample.offsets_read
    return Estimate(round(sample.records * factor), round(sample.bytes * factor), is_exact=False)
