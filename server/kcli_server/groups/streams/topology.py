"""The topology of a streams application: its subtopologies, and the topics that they read, write, and store state in.

The first member sends it, and the group stores it as a record. A topic is external or internal: internal topics are
repartition topics between two subtopologies, and changelogs with a subtopology's state.
Source: KIP-1071.
"""

from collections.abc import Iterable, Iterator, Mapping

from kcli_protocol.messages import streams_group_describe as describe_messages
from kcli_protocol.messages import streams_group_heartbeat as heartbeat_messages
from kcli_server.groups import modern_group_records as records


def topology_from_request(topology: heartbeat_messages.Topology) -> records.TopologyValue:
    return records.TopologyValue(topology.epoch, tuple(map(_subtopology, topology.subtopologies)))


def _subtopology(subtopology: heartbeat_messages.Subtopology) -> records.Subtopology:
    groups = (
        records.CopartitionGroup(
            tuple(group.source_topics), tuple(group.source_topic_regex), tuple(group.repartition_source_topics)
        )
        for group in subtopology.copartition_groups
    )
    return records.Subtopology(
        subtopology_id=subtopology.subtopology_id,
        source_topics=tuple(subtopology.source_topics),
        source_topic_regex=tuple(subtopology.source_topic_regex),
        state_changelog_topics=tuple(map(_topic, subtopology.state_changelog_topics)),
        repartition_sink_topics=tuple(subtopology.repartition_sink_topics),
        repartition_source_topics=tuple(map(_topic, subtopology.repartition_source_topics)),
        copartition_groups=tuple(groups),
    )


def _topic(topic: heartbeat_messages.TopicInfo) -> records.TopicInfo:
    return records.TopicInfo(topic.name, topic.partitions, topic.replication_factor, pairs(topic.topic_configs))


def pairs(entries: Iterable[heartbeat_messages.KeyValue]) -> tuple[records.Pair, ...]:
    return tuple(records.Pair(entry.key, entry.value) for entry in entries)


def input_topics(subtopology: records.Subtopology) -> Iterator[str]:
    """Yield the topics that a subtopology reads. A task reads the same partition of each topic."""
    yield from subtopology.source_topics
    yield from (topic.name for topic in subtopology.repartition_source_topics)


def topics_in(topology: heartbeat_messages.Topology | describe_messages.Topology) -> Iterator[str]:
    """Yield the names of all topics in the topology of a request or response."""
    for subtopology in topology.subtopologies or ():
        yield from (*subtopology.source_topics, *subtopology.repartition_sink_topics)
        internal = (*subtopology.repartition_source_topics, *subtopology.state_changelog_topics)
        yield from (topic.name for topic in internal)


def required_topics(topology: records.TopologyValue) -> frozenset[str]:
    """The topics that must exist before the application can run."""
    subtopologies = topology.subtopologies
    inputs = (name for subtopology in subtopologies for name in input_topics(subtopology))
    changelogs = (topic.name for subtopology in subtopologies for topic in subtopology.state_changelog_topics)
    return frozenset((*inputs, *changelogs))


def subtopology_by_topic(topology: records.TopologyValue) -> dict[str, str]:
    """The id of the subtopology that reads each topic."""
    return {
        name: subtopology.subtopology_id for subtopology in topology.subtopologies for name in input_topics(subtopology)
    }


def describe_topology(
    topology: records.TopologyValue, internal_topic_sizes: Mapping[str, int]
) -> describe_messages.Topology:
    """Convert a stored topology for a StreamsGroupDescribe response.

    The known partition counts of internal topics are added.
    """

    def describe_topics(topics: Iterable[records.TopicInfo]) -> list[describe_messages.TopicInfo]:
        return [
            describe_messages.TopicInfo(
                topic.name,
                topic.partitions or internal_topic_sizes.get(topic.name, 0),
                topic.replication_factor,
                [describe_messages.KeyValue(pair.key, pair.value) for pair in topic.topic_configs],
            )
            for topic in sorted(topics, key=lambda topic: topic.name)
        ]

    return describe_messages.Topology(
        topology.epoch,
        [
            describe_messages.Subtopology(
                subtopology.subtopology_id,
                sorted(subtopology.source_topics),
                sorted(subtopology.repartition_sink_topics),
                describe_topics(subtopology.state_changelog_topics),
                describe_topics(subtopology.repartition_source_topics),
            )
            for subtopology in sorted(topology.subtopologies, key=lambda subtopology: subtopology.subtopology_id)
        ],
    )
