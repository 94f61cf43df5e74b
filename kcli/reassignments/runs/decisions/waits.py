"""What the partitions of a run wait for, and when they have waited too long."""

from collections import defaultdict
from collections.abc import Mapping
from typing import NamedTuple

from kcli.client.model import TopicPartition

# A wait is reported to the user after this time.
NOTICE_MS = 10_000


class Wait(NamedTuple):
    """A condition that blocks partition moves, such as a dead broker, and how long to wait for it.

    `subject` completes the message "waiting for ..."; `broker` is the id of the awaited broker, if any.
    """

    subject: str
    limit_ms: int
    broker: int | None = None

    @property
    def timeout_message(self) -> str:
        return f"Gave up waiting for {self.subject}."


class Waits:
    """Tracks how long partitions have waited for a broker or for disk space.

    Partitions with the same Wait share a timer.

    since_ms    when each wait began; a wait is forgotten unless it is added again in each iteration
    reportable  the partitions of each wait that has lasted long enough to be reported
    expired     the wait of each partition that has reached its limit
    """

    def __init__(self, previous_since_ms: Mapping[Wait, int], now_ms: int) -> None:
        self._previous_since_ms = previous_since_ms
        self._now_ms = now_ms
        self.since_ms = dict[Wait, int]()
        self.reportable = defaultdict[Wait, list[TopicPartition]](list)
        self.expired = dict[TopicPartition, Wait]()

    def add(self, partition: TopicPartition, wait: Wait) -> None:
        self.since_ms[wait] = self._previous_since_ms.get(wait, self._now_ms)
        waited_ms = self._now_ms - self.since_ms[wait]
        if waited_ms >= min(NOTICE_MS, wait.limit_ms):
            self.reportable[wait].append(partition)
        if waited_ms >= wait.limit_ms:
            self.expired[partition] = wait
