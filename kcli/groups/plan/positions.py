"""Where a group of any type is in its partitions, and its lag in offsets."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import Commit, CommittedOffset, GroupMember, ShareStart
from kcli.errors import BrokerError
from kcli.groups.plan.groups import assigned_partitions, by_topic, left_out_partitions

GroupOffsets = Mapping[TopicPartition, CommittedOffset | ShareStart | BrokerError | None]


class Logs(NamedTuple):
    """What is known of the logs that groups consume.

    partitions  all partitions of their topics, by topic
    lost        the first lost offset of each commit whose leader epoch shows that its log has lost records
    """

    partitions: Mapping[str, Sequence[TopicPartition]]
    starts: Mapping[TopicPartition, int]
    ends: Mapping[TopicPartition, int]
    lost: Mapping[Commit, int]
    leaderless: Collection[TopicPartition]


class PartitionRow(NamedTuple):
    """A group's position in a partition. A field is None if it is unknown, or there is no offset yet.

    offset             the committed offset, or a share group's start offset
    members            the members to which the partition is assigned; a share group may have several
    is_empty           whether the log is known to have no records
    first_lost_offset  where the log has lost records before `offset`, according to the committed leader epoch
    missed             the offsets in `lag` whose records were deleted
    """

    topic_partition: TopicPartition
    offset: int | None
    end: int | None
    lag: int | None
    members: Sequence[GroupMember]
    has_leader: bool
    is_empty: bool
    first_lost_offset: int | None
    missed: int


class GroupPositions(NamedTuple):
    """`may_have_hidden_offsets` is whether the group may also consume topics that this user may not describe."""

    rows: Sequence[PartitionRow]
    may_have_hidden_offsets: bool = False


class TotalLag(NamedTuple):
    """The sum of the known lags; None if none is known. Unless it is complete, the real lag can be larger."""

    offsets: int | None
    is_complete: bool


def total_lag(rows: Sequence[PartitionRow], may_have_hidden_offsets: bool = False) -> TotalLag:
    lags = [lag for row in rows if (lag := _known_lag(row)) is not None]
    is_complete = len(lags) == len(rows) and all(row.first_lost_offset is None for row in rows)
    return TotalLag(sum(lags) if lags else None, is_complete and not may_have_hidden_offsets)


def _known_lag(row: PartitionRow) -> int | None:
    if row.lag is None:
        return 0 if row.offset is None and row.is_empty else None
    return row.lag if row.lag >= 0 else None


def topics_of(members: Iterable[GroupMember], offsets: GroupOffsets) -> tuple[str, ...]:
    """Return the sorted topics in which a group has an offset or an assigned partition."""
    return tuple(sorted(by_topic(assigned_partitions(members).union(offsets))))


def partition_rows(members: Sequence[GroupMember], offsets: GroupOffsets, logs: Logs) -> list[PartitionRow]:
    """Return a row for each partition that is assigned to a member, has an offset, or has records but was left out."""
    owners: dict[TopicPartition, list[GroupMember]] = {partition: [] for partition in offsets}
    for member in members:
        for partition in member.assignment:
            owners.setdefault(partition, []).append(member)
    for partition in left_out_partitions(members, offsets, logs.partitions):
        if not _is_empty(partition, logs):
            owners[partition] = []
    return [_partition_row(partition, offsets, owners[partition], logs) for partition in sorted(owners)]


def _partition_row(
    partition: TopicPartition, offsets: GroupOffsets, members: Sequence[GroupMember], logs: Logs
) -> PartitionRow:
    position = offsets.get(partition)
    end = logs.ends.get(partition)
    row = PartitionRow(
        partition,
        offset=None,
        end=end,
        lag=None,
        members=members,
        has_leader=partition not in logs.leaderless,
        is_empty=_is_empty(partition, logs),
        first_lost_offset=None,
        missed=0,
    )
    if isinstance(position, ShareStart):
        # Only the broker knows which records after the start offset are acknowledged.
        return row._replace(offset=position.offset, lag=position.lag)
    if isinstance(position, CommittedOffset):
        return row._replace(
            offset=position.offset,
            lag=None if end is None else end - position.offset,
            first_lost_offset=logs.lost.get((partition, position)),
            missed=max(0, min(logs.starts.get(partition, 0), end or 0) - position.offset),
        )
    return row


def _is_empty(partition: TopicPartition, logs: Logs) -> bool:
    return partition in logs.ends and logs.starts.get(partition, 0) >= logs.ends[partition]
