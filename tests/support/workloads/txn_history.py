"""Checks transactional guarantees, from what producers did and what read_committed consumers read.

A copier copies the records of a source in order: each transaction writes some of their values, and commits the consumed
offset. Each value identifies its source record and the attempt that wrote it. Anomalies:

    aborted-read       a value was read whose transaction was aborted, or whose commit was never requested
    precommitted-read  a value was read before its transaction's commit was requested
    torn-transaction   some values of a transaction are there in the end, and others are not
    duplicate          a source record was copied by two committed transactions
    lost-write         a record below the committed offset, or an acknowledged commit, is missing from the copy
    unread-offset      a record is in the copy, but the group has not committed its offset
    lost-read          what a reader saw is not there in the end
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from tests.support.workloads.history import Anomaly

Outcome = Literal["committed", "aborted", "unknown"]


@dataclass
class Attempt:
    """One transaction, as its copier knows it.

    records    of the source: (source, index)
    commit_ns  when the commit was requested; None: never
    outcome    only what is certain; a rejection after a lost response is not
    """

    name: str
    source: str
    records: Sequence[int]
    commit_ns: int | None = None
    outcome: Outcome = "unknown"

    def value(self, index: int) -> str:
        return f"{self.source}:{index}:{self.name}"


class Read(NamedTuple):
    place: str
    offset: int
    value: str
    time_ns: int = -1


@dataclass
class TxnHistory:
    """What copiers and consumers observed.

    `final` is the copy's content at the end; `positions` are the committed offsets.
    """

    attempts: dict[str, Attempt] = field(default_factory=dict)
    reads: list[Read] = field(default_factory=list)
    final: list[Read] = field(default_factory=list)
    positions: Mapping[str, int] = field(default_factory=dict)


def check(history: TxnHistory) -> list[Anomaly]:
    """All anomalies of a complete history."""
    return [
        *_reads(history, [*history.reads, *history.final]),
        *_atomicity(history),
        *_exactly_once(history),
        *_lost_reads(history),
    ]


def _parsed(value: str) -> tuple[str, int, str]:
    source, index, attempt = value.split(":")
    return source, int(index), attempt


def _reads(history: TxnHistory, reads: Iterable[Read]) -> Iterator[Anomaly]:
    for read in reads:
        attempt = history.attempts[_parsed(read.value)[2]]
        if attempt.outcome == "aborted" or attempt.commit_ns is None:
            yield Anomaly("aborted-read", read.place, f"{read.value} at {read.offset}", read.time_ns)
        elif 0 <= read.time_ns < attempt.commit_ns:
            yield Anomaly("precommitted-read", read.place, f"{read.value} at {read.offset}", read.time_ns)


def _atomicity(history: TxnHistory) -> Iterator[Anomaly]:
    final_values = {read.value for read in history.final}
    for attempt in history.attempts.values():
        values = {attempt.value(index) for index in attempt.records}
        missing = values - final_values
        if missing and missing != values:
            yield Anomaly("torn-transaction", attempt.source, f"{attempt.name} lacks {sorted(missing)}")
        elif missing and attempt.outcome == "committed":
            yield Anomaly("lost-write", attempt.source, f"{attempt.name} was committed, and is not there")


def _exactly_once(history: TxnHistory) -> Iterator[Anomaly]:
    copies = Counter(_parsed(read.value)[:2] for read in history.final)
    for (source, index), count in sorted(copies.items()):
        if count > 1:
            yield Anomaly("duplicate", source, f"record {index} is there {count} times")
        if index >= history.positions[source]:
            yield Anomaly("unread-offset", source, f"record {index}, and {history.positions[source]} is committed")
    for source, position in history.positions.items():
        lost = [index for index in range(position) if (source, index) not in copies]
        if lost:
            yield Anomaly("lost-write", source, f"records {lost[:10]} of {position}")


def _lost_reads(history: TxnHistory) -> Iterator[Anomaly]:
    final_records = {(read.place, read.offset, read.value) for read in history.final}
    for read in history.reads:
        if (read.place, read.offset, read.value) not in final_records:
            yield Anomaly("lost-read", read.place, f"{read.value} at {read.offset}", read.time_ns)
