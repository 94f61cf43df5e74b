"""Maps each member's endpoint for interactive queries to the partitions that the member reads.

Source: KIP-1071; KIP-67 (interactive queries).
"""

from collections.abc import Iterable, Mapping

from kcli_protocol.messages.streams_group_heartbeat import Endpoint, EndpointToPartitions, TopicPartition
from kcli_server.groups.modern_group import Topic
from kcli_server.groups.modern_group_records import TopologyValue
from kcli_server.groups.streams.streams_group_member import StreamsGroupMember
from kcli_server.groups.streams.tasks import Role, by_subtopology
from kcli_server.groups.streams.topology import input_topics


def partitions_by_endpoint(
    members: Iterable[StreamsGroupMember], topology: TopologyValue | None, topics: Mapping[str, Topic]
) -> list[EndpointToPartitions]:
    """Return the active and standby partitions of each member that has an interactive query endpoint."""
    subtopologies = () if topology is None else topology.subtopologies
    inputs = {subtopology.subtopology_id: list(input_topics(subtopology)) for subtopology in subtopologies}

    def partitions(member: StreamsGroupMember, role: Role) -> list[TopicPartition]:
        return [
            TopicPartition(name, [index for index in indexes if index in topics[name].partitions])
            for subtopology_id, indexes in by_subtopology(member.assigned, role).items()
            for name in inputs.get(subtopology_id, ())
            if name in topics
        ]

    return [
        EndpointToPartitions(
            Endpoint(member.endpoint.host, member.endpoint.port),
            partitions(member, Role.ACTIVE),
            partitions(member, Role.STANDBY),
        )
        for member in members
        if member.endpoint is not None
    ]
