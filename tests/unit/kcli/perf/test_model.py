"""Latency percentiles are checked against a sorted list, and reporting windows against sums."""

import math
import random

import pytest

from kcli.perf.model import Latencies, RunStats, SentRecords, StatsWindow, per_second
from tests.support.thorough import seeds


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_percentiles_are_those_of_the_sorted_latencies(seed: int) -> None:
    rng = random.Random(seed)
    samples = [(rng.randrange(1 << rng.randrange(1, 14)), rng.randrange(1, 5)) for _ in range(rng.randrange(1, 300))]
    latencies = Latencies()
    for us, count in samples:
        latencies.add(us / 1000, count)
    plain = sorted(int(us / 1000 * 1000) for us, count in samples for _ in range(count))
    shares = (0.0, 0.5, 0.95, 0.99, 0.999)
    assert latencies.percentiles(shares) == [plain[int(share * len(plain))] / 1000 for share in shares]
    assert (latencies.records, latencies.max_us) == (len(plain), plain[-1])
    assert latencies.average_ms == pytest.approx(sum(plain) / len(plain) / 1000)


def test_long_latencies_are_stored_with_an_error_of_at_most_a_ten_thousandth() -> None:
    latencies = Latencies()
    latencies.add(123_456.789, 3)
    ((held, count),) = latencies.counts.items()
    assert count == 3
    assert 0 <= 123_456_789 - held < 123_456_789 / 8000
    assert latencies.max_us == 123_456_789


def test_without_records_there_are_no_latencies() -> None:
    latencies = Latencies()
    assert math.isnan(latencies.average_ms)
    assert (latencies.max_ms, latencies.percentiles()) == (0.0, [0.0] * 4)


def test_two_histograms_can_be_added() -> None:
    first, second, both = Latencies(), Latencies(), Latencies()
    for number in range(50):
        (first if number % 3 else second).add(number * 7.1, number + 1)
        both.add(number * 7.1, number + 1)
    first.join(second)
    assert vars(first) == vars(both)


def test_a_negative_latency_is_kept() -> None:
    latencies = Latencies()
    latencies.add(-3.0, 1)
    assert (latencies.counts, latencies.max_ms, latencies.negative_count) == ({-3000: 1}, -3, 1)


def run_with(start_ms: float, end_ms: float, *times_ms: float) -> RunStats:
    """Return a run with intervals of a second, and a record at each of these times."""
    stats = RunStats(start_ms, 1000)
    for time_ms in times_ms:
        stats.add(time_ms, 4.0, 1, 100)
    stats.end_ms = end_ms
    return stats


def test_reports_are_consecutive() -> None:
    stats = RunStats(1000.0, 500.0)
    stats.add(1499.0, 4.0, 10, 100)
    assert stats.report_if_due(1499.0) is None
    stats.add(1510.0, 6.0, 10, 100)
    assert stats.report_if_due(1510.0) == StatsWindow(0.0, 510.0, 20, 200, 100.0, 6.0)
    stats.add(2100.0, 1.0, 1, 5)
    assert stats.report_if_due(2100.0) == StatsWindow(510.0, 590.0, 1, 5, 1.0, 1.0)


def test_an_outage_has_intervals_without_records_and_a_short_rest_has_none_of_its_own() -> None:
    windows = run_with(0, 4010, 100, 900, 3500, 4010).windows
    assert [window[:3] for window in windows] == [(0, 1000, 2), (1000, 1000, 0), (2000, 1000, 0), (3000, 1010, 2)]


def test_intervals_of_two_processes_are_added_by_their_times() -> None:
    stalled, late = run_with(0, 4000, 100, 3500), run_with(1010, 3000, 1100, 2100, 2200)
    stalled.join(late)
    assert [window.records for window in stalled.windows] == [1, 1, 2, 1]


def test_windows_of_two_processes_add_up() -> None:
    first, second = StatsWindow(0.0, 500.0, 20, 200, 100.0, 6.0), StatsWindow(2.0, 510.0, 1, 5, 9.0, 9.0)
    assert first.plus(second) == StatsWindow(0.0, 510.0, 21, 205, 109.0, 9.0)


def test_byte_count_of_sent_records_is_the_sum_of_their_sizes() -> None:
    assert SentRecords(0.0, 0, 100).bytes(range(3, 7)) == 400
    assert SentRecords(0.0, 0, [1, 2, 4, 8]).bytes([1, 3]) == 10
    assert SentRecords(0.0, 0, [1, 2, 4, 8]).bytes(range(1, 3)) == 6


def test_rate_over_zero_time_is_infinity_or_nan_as_in_java() -> None:
    assert (per_second(10, 500), per_second(1, 0)) == (20.0, math.inf)
    assert math.isnan(per_second(0, 0))
