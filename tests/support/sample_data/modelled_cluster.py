"""A cluster with a known throughput limit, in virtual time, on which `kcli perf max` can search in milliseconds.

Records flow through one queue. Its quota is counted by the server's own code, which has Apache Kafka's results.
"""

import random
from dataclasses import dataclass, field
from math import ceil, inf

from kcli.perf.max_rate.model import SLICES, Evidence, Goal, Measurement, StepPlan
from kcli.perf.max_rate.plan.search import Search
from kcli.perf.model import Latencies
from kcli_server.quotas.rates import Rate, Windows

MAX_TICK_MS = 50
GOAL = Goal(
    p99_ms=50,
    step_ms=4000,
    confirm_ms=30_000,
    first_rate=1000,
    min_producers=1,
    max_producers=8,
    quota_window_ms=11_000,
)


@dataclass
class ModelledCluster:
    """A queueing model of a cluster. Rates are in records per second.

    per_producer    what one producer sends with a whole CPU core
    in_flight_rate  what one producer sends while it waits for responses
    other_load      the share of the CPUs that other programs use
    fetch_delay_ms  how long each fetch takes
    pauses_per_min  how often the cluster stalls for `pause_ms`
    cold_ms         for how long after its start the cluster has only a hundredth of its capacity
    """

    capacity: float
    latency_ms: float = 5.0
    per_producer: float = inf
    processors: int = 16
    quota: float = inf
    read_capacity: float | None = None
    in_flight_rate: float = inf
    other_load: float = 0.0
    fetch_delay_ms: float = 0.0
    pauses_per_min: float = 0.0
    pause_ms: float = 150.0
    cold_ms: float = 0.0
    seed: int = 0
    now_ms: float = 0.0
    usage: Rate = field(default_factory=lambda: Rate(Windows(11, 1000)))

    def search(self, **changes: float) -> Search:
        self._rng = random.Random(self.seed)
        search = Search(GOAL._replace(**changes), self.measure)  # type: ignore[arg-type]
        search.run()
        return search

    def measure(self, plan: StepPlan) -> Measurement:
        self.now_ms += plan.rest_ms + 100
        ticks_per_slice = ceil(plan.measured_ms / SLICES / MAX_TICK_MS)
        tick_ms = plan.measured_ms / SLICES / ticks_per_slice
        clients = min(min(plan.producers, self.processors) * self.per_producer, plan.producers * self.in_flight_rate)
        latencies, delays_ms, lags = Latencies(), list[float](), list[int]()
        elapsed_ms = backlog = written = lag = 0.0
        has_given_up = is_throttled = False
        while elapsed_ms < plan.writing_ms - 1 and not (has_given_up or is_throttled):
            elapsed_ms, self.now_ms = elapsed_ms + tick_ms, self.now_ms + tick_ms
            capacity = min(self.capacity / (100 if self.now_ms < self.cold_ms else 1), clients)
            due = plan.rate * tick_ms / 1000
            if self._rng.random() < self.pauses_per_min * tick_ms / 60_000:
                backlog += capacity * tick_ms / 1000 + plan.rate * self.pause_ms / 1000 - due
            accepted = min(backlog + due, capacity * tick_ms / 1000)
            backlog, written = backlog + due - accepted, written + accepted
            lag = max(lag + accepted - (self.read_capacity or inf) * tick_ms / 1000, 0.0)
            delay_ms = self.latency_ms + 1000 * backlog / plan.rate
            self.usage.record(accepted, int(self.now_ms))
            is_throttled = self.usage.wait_ms(self.quota, int(self.now_ms)) > 0
            has_given_up = delay_ms > plan.patience_ms
            if elapsed_ms > plan.warmup_ms or has_given_up:
                latencies.add(delay_ms, max(round(due), 1))
                delays_ms.append(delay_ms)
                lags.append(round(lag + plan.rate * self._unread_ms(elapsed_ms) / 1000))
        used = written / elapsed_ms * 1000 / self.per_producer
        machine_busy = min(used / self.processors + self.other_load, 1.0)
        end_to_end_ms = delay_ms + 2 * self.fetch_delay_ms + 1000 * lag / plan.rate
        return Measurement(
            latencies,
            0,
            delays_ms[::ticks_per_slice],
            lags if self.read_capacity else [],
            round(written),
            elapsed_ms,
            1000 * (written - lag) / elapsed_ms if self.read_capacity else None,
            has_given_up,
            is_throttled,
            Evidence(machine_busy, used / plan.producers, congested=0.0, at_brokers=1.0, round_trip_ms=0.2),
            Latencies([(round(1000 * end_to_end_ms), 1)]) if self.read_capacity else None,
        )

    def _unread_ms(self, elapsed_ms: float) -> float:
        """Return the age of the oldest unread record, given that a fetch returns the records present when it began."""
        return min(elapsed_ms, self.fetch_delay_ms + elapsed_ms % self.fetch_delay_ms) if self.fetch_delay_ms else 0.0
