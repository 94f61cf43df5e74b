"""kcli consumer-groups --delete, --delete-offsets."""

from collections.abc import Sequence

from kcli.changes.execution import NoPrompt, execute_change
from kcli.client.admin import Admin
from kcli.client.model.groups import DEAD, EMPTY
from kcli.command_line import dry_runs, unknown
from kcli.command_line.confirmation import Prompt
from kcli.errors import BrokerError
from kcli.groups import delete_committed, lookup, results
from kcli.groups.changes import GroupDeletion
from kcli.groups.options import GroupsRequest
from kcli.groups.render import consumer_groups as render
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


def delete(admin: Admin, request: GroupsRequest) -> Report:
    missing: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, missing, all_groups=request.all_groups)
    if request.dry_run:
        return _planned_deletion(admin, names, missing)
    prompt = Prompt([f"  {name}" for name in names], "Delete these groups?", request.yes)
    deletion = GroupDeletion(admin, admin.delete_groups).plan(names)
    errors = execute_change(deletion, prompt if request.all_groups else NoPrompt.NO_LOSS)
    failed = {name: rejected for name, rejected in errors.items() if rejected}
    data = {
        "action": "delete",
        "deleted": [name for name in errors if name not in failed],
        "failed": [
            {"group": name, "error": rejected.name, "message": rejected.message} for name, rejected in failed.items()
        ],
    }
    report = Report(render.deleted(errors), data, unknown.error_lines(missing), failed=bool(failed))
    reasons = {name: rejected.message for name, rejected in failed.items()}
    return results.deletion_report(report, [name for name in errors if name not in failed], reasons)


def _planned_deletion(admin: Admin, names: Sequence[str], missing: lookup.Failed) -> Report:
    """Report what --delete would do. Brokers delete only groups that exist and have no members."""
    for name, group in (admin.describe_groups(names) if names else {}).items():
        if isinstance(group, BrokerError):
            missing[name] = group
        elif group.state != EMPTY:
            missing[name] = BrokerError(
                ErrorCode.GROUP_ID_NOT_FOUND if group.state == DEAD else ErrorCode.NON_EMPTY_GROUP
            )
    return dry_runs.report(
        (f"delete the group {name}" for name in names if name not in missing), unknown.error_lines(missing)
    )


def delete_offsets(admin: Admin, request: GroupsRequest) -> Report:
    (name,) = request.group
    partitions, missing = delete_committed.partitions_of_topics(admin, request.topic)
    return delete_committed.delete_offsets(admin, name, partitions, missing, dry_run=request.dry_run)
