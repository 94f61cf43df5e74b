"""Committing new offsets for groups."""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import Change, NoPrompt, carry_out
from kcli.changes.resources import TopicIds
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset, OffsetReset
from kcli.command_line import confirmation, suggestions
from kcli.command_line.confirmation import Prompt
from kcli.groups.changes import CommittedOffsets, GroupPartition, Offsets, by_group
from kcli.groups.render import resets as render
from kcli.printing import print_message

Resets = Mapping[str, Sequence[OffsetReset]]
OffsetChange = Change[GroupPartition, CommittedOffset | None]


def plan_commit(
    admin: Admin, resets: Resets, known: Mapping[str, Offsets], topic_ids: TopicIds | None, *, is_relative: bool
) -> OffsetChange:
    """The change that commits new offsets by group.

    known        committed offsets: one that is committed again keeps its metadata
    is_relative  whether the new offsets were computed from the committed ones
    """
    former: dict[GroupPartition, CommittedOffset | None] = {}
    new: dict[GroupPartition, CommittedOffset | None] = {}
    for group, rows in resets.items():
        for row in rows:
            partition = TopicPartition(row.topic, row.partition)
            same = known.get(group, {}).get(partition)
            former[group, partition] = row.current
            new[group, partition] = same if same and same.offset == row.new_offset else CommittedOffset(row.new_offset)
    return Change(CommittedOffsets(admin), former, new, "reset-offsets", topic_ids, is_derived=is_relative)


def commit_resets(change: OffsetChange, resets: Resets, prompt: Prompt | NoPrompt) -> tuple[Resets, tuple[str, ...]]:
    """Carry out the change for these resets. Returns the committed ones, and a line for each error."""
    errors = carry_out(change, prompt)
    committed = {
        group: [row for row in rows if errors[group, TopicPartition(row.topic, row.partition)] is None]
        for group, rows in resets.items()
    }
    if change.resources.entry is not None and confirmation.is_interactive():
        command = suggestions.suggest_command("undo", change.resources.entry)
        print_message(f"To undo this: {command}")
    return committed, render.failures(by_group(errors))
