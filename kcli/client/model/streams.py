"""Groups of Kafka Streams (KIP-1071): the topology of the application, and the tasks of each member."""

from typing import NamedTuple

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.groups import CommittedOffset

SOURCE = "source"
PROCESSOR = "processor"
SINK = "sink"
# Whether the brokers returned a topology description, in the order of Kafka's status codes.
NOT_REQUESTED = "NOT_REQUESTED"
NOT_STORED = "NOT_STORED"
ERROR = "ERROR"
AVAILABLE = "AVAILABLE"
DESCRIPTION_STATUSES = (NOT_REQUESTED, NOT_STORED, ERROR, AVAILABLE)


class Subtopology(NamedTuple):
    """A part of a topology. Other applications write its `sources`; the other topics are internal."""

    id: str
    sources: tuple[str, ...]
    repartitions: tuple[str, ...]
    changelogs: tuple[str, ...]


class TopologyNode(NamedTuple):
    """A node of a topology.

    kind        SOURCE, PROCESSOR or SINK
    topics      the topics that a source reads, or a sink's topic (empty if it chooses a topic for each record)
    stores      the state stores of a processor
    successors  the names of the nodes to which it passes records
    """

    kind: str
    name: str
    topics: tuple[str, ...]
    stores: tuple[str, ...]
    successors: tuple[str, ...]


class TopologyDescription(NamedTuple):
    """The topology that a Streams application has reported to the brokers (KIP-1331).

    subtopologies  the id and the nodes of each subtopology
    global_stores  the source and processor of each global store; every instance reads the whole topic
    """

    subtopologies: tuple[tuple[str, tuple[TopologyNode, ...]], ...]
    global_stores: tuple[tuple[TopologyNode, TopologyNode], ...]


class StreamsTasks(NamedTuple):
    """The active, standby and warm-up tasks of a Streams member, each as (subtopology id, partition numbers)."""

    active: tuple[tuple[str, tuple[int, ...]], ...] = ()
    standby: tuple[tuple[str, tuple[int, ...]], ...] = ()
    warmup: tuple[tuple[str, tuple[int, ...]], ...] = ()


class StreamsMember(NamedTuple):
    """A member of a streams group, which is one stream thread.

    `classic` is true if the member uses the classic group protocol instead of KIP-1071.
    """

    id: str
    process: str
    client_id: str
    host: str
    epoch: int
    classic: bool
    tasks: StreamsTasks
    target: StreamsTasks


class StreamsGroup(NamedTuple):
    """A streams group with its members.

    topology_epoch      None: no member has sent the topology yet
    assignor            None: the broker is too old to report it
    description         None: it was not requested, or the brokers do not have it
    description_status  why `description` is None: one of DESCRIPTION_STATUSES
    """

    id: str
    state: str
    epoch: int
    target_epoch: int
    topology_epoch: int | None
    topology: tuple[Subtopology, ...]
    members: tuple[StreamsMember, ...]
    coordinator: Broker
    assignor: str | None = None
    description: TopologyDescription | None = None
    description_status: str = NOT_REQUESTED

    @property
    def sources(self) -> frozenset[str]:
        """The input topics, which other applications write."""
        return frozenset(topic for part in self.topology for topic in part.sources)

    @property
    def read(self) -> frozenset[str]:
        """The topics for which the group commits offsets: source and repartition topics."""
        return self.sources | {topic for part in self.topology for topic in part.repartitions}

    @property
    def internal(self) -> tuple[str, ...]:
        """The internal topics that the application has created: repartition and changelog topics."""
        own = {topic for part in self.topology for topic in (*part.repartitions, *part.changelogs)}
        return tuple(sorted(own - self.sources))

    def partitions(self, member: StreamsMember) -> tuple[TopicPartition, ...]:
        """The partitions that a member reads for its active tasks."""
        topics = {part.id: (*part.sources, *part.repartitions) for part in self.topology}
        partitions = {
            TopicPartition(topic, index)
            for part, indexes in member.tasks.active
            for topic in topics[part]
            for index in indexes
        }
        return tuple(sorted(partitions))


class StreamsProgress(NamedTuple):
    """A streams group's committed offset, end offset and lag in one partition.

    Without a committed offset, the lag counts all records.
    """

    topic: str
    partition: int
    committed: CommittedOffset | None
    end: int
    lag: int
