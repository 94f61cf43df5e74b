"""The text and JSON output of `kcli cluster up --from` and `kcli cluster pull`."""

from collections.abc import Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.clones.plan import Conflict, Outcome
from kcli.errors import few_lines, few_of
from kcli.records.ranges.offset_range import OffsetRange
from kcli.text.joining import join_lines
from kcli.text.units import count_of, format_size

MAX_SHOWN_PARTITIONS = 20
CLONE_AGAIN = "To clone it again, delete the topic in the local cluster, and run: kcli cluster up --topic NAME{dir}"
OWN_REGISTRY = "the clone has its own schema registry, which may have assigned their ids to other schemas"
CONFLICTS = {
    Conflict.MISSING_AT_SOURCE: (
        "it no longer exists at the source, or you lack the Describe permission.",
        "To remove it from the clone, delete the topic in the local cluster.",
    ),
    Conflict.RECREATED_AT_SOURCE: ("it was deleted and recreated at the source.", CLONE_AGAIN),
    Conflict.OTHER_LOCAL_TOPIC: ("the local cluster already has a different topic with this name.", CLONE_AGAIN),
    Conflict.SOURCE_EPOCH_TOO_HIGH: ("its leader epochs at the source have reached the local ones.", CLONE_AGAIN),
    Conflict.TRUNCATED_AT_SOURCE: ("the source has lost records that the clone has.", CLONE_AGAIN),
    Conflict.NO_LEADER: ("it has no leader at the source.", "Once it has one: kcli cluster pull{dir}"),
    Conflict.LOCAL_RECORDS: (
        "locally produced records occupy the offsets that the source's records need.",
        "To delete these records and continue: kcli cluster pull --discard-local{dir}",
    ),
}


def conflicts(names: Mapping[Conflict, Sequence[str]], dir_option: str) -> tuple[str, ...]:
    """Return a message with advice for each kind of conflict, listing the affected topics and partitions."""
    texts = []
    for conflict, (reason, advice) in CONFLICTS.items():
        if names.get(conflict):
            texts.append(f"Not copied: {few_of(names[conflict])}: {reason}\n{advice.format(dir=dir_option)}")
    return tuple(texts)


def schemas_not_copied(reason: str, dir_option: str) -> str:
    return (
        f"The source's schemas were not copied: {reason.rstrip('.')}.\nTo copy the topics' subjects and the schemas "
        f"of new records: kcli cluster pull --schemas{dir_option}"
    )


def from_offset(partition: TopicPartition, offset: int) -> str:
    return f"{partition} from offset {offset} on"


def group_notes(
    group: str, offsets: Mapping[TopicPartition, CommittedOffset], logs: Mapping[TopicPartition, OffsetRange]
) -> list[str]:
    """Return warnings about committed offsets outside the copied range, where consumers use auto.offset.reset."""
    before = []
    beyond = []
    for partition, committed in sorted(offsets.items()):
        place = f"{partition} at {committed.offset}"
        if committed.offset < logs[partition].start:
            before.append(f"{place} (the first is {logs[partition].start})")
        elif committed.offset > logs[partition].end:
            beyond.append(f"{place} (the end is {logs[partition].end})")
    advice = "Its consumers will follow auto.offset.reset."
    positions = {"before the first": before, "after the last": beyond}
    return [
        f"The offsets of group {group} are {position} copied record: {few_of(places)}. {advice}"
        for position, places in positions.items()
        if places
    ]


def amount(records: int, size: int) -> str:
    return f"{count_of(records, 'record')}, {format_size(size)}"


def text(outcome: Outcome) -> str:
    partitions = outcome.partitions
    records = sum(part.records for part in partitions)
    size = sum(part.bytes for part in partitions)
    names = [f"{part.offsets.topic}-{part.offsets.partition}" for part in partitions]
    width = max(map(len, names[:MAX_SHOWN_PARTITIONS]), default=0)
    rows = [
        f"{name:<{width}}  {_offsets(part.offsets)}" + (f", {part.records} new" if part.records else "")
        for name, part in zip(names, partitions, strict=True)
    ]
    lines = [f"Copied {amount(records, size)} from {outcome.source}."]
    lines += [f"  {row}" for row in few_lines(rows, MAX_SHOWN_PARTITIONS)]
    lines += [
        f"Group {group} has the offsets of the source in {count_of(count, 'partition')}."
        for group, count in outcome.groups.items()
    ]
    if outcome.schemas is not None:
        lines.append(f"The clone has {count_of(outcome.schemas, 'schema')}.")
    return join_lines(lines)


def _offsets(log: OffsetRange) -> str:
    return f"offsets {log.start} to {log.end - 1}" if log.length else f"empty at offset {log.end}"


def data(outcome: Outcome) -> object:
    return {
        "source": outcome.source,
        "partitions": [
            _range_data(part.offsets) | {"copiedRecords": part.records, "copiedBytes": part.bytes}
            for part in outcome.partitions
        ],
        "deletedAtSource": [_range_data(deleted) for deleted in outcome.deleted],
        "lateRecords": [part.data() for part in outcome.late],
        "groups": [{"group": group, "partitions": count} for group, count in outcome.groups.items()],
        "schemas": outcome.schemas,
        "failed": list(outcome.failures),
    }


def _range_data(offsets: OffsetRange) -> dict[str, object]:
    return {
        "topic": offsets.topic,
        "partition": offsets.partition,
        "startOffset": offsets.start,
        "endOffset": offsets.end,
    }
