"""The output of kafka-streams-groups.sh --describe --topology: the nodes of applications and their connections."""

from collections.abc import Collection, Iterable, Iterator, Sequence

from kcli.client.model.streams import (
    ERROR,
    NOT_STORED,
    PROCESSOR,
    SINK,
    SOURCE,
    StreamsGroup,
    TopologyDescription,
    TopologyNode,
)
from kcli.text.joining import join_lines


def topology(group: StreamsGroup) -> str:
    """The topology of one group, or Kafka's message that the brokers do not have it."""
    if group.description:
        return join_lines(("Topologies:", *_lines(group.description), ""))
    messages = {
        NOT_STORED: f"No topology description is stored for streams group '{group.id}'.",
        ERROR: f"The broker failed to fetch the topology description for streams group '{group.id}'. "
        "See the broker logs for details.",
    }
    unexpected = (
        f"No topology description is available for streams group '{group.id}' (status: {group.description_status})."
    )
    return f"\nError: {messages.get(group.description_status, unexpected)}\n"


def _lines(description: TopologyDescription) -> Iterator[str]:
    for part, nodes in description.subtopologies:
        yield f"   Sub-topology: {part}"
        yield from _node_lines(nodes)
    for number, nodes in enumerate(description.global_stores, len(description.subtopologies)):
        yield f"   Sub-topology: {number} for global store (will not generate tasks)"
        yield from _node_lines(nodes)


def _node_lines(nodes: Sequence[TopologyNode]) -> Iterator[str]:
    for node in nodes:
        if node.kind == SOURCE:
            details = f"topics: [{', '.join(node.topics)}]"
        elif node.kind == PROCESSOR:
            details = f"stores: [{', '.join(node.stores)}]"
        else:
            details = f"topic: {node.topics[0] if node.topics else 'null'}"
        yield f"    {node.kind.capitalize()}: {node.name} ({details})"
        if node.kind != SINK:
            yield f"      --> {_names(node.successors)}"
        if node.kind != SOURCE:
            yield f"      <-- {_names(_predecessors(node, nodes))}"
    yield ""


def _predecessors(node: TopologyNode, nodes: Iterable[TopologyNode]) -> list[str]:
    return sorted(candidate.name for candidate in nodes if node.name in candidate.successors)


def _names(names: Collection[str]) -> str:
    return ", ".join(names) or "none"


def topology_data(group: StreamsGroup) -> dict[str, object]:
    """Return a streams group's topology as data for --output json."""
    description = group.description
    return {
        "topologyStatus": group.description_status,
        "topology": description
        and {
            "subtopologies": [
                {"subtopology": part, "nodes": [_node_data(node, nodes) for node in nodes]}
                for part, nodes in description.subtopologies
            ],
            "globalStores": [[_node_data(node, nodes) for node in nodes] for nodes in description.global_stores],
        },
    }


def _node_data(node: TopologyNode, nodes: Iterable[TopologyNode]) -> dict[str, object]:
    return {
        "type": node.kind,
        "name": node.name,
        "topics": list(node.topics),
        "stores": list(node.stores),
        "successors": list(node.successors),
        "predecessors": _predecessors(node, nodes),
    }
