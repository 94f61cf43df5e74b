"""The topology of a streams application: its subtopologies, and the topics that they read, write, and store state in.

The first member sends it, and the group stores it as a record. A topic is external or internal: internal topics are
repartition topics between two subtopologies, and changelogs with the state of one.
Source: KIP-1071.
"""

from collections.abc import Iterable, Iterator, Mapping

from kcli_protocol.messages import streams_group_describe as describe_messages
from kcli_protocol.messages import streams_group_heartbeat as heartbeat_messages
from kcli_server.groups import modern_group_records as records


def topology_from_request(topology: heartbeat_messages.Topology) -> records.TopologyValue:
    return records.TopologyValue(topology.epoch, tuple(map(_subtopology, topology.subtopologies)))


def _subtopology(row: heartbeat_messages.Subtopology) -> records.Subtopology:
    groups = (
        records.CopartitionGroup(
            tuple(group.source_topics), tuple(group.source_topic_regex), tuple(group.repartition_source_topics)
        )
        for group in row.copartition_groups
    )
    return records.Subtopology(
        subtopology_id=row.subtopology_id,
        source_topics=tuple(row.source_topics),
        source_topic_regex=tuple(row.source_topic_regex),
        state_changelog_topics=tuple(map(_topic, row.state_changelog_topics)),
        repartition_sink_topics=tuple(row.repartition_sink_topics),
        repartition_source_topics=tuple(map(_topic, row.repartition_source_topics)),
        copartition_groups=tuple(groups),
    )


def _topic(row: heartbeat_messages.TopicInfo) -> records.TopicInfo:
    return records.TopicInfo(row.name, row.partitions, row.replication_factor, pairs(row.topic_configs))


def pairs(rows: Iterable[heartbeat_messages.KeyValue]) -> tuple[records.Pair, ...]:
    return tuple(records.Pair(row.key, row.value) for row in rows)


def input_topics(subtopology: records.Subtopology) -> Iterator[str]:
    """The topics that a subtopology reads. A task reads the same partition of each."""
    yield from subtopology.source_topics
    yield from (topic.name for topic in subtopology.repartition_source_topics)


def topics_in(topology: heartbeat_messages.Topology | describe_messages.Topology) -> Iterator[str]:
    """The names of all topics in a message."""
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
    """A topology as responses describe it, with the partition counts of those internal topics that are known."""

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
