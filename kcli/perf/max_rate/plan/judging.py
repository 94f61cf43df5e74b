"""Whether a step has met the limit.

A low latency is not enough. A rate slightly above the cluster's capacity needs minutes to exceed a generous limit, so a
latency or a lag that keeps growing fails a step, too. So does any throttling: a quota only allows a burst.
"""

from collections.abc import Sequence

from kcli.perf.max_rate.model import Measurement, Outcome, StepPlan

# A delay grows if it rises by this share of the time that passes, and by more than the noise.
MIN_GROWTH = 0.01
NOISE_MS = 50.0


def judge(
    plan: StepPlan, measurement: Measurement, p99_limit_ms: float, end_to_end_limit_ms: float | None = None
) -> Outcome:
    if measurement.is_throttled:
        return Outcome.THROTTLED
    if measurement.has_given_up or _keeps_growing(measurement.slices_ms, plan.measured_ms):
        return Outcome.BEHIND
    # At a low rate, a record or two on their way would look like a long delay.
    record_ms = 1000 / plan.rate
    lags_ms = [max(lag, 0) * record_ms for lag in measurement.lags]
    if _keeps_growing(lags_ms, plan.measured_ms, max(NOISE_MS, 2 * record_ms)):
        return Outcome.LAGGING
    if not _is_within(measurement.latencies.p99_ms, p99_limit_ms):
        return Outcome.SLOW
    if end_to_end_limit_ms is not None and not _is_within(measurement.end_to_end_p99_ms, end_to_end_limit_ms):
        return Outcome.LATE
    return Outcome.MET


def _is_within(latency_ms: float | None, limit_ms: float) -> bool:
    return latency_ms is not None and latency_ms <= limit_ms


def is_clear_miss(measurement: Measurement, p99_limit_ms: float) -> bool:
    """Return whether a benchmark step clearly missed the p99 limit.

    A clear miss is a step that was abandoned, or in which even the median is above the limit.
    """
    return measurement.has_given_up or measurement.latencies.percentiles((0.5,))[0] > p99_limit_ms


def _keeps_growing(delays_ms: Sequence[float], measured_ms: float, noise_ms: float = NOISE_MS) -> bool:
    """Return whether latency grew steadily during a benchmark step, judged by the minimum delay in each quarter.

    The minimum is used because a temporary pause does not change it.
    """
    count = len(delays_ms) // 4
    if not count:
        return False
    first_ms = min(delays_ms[:count])
    third_ms = min(delays_ms[-2 * count : -count])
    last_ms = min(delays_ms[-count:])
    least_ms = max(MIN_GROWTH * measured_ms * 3 / 4, noise_ms)
    return last_ms - first_ms > least_ms and third_ms - first_ms > least_ms / 2
