"""kcli acls --add, --remove, history, undo. The journal records what was added and removed."""

from collections.abc import Sequence

from kcli.access import authorizer
from kcli.changes import change_history, journal
from kcli.changes.journal import UNDO, Change
from kcli.client.admin import Admin
from kcli.client.model.acls import Acl, AclRemoval, ResourcePattern
from kcli.command_line import confirmation, options
from kcli.command_line.printing import print_safely
from kcli.commands.acls import plan, render
from kcli.errors import Refused
from kcli.report import Report

JOURNAL = journal.journal_of_changes("acls")


def add(admin: Admin, requested: Sequence[Acl], *, dry_run: bool) -> Report:
    """Create the ACLs that do not exist yet. Raises Refused."""
    patterns = dict.fromkeys(acl.pattern for acl in requested)
    existing = {acl for pattern in patterns for acl in admin.describe_acls(pattern)}
    old = [acl for acl in requested if acl in existing]
    new = [acl for acl in requested if acl not in existing]
    data = {"changed": not dry_run, "added": render.data(new), "existing": render.data(old)}
    for host, normalized in plan.unmatched_hosts(new).items():
        print_safely(render.unmatched(host, normalized), err=True)
    for host in authorizer.ignored_ranges(admin, new):
        print_safely(render.ignored_range(host), err=True)
    for pattern in plan.literal_stars(new):
        print_safely(render.literal_star(pattern), err=True)
    for pattern in _without_acls(admin, new):
        print_safely(render.first(pattern), err=True)
    if dry_run:
        return Report(render.existing(old) + render.outlook("added", plan.by_pattern(new)), data)
    text = render.existing(old) + render.adding(plan.by_pattern(new))
    if new:
        try:
            _change(admin, "add", new, (), former=[], new=render.data(new))
        except Refused:
            # Kafka's tool says what it adds before it is refused.
            options.print_notice(text.removesuffix("\n"))
            raise
    return Report(text, data)


def _without_acls(admin: Admin, new: Sequence[Acl]) -> list[ResourcePattern]:
    """Resources without ACLs, which everybody may be able to use until they get the first one."""
    if not new or authorizer.settings(admin).allows_if_no_acl is False:
        return []
    patterns = dict.fromkeys(acl.pattern for acl in new)
    return [pattern for pattern in patterns if not admin.describe_acls(pattern._replace(match="MATCH"))]


def remove(admin: Admin, requested: plan.Entries, *, force: bool, dry_run: bool) -> Report:
    """Delete ACLs, after a question for each resource. Raises Failure if there is no terminal to ask at."""
    if not dry_run and not force:
        subject = confirmation.Subject(admin)
        requested = {
            pattern: rows
            for pattern, rows in requested.items()
            if confirmation.ask_as_kafka(render.question(pattern, rows), subject)
        }
    removals = plan.removals(requested)
    existing = {pattern: admin.describe_acls(pattern) for pattern in dict.fromkeys(row.pattern for row in removals)}
    removed = sorted({acl for row in removals for acl in existing[row.pattern] if row.entry in (None, acl.entry)})
    data = {"changed": not dry_run, "removed": render.data(removed)}
    if removals and not removed:
        print_safely("There is no such ACL: nothing was removed.", err=True)
        for line in render.others(plan.others(removals, existing)):
            print_safely(line, err=True)
    if dry_run:
        return Report(render.outlook("removed", plan.by_pattern(removed)), data)
    if removed:
        _change(admin, "remove", (), removals, former=render.data(removed))
    return Report("", data)


def _change(admin: Admin, what: str, added: Sequence[Acl], removed: Sequence[AclRemoval], **recorded: object) -> None:
    """Add and remove ACLs, after the change was written to the journal. Raises Refused: a part was refused, or all."""
    with JOURNAL.keeping(admin.cluster_id(), what, **recorded):
        answers: list[int | Refused | None] = []
        answers += admin.create_acls(added).values() if added else ()
        answers += admin.delete_acls(removed).values() if removed else ()
        refusals = [answer for answer in answers if isinstance(answer, Refused)]
        if refusals and len(refusals) == len(answers):
            raise refusals[0]
    # In spite of refusals, the rest was changed and can be undone.
    if refusals:
        raise refusals[0]


def _line(change: Change) -> str:
    acls = render.history(plan.of_data(change.former), plan.of_data(change.new or ()))
    return f"{change.id}  {'undo: ' if change.what == UNDO else ''}{acls}"


history = change_history.history_command(JOURNAL, "List the ACLs that were added and removed from here.", _line)


@change_history.undo_command(JOURNAL)
@options.connection
@options.output
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Add what a change removed, and remove what it added: by default the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"changed": False, "added": [], "existing": [], "removed": []})
    existing = {*admin.describe_acls()}
    former = plan.of_data(change.former)
    to_add = [acl for acl in former if acl not in existing]
    to_remove = [acl for acl in plan.of_data(change.new or ()) if acl in existing]
    data = {
        "changed": bool(to_add or to_remove) and not dry_run,
        "added": render.data(to_add),
        "existing": render.data(existing.intersection(former)),
        "removed": render.data(to_remove),
    }
    if not to_add and not to_remove:
        return Report("The ACLs are already those before that change.\n", data)
    if dry_run:
        parts = [(word, acls) for word, acls in (("added", to_add), ("removed", to_remove)) if acls]
        return Report("".join(render.outlook(word, plan.by_pattern(acls)) for word, acls in parts), data)
    subject = confirmation.Subject(admin)
    confirmation.confirm_plan(render.undo_lines(to_add, to_remove), "Undo the change?", yes=yes, subject=subject)
    recorded = {"former": render.data(to_remove), "new": render.data(to_add), "undoes": change.id}
    _change(admin, UNDO, to_add, [AclRemoval(*acl) for acl in to_remove], **recorded)
    return Report(render.adding(plan.by_pattern(to_add)) + render.removing(plan.by_pattern(to_remove)), data)
