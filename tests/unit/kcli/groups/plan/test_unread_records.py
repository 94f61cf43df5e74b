"""Counting the unread records of a group, without markers and gaps."""

import pytest

from kcli.groups.plan.unread_records import KnownLog, LogBatch, LogPiece, UnreadRecords, count_unread

# Offsets 0-9 are records, 10 and 21 are markers, and compaction has left three records of 11-20.
BATCHES = (
    LogBatch(0, 10, 10, 1000, [(offset, 1000 + offset) for offset in range(10)]),
    LogBatch(10, 11, 0, 1500),
    LogBatch(11, 21, 3, 2000, [(12, 2000), (15, 2005), (20, 2010)]),
    LogBatch(21, 22, 0, 2500),
)


@pytest.mark.parametrize(
    ("committed", "records", "since_ms"),
    [(0, 13, 1000), (4, 9, 1004), (10, 3, 2000), (11, 3, 2000), (13, 2, 2005), (21, 0, None), (22, 0, None)],
)
def test_transaction_markers_and_offset_gaps_do_not_count_as_unread_records(
    committed: int, records: int, since_ms: int | None
) -> None:
    assert count_unread(KnownLog(0, 22, [LogPiece(0, BATCHES)]), committed) == UnreadRecords(records, True, since_ms)


def test_deleted_records_are_not_counted() -> None:
    """Retention or delete-records has moved the start of the log beyond the committed offset."""
    assert count_unread(KnownLog(11, 22, [LogPiece(11, BATCHES[2:])]), 3) == UnreadRecords(3, True, 2000)
    assert count_unread(KnownLog(22, 22), 3) == UnreadRecords(0)


def test_unread_count_beyond_fetched_batches_is_estimated_from_offsets() -> None:
    assert count_unread(KnownLog(0, 1000, [LogPiece(0, BATCHES)]), 4) == UnreadRecords(9 + 978, False, 1004)
    assert count_unread(KnownLog(0, 1000), 4) == UnreadRecords(996, False)


def test_unread_record_count_is_exact_only_if_batches_at_the_commit_were_fetched() -> None:
    pieces = [LogPiece(0, BATCHES[:1]), LogPiece(500, [LogBatch(500, 510, 10, 7000)])]
    assert count_unread(KnownLog(0, 510, pieces), 500) == UnreadRecords(10, True, 7000)
    assert count_unread(KnownLog(0, 510, pieces), 300) == UnreadRecords(210, False)


def test_records_beyond_the_known_end_offset_are_not_counted() -> None:
    assert count_unread(KnownLog(0, 8, [LogPiece(0, BATCHES)]), 4) == UnreadRecords(4, True, 1004)


def test_records_without_a_timestamp_have_an_unknown_age() -> None:
    assert count_unread(KnownLog(0, 5, [LogPiece(0, [LogBatch(0, 5, 5, -1)])]), 0) == UnreadRecords(5, True, None)
