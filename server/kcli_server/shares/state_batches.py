"""StateBatch: a run of records with the same delivery state, as the share coordinator stores it.

Source: KIP-932 (StateBatch).
"""

from bisect import bisect_left
from collections.abc import Iterable, Sequence
from enum import IntEnum
from typing import NamedTuple


class RecordState(IntEnum):
    """The delivery state of a record.

    A record is ARCHIVED if it was rejected, delivered too often, or deleted. Before that, it is ARCHIVING while its
    dead-letter record is written.
    """

    AVAILABLE = 0
    ACQUIRED = 1
    ACKNOWLEDGED = 2
    ARCHIVING = 3
    ARCHIVED = 4


FINAL_STATES = frozenset((RecordState.ACKNOWLEDGED, RecordState.ARCHIVED))  # the record is not delivered again


class StateBatch(NamedTuple):
    """A range of offsets (inclusive) with one delivery state.

    The fields match those of the log records and messages.
    """

    first_offset: int
    last_offset: int
    delivery_state: int
    delivery_count: int


def combine_batches(
    stored: Sequence[StateBatch], written: Iterable[StateBatch], start_offset: int
) -> tuple[StateBatch, ...]:
    """The state of a share partition after a write: in order, without overlaps, in as few batches as possible.

    stored        the current state, in the same form
    start_offset  batches below this offset are dropped; -1 if there is no start offset yet

    If `stored` and `written` both cover a record, the higher delivery count wins, and then the greater state. So a
    write may arrive twice, or late.
    """
    batches = list(stored)
    for batch in written:
        _insert_batch(batches, batch)
    if start_offset >= 0:
        batches = [batch for batch in batches if batch.last_offset >= start_offset]
        if batches and batches[0].first_offset < start_offset:
            batches[0] = batches[0]._replace(first_offset=start_offset)
    return tuple(batches)


def _insert_batch(batches: list[StateBatch], new: StateBatch) -> None:
    first, last, state, count = new
    start = end = bisect_left(batches, first, key=lambda batch: batch.last_offset)
    parts: list[StateBatch] = []
    while end < len(batches) and batches[end].first_offset <= last:  # the batches that overlap the new one
        old = batches[end]
        if old.first_offset < new.first_offset:
            parts.append(old._replace(last_offset=new.first_offset - 1))
        if first < old.first_offset:
            parts.append(StateBatch(first, old.first_offset - 1, state, count))
        low, high = max(old.first_offset, first), min(old.last_offset, last)
        is_newer = (count, state) >= (old.delivery_count, old.delivery_state)
        parts.append(StateBatch(low, high, *((state, count) if is_newer else old[2:])))
        if old.last_offset > last:
            parts.append(old._replace(first_offset=last + 1))
        first, end = high + 1, end + 1
    if first <= last:
        parts.append(StateBatch(first, last, state, count))
    # Adjacent batches with the same state are merged with these parts.
    if start > 0:
        start -= 1
        parts.insert(0, batches[start])
    if end < len(batches):
        parts.append(batches[end])
        end += 1
    batches[start:end] = merge_adjacent(parts)


def merge_adjacent(batches: Iterable[StateBatch]) -> list[StateBatch]:
    """Merge batches that follow each other without a gap, and have the same state."""
    merged: list[StateBatch] = []
    for batch in batches:
        last = merged[-1] if merged else None
        if last is not None and last[2:] == batch[2:] and last.last_offset + 1 == batch.first_offset:
            merged[-1] = last._replace(last_offset=batch.last_offset)
        else:
            merged.append(batch)
    return merged
