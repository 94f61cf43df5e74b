"""The state of a copy, and its form in the journal (schemas/journal-copy.schema.json)."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from kcli.changes.journal import Document
from kcli.client.consumer.truncation import LogPosition
from kcli.client.model import TopicPartition
from kcli.copying.history import CopyHistory, MovedGroup, TargetHistory
from kcli.copying.plan import Comparison, LeftRecords, RangeEnds, Route, Totals
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.resumable.target_writer import WriteStart


class TargetWrite(NamedTuple):
    """A planned write to one target partition: `records` records, of which the first `skipped` are not sent again.

    `start` is the position in the target partition at which the write begins.
    """

    start: WriteStart
    records: int
    skipped: int = 0


class Round(NamedTuple):
    """One resumable step of a copy: source offset ranges, their target topics, writes, and any rejected records."""

    ranges: Sequence[OffsetRange]
    routes: Mapping[str, Route]
    writes: Mapping[TopicPartition, TargetWrite]
    rejected: Sequence[LeftRecords] = ()


class CopyState(NamedTuple):
    """The saved progress of `kcli copy`, from which an interrupted run resumes.

    `round` is the read-write-verify step in progress, or None; its offset ranges are still included in `remaining`.

    read          how far each source partition was read, with the leader epoch there
    written       how far each target partition was written, with the leader epoch there
    first_copies  the offset in each target partition at which the records counted in `totals` begin
    left          the records that completed rounds could not copy
    partitioners  for each source topic whose keys can move, the partitioner that places them
    ends          where --until has ended the ranges
    sizes         the bytes written to each target partition, until the copy has caught up with the source
    history       what all runs have copied
    caught_up_ms  a time up to which the copy has read all that was produced, or else when it began
    """

    remaining: Mapping[TopicPartition, OffsetRange]
    totals: Totals = Totals()
    round: Round | None = None
    is_complete: bool = False
    read: Mapping[TopicPartition, LogPosition] = {}
    written: Mapping[TopicPartition, LogPosition] = {}
    first_copies: Mapping[TopicPartition, int] = {}
    left: Sequence[LeftRecords] = ()
    partitioners: Mapping[str, str] = {}
    ends: RangeEnds | None = None
    sizes: Mapping[TopicPartition, int] = {}
    history: CopyHistory = CopyHistory()
    caught_up_ms: int | None = None


def history_of(state: CopyState) -> CopyHistory:
    """Return a copy's history, with what the journals of earlier releases lack.

    Those up to 2.0.0 have no history. Those of 3.0.0 have none for a target with another partition count.
    """
    writes = state.round.writes if state.round else {}
    targets = {tp: TargetHistory(write.start.offset) for tp, write in writes.items()}
    for tp, position in state.written.items():
        targets[tp] = TargetHistory(0, untracked_end=0 if any(state.history) else position.offset)
    history = state.history.with_producers(write.start.producer_id for write in writes.values())
    return history._replace(targets={**targets, **history.targets})


def after_last_copy(state: CopyState, log: OffsetRange) -> OffsetRange:
    """Return the part of a target partition that follows the completed rounds."""
    written = state.written.get(log.topic_partition)
    history = state.history.targets.get(log.topic_partition, TargetHistory(0))
    return log._replace(start=min(max(log.start, written.offset if written else history.start), log.end))


def to_document(state: CopyState) -> Document:
    """Fields that most copies do not need are omitted if they are empty."""
    current = state.round and {
        "ranges": state.round.ranges,
        "routes": [route if route.moves_new_keys else route[:-1] for route in state.round.routes.values()],
        "writes": [[*tp, *write.start, write.records, write.skipped] for tp, write in state.round.writes.items()],
        "refused": state.round.rejected,
    }
    ends = state.ends and {"untilMs": state.ends.until_ms, "partitions": sorted(state.ends.partitions)}
    history = any(state.history) and {
        "ranges": state.history.ranges,
        "left": state.history.left,
        "producerIds": sorted(state.history.producer_ids),
        "targets": [[*tp, *target] for tp, target in state.history.targets.items()],
    }
    moved_groups = {
        group: {"source": _entries(moved.source_offsets), "target": _entries(moved.target_offsets)}
        for group, moved in state.history.moved_groups.items()
    }
    optional = {
        "partitioners": state.partitioners,
        "ends": ends,
        "sizes": _entries(state.sizes),
        "history": history,
        "movedGroups": moved_groups,
        "createdTopics": sorted(state.history.created_topics),
        "caughtUpMs": state.caught_up_ms,
    }
    return {
        "remaining": list(state.remaining.values()),
        "totals": state.totals,
        "round": current,
        "complete": state.is_complete,
        "read": [[*tp, *position] for tp, position in state.read.items()],
        "written": [[*tp, *position] for tp, position in state.written.items()],
        "firstCopies": _entries(state.first_copies),
        "left": state.left,
        **{name: value for name, value in optional.items() if value},
    }


def from_document(document: Document) -> CopyState:
    """Parse a copy's journal. The oldest journals end with the field `complete`."""
    remaining = {TopicPartition(entry[0], entry[1]): OffsetRange(*entry) for entry in document["remaining"]}
    records, size, maybe_twice, comparison = document["totals"]
    current = document["round"] and Round(
        [OffsetRange(*entry) for entry in document["round"]["ranges"]],
        {entry[0]: Route(*entry) for entry in document["round"]["routes"]},
        {
            TopicPartition(entry[0], entry[1]): TargetWrite(WriteStart(*entry[2:6]), *entry[6:])
            for entry in document["round"]["writes"]
        },
        _left_records(document["round"].get("refused", ())),
    )
    ends = document.get("ends")
    return CopyState(
        remaining=remaining,
        totals=Totals(records, size, maybe_twice, Comparison(*comparison)),
        round=current,
        is_complete=document["complete"],
        read=_positions(document.get("read", ())),
        written=_positions(document.get("written", ())),
        first_copies=_numbers(document.get("firstCopies", ())),
        left=_left_records(document.get("left", ())),
        partitioners=document.get("partitioners", {}),
        ends=ends and RangeEnds(ends["untilMs"], frozenset(TopicPartition(*entry) for entry in ends["partitions"])),
        sizes=_numbers(document.get("sizes", ())),
        history=_history(document) if "history" in document else CopyHistory(),
        caught_up_ms=document.get("caughtUpMs"),
    )


def _history(document: Document) -> CopyHistory:
    history = document["history"]
    return CopyHistory(
        ranges=tuple(OffsetRange(*entry) for entry in history["ranges"]),
        left=tuple(OffsetRange(*entry) for entry in history["left"]),
        producer_ids=frozenset(history["producerIds"]),
        targets={TopicPartition(entry[0], entry[1]): TargetHistory(*entry[2:]) for entry in history["targets"]},
        moved_groups={
            group: MovedGroup(_numbers(moved["source"]), _numbers(moved["target"]))
            for group, moved in document.get("movedGroups", {}).items()
        },
        created_topics=frozenset(document.get("createdTopics", ())),
    )


def _entries(numbers: Mapping[TopicPartition, int]) -> list[list[object]]:
    return [[*tp, number] for tp, number in numbers.items()]


def _numbers(entries: Iterable[Sequence[Any]]) -> dict[TopicPartition, int]:
    return {TopicPartition(topic, partition): number for topic, partition, number in entries}


def _positions(entries: Iterable[Sequence[Any]]) -> dict[TopicPartition, LogPosition]:
    return {TopicPartition(entry[0], entry[1]): LogPosition(*entry[2:]) for entry in entries}


def _left_records(entries: Iterable[Sequence[Any]]) -> list[LeftRecords]:
    return [LeftRecords(OffsetRange(*offsets), reason) for offsets, reason in entries]
