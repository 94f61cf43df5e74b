"""Share groups of the in-memory cluster (world.py): their Admin methods and script lines.

share g Stable              a share group, and its state
reader g m-1 orders:0,1     a group member, and its assignment (- for none)
begin g orders 0 12 3       the group's start offset in a partition (- for none yet), and its lag (- for unknown)
"""

from collections.abc import Collection, Mapping

from kcli.client.model import Broker, Topic, TopicPartition
from kcli.client.model.groups import EMPTY, SHARE_TYPE, Group, GroupListing, GroupMember, ShareStart
from kcli.errors import BrokerError
from tests.support.fake_admin.results import result_of_each

UNKNOWN_TOPIC, NON_EMPTY, NOT_FOUND = 3, 68, 69
EPOCH = 3


class SharesWorld:
    """The part of World for share groups. GroupsWorld has the groups and members."""

    topics: dict[str, Topic]
    groups: dict[str, GroupListing]
    members: dict[str, list[GroupMember]]

    def __init__(self) -> None:
        self.begins: dict[str, dict[TopicPartition, ShareStart | None]] = {}

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def describe_share_groups(self, groups: Collection[str]) -> Mapping[str, Group | BrokerError]:
        self._called("describe_share_groups")
        return {name: self._absent(name) or self._share_group(name) for name in groups}

    def list_share_group_offsets(
        self, groups: Collection[str]
    ) -> Mapping[str, Mapping[TopicPartition, ShareStart | BrokerError | None] | BrokerError]:
        self._called("list_share_group_offsets")
        return {name: self._absent(name) or dict(self.begins.get(name, {})) for name in groups}

    def alter_share_group_offsets(self, offsets):
        return result_of_each(offsets, lambda group: self._alter_share_group_offsets(group, offsets[group]))

    def _alter_share_group_offsets(
        self, group: str, offsets: Mapping[TopicPartition, int]
    ) -> Mapping[TopicPartition, BrokerError | None]:
        self._called("alter_share_group_offsets")
        if self.members.get(group):
            raise BrokerError(NON_EMPTY)
        self.groups.setdefault(group, GroupListing(group, SHARE_TYPE, "share", EMPTY))
        self.begins.setdefault(group, {}).update(
            {partition: ShareStart(at, 0, None) for partition, at in offsets.items()}
        )
        return dict.fromkeys(offsets)

    def delete_share_group_offsets(self, group: str, topics: Collection[str]) -> Mapping[str, BrokerError | None]:
        self._called("delete_share_group_offsets")
        rejected = self._absent(group) or (BrokerError(NON_EMPTY) if self.members.get(group) else None)
        if rejected:
            raise rejected
        starts = self.begins.get(group, {})
        self.begins[group] = {partition: start for partition, start in starts.items() if partition[0] not in topics}
        return {name: None if name in self.topics else BrokerError(UNKNOWN_TOPIC) for name in topics}

    def delete_groups(self, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
        raise NotImplementedError

    def delete_share_groups(self, groups: Collection[str]) -> Mapping[str, BrokerError | None]:
        return self.delete_groups(groups)

    def _share_group(self, name: str) -> Group:
        place = Broker(1, "host1", 9092)
        members = tuple(self.members.get(name, ()))
        return Group(name, SHARE_TYPE, self.groups[name].state, "simple", members, place, EPOCH, EPOCH)

    def _absent(self, name: str) -> BrokerError | None:
        if name not in self.groups:
            return BrokerError(NOT_FOUND, f"Group {name} not found.")
        other = self.groups[name].type != SHARE_TYPE
        return BrokerError(NOT_FOUND, f"Group {name} is not a share group.") if other else None


class SharesScript:
    """The part of Script for share groups: one method for each first word of a line."""

    world: SharesWorld

    def _share(self, name: str, state: str) -> None:
        self.world.groups[name] = GroupListing(name, SHARE_TYPE, "share", state)

    def _reader(self, group: str, name: str, assigned: str) -> None:
        topics = [] if assigned == "-" else [text.split(":") for text in assigned.split(";")]
        assignment = tuple(
            TopicPartition(topic, int(index)) for topic, indexes in topics for index in indexes.split(",")
        )
        member = GroupMember(name, None, f"app-{name}", "/127.0.0.1", assignment, EPOCH)
        self.world.members.setdefault(group, []).append(member)

    def _begin(self, group: str, topic: str, index: str, offset: str, lag: str = "-") -> None:
        start = None if offset == "-" else ShareStart(int(offset), 0, None if lag == "-" else int(lag))
        self.world.begins.setdefault(group, {})[TopicPartition(topic, int(index))] = start
