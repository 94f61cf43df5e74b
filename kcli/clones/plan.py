"""What a clone consists of, and what a run copies or leaves out.

Copied batches keep the source's leader epochs. The local partition has a much higher leader epoch: clients require that
it is not lower, and the gap lets the log itself show which records were produced locally.
"""

from collections.abc import Iterable, Mapping, Sequence
from enum import Enum, auto
from typing import NamedTuple

from kcli.client.model import ZERO_ID, ConfigEntry, Topic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.records.ranges.offset_range import Bounds, LateRecords, OffsetRange

READ_COMMITTED = "read_committed"
READ_UNCOMMITTED = "read_uncommitted"
EPOCH_STEP = 1_000_000  # local leader epochs begin at a multiple of this
PRODUCER_IDS_PER_MS = 1000
SIZE_MARGIN = 0.95  # the fraction of --max-size to aim for, since sizes are estimates

# The configs that decide which records a topic accepts and how it stores them. Configs about replicas, segments, remote
# storage and throttles are specific to the source's brokers, and are not copied.
COPIED_CONFIGS = (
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
    """The options that specify the source cluster: a context, bootstrap servers, or a config file; and its route."""

    context: str | None = None
    bootstrap: str | None = None
    config: str | None = None
    proxy: str | None = None
    connect_to: tuple[str, ...] = ()


class ClonedPartition(NamedTuple):
    """A partition of a clone.

    start  the first offset selected for copying; None until the partition has a leader at the source
    end    the log end offset after the last run; None if that run did not finish
    """

    start: int | None = None
    end: int | None = None


class ClonedTopic(NamedTuple):
    """The saved state of a topic that was cloned from a source cluster into a local cluster.

    id                 the local topic id: the same as at the source, unless the source has no topic ids
    first_local_epoch  records with this or a higher leader epoch were produced locally
    bounds             the options, such as --since, that select each partition's first offset to copy
    """

    id: str
    source_id: str
    first_local_epoch: int
    partitions: tuple[ClonedPartition, ...] = ()
    bounds: Bounds = Bounds()

    def partition(self, index: int) -> ClonedPartition:
        """Return a partition's clone state. A partition that was added at the source later is copied from offset 0."""
        return self.partitions[index] if index < len(self.partitions) else ClonedPartition(0)


class Clone(NamedTuple):
    origin: Origin
    cluster_id: str | None
    isolation_level: str
    topics: Mapping[str, ClonedTopic] = {}
    groups: tuple[str, ...] = ()
    has_schemas: bool = False


class Request(NamedTuple):
    """The command line options for cloning a source cluster, or for updating an existing clone.

    If no topics and groups are specified, the topics and groups that were cloned earlier are updated.
    """

    origin: Origin | None = None
    topics: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    bounds: Bounds = Bounds()
    max_bytes: int | None = None
    rate: int | None = None
    isolation_level: str | None = None
    schemas: bool = False
    discard_local: bool = False
    counts_late_records: bool = True
    yes: bool = False


class Conflict(Enum):
    """The reason why a clone run does not copy a topic or partition."""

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
    """The result of copying from a source cluster into a local clone.

    deleted  the ranges that the source deleted before they were read
    groups   for each group, the number of partitions with a copied offset
    """

    source: str
    partitions: Sequence[CopiedPartition]
    deleted: Sequence[OffsetRange]
    groups: Mapping[str, int]
    schemas: int | None
    failures: tuple[str, ...]
    late: Sequence[LateRecords] = ()


def local_configs(source: Iterable[ConfigEntry]) -> dict[str, str]:
    """Return the configs for a topic's local copy, with retention and compaction off to keep its records intact."""
    configs = {
        config.name: config.value
        for config in source
        if config.name in COPIED_CONFIGS and config.value is not None and not config.default
    }
    return configs | NO_RETENTION | (NO_COMPACTION if "compact" in configs.get("cleanup.policy", "") else {})


def first_local_epoch(source: Topic) -> int:
    """Return the leader epoch at which records produced locally to a cloned topic begin.

    It is high enough to leave room for at least 500,000 more leader elections in the source cluster.
    """
    return (_highest_epoch(source) + EPOCH_STEP // 2) // EPOCH_STEP * EPOCH_STEP + EPOCH_STEP


def _highest_epoch(topic: Topic) -> int:
    return max(partition.leader_epoch for partition in topic.partitions)


def first_producer_id(now_ms: int) -> int:
    """Return the first producer id for local producers, which must not collide with the ids in copied batches.

    Clusters count their ids from 0, so none reaches the current time in microseconds, and neither does an older clone.
    """
    return now_ms * PRODUCER_IDS_PER_MS


def topic_conflict(cloned: ClonedTopic, local_id: str, source: Topic | None) -> Conflict | None:
    """Return why a previously cloned topic cannot be updated, or None if it can."""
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
    """Return the first offset in a local log that was produced locally rather than copied, or None if there is none.

    leader_epoch  the leader epoch of the local partition
    epochs, end   its log's (leader epoch, start offset) entries, and its log end offset
    """
    if leader_epoch < topic.first_local_epoch:  # the partition was added locally
        return 0 if end else None
    offsets = [start for epoch, start in epochs if epoch >= topic.first_local_epoch]
    copied_end = topic.partition(partition).end
    if copied_end is not None and copied_end < end:  # even if the records, and their epochs, have since been deleted
        offsets.append(copied_end)
    return min(offsets, default=None)


def fit_ranges(ranges: Iterable[OffsetRange], share: float, newest: Iterable[TopicPartition]) -> list[OffsetRange]:
    """Shrink each offset range to the fraction `share` of its length.

    Partitions in `newest` keep their newest offsets; all others keep their oldest.
    """
    from_end = set(newest)
    shortened = []
    for part in ranges:
        length = min(part.length, max(1, int(part.length * share * SIZE_MARGIN)))
        start = part.end - length if part.topic_partition in from_end else part.start
        shortened.append(part._replace(start=start, end=start + length))
    return shortened


def with_partitions(clone: Clone, changes: Mapping[TopicPartition, ClonedPartition]) -> Clone:
    """Return a copy of the clone's state in which the partitions in `changes` are replaced or added."""
    counts = {name: len(topic.partitions) for name, topic in clone.topics.items()}
    for name, index in changes:
        counts[name] = max(counts[name], index + 1)
    topics = {}
    for name, topic in clone.topics.items():
        partitions = (changes.get(TopicPartition(name, index), topic.partition(index)) for index in range(counts[name]))
        topics[name] = topic._replace(partitions=tuple(partitions))
    return clone._replace(topics=topics)


def cloned_offset(committed: CommittedOffset, log_end: int) -> CommittedOffset:
    """Drop the leader epoch of an offset beyond the clone's end: consumers would conclude that records were lost."""
    return committed.without_epoch() if committed.offset > log_end else committed
