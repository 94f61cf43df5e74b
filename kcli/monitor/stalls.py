"""Tracks the partitions in which consumer groups have unread records but make no progress.

A stalled partition can have a group's oldest unread record, although a busier one has more lag.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import STABLE
from kcli.client.model.offsets import Place
from kcli.groups.plan.lag import COMMIT_INTERVAL_MS
from kcli.monitor.state import Poll

STALL_MS = 2 * COMMIT_INTERVAL_MS


class Position(NamedTuple):
    """A group's committed offset in a partition with unread records.

    since_ms       when a poll first saw it, on the poll's monotonic clock
    is_stalled     whether a poll has seen it again after STALL_MS
    follows_stall  whether the group was stalled at its previous offset
    """

    offset: int
    since_ms: int
    is_stalled: bool
    follows_stall: bool


Positions = Mapping[str, Mapping[TopicPartition, Position]]  # by group


def track_positions(previous: Positions, poll: Poll) -> Positions:
    """Return the positions after a poll.

    Only topics that a member is assigned get new positions, because many clusters have abandoned groups and topics. A
    position then stays until the group moves or drops the topic, so that neither a rebalance nor a silent broker
    resolves an alert.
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
    described = poll.groups[group]
    topics = {partition.topic for member in described.members for partition in member.assignment}
    for partition, committed in poll.committed[group].items():
        if described.state == STABLE and topics and partition.topic not in topics:
            continue
        old = previous.get(partition)
        if old and old.offset == committed.offset:
            yield partition, old._replace(is_stalled=poll.clock_ms - old.since_ms >= STALL_MS)
        elif partition.topic in topics and committed.offset < poll.ends.get(partition, 0):
            follows_stall = old is not None and old.is_stalled
            yield partition, Position(committed.offset, poll.clock_ms, is_stalled=False, follows_stall=follows_stall)


def stalled_places(positions: Positions, poll: Poll) -> list[list[Place]]:
    """Return the next offsets to consume in the stalled partitions of each group, the longest stall first.

    The offset after a stall counts at once. Otherwise each commit of a very slow consumer would resolve its alert.
    """
    by_group = [
        sorted(
            (position.since_ms, (partition, max(position.offset, poll.starts.get(partition, 0))))
            for partition, position in of_group.items()
            if position.is_stalled or position.follows_stall
        )
        for of_group in positions.values()
    ]
    return [
        [(partition, offset) for _, (partition, offset) in stalls if offset < poll.ends.get(partition, 0)]
        for stalls in sorted(by_group)
    ]
