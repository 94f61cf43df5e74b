"""When the records of `produce --rate` are due. Pure: times are arguments, in ms.

Two rules prevent a burst after a pause. The time that a pause has cost is not made up for. And only so many records may
await their acknowledgment as the usual latency explains, because a broker that returns gets all of them at once.
"""

import math

# The records that become due within a step are sent together, since each request costs CPU time. With more steps in a
# round trip, a distant broker would get its five requests in flight one after another, and then a burst.
MIN_STEP_MS = 5.0
MAX_STEP_MS = 100.0
STEPS_PER_ROUND_TRIP = 4
MAX_CATCH_UP_MS = 50.0  # a longer delay is a pause, rather than a late timer
JITTER_MS = 100.0  # acknowledgments may take this much longer than twice the usual latency without slowing the pace
LATENCY_PERIOD_MS = 1_000.0
# If the brokers cannot keep up, the latency grows with the backlog. Without a limit, each would increase the other.
MAX_LATENCY_MS = 1_000.0


class Pace:
    """A schedule of `rate` records per second. Call `take_turn`, send at most that many records, and call `on_sent`."""

    def __init__(self, rate: float, linger_ms: float) -> None:
        self._interval_ms = 1000 / rate
        self._linger_ms = linger_ms
        self._step_ms = MIN_STEP_MS
        self._due_ms = -math.inf  # of the next record
        self._turn_ms = -math.inf  # when the last turn began
        # The usual latency is the lowest of two periods, so that a pause does not count, but a lasting change does.
        self._period_end_ms = -math.inf
        self._latency_ms = math.inf
        self._previous_latency_ms = math.inf

    @property
    def next_turn_ms(self) -> float:
        is_behind = self._due_ms <= self._turn_ms
        return self._turn_ms if is_behind else max(self._due_ms, self._turn_ms + self._step_ms)

    @property
    def max_pending(self) -> int:
        """How many records may await their acknowledgment."""
        # A record may wait for the response to an earlier request before its own is sent.
        return math.ceil((self._linger_ms + 2 * self._usual_latency_ms + JITTER_MS) / self._interval_ms)

    @property
    def _usual_latency_ms(self) -> float:
        lowest_ms = min(self._latency_ms, self._previous_latency_ms)
        return 0 if lowest_ms == math.inf else min(lowest_ms, MAX_LATENCY_MS)

    def take_turn(self, now_ms: float, pending: int) -> int:
        """Return how many records may be sent now, while `pending` others await their acknowledgment."""
        if now_ms < self.next_turn_ms or pending >= self.max_pending:
            return 0
        if now_ms - self._due_ms > self._step_ms + MAX_CATCH_UP_MS:
            self._due_ms = now_ms
        self._turn_ms = now_ms
        return min(1 + int((now_ms - self._due_ms) / self._interval_ms), self.max_pending - pending)

    def on_sent(self, count: int) -> None:
        self._due_ms += count * self._interval_ms

    def on_acknowledged(self, sent_ms: float, now_ms: float) -> None:
        if now_ms >= self._period_end_ms:
            self._step_ms = min(max(self._usual_latency_ms / STEPS_PER_ROUND_TRIP, MIN_STEP_MS), MAX_STEP_MS)
            self._period_end_ms = now_ms + LATENCY_PERIOD_MS
            self._previous_latency_ms = self._latency_ms
            self._latency_ms = math.inf
        self._latency_ms = min(self._latency_ms, now_ms - sent_ms)
