"""The topics of a copy: inspecting source and target beforehand, and checking the targets afterwards."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.consumer.truncation import LogTruncated, OlderLeader
from kcli.client.model import ConfigEntry, ConfigResource, Topic, TopicPartition
from kcli.command_line import suggestions
from kcli.command_line.advice_lines import advice_line
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import inherited_retention, plan, render
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.errors import BrokerError
from kcli.records.ranges import key_hash
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST


class ClusterTopics(NamedTuple):
    """The requested topics that exist in a cluster, with their configs where the user may describe them.

    unread_brokers  for each target, the brokers with a replica whose retention is unknown
    """

    cluster_id: str | None
    topics: Mapping[str, Topic]
    configs: Mapping[str, Sequence[ConfigEntry]]
    unread_brokers: Mapping[str, Sequence[int]] = {}

    def config_values(self, topic: str) -> dict[str, str | None]:
        return {config.name: config.value for config in self.configs.get(topic, ())}


def describe(admin: Admin, names: Collection[str]) -> ClusterTopics:
    topics = {topic.name: topic for topic in admin.describe_topics(sorted(names))}
    results = admin.describe_configs([ConfigResource("topic", name) for name in topics]) if topics else {}
    configs = {resource.name: result for resource, result in results.items() if not isinstance(result, BrokerError)}
    return ClusterTopics(admin.cluster_id(), topics, configs)


def describe_sources(admin: Admin, names: Collection[str]) -> ClusterTopics:
    sources = describe(admin, names)
    return sources._replace(configs=inherited_retention.of_sources(admin, sources.topics, sources.configs))


def describe_targets(admin: Admin, names: Collection[str]) -> ClusterTopics:
    targets = describe(admin, names)
    configs, unread_brokers = inherited_retention.of_targets(admin, targets.topics, targets.configs)
    return targets._replace(configs=configs, unread_brokers=unread_brokers)


@contextmanager
def at_target(cluster: NamedCluster) -> Iterator[None]:
    """Attribute failures raised inside the `with` block to the target cluster in their messages."""
    with cluster.named_in_failures():
        try:
            yield
        except LogTruncated as truncation:
            truncation.advice = render.TARGET_TRUNCATED
            raise
        except OlderLeader as failure:
            failure.advice = render.AFTER_OLDER_LEADER
            raise


def check_copies(target: RangeSource, state: CopyState) -> list[OffsetRange]:
    """Return the offset ranges of copied records that the target topics have since deleted.

    Raises Failure if the target cluster or a topic was replaced, or a log was truncated.
    """
    target.check_identity({topic for topic, _ in state.written})
    target.check_positions(state.written)
    starts = target.offsets(dict.fromkeys(state.first_copies, EARLIEST))
    return [
        OffsetRange(*partition, first, min(starts[partition], state.written[partition].offset))
        for partition, first in sorted(state.first_copies.items())
        if starts[partition] > first
    ]


def target_warnings(route: Route, configs: Mapping[str, str | None]) -> list[str]:
    """Return warnings about how a target topic with these configs changes the copied records."""
    warnings = [render.by_key(route)] if route.by_key else []
    if configs.get(plan.TIMESTAMP_TYPE) == plan.APPEND_TIME:
        warnings.append(render.replaces_timestamps(route.target))
    return warnings


def readable_last_keys(cluster: RangeSource, topic: str, rate: int | None) -> key_hash.KeysByPartition:
    """Sample the last keys of a topic. There are none if the user may not read it. Raises Failure."""
    try:
        return key_hash.last_keys(cluster, topic, rate)
    except BrokerError as error:
        if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            raise
        return {}


def configs_command(cluster: NamedCluster, topic: str, configs: Mapping[str, object]) -> str:
    """Return the command with which the user can set these configs."""
    options = suggestions.without_implied(suggestions.printable_options(cluster.options))
    pairs = ",".join(f"{name}={value}" for name, value in configs.items())
    return advice_line(("configs", "alter", topic, "--add-config", pairs), options)


def older_parts(source: RangeSource, ranges: Sequence[OffsetRange], time_ms: int) -> list[OffsetRange]:
    """Return the parts of `ranges` before the first record at or after `time_ms`."""
    newer = first_offsets_since(source, dict.fromkeys(ranges, time_ms))
    return [
        part._replace(
            end=part.end
            if newer[part.topic_partition] < 0
            else min(max(newer[part.topic_partition], part.start), part.end)
        )
        for part in ranges
        if part.topic_partition in newer
    ]


def count_older(source: RangeSource, ranges: Sequence[OffsetRange], time_ms: int) -> int:
    """Return an upper bound on the number of records in `ranges` before the first record at or after `time_ms`."""
    older = older_parts(source, ranges, time_ms)
    # A range may begin with offsets that retention or compaction has emptied.
    reader = source.read(source.existing_parts(older))
    count = 0
    reader.skip_corrupt_batches()
    ends = {part.topic_partition: part.end for part in older}
    for batch in reader:
        if (partition := batch.topic_partition) in ends:
            count += batch.count + ends.pop(partition) - batch.end
            reader.drop(partition)
    return count


def first_offsets_since(source: RangeSource, times_ms: Mapping[OffsetRange, int]) -> dict[TopicPartition, int]:
    """Return the offset of the first record at or after each range's time in its partition; -1 if it has none.

    The result is empty if the lookup fails with CORRUPT_MESSAGE. The corrupt batch is dealt with when it is copied.
    """
    try:
        return source.offsets({part.topic_partition: time_ms for part, time_ms in times_ms.items()})
    except BrokerError as error:
        if error.code != ErrorCode.CORRUPT_MESSAGE:
            raise
        return {}
