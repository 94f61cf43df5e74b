"""The roles of a replica, and the state of each. Source: KIP-595; KIP-996 (prospective, resigned)."""

from dataclasses import dataclass, field

from kcli_protocol.ids import NodeId
from kcli_server.raft.leader_state import LeaderState
from kcli_server.raft.voters import RaftPeer, ReplicaKey


@dataclass(slots=True)
class Ballot:
    """The state of an election: the votes for and against, and when to send the next Vote request to each voter."""

    granted: set[NodeId] = field(default_factory=set)
    rejected: set[NodeId] = field(default_factory=set)
    due_ms: dict[NodeId, int] = field(default_factory=dict)


@dataclass(slots=True)
class Unattached:
    """The role in which no leader is known.

    A voter stands for election at `deadline_ms`; for observers that is None.
    """

    deadline_ms: int | None


@dataclass(slots=True)
class Prospective:
    """The role that runs a pre-vote, to check that it would win before it disrupts the quorum with a higher epoch."""

    deadline_ms: int
    ballot: Ballot = field(default_factory=Ballot)


@dataclass(slots=True)
class Candidate:
    """The role that stands for election.

    If it has `lost`, because a majority rejected it, it waits until the deadline.
    """

    deadline_ms: int
    ballot: Ballot = field(default_factory=Ballot)
    lost: bool = False


@dataclass(slots=True)
class Follower:
    """The role that fetches from a leader. Once it has `fetched` in this role, the leader is known to be alive."""

    leader_id: NodeId
    leader: RaftPeer | None
    deadline_ms: int
    fetched: bool = False


@dataclass(slots=True)
class Leader:
    leader_state: LeaderState


@dataclass(slots=True)
class Resigned:
    """The role of this epoch's ex-leader, possibly after a restart.

    It sends EndQuorumEpoch, then enters the next epoch.
    """

    deadline_ms: int | None
    successors: tuple[ReplicaKey, ...] = ()
    due_ms: dict[NodeId, int] = field(default_factory=dict)


Role = Unattached | Prospective | Candidate | Follower | Leader | Resigned
