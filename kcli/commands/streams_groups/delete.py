"""kcli streams-groups --delete, --delete-offsets."""

from collections.abc import Mapping, Sequence
from typing import Any

from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.resources import Resources
from kcli.client.admin import Admin
from kcli.client.model.groups import EMPTY
from kcli.command_line import confirmation, dry_runs, unknown
from kcli.command_line.confirmation import Prompt
from kcli.commands.streams_groups import describe, plan, render
from kcli.errors import BrokerError
from kcli.groups import delete_committed, lookup, results
from kcli.groups.changes import GroupDeletion
from kcli.groups.options import GroupsRequest
from kcli.report import Report
from kcli.topics.changes import StreamsTopics
from kcli.topics.render.offsets import java_exception


def delete(admin: Admin, request: GroupsRequest, *, all_internal: bool) -> Report:
    missing: lookup.Failed = {}
    states = {listed.id: listed.state for listed in lookup.list_groups(admin, missing, lookup.STREAMS)}
    names = tuple(states) if request.all_groups else tuple(dict.fromkeys(request.group))
    empty = [name for name in names if states.get(name) == EMPTY]
    internal, notes = _internal_topics(admin, empty) if all_internal else ({}, "")
    if request.dry_run:
        reasons = [render.undeletable(name, states.get(name)).partition(": ")[2] for name in names if name not in empty]
        changes = [f"delete the streams group {name}" for name in empty]
        changes += [f"delete the topic {topic}" for topics in internal.values() for topic in topics]
        return dry_runs.report(changes, (*notes.splitlines(), *reasons, *unknown.error_lines(missing)))
    topic_names = [topic for topics in internal.values() for topic in topics]
    streams_topics = StreamsTopics(admin, topic_names, is_shown=confirmation.is_interactive())
    lines = [*(f"  {name}" for name in empty), *(f"  topic {topic}" for topic in topic_names)]
    prompt = Prompt([*lines, *streams_topics.preview.lines], "Delete these?", request.yes)
    deletion = GroupDeletion(admin, admin.delete_streams_groups).plan(empty)
    deletion = deletion._replace(precondition=streams_topics.require_still_empty)
    errors = execute_change(deletion, prompt if request.all_groups or internal else NoPrompt.NO_LOSS)
    failed = {name: render.undeletable(name, states.get(name)) for name in names if name not in empty}
    failed |= {name: java_exception(rejected) for name, rejected in errors.items() if rejected}
    deleted = [name for name in empty if name not in failed]
    rejected_topics = delete_internal_topics(
        streams_topics, {name: internal[name] for name in deleted if name in internal}, deletion.resources
    )
    text = notes + render.deleted(deleted, failed, rejected_topics)
    reasons_by_group = {name: reason.partition(": ")[2] for name, reason in failed.items()}
    data = {
        "action": "delete",
        "deleted": deleted,
        "failed": [{"group": name, "message": reason} for name, reason in reasons_by_group.items()],
        "deletedTopics": [
            topic for name, rejections in rejected_topics.items() for topic in internal[name] if topic not in rejections
        ],
        "failedTopics": failed_topics(rejected_topics),
    }
    has_failed = bool(failed or any(rejected_topics.values()) or notes)
    report = Report(text, data, unknown.error_lines(missing), failed=has_failed)
    return report if all_internal else results.deletion_report(report, deleted, reasons_by_group)


def delete_internal_topics(
    streams_topics: StreamsTopics, internal: Mapping[str, Sequence[str]], main_change: Resources[Any, Any]
) -> dict[str, dict[str, BrokerError]]:
    """Delete the topics of each group, and return the errors by group, then by topic."""
    errors = streams_topics.delete([topic for topics in internal.values() for topic in topics], main_change)
    return {group: {topic: errors[topic] for topic in topics if topic in errors} for group, topics in internal.items()}


def failed_topics(rejections: Mapping[str, Mapping[str, BrokerError]]) -> list[dict[str, object]]:
    """Return the JSON output for the topics that could not be deleted, from errors keyed by group, then by topic."""
    return [
        {"topic": topic, "error": rejected.name, "message": rejected.message}
        for topics in rejections.values()
        for topic, rejected in topics.items()
    ]


def _internal_topics(admin: Admin, names: Sequence[str]) -> tuple[dict[str, tuple[str, ...]], str]:
    """Return each group's internal topics to delete, and Kafka's notes on those skipped for nonstandard names."""
    groups = describe.describe_groups(admin, names, {}) if names else {}
    topics = {name: plan.own_topics(name, group.internal) for name, group in groups.items()}
    notes = [render.not_inferred(name, topic) for name, (_, others) in topics.items() for topic in others]
    return {name: own for name, (own, _) in topics.items() if own}, "".join(notes)


def delete_offsets(admin: Admin, request: GroupsRequest) -> Report:
    (name,) = request.group
    if not request.all_topics:
        return delete_committed.delete_offsets(
            admin, name, *delete_committed.partitions_of_topics(admin, request.topic), dry_run=request.dry_run
        )
    sources = describe.describe_groups(admin, [name], {})[name].sources
    committed = lookup.committed_offsets(admin, [name], {})[name]
    partitions = tuple(sorted(partition for partition in committed if partition.topic in sources))
    return delete_committed.delete_offsets(admin, name, partitions, {}, dry_run=request.dry_run)
