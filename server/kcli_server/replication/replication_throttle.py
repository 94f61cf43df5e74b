"""A replication throttle: how many bytes may be transferred now, and how long to wait for the next ones.

Pure; the time is passed in milliseconds. The allowance grows with time at `rate`, up to the worth of `credit_ms`: that
much can be made up for after an idle time, or after a late call. A batch that is larger than the allowance is
transferred whole, and the excess is waited for afterward. Nothing may be transferred until the allowance is worth
`MIN_IDLE_MS`, so that a transfer takes about twenty calls a second, not one for each batch.

Kafka takes an average over a number of windows, and lets everything through while that is low: a whole response of 10
MB, or what eleven idle windows left over. An account that is updated with each response keeps any rate to within one
call.

This module also tracks which replicas are throttled: the topic configs leader. and
follower.replication.throttled.replicas.
Source: KIP-73, KIP-113 (moves between directories).
"""

from collections.abc import Sequence

UNLIMITED = (1 << 63) - 1
EVERYWHERE = "*"
LEAST_MS = 50
MAX_WAIT_MS = 1_000  # then check again: the rate may have changed


class ReplicationThrottle:
    """A byte rate limit for replication. It starts unlimited, and loses its credit whenever the rate changes."""

    def __init__(self, credit_ms: int) -> None:
        self.rate = UNLIMITED
        self._credit_ms = max(credit_ms, 2 * LEAST_MS)
        self._allowance = 0.0  # bytes; negative: more was transferred than allowed
        self._at_ms = 0

    @property
    def unlimited(self) -> bool:
        return self.rate == UNLIMITED

    @property
    def least(self) -> int:
        """Return the minimum byte budget that must build up before the throttle allows a transfer."""
        return max(int(self._worth(LEAST_MS)), 1)

    def set_rate(self, rate: int, now_ms: int) -> None:
        """Set the rate in bytes per second, or UNLIMITED. An excess under the old rate still has to be waited for."""
        if rate != self.rate:
            self._allowance = min(self._update_allowance(now_ms), 0.0)
            self.rate = rate

    def allowance(self, now_ms: int) -> int:
        """The bytes that may be transferred now. If this is 0, `wait_ms` says for how long."""
        if self.unlimited:
            return UNLIMITED
        allowance = self._update_allowance(now_ms)
        return int(allowance) if allowance >= self.least else 0

    def record_bytes(self, size: int, now_ms: int) -> None:
        """Charge `size` replicated bytes against the throttle's budget."""
        if not self.unlimited:
            self._allowance = self._update_allowance(now_ms) - size

    def wait_ms(self, now_ms: int) -> int:
        """Return how many ms to wait before checking the throttle again, or 0 if bytes may be transferred now."""
        if self.allowance(now_ms):
            return 0
        if not self.rate:
            return MAX_WAIT_MS
        missing = self.least - self._allowance
        return min(max(int(missing * 1000 / self.rate) + 1, 1), MAX_WAIT_MS)

    def _update_allowance(self, now_ms: int) -> float:
        if not self.unlimited:
            self._allowance = min(
                self._allowance + self._worth(now_ms - self._at_ms), max(self._worth(self._credit_ms), 1)
            )
        self._at_ms = now_ms
        return self._allowance

    def _worth(self, ms: int) -> float:
        return self.rate * ms / 1000


class Throttled:
    """Which partitions of this node are throttled, by topic name."""

    def __init__(self, node: int) -> None:
        self._node = node
        self._topics: dict[str, frozenset[int] | None] = {}  # None: all partitions

    def __bool__(self) -> bool:
        return bool(self._topics)

    def __contains__(self, tp: tuple[str, int]) -> bool:
        topic, index = tp
        if topic not in self._topics:
            return False
        indexes = self._topics[topic]
        return indexes is None or index in indexes

    def set(self, topic: str, replicas: Sequence[str]) -> None:
        """Set a topic's throttled replicas: empty, `*`, or PARTITION:BROKER pairs, of which only this node's apply."""
        self._topics.pop(topic, None)
        if EVERYWHERE in replicas:
            self._topics[topic] = None
            return
        pairs = [pair.split(":") for pair in replicas]
        indexes = frozenset(int(index) for index, broker in pairs if int(broker) == self._node)
        if indexes:
            self._topics[topic] = indexes
