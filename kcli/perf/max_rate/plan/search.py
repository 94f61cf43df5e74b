"""The search for the highest rate: it doubles the rate, narrows it down, and confirms it with a longer step.

Noise     A miss that a short disturbance could explain counts only if the step misses again. A pass that was luck
          fails the confirmation, and then lower rates are confirmed.
Warm-up   Brokers on a JVM need minutes to reach their speed. So a rate well above the result is tried once more at
          the end; if it is met now, the search continues from there.
Clients   If a step falls behind while this machine has CPUs to spare, or hardly uses them, it is repeated with
          twice the producers, as long as that helps.
Lag       A constant lag builds up at first, and rises between two fetches. In a short step that looks like growth. So
          the first step whose lag grows is repeated for longer; if that helps, all steps outlast the consumers' delay.
Quotas    Brokers compare a quota with the average over a window, 11 seconds by default. So a short step passes far
          above the quota, and a step after a burst is throttled far below it. Once a step is throttled, earlier passes
          no longer count, every step outlasts the window, and a miss is followed by a rest of that length.

Source: the three phases are those of Dimster's explore mode. OpenMessaging Benchmark also takes the rate that an
overloaded step achieves for its next guess.
"""

from collections.abc import Callable
from math import sqrt

from kcli.perf.max_rate.model import Goal, Measurement, Outcome, Phase, Step, StepPlan
from kcli.perf.max_rate.plan.bottleneck import BUSY_MACHINE
from kcli.perf.max_rate.plan.judging import is_clear_miss, judge

# The search ends when the highest rate that was met is this share of the lowest one that was missed.
CLOSE_ENOUGH = 0.965
# While no rate has been met, each one is divided by this.
DESCENT = 8
# The rates to try around an estimate of the ceiling, in this order, as shares of it.
GUESSES = (0.97, 1.0, 1.03, 0.94, 1.1, 0.85)
# An overloaded step shows the ceiling if it achieves less than this share of its rate.
OVERLOADED = 0.9
# After each failed confirmation, the rate is multiplied by the next of these.
CUTS = (0.97, 0.88, 0.75, 0.5)
# The last step tries this many times the lowest rate that was missed.
RECHECKED = 1.2
# More producers are kept if they achieve this many times the rate.
WORTHWHILE = 1.1
# A producer that uses this share of a CPU may be the cause of long latencies.
LOADED_PROCESS = 0.7
# A client that uses less than this share of a CPU waits for the brokers, even on a busy machine.
WAITING_PROCESS = 0.25
# A step whose lag grows is repeated this many times as long; while no rate is met, until it has the given length.
STRETCH = 4
LONG_STEP_MS = 60_000.0
# A step shows a constant lag if it is this many times as long as the end-to-end latency: each quarter needs a fetch.
DELAYS_PER_STEP = 5
WARMUP_SHARE = 0.25
MIN_OVERDUE_MS = 1000.0
# As shares of a quota's window: how long brokers remember a burst, and how much of the quota a burst may use at once.
QUOTA_MEMORY = 1.1
QUOTA_BURST = 0.93


class Search:
    """The search for the highest rate that meets the latency limit.

    `measure` runs a step, and `on_step` receives its result. If either raises, the steps so far remain.

    confirmed        the step that confirmed the result; None if there is none
    missed           the step with the lowest rate that counts as missed
    lacks_producers  whether more producers than the goal allows might have achieved more
    """

    def __init__(
        self, goal: Goal, measure: Callable[[StepPlan], Measurement], on_step: Callable[[Step], None] = lambda _: None
    ) -> None:
        self.goal = goal
        self._measure = measure
        self._on_step = on_step
        self.steps: list[Step] = []
        self.confirmed: Step | None = None
        self.missed: Step | None = None
        self.lacks_producers = self.is_finished = False
        self._producers = goal.min_producers
        self._has_enough_producers = False
        self._met_rates: list[int] = []
        self._has_quota = False
        self._ceiling: float | None = None
        self._step_ms = goal.step_ms
        self._has_tried_longer_steps = False

    @property
    def highest_met(self) -> int | None:
        """Return the highest rate that met the latency limit and is below the lowest rate that missed it, or None."""
        return max((rate for rate in self._met_rates if not self.missed or rate < self.missed.plan.rate), default=None)

    @property
    def fitting_rate(self) -> float:
        """Return the highest rate, in records per second, at which a benchmark step fits on the brokers' disks."""
        return 1000 * self.goal.max_records / (self.goal.step_ms * (1 + WARMUP_SHARE))

    def run(self) -> None:
        if self._confirm(self._narrow()) and self._has_become_faster():
            self.missed = self._ceiling = None
            self.lacks_producers = self._has_enough_producers = False
            self._confirm(self._narrow())
        self.is_finished = True

    def _confirm(self, rate: int | None) -> bool:
        """Verify `rate` with a long benchmark step, and try lower rates while they would still improve the result.

        Return whether `rate` itself met the latency limit.
        """
        first_rate = rate
        cuts = iter(CUTS)
        while rate and rate > (self.confirmed.plan.rate if self.confirmed else 0):
            had_quota = self._has_quota
            step = self._outlast_lag(self._run_step(Phase.CONFIRM, rate, self._producers))
            self._record_step(step)
            if step.is_met:
                self.confirmed = step
                return rate == first_rate
            rate = self._narrow() if self._has_quota and not had_quota else int(rate * next(cuts, 0))
        return False

    def _has_become_faster(self) -> bool:
        """Return whether the cluster now meets the latency limit at a rate well above one that failed earlier.

        This runs one more benchmark step.
        """
        if self.missed is None or self.missed.outcome is Outcome.THROTTLED:
            return False
        rate = int(min(RECHECKED * self.missed.plan.rate, self.goal.max_rate, self.fitting_rate))
        if not self._run_step(Phase.RECHECK, rate, self._producers).is_met:
            return False
        self._met_rates.append(rate)
        return True

    def _narrow(self) -> int | None:
        """Search with short benchmark steps for the highest produce rate that meets the latency limit.

        Return that rate, or None if no rate meets the limit.
        """
        while rate := self._next_rate():
            self._record_step(self._try_rate(rate))
        return self.highest_met

    def _next_rate(self) -> int | None:
        low = self.highest_met
        if self.missed is None:
            rate = int(min(2 * low if low else self.goal.first_rate, self.goal.max_rate, self.fitting_rate))
            return None if rate == low else max(rate, 1)
        high = self.missed.plan.rate
        if (low or 0) >= min(high * CLOSE_ENOUGH, high - 1):
            return None
        guesses = [round(self._ceiling * share) for share in GUESSES] if self._ceiling else []
        middle = max(round(sqrt(low * high)), low + 1) if low else max(high // DESCENT, 1)
        # A guess close to a rate that has been tried would show nothing new.
        return next((rate for rate in guesses if 1.01 * (low or 0) < rate < 0.99 * high), middle)

    def _record_step(self, step: Step) -> None:
        """Record a step as met or missed, and update the estimate of the maximum rate after a miss."""
        if step.is_met:
            self._met_rates.append(step.plan.rate)
            return
        self.missed = step
        measurement = step.measurement
        ceiling = measurement.achieved_per_s
        if step.outcome is Outcome.THROTTLED:
            ceiling = 1000 * measurement.written / max(measurement.elapsed_ms, self.goal.quota_window_ms * QUOTA_BURST)
        # While no rate is met, a step that falls behind may only show a long delay, which no lower rate shortens.
        shows_ceiling = step.outcome is Outcome.THROTTLED or self.highest_met is not None
        if shows_ceiling and ceiling < OVERLOADED * step.plan.rate:
            self._ceiling = ceiling

    def _try_rate(self, rate: int) -> Step:
        """Run a benchmark step at `rate` records per second, and return its result.

        A failed step may be repeated, possibly with more producers; the conclusive attempt is returned.
        """
        phase = Phase.NARROW if self.missed else Phase.RAISE
        step = self._outlast_lag(self._run_step(phase, rate, self._producers))
        while not self._has_enough_producers and _may_need_producers(step):
            if self._producers >= self.goal.max_producers:
                self.lacks_producers = True
                break
            producers = min(2 * self._producers, self.goal.max_producers)
            wider = self._run_step(phase, rate, producers)
            has_gained = wider.measurement.achieved_per_s > WORTHWHILE * step.measurement.achieved_per_s
            if not has_gained and wider.outcome not in (Outcome.MET, Outcome.THROTTLED):
                self._has_enough_producers = True
                return step
            self._producers = producers
            step = wider
        if step.outcome in (Outcome.MET, Outcome.THROTTLED):
            return step
        # The first miss permanently ends the raising phase, so it is repeated however clear it is.
        if self.missed and is_clear_miss(step.measurement, self.goal.p99_ms):
            return step
        return self._outlast_lag(self._run_step(phase, rate, self._producers))

    def _outlast_lag(self, step: Step) -> Step:
        """The first time that consumer lag grows during a step, repeat the step for longer, in case the lag levels off.

        Return the last repetition, or `step` if it was not repeated.
        """
        if step.outcome is not Outcome.LAGGING or self._has_tried_longer_steps:
            return step
        self._has_tried_longer_steps = True
        while step.outcome is Outcome.LAGGING:
            self._step_ms *= STRETCH
            step = self._run_step(step.plan.phase, step.plan.rate, step.plan.producers)
            if self.highest_met is not None or self._step_ms >= LONG_STEP_MS:
                break
        delay_ms = step.measurement.end_to_end_p99_ms
        if step.outcome is Outcome.LAGGING:
            self._step_ms = self.goal.step_ms
        elif delay_ms is not None:
            self._step_ms = min(self._step_ms, max(DELAYS_PER_STEP * delay_ms, self.goal.step_ms))
        return step

    def _run_step(self, phase: Phase, rate: int, producers: int) -> Step:
        plan = self._plan(phase, rate, producers)
        measurement = self._measure(plan)
        step = Step(plan, measurement, judge(plan, measurement, self.goal.p99_ms, self.goal.end_to_end_ms))
        self.steps.append(step)
        self._on_step(step)
        if step.outcome is Outcome.THROTTLED and not self._has_quota:
            # Earlier steps, or an earlier run, may have used up the burst.
            self._has_quota = True
            self._met_rates.clear()
            return self._run_step(phase, rate, producers)
        return step

    def _plan(self, phase: Phase, rate: int, producers: int) -> StepPlan:
        goal = self.goal
        rest_ms = 0.0
        fitting_ms = 1000 * goal.max_records / rate
        step_ms = min(self._step_ms, max(fitting_ms / (1 + WARMUP_SHARE), goal.step_ms))
        warmup_ms = step_ms * WARMUP_SHARE
        measured_ms = max(goal.confirm_ms, step_ms) if phase is Phase.CONFIRM else step_ms
        if self._has_quota:
            memory_ms = goal.quota_window_ms * QUOTA_MEMORY
            measured_ms = max(measured_ms, memory_ms - warmup_ms)
            rest_ms = 0.0 if self.steps[-1].is_met else memory_ms
        measured_ms = min(measured_ms, max(fitting_ms - warmup_ms, step_ms))
        patience_ms = goal.p99_ms + max(goal.p99_ms, MIN_OVERDUE_MS)
        return StepPlan(phase, rate, producers, rest_ms, warmup_ms, measured_ms, patience_ms)


def _may_need_producers(step: Step) -> bool:
    """Return whether a failed benchmark step might reach its target rate with more producer processes.

    Each producer is limited by one CPU core and by its in-flight requests.
    """
    evidence = step.measurement.evidence
    lacks_processors = (evidence.machine_busy or 0) >= BUSY_MACHINE and evidence.process_busy >= WAITING_PROCESS
    if step.outcome in (Outcome.MET, Outcome.THROTTLED) or lacks_processors:
        return False
    return step.outcome not in (Outcome.SLOW, Outcome.LATE) or evidence.process_busy >= LOADED_PROCESS
