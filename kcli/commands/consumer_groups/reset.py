"""kcli consumer-groups --reset-offsets: plan new offsets, show them, commit them.

Unlike in Kafka, a dry run works while the group has members. At a terminal, the command shows what each partition would
skip or read again, and prompts for confirmation. The previous offsets are saved in the journal, from which `kcli
consumer-groups undo` restores them.
"""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import EMPTY
from kcli.command_line import confirmation, unknown
from kcli.command_line.confirmation import Prompt
from kcli.errors import BrokerError
from kcli.groups import lookup, reset_scope, results
from kcli.groups.commit_offsets import Resets, commit_resets, plan_commit
from kcli.groups.options import GroupsRequest
from kcli.groups.plan import offset_files
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets as render
from kcli.groups.reset_scenario import Offsets, ResetScenario
from kcli.printing import print_message
from kcli.report import Report
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST


def reset_offsets(admin: Admin, request: GroupsRequest) -> Report:
    scenario = ResetScenario(request.scenario)
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, all_groups=request.all_groups)
    plans_of_file = scenario.read_file(names)
    pinned = reset_scope.PinnedTopics(admin, request)
    states, inactive = _split_by_activity(admin, names, failed)
    has_own_view = results.has_own_view(request)
    active_error = render.has_members_error if has_own_view else render.active_group_error
    notes = [active_error(name, state) for name, state in states.items() if request.execute]
    # A dry run includes groups that still have members, so that the plan can be reviewed before the consumers stop.
    committed = lookup.committed_offsets(admin, inactive if request.execute else (*inactive, *states), failed)
    if request.all_topics:
        reset_scope.require_visible_offsets(admin, committed)
        pinned.add(tp for tps in committed.values() for tp in tps)
    if plans_of_file is None:
        partitions = _partitions_to_reset(admin, request.topic, committed, failed, all_topics=request.all_topics)
    else:
        partitions = {name: tuple(plans_of_file.get(name, ())) for name in committed}
        notes += [render.no_plan_error(name) for name in committed if name not in plans_of_file]
    pinned.add(tp for tps in partitions.values() for tp in tps)
    if not request.all_topics:
        reset_scope.require_partitions(admin, {tp for tps in partitions.values() for tp in tps})
    new_offsets = scenario.offsets(admin, partitions, committed, failed)
    without_record = scenario.without_record
    notes += [render.no_record_warnings(tp for tp in without_record if tp in new_offsets[name]) for name in committed]
    plans: Resets = {name: plan.offset_resets(new_offsets[name], committed[name]) for name in committed}
    unknown_lines = unknown.error_lines(failed)
    for line in () if has_own_view else _skipped_record_notes(admin, without_record, plans):
        print_message(line)
    preview = render.reset_preview(plans, as_table=has_own_view)
    failures: tuple[str, ...] = ()
    if request.execute and any(plans.values()):
        change = plan_commit(admin, plans, committed, pinned.ids, is_relative=request.scenario.is_relative)
        prompt = Prompt([*unknown_lines, *preview], "Reset these offsets?", request.yes)
        plans, failures = commit_resets(change, plans, prompt)
    elif any(plans.values()):
        results.show_dry_run(request, preview)
    if not request.execute:
        for name in states:
            before = "a reset" if has_own_view else "--execute"
            print_message(f"Group '{name}' has active members. Stop them before {before}.")
    several = request.all_groups or len(names) > 1
    # Kafka prints the heading even if all groups were rejected, and scripts may rely on it.
    rejected_groups: Resets = {} if confirmation.is_interactive() else dict.fromkeys(names, ())
    text = (
        offset_files.format_csv(plans, with_group=several)
        if request.export
        else render.table({**rejected_groups, **plans})
    )
    data = {
        "action": "reset-offsets",
        "executed": request.execute,
        "offsets": render.plan_data(plans),
        "failed": unknown.errors_data(failed),
    }
    has_errors = any("Error:" in note for note in notes)
    report = Report("".join(notes) + text, data, (*unknown_lines, *failures), has_errors)
    return results.reset_report(report, request, preview, notes, {name: len(resets) for name, resets in plans.items()})


def _skipped_record_notes(admin: Admin, without_record: Sequence[TopicPartition], plans: Resets) -> tuple[str, ...]:
    """Return notes on unread records that groups would skip.

    The notes cover partitions with no record at or after the requested time.
    """
    if not without_record:
        return ()
    starts = lookup.list_offsets(admin, without_record, EARLIEST, {})
    return render.skipped_record_notes(plan.skipped_records(plans, starts))


def _split_by_activity(
    admin: Admin, names: Sequence[str], failed: lookup.Failed
) -> tuple[dict[str, str], tuple[str, ...]]:
    """Return the state of each active group, and the names of the groups that are empty or do not exist yet."""
    states = {}
    inactive = []
    descriptions = admin.describe_groups(names) if names else {}
    for name in names:
        description = descriptions[name]
        if isinstance(description, BrokerError):
            if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
                failed[name] = description
                continue
            inactive.append(name)
            results.warn_of_new_group(name, "group", lookup.suggest_group(admin, name) if len(names) == 1 else None)
        elif description.state == EMPTY:
            inactive.append(name)
        else:
            states[name] = description.state
    return states, tuple(inactive)


def _partitions_to_reset(
    admin: Admin, topics: Iterable[str], committed: Mapping[str, Offsets], failed: lookup.Failed, *, all_topics: bool
) -> dict[str, tuple[TopicPartition, ...]]:
    """Return the partitions to reset for each group.

    These are the partitions of --topic or, with --all-topics, all existing partitions that have a committed offset.

    Raises Failure: a topic does not exist.
    """
    if all_topics:
        existing = lookup.existing_partitions(admin, {tp for tps in committed.values() for tp in tps}, failed)
        return {name: tuple(sorted(tp for tp in tps if tp in existing)) for name, tps in committed.items()}
    return dict.fromkeys(committed, reset_scope.partitions_of_topics(admin, topics))
