"""Elections and reassignments: plans, progress and history; and replicas on disk."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition

ANY = "any"
# The broker setting that lists the log directories which accept no new replicas (KIP-1066), and its value for all.
CORDONED_LOG_DIRS, ALL_LOG_DIRS = "cordoned.log.dirs", "*"
# The values of that setting, by broker.
Cordons = Mapping[int, tuple[str, ...]]
NO_CORDONS: Cordons = {}
ReplicaKey = tuple[str, int, int]


class LeaderChange(NamedTuple):
    """A partition whose leader an election would change. `leader` is None if it has no leader now."""

    topic: str
    partition: int
    leader: int | None
    elected: int


class SkippedElection(NamedTuple):
    """A partition for which an election would fail, and why."""

    topic: str
    partition: int
    why: str


class ElectionPreview(NamedTuple):
    """The effects of an election. Partitions that already have the right leader are in neither list."""

    turns: tuple[LeaderChange, ...]
    skipped: tuple[SkippedElection, ...]


class StoredReplica(NamedTuple):
    """A replica on a broker's disk.

    lag     how many offsets it is behind
    future  whether it is a copy that will replace the current replica
    """

    topic: str
    partition: int
    size: int
    lag: int
    future: bool


class LogDirectory(NamedTuple):
    """A log directory of a broker. `error_code` says why it is offline, or is 0. A size that is unknown is -1."""

    path: str
    error_code: int
    replicas: tuple[StoredReplica, ...]
    total_bytes: int = -1
    usable_bytes: int = -1
    is_cordoned: bool = False


class TargetReplicas(NamedTuple):
    """The planned replicas of a partition, and the log directory of each. For ANY, the broker chooses a directory."""

    topic: str
    partition: int
    replicas: tuple[int, ...]
    log_dirs: tuple[str, ...] = ()

    @property
    def key(self) -> TopicPartition:
        return self.topic, self.partition


class ReassignmentPlan(NamedTuple):
    """The content of a reassignment file. Only kcli's own files have `cluster_id`, and the old replicas as `former`."""

    targets: tuple[TargetReplicas, ...]
    cluster_id: str | None = None
    former: Mapping[TopicPartition, tuple[int, ...]] = {}
    # What the plan drains is cordoned before anything moves.
    cordons: Cordons = NO_CORDONS

    @property
    def directories(self) -> dict["ReplicaKey", str]:
        """The log directories that the plan requires, by replica."""
        return {
            (target.topic, target.partition, broker): path
            for target in self.targets
            for broker, path in zip(target.replicas, target.log_dirs, strict=False)
            if path != ANY
        }


class MoveStatus(NamedTuple):
    """The progress of a partition. `replicas` are the current replicas, or empty if they are unknown."""

    topic: str
    partition: int
    replicas: tuple[int, ...]
    target: tuple[int, ...]
    moving: bool

    @property
    def done(self) -> bool:
        return not self.moving and self.replicas == self.target


class DirectoryMoveStatus(NamedTuple):
    """The progress of a replica that moves to another log directory of its broker.

    known    whether the broker has answered
    current  its log directory; None: it is in none that is online
    future   the directory that it is moving to
    """

    topic: str
    partition: int
    broker: int
    target: str
    known: bool = True
    current: str | None = None
    future: str | None = None

    @property
    def moving(self) -> bool:
        return self.current is not None and self.future is not None

    @property
    def state(self) -> str:
        """One of: completed, in progress, elsewhere, cancelled, no directory, no answer."""
        if not self.known:
            return "no answer"
        if self.current is None:
            return "no directory"
        if self.future is not None:
            return "in progress" if self.future == self.target else "elsewhere"
        return "completed" if self.current == self.target else "cancelled"

    @property
    def settled(self) -> bool:
        """Whether the move has ended."""
        return self.state in ("completed", "cancelled")


class CopyProgress(NamedTuple):
    """How many bytes have been copied to new replicas, out of how many."""

    copied: int
    total: int
    replicas: int


class PlanProgress(NamedTuple):
    """The progress of a plan.

    total           the bytes that the new replicas must have, which grow while producers write
    rate            bytes that are copied per second; None: unknown
    seconds         remaining time; None: unknown
    falling_behind  whether some new replicas lack more and more
    """

    partitions: int
    of_partitions: int
    copied: int
    total: int
    rate: int | None
    seconds: int | None
    falling_behind: bool = False


class LeftoverThrottles(NamedTuple):
    """Brokers and topics on which a replication throttle is set."""

    brokers: tuple[int, ...]
    topics: tuple[str, ...]


class RecordedReassignment(NamedTuple):
    """An entry of `kcli reassign history`, with the old replicas for a rollback.

    began    start time (ISO 8601)
    action   execute, apply or rollback; None: from an older version
    undoes   the entry that a rollback reverts
    outcome  done, failed, stopped (also by --cancel) or interrupted; None: it is in progress, was killed, or no command
             waited for it
    """

    id: str
    cluster_id: str | None
    began: str
    plan: tuple[TargetReplicas, ...]
    former: tuple[TargetReplicas, ...]
    action: str | None = None
    undoes: str | None = None
    outcome: str | None = None
    # What the plan cordons, and the cordons that these brokers had before, if it has changed them.
    cordons: Cordons = NO_CORDONS
    former_cordons: Cordons = NO_CORDONS
    # Whether it is a step in the run of a manifest, which has an entry of its own.
    of_manifest: bool = False

    @property
    def when(self) -> str:
        return self.began

    @property
    def what(self) -> str | None:
        """The action, as other kinds of history name it: a rollback is an undo."""
        return "undo" if self.action == "rollback" else self.action
