"""Where the backlog of a group starts in each partition, and where its consumers may start elsewhere."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.errors import few_of

RESET_NOTE = "Its consumers start where their auto.offset.reset says."


class BacklogStart(NamedTuple):
    """Where to start reading the records that a group has not committed.

    offsets  a partition starts at its first record if it has no offset here, or if that offset has been deleted
    notes    lines about the partitions that start at their first record
    errors   lines about the partitions whose offset is beyond the end, so that their backlog is unknown
    """

    offsets: Mapping[TopicPartition, int]
    notes: tuple[str, ...]
    errors: tuple[str, ...]


def backlog_start(
    group: str, committed: Mapping[TopicPartition, int], logs: Mapping[TopicPartition, range]
) -> BacklogStart:
    """Compare the committed offsets with the offsets in the `logs`, including those of open transactions."""
    uncommitted = []
    deleted = []
    beyond_end = []
    offsets = dict(committed)
    for partition, log in sorted(logs.items()):
        if partition not in committed:
            if log:
                uncommitted.append(str(partition))
        elif committed[partition] < log.start:
            deleted.append(str(partition))
        elif committed[partition] > log.stop:
            beyond_end.append(str(partition))
            offsets[partition] = log.stop
    notes = []
    errors = []
    if uncommitted:
        notes.append(
            f"Group {group} has no committed offset in {few_of(uncommitted)}: "
            f"reading from the first record. {RESET_NOTE}"
        )
    if deleted:
        notes.append(
            f"The offset of group {group} is before the first record of {few_of(deleted)}: "
            f"reading from that record. {RESET_NOTE}"
        )
    if beyond_end:
        errors.append(
            f"The offset of group {group} is beyond the end of {few_of(beyond_end)}, "
            "so its unread records there are unknown."
        )
    return BacklogStart(offsets, tuple(notes), tuple(errors))
