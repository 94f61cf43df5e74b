"""The output of kafka-streams-groups.sh. Trailing spaces match Kafka's."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model.groups import DEAD, EMPTY, OffsetReset
from kcli.client.model.streams import StreamsGroup, StreamsProgress, StreamsTasks
from kcli.errors import BrokerError, exception_class
from kcli.groups.render.consumer_groups import MISSING, NARROW, WIDEST
from kcli.groups.render.groups import DeletionError
from kcli.groups.render.resets import Note
from kcli.text.joining import join_lines
from kcli.topics.render.offsets import java_exception
from kcli_protocol.errors import ErrorCode

KINDS = ("active", "standby", "warmup")
PLAN_WIDTH = 30  # the width of the first columns of the reset table, however long the names are


def offsets(group: str, rows: Sequence[StreamsProgress], *, verbose: bool) -> str:
    group_width, topic_width = _width([group]), _width(row.topic for row in rows)
    table = [("GROUP", "TOPIC", "PARTITION", ("CURRENT-OFFSET", "LEADER-EPOCH", "LOG-END-OFFSET", "OFFSET-LAG"))]
    for row in rows:
        committed = row.committed
        epoch = str(committed.leader_epoch) if committed and committed.leader_epoch >= 0 else MISSING
        numbers = (str(committed.offset) if committed else MISSING, epoch, str(row.end), str(row.lag))
        table.append((group, row.topic, str(row.partition), numbers))
    return "".join(
        f"{name:<{group_width}} {topic:<{topic_width}} {partition:<10} "
        + (" ".join(f"{number:<{NARROW}}" for number in numbers) if verbose else numbers[-1])
        + "\n"
        for name, topic, partition, numbers in table
    )


def members(group: StreamsGroup, *, verbose: bool) -> str:
    """The table of one group's members; empty if there are none."""
    if not group.members:
        return ""
    group_width = _width([group.id])
    id_width, process_width, client_width = (
        _width(texts)
        for texts in zip(*((member.id, member.process, member.client_id) for member in group.members), strict=True)
    )

    def line(
        name: str, epochs: tuple[str, str], member: str, details: tuple[str, str], rest: tuple[str, str, str]
    ) -> str:
        start = f"{name:<{group_width}} " + (f"{epochs[0]:<{WIDEST}} {epochs[1]:<{NARROW}}" if verbose else "")
        middle = f"{member:<{id_width}} " + (f"{details[0]:<{NARROW}} {details[1]:<{NARROW}} " if verbose else "")
        return f"{start}{middle}{rest[0]:<{process_width}} {rest[1]:<{client_width}} {rest[2]}\n"

    text = line(
        "GROUP",
        ("TARGET-ASSIGNMENT-EPOCH", "TOPOLOGY-EPOCH"),
        "MEMBER",
        ("MEMBER-PROTOCOL", "MEMBER-EPOCH"),
        ("PROCESS", "CLIENT-ID", "ASSIGNMENTS"),
    )
    epochs = (str(group.target_epoch), MISSING if group.topology_epoch is None else str(group.topology_epoch))
    for member in group.members:
        tasks = _tasks(member.tasks, "") + (_tasks(member.target, "TARGET-") if verbose else "")
        details = ("classic" if member.classic else "streams", str(member.epoch))
        text += line(group.id, epochs, member.id, details, (member.process, member.client_id, tasks))
    return text


def _tasks(tasks: StreamsTasks, prefix: str) -> str:
    """Format tasks like "ACTIVE: 0:[0,1]; 1:[0]; ", including the trailing space."""
    return "".join(
        f"{prefix}{kind.upper()}: "
        + "".join(f"{subtopology}:[{','.join(map(str, partitions))}]; " for subtopology, partitions in subtopologies)
        for kind, subtopologies in zip(KINDS, tasks, strict=True)
        if subtopologies
    )


def state(group: StreamsGroup, *, verbose: bool) -> str:
    note = {
        EMPTY: f"\nError: Streams group '{group.id}' has no active members.\n",
        DEAD: f"\nError: Streams group '{group.id}' does not exist.\n",
    }
    node = group.coordinator
    coordinator = f"{node.host}:{node.port} ({node.id})"
    assignor = group.assignor or ""
    first, second, third = _width([group.id]), max(WIDEST, len(coordinator)), _width([assignor])
    rows = [
        ("GROUP", "COORDINATOR (ID)", "ASSIGNOR", "STATE", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "#MEMBERS"),
        (
            group.id,
            coordinator,
            assignor,
            group.state,
            *map(str, (group.epoch, group.target_epoch, len(group.members))),
        ),
    ]
    return note.get(group.state, "") + "".join(
        f"{name:<{first}} {address:<{second}} {assigned_by:<{third}} {group_state:<{WIDEST}} "
        + (f"{epoch:<{NARROW}} {target:<{WIDEST}} " if verbose else "")
        + f"{count}\n"
        for name, address, assigned_by, group_state, epoch, target, count in rows
    )


def plan(plans: Mapping[str, Sequence[OffsetReset]]) -> str:
    """Format the table of a reset's new offsets. If the groups have no new offsets, only the heading is shown."""
    rows = [("GROUP", "TOPIC", "PARTITION", "NEW-OFFSET")] if plans else []
    rows += [
        (name, row.topic, str(row.partition), str(row.new_offset)) for name, resets in plans.items() for row in resets
    ]
    return (
        "".join(
            f"\n{group:<{PLAN_WIDTH}} {topic:<{PLAN_WIDTH}} {partition:<10} {offset:<{NARROW}}"
            for group, topic, partition, offset in rows
        )
        + "\n"
    )


def undeletable(name: str, state: str | None) -> DeletionError:
    """Return Kafka's error message for a group that cannot be deleted.

    `state` is None if there is no such streams group.
    """
    if state is None:
        return DeletionError(
            "java.lang.IllegalArgumentException", f"Group '{name}' does not exist or is not a streams group."
        )
    if state == DEAD:
        return DeletionError("java.lang.IllegalStateException", f"Streams group '{name}' group state is DEAD.")
    return DeletionError(exception_class(ErrorCode.NON_EMPTY_GROUP), f"Streams group '{name}' is not EMPTY.")


def not_inferred(group: str, topic: str) -> Note:
    return Note(
        f"The internal topic '{topic}' is not inferred as internal and thus will not be deleted with the "
        f"group '{group}'."
    )


def deleted(
    done: Sequence[str], failed: Mapping[str, DeletionError], topics: Mapping[str, Mapping[str, BrokerError]]
) -> str:
    """Format the result of deleting streams groups.

    topics  for each group whose internal topics were to be deleted, the errors by topic
    """
    names = "', '".join(done)
    lines = [f"Failed to delete internal topic: {topic}" for rejections in topics.values() for topic in rejections]
    if not failed:
        lines.append(f"Deletion of requested streams groups ('{names}') was successful.")
    else:
        lines += ["", "Error: Deletion of some streams groups failed:"]
        lines += [f"* Group '{name}' could not be deleted due to: {reason}" for name, reason in failed.items()]
        lines += ["", f"These streams groups were deleted successfully: '{names}'."] if done else []
    first_rejections = {name: next(iter(rejections.values())) for name, rejections in topics.items() if rejections}
    if first_rejections:
        lines.append("Deletion of some associated internal topics failed:")
        lines += [
            f"* Internal topics of the streams group '{name}' could not be deleted due to: {java_exception(rejected)}"
            for name, rejected in first_rejections.items()
        ]
    elif topics:
        names = "', '".join(topics)
        lines.append(f"Deletion of associated internal topics of the streams groups ('{names}') was successful.")
    return join_lines(lines)


def group_data(group: StreamsGroup, progress: Sequence[StreamsProgress] | None) -> dict[str, object]:
    """Return a streams group as data for --output json. `progress` is None if offsets are not shown."""
    node = group.coordinator
    document: dict[str, object] = {
        "group": group.id,
        "state": group.state,
        "coordinator": {"id": node.id, "host": node.host, "port": node.port},
        "assignor": group.assignor,
        "groupEpoch": group.epoch,
        "targetAssignmentEpoch": group.target_epoch,
        "topologyEpoch": group.topology_epoch,
        "inputTopics": sorted(group.sources),
        "internalTopics": list(group.internal),
        "members": [
            {
                "memberId": member.id,
                "processId": member.process,
                "clientId": member.client_id,
                "host": member.host,
                "memberEpoch": member.epoch,
                "protocol": "classic" if member.classic else "streams",
                "tasks": _tasks_data(member.tasks),
                "targetTasks": _tasks_data(member.target),
            }
            for member in group.members
        ],
    }
    if progress is not None:
        document["offsets"] = [
            {
                "topic": partition.topic,
                "partition": partition.partition,
                "committedOffset": partition.committed and partition.committed.offset,
                "logEndOffset": partition.end,
                "lag": partition.lag,
            }
            for partition in progress
        ]
    return document


def _tasks_data(tasks: StreamsTasks) -> dict[str, object]:
    return {
        kind: [
            {"subtopology": subtopology, "partitions": list(partitions)} for subtopology, partitions in subtopologies
        ]
        for kind, subtopologies in zip(KINDS, tasks, strict=True)
    }


def _width(texts: Iterable[str]) -> int:
    return max([NARROW, *map(len, texts)])
