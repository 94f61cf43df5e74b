"""Positions in a partition's log, as in ListOffsets requests and responses."""

from typing import NamedTuple

from kcli.client.model import TopicPartition

# Special timestamps: the end, the start, the record with the largest timestamp, the first offset on the brokers' own
# disks, the last offset in remote storage, the first offset that still has to be copied there.
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = -1, -2, -3, -4, -5, -6

Place = tuple[TopicPartition, int]  # an offset of a partition


class LogPosition(NamedTuple):
    """A position in a log.

    The offset is -1 if there is no such position, and the timestamp is -1 unless a record was searched.
    """

    offset: int
    timestamp_ms: int = -1
    leader_epoch: int = -1


class RecordDeletion(NamedTuple):
    """A planned deletion of the records from `start` up to, but not including, `until`. The log ends at `end`."""

    partition: TopicPartition
    start: int
    until: int
    end: int
