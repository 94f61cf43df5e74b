"""kcli acls --add, --remove, history, undo. The journal records what was added and removed."""

from collections.abc import Collection, Mapping, Sequence

from kcli.access import authorizer
from kcli.changes import change_history, journal
from kcli.changes.execution import Change, carry_out, raise_first_error
from kcli.changes.journal import UNDO, ChangeEntry, Document
from kcli.changes.resources import ClusterResources, Errors
from kcli.changes.undo import plan_undo
from kcli.client.admin import Admin
from kcli.client.model.acls import Acl, AclRemoval, ResourcePattern
from kcli.command_line import confirmation, options, prompts
from kcli.command_line.confirmation import Prompt
from kcli.commands.acls import plan, render
from kcli.errors import Refused
from kcli.printing import print_message
from kcli.report import Report

JOURNAL = journal.journal_of_changes("acls")
# For more resources than this, one request for all ACLs is quicker than one for each.
MAX_DESCRIBED_PATTERNS = 20


class Acls(ClusterResources[Acl, bool]):
    """The value is whether an ACL exists."""

    journal = JOURNAL

    def read(self, keys: Collection[Acl]) -> dict[Acl, bool]:
        patterns = dict.fromkeys(acl.pattern for acl in keys)
        filters = [None] if len(patterns) > MAX_DESCRIBED_PATTERNS else patterns
        existing = {acl for pattern in filters for acl in self.admin.describe_acls(pattern)}
        return {acl: acl in existing for acl in keys}

    def send(self, values: Mapping[Acl, bool]) -> Errors[Acl]:
        added = [acl for acl, exists in values.items() if exists]
        removals = {AclRemoval(*acl): acl for acl, exists in values.items() if not exists}
        errors = dict(self.admin.create_acls(added)) if added else {}
        try:
            counts = self.admin.delete_acls(removals) if removals else {}
        except Refused as refused:
            counts = dict.fromkeys(removals, refused)
        return errors | {removals[removal]: count for removal, count in counts.items() if isinstance(count, Refused)}

    def name(self, key: Acl) -> str:
        entry = key.entry
        pattern = key.pattern
        return f"the ACL {entry.permission} {entry.principal} {entry.operation} on {pattern.kind} {pattern.name}"

    def to_entry(self, former: Mapping[Acl, bool], new: Mapping[Acl, bool]) -> Document | None:
        changed = [acl for acl in new if new[acl] != former[acl]]
        added = render.data([acl for acl in changed if new[acl]])
        removed = render.data([acl for acl in changed if not new[acl]])
        return {"former": removed, "new": added} if changed else None

    def from_entry(self, entry: ChangeEntry) -> tuple[dict[Acl, bool], dict[Acl, bool]]:
        new = dict.fromkeys(plan.of_data(entry.former), False) | dict.fromkeys(plan.of_data(entry.new or ()), True)
        return {acl: not exists for acl, exists in new.items()}, new


def add(admin: Admin, requested: Sequence[Acl], *, dry_run: bool) -> Report:
    """Create the ACLs that do not exist yet. Raises Refused."""
    acls = Acls(admin)
    exists = acls.read(requested)
    old = [acl for acl in requested if exists[acl]]
    new = [acl for acl in requested if not exists[acl]]
    data = {"changed": not dry_run, "added": render.data(new), "existing": render.data(old)}
    for host, normalized in plan.unmatched_hosts(new).items():
        print_message(render.unmatched(host, normalized))
    for host in authorizer.ignored_ranges(admin, new):
        print_message(render.ignored_range(host))
    for pattern in plan.literal_stars(new):
        print_message(render.literal_star(pattern))
    for pattern in _without_acls(admin, new):
        print_message(render.first(pattern))
    if dry_run:
        return Report(render.existing(old) + render.outlook("added", plan.by_pattern(new)), data)
    text = render.existing(old) + render.adding(plan.by_pattern(new))
    try:
        raise_first_error(carry_out(Change(acls, exists, dict.fromkeys(new, True), "add")))
    except Refused:
        # Kafka's tool says what it adds before it is refused.
        print_message(text.removesuffix("\n"), on_stdout=True)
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
    existing = {pattern: admin.describe_acls(pattern) for pattern in requested}
    if not dry_run and not force:
        requested = {
            pattern: rows
            for pattern, rows in requested.items()
            if confirmation.ask_as_kafka(render.question(pattern, rows))
        }
    removals = plan.removals(requested)
    existing = {pattern: existing[pattern] for pattern in requested}
    removed = _matching(removals, existing)
    data = {"changed": not dry_run, "removed": render.data(removed)}
    if removals and not removed:
        print_message("There is no such ACL: nothing was removed.")
        for line in render.others(plan.others(removals, existing)):
            print_message(line)
    if dry_run:
        return Report(render.outlook("removed", plan.by_pattern(removed)), data)
    if prompts.was_answered() and _matching(removals, {key: admin.describe_acls(key) for key in existing}) != removed:
        raise confirmation.changed_meanwhile("Another client changed these ACLs")
    change = Change(Acls(admin), dict.fromkeys(removed, True), dict.fromkeys(removed, False), "remove")
    raise_first_error(carry_out(change))
    return Report("", data)


def _matching(removals: Sequence[AclRemoval], existing: Mapping[ResourcePattern, Sequence[Acl]]) -> list[Acl]:
    return sorted({acl for row in removals for acl in existing[row.pattern] if row.entry in (None, acl.entry)})


def _line(change: ChangeEntry) -> str:
    acls = render.history(plan.of_data(change.former), plan.of_data(change.new or ()))
    return f"{change.id}  {'undo: ' if change.what == UNDO else ''}{acls}"


def _data(change: ChangeEntry) -> Document:
    return journal.entry_data(change._replace(new=None) if change.what == "remove" else change)


history = change_history.history_command(JOURNAL, "List the ACL changes made from this machine.", _line, _data)


@change_history.undo_command(JOURNAL)
@options.connection
@options.output
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Revert an ACL change. The default is the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), _line)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"changed": False, "added": [], "existing": [], "removed": []})
    reverse = plan_undo(Acls(admin), change).change
    missing = {acl: exists for acl, exists in reverse.new.items() if exists != reverse.former[acl]}
    to_add = [acl for acl, exists in missing.items() if exists]
    to_remove = [acl for acl, exists in missing.items() if not exists]
    data = {
        "changed": bool(to_add or to_remove) and not dry_run,
        "added": render.data(to_add),
        "existing": render.data([acl for acl, exists in reverse.new.items() if exists and acl not in missing]),
        "removed": render.data(to_remove),
    }
    if not to_add and not to_remove:
        return Report("The ACLs are already those before that change.\n", data)
    if dry_run:
        parts = [(word, acls) for word, acls in (("added", to_add), ("removed", to_remove)) if acls]
        return Report("".join(render.outlook(word, plan.by_pattern(acls)) for word, acls in parts), data)
    prompt = Prompt(render.undo_lines(to_add, to_remove), "Undo the change?", yes)
    raise_first_error(carry_out(reverse._replace(new=missing), prompt))
    return Report(render.adding(plan.by_pattern(to_add)) + render.removing(plan.by_pattern(to_remove)), data)
