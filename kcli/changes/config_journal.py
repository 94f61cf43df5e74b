"""The journal of config changes: those of `kcli configs`, and the throttle of a broker that is catching up."""

from kcli.changes.journal import ChangeEntry, Journal, read_entry

# The field of an entry that has the whole throttle of the brokers that are catching up. It is empty in an undo.
REFILL_THROTTLE = "refill_throttle"


def is_refill_entry(entry: ChangeEntry) -> bool:
    return REFILL_THROTTLE in entry.details


def _has_previous_values(entry: ChangeEntry) -> bool:
    """Secrets are not recorded, so an entry that has only replaced or deleted some has none."""
    return bool(entry.former) or is_refill_entry(entry)


JOURNAL = Journal(
    "configs", "journal-configs", read_entry, missing="The journal has no config change", can_undo=_has_previous_values
)
