"""Why a group is stuck, and the commands that help: the same words for kcli lag, kcli doctor and the monitor."""

from collections.abc import Callable, Sequence

from kcli.client.model.groups import GroupMember
from kcli.command_line.advice_lines import advice_line
from kcli.groups.plan.stuck import MISSING, NO_SCHEMA, NOT_JSON, SIZE, STILL_MS, Difference, StuckPartition
from kcli.report import printable
from kcli.text.shell_commands import line
from kcli.text.units import count_of, format_duration, format_size
from kcli.text.wrapping import wrap_command, wrap_sentence

Words = tuple[str, ...]
MAX_SHOWN = 3  # partitions of a group
ASIDE_SUFFIX = "-skipped"
MAX_TOPIC_LENGTH = 249


def message(stuck: StuckPartition, group: str, partition: str, lag: str) -> str:
    """Describe where a group is stuck and why. `group`, `partition` and `lag` are already formatted for display."""
    place = stuck.place
    if not place.members:
        verb = "has no members, and has stopped"
    elif stuck.is_certain:
        verb = "is stuck"
    else:
        verb = "may be stuck"
    text = f"Group {group} {verb} at offset {place.offset} of {partition}, with a lag of {lag}"
    if place.ahead and place.members:
        text += f", while it has made progress in {count_of(place.ahead, 'other partition')}"
    return f"{text}." if stuck.is_only_stopped else f"{text}. {_cause(stuck)}"


def member_message(stuck: StuckPartition, group: str, member: str) -> str:
    """Describe the member that is stalled in all its partitions. `group` and `member` are formatted for display."""
    place = stuck.place
    assert place.member is not None
    subject = f"Member {member} of group {group}"
    partitions = count_of(len(place.member.assignment), "partition")
    if place.is_proven:
        duration = format_duration(place.watched_ms / 1000)
        return f"{subject} has committed nothing in any of its {partitions} for {duration}."
    others = count_of(place.ahead, "other partition")
    return f"{subject} may be stuck in all of its {partitions}, while the group has made progress in {others}."


def member_name(member: GroupMember) -> str:
    return f"{member.client} at {member.address}"


def once_for_each_member(partitions: Sequence[StuckPartition]) -> list[StuckPartition]:
    """Leave out all but the first of the partitions that are stuck because of the same member."""
    causes: dict[object, StuckPartition] = {}
    for stuck in partitions:
        causes.setdefault(stuck.stuck_member.id if stuck.stuck_member else stuck.place.partition, stuck)
    return [*causes.values()]


def _cause(stuck: StuckPartition) -> str:
    if stuck.is_blocked:
        return "An open transaction starts there, and read_committed consumers are waiting for it to complete."
    if stuck.record is None:
        return f"That record cannot be compared with its neighbors: {stuck.problem}."
    if stuck.difference is None:
        return "That record is similar to its neighbors in schema and size."
    record = (
        "that record" if stuck.record.offset == stuck.place.offset else f"the record at offset {stuck.record.offset}"
    )
    lasting = " The same is true of later records, so skipping it will not help." * stuck.difference.is_lasting
    return f"{_difference(stuck.difference, record)}.{lasting}"


def _difference(difference: Difference, record: str) -> str:
    kind, _, part, actual, usual, _ = difference
    if kind == SIZE:
        sizes = [format_size(int(size or 0)) for size in (actual, usual)]
        return f"The size of {record} is {sizes[0]}; its neighbors are about {sizes[1]}"
    if kind == MISSING:
        return f"The {part} of {record} is null, unlike its neighbors"
    if kind == NOT_JSON:
        return f"The {part} of {record} is not JSON, unlike its neighbors"
    own = "no schema" if kind == NO_SCHEMA else f"schema ID {actual}"
    return f"The {part} of {record} has {own}; its neighbors have {'none' if usual is None else f'schema ID {usual}'}"


def remedy(stuck: StuckPartition) -> tuple[str, tuple[Words, ...]]:
    """Return advice for a stuck partition and its commands, without the options that specify the cluster."""
    place = stuck.place
    (topic, index) = stuck.place.partition
    partition = ("--topic", topic, "--partition", str(index))
    if stuck.is_blocked:
        return "To see its producer:", (("transactions", "describe-producers", *partition),)
    if not stuck.is_certain:
        return "To confirm, watch it for longer:", (
            ("lag", "--group", place.group, "--interval", f"{STILL_MS // 1000}"),
        )
    if stuck.stuck_member:
        return "Check that process. To see its partitions:", (("groups", "describe", "--group", place.group),)
    offset = stuck.record.offset if stuck.record else place.offset
    show = ("console-consumer", *partition, "--offset", str(offset), "--max-messages", "1")
    if stuck.difference and stuck.difference.is_lasting:
        return "Update the consumers to handle such records. To see this one:", (show,)
    # Without consumers there is no evidence that they fail at this record. It may be the first record after a skip.
    if stuck.is_only_stopped:
        return "Start its consumers.", ()
    if not place.members:
        return "Start its consumers, and check their logs for failures on this record. To see it:", (show,)
    aside = topic[: MAX_TOPIC_LENGTH - len(ASIDE_SUFFIX)] + ASIDE_SUFFIX
    offsets = ("--from-offset", str(place.offset), "--until-offset", str(offset + 1))
    # The group may have read a record of an aborted transaction.
    isolation = ("--isolation-level", "read_uncommitted") if stuck.record and stuck.record.is_transactional else ()
    copy = ("copy", *partition, *offsets, *isolation, "--to-topic", aside, "--create")
    scope = ("--group", place.group, "--topic", f"{topic}:{index}")
    skip = ("groups", "reset", *scope, "--to-offset", str(offset + 1))
    return _skipping_advice(stuck), (copy, skip)


def _skipping_advice(stuck: StuckPartition) -> str:
    records = "the record" if stuck.skipped == 1 else f"the {stuck.skipped} records up to it"
    steps = f"back up {records}, stop the consumers, and skip"
    steps += " it" if stuck.skipped == 1 else " them"
    who = ", as a user with Read permission on the topic" if stuck.record is None else ""
    return f"If the consumers' logs show that this is a poison pill, {steps}{who}:"


def text(partitions: Sequence[StuckPartition], cluster_options: Sequence[str], columns: int | None) -> str:
    """Format the `kcli lag` diagnosis and suggested commands for one consumer group's stuck partitions.

    Lines are wrapped to `columns`, unless it is None.
    """
    lines: list[str] = []
    shown = once_for_each_member(partitions)[:MAX_SHOWN]
    for stuck in shown:
        advice, commands = remedy(stuck)
        lines += ["", *wrap_sentence(_named_message(stuck), columns), *wrap_sentence(advice, columns)]
        lines += (
            wrapped
            for words in commands
            for wrapped in wrap_command(advice_line(words, cluster_options), columns, "  ")
        )
    shown_members = {stuck.stuck_member for stuck in shown} - {None}
    if omitted := sum(stuck not in shown and stuck.stuck_member not in shown_members for stuck in partitions):
        lines += ["", f"--output json lists {count_of(omitted, 'more stuck partition')}."]
    return "\n".join(lines)


def data(
    stuck: StuckPartition, cluster_options: Sequence[str], format_count: Callable[[int], str] = str
) -> dict[str, object]:
    """Return a stuck partition as data for --output json (schemas/output/lag.schema.json) and the monitor's page."""
    (topic, index) = stuck.place.partition
    (advice, commands) = remedy(stuck)
    return {
        "group": stuck.place.group,
        "topic": topic,
        "partition": index,
        "committedOffset": stuck.place.offset,
        "recordOffset": stuck.record.offset if stuck.record else None,
        "isCertain": stuck.is_certain,
        "cause": cause_name(stuck),
        **({"member": _member_data(stuck.stuck_member)} if stuck.stuck_member else {}),
        "message": _named_message(stuck, format_count),
        "advice": advice,
        "lines": [line(words, cluster_options) for words in commands],
    }


def _member_data(member: GroupMember) -> dict[str, object]:
    return {"memberId": member.id, "clientId": member.client_id, "host": member.host}


def cause_name(stuck: StuckPartition) -> str:
    """Return why a consumer is stuck as a machine-readable label, such as "open-transaction"."""
    if stuck.is_blocked:
        return "open-transaction"
    return stuck.difference.kind if stuck.difference else "unreadable" if stuck.record is None else "none"


def _named_message(stuck: StuckPartition, format_count: Callable[[int], str] = str) -> str:
    place = stuck.place
    group = f"'{printable(place.group)}'"
    if stuck.stuck_member:
        return member_message(stuck, group, printable(member_name(stuck.stuck_member)))
    return message(stuck, group, str(place.partition), format_count(place.lag))
