"""The state of a copy, and its form in the journal (schemas/journal-copy.schema.json)."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.commands.copy.plan import Comparison, Route, Totals
from kcli.common.ranges.offset_range import Key, OffsetRange
from kcli.common.resumable.target_writer import WriteStart
from kcli.files.journal import Document


class TargetWrite(NamedTuple):
    """The `records` of a round for one partition; all but the first `skipped` are written from `start` on."""

    start: WriteStart
    records: int
    skipped: int = 0


class Round(NamedTuple):
    """What is being written: the records of `ranges`, packed for `routes`."""

    ranges: Sequence[OffsetRange]
    routes: Mapping[str, Route]
    writes: Mapping[Key, TargetWrite]


class CopyState(NamedTuple):
    """`remaining` includes the ranges of `round`, which is None between two rounds."""

    remaining: Mapping[Key, OffsetRange]
    totals: Totals = Totals()
    round: Round | None = None
    is_complete: bool = False


def to_document(state: CopyState) -> Document:
    current = state.round and {
        "ranges": state.round.ranges,
        "routes": list(state.round.routes.values()),
        "writes": [[*key, *write.start, write.records, write.skipped] for key, write in state.round.writes.items()],
    }
    remaining = list(state.remaining.values())
    return {"remaining": remaining, "totals": state.totals, "round": current, "complete": state.is_complete}


def from_document(document: Document) -> CopyState:
    remaining = {(row[0], row[1]): OffsetRange(*row) for row in document["remaining"]}
    records, size, maybe_twice, comparison = document["totals"]
    current = document["round"] and Round(
        [OffsetRange(*row) for row in document["round"]["ranges"]],
        {row[0]: Route(*row) for row in document["round"]["routes"]},
        {(row[0], row[1]): TargetWrite(WriteStart(*row[2:6]), *row[6:]) for row in document["round"]["writes"]},
    )
    totals = Totals(records, size, maybe_twice, Comparison(*comparison))
    return CopyState(remaining, totals, current, document["complete"])
