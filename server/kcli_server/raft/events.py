"""The events that a step of RaftNode processes."""

from collections.abc import Hashable

from kcli_protocol.values import value_class
from kcli_server.raft.rpc import OffsetAndEpoch, Request, Response
from kcli_server.raft.voters import RaftPeer, VoterSet

Token = Hashable  # the shell's key of a request that waits for its response


@value_class
class Started:
    """The first event of a RaftNode. The only voter of a quorum becomes leader at once."""


@value_class
class Ticked:
    """A Raft timer event. It must be delivered at `next_deadline_ms`, and is harmless at any other time."""


@value_class
class RequestReceived:
    """A request was received. Its response leaves as Respond(token, ...), in this step or in a later one."""

    token: Token
    request: Request


@value_class
class ResponseReceived:
    """A peer responded to a Send. The request is included, so that late responses can be recognized."""

    peer: RaftPeer
    request: Request
    response: Response


@value_class
class RequestFailed:
    """A Send failed: no connection, a timeout, or a response that could not be read.

    rejected  the connection was refused: the peer's process has ended, and is not just slow
    """

    peer: RaftPeer
    request: Request
    rejected: bool = False


@value_class
class Appended:
    """A Raft event: the leader has appended records of the current epoch, and the log now ends at `end_offset`."""

    end_offset: int


@value_class
class Flushed:
    """A Raft event: the metadata log has been flushed to disk up to `end_offset` (exclusive).

    Only flushed records count toward the majority.
    """

    end_offset: int


@value_class
class SnapshotTaken:
    """This node finished writing a local snapshot. `id.offset` is at most the high watermark."""

    id: OffsetAndEpoch


@value_class
class SnapshotLoaded:
    """A Raft event: a snapshot downloaded from the leader has been parsed, and is ready to be installed."""

    id: OffsetAndEpoch


@value_class
class SnapshotInstalled:
    """InstallSnapshot is done.

    `kraft_version` and `voters` come from the snapshot's control records; there are voters only at kraft.version 1.
    """

    id: OffsetAndEpoch
    kraft_version: int = 0
    voters: VoterSet | None = None


@value_class
class LogStartMoved:
    """A Raft event: the metadata log's records and snapshots before `offset` were deleted.

    A remaining snapshot ends at or after `offset`.
    """

    offset: int


@value_class
class Upgrade:
    """A Raft event that raises kraft.version to `version`, so that the voter set is stored in the log.

    Send it only if `RaftNode.upgrade_rejection` has just returned None. The upgrade is committed once the log's last
    offset is.
    """

    version: int


@value_class
class Resign:
    """A Raft event that makes a leader step down, because the node failed to write or apply records."""


@value_class
class Stopping:
    """The node is shutting down: a leader resigns and lists its successors. All further requests are rejected."""


Event = (
    Started
    | Ticked
    | RequestReceived
    | ResponseReceived
    | RequestFailed
    | Appended
    | Flushed
    | SnapshotTaken
    | SnapshotLoaded
    | SnapshotInstalled
    | LogStartMoved
    | Upgrade
    | Resign
    | Stopping
)
