"""kcli share-groups --delete, --delete-offsets."""

from kcli.changes.execution import NoPrompt, execute_change
from kcli.client.admin import Admin
from kcli.client.model.groups import EMPTY
from kcli.command_line import dry_runs, unknown
from kcli.command_line.confirmation import Prompt
from kcli.commands.share_groups import render
from kcli.commands.share_groups.resources import ShareGroupDeletion, StartOffsetDeletion, read_starts
from kcli.errors import BrokerError
from kcli.groups import lookup, results
from kcli.groups.options import GroupsRequest
from kcli.report import Report
from kcli.topics.render.offsets import java_exception
from kcli_protocol.errors import ErrorCode


def delete(admin: Admin, request: GroupsRequest) -> Report:
    missing: lookup.Failed = {}
    states = {listed.id: listed.state for listed in lookup.list_groups(admin, missing, lookup.SHARE)}
    names = tuple(states) if request.all_groups else tuple(dict.fromkeys(request.group))
    empty = [name for name in names if states.get(name) == EMPTY]
    if request.dry_run:
        reasons = [render.undeletable(name, states.get(name)).partition(": ")[2] for name in names if name not in empty]
        return dry_runs.report(
            (f"delete the share group {name}" for name in empty), (*reasons, *unknown.error_lines(missing))
        )
    prompt = Prompt([f"  {name}" for name in empty], "Delete these share groups?", request.yes)
    deletion = ShareGroupDeletion(admin).plan("delete", empty)
    errors = execute_change(deletion, prompt if request.all_groups else NoPrompt.NO_LOSS)
    failed = {name: render.undeletable(name, states.get(name)) for name in names if name not in empty}
    failed |= {name: java_exception(rejected) for name, rejected in errors.items() if rejected}
    deleted = [name for name in empty if name not in failed]
    reasons_by_group = {name: reason.partition(": ")[2] for name, reason in failed.items()}
    data = {
        "action": "delete",
        "deleted": deleted,
        "failed": [{"group": name, "message": reason} for name, reason in reasons_by_group.items()],
    }
    report = Report(render.deleted(deleted, failed), data, unknown.error_lines(missing), failed=bool(failed))
    return results.deletion_report(report, deleted, reasons_by_group)


def delete_offsets(admin: Admin, request: GroupsRequest) -> Report:
    (name,) = request.group
    topics = sorted(set(request.topic))
    if request.dry_run:
        read_topics = {topic for topic, _ in read_starts(admin, [name]).get(name, {})}
        return dry_runs.report(f"delete the offsets of {name} in {topic}" for topic in topics if topic in read_topics)
    group_error = None
    errors_by_topic: dict[str, BrokerError | None] = {}
    try:
        errors = execute_change(StartOffsetDeletion(admin, name).plan("delete-offsets", topics), NoPrompt.NO_LOSS)
        errors_by_topic = {topic_name: errors[topic_name] for topic_name in topics}
    except BrokerError as error:
        if error.code == ErrorCode.UNSUPPORTED_VERSION:
            raise
        group_error = error
        errors_by_topic = dict.fromkeys(topics, error)
    failed = {topic_name: error for topic_name, error in errors_by_topic.items() if error}
    data = {
        "action": "delete-offsets",
        "group": name,
        "deleted": [topic_name for topic_name in errors_by_topic if topic_name not in failed],
        "failed": [
            {"topic": topic_name, "error": error.name, "message": error.message} for topic_name, error in failed.items()
        ],
    }
    return Report(render.deleted_offsets(errors_by_topic, group_error), data, failed=bool(failed))
