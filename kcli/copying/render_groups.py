"""The messages of `kcli copy --groups`, and its data for --output json."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.copying.alignment import Cause, NoPosition
from kcli.copying.plan import Route
from kcli.copying.render import few_sentences
from kcli.errors import few_of
from kcli.records.ranges.offset_range import OffsetRange
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.text.units import count_of

REPEAT = "To commit the missing offsets, run the same command again."
INCOMPLETE = "The copy is not complete."
STOP_CONSUMERS = "Stop the consumers, and run the same command again."
STOP_PRODUCERS = "Stop the producers, and run the same command again."
STOP_PRODUCERS_OR_YES = f"{STOP_PRODUCERS} To move the groups first, and copy the rest later, add --yes."
DRAIN = (
    "Or copy without --groups, and let the groups finish the source. Then reset them to the end of the target, "
    "before its producers start."
)
FINISH_SOURCE = (
    "Stop the producers, let the group consume the source to its end, stop it, and run the same command again. "
    "Start the producers on the target only after that."
)
READ_ON = "Let the group consume the source beyond these offsets, stop it, and run the same command again."
USE_EMPTY_TOPIC = "To avoid that, copy into an empty topic."
SKIP_ANYWAY = "To skip them, add --yes."
CAUSES = {
    Cause.AFTER_THE_LOG: "its offset {offset} is beyond the end of the log",
    Cause.NOT_COPIED: "it has not read the record at offset {offset}, which could not be copied",
    Cause.NOT_SELECTED: (
        "its unread records up to offset {offset} are outside this copy's range, and the target has other records"
    ),
    Cause.COPY_IS_GONE: "it has not read the record at offset {offset}, whose copy the target has deleted",
    Cause.DIFFERENT: "the target's records differ from the source's at offset {offset}",
    Cause.AMBIGUOUS: "the source has removed copied records around its offset {offset}, and it may have read them",
}
ADVICE = {
    Cause.AFTER_THE_LOG: "Start the group on the source, so that it commits an offset that exists, and stop it again.",
    Cause.DIFFERENT: "Use the schema options of the earlier runs, or copy into an empty topic.",
}


class PartitionMove(NamedTuple):
    """A group's offsets in a source partition and in its copy.

    source_offset  None if the group has committed none
    target_offset  None in a dry run, or if keys move
    backlog        the unread copies, or None if unknown; in a dry run, the unread offsets of the source
    """

    partition: TopicPartition
    source_offset: int | None
    target_offset: int | None
    backlog: int | None


class GroupResult(NamedTuple):
    """What a copy has done with a group, or would do. `problem` says why the group is not moved, and what to do.

    target_offsets    where the group continues
    is_moved_earlier  whether an earlier run has moved the group, which stays where it is
    """

    group: str
    partitions: Sequence[PartitionMove]
    problem: str | None = None
    target_offsets: Mapping[TopicPartition, int] = {}
    is_moved_earlier: bool = False


def only_some_partitions(route: Route) -> tuple[str, str]:
    return (
        f"Groups cannot follow the copy: keys of {route.source} move to other partitions, and only some are copied.",
        "Copy all partitions, without --partition.",
    )


def begun_by_old_release() -> tuple[str, str]:
    return (
        "Groups cannot follow the copy: kcli 2.0.0 or older began it, and did not save which records are its copies.",
        f"Copy into an empty topic. {DRAIN}",
    )


def has_backlog(unread: Sequence[OffsetRange]) -> str:
    return (
        f"Keys move to other partitions, so it must have read all records, but it has a backlog in {few_of(unread)}.\n"
        f"{FINISH_SOURCE}"
    )


def source_has_grown(left: Sequence[OffsetRange]) -> str:
    return f"The source has received records during this run, which are not copied: {few_of(left)}."


def target_not_readable(topics: Sequence[str]) -> tuple[str, str]:
    return (
        f"Groups cannot follow the copy: you have no permission to read {few_of(topics)}.",
        f"Get the permission Read on the target topics. {DRAIN}",
    )


def shared_target(topic: str) -> tuple[str, str]:
    return (
        f"Groups cannot follow the copy: the records of several topics are mixed in {topic}.",
        f"Give each topic its own target, with --to-prefix. {DRAIN}",
    )


def no_offsets(group: str, topics: Sequence[str]) -> tuple[str, str]:
    return f"Group {group} has no committed offsets in {few_of(topics)}.", "Remove it from --groups."


def has_members(side: str) -> str:
    return f"It has members in the {side} cluster."


def has_committed(side: str) -> str:
    return f"It has committed other offsets in the {side} meanwhile."


def overwrites(group: str, partitions: Sequence[TopicPartition]) -> str:
    names = few_of([*map(str, partitions)])
    return f"Group {group} already has offsets in {names} of the target. Moving it overwrites them."


def is_ahead(group: str, passed: Sequence[OffsetRange]) -> str:
    return (
        f"Group {group} is ahead in the target, and may have skipped its backlog: {few_of(passed)}. "
        "It is moved back to these records."
    )


def stays_ahead(group: str, partitions: Sequence[TopicPartition]) -> str:
    return (
        f"Group {group} was moved before, and is further in {few_of([*map(str, partitions)])} than in the source. "
        "It keeps those offsets. To move it back, delete its offsets in the target, and repeat the command."
    )


def skips(group: str, offsets: Mapping[TopicPartition, int]) -> str:
    places = few_of([f"{tp} at offset {offset}" for tp, offset in offsets.items()])
    return f"Moving {group} skips records that other producers may have written to the target: see {places}."


def commit_failed(partition: TopicPartition, error: str) -> str:
    return f"The commit in {partition} failed: {error.rstrip('.')}.\n{REPEAT}"


def no_positions(unknown: Mapping[TopicPartition, NoPosition]) -> str:
    causes = [f"In {tp}, {CAUSES[cause].format(offset=offset)}." for tp, (cause, offset) in unknown.items()]
    advice = dict.fromkeys(ADVICE.get(cause, READ_ON) for cause, _ in unknown.values())
    return "\n".join(["Its exact position in the target is unknown.", few_sentences(causes), *advice])


def failure(group: str, problem: str) -> str:
    return f"Group {group} cannot be moved. {problem}"


def with_groups(
    report: Report,
    results: Sequence[GroupResult],
    *,
    dry_run: bool,
    warnings: Iterable[str] = (),
    errors: Iterable[str] = (),
) -> Report:
    """Add the groups to the text, the data and the failures of a copy's report."""
    assert isinstance(report.data, dict), "a copy always has data"
    problems = [failure(result.group, result.problem) for result in results if result.problem]
    failures = (*report.failures, *problems, *errors)
    data = {
        **report.data,
        "warnings": list(dict.fromkeys([*report.data["warnings"], *warnings])),
        "failed": list(failures),
        "groups": _data(results, dry_run=dry_run),
    }
    text = report.text + join_lines(_lines(results, dry_run=dry_run))
    return report._replace(text=text, data=data, failures=failures)


def _lines(results: Sequence[GroupResult], *, dry_run: bool) -> list[str]:
    text = []
    for result in results:
        group = result.group
        unread = sum(move.backlog or 0 for move in result.partitions)
        backlog = count_of(unread, "record")
        if result.is_moved_earlier:
            text.append(f"Group {group} was moved by an earlier run, and keeps its offsets in the target.")
        elif dry_run and not unread:
            text.append(f"Group {group} has no backlog.")
        elif dry_run:
            partitions = count_of(len(result.partitions), "partition")
            text.append(f"Group {group} has a backlog of up to {backlog} in {partitions}.")
        elif result.target_offsets:
            partitions = count_of(len(result.target_offsets), "partition")
            text.append(f"Moved group {group} in {partitions}, with a backlog of {backlog}.")
    return text


def _data(results: Sequence[GroupResult], *, dry_run: bool) -> list[dict[str, object]]:
    return [
        {
            "group": result.group,
            "moved": not dry_run and result.problem is None,
            "movedEarlier": result.is_moved_earlier,
            "error": result.problem,
            "partitions": [
                {
                    "topic": move.partition.topic,
                    "partition": move.partition.partition,
                    "sourceOffset": move.source_offset,
                    "targetOffset": move.target_offset,
                    "backlog": move.backlog,
                }
                for move in result.partitions
            ],
            "targetPartitions": [
                {"topic": topic, "partition": partition, "offset": offset}
                for (topic, partition), offset in sorted(result.target_offsets.items())
            ],
        }
        for result in results
    ]
