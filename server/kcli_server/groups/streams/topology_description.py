"""The description of a topology: its processors, with their successors, their stores and the topics that they use.

A topology has only what the coordinator needs to assign tasks. Users see more in its description. Members send the
description when a heartbeat response requests it, if the broker stores descriptions. It is only in memory: after a
coordinator change, the next heartbeat response requests it again.

Source: StreamsGroupTopologyDescriptionManager and InMemoryTopologyDescriptionPlugin of Apache Kafka 4.4.0.
"""

from enum import IntEnum, StrEnum
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import streams_group_describe as describe_messages
from kcli_protocol.messages.streams_group_topology_description_update import (
    TopologyDescription,
    TopologyDescriptionNode,
)

IN_MEMORY_PLUGIN = "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"
# The backoff between two requests for the same description.
FIRST_PAUSE_MS = 30_000
LONGEST_PAUSE_MS = 3_600_000


class DescriptionStatus(IntEnum):
    """Whether a StreamsGroupDescribe response includes the group's topology description, and if not, why."""

    NOT_REQUESTED = 0
    NOT_STORED = 1
    ERROR = 2
    AVAILABLE = 3


class NodeType(IntEnum):
    SOURCE = 1
    PROCESSOR = 2
    SINK = 3


class DescriptionUse(StrEnum):
    """The metrics that count operations on streams topology descriptions.

    The value is Kafka's metric name; `words` is help text.
    """

    words: str

    def __new__(cls, name: str, words: str) -> DescriptionUse:
        use = str.__new__(cls, name)
        use._value_ = name
        use.words = words
        return use

    STORED = "set-success", "Topology descriptions of streams groups that members sent"
    READ = "get-success", "Topology descriptions of streams groups that were read"
    DELETED = "delete-success", "Topology descriptions of streams groups that were deleted"
    EXPIRED = "cleanup-eligible", "Topology descriptions of streams groups that expired with the group's last offset"


def pause_ms(requests: int) -> int:
    """Return the backoff before a topology description is requested again, after `requests` earlier requests."""
    return min(FIRST_PAUSE_MS << min(requests, 10), LONGEST_PAUSE_MS)


def check_description(description: TopologyDescription) -> None:
    """Check the types of the nodes in the description of a topology.

    Raises Rejected(INVALID_REQUEST), with Kafka's message.
    """
    nodes = [node for subtopology in description.subtopologies for node in subtopology.nodes]
    nodes += [node for store in description.global_stores for node in (store.source, store.processor)]
    unknown = next((node.node_type for node in nodes if node.node_type not in list(NodeType)), None)
    if unknown is not None:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"Unknown topology node type: {unknown}")
    for store in description.global_stores:
        if (store.source.node_type, store.processor.node_type) != (NodeType.SOURCE, NodeType.PROCESSOR):
            message = "Global store must be composed of a source and a processor node."
            raise Rejected(ErrorCode.INVALID_REQUEST, message)


def describe_description(description: TopologyDescription) -> describe_messages.TopologyDescription:
    """Convert a topology description to the message classes of the StreamsGroupDescribe response."""
    return describe_messages.TopologyDescription(
        [
            describe_messages.TopologyDescriptionSubtopology(
                subtopology.subtopology_id, list(map(_node, subtopology.nodes))
            )
            for subtopology in description.subtopologies
        ],
        [
            describe_messages.TopologyDescriptionGlobalStore(_node(store.source), _node(store.processor))
            for store in description.global_stores
        ],
    )


def _node(node: TopologyDescriptionNode) -> describe_messages.TopologyDescriptionNode:
    """Convert a topology node for a response. Like Kafka, omit duplicate names, and fields that its type lacks."""

    def names(values: Any, *, of: NodeType | None = None) -> list[str]:
        return list(dict.fromkeys(values)) if of in (None, node.node_type) else []

    return describe_messages.TopologyDescriptionNode(
        name=node.name,
        node_type=node.node_type,
        source_topics=names(node.source_topics, of=NodeType.SOURCE),
        sink_topic=node.sink_topic if node.node_type == NodeType.SINK else None,
        stores=names(node.stores, of=NodeType.PROCESSOR),
        successors=names(node.successors),
    )
