"""The longest time without acknowledgements after each fault, and the limits for each kind of fault.

A gap is the longest time between two consecutive acknowledgements of one partition; a fault's gap is that of the most
affected partition.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from statistics import median

from tests.support.workloads.history import Event

# Allowed (median, maximum) gap in seconds, by kind of fault. Unlisted kinds depend on the session timeout or the
# restart.
ALLOWED = {
    "kill leader": (1.5, 4.0),
    "kill follower": (1.5, 4.0),
    "kill controller": (1.5, 4.0),
    "kill lone controller": (0.5, 0.5),
    "stop": (1.0, 1.0),
    "admin, kill controller": (3.0, 3.0),
    "admin, kill lone controller": (3.0, 3.0),
}
ADMIN_AFTER = ("kill controller", "kill lone controller")  # for these faults, admin operation latency is reported too


def acknowledgements(events: Iterable[Event]) -> dict[str, list[int]]:
    """The times of acknowledgements by partition, in ns."""
    times: dict[str, list[int]] = defaultdict(list)
    for event in events:
        if event.kind == "ok" and event.operation == "send":
            times[event.partition].append(event.time_ns)
    return {partition: sorted(partition_times) for partition, partition_times in times.items()}


def longest(times: Mapping[str, Sequence[int]], start_ns: int, end_ns: int) -> tuple[float, str]:
    """Return (seconds, partition) of the longest acknowledgement gap that overlaps [start, end), cut off at the end."""
    gaps = [(_longest(partition_times, start_ns, end_ns), partition) for partition, partition_times in times.items()]
    return max(gaps, default=(0.0, ""))


def _longest(times: Sequence[int], start_ns: int, end_ns: int) -> float:
    first, last = max(bisect_left(times, start_ns) - 1, 0), bisect_left(times, end_ns)
    around = times[first : last + 1]
    return max((min(after, end_ns) - before for before, after in pairwise([*around, end_ns])), default=0) / 1e9


def table(gaps: Mapping[str, Sequence[float]]) -> list[str]:
    """Format a line for each kind of fault: the count, median and maximum of its gaps, and whether they are allowed."""
    width = max(map(len, gaps), default=0)
    return [f"  {kind.ljust(width)}  {_row(kind, sorted(gaps[kind]))}" for kind in sorted(gaps)]


def over(gaps: Mapping[str, Sequence[float]]) -> list[str]:
    """Return the kinds of fault whose median or maximum acknowledgement gap exceeds its limit."""
    return [
        kind
        for kind, (allowed_median, allowed_max) in ALLOWED.items()
        if gaps.get(kind) and (median(gaps[kind]) > allowed_median or max(gaps[kind]) > allowed_max)
    ]


def _row(kind: str, values: Sequence[float]) -> str:
    line = f"{len(values):3d} measured  p50 {median(values):6.2f} s  max {values[-1]:6.2f} s"
    if kind not in ALLOWED:
        return line
    allowed_median, allowed_max = ALLOWED[kind]
    return f"{line}  {'over' if over({kind: values}) else 'within'} p50 {allowed_median} s, max {allowed_max} s"
