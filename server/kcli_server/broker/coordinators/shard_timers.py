"""The timers of one shard: any number of keys, with one heap and one timer of the event loop.

Postponing a timer, as each heartbeat does to its session, costs one dict entry: an entry of the heap that comes up too
early is put back with the new time.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Hashable
from heapq import heappop, heappush

from kcli_server.ports import Clock


class ShardTurns:
    """Wakes coordinator shards one at a time, as deleting a topic gives all shards cleanup work at once."""

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], None]] = deque()
        self._busy = False

    def take(self, wake: Callable[[], None]) -> None:
        """Run a shard's `wake` callback now, or queue it behind the callbacks of other coordinator shards.

        The event loop runs other work between calls.
        """
        self._waiting.append(wake)
        if not self._busy:
            self._busy = True
            self._next()

    def _next(self) -> None:
        if not self._waiting:
            self._busy = False
            return
        asyncio.get_running_loop().call_soon(self._next)
        self._waiting.popleft()()


class ShardTimers:
    def __init__(self, clock: Clock, turns: ShardTurns, on_timer: Callable[[Hashable], None]) -> None:
        self._clock, self._turns, self._on_timer = clock, turns, on_timer
        self._due: dict[Hashable, int] = {}
        self._heap: list[tuple[int, int, Hashable]] = []
        self._queued: dict[Hashable, int] = {}  # the earliest entry of the heap for each key
        self._count = 0
        self._handle: asyncio.TimerHandle | None = None
        self._wake_ms = 0

    def set(self, key: Hashable, at_ms: int, *, stay: bool = False) -> None:
        """Schedule the timer `key` to expire at `at_ms`. With `stay`, an existing timer keeps its deadline."""
        if stay and key in self._due:
            return
        self._due[key] = at_ms
        if key not in self._queued or self._queued[key] > at_ms:
            self._push(key, at_ms)
            self._schedule()

    def cancel(self, key: Hashable) -> None:
        self._due.pop(key, None)

    def close(self) -> None:
        self._on_timer = lambda key: None  # it refers to the shard, which must not stay in a reference cycle
        self._due.clear()
        self._heap.clear()
        self._queued.clear()
        if self._handle is not None:
            self._handle.cancel()
            self._handle = None

    def _push(self, key: Hashable, at_ms: int) -> None:
        self._count += 1
        self._queued[key] = at_ms
        heappush(self._heap, (at_ms, self._count, key))

    def _schedule(self) -> None:
        if not self._heap:
            return
        at_ms = self._heap[0][0]
        if self._handle is not None:
            if self._wake_ms <= at_ms:
                return
            self._handle.cancel()
        self._wake_ms = at_ms
        delay_s = max(at_ms - self._clock.now_ms(), 0) / 1000
        self._handle = asyncio.get_running_loop().call_later(delay_s, self._turns.take, self._run_due)

    def _run_due(self) -> None:
        self._handle = None
        now_ms = self._clock.now_ms()
        while self._heap and self._heap[0][0] <= now_ms:
            at_ms, _, key = heappop(self._heap)
            if self._queued.get(key) != at_ms:
                continue  # another entry has replaced it
            del self._queued[key]
            due_ms = self._due.get(key)
            if due_ms is None:
                continue
            if due_ms > now_ms:
                self._push(key, due_ms)
                continue
            del self._due[key]
            self._on_timer(key)
        self._schedule()
