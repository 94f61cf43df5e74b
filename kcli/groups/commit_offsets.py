"""Committing new offsets for groups, after the former ones were written to the journal."""

from collections.abc import Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, OffsetReset
from kcli.command_line import confirmation, suggestions
from kcli.command_line.printing import print_safely
from kcli.errors import Refused
from kcli.groups.journal import JOURNAL, record_change
from kcli.groups.render import resets as render
from kcli.groups.reset_scenario import Offsets


def commit_resets(
    admin: Admin, plans: Mapping[str, Sequence[OffsetReset]], current: Mapping[str, Offsets], what: str
) -> tuple[dict[str, tuple[OffsetReset, ...]], tuple[str, ...]]:
    """Commit new offsets by group. Returns the committed ones, and a line for each refusal.

    current  committed offsets: if the offset stays the same, its metadata are kept
    what     the name of the change in the journal
    """
    former = {name: {(row.topic, row.partition): row.current for row in rows} for name, rows in plans.items() if rows}
    new = {
        name: {(row.topic, row.partition): CommittedOffset(row.new_offset) for row in rows}
        for name, rows in plans.items()
    }
    entry = record_change(admin, what, former, {name: new[name] for name in former})
    committed: dict[str, tuple[OffsetReset, ...]] = {}
    answers: dict[str, Mapping[TopicPartition, Refused | None]] = {}
    for name, rows in plans.items():
        offsets = {}
        for key, offset in new[name].items():
            before = current.get(name, {}).get(key)
            offsets[key] = before if before and before.offset == offset.offset else offset
        answers[name] = alter_offsets(admin, name, offsets)
        committed[name] = tuple(row for row in rows if answers[name].get((row.topic, row.partition)) is None)
    if not any(committed.values()):
        JOURNAL.forget(entry)
    elif entry is not None and confirmation.is_interactive():
        command = suggestions.suggest_command("consumer-groups", "undo", entry)
        print_safely(f"To undo this: {command}", err=True)
    return committed, render.failures(answers)


def alter_offsets(admin: Admin, group: str, offsets: Offsets) -> Mapping[TopicPartition, Refused | None]:
    """Commit for one group. If the whole request is refused, so is each partition."""
    if not offsets:
        return {}
    try:
        return admin.alter_group_offsets(group, offsets)
    except Refused as refused:
        return dict.fromkeys(offsets, refused)
