"""The replicas of all partitions in a cluster, rules for their placement, and previews of moves."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.moves import LogDirectory

Replicas = tuple[int, ...]  # the preferred leader is the first
Moves = dict[TopicPartition, Replicas]


class Disk(NamedTuple):
    """The bytes that the log directories of a broker can hold in all, and how many of them are free."""

    capacity: int
    free: int


class ReplicaLayout(NamedTuple):
    """The replicas in a cluster, from which moves are planned.

    brokers     the live brokers, by id
    partitions  the replicas of each partition, including internal topics
    sizes       the size of one replica in bytes, if it is known
    isr         the in-sync replicas, if they are known
    rates       the bytes per second that are written to a partition, if that is known
    disks       the disks of the brokers that report them
    cordoned    the brokers that accept no new replicas
    """

    brokers: Mapping[int, Broker]
    partitions: Mapping[TopicPartition, Replicas]
    sizes: Mapping[TopicPartition, int] = {}
    isr: Mapping[TopicPartition, Replicas] = {}
    rates: Mapping[TopicPartition, int] = {}
    disks: Mapping[int, Disk] = {}
    cordoned: frozenset[int] = frozenset()

    def after(self, moves: Mapping[TopicPartition, Replicas]) -> "ReplicaLayout":
        """The layout after `moves`."""
        return self._replace(partitions={**self.partitions, **moves})


class ClusterLayout(NamedTuple):
    """The layout of a cluster, with the partitions that have no leader and the log directories of the live brokers."""

    cluster_id: str | None
    layout: ReplicaLayout
    leaderless: frozenset[TopicPartition]
    log_dirs: Mapping[int, tuple[LogDirectory, ...] | None]


class PlacementRule(NamedTuple):
    """A rule for the placement of some topics' partitions.

    topics   a regular expression that matches whole names
    brokers  the allowed brokers; None: all live ones
    racks    the allowed racks; None: all
    factor   the replication factor; None: no change
    leaders  the preferred leaders, in order of preference; empty: any
    """

    topics: str
    brokers: tuple[int, ...] | None = None
    racks: tuple[str, ...] | None = None
    factor: int | None = None
    leaders: tuple[int, ...] = ()


class Placement(NamedTuple):
    """Where the replicas of one partition have to be.

    brokers  those that may hold a replica
    factor   the number of replicas
    leaders  the brokers that should lead the partition, the best first; empty: any
    """

    brokers: frozenset[int]
    factor: int
    leaders: tuple[int, ...] = ()


class ReplicaMove(NamedTuple):
    """A planned change of a partition's replicas.

    size      the bytes of one replica, or None if that is unknown
    log_dirs  the new log directory on each broker that keeps its replica, but moves it
    """

    key: TopicPartition
    before: Replicas
    after: Replicas
    size: int | None
    log_dirs: Mapping[int, str] = {}

    @property
    def new_replicas(self) -> int:
        return len({*self.after} - {*self.before})

    @property
    def copies(self) -> int:
        """How many times the partition has to be copied."""
        return len(({*self.after} - {*self.before}) | self.log_dirs.keys())


class BrokerLoad(NamedTuple):
    """The number and total size of a broker's replicas, and the number of leaders among them."""

    replicas: int = 0
    leaders: int = 0
    size: int = 0


class BrokerChange(NamedTuple):
    """A broker's load before and after the moves. `free` is the bytes left on its disks then, or None if unknown."""

    broker: int
    rack: str | None
    before: BrokerLoad
    after: BrokerLoad
    incoming: int
    free: int | None


class MovePreview(NamedTuple):
    """The effects of a plan. `seconds` is the time that the busiest broker needs, or None without a throttle."""

    brokers: tuple[BrokerChange, ...]
    partitions: int
    replicas: int
    size: int
    seconds: int | None
    warnings: tuple[str, ...]
