"""Translates committed offsets of a source partition into offsets of its copy, by pairing their records. Pure.

The pairing goes backwards from the end of the copy. Since the copy, either side may have lost records. But retention
and compaction always remove the oldest records of a key, and identical records have the same key. So the last of
several identical originals belongs to the last of their copies, the one before it to the one before that, and so on.

An orphan is a copy whose original the source has removed. Whether a group has read it can only be told from the number
of offsets that the source has lost on either side of the committed offset.
"""

from array import array
from bisect import bisect_right
from collections import Counter, deque
from collections.abc import Collection, Iterable, Iterator, Sequence
from enum import Enum, auto
from operator import neg
from typing import NamedTuple


class Original(NamedTuple):
    """A source record that was copied. `content` and `key` are hashes; `key` is None if the record has no key."""

    offset: int
    content: int
    key: int | None
    is_tombstone: bool


class Stored(NamedTuple):
    """A record of the target. It is a copy, or else another producer wrote it."""

    offset: int
    content: int
    key: int | None
    is_copy: bool


class Extent(NamedTuple):
    """Where the copy of a partition begins and ends.

    source_start  the first source offset that was copied
    source_end    the offset after the last one
    intact_from   the source has removed no record from this offset on
    target_start  the target's end offset before the copy
    is_exclusive  whether no other producer has written between the copies
    is_compacted  whether the target may be compacted
    """

    source_start: int
    source_end: int
    intact_from: int
    target_start: int
    is_exclusive: bool
    is_compacted: bool


class Position(NamedTuple):
    """The offset at which a group continues in the target, and how many copies follow it."""

    offset: int
    backlog: int


class Cause(Enum):
    """Why a committed offset has no exact position in the target."""

    AFTER_THE_LOG = auto()  # the source has no such offset
    NOT_COPIED = auto()  # an unread record was rejected or corrupt
    NOT_SELECTED = auto()  # unread records are outside the copy's ranges, and another copy may have written them
    COPY_IS_GONE = auto()  # the target has deleted the copy of an unread record
    DIFFERENT = auto()  # the target has another copy where that of an original should be
    AMBIGUOUS = auto()  # the group may or may not have read some orphans


class NoPosition(NamedTuple):
    """`offset` is the source offset that the cause applies to."""

    cause: Cause
    offset: int


def translate(
    committed: Collection[int], originals: Iterable[Original], stored: Iterator[Stored], extent: Extent
) -> dict[int, Position | NoPosition]:
    """Return the position of the first copy at or after each committed offset, or else the offset after the last copy.

    The committed offsets must be within the extent. Both sides are given newest first, and are consumed only back to
    the last record that all groups have read.
    """
    pairing = _Pairing(stored, extent)
    pending = sorted(committed)
    results = dict[int, Position | NoPosition]()
    for original in originals:
        copies = pairing.copies_back_to(original)
        if copies:
            copy = copies[-1]
            while pending and pending[-1] > original.offset:
                offset = pending.pop()
                orphans = _OffsetRuns(orphan.offset for orphan in copies[:-1])
                results[offset] = pairing.position(offset, original.offset, copy.offset, orphans)
            pairing.advance(original, copies)
        elif pairing.was_compacted(original):
            pairing.skip(original)
        elif pairing.has_too_many_orphans(original):
            return results | dict.fromkeys(pending, NoPosition(Cause.DIFFERENT, original.offset))
        else:
            for offset in pending:
                if offset > original.offset:
                    results[offset] = pairing.position(offset, original.offset, None, pairing.copies_read_ahead)
                else:
                    results[offset] = NoPosition(Cause.COPY_IS_GONE, original.offset)
            return results
        if not pending:
            return results
    return results | pairing.positions_before_all_originals(pending)


class _OffsetRuns:
    """Descending offsets. Only the first offset and the length of each run of adjacent ones are stored."""

    def __init__(self, offsets: Iterable[int]) -> None:
        self._highest = array("q")
        self._lengths = array("q")
        self.extend(offsets)

    def extend(self, offsets: Iterable[int]) -> None:
        for offset in offsets:
            if self._highest and offset == self._highest[-1] - self._lengths[-1]:
                self._lengths[-1] += 1
            else:
                self._highest.append(offset)
                self._lengths.append(1)

    def __len__(self) -> int:
        return sum(self._lengths)

    def __getitem__(self, index: int) -> int:
        for highest, length in zip(self._highest, self._lengths, strict=True):
            if index < length:
                return highest - index
            index -= length
        raise IndexError(index)

    def count_from(self, lowest: int) -> int:
        runs = zip(self._highest, self._lengths, strict=True)
        return sum(min(highest - lowest + 1, length) for highest, length in runs if highest >= lowest)


class _Pairing:
    """Walks backwards through a target partition. "Next" is the oldest pair so far, and at first the copy's end."""

    def __init__(self, stored: Iterator[Stored], extent: Extent) -> None:
        self._stored = stored
        self._extent = extent
        self._copies = deque[Stored]()  # those that were read ahead, newest first
        self._contents = Counter[int]()  # of `_copies`
        self._later_keys = set[int | None]()  # of the records for which the target may have removed older ones
        self._skipped = list[int]()  # the originals since the last pair, newest first
        self._next_original = extent.source_end
        self._next_copy = self._copies[0].offset + 1 if self._read_copy() else extent.target_start
        self._backlog = 0

    @property
    def copies_read_ahead(self) -> _OffsetRuns:
        return _OffsetRuns(copy.offset for copy in self._copies)

    def has_too_many_orphans(self, original: Original) -> bool:
        """Return whether more copies were read ahead than the source can have lost after `original`."""
        return len(self._copies) > self._lost_offsets(original.offset + 1, self._next_original)

    def copies_back_to(self, original: Original) -> list[Stored]:
        """Return the orphans after the copy of `original`, newest first, and then that copy. Empty if it has none."""
        while not self._contents[original.content]:
            if self.has_too_many_orphans(original) or not self._read_copy():
                return []
        copies = []
        for copy in self._copies:
            copies.append(copy)
            if copy.content == original.content:
                break
        return copies

    def advance(self, original: Original, copies: Sequence[Stored]) -> None:
        """Pair `original` with the last of `copies`."""
        for copy in copies:
            self._copies.popleft()
            self._contents[copy.content] -= 1
            if not self._contents[copy.content]:
                del self._contents[copy.content]
        self._note_key(original.key)
        self._skipped.clear()
        self._next_original = original.offset
        self._next_copy = copies[-1].offset
        self._backlog += len(copies)

    def was_compacted(self, original: Original) -> bool:
        """Return whether the target's compaction explains why a record has no copy."""
        if not self._extent.is_compacted or original.key is None:
            return False
        return original.is_tombstone or original.key in self._later_keys

    def skip(self, original: Original) -> None:
        self._note_key(original.key)
        self._skipped.append(original.offset)

    def position(self, committed: int, original: int, copy: int | None, orphans: _OffsetRuns) -> Position | NoPosition:
        """Translate an offset between `original` and the next pair. `copy` is None if the target has deleted it."""
        fewest_unread = max(len(orphans) - self._lost_offsets(original + 1, committed), 0)
        most_unread = min(len(orphans), self._lost_offsets(committed, self._next_original))
        if fewest_unread == most_unread:
            unread = most_unread
        elif (
            copy is not None and self._extent.is_exclusive and self._next_copy - copy == self._next_original - original
        ):
            # Every offset between the pairs was copied.
            unread = orphans.count_from(copy + committed - original)
        else:
            return NoPosition(Cause.AMBIGUOUS if fewest_unread < most_unread else Cause.DIFFERENT, committed)
        return Position(orphans[unread - 1] if unread else self._next_copy, self._backlog + unread)

    def positions_before_all_originals(self, committed: Sequence[int]) -> dict[int, Position | NoPosition]:
        """Translate offsets before which the source has no original left that has a copy."""
        extent = self._extent
        self._read_copy()
        orphans = self.copies_read_ahead
        # The other orphans matter only if a group may not have read some, and they can be a whole log.
        if any(self._lost_offsets(offset, self._next_original) for offset in committed):
            orphans.extend(record.offset for record in self._stored if record.is_copy)
        return {
            offset: self.position(offset, extent.source_start - 1, extent.target_start - 1, orphans)
            for offset in committed
        }

    def _lost_offsets(self, start: int, end: int) -> int:
        """Return at most how many originals the source has removed between two offsets before the next pair."""
        end = min(end, self._extent.intact_from)
        if end <= start:
            return 0
        skipped = bisect_right(self._skipped, -start, key=neg) - bisect_right(self._skipped, -end, key=neg)
        return end - start - skipped

    def _read_copy(self) -> bool:
        for record in self._stored:
            if record.is_copy:
                self._copies.append(record)
                self._contents[record.content] += 1
                return True
            self._note_key(record.key)
        return False

    def _note_key(self, key: int | None) -> None:
        if self._extent.is_compacted:
            self._later_keys.add(key)
