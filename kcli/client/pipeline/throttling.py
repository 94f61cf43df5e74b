"""How long quotas throttle a client, and the messages about it: otherwise a throttled run looks like a slow cluster.

Source: KIP-219.
"""

from kcli.client.transport.deadlines import in_seconds

LONG_MS = 3_000  # a wait that is reported at once
MIN_REPORTED_MS = 1_000  # the minimum total wait that is reported at the end
NAMES = "producer_byte_rate, consumer_byte_rate or request_percentage"


class ThrottleTime:
    """Tracks the total time during which at least one broker throttled this client because of a quota."""

    def __init__(self, now_ms: float) -> None:
        self._began_ms = self._until_ms = now_ms
        self._sum_ms = 0.0
        self._is_reported = False

    def add_wait(self, now_ms: float, until_ms: float, broker: str) -> str | None:
        """Record that a broker throttles this client until `until_ms`. Return a message for the user, or None."""
        self._sum_ms += max(0.0, until_ms - max(now_ms, self._until_ms))
        self._until_ms = max(self._until_ms, until_ms)
        if self._is_reported or until_ms - now_ms < LONG_MS:
            return None
        self._is_reported = True
        wait = in_seconds((until_ms - now_ms) / 1000)
        return f"This client is throttled by a quota: the broker at {broker} accepts requests again in {wait}"

    def summary(self, now_ms: float) -> str | None:
        """Return the throttling summary for the end of a run, or None if the client was hardly throttled."""
        throttled_ms = self._sum_ms - max(0.0, self._until_ms - now_ms)
        if throttled_ms < MIN_REPORTED_MS:
            return None
        elapsed = in_seconds((now_ms - self._began_ms) / 1000)
        return f"Throttled by a quota ({NAMES}) for {in_seconds(throttled_ms / 1000)} of {elapsed}"
