"""The data types of the search for the highest rate. It runs in steps, each of which produces at one fixed rate."""

from collections.abc import Sequence
from enum import StrEnum
from math import inf
from typing import NamedTuple

from kcli.perf.model import Latencies

# The measured time of a step is cut into this many slices, which show whether it is in a steady state.
SLICES = 20
# The lag is sampled this many times: it is lowest just after a fetch, and a slice may be too long to show that.
LAG_SAMPLES = 1000


class Goal(NamedTuple):
    """What to search for, and within which bounds. Rates are in records per second.

    step_ms          the measured time of a step
    confirm_ms       the measured time of the step that confirms the result
    quota_window_ms  the time over which brokers average a rate for their quotas
    max_records      the most records that one step may write, to protect the brokers' disks
    end_to_end_ms    the limit for the 99th percentile of the end-to-end latency, if there is one
    """

    p99_ms: float
    step_ms: float
    confirm_ms: float
    first_rate: int
    min_producers: int
    max_producers: int
    quota_window_ms: float
    max_rate: float = inf
    max_records: float = inf
    end_to_end_ms: float | None = None


class Phase(StrEnum):
    RAISE = "raise"
    NARROW = "narrow"
    CONFIRM = "confirm"
    RECHECK = "recheck"


class StepPlan(NamedTuple):
    """One fixed-rate benchmark step: idle for `rest_ms`, warm up for `warmup_ms`, measure for `measured_ms`.

    patience_ms  the step is abandoned when its records are overdue by this long
    """

    phase: Phase
    rate: int
    producers: int
    rest_ms: float
    warmup_ms: float
    measured_ms: float
    patience_ms: float

    @property
    def writing_ms(self) -> float:
        return self.warmup_ms + self.measured_ms

    @property
    def records(self) -> float:
        return self.rate * self.writing_ms / 1000


class Evidence(NamedTuple):
    """CPU and TCP statistics of this machine during a benchmark step, used to find the bottleneck. None means unknown.

    machine_busy   the utilization of all CPUs, by any program
    process_busy   the share of one CPU that the busiest producer or consumer used
    delayed_here   the fraction of records that a late producer wake-up delayed by half the p99 latency or more
    congested      the share of the probes at which requests were waiting in this machine for the network
    at_brokers     the share of the probes at which requests had arrived, or waited for a broker to read them
    round_trip_ms  the shortest round trip to the most distant broker
    """

    machine_busy: float | None = None
    process_busy: float = 0.0
    delayed_here: float = 0.0
    congested: float | None = None
    at_brokers: float | None = None
    round_trip_ms: float | None = None


class Measurement(NamedTuple):
    """The results of one fixed-rate benchmark step. Latency is measured from a record's scheduled send time.

    latencies       of the measured time; also of the warm-up if the step ended early
    unacknowledged  how many of those records were never acknowledged; each counts with the time that it had waited
    slices_ms       the average latency in each slice in which records were due
    lags            how many records the slowest group was behind, at even intervals; empty without consumers
    written         the records that were acknowledged in `elapsed_ms`
    read_per_s      the rate of the slowest group
    end_to_end      the end-to-end latencies of the slowest group
    """

    latencies: Latencies
    unacknowledged: int
    slices_ms: Sequence[float]
    lags: Sequence[int]
    written: int
    elapsed_ms: float
    read_per_s: float | None = None
    has_given_up: bool = False
    is_throttled: bool = False
    evidence: Evidence = Evidence()
    end_to_end: Latencies | None = None

    @property
    def end_to_end_p99_ms(self) -> float | None:
        """The 99th percentile of the end-to-end latency; None without consumers, or if a group has read nothing."""
        return self.end_to_end.p99_ms if self.end_to_end else None

    @property
    def written_per_s(self) -> float:
        return 1000 * self.written / max(self.elapsed_ms, 1.0)

    @property
    def achieved_per_s(self) -> float:
        """Return the lower of the produce rate and the slowest consumer group's rate, in records per second."""
        return min(self.written_per_s, inf if self.read_per_s is None else self.read_per_s)


class Outcome(StrEnum):
    MET = "met"
    SLOW = "slow"
    BEHIND = "behind"
    LAGGING = "lagging"
    LATE = "late"
    THROTTLED = "throttled"


class Step(NamedTuple):
    plan: StepPlan
    measurement: Measurement
    outcome: Outcome

    @property
    def is_met(self) -> bool:
        return self.outcome is Outcome.MET


class Cause(StrEnum):
    CLUSTER = "cluster"
    QUOTA = "quota"
    NETWORK = "network"
    PROCESSORS = "processors"
    UNKNOWN = "unknown"
    # The search was not allowed to go higher.
    NONE = "none"


class Bottleneck(NamedTuple):
    """What has limited the rate. `reason` is the evidence for it, as a sentence."""

    cause: Cause
    reason: str
