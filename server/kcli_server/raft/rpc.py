"""The requests and responses between the replicas of the metadata log, independent of protocol versions.

`request_messages` and `response_messages` in this package turn them into protocol messages and back. A request's
`epoch` is the sender's; a response's `epoch` and `leader_id` are what the answering node knows, also when it refuses.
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
    """A place in the log: an exclusive end offset and the epoch of the record before it. Also a snapshot's name."""

    offset: int
    epoch: RaftEpoch


@value_class
class VoteRequest:
    """Request the vote of `voter` in `epoch`; a pre-vote asks whether it would vote so in the next epoch."""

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
    """The leader of `epoch` announces itself. `voter` None: an older sender, which does not say whom it addresses."""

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
    """The leader of `epoch` resigns, and names its successors, the most advanced log first."""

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
    """Request what follows `offset`, after a record of `last_epoch`.

    high_watermark  what the fetcher knows; UNKNOWN_HW: it does not say
    max_wait_ms     how long the leader may wait if there is nothing to return
    """

    epoch: RaftEpoch
    replica: ReplicaKey
    offset: int
    last_epoch: RaftEpoch
    high_watermark: int = UNKNOWN_HW
    max_wait_ms: int = 0


class FetchedBatch(NamedTuple):
    """The place of one batch: base offset inclusive, end offset exclusive; the control records in it, by offset."""

    base_offset: int
    end_offset: int
    epoch: RaftEpoch
    controls: tuple[tuple[int, Control], ...] = ()


@value_class
class FetchResponse:
    """At most one of `diverging`, `snapshot`, `batches` is set.

    diverging   the follower's log differs from the leader's: the leader's last common epoch ends here
    snapshot    the leader's log starts behind the offset: fetch this snapshot first
    batches     the positions in `records`. The answering core leaves both empty, and the shell reads the records from
                `read_from` on, inclusive, up to `read_to`, exclusive; both -1: nothing is to be read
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
    """`data` is the part at `position` of a snapshot of `size` bytes.

    The answering core leaves size and data to the shell, which reads the file, and answers POSITION_OUT_OF_RANGE if the
    position is behind its end.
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
    """The response to the three requests above."""

    error: ErrorCode
    message: str | None = None
    epoch: RaftEpoch = NO_EPOCH
    leader_id: NodeId | None = None
    leader: RaftPeer | None = None


@value_class
class SupportRequest:
    """Ask which kraft.versions a node supports (ApiVersions on the wire), before it becomes a voter."""

    voter: ReplicaKey


@value_class
class SupportResponse:
    error: ErrorCode
    min_kraft_version: int = 0
    max_kraft_version: int = 0


class ReplicaProgress(NamedTuple):
    """How far a replica is, for DescribeQuorum. Times are monotonic, as `now_ms`, or None for never."""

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
