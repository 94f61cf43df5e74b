"""The decisions of `kcli dead-letters`: which records are selected, how they are grouped, and what is replayed."""

import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from kcli.client.pipeline.encoding import OpenBatch, max_encoded_size
from kcli.client.producer.partitioner import partition_for_key
from kcli.errors import Failure, UsageError
from kcli.records.plan.dead_letter_headers import Cause
from kcli.records.plan.dead_letter_originals import is_same
from kcli_protocol.records.batch import GZIP, NONE, ZSTD, Record

# The partition and the offset of a dead-letter record.
Position = tuple[int, int]

MAX_GROUPS = 10_000
MAX_CONSUMERS = 20
# A record is compressed only if it is too large otherwise, and by zstd only if gzip, which all clients know, fails.
CODECS_TO_TRY = (NONE, GZIP, ZSTD)


class DeadLetter(NamedTuple):
    """A record in a partition of the dead letter topic."""

    partition: int
    record: Record
    cause: Cause

    @property
    def position(self) -> Position:
        return self.partition, self.record.offset


def parse_positions(texts: Iterable[str]) -> frozenset[Position]:
    """Parse the values of --letter as (partition, offset). Raises UsageError."""
    positions = set[Position]()
    for text in texts:
        match = re.fullmatch(r"\s*([0-9]{1,9})\s*[/:]\s*([0-9]{1,18})\s*", text)
        if match is None:
            raise UsageError(f"--letter {text} is not a partition and offset", "For example: --letter 0/96")
        positions.add((int(match[1]), int(match[2])))
    return frozenset(positions)


class DeadLetterFilter(NamedTuple):
    """Selects dead-letter records from one of `origins` whose exception, message or stage has one of `reasons`.

    `causes` has values of `Cause.id`. An empty field excludes no record.
    """

    reasons: Sequence[str] = ()
    origins: Sequence[str] = ()
    causes: Sequence[str] = ()

    def selects(self, cause: Cause) -> bool:
        if self.causes and cause.id not in self.causes:
            return False
        if self.origins and cause.origin not in self.origins:
            return False
        texts = [text.casefold() for text in (cause.exception, cause.message, cause.stage) if text]
        return not self.reasons or any(reason.casefold() in text for reason in self.reasons for text in texts)


class DeadLetterGroup:
    """The dead-letter records with the same origin, exception and stage. `example` is the newest record."""

    def __init__(self, example: DeadLetter) -> None:
        self.example = example
        self.count = self.replayed = 0
        self.oldest_ms: int | None = None
        self.consumers: set[str] = set()

    @property
    def newest_ms(self) -> int | None:
        return self.example.record.timestamp if self.example.record.timestamp >= 0 else None

    def add(self, dead_letter: DeadLetter, *, is_replayed: bool) -> None:
        timestamp = dead_letter.record.timestamp
        self.count += 1
        self.replayed += is_replayed
        if timestamp >= self.example.record.timestamp:
            self.example = dead_letter
        if timestamp >= 0 and (self.oldest_ms is None or timestamp < self.oldest_ms):
            self.oldest_ms = timestamp
        if dead_letter.cause.consumer and len(self.consumers) < MAX_CONSUMERS:
            self.consumers.add(dead_letter.cause.consumer)


def group_dead_letters(dead_letters: Iterable[tuple[DeadLetter, bool]]) -> list[DeadLetterGroup]:
    """Group (dead-letter record, is_replayed) pairs by origin, exception and stage, largest first. Raises Failure."""
    groups: dict[tuple[str, str, str], DeadLetterGroup] = {}
    for dead_letter, is_replayed in dead_letters:
        key = dead_letter.cause.origin or "", dead_letter.cause.exception or "", dead_letter.cause.stage or ""
        if key not in groups:
            if len(groups) == MAX_GROUPS:
                message = f"The DLQ has more than {MAX_GROUPS} different origins and reasons."
                raise Failure(message, "Filter the records with --since, --origin or --reason.")
            groups[key] = DeadLetterGroup(dead_letter)
        groups[key].add(dead_letter, is_replayed=is_replayed)
    return [groups[key] for key in sorted(groups, key=lambda key: (-groups[key].count, key))]


class OffsetSet:
    """A set of offsets, stored in `bounds` as the sorted start and end offsets of its consecutive runs."""

    def __init__(self, bounds: Iterable[int] = ()) -> None:
        self.bounds = list(bounds)

    def __contains__(self, offset: int) -> bool:
        return bisect_right(self.bounds, offset) % 2 == 1

    def add(self, offsets: Iterable[int]) -> None:
        """Add offsets to the set, merging ranges that become adjacent."""
        bounds = set(self.bounds)
        for offset in {offset for offset in offsets if offset not in self}:
            bounds ^= {offset, offset + 1}
        self.bounds = sorted(bounds)


def needs_original(dead_letter: DeadLetter) -> bool:
    """Return whether the failed record must be fetched from its source topic.

    The fetch is needed when the dead-letter copy may lack the record's value or headers.
    """
    return dead_letter.record.value is None or (
        dead_letter.cause.format is not None and not dead_letter.cause.format.keeps_headers
    )


def reads_original(dead_letter: DeadLetter) -> bool:
    """Return whether the record at the origin is fetched, to be sent or to check the origin."""
    return needs_original(dead_letter) or dead_letter.cause.later_origin is not None


def has_inherited_origin(dead_letter: DeadLetter, original: Record | None) -> bool:
    """Return whether the first of several origins may be that of another record, whose headers were inherited.

    Records that are made from each other often share their key, so only an equal value proves the origin.
    """
    return dead_letter.cause.later_origin is not None and not (original and is_same(dead_letter.record, original))


def size_of(record: Record) -> int:
    return max_encoded_size(record.key, record.value, record.headers)


def fitting_codec(record: Record, max_bytes: int) -> int | None:
    """The first of CODECS_TO_TRY with which a batch of this record has at most `max_bytes`; None if there is none."""
    if size_of(record) <= max_bytes:
        return NONE
    batch = OpenBatch(record.timestamp)
    batch.add(record.key, record.value, record.headers, record.timestamp)
    return next((codec for codec in CODECS_TO_TRY if batch.close(codec).size <= max_bytes), None)


def portions[Item](items: Iterable[Item], size: Callable[[Item], int], max_bytes: int) -> Iterator[list[Item]]:
    """Split items into consecutive lists. A list ends with the item that brings its size to `max_bytes`."""
    chunk = list[Item]()
    total = 0
    for item in items:
        chunk.append(item)
        total += size(item)
        if total >= max_bytes:
            yield chunk
            chunk = []
            total = 0
    if chunk:
        yield chunk


def replay_partition(dead_letter: DeadLetter, key: bytes | None, partitions: int, hash_name: Callable[[], str]) -> int:
    """Return the record's original partition or, if that is unknown, the partition for its key."""
    if dead_letter.cause.partition is not None and dead_letter.cause.partition < partitions:
        return dead_letter.cause.partition
    return dead_letter.partition % partitions if key is None else partition_for_key(key, partitions, hash_name())


def offset_runs(offsets: Iterable[int], max_gap: int) -> list[tuple[int, int]]:
    """Group offsets into (start, end) ranges, splitting wherever more than `max_gap` offsets are missing."""
    runs: list[tuple[int, int]] = []
    for offset in sorted(offsets):
        start = runs.pop()[0] if runs and offset - runs[-1][1] <= max_gap else offset
        runs.append((start, offset + 1))
    return runs
