"""What a clone consists of, and what a run copies or leaves out.

Copied batches keep the leader epochs of the source. The local partition has a much higher one: clients require that it
is not lower, and so the log itself shows which records were written here.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple

from kcli.client.model import ZERO_ID, Setting, Topic, TopicPartition
from kcli.records.ranges.offset_range import Bounds, OffsetRange

READ_COMMITTED = "read_committed"
READ_UNCOMMITTED = "read_uncommitted"
EPOCH_STEP = 1_000_000  # local leader epochs begin at a multiple of it
PRODUCER_IDS_PER_MS = 1000
SIZE_MARGIN = 0.95  # of --max-size, for the error of the estimate

# The settings that decide which records a topic accepts and how it stores them. Those about replicas, segments, remote
# storage and throttles belong to the source's brokers.
COPIED_SETTINGS = (
    "cleanup.policy",
    "compression.type",
    "compression.gzip.level",
    "compression.lz4.level",
    "compression.zstd.level",
    "delete.retention.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
    "message.timestamp.before.max.ms",
    "message.timestamp.type",
    "min.cleanable.dirty.ratio",
)
FOREVER_MS = str((1 << 63) - 1)
NO_RETENTION = {"retention.ms": "-1", "retention.bytes": "-1"}
NO_COMPACTION = {"min.compaction.lag.ms": FOREVER_MS, "max.compaction.lag.ms": FOREVER_MS}


class Origin(NamedTuple):
    """The options that name the source: a context, or addresses, or a file with them."""

    context: str | None = None
    bootstrap: str | None = None
    config: str | None = None


class ClonedPartition(NamedTuple):
    """A partition of a clone.

    start  the first offset that was chosen; None until the partition has a leader at the source
    end    of the log after the last run; None if that did not finish
    """

    start: int | None = None
    end: int | None = None


class ClonedTopic(NamedTuple):
    """A topic of a clone.

    id                 the source's, unless that has no topic ids
    first_local_epoch  records from this leader epoch on were written here
    bounds             choose the starts of its partitions
    """

    id: str
    source_id: str
    first_local_epoch: int
    partitions: tuple[ClonedPartition, ...] = ()
    bounds: Bounds = Bounds()

    def partition(self, index: int) -> ClonedPartition:
        """One that was added at the source later is copied whole."""
        return self.partitions[index] if index < len(self.partitions) else ClonedPartition(0)


class Clone(NamedTuple):
    origin: Origin
    cluster_id: str | None
    isolation_level: str
    topics: Mapping[str, ClonedTopic] = {}
    groups: tuple[str, ...] = ()
    has_schemas: bool = False


class Request(NamedTuple):
    """The options of one run. Without topics and groups: those that the clone has."""

    origin: Origin | None = None
    topics: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    bounds: Bounds = Bounds()
    max_bytes: int | None = None
    rate: int | None = None
    isolation_level: str | None = None
    schemas: bool = False
    discard_local: bool = False
    yes: bool = False


class Conflict(Enum):
    """Why a topic or a partition is left as it is."""

    MISSING_AT_SOURCE = auto()
    RECREATED_AT_SOURCE = auto()
    OTHER_LOCAL_TOPIC = auto()
    SOURCE_EPOCH_TOO_HIGH = auto()
    NO_LEADER = auto()
    LOCAL_RECORDS = auto()
    TRUNCATED_AT_SOURCE = auto()


class CopiedPartition(NamedTuple):
    """The offsets of a local partition after a run, and what the run has added."""

    offsets: OffsetRange
    records: int
    bytes: int


class Outcome(NamedTuple):
    """What a run has cloned.

    deleted  the ranges that the source deleted before they were read
    groups   for each group, in how many partitions it has an offset
    """

    source: str
    partitions: Sequence[CopiedPartition]
    deleted: Sequence[OffsetRange]
    groups: Mapping[str, int]
    schemas: int | None
    failures: tuple[str, ...]


def local_settings(source: Iterable[Setting]) -> dict[str, str]:
    """The settings of a local topic. Nothing is deleted or compacted, so that the records stay as they were copied."""
    settings = {
        setting.name: setting.value
        for setting in source
        if setting.name in COPIED_SETTINGS and setting.value is not None and not setting.default
    }
    return settings | NO_RETENTION | (NO_COMPACTION if "compact" in settings.get("cleanup.policy", "") else {})


def first_local_epoch(source: Topic) -> int:
    """It leaves room for at least half a million elections at the source."""
    return (_highest_epoch(source) + EPOCH_STEP // 2) // EPOCH_STEP * EPOCH_STEP + EPOCH_STEP


def _highest_epoch(topic: Topic) -> int:
    return max(partition.leader_epoch for partition in topic.partitions)


def first_producer_id(now_ms: int) -> int:
    """A local producer must not get the id of a copied one, whose sequence numbers and epoch the log remembers.

    Clusters count their ids from 0, so none reaches the time in microseconds. Nor does an older clone.
    """
    return now_ms * PRODUCER_IDS_PER_MS


def topic_conflict(cloned: ClonedTopic, local_id: str, source: Topic | None) -> Conflict | None:
    """Why a topic that was cloned cannot be continued."""
    if local_id != cloned.id:
        return Conflict.OTHER_LOCAL_TOPIC
    if source is None:
        return Conflict.MISSING_AT_SOURCE
    has_other_id = ZERO_ID not in (source.id, cloned.source_id) and source.id != cloned.source_id
    if has_other_id or len(source.partitions) < len(cloned.partitions):
        return Conflict.RECREATED_AT_SOURCE
    return Conflict.SOURCE_EPOCH_TOO_HIGH if _highest_epoch(source) >= cloned.first_local_epoch else None


def first_local_offset(
    topic: ClonedTopic, partition: int, leader_epoch: int, epochs: Sequence[tuple[int, int]], end: int
) -> int | None:
    """The offset from which on a local log has records that were not copied; None if it has none.

    leader_epoch  of the local partition
    epochs, end   of its log
    """
    if leader_epoch < topic.first_local_epoch:  # the partition was added here
        return 0 if end else None
    offsets = [start for epoch, start in epochs if epoch >= topic.first_local_epoch]
    copied_end = topic.partition(partition).end
    if copied_end is not None and copied_end < end:  # also if the records were deleted since, with their epochs
        offsets.append(copied_end)
    return min(offsets, default=None)


def fit_ranges(ranges: Iterable[OffsetRange], share: float, newest: Iterable[TopicPartition]) -> list[OffsetRange]:
    """Shorten each range to a share of its offsets: its last ones for the partitions in `newest`, else its first."""
    from_end = set(newest)
    shortened = []
    for part in ranges:
        length = min(part.length, max(1, int(part.length * share * SIZE_MARGIN)))
        start = part.end - length if part.key in from_end else part.start
        shortened.append(part._replace(start=start, end=start + length))
    return shortened


def with_partitions(clone: Clone, changes: Mapping[TopicPartition, ClonedPartition]) -> Clone:
    """The clone with these partitions changed or added."""
    counts = {name: len(topic.partitions) for name, topic in clone.topics.items()}
    for name, index in changes:
        counts[name] = max(counts[name], index + 1)
    topics = {}
    for name, topic in clone.topics.items():
        partitions = (changes.get(TopicPartition(name, index), topic.partition(index)) for index in range(counts[name]))
        topics[name] = topic._replace(partitions=tuple(partitions))
    return clone._replace(topics=topics)
