"""Decides whether the record at a dead-letter record's origin is the one that has failed. No I/O."""

from kcli_protocol.records.batch import Record

# An original may seem this much newer than its dead-letter record, since different clocks set their timestamps.
CLOCK_SKEW_MS = 5_000


def is_same(dead_letter: Record, original: Record) -> bool:
    return dead_letter.key in (None, original.key) and dead_letter.value in (None, original.value)


def record_to_replay(dead_letter: Record, original: Record | None) -> Record | None:
    """Return the original if it matches the dead-letter record, else the dead-letter record if it has a value.

    The offset refers to another record if the origin was deleted and created again. A dead-letter record without a
    value is never sent as it is: it would delete its key in a compacted topic.
    """
    if original is not None:
        is_newer = dead_letter.value is None and is_younger(original.timestamp, dead_letter)
        if is_same(dead_letter, original) and not is_newer:
            return original
    return dead_letter if dead_letter.value is not None else None


def is_younger(timestamp_ms: int, dead_letter: Record) -> bool:
    """Return whether `timestamp_ms` is later than the dead-letter record's, allowing for clock skew.

    A record with such a timestamp cannot be the one whose failure the dead-letter record reports.
    """
    return timestamp_ms > dead_letter.timestamp + CLOCK_SKEW_MS
