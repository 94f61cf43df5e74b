"""Committed offsets are translated by pairing originals with their copies. A wrong position is never returned."""

import tracemalloc
from collections.abc import Sequence
from random import Random
from typing import NamedTuple

import pytest

from kcli.copying.alignment import Cause, Extent, NoPosition, Original, Position, Stored, translate


def position(source: str, target: str, committed: int, *, compacted: str = "", intact_from: int = 0):
    """Translate an offset between two logs that are drawn with one character for each offset.

    A letter is a record with that key, and a dot an offset without one. Capitals in the target are of other producers.

    compacted  the sides that are compacted: "source", "target" or both
    """
    originals = [Original(offset, ord(key), ord(key), key == "x") for offset, key in enumerate(source) if key != "."]
    stored = [
        Stored(offset, ord(key.lower()), ord(key.lower()), key.islower())
        for offset, key in enumerate(target)
        if key != "."
    ]
    intact_from = len(source) if "source" in compacted else intact_from
    extent = Extent(0, len(source), intact_from, 0, target.islower(), "target" in compacted)
    return translate([committed], reversed(originals), reversed(stored), extent)[committed]


def test_identical_records_are_counted_and_those_of_other_producers_are_not() -> None:
    positions = [position("aa.a..a.", "AaAaaAaA", committed) for committed in range(9)]
    assert positions == [(1, 4), (3, 3), (4, 2), (4, 2), (6, 1), (6, 1), (6, 1), (7, 0), (7, 0)]


def test_without_any_copy_a_group_starts_where_the_copy_would_have() -> None:
    assert translate([3], [], iter([Stored(9, 1, None, False)]), Extent(3, 3, 0, 7, True, False)) == {3: (7, 0)}


def test_a_copy_that_the_target_has_deleted_matters_only_if_it_is_unread() -> None:
    assert position("abc", "..c", 2) == Position(2, 1)
    assert position("abc", "..c", 1) == NoPosition(Cause.COPY_IS_GONE, 1)
    assert position("aba", ".ba", 0) == NoPosition(Cause.COPY_IS_GONE, 0)


@pytest.mark.parametrize(("source", "target"), [("aba", ".ba"), ("ab", ".bA"), ("xb", ".b")])
def test_compaction_may_remove_an_unread_copy_that_is_replaced_or_a_tombstone(source: str, target: str) -> None:
    assert position(source, target, 0, compacted="target").offset == 1


def test_compaction_does_not_explain_the_loss_of_the_last_value_of_a_key() -> None:
    assert position("abc", "a.c", 1, compacted="target") == NoPosition(Cause.DIFFERENT, 1)


@pytest.mark.parametrize("committed", [0, 2, 3])
def test_other_records_in_the_place_of_copies_give_no_position(committed: int) -> None:
    assert position("abc", "abd", committed) == NoPosition(Cause.DIFFERENT, 2)


def test_a_group_is_not_placed_before_duplicates() -> None:
    assert position("abc", "abbc", 2) == Position(3, 1)
    assert position("abc", "abbc", 0) == NoPosition(Cause.DIFFERENT, 0)
    assert position("abc", "aabc", 0) == NoPosition(Cause.DIFFERENT, 0)


def test_copies_of_removed_records_are_placed_by_the_offsets_around_them() -> None:
    """The source had a marker after b, and has lost b, c and d."""
    positions = [position("a....e", "abcde", committed, compacted="source") for committed in range(6)]
    unknown = [NoPosition(Cause.AMBIGUOUS, committed) for committed in (2, 3, 4)]
    assert positions == [Position(0, 5), Position(1, 4), *unknown, Position(4, 1)]
    assert position("a...e", "abcde", 2, compacted="source") == Position(2, 3)
    assert position("a...e", "a.cde", 3, compacted="source target") == Position(3, 2)
    assert position("a...e", "aZcde", 3, compacted="source") == NoPosition(Cause.AMBIGUOUS, 3)


def test_a_group_gets_the_copies_of_unread_records_that_retention_has_deleted() -> None:
    assert position("...d", "abcd", 1, intact_from=3) == Position(1, 3)
    assert position("....e", "abce", 3, intact_from=3) == Position(3, 1)


def test_only_the_backlog_and_one_more_record_are_read() -> None:
    originals = (Original(offset, offset, None, False) for offset in reversed(range(100)))
    stored = (Stored(offset, offset, None, True) for offset in reversed(range(100)))
    assert translate([98], originals, stored, Extent(0, 100, 0, 0, True, False)) == {98: Position(98, 2)}
    assert (next(originals).offset, next(stored).offset) == (96, 96)


def test_the_copies_of_deleted_records_are_counted_without_keeping_them() -> None:
    count = 20_000
    stored = (Stored(offset, offset, None, offset != 5) for offset in reversed(range(count + 1)))
    tracemalloc.start()
    positions = translate([3, 10], [], stored, Extent(0, count, count, 0, False, False))
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (positions, peak < 8 * count) == ({3: (3, count - 3), 10: (11, count - 10)}, True)


class Written(NamedTuple):
    """A record of the model. `origin` is its offset in the source; None for a record of another producer."""

    offset: int
    key: int
    value: int
    origin: int | None


def cleaned(log: Sequence[Written], policy: str, clean_end: int) -> list[Written]:
    if policy == "delete":
        return [record for record in log if record.offset >= clean_end]
    last_offsets = {record.key: record.offset for record in log if record.offset < clean_end and policy == "compact"}
    return [record for record in log if record.offset >= last_offsets.get(record.key, 0)]


def test_every_position_in_random_logs_is_exact_or_unknown() -> None:
    """Few keys and values make most records identical. The model knows the origin of each copy."""
    outcomes = set[object]()
    for seed in range(1500):
        rng = Random(seed)
        keys, gap_share, other_share = rng.choice((1, 3, 9)), rng.choice((0, 0.3)), rng.choice((0, 0.3))
        end = rng.randrange(1, 25)
        source = [Written(offset, rng.randrange(keys), rng.randrange(2), offset) for offset in range(end)]
        source = [record for record in source if rng.random() >= gap_share]
        target = list[Written]()
        for record in source:
            if rng.random() < other_share:
                target.append(Written(len(target), rng.randrange(keys), rng.randrange(2), None))
            target.append(record._replace(offset=len(target)))
        is_exclusive = len(target) == len(source)
        source_cleanup, target_cleanup = (rng.choice(("none", "compact", "delete")) for _ in range(2))
        source_cut, target_cut = rng.randint(0, end), rng.randint(0, len(target))
        source, target = cleaned(source, source_cleanup, source_cut), cleaned(target, target_cleanup, target_cut)
        intact_from = {"none": 0, "delete": source_cut, "compact": end}[source_cleanup]
        positions = translate(
            range(end + 1),
            (Original(r.offset, hash((r.key, r.value)), r.key, False) for r in reversed(source)),
            (Stored(r.offset, hash((r.key, r.value)), r.key, r.origin is not None) for r in reversed(target)),
            Extent(0, end, intact_from, 0, is_exclusive, target_cleanup == "compact"),
        )
        copies = {record.origin: record.offset for record in target if record.origin is not None}
        for committed, result in positions.items():
            unread = [offset for origin, offset in copies.items() if origin >= committed]
            is_gone = target_cleanup == "delete" and any(
                r.offset >= committed and r.origin not in copies for r in source
            )
            if is_gone:
                assert isinstance(result, NoPosition), seed
            elif isinstance(result, Position):
                assert result == (unread[0] if unread else max(copies.values(), default=-1) + 1, len(unread)), seed
            else:
                is_paired = committed in copies and committed in {record.offset for record in source}
                assert (result.cause, committed < intact_from, is_paired) == (Cause.AMBIGUOUS, True, False), seed
            outcomes.add(result.cause if isinstance(result, NoPosition) else Position)
    assert outcomes == {Position, Cause.AMBIGUOUS, Cause.COPY_IS_GONE}
