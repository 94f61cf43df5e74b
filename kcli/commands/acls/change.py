"""kcli acls --add, --remove, history, undo. The journal records what was added and removed."""

from collections.abc import Sequence

from kcli.access import authorizer
from kcli.changes import change_history, journal
from kcli.changes.execution import Change, NoPrompt, execute_change, raise_first_error
from kcli.changes.journal import UNDO, ChangeEntry, Document
from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.changes.undo import carry_out_undo, plan_undo
from kcli.client.admin import Admin
from kcli.client.model.acls import Acl, ResourcePattern
from kcli.command_line import confirmation, options
from kcli.command_line.confirmation import Prompt
from kcli.commands.acls import plan, render
from kcli.commands.acls.resources import JOURNAL, AclFilters, Acls
from kcli.errors import BrokerError
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


def add_acls(admin: Admin, request: plan.AddRequest, presentation: Presentation) -> Report:
    plan.check_add(request.resources)
    return add(admin, plan.additions(plan.requested(request.resources, request.access)), dry_run=request.dry_run)


def add(admin: Admin, requested: Sequence[Acl], *, dry_run: bool) -> Report:
    """Create the requested ACLs, sending even ACLs that appear to exist already. Raises BrokerError."""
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
        errors = execute_change(Change(acls, exists, dict.fromkeys(requested, True), "add"), NoPrompt.NO_LOSS)
        # Kafka's tool does not send the ACLs that exist, so it needs no permission to create them.
        raise_first_error({acl: error for acl, error in errors.items() if not (exists[acl] and _is_denied(error))})
    except BrokerError:
        # Kafka's tool says what it adds before it is rejected.
        print_message(text.removesuffix("\n"), on_stdout=True)
        raise
    return Report(text, data)


def _is_denied(error: BrokerError | None) -> bool:
    return error is not None and error.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


def _without_acls(admin: Admin, new: Sequence[Acl]) -> list[ResourcePattern]:
    """Return the resources of `new` that have no ACL yet, and so may be open to all users until they get one."""
    if not new or authorizer.configs(admin).allows_if_no_acl is False:
        return []
    patterns = dict.fromkeys(acl.pattern for acl in new)
    return [pattern for pattern in patterns if not admin.describe_acls(pattern._replace(match="MATCH"))]


def remove_acls(admin: Admin, request: plan.RemoveRequest, presentation: Presentation) -> Report:
    entries = plan.requested(request.resources, request.access)
    return remove(admin, entries, force=request.force or request.yes, dry_run=request.dry_run)


def remove(admin: Admin, requested: plan.Entries, *, force: bool, dry_run: bool) -> Report:
    """Delete ACLs, after a prompt for each resource. Raises Failure if there is no terminal to prompt on."""
    filters = AclFilters(admin)
    matching = (filters.read if dry_run else filters.read_if_allowed)(plan.removals(requested))
    if not dry_run and not force:
        requested = {
            pattern: entries
            for pattern, entries in requested.items()
            if confirmation.prompt_as_kafka(render.question(pattern, entries))
        }
    removals = plan.removals(requested)
    previous = {removal: matching[removal] for removal in removals if removal in matching}
    if not dry_run:
        change = Change(filters, previous, dict.fromkeys(removals, frozenset[Acl]()), "remove")
        raise_first_error(execute_change(change, NoPrompt.UNATTENDED if force else NoPrompt.CONFIRMED))
    removed = filters.removed(previous)
    if removals and not removed:
        print_message("There is no such ACL: nothing was removed.")
        existing = if_allowed(lambda: {pattern: admin.describe_acls(pattern) for pattern in requested})
        for line in () if isinstance(existing, Unknown) else render.others(plan.others(removals, existing), requested):
            print_message(line)
    data = {"changed": not dry_run, "removed": render.data(removed)}
    return Report(render.outlook("removed", plan.by_pattern(removed)) if dry_run else "", data)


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
    reverse = plan_undo(Acls(admin), change, dry_run=dry_run)
    restored = reverse.change.new
    to_add = [acl for acl, exists in restored.items() if exists and acl in reverse.pending]
    to_remove = [acl for acl, exists in restored.items() if not exists and acl in reverse.pending]
    data = {
        "changed": bool(reverse.pending) and not dry_run,
        "added": render.data(to_add),
        "existing": render.data([acl for acl, exists in restored.items() if exists and acl not in reverse.pending]),
        "removed": render.data(to_remove),
    }
    if not dry_run:
        prompt = Prompt(render.undo_lines(to_add, to_remove), "Undo the change?", yes)
        raise_first_error(carry_out_undo(reverse, prompt))
    if not reverse.pending:
        return Report("The ACLs are already those before that change.\n", data)
    if dry_run:
        parts = [(word, acls) for word, acls in (("added", to_add), ("removed", to_remove)) if acls]
        return Report("".join(render.outlook(word, plan.by_pattern(acls)) for word, acls in parts), data)
    return Report(render.adding(plan.by_pattern(to_add)) + render.removing(plan.by_pattern(to_remove)), data)
