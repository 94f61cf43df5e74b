"""kcli's own view of a group of any type: a summary, and tables of its members, topics and partitions."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import SHARE_TYPE, Group, GroupMember
from kcli.groups.plan.positions import GroupPositions, PartitionRow, total_lag
from kcli.groups.render.group_list import lag_value
from kcli.report import printable
from kcli.text.columns import COUNT, ID, NAME, NAMES, Column
from kcli.text.fitting import draw
from kcli.text.tables import is_on_terminal, labelled_lines
from kcli.text.units import count_of

NO_LEADER = "no leader"
UNASSIGNED = "unassigned"
BEYOND_END = "beyond the end"
DIVERGED = "log diverged"
DELETED = "already deleted"
ALARMS = (NO_LEADER, UNASSIGNED, BEYOND_END, DIVERGED, DELETED)


class GroupOverview(NamedTuple):
    """A group with its positions in partitions. `positions` is None if offsets were not read."""

    group: Group
    positions: GroupPositions | None


class MemberRow(NamedTuple):
    """A member with the group's positions in its partitions; None if they are unknown."""

    member: GroupMember
    partitions: Sequence[PartitionRow] | None


CLIENT = Column[MemberRow]("client", lambda row: row.member.client, NAME)
HOST = Column[MemberRow]("host", lambda row: row.member.address, NAME)
MEMBER_LAG = Column[MemberRow]("lag", lambda row: lag_value(row.partitions), COUNT)
MEMBER_ID = Column[MemberRow]("member-id", lambda row: row.member.id, NAME, priority=1)


def descriptions(overviews: Iterable[GroupOverview], *, with_assignments: bool) -> str:
    """Describe groups. `with_assignments` shows the partitions of each member, instead of a row for each partition."""
    sections = []
    for group, positions in overviews:
        partitions = positions.rows if positions else None
        sections.append(_summary(group, positions or GroupPositions(())))
        if with_assignments:
            sections += [_assignment_table(group, partitions)] if group.members else []
            continue
        if partitions is None:
            continue
        if is_on_terminal() and group.members:
            sections.append(_member_table(group, partitions))
        if is_on_terminal() and 1 < len(topics := _by_topic(partitions)) < len(partitions):
            sections.append(_topic_table(topics))
        sections.append(_partition_table(group, partitions) if partitions else ["No offsets are visible to this user."])
    return "\n".join("\n".join(lines) + "\n" for lines in sections)


def overview_data(overview: GroupOverview) -> dict[str, object]:
    """Return a group's overview for --output json, as defined by schemas/output/groups.schema.json."""
    group, positions = overview
    data: dict[str, object] = {
        "group": group.id,
        "type": group.type,
        "state": group.state,
        "coordinator": group.coordinator.id,
        "assignor": group.assignor or None,
        "members": [
            {
                "memberId": member.id,
                "clientId": member.client_id,
                "host": member.host,
                "assignment": [{"topic": topic, "partition": index} for topic, index in sorted(member.assignment)],
            }
            for member in group.members
        ],
    }
    if positions:
        data["offsets"] = [
            {
                "topic": row.topic_partition.topic,
                "partition": row.topic_partition.partition,
                "offset": row.offset,
                "logEndOffset": row.end,
                "lag": row.lag,
                **({} if row.first_lost_offset is None else {"firstLostOffset": row.first_lost_offset}),
                **({"missed": row.missed} if row.missed else {}),
            }
            for row in positions.rows
        ]
    return data


def _summary(group: Group, positions: GroupPositions) -> list[str]:
    facts = [group.state, count_of(len(group.members), "member") if group.members else "no members"]
    lag, is_complete = total_lag(*positions)
    if lag is not None:
        facts.append(f"lag {lag}" if is_complete else f"lag at least {lag}")
    if missed := sum(row.missed for row in positions.rows):
        facts.append(f"of which {missed} {DELETED}")
    details = [f"Type {group.type}", f"coordinator {group.coordinator.id}"]
    details += [f"assignor {group.assignor}"] if group.assignor else []
    texts = (f"Group {group.id}: {', '.join(facts)}", ", ".join(details))
    return [line for text in texts for line in labelled_lines("", printable(text) if is_on_terminal() else text)]


def _member_table(group: Group, partitions: Sequence[PartitionRow]) -> list[str]:
    """The members, the largest lag first. Their long IDs are shown only if nothing else tells them apart."""
    rows = sorted(_member_rows(group, partitions), key=lambda row: -(total_lag(row.partitions or ()).offsets or 0))
    columns: list[Column[MemberRow]] = [
        CLIENT,
        HOST,
        Column("partitions", lambda row: len(row.member.assignment), COUNT, priority=2),
        MEMBER_LAG,
    ]
    are_distinct = len({(member.client, member.host) for member in group.members}) == len(group.members)
    return draw(columns if are_distinct else [*columns, MEMBER_ID], rows)


def _assignment_table(group: Group, partitions: Sequence[PartitionRow] | None) -> list[str]:
    assignment = Column[MemberRow]("partitions", lambda row: _assignment(row.member.assignment))
    lag = [MEMBER_LAG] if is_on_terminal() else []
    return draw([CLIENT, HOST, *lag, assignment, MEMBER_ID], _member_rows(group, partitions))


def _member_rows(group: Group, partitions: Sequence[PartitionRow] | None) -> list[MemberRow]:
    members = sorted(group.members, key=lambda member: (member.client_id, member.id))
    if partitions is None:
        return [MemberRow(member, None) for member in members]
    rows = {row.topic_partition: row for row in partitions}
    return [MemberRow(member, [rows[partition] for partition in member.assignment]) for member in members]


def _by_topic(partitions: Iterable[PartitionRow]) -> dict[str, list[PartitionRow]]:
    topics: dict[str, list[PartitionRow]] = {}
    for row in partitions:
        topics.setdefault(row.topic_partition.topic, []).append(row)
    return topics


def _topic_table(topics: Mapping[str, Sequence[PartitionRow]]) -> list[str]:
    columns: list[Column[str]] = [
        Column("topic", lambda topic: topic, NAME),
        Column("partitions", lambda topic: len(topics[topic]), COUNT, priority=1),
        Column("lag", lambda topic: lag_value(topics[topic]), COUNT),
    ]
    return draw(columns, [*topics])


def _partition_table(group: Group, partitions: Sequence[PartitionRow]) -> list[str]:
    columns: list[Column[PartitionRow]] = [
        Column("topic", lambda row: row.topic_partition.topic, NAME),
        Column("partition", lambda row: row.topic_partition.partition, ID),
        Column("start" if group.type == SHARE_TYPE else "committed", lambda row: row.offset, COUNT, priority=3),
        Column("end", lambda row: row.end, COUNT, priority=2),
        Column("lag", lambda row: row.lag, COUNT),
        Column(
            "client",
            lambda row: ", ".join(member.client for member in row.members),
            NAMES,
            priority=1,
            hides_if_empty=True,
        ),
        Column("host", _hosts, NAMES, priority=4, hides_if_empty=True),
        Column("status", lambda row: _status(group, row), hides_if_empty=True),
    ]
    return draw([column for column in columns if column.name != "host" or is_on_terminal()], partitions)


def _hosts(row: PartitionRow) -> tuple[str, ...]:
    return tuple(dict.fromkeys(member.address for member in row.members))


def _status(group: Group, row: PartitionRow) -> str:
    if not row.has_leader:
        return NO_LEADER
    if row.lag is not None and row.lag < 0:
        return BEYOND_END
    if row.first_lost_offset is not None:
        return f"{DIVERGED} at {row.first_lost_offset}"
    statuses = [f"{row.missed} {DELETED}"] if row.missed else []
    if group.members and not row.members:
        statuses.append(UNASSIGNED)
    return ", ".join(statuses)


def _assignment(partitions: Iterable[TopicPartition]) -> str:
    """Format partitions in the syntax of --topic, such as "orders:0,1 pays:2"."""
    indexes: dict[str, list[str]] = {}
    for topic, index in sorted(partitions):
        indexes.setdefault(topic, []).append(str(index))
    return " ".join(f"{topic}:{','.join(numbers)}" for topic, numbers in indexes.items())
