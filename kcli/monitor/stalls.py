"""Tracks the partitions in which consumer groups have unread records but make no progress.

A stalled partition can have a group's oldest unread record, although a busier one has more lag.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import STABLE, Group
from kcli.client.model.offsets import Place
from kcli.groups.plan.lag import COMMIT_INTERVAL_MS
from kcli.monitor.state import Poll

STALL_MS = 2 * COMMIT_INTERVAL_MS


class Position(NamedTuple):
    """A group's committed offset in a partition with unread records.

    since_ms     when a poll first saw it, on the poll's monotonic clock
    backlog_end  the offset that the group must reach to end its stall; 0 if it has had none
    backlog_ms   when that was the end offset
    """

    offset: int
    since_ms: int
    backlog_end: int = 0
    backlog_ms: int = 0

    @property
    def is_stalled(self) -> bool:
        return self.offset < self.backlog_end


Positions = Mapping[str, Mapping[TopicPartition, Position]]  # by group


def track_positions(previous: Positions, poll: Poll) -> Positions:
    """Return the positions after a poll.

    Only topics that a member is assigned get new positions, because many clusters have abandoned groups and topics. A
    position then stays until the group moves, so that neither a rebalance nor a silent broker resolves an alert. If the
    group drops the topic, only a stalled one stays: its consumer may have died.
    """
    positions = {
        group: previous[group] for group in previous.keys() - poll.committed.keys() if poll.may_lack_group(group)
    }
    return positions | {
        group: dict(_group_positions(group, previous.get(group, {}), poll))
        for group in poll.committed
        if poll.groups[group].members or previous.get(group)
    }


def _group_positions(
    group: str, previous: Mapping[TopicPartition, Position], poll: Poll
) -> Iterator[tuple[TopicPartition, Position]]:
    assigned = _assigned_topics(poll.groups[group])
    dropped = dropped_topics(poll, group)
    for partition, committed in poll.committed[group].items():
        old = previous.get(partition)
        if partition.topic in dropped and not (old and old.is_stalled):
            continue
        end = poll.ends.get(partition, 0)
        if old and old.offset == committed.offset:
            stands_still = poll.clock_ms - old.since_ms >= STALL_MS
            yield partition, _with_backlog(old, end, poll) if stands_still else old
        elif partition.topic in assigned and committed.offset < end:
            new = (old or Position(0, 0))._replace(offset=committed.offset, since_ms=poll.clock_ms)
            is_still_late = old and old.is_stalled and not new.is_stalled and poll.clock_ms - old.backlog_ms >= STALL_MS
            yield partition, _with_backlog(new, end, poll) if is_still_late else new


def _with_backlog(position: Position, end: int, poll: Poll) -> Position:
    return position._replace(backlog_end=max(position.backlog_end, end), backlog_ms=poll.clock_ms)


def dropped_topics(poll: Poll, group: str) -> set[str]:
    """Return the topics in which a stable group has offsets, although its members are assigned only other topics."""
    assigned = _assigned_topics(poll.groups[group])
    if poll.groups[group].state != STABLE or not assigned:
        return set()
    return {partition.topic for partition in poll.committed.get(group, ())} - assigned


def _assigned_topics(group: Group) -> set[str]:
    return {partition.topic for member in group.members for partition in member.assignment}


def stalled_places(positions: Positions, poll: Poll) -> list[list[Place]]:
    """Return the next offsets to consume in the stalled partitions of each group, the longest stall first.

    A stall lasts until the group consumes a backlog within STALL_MS, so that a slow consumer's alert does not resolve.
    """
    by_group = [
        sorted(
            (position.since_ms, (partition, max(position.offset, poll.starts.get(partition, 0))))
            for partition, position in of_group.items()
            if position.is_stalled
        )
        for of_group in positions.values()
    ]
    return [
        [(partition, offset) for _, (partition, offset) in stalls if offset < poll.ends.get(partition, 0)]
        for stalls in sorted(by_group)
    ]
