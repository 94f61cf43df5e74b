"""Which partition queues of a producer have something to do. Pure: time is an argument.

With keys and thousands of partitions, nearly all queues only wait: for linger.ms to end, or for a response. The sender
visits none of them. Each queue reports its own changes, so no caller can add a batch that is never sent.
"""

from collections.abc import Iterator
from typing import Protocol


class HasBatches(Protocol):
    @property
    def waiting_count(self) -> int: ...

    def has_nothing_to_send(self, now_ms: float, linger_ms: float) -> bool: ...


class QueueIndex[Queue: HasBatches]:
    """The queues that have a batch which is not in flight. Only those can send, or have batches that expire."""

    def __init__(self) -> None:
        self._opened_ms: dict[Queue, float] = {}  # of the open batches, the oldest first
        self._due: dict[Queue, None] = {}  # the queue that has waited longest for its turn is first

    def on_opened(self, queue: Queue, now_ms: float) -> None:
        self._opened_ms[queue] = now_ms

    def on_closed(self, queue: Queue) -> None:
        del self._opened_ms[queue]

    def on_waiting(self, queue: Queue) -> None:
        """Note that a queue has a closed batch to send, or to send again."""
        self._due[queue] = None

    def on_sent(self, queue: Queue) -> None:
        """Let the other queues go first, since a request may not have room for all."""
        self._due.pop(queue, None)
        if queue.waiting_count:
            self._due[queue] = None

    def due(self, now_ms: float, linger_ms: float) -> Iterator[Queue]:
        """Yield the queues that have a closed batch to send, or a batch that has been open for `linger_ms`."""
        due = self._due
        for queue, opened_ms in self._opened_ms.items():
            if now_ms - opened_ms < linger_ms:
                break
            due[queue] = None
        for queue in list(due):
            if queue.has_nothing_to_send(now_ms, linger_ms):
                due.pop(queue, None)
            else:
                yield queue

    def with_next_timers(self, now_ms: float, open_ms: float) -> list[Queue]:
        """Return the queues whose timers may have ended, or end next.

        open_ms  the time from opening a batch to its first timer
        """
        queues = self._due.copy()
        for queue, opened_ms in self._opened_ms.items():
            queues[queue] = None
            if opened_ms + open_ms > now_ms:
                break
        return [*queues]
