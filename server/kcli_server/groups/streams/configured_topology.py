"""ConfiguredTopology: a topology compared with the topics of the cluster.

It has the number of tasks, the internal topics that must be created, and what is wrong with existing topics. The
partition counts of external topics determine those of internal topics: a repartition topic has as many partitions as
the largest input of the subtopology that writes it, or as the topics that it is joined with; a changelog has one
partition for each task of its subtopology.

Source: KIP-1071 (Topology initialization, internal topics).
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.create_topics import CreatableTopic, CreatableTopicConfig
from kcli_server.groups import modern_group_records as records
from kcli_server.groups.streams.topology import input_topics

# A status message lists at most this many topics.
MAX_LISTED_TOPICS = 3
DEFAULT_REPLICATION_FACTOR = -1
# The keys are topic names.
PartitionCounts = dict[str, int]
# Returns the partition count of a topic, or None if there is no such topic.
PartitionCountOf = Callable[[str], int | None]


class StreamsGroupStatus(IntEnum):
    """The status codes in a StreamsGroupHeartbeat response."""

    STALE_TOPOLOGY = 0
    MISSING_SOURCE_TOPICS = 1
    INCORRECTLY_PARTITIONED_TOPICS = 2
    MISSING_INTERNAL_TOPICS = 3
    SHUTDOWN_APPLICATION = 4
    ASSIGNMENT_DELAYED = 5
    MISSING_CLIENT_TAGS = 6


class ConfiguredTopology(NamedTuple):
    """The result of checking a Kafka Streams topology against the topics that exist in the cluster.

    task_counts           the number of tasks of each subtopology; empty if they cannot be computed
    internal_topic_sizes  partition counts by topic name
    missing_topics        internal topics that are to be created
    problem               why no tasks can be assigned yet, or None if the topology is ready
    """

    task_counts: Mapping[str, int]
    internal_topic_sizes: Mapping[str, int]
    missing_topics: Sequence[CreatableTopic]
    problem: tuple[StreamsGroupStatus, str] | None

    @property
    def is_ready(self) -> bool:
        return self.problem is None


class _MismatchedTopics(Exception):
    """Existing topics do not fit the topology. The message is Kafka's."""


def configure(topology: records.TopologyValue, existing: PartitionCountOf) -> ConfiguredTopology:
    """Compute a Streams topology's task counts and internal topics from the topics that exist.

    Raises Rejected(STREAMS_INVALID_TOPOLOGY) if the topology is invalid regardless of which topics exist.
    """
    subtopologies = sorted(topology.subtopologies, key=lambda subtopology: subtopology.subtopology_id)
    sources = {name for subtopology in subtopologies for name in subtopology.source_topics}
    missing_sources = sorted(name for name in sources if existing(name) is None)
    if missing_sources:
        return _not_ready(
            StreamsGroupStatus.MISSING_SOURCE_TOPICS, f"Source topics {list_topics(missing_sources)} are missing."
        )
    try:
        sizes = _repartition_topic_sizes(subtopologies, existing)
        for subtopology in subtopologies:
            for group in subtopology.copartition_groups:
                _apply_copartitioning(subtopology, group, sizes, existing)
        task_counts = {
            subtopology.subtopology_id: _task_count(subtopology, sizes, existing) for subtopology in subtopologies
        }
        for subtopology in subtopologies:
            for topic in subtopology.state_changelog_topics:
                sizes[topic.name] = task_counts[subtopology.subtopology_id]
        missing_topics = _missing_internal_topics(subtopologies, sizes, existing)
    except _MismatchedTopics as e:
        return _not_ready(StreamsGroupStatus.INCORRECTLY_PARTITIONED_TOPICS, str(e))
    problem = None
    if missing_topics:
        names = list_topics([topic.name for topic in missing_topics])
        problem = (StreamsGroupStatus.MISSING_INTERNAL_TOPICS, f"Internal topics are missing: {names}")
    return ConfiguredTopology(task_counts, sizes, missing_topics, problem)


def _not_ready(status: StreamsGroupStatus, detail: str) -> ConfiguredTopology:
    return ConfiguredTopology({}, {}, (), (status, detail))


def list_topics(names: Collection[str]) -> str:
    listed = ", ".join(list(names)[:MAX_LISTED_TOPICS])
    more = len(names) - MAX_LISTED_TOPICS
    return f"{listed} and {more} additional topics" if more > 0 else listed


def _invalid_topology(message: str) -> Rejected:
    return Rejected(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)


def _repartition_topic_sizes(
    subtopologies: Sequence[records.Subtopology], existing: PartitionCountOf
) -> PartitionCounts:
    """Compute the partition counts of repartition topics: as set in the topology, or else derived from input topics.

    Raises Rejected(STREAMS_INVALID_TOPOLOGY).
    """
    repartition_topics = {
        topic.name: topic.partitions for subtopology in subtopologies for topic in subtopology.repartition_source_topics
    }
    sizes = {name: partitions for name, partitions in repartition_topics.items() if partitions}

    def input_size(name: str) -> int | None:
        return sizes.get(name) or (None if name in repartition_topics else existing(name))

    while True:
        previous_count = len(sizes)
        is_incomplete = False
        for subtopology in subtopologies:
            unsized_sinks = [name for name in subtopology.repartition_sink_topics if name not in sizes]
            input_sizes = [size for name in input_topics(subtopology) if (size := input_size(name))]
            if unsized_sinks and input_sizes:
                sizes |= dict.fromkeys(unsized_sinks, max(input_sizes))
            is_incomplete = is_incomplete or (bool(unsized_sinks) and not input_sizes)
        if not is_incomplete:
            break
        if len(sizes) == previous_count:
            raise _invalid_topology(
                "Failed to compute number of partitions for all repartition topics. There may be loops in the topology"
                " that cannot be resolved."
            )
    if repartition_topics.keys() - sizes.keys():
        raise _invalid_topology(
            "Failed to compute number of partitions for all repartition topics, because a repartition source topic is"
            " never used as a sink topic."
        )
    return sizes


def _apply_copartitioning(
    subtopology: records.Subtopology,
    group: records.CopartitionGroup,
    sizes: PartitionCounts,
    existing: PartitionCountOf,
) -> None:
    """Give a copartition group's repartition topics the same partition count as the group's other topics.

    Raises _MismatchedTopics; Rejected(STREAMS_INVALID_TOPOLOGY).
    """
    sources, repartition_topics = subtopology.source_topics, subtopology.repartition_source_topics
    has_sources = all(0 <= index < len(sources) for index in group.source_topics)
    has_repartition_topics = all(0 <= index < len(repartition_topics) for index in group.repartition_source_topics)
    if not (has_sources and has_repartition_topics):
        raise _invalid_topology(
            f"A copartition group of subtopology {subtopology.subtopology_id} names topics that it does not have."
        )
    own_topics = {topic.name: topic for topic in (repartition_topics[i] for i in group.repartition_source_topics)}
    external_names = {sources[index] for index in group.source_topics} - own_topics.keys()
    external_sizes = {name: existing(name) or 0 for name in external_names}
    fixed_sizes = {name: topic.partitions for name, topic in own_topics.items() if topic.partitions}
    required_sizes = external_sizes or fixed_sizes
    if len(set(required_sizes.values())) > 1:
        listed = ", ".join(f"{name}={required_sizes[name]}" for name in sorted(required_sizes))
        raise _MismatchedTopics(f"Following topics do not have the same number of partitions: [{{{listed}}}]")
    size = max((required_sizes or {name: sizes[name] for name in own_topics}).values(), default=0)
    for name in own_topics:
        if fixed_sizes.get(name, size) != size:
            raise _MismatchedTopics(
                f"Number of partitions [{fixed_sizes[name]}] of repartition topic [{name}] doesn't match number of"
                f" partitions [{size}] of the source topic."
            )
        sizes[name] = size


def _task_count(subtopology: records.Subtopology, sizes: PartitionCounts, existing: PartitionCountOf) -> int:
    """The number of a subtopology's tasks: the partitions of its largest input.

    Raises Rejected(STREAMS_INVALID_TOPOLOGY).
    """
    input_sizes = [existing(name) or sizes.get(name, 0) for name in input_topics(subtopology)]
    if not input_sizes:
        raise _invalid_topology(f"No source topics found for subtopology {subtopology.subtopology_id}")
    return max(input_sizes)


def _missing_internal_topics(
    subtopologies: Iterable[records.Subtopology], sizes: PartitionCounts, existing: PartitionCountOf
) -> list[CreatableTopic]:
    """The internal topics that have to be created.

    Raises _MismatchedTopics if an internal topic exists with a different number of partitions.
    """
    internal_topics = {
        topic.name: topic
        for subtopology in subtopologies
        for topic in (*subtopology.repartition_source_topics, *subtopology.state_changelog_topics)
    }
    missing = []
    for name, topic in sorted(internal_topics.items()):
        existing_size = existing(name)
        if existing_size is None:
            configs = [CreatableTopicConfig(pair.key, pair.value) for pair in topic.topic_configs]
            replication_factor = topic.replication_factor or DEFAULT_REPLICATION_FACTOR
            missing.append(CreatableTopic(name, sizes[name], replication_factor, configs=configs))
        elif existing_size != sizes[name]:
            raise _MismatchedTopics(
                f"Existing topic {name} has different number of partitions: expected {sizes[name]}, found"
                f" {existing_size}"
            )
    return missing
