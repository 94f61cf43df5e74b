"""Streams groups of the in-memory cluster (world.py): their Admin methods and script lines.

streams g Stable                            a streams group, and its state
part g 0 words - -                          a subtopology: source, repartition, changelog topics (- for none)
thread g m-1 0:0,1;1:0                      a member of it, and its active tasks
node g 0 source src words - p1,p2           a node of its topology: kind, name, topics, stores, successors (- for none)
node g global source src words - p1         a node of a global store: first its source, then its processor
without topologies                          the brokers keep no descriptions of topologies
"""

from collections.abc import Collection, Mapping

from kcli.client.model import Broker
from kcli.client.model.groups import STREAMS_TYPE, GroupListing, GroupMember
from kcli.client.model.streams import (
    AVAILABLE,
    NOT_STORED,
    StreamsGroup,
    StreamsMember,
    StreamsTasks,
    Subtopology,
    TopologyDescription,
    TopologyNode,
)
from kcli.errors import BrokerError, too_old_for_topologies

NOT_FOUND = 69
EPOCH = 4


class StreamsWorld:
    """The part of World for streams groups. GroupsWorld has the groups."""

    groups: dict[str, GroupListing]
    members: dict[str, list[GroupMember]]

    def __init__(self) -> None:
        self.topologies: dict[str, list[Subtopology]] = {}
        self.threads: dict[str, list[StreamsMember]] = {}
        self.nodes: dict[str, dict[str, list[TopologyNode]]] = {}
        self.keeps_topologies = True

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def describe_streams_groups(
        self, groups: Collection[str], *, with_description: bool = False
    ) -> Mapping[str, StreamsGroup | BrokerError]:
        self._called("describe_streams_groups")
        if with_description and not self.keeps_topologies:
            raise too_old_for_topologies()
        described = {name: self._streams_group(name) for name in groups}
        if not with_description:
            return described
        return {
            name: group if isinstance(group, BrokerError) else self._with_description(group)
            for name, group in described.items()
        }

    def _with_description(self, group: StreamsGroup) -> StreamsGroup:
        nodes = self.nodes.get(group.id)
        if nodes is None:
            return group._replace(description_status=NOT_STORED)
        stores = nodes.get("global", [])
        description = TopologyDescription(
            tuple((part, tuple(part_nodes)) for part, part_nodes in nodes.items() if part != "global"),
            tuple(zip(stores[::2], stores[1::2], strict=True)),
        )
        return group._replace(description=description, description_status=AVAILABLE)

    def delete_groups(self, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
        raise NotImplementedError

    def delete_streams_groups(self, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
        return self.delete_groups(groups)

    def _streams_group(self, name: str) -> StreamsGroup | BrokerError:
        if name not in self.groups:
            return BrokerError(NOT_FOUND, f"Group {name} not found.")
        if self.groups[name].type != STREAMS_TYPE:
            return BrokerError(NOT_FOUND, f"Group {name} is not a streams group.")
        parts, threads = tuple(self.topologies.get(name, ())), tuple(self.threads.get(name, ()))
        place, assignor = Broker(1, "host1", 9092), "sticky" if self.keeps_topologies else None
        return StreamsGroup(name, self.groups[name].state, EPOCH, EPOCH, 0, parts, threads, place, assignor)


class StreamsScript:
    """The part of Script for streams groups: one method for each first word of a line."""

    world: StreamsWorld

    def _streams(self, name: str, state: str) -> None:
        self.world.groups[name] = GroupListing(name, STREAMS_TYPE, "streams", state)

    def _part(self, group: str, name: str, *topics: str) -> None:
        topic_lists = [() if text == "-" else tuple(text.split(",")) for text in topics]
        self.world.topologies.setdefault(group, []).append(Subtopology(name, *topic_lists))

    def _without(self, _: str) -> None:
        self.world.keeps_topologies = False

    def _node(self, group: str, part: str, kind: str, name: str, *names: str) -> None:
        topics, stores, successors = (() if text == "-" else tuple(text.split(",")) for text in names)
        node = TopologyNode(kind, name, topics, stores, successors)
        self.world.nodes.setdefault(group, {}).setdefault(part, []).append(node)

    def _thread(self, group: str, name: str, tasks: str) -> None:
        active = tuple(
            (part, tuple(map(int, indexes.split(","))))
            for part, indexes in (text.split(":") for text in tasks.split(";"))
        )
        current_tasks = StreamsTasks(active)
        member = StreamsMember(
            name, f"process-{name}", f"app-{name}", "/127.0.0.1", EPOCH, False, current_tasks, current_tasks
        )
        self.world.threads.setdefault(group, []).append(member)
        self.world.members.setdefault(group, []).append(GroupMember(name, None, member.client_id, member.host, ()))
