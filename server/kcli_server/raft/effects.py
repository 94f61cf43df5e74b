"""The effects that a step of RaftNode returns.

The shell (the code that does the I/O) executes the effects of a step in order, each completely, before the next step,
or the node dies: the core assumes that they are done. So a Persist or a Truncate is on disk before a later Send leaves.
Only appends may be flushed later: the core neither counts nor acknowledges what is not flushed, and waits for Flushed.
"""

from kcli_protocol.buffers import Buffer
from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_protocol.records.control import Control
from kcli_protocol.values import value_class
from kcli_server.raft.election_state import ElectionState
from kcli_server.raft.events import Token
from kcli_server.raft.rpc import OffsetAndEpoch, Request, Response
from kcli_server.raft.voters import RaftPeer


@value_class
class Persist:
    """An instruction from the Raft state machine to write `state` durably to the quorum-state file."""

    state: ElectionState


@value_class
class Promise:
    """A Raft effect: save that this node has acknowledged its log up to `end`, to detect lost records after a restart.

    lowered  whether the saved offset decreases, because of a truncation or a snapshot. The value must then be durable
             before the log is truncated. An increase may be lost in a power failure, since the older value stays true
    """

    end: OffsetAndEpoch
    lowered: bool = False


@value_class
class Send:
    """A Raft effect: send a request to a peer once, and report the outcome as ResponseReceived or RequestFailed.

    RaftNode itself retries after a timeout.
    """

    peer: RaftPeer
    request: Request


@value_class
class Respond:
    """A Raft effect: send the response to the request that `token` identifies.

    For FetchResponse and FetchSnapshotResponse, the caller must first fill in the data; see these classes.
    """

    token: Token
    response: Response


@value_class
class AppendControl:
    """A Raft effect: append `controls` as one control batch, then flush and report Flushed.

    The batch goes at `base_offset`, the log end.

    No Appended event is needed, since RaftNode already counts these records as appended.
    """

    controls: tuple[Control, ...]
    base_offset: int
    epoch: RaftEpoch


@value_class
class AppendFetched:
    """A Raft effect: append the batches fetched from the leader unchanged, then flush and report Flushed.

    The next Fetch is sent only after the flush, because it acknowledges that the batches are on disk.
    """

    records: Buffer
    base_offset: int
    end_offset: int


@value_class
class Truncate:
    """Durably truncate the log so that it ends at `end_offset`, exclusive. Never below the high watermark."""

    end_offset: int


@value_class
class StoreSnapshot:
    """Write `data` at `position` of the unfinished snapshot `id`; position 0 restarts the snapshot."""

    id: OffsetAndEpoch
    position: int
    data: Buffer


@value_class
class LoadSnapshot:
    """A Raft effect: load the fully downloaded snapshot in the background, then report SnapshotLoaded.

    A later StoreSnapshot effect cancels the load.
    """

    id: OffsetAndEpoch


@value_class
class InstallSnapshot:
    """An instruction from the Raft state machine to replace the metadata log with a downloaded snapshot.

    Make the snapshot file durable, and truncate the log fully so that it starts at the snapshot's end. Then report
    SnapshotInstalled, before any other event.
    """

    id: OffsetAndEpoch


@value_class
class HwAdvanced:
    """Records below `offset` are committed, and always will be: apply them."""

    offset: int


@value_class
class Lead:
    """This node has become the leader of `epoch`.

    It may act as the controller once it has applied everything below `start_offset`, and the epoch's first record is
    committed (HwAdvanced beyond `start_offset`).
    """

    epoch: RaftEpoch
    start_offset: int


@value_class
class Follow:
    """This node is not, or no longer, the leader of `epoch`. `leader_id` is the leader, or None if it is unknown.

    Drop the uncommitted records.
    """

    leader_id: NodeId | None
    epoch: RaftEpoch


Effect = (
    Persist
    | Promise
    | Send
    | Respond
    | AppendControl
    | AppendFetched
    | Truncate
    | StoreSnapshot
    | LoadSnapshot
    | InstallSnapshot
    | HwAdvanced
    | Lead
    | Follow
)
