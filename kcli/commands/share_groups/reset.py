"""kcli share-groups --reset-offsets: plan new start offsets, show them, set them.

Beyond Kafka: at a terminal, the command shows what would be skipped or redelivered, and prompts for confirmation. The
previous offsets are saved in the journal, from which `kcli share-groups undo` restores them.
"""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import Change, execute_change, raise_first_error
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import DEAD, EMPTY, CommittedOffset
from kcli.command_line import unknown
from kcli.command_line.confirmation import Prompt
from kcli.commands.share_groups import describe, render
from kcli.commands.share_groups.resources import StartOffsets
from kcli.errors import BrokerError, ConfigurationError, Failure, few_of
from kcli.groups import lookup, reset_scope, results
from kcli.groups.changes import GroupPartition, by_group, flattened
from kcli.groups.options import GroupsRequest
from kcli.groups.plan import offset_files
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets
from kcli.groups.reset_scenario import ResetScenario
from kcli.report import Report
from kcli_protocol.errors import ErrorCode


def reset_offsets(admin: Admin, request: GroupsRequest) -> Report:
    (name,) = request.group
    failed: lookup.Failed = {}
    scenario = ResetScenario(request.scenario)
    pinned = reset_scope.PinnedTopics(admin, request)
    exists = require_inactive(admin, name)
    current = describe.start_offsets(admin, name, failed) if exists else {}
    plans_of_file = scenario.read_file([name])
    if plans_of_file is not None:
        partitions = tuple(plans_of_file.get(name, ()))
    else:
        partitions = reset_scope.partitions_of_topics(admin, request.topic) if request.topic else tuple(current)
    pinned.add(partitions)
    reset_scope.require_partitions(admin, partitions)
    if request.scenario.to_current:
        _require_start_offsets(
            name, [partition for partition in partitions if partition in current and current[partition] is None]
        )
    committed = committed_starts(current)
    new_offsets = scenario.offsets(admin, {name: partitions}, {name: committed}, failed)[name]
    notes = resets.no_record_warnings(partition for partition in scenario.without_record if partition in new_offsets)
    if plans_of_file is not None and name not in plans_of_file:
        notes += resets.no_plan_error(name)
    unknown_lines = unknown.error_lines(failed)
    preview = render.reset_preview(name, new_offsets, current, as_table=results.has_own_view(request))
    errors: Mapping[TopicPartition, BrokerError | None] = {}
    if request.execute and new_offsets:
        known = [partition for partition in new_offsets if name not in failed and partition not in failed]
        previous = {
            (name, partition): start.offset if (start := current.get(partition)) else None for partition in known
        }
        new = flattened({name: new_offsets})
        change = Change[GroupPartition, int | None](
            StartOffsets(admin), previous, new, "reset-offsets", pinned.ids, is_derived=request.scenario.is_relative
        )
        prompt = Prompt([*unknown_lines, *preview], "Reset these offsets?", request.yes)
        errors = by_group(execute_change(change, prompt))[name]
        if all(errors.values()):
            raise_first_error(errors)
    else:
        results.show_dry_run(request, preview)
    changed = {partition: offset for partition, offset in sorted(new_offsets.items()) if errors.get(partition) is None}
    plans = {name: plan.offset_resets(changed, committed)} if changed else {}
    data = {
        "action": "reset-offsets",
        "executed": request.execute,
        "offsets": render.plan_data(name, changed, current),
        "failed": unknown.errors_data(failed),
    }
    text = offset_files.format_csv(plans, with_group=False) if request.export else resets.table(plans)
    failures = (*unknown_lines, *resets.failures({name: errors}))
    report = Report(notes + text, data, failures, failed="Error:" in notes)
    return results.reset_report(report, request, preview, [notes], {name: len(changed)})


def committed_starts(starts: describe.Starts) -> dict[TopicPartition, CommittedOffset]:
    """Convert share group start offsets to CommittedOffsets for the reset planner, omitting partitions never read."""
    return {partition: CommittedOffset(start.offset) for partition, start in starts.items() if start}


def _require_start_offsets(name: str, unread: Sequence[TopicPartition]) -> None:
    """Raise Failure if `unread` lists any partitions: --to-current needs an existing start offset."""
    if unread:
        partitions = few_of([unknown.item_name(partition) for partition in unread])
        advice = "It has not consumed these partitions yet: use --to-earliest, --to-latest or --to-offset."
        raise Failure(f"Share group '{name}' has no start offset in {partitions}", advice)


def require_inactive(admin: Admin, name: str) -> bool:
    """Check that a share group has no members, and return whether it exists.

    Raises ConfigurationError with Kafka's message.
    """
    description = admin.describe_share_groups([name])[name]
    if isinstance(description, BrokerError):
        if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
            raise description
        results.warn_of_new_group(name, "share group", lookup.suggest_group(admin, name))
        return False
    if description.state not in (EMPTY, DEAD):
        raise ConfigurationError(f"Share group '{name}' is not empty.", "Stop its consumers first.")
    return True
