"""Percentiles of durations, of which only those of a millisecond or more are recorded."""

from kcli_server.model.duration_histogram import EXACT_MS, PERIOD_MS, DurationHistogram


def test_histogram_counts_events_without_a_recorded_duration_as_zero_ms() -> None:
    times = DurationHistogram()
    times.add(5, 10)
    summary = times.summary(100, 0)
    assert (summary.count, summary.quantiles, summary.longest, summary.mean) == (100, (0, 0, 5, 5, 5, 5), 5, 0.5)


def test_without_events_there_are_no_quantiles() -> None:
    assert DurationHistogram().summary(0, 0).quantiles is None


def test_histogram_forgets_durations_after_two_sampling_periods() -> None:
    times = DurationHistogram()
    times.summary(0, 0)
    times.add(9)
    assert times.summary(1, PERIOD_MS).longest == 9
    assert times.summary(1, 2 * PERIOD_MS).quantiles is None
    assert times.summary(4, 2 * PERIOD_MS).longest == 0  # three since then, of under a millisecond


def test_long_durations_are_rounded() -> None:
    times = DurationHistogram()
    for ms in range(100_000):
        times.add(ms)
    recent_times = times.recent(100_000, 0)
    assert len(recent_times) < 1_000
    assert sum(recent_times.values()) == 100_000
    assert all(ms in recent_times for ms in range(EXACT_MS))
