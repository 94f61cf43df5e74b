"""Counts what the clients of a step do, slice by slice, and joins their reports. Times count from the step's start."""

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Sequence
from itertools import accumulate, pairwise
from math import ceil, inf
from typing import NamedTuple

from kcli.perf.max_rate.model import LAG_SAMPLES, SLICES, Evidence, Measurement, StepPlan
from kcli.perf.model import Latencies
from kcli.perf.plan import Pace
from kcli_protocol.records.batch import Header

# Where a probe may find a connection's in-flight requests.
CONGESTED = "congested"
ON_THE_WAY = "on the way"
AT_BROKER = "at the broker"


def _ends_ms(plan: StepPlan, parts: int) -> list[float]:
    """Return the end times of the warm-up and of `parts` equal parts of the measured time."""
    return [plan.warmup_ms + plan.measured_ms * index / parts for index in range(parts + 1)]


class Arrivals:
    """Counts the records acknowledged or consumed in each interval of a benchmark step, to compute consumer lag."""

    def __init__(self, plan: StepPlan) -> None:
        self.ends_ms = _ends_ms(plan, LAG_SAMPLES)
        # The last slot is for records that arrive after the step's time.
        self._counts = [0] * (LAG_SAMPLES + 2)
        self.records = 0

    def add(self, count: int, elapsed_ms: float) -> None:
        self._counts[bisect_right(self.ends_ms, elapsed_ms)] += count
        self.records += count

    def totals(self) -> list[int]:
        """Return the cumulative number of records at each point in time at which consumer lag is sampled."""
        return [*accumulate(self._counts)][1:-1]


class Timeline:
    """The latencies of one benchmark producer, grouped into time slices by each record's scheduled send time.

    `latencies[0]` covers the warm-up.
    """

    def __init__(self, plan: StepPlan) -> None:
        self.pace = Pace(plan.rate / plan.producers)
        self.arrivals = Arrivals(plan)
        self._firsts = [0, *(ceil(self.pace.target * end_ms / 1000) for end_ms in _ends_ms(plan, SLICES))]
        self._gap_ms = self.pace.moment_ms(1)
        self.planned = self._firsts[-1]
        self.latencies = [Latencies() for _ in range(SLICES + 1)]
        self.unacknowledged = 0

    def overdue_ms(self, elapsed_ms: float) -> float:
        """Return how many ms ago the oldest unacknowledged record was scheduled to be sent.

        This assumes that records are acknowledged in order.
        """
        return elapsed_ms - self.pace.moment_ms(self.arrivals.records)

    def acknowledge(self, first: int, indexes: Sequence[int], elapsed_ms: float) -> None:
        """Record the latencies of acknowledged records, numbered `first` plus each of the ascending `indexes`."""
        self.arrivals.add(len(indexes), elapsed_ms)
        while indexes:
            slice_index = bisect_right(self._firsts, first + indexes[0]) - 1
            count = bisect_left(indexes, self._firsts[slice_index + 1] - first)
            self.latencies[slice_index].add_paced(elapsed_ms - first * self._gap_ms, self._gap_ms, indexes[:count])
            indexes = indexes[count:]

    def close(self, stopped_ms: float, elapsed_ms: float) -> None:
        """Count the records due by `stopped_ms` that were never acknowledged, with a lower bound as their latency."""
        due = self.pace.due(stopped_ms)
        for latencies, (first, stop) in zip(self.latencies, pairwise(self._firsts), strict=True):
            missing = min(stop, due) - first - latencies.records
            if missing > 0:
                latencies.add(elapsed_ms - (min(stop, due) - 1) * self._gap_ms, missing)
                self.unacknowledged += missing


class ProducerReport(NamedTuple):
    """One producer's results for a step. `written` records were acknowledged when it stopped, after `elapsed_ms`.

    pauses_ms  how late the producer woke up, for each late wake-up after the warm-up
    """

    timeline: Timeline
    written: int
    elapsed_ms: float
    is_throttled: bool = False
    process_busy: float = 0.0
    machine_busy: float | None = None
    pauses_ms: Sequence[float] = ()
    places: Sequence[str] = ()
    round_trip_ms: float | None = None

    @property
    def is_complete(self) -> bool:
        return self.written == self.timeline.planned

    def delayed_share(self, delay_ms: float) -> float:
        """Return the fraction of measured records that pauses of the producer delayed by at least `delay_ms`."""
        measured_ms = max(self.elapsed_ms - self.timeline.arrivals.ends_ms[0], 1.0)
        return min(sum(max(pause_ms - delay_ms, 0.0) for pause_ms in self.pauses_ms) / measured_ms, 1.0)


class ConsumerReport(NamedTuple):
    group: int
    arrivals: Arrivals
    end_to_end: Latencies
    elapsed_ms: float
    is_throttled: bool = False
    process_busy: float = 0.0


def add_end_to_end(latencies: Latencies, batch: Header, read_ms: float) -> None:
    """Add the end-to-end latency of each record in a batch that was consumed at the wall-clock time `read_ms`.

    The records' timestamps are assumed to be evenly spaced within the batch.
    """
    span_ms = batch.max_timestamp - batch.base_timestamp
    if span_ms > 0 and batch.count > 1:
        latencies.add_paced(read_ms - batch.base_timestamp, span_ms / (batch.count - 1), range(batch.count))
    else:
        latencies.add(max(read_ms - batch.base_timestamp, 0), batch.count)


def join_reports(producers: Sequence[ProducerReport], consumers: Sequence[ConsumerReport]) -> Measurement:
    warmup, *slices = (
        _joined(parts) for parts in zip(*(report.timeline.latencies for report in producers), strict=True)
    )
    is_complete = all(producer.is_complete for producer in producers)
    latencies = _joined(slices)
    if not is_complete or not latencies.records:
        latencies.join(warmup)
    groups = [
        [report for report in consumers if report.group == group] for group in {report.group for report in consumers}
    ]
    written = _sums([producer.timeline.arrivals for producer in producers])
    read_by_group = [_sums([member.arrivals for member in members]) for members in groups]
    read_rates = [
        sum(1000 * report.arrivals.records / max(report.elapsed_ms, 1.0) for report in members) for members in groups
    ]
    end_to_end = [_joined([member.end_to_end for member in members]) for members in groups]
    is_throttled = any(report.is_throttled for report in producers) or any(report.is_throttled for report in consumers)
    return Measurement(
        latencies,
        unacknowledged=sum(producer.timeline.unacknowledged for producer in producers),
        slices_ms=[part.average_ms for part in slices if part.records],
        lags=[total - min(read) for total, *read in zip(written, *read_by_group, strict=True)] if groups else [],
        written=sum(producer.written for producer in producers),
        elapsed_ms=max(producer.elapsed_ms for producer in producers),
        read_per_s=min(read_rates, default=None),
        has_given_up=not is_complete,
        is_throttled=is_throttled,
        evidence=_evidence(producers, consumers, latencies.p99_ms or 0.0),
        end_to_end=max(end_to_end, key=lambda group: inf if group.p99_ms is None else group.p99_ms, default=None),
    )


def _joined(parts: Sequence[Latencies]) -> Latencies:
    joined = Latencies()
    for part in parts:
        joined.join(part)
    return joined


def _sums(arrivals: Sequence[Arrivals]) -> list[int]:
    return [sum(totals) for totals in zip(*(client_arrivals.totals() for client_arrivals in arrivals), strict=True)]


def _evidence(producers: Sequence[ProducerReport], consumers: Sequence[ConsumerReport], p99_ms: float) -> Evidence:
    places = Counter(place for producer in producers for place in producer.places)
    probes = places.total()
    return Evidence(
        machine_busy=max(
            (report.machine_busy for report in producers if report.machine_busy is not None), default=None
        ),
        process_busy=max([report.process_busy for report in producers] + [report.process_busy for report in consumers]),
        delayed_here=sum(producer.delayed_share(p99_ms / 2) for producer in producers) / len(producers),
        congested=places[CONGESTED] / probes if probes else None,
        at_brokers=places[AT_BROKER] / probes if probes else None,
        round_trip_ms=max(
            (report.round_trip_ms for report in producers if report.round_trip_ms is not None), default=None
        ),
    )
