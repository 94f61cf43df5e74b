"""The output of kafka-consumer-groups.sh. As in Kafka, most tables put the newline before each line."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.groups import Group, GroupListing, GroupMember, PartitionProgress
from kcli.errors import BrokerError
from kcli.topics.render.offsets import java_exception
from kcli_protocol.errors import ErrorCode

MISSING = "-"
NARROW, WIDE, WIDEST = 15, 20, 25
LIST_GAP = 10


def names(groups: Iterable[GroupListing]) -> str:
    return "".join(f"{group.id}\n" for group in groups)


def listing(groups: Sequence[GroupListing], *, types: bool, states: bool) -> str:
    """Format the --list table, with a heading and the requested type and state columns."""
    width = max([NARROW, *(len(group.id) for group in groups)]) + LIST_GAP

    def line(group: GroupListing) -> str:
        columns = [f"{group.id:<{width}}"]
        columns += [f"{group.type:<{WIDE}}"] if types else []
        columns += [f"{group.state:<{WIDE}}"] if states else []
        return " ".join(columns) + "\n"

    return "".join(line(group) for group in (GroupListing("GROUP", "TYPE", "", "STATE"), *groups))


def no_members(group: str) -> str:
    return f"\nConsumer group '{group}' has no active members."


def rebalancing(group: str) -> str:
    return f"\nWarning: Consumer group '{group}' is rebalancing."


def offsets(group: str, rows: Sequence[PartitionProgress], *, verbose: bool) -> str:
    """Format the --describe --offsets table of one group; return "" if there are no rows."""
    if not rows:
        return ""
    offset_cells: list[tuple[str, ...]] = [
        ("GROUP", "TOPIC", "PARTITION", "LEADER-EPOCH", "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG")
    ]
    member_cells = [("CONSUMER-ID", "HOST", "CLIENT-ID")]
    for row in rows:
        committed, member = row.committed, row.member
        epoch = committed.leader_epoch if committed and committed.leader_epoch >= 0 else None
        numbers = (epoch, committed and committed.offset, row.end, row.lag)
        offset_cells.append((group, row.topic, str(row.partition), *map(_number, numbers)))
        member_cells.append((member.id, member.host, member.client_id) if member else (MISSING,) * 3)
    group_width, topic_width = (_width(cells[column] for cells in offset_cells) for column in (0, 1))
    id_width, host_width = (_width(cells[column] for cells in member_cells) for column in (0, 1))
    lines = []
    for (name, topic, partition, leader_epoch, *numbers_), (member_id, host, client) in zip(
        offset_cells, member_cells, strict=True
    ):
        middle = [*([leader_epoch] if verbose else []), *numbers_]
        lines.append(
            f"\n{name:<{group_width}} {topic:<{topic_width}} {partition:<10} "
            + "".join(f"{cell:<{NARROW}} " for cell in middle)
            + f"{member_id:<{id_width}} {host:<{host_width}} {client}"
        )
    return "".join(lines) + "\n"


def members(group: Group, *, verbose: bool) -> str:
    """The table of one group's members; only a heading if there are none."""
    rows = group.members
    widths = [
        _width(["GROUP", group.id] if rows else ["GROUP"]),
        _width(member.id for member in rows),
        _width(["GROUP-INSTANCE-ID", *((member.instance_id or "") for member in rows)]),
        _width(member.host for member in rows),
        _width(member.client_id for member in rows),
    ]
    has_static_members = any(member.instance_id for member in rows)
    has_both_protocols = {member.upgraded for member in rows} >= {True, False}
    assignment_width = max([WIDE, *(len(assignment(member.assignment)) for member in rows)])
    target_width = max([WIDE, *(len(assignment(member.target)) for member in rows)])

    def line(identity: Sequence[str], details: Sequence[str], upgraded: str) -> str:
        columns = [
            f"{cell:<{width}}"
            for index, (cell, width) in enumerate(zip(identity, widths, strict=True))
            if index != 2 or has_static_members
        ]
        text = " ".join([*columns, f"{details[0]:<{NARROW}}"]) + " "
        if verbose:
            text += f"{details[1]:<{NARROW}} {details[2]:<{assignment_width}} "
            text += f"{details[3]:<{NARROW}} {details[4]:<{target_width}}"
            text += f" {upgraded}" if has_both_protocols else ""
        return text + "\n"

    text = line(
        ("GROUP", "CONSUMER-ID", "GROUP-INSTANCE-ID", "HOST", "CLIENT-ID"),
        ("#PARTITIONS", "CURRENT-EPOCH", "CURRENT-ASSIGNMENT", "TARGET-EPOCH", "TARGET-ASSIGNMENT"),
        "UPGRADED",
    )
    for member in rows:
        text += line(
            (group.id, member.id, member.instance_id or MISSING, member.host, member.client_id),
            (
                str(len(member.assignment)),
                _number(member.epoch),
                assignment(member.assignment) or MISSING,
                _number(group.target_epoch),
                assignment(member.target) or MISSING,
            ),
            MISSING if member.upgraded is None else str(member.upgraded).lower(),
        )
    return "\n" + text


def state(group: Group, *, verbose: bool) -> str:
    broker = group.coordinator
    coordinator = f"{broker.host}:{broker.port}  ({broker.id})"
    epochs = (_number(group.epoch), _number(group.target_epoch))
    group_width, coordinator_width = _width([group.id]), max(WIDEST, len(coordinator))

    def line(name: str, address: str, strategy: str, state: str, epochs: tuple[str, str], members: str) -> str:
        text = f"{name:<{group_width}} {address:<{coordinator_width}} {strategy:<{WIDE}} {state:<{WIDE}} "
        return text + (f"{epochs[0]:<{NARROW}} {epochs[1]:<{WIDEST}} " if verbose else "") + members

    heading = line(
        "GROUP",
        "COORDINATOR (ID)",
        "ASSIGNMENT-STRATEGY",
        "STATE",
        ("GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH"),
        "#MEMBERS",
    )
    row = line(group.id, coordinator, group.assignor or MISSING, group.state, epochs, str(len(group.members)))
    return f"\n{heading}\n{row}\n"


PARTITION_ERROR = "Encountered some partition-level error, see the follow-up details."
PARTITION_ERRORS = frozenset(
    {
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC,
    }
)
GROUP_ERRORS = frozenset(
    {
        ErrorCode.INVALID_GROUP_ID,
        ErrorCode.GROUP_AUTHORIZATION_FAILED,
        ErrorCode.NON_EMPTY_GROUP,
        ErrorCode.GROUP_ID_NOT_FOUND,
    }
)


def deleted_offsets(
    group: str,
    results: Mapping[TopicPartition, BrokerError | None],
    unknown: Mapping[str, BrokerError],
    group_error: BrokerError | None,
) -> str:
    """Format the results of --delete-offsets. `unknown` has the topics that do not exist, listed without partitions."""
    first_error = group_error or next((error for error in results.values() if error is not None), None)
    if first_error is None:
        result = f"Request succeeded for deleting offsets from group {group}."
    elif first_error.code in PARTITION_ERRORS:
        result = f"\nError: {PARTITION_ERROR}"
    elif first_error.code in GROUP_ERRORS:
        result = f"\nError: {first_error.message}"
    else:
        result = f"\nError: Encountered some unknown error: {first_error.name}"
    rows = [(topic, str(index), group_error or error) for (topic, index), error in results.items()]
    rows += [(topic, MISSING, error) for topic, error in unknown.items()]
    width = _width(["TOPIC", *(topic for topic, _, _ in rows)])
    lines = [f"\n{'TOPIC':<{width}} {'PARTITION':<10} {'STATUS':<{NARROW}}"]
    for topic, index, error in sorted(rows, key=lambda row: f"{row[0]}{row[1]}"):
        status = "Successful" if error is None else f"Error: {java_exception(error)}"
        lines.append(f"\n{topic:<{width}} {index:<10} {status:<{NARROW}}")
    return result + "\n" + "".join(lines) + "\n"


def assignment(partitions: Sequence[TopicPartition]) -> str:
    """Partitions by topic, such as orders:0,1;pays:0."""
    topics: dict[str, list[int]] = {}
    for topic, index in sorted(partitions):
        topics.setdefault(topic, []).append(index)
    return ";".join(sorted(f"{topic}:{','.join(map(str, indexes))}" for topic, indexes in topics.items()))


def listing_data(groups: Sequence[GroupListing]) -> list[dict[str, object]]:
    """Return the group list for --output json."""
    return [{"group": group.id, "type": group.type, "state": group.state} for group in groups]


def group_data(group: Group, rows: Sequence[PartitionProgress] | None) -> dict[str, object]:
    """Return a group's description for --output json. `rows` is None if the offsets were not requested."""
    coordinator = group.coordinator
    data: dict[str, object] = {
        "group": group.id,
        "type": group.type,
        "state": group.state,
        "coordinator": {"id": coordinator.id, "host": coordinator.host, "port": coordinator.port},
        "assignor": group.assignor or None,
        "groupEpoch": group.epoch,
        "targetAssignmentEpoch": group.target_epoch,
        "members": [_member_data(member) for member in group.members],
    }
    if rows is not None:
        data["offsets"] = [_progress_data(row) for row in rows]
    return data


def _progress_data(row: PartitionProgress) -> dict[str, object]:
    committed = row.committed
    return {
        "topic": row.topic,
        "partition": row.partition,
        "committedOffset": committed and committed.offset,
        "leaderEpoch": committed.leader_epoch if committed and committed.leader_epoch >= 0 else None,
        "metadata": committed and committed.metadata,
        "logEndOffset": row.end,
        "lag": row.lag,
        "memberId": row.member and row.member.id,
    }


def _member_data(member: GroupMember) -> dict[str, object]:
    def partition_entries(partitions: Sequence[TopicPartition]) -> list[dict[str, object]]:
        return [{"topic": topic, "partition": index} for topic, index in partitions]

    return {
        "memberId": member.id,
        "instanceId": member.instance_id,
        "clientId": member.client_id,
        "host": member.host,
        "memberEpoch": member.epoch,
        "assignment": partition_entries(member.assignment),
        "targetAssignment": partition_entries(member.target),
        "upgraded": member.upgraded,
    }


def _number(number: int | None) -> str:
    return MISSING if number is None else str(number)


def _width(texts: Iterable[str]) -> int:
    return max([NARROW, *map(len, texts)])
