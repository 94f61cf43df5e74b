"""kcli consumer-groups history, undo, copy: list and undo changes, and copy a group's offsets to another group."""

from collections.abc import Collection

import click

from kcli.changes import change_history
from kcli.changes.resources import topic_ids
from kcli.changes.undo import carry_out_undo, plan_undo
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.groups import EMPTY, CommittedOffset, OffsetReset
from kcli.command_line import dry_runs, options, prompts
from kcli.command_line.confirmation import Prompt
from kcli.command_line.option_types import ListOf
from kcli.errors import BrokerError, Failure, UsageError
from kcli.groups import lookup
from kcli.groups.changes import JOURNAL, CommittedOffsets, by_group
from kcli.groups.commit_offsets import commit_resets, plan_commit, with_log_starts
from kcli.groups.connected import own_connection
from kcli.groups.plan import groups as plan
from kcli.groups.render import resets as render
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli_protocol.errors import ErrorCode

history = change_history.history_command(
    JOURNAL,
    "List the offset changes made from this machine.",
    render.journal_entry,
    render.change_data,
    summary_of=render.entry_summary,
    names_action=True,
)


@change_history.undo_command(JOURNAL)
@options.output
@own_connection
def undo(admin: Admin, entry: str | None, dry_run: bool, yes: bool) -> Report:
    """Revert an offset change. Default: the last one, if it is still in effect."""
    change = change_history.change_to_undo(JOURNAL, entry, admin.cluster_id(), render.journal_entry)
    if change is None:
        return Report(change_history.NOTHING_CHANGED, {"action": "undo", "change": None})
    recorded = render.parse_offset_rows(change.former)
    _require_inactive(admin, recorded)
    undo_plan = plan_undo(CommittedOffsets(admin), change, dry_run=dry_run)
    reverse = undo_plan.change
    lost = {
        partition: error
        for (name, partition), error in undo_plan.skipped.items()
        if recorded[name][partition] is not None
    }
    failures = item_errors.error_lines(lost)
    current = by_group({key: reverse.former.get(key) for key in reverse.new})
    if dry_run:
        return dry_runs.report(render.planned_offsets(current, by_group(reverse.new)), failures)
    preview = render.undo_preview(current, by_group(reverse.new))
    errors = carry_out_undo(undo_plan, Prompt([*failures, *preview], "Restore these offsets?", yes))
    restored = by_group({key: offset for key, offset in reverse.new.items() if errors[key] is None})
    # A user at a terminal has already seen these offsets in the confirmation prompt.
    is_shown = prompts.can_ask() and not any(errors.values())
    lines = [f"Offsets are as they were before {change.what}{'.' if is_shown else ':'}"] if restored else []
    lines += [] if is_shown else render.undo_preview(current, restored)
    data = {"action": "undo", "change": render.change_data(change._replace(former=render.offset_rows(restored)))}
    return Report(join_lines(lines), data, (*failures, *render.failures(by_group(errors))))


@click.command(
    cls=options.Tool,
    examples="kcli consumer-groups copy orders-app orders-app-2\n"
    "kcli consumer-groups copy orders-app orders-app-2 --topic orders --dry-run",
)
@click.argument("source", metavar="FROM", shell_complete=options.group_names)
@click.argument("target", metavar="TO", shell_complete=options.group_names)
@click.option(
    "--topic",
    type=ListOf(),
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
    """Copy the committed offsets of group FROM to group TO, which must be inactive."""
    if source == target:
        raise UsageError(f"FROM and TO are the same group: {source}")
    lookup.describe_groups(admin, [source], {})
    _require_inactive(admin, [target])
    committed = lookup.committed_offsets(admin, [target], {})
    # Read the offsets again after the topic ids, so that the offsets of a deleted topic are not applied to a recreated
    # one.
    ids = topic_ids(admin, {name for name, _ in lookup.committed_offsets(admin, [source], {})[source]})
    committed |= lookup.committed_offsets(admin, [source], {})
    scopes = plan.parse_scopes(topic)
    offsets: dict[TopicPartition, CommittedOffset] = {
        tp: offset
        for tp, offset in sorted(committed[source].items())
        if not topic
        or any(tp.topic == name and (numbers is None or tp.partition in numbers) for name, numbers in scopes)
    }
    if not offsets:
        raise Failure(f"The group {source} has no committed offsets{' for the specified topics' if topic else ''}")
    failed: lookup.Failed = {}
    existing = lookup.existing_partitions(admin, offsets, failed)
    resets = tuple(
        OffsetReset(*tp, committed[target].get(tp), offset.offset) for tp, offset in offsets.items() if tp in existing
    )
    plans = with_log_starts(admin, {target: resets})
    unknown_lines = item_errors.error_lines(failed)
    failures: tuple[str, ...] = ()
    if resets and not dry_run:
        preview = render.reset_preview(plans)
        prompt = Prompt([*unknown_lines, *preview], f"Commit these offsets for {target}?", yes)
        change = plan_commit(admin, plans, {target: {**committed[target], **offsets}}, ids, is_relative=False)
        plans, failures = commit_resets(change._replace(action="copy"), plans, prompt)
    data = {
        "action": "copy",
        "from": source,
        "executed": not dry_run,
        "offsets": render.plan_data(plans),
        "failed": item_errors.errors_data(failed),
    }
    return Report(render.table(plans), data, (*unknown_lines, *failures))


def _require_inactive(admin: Admin, groups: Collection[str]) -> None:
    for group, description in sorted(admin.describe_groups(groups).items()):
        if isinstance(description, BrokerError):
            if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
                raise description
        elif description.state != EMPTY:
            raise Failure(
                f"Offsets can only be changed if the group '{group}' is inactive, "
                f"but the current state is {description.state}.",
                "Stop its consumers first.",
            )


SUBCOMMANDS = {"undo": undo, "history": history, "copy": copy}
