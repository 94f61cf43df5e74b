"""The journal of config changes: those of `kcli configs`, and the throttle of a broker that is catching up."""

from kcli.changes.journal import ChangeEntry, Journal, read_entry

JOURNAL = Journal("configs", "journal-configs", read_entry, missing="The journal has no config change")
# The field of an entry that has the whole throttle of the brokers that are catching up. It is empty in an undo.
REFILL_THROTTLE = "refill_throttle"


def is_refill_entry(entry: ChangeEntry) -> bool:
    return REFILL_THROTTLE in entry.details
