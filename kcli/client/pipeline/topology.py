"""What a client knows of the cluster: the nodes, and the leader of each partition."""

from collections.abc import Collection, Mapping
from typing import NamedTuple
from uuid import UUID

from kcli.client.connection import Address
from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseTopic

# Errors after which another broker, or a retry, may accept the batch. STALE_METADATA: the metadata is out of date.
STALE_METADATA = frozenset(
    {
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.LEADER_NOT_AVAILABLE,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.REPLICA_NOT_AVAILABLE,
        ErrorCode.KAFKA_STORAGE_ERROR,
        ErrorCode.FENCED_LEADER_EPOCH,
        ErrorCode.UNKNOWN_LEADER_EPOCH,
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.INCONSISTENT_TOPIC_ID,
    }
)
NO_LEADER = -1


class Topic(NamedTuple):
    """A topic with its name and id: the version of a request decides which of them it contains."""

    name: str
    id: UUID


class Leader(NamedTuple):
    node: int
    epoch: int


class TopicView(NamedTuple):
    topic: Topic
    error: int
    internal: bool
    leaders: Mapping[int, Leader]  # by partition; node NO_LEADER: it has none


class Topology:
    def __init__(self) -> None:
        self.nodes: Mapping[int, Address] = {}
        self.racks: Mapping[int, str | None] = {}  # by node
        self.topics: dict[str, TopicView] = {}
        self.version = 0  # grows whenever a leader may have changed

    def forget_nodes(self) -> None:
        self.nodes = {}
        self.version += 1

    def update(self, metadata: MetadataResponse, *, whole: bool) -> None:
        """Update the known brokers and topics from a Metadata response.

        If `whole` is true, the response lists all topics, so topics that it lacks are dropped.
        """
        self.racks = {broker.node_id: broker.rack for broker in metadata.brokers}
        self.nodes = {broker.node_id: (broker.host, broker.port) for broker in metadata.brokers}
        views = {topic.name: self._view(topic.name, topic) for topic in metadata.topics if topic.name is not None}
        self.topics = views if whole else self.topics | views
        self.version += 1

    def leader(self, topic: str, partition: int) -> Leader | None:
        """The leader of a partition; None if it is unknown or there is none."""
        view = self.topics.get(topic)
        leader = view.leaders.get(partition) if view else None
        return leader if leader and leader.node in self.nodes else None

    def _view(self, name: str, metadata: MetadataResponseTopic) -> TopicView:
        previous = self.topics.get(name)
        previous_leaders = previous.leaders if previous and previous.topic.id == metadata.topic_id else {}
        # A topic never loses partitions. Without topic ids, it may have been recreated with fewer.
        leaders = dict(previous_leaders) if metadata.topic_id != ZERO_UUID else {}
        for partition in metadata.partitions:
            leader = Leader(partition.leader_id, partition.leader_epoch)
            previous_leader = previous_leaders.get(partition.partition_index)
            # A broker with old metadata may still report the previous leader.
            leaders[partition.partition_index] = (
                previous_leader if previous_leader and previous_leader.epoch > leader.epoch >= 0 else leader
            )
        if metadata.error_code and previous and not metadata.partitions:
            leaders = dict(previous_leaders)
        return TopicView(Topic(name, metadata.topic_id), metadata.error_code, metadata.is_internal, leaders)


def leaderless_notice(partitions: Collection[TopicPartition]) -> str:
    verb = "has" if len(partitions) == 1 else "have"
    return f"{few_of([*map(str, sorted(partitions))])} {verb} no leader; waiting for one"
