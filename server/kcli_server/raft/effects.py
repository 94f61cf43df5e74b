"""The effects that a step of RaftNode returns.

The shell executes the effects of a step in order, each completely, before the next step, or the node dies: the core
takes them for done. So a Persist or a Truncate is on disk before a later Send leaves. Only appends may be flushed
later: the core neither counts nor acknowledges what is not flushed, and waits for Flushed.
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
    """Write quorum-state, durably."""

    state: ElectionState


@value_class
class Promise:
    """Record that others are about to rely on this log up to `end`; after a restart it is LogView.promised.

    lowered  a leader lacks some of it, or a snapshot replaced it: durably, before the log is truncated. Otherwise it
             need not survive a power cut: an older promise says less, and nothing wrong
    """

    end: OffsetAndEpoch
    lowered: bool = False


@value_class
class Send:
    """Send once; then step with ResponseReceived or RequestFailed. The core resends by itself after a time-out."""

    peer: RaftPeer
    request: Request


@value_class
class Respond:
    """Answer the request that was received with this token.

    See FetchResponse and FetchSnapshotResponse for what to fill in.
    """

    token: Token
    response: Response


@value_class
class AppendControl:
    """Append these as one control batch of `epoch` at `base_offset`, the end of the log; flush; step with Flushed.

    The core already counts them as appended, so there is no Appended for them.
    """

    controls: tuple[Control, ...]
    base_offset: int
    epoch: RaftEpoch


@value_class
class AppendFetched:
    """Append a leader's batches as they are; flush; step with Flushed.

    The next Fetch says that they are on disk, so it is not sent before.
    """

    records: Buffer
    base_offset: int
    end_offset: int


@value_class
class Truncate:
    """Cut the log, durably, so that it ends at `end_offset`, exclusive. Never below the high watermark."""

    end_offset: int


@value_class
class StoreSnapshot:
    """Write `data` at `position` of the unfinished snapshot `id`; position 0 begins it anew."""

    id: OffsetAndEpoch
    position: int
    data: Buffer


@value_class
class LoadSnapshot:
    """The fetched snapshot is complete: read it in the background, and then step with SnapshotLoaded.

    Another StoreSnapshot means that it is no longer needed.
    """

    id: OffsetAndEpoch


@value_class
class InstallSnapshot:
    """Replace the log by the loaded snapshot: finish the file durably, truncate the log fully to start at its end.

    Then step with SnapshotInstalled, before any other event.
    """

    id: OffsetAndEpoch


@value_class
class HwAdvanced:
    """Records below `offset` are committed, and always will be: apply them."""

    offset: int


@value_class
class Lead:
    """This node leads `epoch`. It may decide once it has applied everything below `start_offset` and the first record
    of the epoch is committed: HwAdvanced beyond `start_offset`."""

    epoch: RaftEpoch
    start_offset: int


@value_class
class Follow:
    """This node does not lead, or no longer: `leader_id` does, or an unknown node.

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
