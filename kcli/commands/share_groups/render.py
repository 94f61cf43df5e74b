"""The output of kafka-share-groups.sh, and kcli's own lines about resets and changes."""

from collections.abc import Iterable, Mapping

from kcli.changes.journal import ChangeEntry
from kcli.client.model import TopicPartition
from kcli.client.model.groups import DEAD, Group, ShareStart
from kcli.errors import BrokerError, exception_class, few_of
from kcli.groups.render import consumer_groups
from kcli.groups.render.consumer_groups import GROUP_ERRORS, MISSING, NARROW, WIDEST, assignment
from kcli.groups.render.groups import DeletionError
from kcli.groups.render.resets import PreviewRow, preview_lines
from kcli.text.units import count_with_s
from kcli_protocol.errors import ErrorCode

Starts = Mapping[TopicPartition, ShareStart | None]
Row = Mapping[str, object]  # an entry of the journal
TOPIC_ERRORS = frozenset({ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.TOPIC_AUTHORIZATION_FAILED})


def offsets(group: str, starts: Starts, *, verbose: bool) -> str:
    """Format the table of one share group's start offsets and lag."""
    if not starts:
        return f"\nShare group '{group}' has no offset information.\n"
    rows = [("TOPIC", "PARTITION", "LEADER-EPOCH", "START-OFFSET", "LAG")]
    for (topic, partition), start in starts.items():
        numbers = (start.leader_epoch, start.offset, start.lag) if start else (None,) * 3
        epoch, offset, lag = (MISSING if number is None else str(number) for number in numbers)
        rows.append((topic, str(partition), epoch, offset, lag))
    widths = (_width([group]), _width(row[0] for row in rows))
    return _table(
        f"{'GROUP' if not number_of_row else group:<{widths[0]}} {topic:<{widths[1]}} {partition:<10} "
        + (f"{epoch:<13} " if verbose else "")
        + f"{offset:<13} {lag}"
        for number_of_row, (topic, partition, epoch, offset, lag) in enumerate(rows)
    )


def members(group: Group, *, verbose: bool) -> str:
    """Format the table of one share group's members, or return an empty string if it has none."""
    if not group.members or group.state == DEAD:
        return ""
    rows = [("GROUP", "CONSUMER-ID", "HOST", "CLIENT-ID", "#PARTITIONS", "MEMBER-EPOCH", "ASSIGNMENT")]
    for member in sorted(group.members):
        counts = (str(len(member.assignment)), str(member.epoch))
        rows.append((group.id, member.id, member.host, member.client_id, *counts, assignment(member.assignment)))
    widths = [_width(row[column] for row in rows) for column in range(4)]
    return _table(
        " ".join(f"{text:<{width}}" for text, width in zip(row, widths, strict=False))
        + f" {row[4]:<12} "
        + (f"{row[5]:<13} " if verbose else "")
        + row[6]
        for row in rows
    )


def state(group: Group, *, verbose: bool) -> str:
    node = group.coordinator
    coordinator = f"{node.host}:{node.port}  ({node.id})"
    rows = [
        ("GROUP", "COORDINATOR (ID)", "STATE", "GROUP-EPOCH", "ASSIGNMENT-EPOCH", "#MEMBERS"),
        (group.id, coordinator, group.state, str(group.epoch), str(group.target_epoch), str(len(group.members))),
    ]
    first = _width([group.id])
    second = max(WIDEST, len(coordinator))
    return _table(
        f"{name:<{first}} {address:<{second}} {group_state:<{NARROW}} "
        + (f"{epoch:<12} {assigned:<17} " if verbose else "")
        + count
        for name, address, group_state, epoch, assigned, count in rows
    )


def group_data(group: Group, starts: Starts | None) -> dict[str, object]:
    """A group for --output json. `starts` is None if offsets are not shown."""
    data = consumer_groups.group_data(group, None)
    if starts is not None:
        data["offsets"] = [
            {
                "topic": topic,
                "partition": partition,
                "startOffset": start and start.offset,
                "leaderEpoch": start and start.leader_epoch,
                "lag": start and start.lag,
            }
            for (topic, partition), start in starts.items()
        ]
    return data


def undeletable(name: str, state: str | None) -> DeletionError:
    """Return Kafka's error message for a group that cannot be deleted.

    `state` is None if there is no such share group.
    """
    if state is None:
        return DeletionError(exception_class(ErrorCode.GROUP_ID_NOT_FOUND), f"Group '{name}' is not a share group.")
    if state == DEAD:
        return DeletionError("java.lang.IllegalStateException", f"Share group '{name}' group state is DEAD.")
    return DeletionError(exception_class(ErrorCode.NON_EMPTY_GROUP), f"Share group '{name}' is not EMPTY.")


def deleted_offsets(errors: Mapping[str, BrokerError | None], group_error: BrokerError | None) -> str:
    """Format the result of --delete-offsets, with one row per topic."""
    error = ""
    first_error = group_error or next((rejected for rejected in errors.values() if rejected), None)
    if first_error and first_error.code in GROUP_ERRORS:
        error = f"\nError: {first_error.message}\n"
    elif first_error and first_error.code not in TOPIC_ERRORS:
        error = f"\nError: Encounter some unknown error: {exception_class(first_error.code)}: {first_error.message}\n"
    width = _width(errors)
    rows = [
        ("TOPIC", "STATUS"),
        *((topic, f"Error: {rejected.message}" if rejected else "Successful") for topic, rejected in errors.items()),
    ]
    return error + _table(f"{topic:<{width}} {status}" for topic, status in rows)


def plan_data(group: str, offsets: Mapping[TopicPartition, int], current: Starts) -> list[dict[str, object]]:
    """Return the current and new start offsets of a reset, for --output json."""
    return [
        {
            "group": group,
            "topic": topic,
            "partition": partition,
            "startOffset": start.offset if (start := current.get(TopicPartition(topic, partition))) else None,
            "newOffset": offset,
        }
        for (topic, partition), offset in offsets.items()
    ]


def reset_preview(
    group: str, offsets: Mapping[TopicPartition, int], current: Starts, *, as_table: bool = False
) -> list[str]:
    """Return lines that show how many records per partition a share group's offset reset skips or redelivers."""
    rows = []
    for partition, offset in sorted(offsets.items()):
        start = current.get(partition)
        rows.append(
            PreviewRow(group, partition, str(start.offset) if start else "none", offset, _effect(start, offset))
        )
    return [*preview_lines(rows, as_table=as_table), f"{count_with_s(len(offsets), 'partition')}."]


def _effect(start: ShareStart | None, offset: int) -> str:
    if start is None:
        return "nothing was read"
    if offset < start.offset:
        return f"delivers {count_with_s(start.offset - offset, 'record')} again"
    skipped = offset - start.offset if start.lag is None else min(start.lag, offset - start.offset)
    # The lag excludes records that were acknowledged after the start offset; brokers do not report which ones.
    return f"skips up to {count_with_s(skipped, 'record')}" if skipped else "as it is"


def change(change: ChangeEntry) -> str:
    """Format a recorded change of share group offsets as one line of the command's history.

    Older journal entries lack the new offsets.
    """
    new = {_key(entry): entry["startOffset"] for entry in change.new or ()}
    values = [
        f"{entry['topic']}-{entry['partition']} {_offsets(entry['startOffset'], new, _key(entry))}"
        for entry in change.former
    ]
    groups = ", ".join(dict.fromkeys(str(entry["group"]) for entry in change.former))
    return f"{change.id}  {change.what} of {groups}: {few_of(values)}"


def _key(entry: Row) -> tuple[object, ...]:
    return entry["group"], entry["topic"], entry["partition"]


def _offsets(previous: object, new: Mapping[tuple[object, ...], object], key: tuple[object, ...]) -> str:
    before = "none" if previous is None else previous
    return f"{before} -> {new[key]}" if key in new else f"was {before}"


def _table(lines: Iterable[str]) -> str:
    """Join lines into a table that begins with an empty line, as Kafka's tables do."""
    return "".join(f"\n{line}" for line in lines) + "\n"


def _width(texts: Iterable[str]) -> int:
    return max([NARROW, *map(len, texts)])
