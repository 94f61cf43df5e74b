"""The state of a copy, and its form in the journal (schemas/journal-copy.schema.json)."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from kcli.changes.journal import Document
from kcli.client.consumer.truncation import LogPosition
from kcli.client.model import TopicPartition
from kcli.commands.copy.plan import Comparison, LeftRecords, Route, Totals
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.resumable.target_writer import WriteStart


class TargetWrite(NamedTuple):
    """The `records` of a round for one partition; all but the first `skipped` are written from `start` on."""

    start: WriteStart
    records: int
    skipped: int = 0


class Round(NamedTuple):
    """What is being written: the records of `ranges`, packed for `routes`, without those that were `refused`."""

    ranges: Sequence[OffsetRange]
    routes: Mapping[str, Route]
    writes: Mapping[TopicPartition, TargetWrite]
    refused: Sequence[LeftRecords] = ()


class CopyState(NamedTuple):
    """`remaining` includes the ranges of `round`, which is None between two rounds.

    read          how far each source partition was read, with the leader epoch there
    written       the same for the writes to each target partition
    first_copies  the offset from which on each target partition has the records of `totals`
    left          the records that completed rounds could not copy
    """

    remaining: Mapping[TopicPartition, OffsetRange]
    totals: Totals = Totals()
    round: Round | None = None
    is_complete: bool = False
    read: Mapping[TopicPartition, LogPosition] = {}
    written: Mapping[TopicPartition, LogPosition] = {}
    first_copies: Mapping[TopicPartition, int] = {}
    left: Sequence[LeftRecords] = ()


def to_document(state: CopyState) -> Document:
    current = state.round and {
        "ranges": state.round.ranges,
        "routes": list(state.round.routes.values()),
        "writes": [[*key, *write.start, write.records, write.skipped] for key, write in state.round.writes.items()],
        "refused": state.round.refused,
    }
    return {
        "remaining": list(state.remaining.values()),
        "totals": state.totals,
        "round": current,
        "complete": state.is_complete,
        "read": [[*key, *position] for key, position in state.read.items()],
        "written": [[*key, *position] for key, position in state.written.items()],
        "firstCopies": [[*key, offset] for key, offset in state.first_copies.items()],
        "left": state.left,
    }


def from_document(document: Document) -> CopyState:
    """The journals of earlier releases have no positions, and no records that were left."""
    remaining = {TopicPartition(row[0], row[1]): OffsetRange(*row) for row in document["remaining"]}
    records, size, maybe_twice, comparison = document["totals"]
    current = document["round"] and Round(
        [OffsetRange(*row) for row in document["round"]["ranges"]],
        {row[0]: Route(*row) for row in document["round"]["routes"]},
        {
            TopicPartition(row[0], row[1]): TargetWrite(WriteStart(*row[2:6]), *row[6:])
            for row in document["round"]["writes"]
        },
        _left_records(document["round"].get("refused", ())),
    )
    return CopyState(
        remaining=remaining,
        totals=Totals(records, size, maybe_twice, Comparison(*comparison)),
        round=current,
        is_complete=document["complete"],
        read=_positions(document.get("read", ())),
        written=_positions(document.get("written", ())),
        first_copies={
            TopicPartition(topic, partition): offset for topic, partition, offset in document.get("firstCopies", ())
        },
        left=_left_records(document.get("left", ())),
    )


def _positions(rows: Iterable[Sequence[Any]]) -> dict[TopicPartition, LogPosition]:
    return {TopicPartition(row[0], row[1]): LogPosition(*row[2:]) for row in rows}


def _left_records(rows: Iterable[Sequence[Any]]) -> list[LeftRecords]:
    return [LeftRecords(OffsetRange(*offsets), reason) for offsets, reason in rows]
