"""What became of a change, and which errors leave that open."""

from kcli.errors import Failure, Refused
from kcli_protocol.errors import ErrorCode

# The cluster has made all of it.
DONE = "done"
# It has rejected a part, or the run was stopped. The entry has what was made; without any of that there is no entry.
REJECTED = "rejected"
# A request got no clear answer and no read has settled it, or the command has not reached its end.
UNKNOWN = "unknown"
# The entries of manifests and reassignments have more words.
_OUTCOMES = {DONE: DONE, REJECTED: REJECTED, "failed": REJECTED, "stopped": REJECTED}
# After these errors the work may have been done all the same: its response came late, or its leader has changed.
UNCERTAIN = frozenset({
    ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NETWORK_EXCEPTION, ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.NOT_CONTROLLER,
    ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_COORDINATOR, ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.KAFKA_STORAGE_ERROR,
})  # fmt: skip


def outcome_of(recorded: str | None) -> str:
    """DONE, REJECTED or UNKNOWN for the outcome in an entry of any tool."""
    return _OUTCOMES.get(recorded or UNKNOWN, UNKNOWN)


def is_rejection(failure: Failure) -> bool:
    """Whether an error proves that the cluster has not done the work."""
    return isinstance(failure, Refused) and failure.code not in UNCERTAIN
