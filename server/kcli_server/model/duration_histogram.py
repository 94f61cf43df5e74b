"""Histograms of durations in milliseconds: percentiles of the last minutes, for the cost of an addition per event.

Events shorter than a millisecond, which are the majority, are not recorded: their number is derived from the total
count, which the caller knows. Durations above `EXACT_MS` are rounded to seven binary digits, so that there are never
more than a few hundred distinct values.
"""

from collections.abc import Iterable
from math import ceil

from kcli_protocol.values import value_class

EXACT_BITS = 7
EXACT_MS = 1 << EXACT_BITS
PERIOD_MS = 60_000
QUANTILES = (0.5, 0.75, 0.95, 0.98, 0.99, 0.999)  # those of Apache Kafka's histograms


@value_class
class DurationSummary:
    """Percentiles, maximum and mean of the durations in the last one to two minutes.

    count      the number of all events since the start
    quantiles  the durations for QUANTILES; None if there was no event
    """

    count: int
    quantiles: tuple[float, ...] | None
    longest: float | None
    mean: float | None = None


class DurationHistogram:
    __slots__ = ("_last_period", "_period_start_ms", "_start_counts", "_this_period")

    def __init__(self) -> None:
        self._last_period: dict[int, int] = {}
        self._this_period: dict[int, int] = {}
        self._start_counts = 0, 0  # the total counts at the start of both periods
        self._period_start_ms: int | None = None

    def add(self, ms: int, times: int = 1) -> None:
        """Record `times` events that took `ms` each. Events under a millisecond need not be recorded."""
        if ms >= EXACT_MS:
            shift = ms.bit_length() - EXACT_BITS
            ms = ms >> shift << shift
        self._this_period[ms] = self._this_period.get(ms, 0) + times

    def recent(self, count: int, now_ms: int) -> dict[int, int]:
        """Return a histogram (duration in ms: number of events) for the last one to two PERIOD_MS intervals.

        count  all events since the start, including those under a millisecond
        """
        if self._period_start_ms is None:
            self._period_start_ms = now_ms
        elif now_ms - self._period_start_ms >= PERIOD_MS:
            self._last_period, self._this_period, self._period_start_ms = self._this_period, {}, now_ms
            self._start_counts = self._start_counts[1], count
        counts = {
            ms: self._last_period.get(ms, 0) + self._this_period.get(ms, 0)
            for ms in self._last_period | self._this_period
        }
        counts[0] = max(count - self._start_counts[0] - sum(times for ms, times in counts.items() if ms), 0)
        return {ms: times for ms, times in counts.items() if times}

    def summary(self, count: int, now_ms: int) -> DurationSummary:
        """Summarize the recent durations. `count` is the number of all events since the start."""
        return summary(count, self.recent(count, now_ms).items())


def summary(count: int, times: Iterable[tuple[float, int]]) -> DurationSummary:
    """Summarize (duration, number of events) pairs. `count` is the number of all events since the start."""
    durations = sorted(times)
    recent = sum(n for _, n in durations)
    if not recent:
        return DurationSummary(count, None, None)
    quantiles, index, passed = [], 0, durations[0][1]
    for quantile in QUANTILES:
        while passed < ceil(quantile * recent):
            index += 1
            passed += durations[index][1]
        quantiles.append(float(durations[index][0]))
    mean = sum(ms * n for ms, n in durations) / recent
    return DurationSummary(count, tuple(quantiles), float(durations[-1][0]), mean)
