"""The decisions of `kcli copy`: where records go, which ranges are left, and where an interrupted write continues."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from math import inf
from typing import NamedTuple

from kcli.client.model import INTERNAL_TOPICS, ConfigEntry, NewTopic, Topic, TopicPartition
from kcli.client.pipeline.client_configs import JAVA_PARTITIONER
from kcli.client.producer.partitioner import likely_hash
from kcli.errors import ConfigurationError
from kcli.records.ranges.offset_range import Bounds, OffsetRange

OVERRIDE = "DYNAMIC_TOPIC_CONFIG"
TIMESTAMPS = "message.timestamp."
TIMESTAMP_TYPE = "message.timestamp.type"
CREATE_TIME = "CreateTime"
APPEND_TIME = "LogAppendTime"
MIN_ISR = "min.insync.replicas"
KEPT_DEFAULTS = ("cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes")
AFTER_MAX = "message.timestamp.after.max.ms"
BEFORE_MAX = "message.timestamp.before.max.ms"
# Before Kafka 3.6, one config limited both directions.
DIFFERENCE_MAX = "message.timestamp.difference.max.ms"
NO_LIMIT = str((1 << 63) - 1)
DEFAULT_DELETE_RETENTION_MS = 86_400_000
# A daily run does not start at exactly the same time, and the cleaner needs two passes to remove a tombstone.
PAUSE_TOLERANCE = 1.1
# Configs that would change or reject copied timestamps, and those that refer to the source's brokers and storage.
NOT_COPIED = (
    TIMESTAMPS,
    "leader.replication.throttled.",
    "follower.replication.throttled.",
    "remote.",
    "local.retention.",
)


class Route(NamedTuple):
    """A source topic and its target topic.

    max_batch_bytes  the target's max.message.bytes, or None if unknown
    moves_new_keys   whether, with equal partition counts, a key with a new schema id goes to the partition of its hash
    """

    source: str
    target: str
    source_partitions: int
    target_partitions: int
    max_batch_bytes: int | None = None
    partitioner: str = JAVA_PARTITIONER
    moves_new_keys: bool = False

    @property
    def by_key(self) -> bool:
        """Whether records are repartitioned by key, because the source and target have different partition counts."""
        return self.source_partitions != self.target_partitions

    def ranges_among(self, ranges: Iterable[OffsetRange]) -> list[OffsetRange]:
        """Return the ranges of the source topic that are not empty."""
        return [part for part in ranges if part.topic == self.source and part.length]


class RangeEnds(NamedTuple):
    """The source partitions in which a record at or after `until_ms` has ended the range."""

    until_ms: int
    partitions: frozenset[TopicPartition]


class Comparison(NamedTuple):
    """The result of verifying a copy: `records` were read back from the target, and `different` did not match."""

    records: int = 0
    different: int = 0
    source_sum: int = 0
    target_sum: int = 0

    def plus(self, other: Comparison) -> Comparison:
        return Comparison(*(mine + theirs for mine, theirs in zip(self, other, strict=True)))


class Totals(NamedTuple):
    """The record and byte counts of a copy, summed over resumed runs. `maybe_twice` counts possible duplicates."""

    records: int = 0
    bytes: int = 0
    maybe_twice: int = 0
    comparison: Comparison = Comparison()


class LeftRecords(NamedTuple):
    """A range of source offsets that was not copied, because it is unreadable or the target rejected it."""

    offsets: OffsetRange
    reason: str


def merge_adjacent(left: Iterable[LeftRecords]) -> list[LeftRecords]:
    """Sort the ranges of uncopied records, and merge adjacent ranges that have the same reason."""
    ranges: list[LeftRecords] = []
    for offsets, reason in sorted(left):
        last = ranges[-1].offsets if ranges and ranges[-1].reason == reason else None
        if last and (last.topic_partition, last.end) == (offsets.topic_partition, offsets.start):
            ranges[-1] = LeftRecords(last._replace(end=offsets.end), reason)
        else:
            ranges.append(LeftRecords(offsets, reason))
    return ranges


def target_names(sources: Sequence[str], to_topic: str | None, to_prefix: str | None) -> dict[str, str]:
    """Return the target topic name for each source topic. Raises ConfigurationError: a target is an internal topic."""
    names = {source: (to_prefix or "") + source if to_topic is None else to_topic for source in sources}
    if internal := sorted(set(names.values()) & set(INTERNAL_TOPICS)):
        raise ConfigurationError(
            f"Only brokers write to {internal[0]}.", "Specify another target with --to-topic or --to-prefix."
        )
    return names


def reject_loops(sources: Mapping[str, Topic], targets: Mapping[str, Topic]) -> None:
    """Raise ConfigurationError if a topic would be copied onto itself. Call this when both clusters have the same id.

    Topic ids are compared, because separate clusters started from one container image can share a cluster id.
    """
    for name, target in targets.items():
        if name in sources and sources[name].id == target.id:
            advice = "Specify another topic with --to-topic or --to-prefix, or another cluster with --to-context."
            raise ConfigurationError(
                f"Topic {name} would be copied onto itself: it is both a source and a target.", advice
            )


def new_topic(
    name: str, source: Topic, config_values: Sequence[ConfigEntry], brokers: int, factor: int | None = None
) -> NewTopic:
    """Return a NewTopic modeled on `source`, with at most `brokers` replicas.

    `factor` is the source's replication factor, which differs from its replica count during a reassignment. The
    default replication factor applies if the source's replicas are unknown.
    """
    replicas = min(factor or len(source.partitions[0].replicas), brokers)
    configs = {
        config.name: config.value
        for config in config_values
        if config.source == OVERRIDE and config.value is not None and not config.name.startswith(NOT_COPIED)
    }
    if int(configs.get(MIN_ISR, 0)) > replicas > 0:
        configs[MIN_ISR] = str(replicas)
    return NewTopic(name, len(source.partitions), replicas or None, configs=configs)


def needed_overrides(source: Sequence[ConfigEntry], target: Mapping[str, str | None]) -> dict[str, str]:
    """Return the configs that a target topic needs so that copied records are accepted and kept unchanged.

    Without them, the target cluster's defaults could delete, reject or alter the records. `target` has those
    defaults, and is empty if the user may not describe them.
    """
    needed = {config.name: config.value for config in source if config.name in KEPT_DEFAULTS and config.value}
    if not target:
        return needed
    # Copies are older than their originals were when the source accepted them.
    needed |= {TIMESTAMP_TYPE: CREATE_TIME, BEFORE_MAX: NO_LIMIT, DIFFERENCE_MAX: NO_LIMIT}
    values = {config.name: config.value for config in source}
    future_ms = values.get(AFTER_MAX) or values.get(DIFFERENCE_MAX)
    if future_ms and int(future_ms) > int(target.get(AFTER_MAX) or NO_LIMIT):
        needed[AFTER_MAX] = future_ms
    return {name: value for name, value in needed.items() if target.get(name, value) != value}


def config_differences(
    source: Sequence[ConfigEntry], target: Mapping[str, str | None]
) -> dict[str, tuple[str, str | None]]:
    """Return the source's and the target's value of each config that differs. None is a default that is unknown."""
    return {
        config.name: (config.value, target.get(config.name))
        for config in sorted(source, key=lambda config: config.name)
        if config.value is not None
        and config.value != target.get(config.name)
        and (target.get(config.name) is not None or config.source == OVERRIDE)
    }


def timestamp_configs(source: Sequence[ConfigEntry], target: Mapping[str, str | None]) -> dict[str, str]:
    """Return the configs with which the target treats the timestamps of new records as the source does."""
    values = {config.name: config.value for config in source if config.name.startswith(TIMESTAMPS) and config.value}
    if TIMESTAMP_TYPE not in target:  # the user may not describe the target
        overrides = {config.name for config in source if config.source == OVERRIDE}
        return {name: value for name, value in values.items() if name in overrides or value == APPEND_TIME}
    if DIFFERENCE_MAX in values:
        values = dict.fromkeys((BEFORE_MAX, AFTER_MAX), values[DIFFERENCE_MAX]) | values
    return {name: value for name, value in values.items() if target.get(name, value) != value}


def age_limits(configs: Mapping[str, str | None]) -> dict[str, int]:
    """Return the configs by which a topic rejects old records, in milliseconds. The first one is in effect."""
    if configs.get(TIMESTAMP_TYPE) == APPEND_TIME:
        return {}
    limits = {name: configs.get(name) or NO_LIMIT for name in (BEFORE_MAX, DIFFERENCE_MAX)}
    return {name: int(limit) for name, limit in limits.items() if limit != NO_LIMIT}


def max_batch_bytes(configs: Mapping[str, str | None]) -> int | None:
    text = configs.get("max.message.bytes")
    return int(text) if text else None


def may_be_compacted(configs: Mapping[str, str | None]) -> bool:
    return "cleanup.policy" not in configs or "compact" in (configs["cleanup.policy"] or "")


def tombstones_may_have_expired(configs: Mapping[str, str | None], pause_ms: int) -> bool:
    """Return whether compaction can have removed a tombstone that was produced during a pause of this length."""
    retention_ms = int(configs.get("delete.retention.ms") or DEFAULT_DELETE_RETENTION_MS)
    return may_be_compacted(configs) and pause_ms > retention_ms * PAUSE_TOLERANCE


def retention_limit(configs: Mapping[str, str | None], name: str) -> float:
    """Return a topic's retention.ms or retention.bytes. It is infinite if it does not apply, or is unknown."""
    limit = int(configs.get(name) or -1)
    return limit if "delete" in (configs.get("cleanup.policy") or "") and limit >= 0 else inf


def keeps_fewer_bytes(route: Route, source_limit: float, target_limit: float) -> bool:
    return target_limit * route.target_partitions < source_limit * route.source_partitions


def exceeds_retention_bytes(route: Route, sizes: Collection[int], source_limit: float, target_limit: float) -> bool:
    """Return whether source partitions of these sizes overfill a target that keeps fewer bytes than the source."""
    capacity = target_limit * route.target_partitions
    is_overfilled = sum(sizes) > capacity if route.by_key else max(sizes, default=0) > target_limit
    return is_overfilled and keeps_fewer_bytes(route, source_limit, target_limit)


def keys_have_moved(keys: Mapping[int, Collection[bytes]], partitions: int, *, is_complete: bool) -> bool:
    """Return whether the first keys of a topic's partitions leave a doubt that each key is in only one of them.

    Among many keys, a sample hardly has the same one twice. But in a topic that has grown, no hash fits all keys.

    is_complete  whether the sample has all records
    """
    key_count = sum(map(len, keys.values()))
    if key_count > len({key for sample in keys.values() for key in sample}):
        return True
    # The ranges may end before the last partitions were added.
    counts = {partitions, max(keys, default=0) + 1}
    return not is_complete and all(likely_hash(keys, count)[1] < key_count for count in counts)


def remaining_ranges(
    chosen: Sequence[OffsetRange],
    bounds: Bounds,
    earlier: Mapping[TopicPartition, OffsetRange],
    *,
    is_complete: bool,
    begun: Collection[TopicPartition] = (),
    cut_off: Collection[TopicPartition] = (),
    ended: Collection[TopicPartition] = (),
) -> list[OffsetRange]:
    """Return the offset ranges still to copy, so that no offset is copied twice and a resumed copy has no gap.

    chosen   the ranges that the options select now; those of --since -1h and --last move with time
    earlier  the ranges that earlier runs of this command left uncopied
    begun    the partitions in which an earlier run has passed a --since that does not move
    cut_off  the partitions whose chosen range begins with the log, so that deleted records may have been selected
    ended    the partitions in which an earlier run has found the record at which --until ends
    """
    ranges = []
    for now in chosen:
        partition = now.topic_partition
        left = earlier.get(partition)
        if left is None:
            ranges.append(now)
        elif (not is_complete and bounds.last is not None) or partition in ended:
            ranges.append(left)
        else:
            skips_by_time = bounds.since_ms is not None and partition not in begun
            has_moving_start = is_complete and partition not in cut_off and (skips_by_time or bounds.last is not None)
            start = max(left.start, now.start) if has_moving_start else left.start
            # A partition that ended before --from-offset was left at its end.
            start = max(start, min(bounds.from_offset or 0, now.start))
            ranges.append(now._replace(start=start, end=max(start, now.end)))
    return ranges


def ended_earlier(ends: RangeEnds | None, until_ms: int | None) -> frozenset[TopicPartition]:
    """Return the partitions whose ranges cannot have grown. An --until such as -1h moves, and so opens them again."""
    return ends.partitions if ends and until_ms is not None and until_ms <= ends.until_ms else frozenset()


def records_to_skip(planned: int, available: int, arrived: int) -> tuple[int, int]:
    """Return how many records of an interrupted write to skip, and how many may still be written twice.

    planned    the number of records in the interrupted write
    available  how many the source has for that write now: fewer after compaction or retention
    arrived    how many of the planned records the target has
    """
    if arrived >= planned >= available:
        return available, 0
    if available > planned:  # a filter selects more, since it can decode more records
        return 0, arrived
    skipped = max(arrived - (planned - available), 0)
    return skipped, min(arrived, available) - skipped
