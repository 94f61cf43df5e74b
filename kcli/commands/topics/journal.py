"""kcli topics history and undo. An undo never deletes records, and cannot restore any."""

from collections.abc import Sequence

from kcli.changes import change_history
from kcli.changes.execution import carry_out, raise_first_error
from kcli.changes.journal import UNDO, ChangeEntry
from kcli.changes.undo import warn_of_unchecked_topics
from kcli.client.admin import Admin
from kcli.client.model import ZERO_ID, NewTopic
from kcli.command_line import options
from kcli.command_line.confirmation import Prompt
from kcli.errors import Failure, few_of
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.units import count_of
from kcli.topics.changes import JOURNAL, UNKNOWN_ID, RecordedTopic, TopicCreation, TopicDeletion
from kcli.topics.record_counts import count_records_before
from kcli_protocol.special_timestamps import LATEST

ALTER = "alter"
QUESTION = "Undo the change?"


def _line(change: ChangeEntry) -> str:
    names = few_of([row["topic"] for row in change.former or change.new])
    if change.what == ALTER:
        return f"{change.id}  grew {names} to {count_of(change.new[0]['partitionCount'], 'partition')}"
    return f"{change.id}  {'undo: ' if change.what == UNDO else ''}{'deleted' if change.former else 'created'} {names}"


history = change_history.history_command(
    JOURNAL, "List the topic creations, deletions and partition increases made from this machine.", _line
)


@change_history.undo_command(JOURNAL)
@options.connection
@options.output
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Delete a newly created topic if it is still empty, or recreate a deleted topic without its records."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"deleted": [], "dryRun": dry_run})
    if change.what == ALTER:
        raise Failure(
            "Partitions cannot be removed from a topic",
            "To undo an earlier change, specify its id from 'kcli topics history'.",
        )
    return (_create_again if change.former else _delete_again)(admin, change, dry_run=dry_run, yes=yes)


def _create_again(admin: Admin, change: ChangeEntry, *, dry_run: bool, yes: bool) -> Report:
    existing = {topic.name for topic in admin.list_topics()}
    rows: list[RecordedTopic] = [row for row in change.former if row["topic"] not in existing]
    data = {"restored": [row["topic"] for row in rows], "dryRun": dry_run}
    if not rows:
        change_history.settle_undo(JOURNAL, change)
        return Report("The topics of that change exist.\n", data)
    lines = [*map(_creation_line, rows), "Records and committed offsets cannot be restored."]
    if dry_run:
        return Report(_outlook(lines), data)
    topics = [
        NewTopic(row["topic"], row["partitionCount"], row["replicationFactor"] or None, (), row["configs"] or {})
        for row in rows
    ]
    raise_first_error(carry_out(TopicCreation(admin, topics).plan(UNDO, change.id), Prompt(lines, QUESTION, yes)))
    text = "".join(f"Created topic {topic.name}, without records.\n" for topic in topics)
    unknown = [row["topic"] for row in rows if row["configs"] is None]
    return Report(text, data, advice=f"The previous configs of {few_of(unknown)} are unknown." if unknown else None)


def _creation_line(row: RecordedTopic) -> str:
    configs = row["configs"]
    settings = ["its configs are unknown"] if configs is None else map("=".join, configs.items())
    layout = [
        count_of(row["partitionCount"], "partition"),
        f"replication factor {row['replicationFactor'] or 'unknown'}",
    ]
    return f"  create {row['topic']}: {', '.join([*layout, *settings])}"


def _delete_again(admin: Admin, change: ChangeEntry, *, dry_run: bool, yes: bool) -> Report:
    ids = {row["topic"]: row["id"] for row in change.new}
    existing = admin.describe_topics([*ids])
    if unproven := [topic.name for topic in existing if ids[topic.name] == UNKNOWN_ID]:
        raise _not_deleted(unproven[0], f"Cannot determine whether {change.id} created topic {unproven[0]}")
    if replaced := [topic.name for topic in existing if topic.id != ids[topic.name]]:
        print_message(f"Skipped because they were deleted and recreated: {few_of(replaced)}.")
    if unchecked := [topic.name for topic in existing if topic.id == ZERO_ID]:
        warn_of_unchecked_topics(unchecked, change.id)
    topics = [topic for topic in existing if topic.id == ids[topic.name]]
    names = [topic.name for topic in topics]
    data = {"deleted": names, "dryRun": dry_run}
    if not topics:
        change_history.settle_undo(JOURNAL, change)
        return Report("The topics of that change were deleted already.\n", data)
    _require_empty(admin, names)
    lines = [f"  delete {name}, which has no records" for name in names]
    if dry_run:
        return Report(_outlook(lines), data)
    deletion = TopicDeletion(admin, topics).plan(UNDO, change.id)
    deletion = deletion._replace(is_derived=True, precondition=lambda: _require_empty(admin, names))
    raise_first_error(carry_out(deletion, Prompt(lines, QUESTION, yes)))
    return Report("".join(f"Deleted topic {name}.\n" for name in names), data)


def _require_empty(admin: Admin, names: Sequence[str]) -> None:
    """Check that these topics are known to have no records. Raises Failure."""
    counts = count_records_before(admin, dict.fromkeys(names, LATEST))
    for name in names:
        if counts.get(name) != 0:
            raise _not_deleted(name, f"Topic {name} {'has' if name in counts else 'may have'} records")


def _not_deleted(name: str, reason: str) -> Failure:
    return Failure(
        f"{reason}, so undo does not delete it",
        "To delete it with its records:",
        command=("topics", "--delete", "--topic", name),
    )


def _outlook(lines: Sequence[str]) -> str:
    return "".join(f"{line}\n" for line in ("This would change:", *lines)) + change_history.NOTHING_CHANGED
