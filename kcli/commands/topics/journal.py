"""The journal of topics, with kcli topics history and undo. An undo never deletes records, and cannot restore any."""

from collections.abc import Iterable, Mapping, Sequence
from typing import TypedDict

from kcli.changes import change_history
from kcli.changes.journal import UNDO, Change, journal_of_changes
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, CreatedTopic, NewTopic, Topic
from kcli.client.model.offsets import EARLIEST, LATEST
from kcli.client.transport import request_trace
from kcli.command_line import confirmation, options
from kcli.errors import Failure, Refused, few_of
from kcli.report import Report
from kcli.text.units import count_of

JOURNAL = journal_of_changes("topics")
ALTER = "alter"
# The source of a topic's own settings.
OWN = "DYNAMIC_TOPIC_CONFIG"


class RecordedTopic(TypedDict):
    """A topic in an entry. `configs` has its own settings, or is None if they were not read."""

    topic: str
    id: str
    partitionCount: int
    replicationFactor: int
    configs: Mapping[str, str] | None


def record_creation(admin: Admin, topic: CreatedTopic, configs: Mapping[str, str]) -> None:
    """Write an entry after a topic was created: only then its id is known."""
    JOURNAL.add(admin.cluster_id(), "create", former=[], new=[_created(topic, configs)])


def record_growth(admin: Admin, topics: Sequence[Topic], partitions: int) -> None:
    """Write an entry after topics got more partitions, given the topics as they were before."""
    former = [_existing(topic, None) for topic in topics]
    JOURNAL.add(admin.cluster_id(), ALTER, former=former, new=[{**row, "partitionCount": partitions} for row in former])


def delete_topics(admin: Admin, topics: Sequence[Topic], undoes: str | None = None) -> Mapping[str, Refused | None]:
    """Delete topics after they were written to the journal, with their settings. Returns the error of each."""
    # A user may delete a topic without the right to see its settings.
    with request_trace.optional_requests():
        answers = admin.describe_configs([ConfigResource("topic", topic.name) for topic in topics], defaults=())
    configs = {
        resource.name: {row.name: row.value for row in rows if row.source == OWN and row.value is not None}
        for resource, rows in answers.items()
        if not isinstance(rows, Refused)
    }
    former = [_existing(topic, configs.get(topic.name)) for topic in topics]
    entry = JOURNAL.add(admin.cluster_id(), UNDO if undoes else "delete", former=former, new=[], undoes=undoes)
    refusals = admin.delete_topics([topic.name for topic in topics])
    if all(refusals.values()):
        JOURNAL.forget(entry)
    return refusals


def _created(topic: CreatedTopic, configs: Mapping[str, str]) -> RecordedTopic:
    return RecordedTopic(
        topic=topic.name,
        id=topic.id,
        partitionCount=topic.partitions,
        replicationFactor=topic.replication_factor,
        configs=dict(configs),
    )


def _existing(topic: Topic, configs: Mapping[str, str] | None) -> RecordedTopic:
    return RecordedTopic(
        topic=topic.name,
        id=topic.id,
        partitionCount=len(topic.partitions),
        replicationFactor=min((len(partition.replicas) for partition in topic.partitions), default=1),
        configs=configs,
    )


def _line(change: Change) -> str:
    names = few_of([row["topic"] for row in change.former or change.new])
    if change.what == ALTER:
        return f"{change.id}  grew {names} to {count_of(change.new[0]['partitionCount'], 'partition')}"
    return f"{change.id}  {'undo: ' if change.what == UNDO else ''}{'deleted' if change.former else 'created'} {names}"


history = change_history.history_command(
    JOURNAL, "List the topics that were created, deleted or given more partitions from here.", _line
)


@change_history.undo_command(JOURNAL)
@options.connection
@options.output
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Delete a new topic if it is still empty, or create a deleted one again, without its records."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"deleted": [], "dryRun": dry_run})
    if change.what == ALTER:
        raise Failure(
            "Partitions cannot be removed from a topic",
            "To undo an earlier change, name it: 'kcli topics history' lists them.",
        )
    return (_create_again if change.former else _delete_again)(admin, change, dry_run=dry_run, yes=yes)


def _create_again(admin: Admin, change: Change, *, dry_run: bool, yes: bool) -> Report:
    existing = {topic.name for topic in admin.list_topics()}
    rows: list[RecordedTopic] = [row for row in change.former if row["topic"] not in existing]
    data = {"restored": [row["topic"] for row in rows], "dryRun": dry_run}
    if not rows:
        return Report("The topics of that change exist.\n", data)
    lines = [*map(_creation_line, rows), "Records and the offsets of groups cannot be restored."]
    if dry_run:
        return Report(_outlook(lines), data)
    confirmation.confirm_plan(lines, "Undo the change?", yes=yes, subject=confirmation.Subject(admin))
    topics = [
        NewTopic(row["topic"], row["partitionCount"], row["replicationFactor"], (), row["configs"] or {})
        for row in rows
    ]
    answers = admin.create_topics(topics)
    created = [
        _created(answer, topic.configs)
        for topic, answer in zip(topics, answers, strict=True)
        if not isinstance(answer, Refused)
    ]
    if created:
        JOURNAL.add(admin.cluster_id(), UNDO, former=[], new=created, undoes=change.id)
    _raise_refusal(answers)
    return Report("".join(f"Created topic {topic.name}, without records.\n" for topic in topics), data)


def _creation_line(row: RecordedTopic) -> str:
    configs = row["configs"]
    settings = ["its settings are unknown"] if configs is None else map("=".join, configs.items())
    layout = [count_of(row["partitionCount"], "partition"), f"replication factor {row['replicationFactor']}"]
    return f"  create {row['topic']}: {', '.join([*layout, *settings])}"


def _delete_again(admin: Admin, change: Change, *, dry_run: bool, yes: bool) -> Report:
    ids = {row["topic"]: row["id"] for row in change.new}
    topics = [topic for topic in admin.describe_topics([*ids]) if topic.id == ids[topic.name]]
    names = [topic.name for topic in topics]
    data = {"deleted": names, "dryRun": dry_run}
    if not topics:
        return Report("The topics of that change were deleted already.\n", data)
    _require_empty(admin, topics)
    lines = [f"  delete {name}, which has no records" for name in names]
    if dry_run:
        return Report(_outlook(lines), data)
    confirmation.confirm_plan(lines, "Undo the change?", yes=yes, subject=confirmation.Subject(admin, names))
    # While the user was asked, the topics may have got records, also in new partitions.
    _require_empty(admin, admin.describe_topics(names))
    _raise_refusal(delete_topics(admin, topics, change.id).values())
    return Report("".join(f"Deleted topic {name}.\n" for name in names), data)


def _require_empty(admin: Admin, topics: Sequence[Topic]) -> None:
    """Check that these topics are known to have no records. Raises Failure."""
    keys = [(topic.name, partition.id) for topic in topics for partition in topic.partitions]
    starts, ends = (admin.list_offsets(dict.fromkeys(keys, place)) for place in (EARLIEST, LATEST))
    for key in keys:
        start, end = starts[key], ends[key]
        is_known = not isinstance(start, Refused) and not isinstance(end, Refused)
        if isinstance(start, Refused) or isinstance(end, Refused) or start.offset < end.offset:
            raise Failure(
                f"Topic {key[0]} {'has' if is_known else 'may have'} records, so undo does not delete it",
                "To delete it with its records:",
                command=("topics", "--delete", "--topic", key[0]),
            )


def _outlook(lines: Sequence[str]) -> str:
    return "".join(f"{line}\n" for line in ("This would change:", *lines)) + change_history.NOTHING_CHANGED


def _raise_refusal(answers: Iterable[object]) -> None:
    for answer in answers:
        if isinstance(answer, Refused):
            raise answer
