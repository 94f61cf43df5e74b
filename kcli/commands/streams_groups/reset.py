"""kcli streams-groups --reset-offsets: plan new offsets, show them, commit them; delete internal topics.

Beyond Kafka: at a terminal, the command shows what each partition would skip or read again, and prompts for
confirmation. The previous offsets are saved in the journal of `kcli consumer-groups`, whose `undo` restores them. Only
topics that are named like internal topics are deleted.
"""

from collections.abc import Mapping, Sequence

from kcli.changes.execution import NoPrompt
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import DEAD, EMPTY, CommittedOffset
from kcli.client.model.streams import StreamsGroup
from kcli.command_line import confirmation, unknown
from kcli.command_line.confirmation import Prompt
from kcli.commands.streams_groups import plan as streams_plan
from kcli.commands.streams_groups import render as streams_groups
from kcli.commands.streams_groups.delete import delete_internal_topics, failed_topics
from kcli.errors import BrokerError, Failure
from kcli.groups import lookup, reset_scope, results
from kcli.groups.commit_offsets import Resets, commit_resets, plan_commit
from kcli.groups.options import GroupsRequest
from kcli.groups.plan import offset_files
from kcli.groups.plan import resets as plan
from kcli.groups.render import resets as render
from kcli.groups.reset_scenario import ResetScenario
from kcli.report import Report
from kcli.topics.changes import StreamsTopics
from kcli.topics.render.offsets import java_exception
from kcli_protocol.errors import ErrorCode

Offsets = Mapping[TopicPartition, CommittedOffset]


def reset_offsets(
    admin: Admin, request: GroupsRequest, internal_topics: Sequence[str], *, all_internal: bool
) -> Report:
    scenario = ResetScenario(request.scenario)
    failed: lookup.Failed = {}
    names = lookup.choose_groups(admin, request.group, failed, lookup.STREAMS, all_groups=request.all_groups)
    plans_of_file = scenario.read_file(names)
    pinned = reset_scope.PinnedTopics(admin, request)
    groups = _describe_groups(admin, names)
    inactive = {name: group for name, group in groups.items() if group.state in (EMPTY, DEAD)}
    notes = [render.active_group_error(name, group.state) for name, group in groups.items() if name not in inactive]
    internal, internal_notes = (
        _internal_topics(inactive, internal_topics, all_internal) if request.execute else ({}, [])
    )
    notes += internal_notes
    committed = lookup.committed_offsets(admin, tuple(inactive), failed)
    if plans_of_file is None:
        partitions, topic_notes = _partitions(admin, inactive, committed, request)
        notes += topic_notes
    else:
        notes += [render.no_plan_error(name) for name in committed if name not in plans_of_file]
        partitions = {name: tuple(plans_of_file.get(name, ())) for name in committed}
        reset_scope.require_partitions(admin, {tp for tps in partitions.values() for tp in tps})
    pinned.add(tp for tps in partitions.values() for tp in tps)
    new_offsets = scenario.offsets(admin, partitions, committed, failed)
    notes += [
        render.no_record_warnings(tp for tp in scenario.without_record if tp in new_offsets[name])
        for name in new_offsets
    ]
    plans: Resets = {
        name: plan.offset_resets(new_offsets[name], committed[name]) if name in new_offsets else () for name in names
    }
    unknown_lines = unknown.error_lines(failed)
    failures = tuple[str, ...]()
    preview = render.reset_preview(plans, as_table=results.has_own_view(request))
    preview += [f"deletes the topic {topic}" for topics in internal.values() for topic in topics]
    rejected_topics: dict[str, dict[str, BrokerError]] = {}
    if request.execute and (any(plans.values()) or internal):
        topic_names = [topic for topics in internal.values() for topic in topics]
        streams_topics = StreamsTopics(admin, topic_names, is_shown=confirmation.is_interactive())
        change = plan_commit(admin, plans, committed, pinned.ids, is_relative=request.scenario.is_relative)
        lines = [*unknown_lines, *streams_topics.preview.lines, *preview]
        # There may be only topics to delete.
        confirmation.confirm(Prompt(lines, "Reset these offsets?", request.yes))
        streams_topics.require_still_empty()
        plans, failures = commit_resets(change, plans, NoPrompt.CONFIRMED)
        if not failures:
            rejected_topics = delete_internal_topics(streams_topics, internal, change.resources)
        notes += [_rejected_topics(name, rejections) for name, rejections in rejected_topics.items() if rejections]
    elif any(plans.values()):
        results.show_dry_run(request, preview)
    several = request.all_groups or len(names) > 1
    text = offset_files.format_csv(plans, with_group=several) if request.export else streams_groups.plan(plans)
    data = {
        "action": "reset-offsets",
        "executed": request.execute,
        "offsets": render.plan_data(plans),
        "deletedTopics": [
            topic for name, rejections in rejected_topics.items() for topic in internal[name] if topic not in rejections
        ],
        "failedTopics": failed_topics(rejected_topics),
        "failed": unknown.errors_data(failed),
    }
    has_errors = any("Error:" in note for note in notes)
    report = Report("".join(notes) + text, data, (*unknown_lines, *failures), has_errors)
    if internal:
        return report
    return results.reset_report(report, request, preview, notes, {name: len(resets) for name, resets in plans.items()})


def _describe_groups(admin: Admin, names: Sequence[str]) -> Mapping[str, StreamsGroup]:
    """Describe the groups, and raise Failure if one of them is not a streams group."""
    groups = {}
    for name, description in (admin.describe_streams_groups(names) if names else {}).items():
        if isinstance(description, BrokerError):
            raise Failure(f"java.util.concurrent.ExecutionException: {java_exception(description)}")
        groups[name] = description
    return {name: groups[name] for name in names}


def _partitions(
    admin: Admin, groups: Mapping[str, StreamsGroup], committed: Mapping[str, Offsets], request: GroupsRequest
) -> tuple[dict[str, tuple[TopicPartition, ...]], list[str]]:
    """Return the partitions whose offsets to reset for each streams group, and error messages.

    There is a message for each group that lacks a committed offset for a requested partition.
    """
    if request.all_topics:
        return {
            name: tuple(sorted(partition for partition in offsets if partition.topic in groups[name].sources))
            for name, offsets in committed.items()
        }, []
    partitions = reset_scope.partitions_of_topics(admin, request.topic)
    reset_scope.require_partitions(admin, partitions)
    without_topics = [name for name, offsets in committed.items() if not offsets.keys() >= {*partitions}]
    notes = [f"\nError: One or more topics are not part of the group '{name}'.\n" for name in without_topics]
    return {name: () if name in without_topics else partitions for name in committed}, notes


def _internal_topics(
    groups: Mapping[str, StreamsGroup], requested: Sequence[str], all_internal: bool
) -> tuple[dict[str, tuple[str, ...]], list[str]]:
    """The internal topics to delete by group, and Kafka's notes about topics that are not deleted.

    Raises Failure: a topic of --delete-internal-topic is not named like an internal topic of these groups.
    """
    if all_internal:
        topics = {name: streams_plan.own_topics(name, group.internal) for name, group in groups.items()}
        notes = [streams_groups.not_inferred(name, topic) for name, (_, others) in topics.items() for topic in others]
        return {name: own for name, (own, _) in topics.items() if own}, notes
    own_topics = {name: streams_plan.own_topics(name, requested)[0] for name in groups}
    if others := [topic for topic in requested if not any(topic in own for own in own_topics.values())]:
        raise Failure(
            f"{others[0]} does not have the name of an internal topic of {' or '.join(groups) or 'these groups'}",
            "Nothing was changed. To delete it:",
            command=("topics", "--delete", "--topic", others[0]),
        )
    return {name: own for name, own in own_topics.items() if own}, []


def _rejected_topics(name: str, rejections: Mapping[str, BrokerError]) -> str:
    """Kafka's note about topics that could not be deleted."""
    first = next(iter(rejections.values()))
    if all(error.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION for error in rejections.values()):
        return f"\nError: Deleting internal topics for group '{name}' failed because the topics do not exist.\n"
    return f"\nError: Deleting internal topics for group '{name}' failed due to {java_exception(first)}\n"
