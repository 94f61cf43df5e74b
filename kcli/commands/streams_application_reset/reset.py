"""kcli streams-application-reset: reset an application's offsets, and delete its internal topics."""

import sys
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from kcli.changes.execution import NoPrompt, execute_change, raise_first_error
from kcli.changes.resources import TopicIds
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition, item_errors
from kcli.client.model.groups import EMPTY, STREAMS_TYPE, CommittedOffset, Group
from kcli.command_line import confirmation, prompts
from kcli.command_line.confirmation import Prompt
from kcli.commands.streams_application_reset import new_offsets, plan
from kcli.commands.streams_application_reset.new_offsets import Offsets
from kcli.errors import BrokerError, Failure, few_of
from kcli.groups import lookup
from kcli.groups.changes import CommittedOffsets, by_group
from kcli.groups.commit_offsets import OffsetChange
from kcli.groups.plan import groups as plan_groups
from kcli.groups.plan.resets import ScenarioOptions
from kcli.groups.render import resets as render
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.java import partition_order, set_order
from kcli.text.spelling import did_you_mean
from kcli.topics.changes import StreamsTopics
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

DRY_RUN = "----Dry run displays the actions which will be performed when running Streams Reset Tool----"
FORCE_ADVICE = "To delete them, add --force, or list them in --internal-topics."
DEPRECATED = "WARN: `--intermediate-topics` is deprecated and will be removed in a future release"


class ResetRequest(NamedTuple):
    """The options of `kcli streams-application-reset`."""

    application_id: str
    input_topics: str | None
    intermediate_topics: str | None
    internal_topics: str | None
    scenario: ScenarioOptions
    force: bool
    dry_run: bool
    yes: bool


def reset_application(admin: Admin, request: ResetRequest) -> Report:
    application_id = request.application_id
    force = request.force
    dry_run = request.dry_run
    with _error_prefix():
        group = _group(admin, application_id, force=force)
        topics = set_order({topic.name for topic in admin.list_topics()})
        user_topics = (*plan.split(request.input_topics), *plan.split(request.intermediate_topics))
        internal = plan.internal_topics(application_id, topics, user_topics)
        requested = plan.split(request.internal_topics)
        others, uncertain = _other_owners(admin, application_id, internal, group_exists=group is not None)
        if uncertain and not (force or dry_run or requested):
            raise uncertain
        own_topics = [topic for topic in internal if topic not in others]
        is_prompted = prompts.can_ask() and not (dry_run or request.yes)
        # Kafka's tool rejects a wrong --internal-topics only after it has reset the offsets.
        previewed = plan.topics_to_delete(own_topics, requested) if is_prompted else requested or own_topics
        streams_topics = StreamsTopics(admin, previewed, is_shown=is_prompted or (dry_run and sys.stderr.isatty()))
        members = group.members if group else ()
        if members:
            print_message(f"Force deleting all active members in the group: {application_id}", on_stdout=True)
        if dry_run:
            print_message(DRY_RUN, on_stdout=True)
        offsets, topic_ids, missing = _new_offsets(admin, request, topics)
        resources = CommittedOffsets(admin)
        if not dry_run:
            new = {(application_id, partition): CommittedOffset(offset) for partition, offset in offsets.items()}
            change = OffsetChange(resources, resources.read_if_allowed(new), new, "reset-offsets", topic_ids)
            if is_prompted:
                _confirm(change, previewed, streams_topics)
            if members:
                admin.remove_group_members(application_id, [(member.id, member.instance_id) for member in members])
            raise_first_error(execute_change(change, NoPrompt.CONFIRMED if is_prompted else NoPrompt.UNATTENDED))
        if topic_ids:
            print_message("Done.", on_stdout=True)
        if uncertain and dry_run and not (force or requested):
            print_message(f"{uncertain.message}. {uncertain.advice}")
        for topic, owner in others.items():
            print_message(f"Topic {topic} is not deleted: it belongs to the application {owner}.")
        to_delete = plan.topics_to_delete(own_topics, requested)
        kind = "specified" if requested else "inferred"
        print_message(f"Deleting {kind} internal topics {_java_list(to_delete)}", on_stdout=True)
        if to_delete and not dry_run:
            _raise_errors(streams_topics.delete(to_delete, resources))
    data = {
        "changed": not dry_run,
        "offsets": [
            {"topic": tp.topic, "partition": tp.partition, "offset": offset} for tp, offset in sorted(offsets.items())
        ],
        "deletedTopics": to_delete,
        "missingTopics": missing,
        "topicsOfOthers": [{"topic": topic, "application": owner} for topic, owner in others.items()],
    }
    advice = "\n".join(streams_topics.preview.lines) if dry_run else None
    return Report("Done.\n", data, failed=bool(missing), advice=advice)


def _confirm(change: OffsetChange, topics: Sequence[str], streams_topics: StreamsTopics) -> None:
    """Show the new offsets and the records to be lost, and prompt.

    Raises ConfigurationError if the user declines or the preview is stale.
    """
    current = by_group({key: change.former.get(key) for key in change.new})
    lines = render.undo_preview(current, by_group(change.new))
    lines += [f"deletes the topic {topic}" for topic in topics]
    if lines:
        lines += streams_topics.preview.lines
        confirmation.confirm(Prompt(lines, "Reset this application?", yes=False))
        streams_topics.require_still_empty()


def _other_owners(
    admin: Admin, application: str, internal: Collection[str], *, group_exists: bool
) -> tuple[dict[str, str], Failure | None]:
    """Return the topics in `internal` that belong to other applications, each with its owner's application id.

    Also return a Failure if the ownership of the remaining topics cannot be determined.
    """
    if not internal:
        return {}, None
    missing: lookup.Failed = {}
    groups = [group.id for group in admin.list_groups(missing)]
    uncertain = None
    # A streams group appears in ListGroups, but cannot be described as a consumer group.
    if not group_exists and application not in groups:
        advice = (did_you_mean(application, groups), FORCE_ADVICE)
        uncertain = Failure(
            f"There is no group '{application}', so these topics may belong to other applications: {few_of(internal)}",
            " ".join(filter(None, advice)),
        )
    elif missing:
        reasons = "; ".join(item_errors.error_lines(plan_groups.incomplete_list_errors(missing)))
        uncertain = Failure(
            "Some of these topics may belong to other applications, because not all groups could be listed: "
            f"{few_of(internal)}",
            f"{reasons}. {FORCE_ADVICE}",
        )
    return plan.other_owners(application, internal, groups), uncertain


@contextmanager
def _error_prefix() -> Iterator[None]:
    """Prefix the message of any Failure with "ERROR: ", as Kafka's tool does."""
    try:
        yield
    except Failure as failure:
        failure.message = f"ERROR: {failure.message}"
        raise


def _java_list(names: Iterable[str]) -> str:
    return f"[{', '.join(names)}]"


def _group(admin: Admin, name: str, *, force: bool) -> Group | None:
    """Return the application's consumer group, or None if there is none.

    Raises Failure if it is active, unless `force`.
    """
    group = admin.describe_groups([name])[name]
    if isinstance(group, BrokerError):
        if group.code == ErrorCode.GROUP_ID_NOT_FOUND:
            if not force:
                _reject_active_streams_group(admin, name)
            return None
        raise group
    if group.members and not force:
        members = few_of([f"{member.id} on {member.host}" for member in group.members])
        raise Failure(
            f"java.lang.IllegalStateException: Consumer group '{name}' is still active and has following members: "
            f"[{members}]. Make sure to stop all running application instances before running the reset tool. You can "
            "use option '--force' to remove active members from the group."
        )
    return group


def _reject_active_streams_group(admin: Admin, name: str) -> None:
    """Reject an application that is running with the streams protocol. Kafka's tool would delete its topics."""
    for group in admin.list_groups({}):
        if group.id == name and group.type == STREAMS_TYPE and group.state != EMPTY:
            raise Failure(
                f"Streams group '{name}' is still active: its state is {group.state}.",
                "Stop all instances of the application first. To see them:",
                command=("streams-groups", "--describe", "--members", "--group", name),
            )


def _new_offsets(admin: Admin, request: ResetRequest, existing: Collection[str]) -> tuple[Offsets, TopicIds, list[str]]:
    """Compute and print the group's new offsets.

    Return the offsets, their topics' ids, and the topics that do not exist.
    """
    group = request.application_id
    inputs = plan.split(request.input_topics)
    intermediate = plan.split(request.intermediate_topics)
    _print_topics(inputs, intermediate)
    missing = []
    for kind, names in (("input", inputs), ("intermediate", intermediate)):
        if absent := [name for name in names if name not in existing]:
            missing += absent
            # Kafka's tool omits the space for intermediate topics.
            lines = _lines(absent) if kind == "input" else [f"Topic:{name}" for name in absent]
            print_message("\n".join([f"Following {kind} topics are not found, skipping them", *lines]), on_stdout=True)
    topics = [name for name in (*inputs, *intermediate) if name in existing]
    if not topics:
        return {}, {}, missing
    described = admin.describe_topics(topics)
    partitions = partition_order(
        [TopicPartition(topic.name, partition.id) for topic in described for partition in topic.partitions]
    )
    offsets: Offsets = {}
    if input_partitions := [tp for tp in partitions if tp[0] in inputs]:
        print_message(f"Following input topics offsets will be reset to (for consumer group {group})", on_stdout=True)
        offsets = new_offsets.new_offsets(admin, group, input_partitions, request.scenario)
        for tp in input_partitions:
            print_message(f"Topic: {tp[0]} Partition: {tp[1]} Offset: {offsets[tp]}", on_stdout=True)
    if others := [tp for tp in partitions if tp[0] not in inputs]:
        heading = f"Following intermediate topics offsets will be reset to end (for consumer group {group})"
        print_message("\n".join([heading, *_lines(name for name, _ in others)]), on_stdout=True)
        offsets |= new_offsets.list_offsets(admin, others, LATEST)
    return offsets, {topic.name: topic.id for topic in described}, missing


def _print_topics(inputs: Collection[str], intermediate: Collection[str]) -> None:
    if intermediate:
        print_message(DEPRECATED, on_stdout=True)
    if inputs:
        print_message(f"Reset-offsets for input topics {_java_list(inputs)}", on_stdout=True)
    if intermediate:
        print_message(f"Seek-to-end for intermediate topics {_java_list(intermediate)}", on_stdout=True)
    if not inputs and not intermediate:
        print_message("No input or intermediate topics specified. Skipping seek.", on_stdout=True)


def _lines(names: Iterable[str]) -> list[str]:
    return [f"Topic: {name}" for name in names]


def _raise_errors(errors: Mapping[str, BrokerError]) -> None:
    if failed := [f"{name}: {rejected.message}" for name, rejected in errors.items()]:
        raise Failure(f"Encountered an error deleting one or more topics: {'; '.join(failed)}")
