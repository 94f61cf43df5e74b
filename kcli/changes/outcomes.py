"""The outcomes of a change, and which errors leave the outcome unknown."""

from kcli.client.model.uncertain_errors import UNCERTAIN
from kcli.errors import BrokerError, Failure, RepeatRejected

# The cluster has applied the whole change.
DONE = "done"
# The cluster rejected a part, or the run was stopped. The entry has what was applied; if nothing was, there is no
# entry.
REJECTED = "rejected"
# A request got no clear response and no read has settled it, or the command did not finish.
UNKNOWN = "unknown"
UNKNOWN_NOTE = "The change may or may not have been applied. Check the cluster, or run the command again."
# The entries of manifests and reassignments use additional outcome names.
_OUTCOMES = {DONE: DONE, REJECTED: REJECTED, "failed": REJECTED, "stopped": REJECTED}


def outcome_of(recorded: str | None) -> str:
    """Normalize the tool-specific outcome string of a journal entry to DONE, REJECTED or UNKNOWN."""
    return _OUTCOMES.get(recorded or UNKNOWN, UNKNOWN)


def is_rejection(failure: Failure) -> bool:
    """Whether an error proves that the cluster has not applied the request."""
    if isinstance(failure, RepeatRejected):
        return False
    return isinstance(failure, BrokerError) and failure.code not in UNCERTAIN
