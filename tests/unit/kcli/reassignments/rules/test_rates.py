"""Write rates from offsets, timestamps and sizes."""

import pytest

from kcli.client.model.offsets import LogPosition
from kcli.reassignments.rules.rates import LogHistory, LogSample, Rate, write_rate

HOUR, NOW = 3_600_000, 1_700_000_000_000
NONE_IN_WINDOW = LogPosition(-1)
# 10,000 records of 1,000 bytes; two seconds later there are 100 more.
SAMPLE, GROWN = LogSample(NOW, 10_000, 10_000_000), LogSample(NOW + 2000, 10_100, 10_100_000)
UNCHANGED = SAMPLE._replace(time_ms=NOW + 2000)


def rate(window_start, later=GROWN, *, start=0, is_compacted=False, recent=True):
    return write_rate(LogHistory(SAMPLE, start, window_start, is_compacted), later, HOUR, has_recent_timestamp=recent)


def test_write_rate_is_the_mean_over_the_window():
    assert rate(LogPosition(6400, NOW - HOUR)) == Rate(1000, is_sampled=False)


def test_a_pause_in_the_window_lowers_the_mean():
    assert rate(LogPosition(6400, NOW - 5000), UNCHANGED, recent=False) == Rate(1000, is_sampled=False)


def test_a_partition_that_is_younger_than_the_window_is_measured_since_its_first_record():
    assert rate(LogPosition(0, NOW - 100_000)) == Rate(100_000, is_sampled=False)


def test_write_rate_of_a_partition_created_seconds_ago_is_marked_as_sampled():
    assert rate(LogPosition(0, NOW - 5000)) == Rate(2_000_000, is_sampled=True)


@pytest.mark.parametrize("is_compacted", [False, True])
def test_an_idle_partition_has_no_writes(is_compacted):
    assert rate(NONE_IN_WINDOW, UNCHANGED, is_compacted=is_compacted, recent=False) == Rate(0, is_sampled=False)


@pytest.mark.parametrize("window_start", [NONE_IN_WINDOW, LogPosition(9000, NOW - HOUR)])
def test_write_rate_is_sampled_if_records_have_old_timestamps(window_start):
    assert rate(window_start, recent=False) == Rate(50_000, is_sampled=True)


def test_write_rate_is_sampled_if_a_timestamp_is_in_the_future():
    assert rate(LogPosition(3, NOW + HOUR)) == Rate(50_000, is_sampled=True)


def test_write_rate_of_a_compacted_partition_is_sampled():
    assert rate(LogPosition(6400, NOW - HOUR), is_compacted=True) == Rate(50_000, is_sampled=True)


def test_write_rate_is_sampled_if_records_are_deleted_once_read():
    assert rate(LogPosition(9990, NOW - 200), start=9990) == Rate(50_000, is_sampled=True)


def test_write_rate_uses_offsets_if_retention_deletes_a_segment_meanwhile():
    assert rate(NONE_IN_WINDOW, GROWN._replace(size=5_000_000), recent=False) == Rate(50_000, is_sampled=True)


def test_a_compaction_between_the_samples_leaves_the_rate_unknown():
    assert rate(NONE_IN_WINDOW, GROWN._replace(size=5_000_000), is_compacted=True) is None
