"""kcli consumer-groups --delete, --delete-offsets."""

from kcli.client.admin import Admin
from kcli.command_line import confirmation, unknown
from kcli.errors import Refused
from kcli.groups import delete_committed, lookup
from kcli.groups.journal import JOURNAL, record_change
from kcli.groups.options import GroupsRequest
from kcli.groups.render import consumer_groups as render
from kcli.report import Report


def delete(admin: Admin, request: GroupsRequest) -> Report:
    missing: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, missing, all_groups=request.all_groups)
    if names and request.all_groups:
        subject = confirmation.Subject(admin, groups=names)
        confirmation.confirm_plan(
            [f"  {name}" for name in names], "Delete these groups?", yes=request.yes, subject=subject
        )
    committed = admin.list_group_offsets(names) if names else {}
    former = {name: offsets for name, offsets in committed.items() if offsets and not isinstance(offsets, Refused)}
    entry = record_change(admin, "delete", former) if former else None
    results = admin.delete_groups(names) if names else {}
    answers = {name: results[name] for name in names}
    if all(answers[name] for name in former):
        JOURNAL.forget(entry)
    failed = {name: refused for name, refused in answers.items() if refused}
    data = {
        "action": "delete",
        "deleted": [name for name in answers if name not in failed],
        "failed": [
            {"group": name, "error": refused.name, "message": refused.message} for name, refused in failed.items()
        ],
    }
    return Report(render.deleted(answers), data, unknown.error_lines(missing), failed=bool(failed))


def delete_offsets(admin: Admin, request: GroupsRequest) -> Report:
    (name,) = request.group
    return delete_committed.delete_offsets(admin, name, *delete_committed.partitions_of_topics(admin, request.topic))
