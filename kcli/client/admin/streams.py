"""Admin calls about groups of Kafka Streams.

Listing them and committing their offsets work as for other groups. Source: KIP-1071.
"""

from collections.abc import Collection, Mapping
from typing import Any

from kcli.client.admin.groups import delete_groups_of_kind
from kcli.client.admin.response_values import error_of
from kcli.client.admin.routing import Routing, unknown_group
from kcli.client.model import Broker
from kcli.client.model.streams import (
    DESCRIPTION_STATUSES,
    PROCESSOR,
    SINK,
    SOURCE,
    StreamsGroup,
    StreamsMember,
    StreamsTasks,
    Subtopology,
    TopologyDescription,
    TopologyNode,
)
from kcli.errors import BrokerError, too_old_for_topologies

NODE_KINDS = {1: SOURCE, 2: PROCESSOR, 3: SINK}


def delete_streams_groups(kafka: Routing, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
    return delete_groups_of_kind(kafka, groups, describe_streams_groups)


def describe_streams_groups(
    kafka: Routing, groups: Collection[str], *, with_description: bool = False
) -> Mapping[str, StreamsGroup | BrokerError]:
    from kcli_protocol.messages.streams_group_describe import StreamsGroupDescribeRequest, StreamsGroupDescribeResponse

    def send(broker: int, group_ids: list[str]) -> dict[str, StreamsGroup | BrokerError]:
        if with_description and kafka.version_at(broker, "StreamsGroupDescribe") == 0:
            raise too_old_for_topologies()
        coordinator = Broker(broker, *kafka.address_of(broker))
        request = StreamsGroupDescribeRequest(group_ids, include_topology_description=with_description)
        response: StreamsGroupDescribeResponse = kafka.request_from(broker, request)
        return {group.group_id: error_of(group) or _group(group, coordinator) for group in response.groups}

    return kafka.query_coordinators(groups, send, unknown_group)


def _group(group: Any, coordinator: Broker) -> StreamsGroup:
    topology = group.topology
    return StreamsGroup(
        id=group.group_id,
        state=group.group_state,
        epoch=group.group_epoch,
        target_epoch=group.assignment_epoch,
        topology_epoch=topology.epoch if topology else None,
        topology=tuple(map(_subtopology, (topology.subtopologies or ()) if topology else ())),
        members=tuple(sorted(map(_member, group.members))),
        coordinator=coordinator,
        assignor=group.assignor_name,
        description=group.topology_description and _description(group.topology_description),
        description_status=DESCRIPTION_STATUSES[group.topology_description_status],
    )


def _description(description: Any) -> TopologyDescription:
    return TopologyDescription(
        tuple((part.subtopology_id, tuple(map(_node, part.nodes))) for part in description.subtopologies),
        tuple((_node(store.source), _node(store.processor)) for store in description.global_stores),
    )


def _node(node: Any) -> TopologyNode:
    kind = NODE_KINDS[node.node_type]
    topics = node.source_topics if kind == SOURCE else (node.sink_topic,) if node.sink_topic else ()
    return TopologyNode(kind, node.name, *(tuple(sorted(names)) for names in (topics, node.stores, node.successors)))


def _subtopology(part: Any) -> Subtopology:
    repartitions, changelogs = (
        tuple(topic.name for topic in topics)
        for topics in (part.repartition_source_topics, part.state_changelog_topics)
    )
    return Subtopology(part.subtopology_id, tuple(part.source_topics), repartitions, changelogs)


def _member(member: Any) -> StreamsMember:
    return StreamsMember(
        id=member.member_id,
        process=member.process_id,
        client_id=member.client_id,
        host=member.client_host,
        epoch=member.member_epoch,
        classic=member.is_classic,
        tasks=_tasks(member.assignment),
        target=_tasks(member.target_assignment),
    )


def _tasks(assignment: Any) -> StreamsTasks:
    return StreamsTasks(
        *(
            tuple((entry.subtopology_id, tuple(sorted(entry.partitions))) for entry in entries)
            for entries in (assignment.active_tasks, assignment.standby_tasks, assignment.warmup_tasks)
        )
    )
