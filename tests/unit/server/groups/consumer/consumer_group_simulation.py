"""Consumer groups in virtual time: members that behave like Kafka consumers, and topics that change."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.consumer_group_heartbeat import (
    ConsumerGroupHeartbeatRequest,
    ConsumerGroupHeartbeatResponse,
    TopicPartitions,
)
from kcli_protocol.re2_patterns import Regex
from kcli_server.groups.consumer.consumer_group import ConsumerGroup
from kcli_server.groups.consumer.consumer_group_heartbeat import HeartbeatCaller
from kcli_server.groups.consumer.consumer_group_member import partitions_by_topic
from kcli_server.groups.consumer.consumer_group_update import ResolveRegexes
from kcli_server.groups.group_configs import GroupConfig
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.model.coordination import Decision
from tests.unit.server.groups.classic_group_simulation import ClassicGroupSimulation


@dataclass
class Topic:
    topic_id: UUID
    partitions: dict[int, None]


def topic_id(name: str) -> UUID:
    return UUID(bytes=name.encode().rjust(16, b"\0"))


@dataclass
class Client:
    """A simulated consumer. `owned` has the partitions that it reads, and `assigned` those in its last assignment."""

    name: str
    epoch: int = 0
    owned: frozenset[TopicIdPartition] = frozenset()
    assigned: frozenset[TopicIdPartition] = frozenset()
    instance: str | None = None
    topics: Sequence[str] = ("t",)
    regex: str | None = None
    assignor: str | None = None


class ConsumerGroupSimulation(ClassicGroupSimulation):
    def __init__(self, config: GroupConfig | None = None, **topics: int) -> None:
        self.topics: dict[str, Topic] = {}
        for name, count in topics.items():
            self.topics[name] = Topic(topic_id(name), dict.fromkeys(range(count)))
        self.clients: dict[str, Client] = {}
        self.hidden_topics = set[str]()  # topics that clients may not describe
        super().__init__(config)

    def apply[R](self, decision: Decision[R]) -> R:
        response = super().apply(decision)
        for effect in decision.effects:
            if isinstance(effect, ResolveRegexes):
                matches = {
                    regex: frozenset(filter(effect.can_see_topic, Regex(regex).matching(self.topics)))
                    for regex in effect.regexes
                }
                self.apply(self.shard.on_regexes_resolved(effect.group_id, matches, effect.topic_changes, self.now))
        return response

    def create_shard(self) -> GroupCoordinatorShard:
        return GroupCoordinatorShard(self.configs, lambda: self.topics)

    @property
    def group(self) -> ConsumerGroup:
        group = self.shard.groups["g"]
        assert isinstance(group, ConsumerGroup)
        return group

    def set_partition_count(self, name: str, count: int) -> None:
        """Create a topic, add partitions to it, or delete it (0)."""
        self.topics.pop(name, None)
        if count:
            self.topics[name] = Topic(topic_id(name), dict.fromkeys(range(count)))
        self.apply(self.shard.on_topics_changed({name}, self.now))

    # requests

    def consumer_heartbeat(self, member_id: str, epoch: int, **fields: Any) -> ConsumerGroupHeartbeatResponse:
        request = ConsumerGroupHeartbeatRequest("g", member_id, epoch, **fields)
        return self.apply(
            self.shard.consumer_group_heartbeat(
                request, HeartbeatCaller("c", "/1.2.3.4", "made", lambda name: name not in self.hidden_topics), self.now
            )
        )

    def heartbeat_error(self, member_id: str, epoch: int, **fields: Any) -> ErrorCode:
        try:
            self.consumer_heartbeat(member_id, epoch, **fields)
        except Rejected as e:
            return e.code
        return ErrorCode.NONE

    # clients

    def add_client(self, name: str, **fields: Any) -> Client:
        client = self.clients[name] = Client(name, **fields)
        self.poll(client)
        return client

    def poll(self, client: Client, *, revoke: bool = True) -> None:
        """Send one heartbeat. With `revoke`, drop unassigned partitions at once; the next heartbeat reports that."""
        joining = client.epoch == 0
        request = {
            "instance_id": client.instance,
            "rebalance_timeout_ms": 60_000,
            "subscribed_topic_names": list(client.topics),
            "subscribed_topic_regex": client.regex,
            "server_assignor": client.assignor,
            "topic_partitions": []
            if joining
            else [TopicPartitions(*entry) for entry in partitions_by_topic(client.owned).items()],
        }
        if joining:
            client.owned = client.assigned = frozenset()
        response = self.consumer_heartbeat(client.name, client.epoch, **request)
        client.epoch = response.member_epoch
        if response.assignment is not None:
            topics = response.assignment.topic_partitions
            client.assigned = frozenset((topic.topic_id, index) for topic in topics for index in topic.partitions)
        if revoke:
            client.owned = client.assigned
        else:
            client.owned |= client.assigned

    def run_rounds(self, rounds: int = 6) -> None:
        for _ in range(rounds):
            for client in list(self.clients.values()):
                self.poll(client)
            self.advance_ms(1_000)

    def assignments(self) -> dict[str, list[str]]:
        """Return the partitions that each client reads, as strings such as `t0`."""
        return {
            name: [f"{id_.bytes.lstrip(bytes(1)).decode()}{index}" for id_, index in sorted(client.owned)]
            for name, client in sorted(self.clients.items())
        }


REMOVED = (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.GROUP_ID_NOT_FOUND)


def poll_or_reset(sim: ConsumerGroupSimulation, client: Client, *, revoke: bool = True) -> None:
    """Send one heartbeat. A member that was removed drops its partitions, and rejoins with its next heartbeat."""
    try:
        sim.poll(client, revoke=revoke)
    except Rejected as e:
        if e.code not in REMOVED:
            raise
        client.epoch, client.owned, client.assigned = 0, frozenset(), frozenset()
