"""kcli's own view of groups, which is the same for all their types: a summary, and a table of partitions or members."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CONSUMER_PROTOCOL, SHARE_TYPE, Group, GroupListing, GroupMember
from kcli.groups.plan.positions import PartitionRow, total_lag
from kcli.report import printable
from kcli.text.tables import is_on_terminal, labelled_lines, table_lines, table_text
from kcli.text.units import count_of

NO_GROUPS = "No groups are visible to this user.\n"
NO_LEADER = "no leader"
UNASSIGNED = "unassigned"
BEYOND_END = "beyond the end"
DIVERGED = "log diverged"
DELETED = "already deleted"
ALARMS = (NO_LEADER, UNASSIGNED, BEYOND_END, DIVERGED, DELETED)
MISSING = "-"


class GroupOverview(NamedTuple):
    """A group with its positions in partitions. `partitions` is None if offsets were not requested."""

    group: Group
    partitions: Sequence[PartitionRow] | None


def listing(groups: Sequence[GroupListing], *, is_filtered: bool) -> str:
    """A row for each group. The protocol is shown where the type does not imply it, as for Kafka Connect."""
    if not groups:
        return "No visible group matches these options.\n" if is_filtered else NO_GROUPS
    rows = [(group.id, _type_and_protocol(group), group.state) for group in groups]
    return table_text(("GROUP", "TYPE", "STATE"), rows)


def descriptions(overviews: Iterable[GroupOverview], *, with_members: bool) -> str:
    sections = []
    for group, partitions in overviews:
        sections.append(_summary(group, partitions))
        if with_members and group.members:
            sections.append(_member_table(group.members))
        elif partitions is not None:
            sections.append(
                _partition_table(group, partitions) if partitions else ["No offsets are visible to this user."]
            )
    return "\n".join("\n".join(lines) + "\n" for lines in sections)


def overview_data(overview: GroupOverview) -> dict[str, object]:
    """Return a group's overview for --output json, as defined by schemas/output/groups.schema.json."""
    group, partitions = overview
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
    if partitions is not None:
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
            for row in partitions
        ]
    return data


def _type_and_protocol(group: GroupListing) -> str:
    is_implied = group.protocol in ("", CONSUMER_PROTOCOL, group.type.lower())
    return group.type if is_implied else f"{group.type} ({group.protocol})"


def _summary(group: Group, partitions: Sequence[PartitionRow] | None) -> list[str]:
    facts = [group.state, count_of(len(group.members), "member") if group.members else "no members"]
    rows = partitions or ()
    lag, is_complete = total_lag(rows)
    if lag is not None:
        facts.append(f"lag {lag}" if is_complete else f"lag at least {lag}")
    if missed := sum(row.missed for row in rows):
        facts.append(f"of which {missed} {DELETED}")
    details = [f"Type {group.type}", f"coordinator {group.coordinator.id}"]
    details += [f"assignor {group.assignor}"] if group.assignor else []
    texts = (f"Group {group.id}: {', '.join(facts)}", ", ".join(details))
    return [line for text in texts for line in labelled_lines("", printable(text) if is_on_terminal() else text)]


def _partition_table(group: Group, partitions: Sequence[PartitionRow]) -> list[str]:
    headings = ["TOPIC", "PARTITION", "START" if group.type == SHARE_TYPE else "COMMITTED", "END", "LAG"]
    rows = [
        [row.topic_partition.topic, str(row.topic_partition.partition), *map(_number, (row.offset, row.end, row.lag))]
        for row in partitions
    ]
    optional_columns = {
        "CLIENT": [", ".join(member.client for member in row.members) for row in partitions],
        "STATUS": [_status(group, row) for row in partitions],
    }
    for heading, cells in optional_columns.items():
        if any(cells):
            headings.append(heading)
            rows = [[*row, cell] for row, cell in zip(rows, cells, strict=True)]
    return table_lines(headings, rows, right=range(1, 5))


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


def _member_table(members: Iterable[GroupMember]) -> list[str]:
    rows = [
        (member.client, member.address, _assignment(member.assignment), member.id)
        for member in sorted(members, key=lambda member: (member.client_id, member.id))
    ]
    return table_lines(("CLIENT", "HOST", "PARTITIONS", "MEMBER-ID"), rows, optional=[3])


def _assignment(partitions: Iterable[TopicPartition]) -> str:
    """Format partitions in the syntax of --topic, such as "orders:0,1 pays:2"."""
    indexes: dict[str, list[str]] = {}
    for topic, index in sorted(partitions):
        indexes.setdefault(topic, []).append(str(index))
    return " ".join(f"{topic}:{','.join(numbers)}" for topic, numbers in indexes.items()) or MISSING


def _number(number: int | None) -> str:
    return MISSING if number is None else str(number)
