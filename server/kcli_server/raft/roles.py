"""The roles of a replica, and the state of each. Source: KIP-595; KIP-996 (prospective, resigned)."""

from dataclasses import dataclass, field

from kcli_protocol.ids import NodeId
from kcli_server.raft.leader_state import LeaderState
from kcli_server.raft.voters import RaftPeer, ReplicaKey


@dataclass(slots=True)
class Ballot:
    """An election: the votes for and against, and when to ask the other voters (again)."""

    granted: set[NodeId] = field(default_factory=set)
    refused: set[NodeId] = field(default_factory=set)
    due_ms: dict[NodeId, int] = field(default_factory=dict)


@dataclass(slots=True)
class Unattached:
    """No leader is known. A voter stands for election at `deadline_ms`, which is None for other nodes."""

    deadline_ms: int | None


@dataclass(slots=True)
class Prospective:
    """Asks whether it would win an election, before it disturbs the others with a higher epoch."""

    deadline_ms: int
    ballot: Ballot = field(default_factory=Ballot)


@dataclass(slots=True)
class Candidate:
    """Stands for election. If it has `lost`, because a majority refused, it waits until the deadline."""

    deadline_ms: int
    ballot: Ballot = field(default_factory=Ballot)
    lost: bool = False


@dataclass(slots=True)
class Follower:
    """Fetches from a leader. Once it has `fetched` in this role, the leader is known to be alive."""

    leader_id: NodeId
    leader: RaftPeer | None
    deadline_ms: int
    fetched: bool = False


@dataclass(slots=True)
class Leader:
    leader_state: LeaderState


@dataclass(slots=True)
class Resigned:
    """Led this epoch, perhaps before a restart; announces its end, then enters the next epoch."""

    deadline_ms: int | None
    successors: tuple[ReplicaKey, ...] = ()
    due_ms: dict[NodeId, int] = field(default_factory=dict)


Role = Unattached | Prospective | Candidate | Follower | Leader | Resigned
