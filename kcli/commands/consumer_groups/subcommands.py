"""kcli consumer-groups history, undo, copy: list and undo changes, and copy a group's offsets to another group."""

from collections.abc import Mapping

import click

from kcli.changes import change_history
from kcli.changes.journal import UNDO
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import EMPTY, CommittedOffset, OffsetReset
from kcli.command_line import confirmation, dry_runs, options, unknown
from kcli.errors import Failure, Refused, Usage
from kcli.groups import lookup
from kcli.groups.commit_offsets import alter_offsets, commit_resets
from kcli.groups.connected import own_connection
from kcli.groups.journal import JOURNAL, record_change
from kcli.groups.plan import groups as plan
from kcli.groups.render import resets as render
from kcli.report import Report
from kcli_protocol.errors import ErrorCode

history = change_history.history_command(
    JOURNAL,
    "List the changes of offsets that were made from here.",
    render.journal_entry,
    render.change_data,
    summary_of=render.entry_summary,
    names_action=True,
)


@change_history.undo_command(JOURNAL)
@options.output
@own_connection
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Restore the offsets that groups had before a change: by default before the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), render.journal_entry)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"action": "undo", "change": None})
    for name in change.former:
        _require_inactive(admin, name)
    deleted: lookup.Failed = {}
    existing = lookup.existing_partitions(admin, {key for keys in change.former.values() for key in keys}, deleted)
    lost = {key for offsets in change.former.values() for key, offset in offsets.items() if offset is not None}
    former = {
        name: {key: offsets[key] for key in offsets if key in existing} for name, offsets in change.former.items()
    }
    former = {name: offsets for name, offsets in former.items() if offsets}
    committed = lookup.committed_offsets(admin, tuple(former), {})
    current = {name: {key: committed[name].get(key) for key in offsets} for name, offsets in former.items()}
    failures = unknown.error_lines({key: refused for key, refused in deleted.items() if key in lost})
    if dry_run:
        return dry_runs.report(render.planned_offsets(current, former), failures)
    subject = confirmation.Subject(admin, {topic for topic, _ in existing}, former.keys())
    confirmation.confirm_plan(
        [*failures, *render.undo_preview(current, former)], "Restore these offsets?", yes=yes, subject=subject
    )
    new_entry = record_change(admin, UNDO, current, former, change.id)
    answers = {name: _restore(admin, name, offsets) for name, offsets in former.items()}
    if all(refused for results in answers.values() for refused in results.values()):
        JOURNAL.forget(new_entry)
    restored = {
        name: {key: offset for key, offset in offsets.items() if answers[name].get(key) is None}
        for name, offsets in former.items()
    }
    text = "\n".join([f"Offsets are as they were before {change.what}:", *render.undo_preview(current, restored), ""])
    data = {"action": "undo", "change": render.change_data(change._replace(former=restored))}
    return Report(text, data, (*failures, *render.failures(answers)))


@click.command(
    cls=options.Tool,
    examples="kcli consumer-groups copy orders-app orders-app-2\n"
    "kcli consumer-groups copy orders-app orders-app-2 --topic orders --dry-run",
)
@click.argument("source", metavar="FROM", shell_complete=options.group_names)
@click.argument("target", metavar="TO", shell_complete=options.group_names)
@click.option(
    "--topic",
    metavar="TOPIC[:0,1]",
    multiple=True,
    shell_complete=options.topic_names,
    help="Only offsets of this topic; repeatable.",
)
@options.dry_run
@options.yes
@options.output
@own_connection
def copy(admin: Admin, source: str, target: str, topic: tuple[str, ...], dry_run: bool, yes: bool) -> Report:
    """Commit the offsets of the group FROM for the group TO, which must not have members."""
    if source == target:
        raise Usage(f"FROM and TO are the same group: {source}")
    lookup.describe_groups(admin, [source], {})
    _require_inactive(admin, target)
    committed = {name: lookup.committed_offsets(admin, [name], {})[name] for name in (source, target)}
    scopes = plan.parse_scopes(topic)
    offsets: dict[TopicPartition, CommittedOffset] = {
        key: offset
        for key, offset in sorted(committed[source].items())
        if not topic or any(key[0] == name and (numbers is None or key[1] in numbers) for name, numbers in scopes)
    }
    if not offsets:
        raise Failure(f"The group {source} has committed nothing{' for that' if topic else ''}")
    failed: lookup.Failed = {}
    existing = lookup.existing_partitions(admin, offsets, failed)
    resets = tuple(
        OffsetReset(*key, committed[target].get(key), offset.offset)
        for key, offset in offsets.items()
        if key in existing
    )
    plans: Mapping[str, tuple[OffsetReset, ...]] = {target: resets}
    unknown_lines = unknown.error_lines(failed)
    failures: tuple[str, ...] = ()
    if resets and not dry_run:
        preview = render.reset_preview(plans).splitlines()
        subject = confirmation.Subject(admin, {row.topic for row in resets}, [target])
        confirmation.confirm_plan(
            [*unknown_lines, *preview], f"Commit these offsets for {target}?", yes=yes, subject=subject
        )
        plans, failures = commit_resets(admin, plans, {target: {**committed[target], **offsets}}, "copy")
    data = {
        "action": "copy",
        "from": source,
        "executed": not dry_run,
        "offsets": render.plan_data(plans),
        "failed": unknown.errors_data(failed),
    }
    return Report(render.table(plans), data, (*unknown_lines, *failures))


def _restore(
    admin: Admin, group: str, offsets: Mapping[TopicPartition, CommittedOffset | None]
) -> dict[TopicPartition, Refused | None]:
    """Commit former offsets, and delete those that did not exist."""
    committed = {key: offset for key, offset in offsets.items() if offset is not None}
    answers = dict(alter_offsets(admin, group, committed))
    to_delete = [key for key, offset in offsets.items() if offset is None]
    if not to_delete:
        return answers
    try:
        return answers | dict(admin.delete_group_offsets(group, to_delete))
    except Refused as refused:
        # A deleted group has no offsets any more.
        return answers | dict.fromkeys(to_delete, None if refused.code == ErrorCode.GROUP_ID_NOT_FOUND else refused)


def _require_inactive(admin: Admin, group: str) -> None:
    answer = admin.describe_groups([group])[group]
    if isinstance(answer, Refused):
        if answer.code != ErrorCode.GROUP_ID_NOT_FOUND:
            raise answer
    elif answer.state != EMPTY:
        raise Failure(
            f"Offsets can only be changed if the group '{group}' is inactive, but the current state is {answer.state}.",
            "Stop its consumers first.",
        )


SUBCOMMANDS = {"undo": undo, "history": history, "copy": copy}
