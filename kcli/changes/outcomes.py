"""What became of a change, and which errors leave that open."""

from kcli.client.model.uncertain_errors import UNCERTAIN
from kcli.errors import Failure, Refused

# The cluster has made all of it.
DONE = "done"
# It has rejected a part, or the run was stopped. The entry has what was made; without any of that there is no entry.
REJECTED = "rejected"
# A request got no clear answer and no read has settled it, or the command has not reached its end.
UNKNOWN = "unknown"
# The entries of manifests and reassignments have more words.
_OUTCOMES = {DONE: DONE, REJECTED: REJECTED, "failed": REJECTED, "stopped": REJECTED}


def outcome_of(recorded: str | None) -> str:
    """DONE, REJECTED or UNKNOWN for the outcome in an entry of any tool."""
    return _OUTCOMES.get(recorded or UNKNOWN, UNKNOWN)


def is_rejection(failure: Failure) -> bool:
    """Whether an error proves that the cluster has not done the work."""
    return isinstance(failure, Refused) and failure.code not in UNCERTAIN
