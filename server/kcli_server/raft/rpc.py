"""The requests and responses between the replicas of the metadata log, independent of protocol versions.

`request_messages` and `response_messages` in this package turn them into protocol messages and back. A request's
`epoch` is the sender's; a response's `epoch` and `leader_id` are what the responder knows, even if it rejects.
Source: KIP-595 (Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch), KIP-630 (FetchSnapshot), KIP-853 (voter changes,
endpoints), KIP-996 (pre-vote), KIP-1166 (the fetcher's high watermark).
"""

from typing import NamedTuple

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import DirectoryId, NodeId, RaftEpoch
from kcli_protocol.records.control import Control
from kcli_protocol.values import value_class
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, Voter

UNKNOWN_HW = (1 << 63) - 1
NO_EPOCH = RaftEpoch(-1)


class OffsetAndEpoch(NamedTuple):
    """A position in the log: an exclusive end offset and the epoch of the record before it.

    Also identifies a snapshot.
    """

    offset: int
    epoch: RaftEpoch


@value_class
class VoteRequest:
    """Requests the vote of `voter` in `epoch`.

    A pre-vote only checks whether it would grant its vote in the next epoch.
    """

    epoch: RaftEpoch
    candidate: ReplicaKey
    voter: ReplicaKey
    last: OffsetAndEpoch
    pre_vote: bool = False


@value_class
class VoteResponse:
    error: ErrorCode
    epoch: RaftEpoch
    leader_id: NodeId | None
    granted: bool
    leader: RaftPeer | None = None


@value_class
class BeginEpochRequest:
    """The leader of `epoch` announces itself. `voter` is None if an older sender did not specify the recipient."""

    epoch: RaftEpoch
    leader_id: NodeId
    voter: ReplicaKey | None
    endpoints: tuple[Endpoint, ...] = ()


@value_class
class BeginEpochResponse:
    error: ErrorCode
    epoch: RaftEpoch
    leader_id: NodeId | None
    leader: RaftPeer | None = None


@value_class
class EndEpochRequest:
    """The leader of `epoch` resigns, and lists its preferred successors, the most advanced log first."""

    epoch: RaftEpoch
    leader_id: NodeId
    successors: tuple[ReplicaKey, ...]
    endpoints: tuple[Endpoint, ...] = ()


@value_class
class EndEpochResponse:
    error: ErrorCode
    epoch: RaftEpoch
    leader_id: NodeId | None
    leader: RaftPeer | None = None


@value_class
class FetchRequest:
    """Requests the records from `offset` on. The fetcher's record before `offset` has `last_epoch`.

    high_watermark  the high watermark that the fetcher knows; UNKNOWN_HW if it is not reported
    max_wait_ms     how long the leader may wait if there is nothing to return
    """

    epoch: RaftEpoch
    replica: ReplicaKey
    offset: int
    last_epoch: RaftEpoch
    high_watermark: int = UNKNOWN_HW
    max_wait_ms: int = 0


class FetchedBatch(NamedTuple):
    """A fetched batch's offset range (end exclusive) and epoch, and its control records with their offsets."""

    base_offset: int
    end_offset: int
    epoch: RaftEpoch
    controls: tuple[tuple[int, Control], ...] = ()


@value_class
class FetchResponse:
    """The response to a Raft fetch. At most one of `diverging`, `snapshot` and `batches` is set.

    diverging   the follower's log differs from the leader's: the leader's last common epoch ends here
    snapshot    the leader's log starts after the fetch offset: fetch this snapshot first
    batches     the positions in `records`. The responding core leaves both empty, and the shell reads the records from
                `read_from`, inclusive, to `read_to`, exclusive; both -1: there is nothing to read
    """

    error: ErrorCode
    epoch: RaftEpoch
    leader_id: NodeId | None
    high_watermark: int = -1
    diverging: OffsetAndEpoch | None = None
    snapshot: OffsetAndEpoch | None = None
    batches: tuple[FetchedBatch, ...] = ()
    records: Buffer = b""
    read_from: int = -1
    read_to: int = -1
    log_start_offset: int = -1
    leader: RaftPeer | None = None


@value_class
class FetchSnapshotRequest:
    epoch: RaftEpoch
    replica: ReplicaKey
    snapshot: OffsetAndEpoch
    position: int


@value_class
class FetchSnapshotResponse:
    """A chunk of a snapshot: `data` is the part at `position` of a snapshot of `size` bytes.

    The Raft state machine leaves `size` and `data` unset. The I/O layer reads them from the snapshot file, or returns
    POSITION_OUT_OF_RANGE if the position is past the file's end.
    """

    error: ErrorCode
    epoch: RaftEpoch
    leader_id: NodeId | None
    snapshot: OffsetAndEpoch
    position: int = 0
    size: int = -1
    data: Buffer = b""
    leader: RaftPeer | None = None


@value_class
class AddVoterRequest:
    voter: Voter
    timeout_ms: int
    ack_when_committed: bool = True


@value_class
class RemoveVoterRequest:
    voter: ReplicaKey


@value_class
class UpdateVoterRequest:
    epoch: RaftEpoch
    voter: Voter


@value_class
class ChangeVotersResponse:
    """The response to AddVoterRequest, RemoveVoterRequest or UpdateVoterRequest."""

    error: ErrorCode
    message: str | None = None
    epoch: RaftEpoch = NO_EPOCH
    leader_id: NodeId | None = None
    leader: RaftPeer | None = None


@value_class
class SupportRequest:
    """Queries which kraft.version levels a node supports (ApiVersions on the wire), before it becomes a voter."""

    voter: ReplicaKey


@value_class
class SupportResponse:
    error: ErrorCode
    min_kraft_version: int = 0
    max_kraft_version: int = 0


class ReplicaProgress(NamedTuple):
    """A replica's replication progress, for DescribeQuorum. Times are monotonic, as `now_ms`, or None for never."""

    id: NodeId
    directory_id: DirectoryId
    log_end_offset: int
    last_fetch_ms: int | None
    last_caught_up_ms: int | None


Request = (
    VoteRequest
    | BeginEpochRequest
    | EndEpochRequest
    | FetchRequest
    | FetchSnapshotRequest
    | AddVoterRequest
    | RemoveVoterRequest
    | UpdateVoterRequest
    | SupportRequest
)
Response = (
    VoteResponse
    | BeginEpochResponse
    | EndEpochResponse
    | FetchResponse
    | FetchSnapshotResponse
    | ChangeVotersResponse
    | SupportResponse
)
