"""kcli topics history and undo. An undo never deletes records, and cannot restore any."""

from collections.abc import Mapping, Sequence

from kcli.changes import change_history
from kcli.changes.effects.record_counts import count_records
from kcli.changes.execution import NoPrompt, execute_change, raise_first_error
from kcli.changes.journal import UNDO, ChangeEntry
from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.changes.undo import (
    DIFFERS,
    WILL_DIFFER,
    difference_lines,
    finish_undo,
    print_differences,
    warn_of_unchecked_topics,
)
from kcli.client.admin import Admin
from kcli.client.model import ZERO_ID, NewTopic
from kcli.command_line import options
from kcli.command_line.confirmation import Prompt
from kcli.errors import BrokerError, Failure, few_of
from kcli.printing import print_message
from kcli.reassignments.topic_creation import find_rules
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.units import count_of
from kcli.topics.changes import (
    JOURNAL,
    UNKNOWN_ID,
    RecordedTopic,
    TopicDeletion,
    TopicRestoration,
    read_layouts,
)
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

ALTER = "alter"
QUESTION = "Undo the change?"
LOST_RECORDS = "Records and committed offsets cannot be restored."
TOPICS_EXIST = "The topics of that change exist.\n"


def _line(change: ChangeEntry) -> str:
    names = few_of([topic["topic"] for topic in change.former or change.new])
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
    return (_recreate_topics if change.former else _delete_created_topics)(admin, change, dry_run=dry_run, yes=yes)


def _recreate_topics(admin: Admin, change: ChangeEntry, *, dry_run: bool, yes: bool) -> Report:
    """Undo a topic deletion by creating the topics again, without their records.

    Creation is requested for all topics, since a lagging broker may still report a deleted topic.
    """
    deleted: dict[str, RecordedTopic] = {topic["topic"]: topic for topic in change.former}
    current = read_layouts(admin, deleted)
    absent = [name for name in deleted if name not in current or current[name]["id"] == deleted[name]["id"] != ZERO_ID]
    differences = _differences(deleted, {name: layout for name, layout in current.items() if name not in absent})
    lines = [*(f"  create {name}: {_layout(deleted[name])}" for name in absent), LOST_RECORDS]
    topics = _placed(admin, [*map(_new_topic, deleted.values())])
    if dry_run:
        print_differences(WILL_DIFFER, differences)
        return Report(_dry_run_text(lines) if absent else TOPICS_EXIST, {"restored": absent, "dryRun": True})
    restoration = TopicRestoration(admin, topics)
    prompt = Prompt([*difference_lines(WILL_DIFFER, differences), *lines], QUESTION, yes)
    raise_first_error(execute_change(restoration.plan(UNDO, change.id), prompt if absent else NoPrompt.NO_LOSS))
    change_history.settle_undo(JOURNAL, change)
    others = read_layouts(admin, restoration.taken) if restoration.taken else {}
    created = [name for name in deleted if name not in restoration.taken]
    differences = _differences(deleted, {name: others.get(name) for name in deleted if name in restoration.taken})
    differences += [
        f"the configs of topic {name}, which are unknown" for name in created if deleted[name]["configs"] is None
    ]
    finish_undo(JOURNAL, restoration.entry, differences)
    text = "".join(f"Created topic {name}, without records.\n" for name in created)
    has_failed = any(not _has_layout(others.get(name), deleted[name]) for name in restoration.taken)
    return Report(
        text or ("" if differences else TOPICS_EXIST), {"restored": created, "dryRun": False}, failed=has_failed
    )


def _new_topic(topic: RecordedTopic) -> NewTopic:
    return NewTopic(
        topic["topic"], topic["partitionCount"], topic["replicationFactor"] or None, (), topic["configs"] or {}
    )


def _placed(admin: Admin, topics: Sequence[NewTopic]) -> list[NewTopic]:
    """Place the topics by their rules. A rejected topic stays as it is, so that the undo deals with the error."""
    rules = find_rules(admin, [topic.name for topic in topics])
    planned = rules.place_topics(topics, lambda text: print_message(f"Warning: {text}")) if rules else topics
    return [placed if isinstance(placed, NewTopic) else topic for topic, placed in zip(topics, planned, strict=True)]


def _differences(deleted: Mapping[str, RecordedTopic], current: Mapping[str, RecordedTopic | None]) -> list[str]:
    """Return a message for each deleted topic whose name another topic now uses.

    A value of None in `current` means that the topic exists, but the broker does not report it yet.
    """
    lines = []
    for name, layout in current.items():
        original = deleted[name]
        if not _has_layout(layout, original):
            present = "" if layout is None else f" ({_layout(layout)})"
            lines.append(f"topic {name} ({_layout(original)}): another topic has this name{present}")
        elif layout is not None and layout["id"] != original["id"]:
            lines.append(f"topic {name}: another topic with the same layout has this name")
    return lines


def _has_layout(current: RecordedTopic | None, deleted: RecordedTopic) -> bool:
    """Return whether `current` is the deleted topic (same ID), or equals it except for the ID, as after an undo."""
    return current is not None and (
        current["id"] == deleted["id"] != ZERO_ID or {**current, "id": deleted["id"]} == deleted
    )


def _layout(topic: RecordedTopic) -> str:
    configs = topic["configs"]
    overrides = ["its configs are unknown"] if configs is None else map("=".join, configs.items())
    layout = [
        count_of(topic["partitionCount"], "partition"),
        f"replication factor {topic['replicationFactor'] or 'unknown'}",
    ]
    return ", ".join([*layout, *overrides])


def _delete_created_topics(admin: Admin, change: ChangeEntry, *, dry_run: bool, yes: bool) -> Report:
    ids = {topic["topic"]: topic["id"] for topic in change.new}
    existing = admin.describe_topics([*ids])
    if unproven := [topic.name for topic in existing if ids[topic.name] == UNKNOWN_ID]:
        raise _not_deleted(unproven[0], f"Cannot determine whether {change.id} created topic {unproven[0]}")
    _require_reported(admin, sorted(ids.keys() - {topic.name for topic in existing}))
    # Some services report the id of a new topic only in their metadata, and others only when they create it.
    if unchecked := [topic.name for topic in existing if ZERO_ID in (topic.id, ids[topic.name])]:
        warn_of_unchecked_topics(unchecked, change.id)
    topics = [topic for topic in existing if topic.id == ids[topic.name] or topic.name in unchecked]
    differences = [
        f"topic {topic.name}: it was deleted and recreated since, and the new topic is not deleted"
        for topic in existing
        if topic not in topics
    ]
    names = [topic.name for topic in topics]
    data = {"deleted": names, "dryRun": dry_run}
    if not topics:
        if not dry_run:
            change_history.settle_undo(JOURNAL, change)
        print_differences(DIFFERS, differences)
        return Report("The topics of that change were deleted already.\n", data)
    _require_empty(admin, names)
    lines = [f"  delete {name}, which has no records" for name in names]
    if dry_run:
        print_differences(WILL_DIFFER, differences)
        return Report(_dry_run_text(lines), data)
    deletion = TopicDeletion(admin, topics).plan(UNDO, change.id)
    deletion = deletion._replace(is_derived=True, precondition=lambda: _require_empty(admin, names))
    prompt = Prompt([*difference_lines(WILL_DIFFER, differences), *lines], QUESTION, yes)
    raise_first_error(execute_change(deletion, prompt))
    finish_undo(JOURNAL, deletion.resources.entry, differences)
    return Report("".join(f"Deleted topic {name}.\n" for name in names), data)


def _require_reported(admin: Admin, missing: Sequence[str]) -> None:
    """Raise Failure if the controller knows a topic in `missing` that the broker does not report yet.

    Deleting such a topic by name could remove records.
    """
    topics = [NewTopic(name, None, None, (), {}) for name in missing]
    results = if_allowed(lambda: admin.create_topics(topics, validate_only=True) if topics else ())
    if not isinstance(results, Unknown):
        for name, result in zip(missing, results, strict=True):
            if isinstance(result, BrokerError) and result.code == ErrorCode.TOPIC_ALREADY_EXISTS:
                raise Failure(
                    f"Topic {name} exists, but the broker does not report it yet, so its records cannot be counted",
                    f"{change_history.NOTHING_CHANGED.strip()} Run the command again.",
                )


def _require_empty(admin: Admin, names: Sequence[str]) -> None:
    """Raise Failure unless all topics in `names` are known to be empty."""
    for name, count in count_records(admin, dict.fromkeys(names, LATEST), is_preview=False).items():
        if count is None:
            cause = "Not all of its replicas have confirmed that it is empty. If a broker is down, try again later.\n"
            raise _not_deleted(name, f"Topic {name} may have records", cause)
        if count:
            raise _not_deleted(name, f"Topic {name} has records")


def _not_deleted(name: str, reason: str, cause: str = "") -> Failure:
    return Failure(
        f"{reason}, so undo does not delete it",
        f"{cause}To delete it with its records:",
        command=("topics", "--delete", "--topic", name),
    )


def _dry_run_text(lines: Sequence[str]) -> str:
    return join_lines(("This would change:", *lines)) + change_history.NOTHING_CHANGED
