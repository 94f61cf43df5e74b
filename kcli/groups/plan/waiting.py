"""Why a group is not yet stable, or has not yet consumed its records.

Each check returns an obstacle, which is a phrase for the timeout message, or None.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import EMPTY, SHARE_TYPE, STABLE, Group
from kcli.client.model.streams import StreamsGroup
from kcli.errors import few_of
from kcli.text.units import count_of


class GroupState(NamedTuple):
    """The state of a consumer, share or streams group, as needed to wait until it is stable or has caught up.

    client_ids          the client id of each member
    topics              the topics that members are known to read
    repartition_topics  the subset of `topics` that the members write themselves
    is_assigned         whether each member has received its part of the latest assignment
    owned_partitions    the partitions that are assigned to members
    """

    state: str
    client_ids: tuple[str, ...]
    topics: frozenset[str]
    is_assigned: bool
    is_share_group: bool = False
    repartition_topics: frozenset[str] = frozenset()
    subscribed_topics: frozenset[str] = frozenset()
    subscribed_regexes: frozenset[str] = frozenset()
    owned_partitions: frozenset[TopicPartition] = frozenset()


def state_of(group: Group | StreamsGroup) -> GroupState:
    client_ids = tuple(sorted(member.client_id for member in group.members))
    is_assigned = group.epoch == group.target_epoch and all(member.epoch == group.epoch for member in group.members)
    if isinstance(group, StreamsGroup):
        return GroupState(
            state=group.state,
            client_ids=client_ids,
            topics=group.read,
            is_assigned=is_assigned,
            is_share_group=False,
            repartition_topics=group.read - group.sources,
        )
    owned_partitions = frozenset(partition for member in group.members for partition in member.assignment)
    is_share_group = group.type == SHARE_TYPE
    if is_share_group:
        # A share group is Stable once a member has joined, even while its share partitions are being initialized.
        is_assigned = is_assigned and all(member.assignment for member in group.members)
    return GroupState(
        state=group.state,
        client_ids=client_ids,
        topics=frozenset(topic for topic, _ in owned_partitions),
        is_assigned=is_assigned,
        is_share_group=is_share_group,
        subscribed_topics=frozenset(topic for member in group.members for topic in member.subscribed_topics),
        subscribed_regexes=frozenset(filter(None, (member.subscribed_regex for member in group.members))),
        owned_partitions=owned_partitions,
    )


def obstacle_to_stability(group: GroupState, members: int | None) -> str | None:
    """Return why a group is not stable with `members` members (None: at least one; 0: empty), or None if it is."""
    has_members = bool(group.client_ids) if members is None else len(group.client_ids) == members
    if has_members and (group.state == EMPTY or (group.state == STABLE and group.is_assigned)):
        return None
    obstacle = f"it is {group.state} with {count_of(len(group.client_ids), 'member')}"
    if group.client_ids:
        obstacle += f" ({few_of(group.client_ids)})"
    return obstacle if group.state != STABLE or group.is_assigned else f"{obstacle}, but not assigned yet"


def obstacle_in_assignment(group: GroupState, subscribed: Iterable[TopicPartition]) -> str | None:
    """Return a message that lists the subscribed partitions not assigned to any member, or None.

    The group state alone does not show this: a cooperative group is Stable even between the two rounds of a rebalance.
    """
    unowned = [str(partition) for partition in subscribed if partition not in group.owned_partitions]
    members = count_of(len(group.client_ids), "member")
    return f"it is {group.state} with {members}, but no member owns {few_of(unowned)}" if unowned else None


def first_unfinished(offset: int, finished: Iterable[tuple[int, int]]) -> int:
    """Return the first offset at or after `offset` that lies outside all `finished` (first, last) ranges."""
    for first, last in sorted(finished):
        if first <= offset <= last:
            offset = last + 1
    return offset


class LogEntry(NamedTuple):
    """A record batch or transaction marker after a group's offset.

    record_count  the number of its records that the group must read; 0 for a marker
    producer_id   None: it is not part of a transaction
    commits       whether a marker is a commit marker; None: this is not a marker
    """

    record_count: int
    producer_id: int | None = None
    commits: bool | None = None


def obstacle_in_log(entries: Iterable[LogEntry], entries_after_end: Iterable[LogEntry]) -> str | None:
    """Return why a group has not finished a partition (unread records, or an open transaction), or None if it has.

    `entries` are the batches after its committed offset. Transaction markers, aborted records and offset gaps are
    ignored, since consumers often do not commit past them.

    entries_after_end  batches written after the wait began, read only to learn whether transactions committed
    """
    undecided: set[int] = set()
    for is_awaited, part in (True, entries), (False, entries_after_end):
        for entry in part if is_awaited or undecided else ():
            if entry.commits is not None and entry.producer_id in undecided:
                if entry.commits:
                    return "has unread records"
                undecided.remove(entry.producer_id)
            elif is_awaited and entry.record_count:
                if entry.producer_id is None:
                    return "has unread records"
                undecided.add(entry.producer_id)
    return "has an open transaction" if undecided else None
