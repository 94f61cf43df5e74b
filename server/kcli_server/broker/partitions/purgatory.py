"""Requests that wait for a partition: fetches for more records, produce requests for the high watermark.

A waiter registers with each partition that could end its wait, and removes itself when it ends. A partition that stops
leading, or is removed, wakes all its waiters: each request then checks again, and finds the reason.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable
from heapq import heapify, heappop, heappush
from typing import Protocol


class FetchWaiter(Protocol):
    """The interface through which a partition wakes a Fetch request that is waiting for records.

    If `follows` is true, the fetch is from a follower, and waits for appends instead of committed records.
    """

    @property
    def follows(self) -> bool: ...

    def watch_also(self, partition: WatchedPartition) -> None:
        """Add a partition to those whose new records wake this waiting Fetch request."""
        ...

    def data_added(self, size: int) -> None: ...

    def wake(self) -> None: ...


class WatchedPartition(Protocol):
    """The interface that a waiting Fetch request needs from a partition: `polls`, where it registers to be woken."""

    polls: dict[FetchWaiter, None]


class DelayedFetch:
    """A fetch that waits on many partitions until `missing_bytes` were added, something changed, or it times out.

    The count of bytes is an estimate: the request reads again, and may have to wait again.
    """

    __slots__ = ("_future", "_missing_bytes", "_partitions", "_session", "_timer", "follows", "quiet")

    def __init__(
        self,
        partitions: Iterable[WatchedPartition],
        missing_bytes: int,
        wait_ms: int,
        *,
        follows: bool,
        session: dict[FetchWaiter, None] | None = None,
    ) -> None:
        """Register at once, so that data added before `wait` counts.

        follows   whether a replica fetches, which waits for appends; a consumer waits for committed records
        session   the waiting fetches of a session with idle partitions, which are added to them when they wake
        """
        loop = asyncio.get_running_loop()
        self.follows = follows
        self.quiet = True  # no data was added yet
        self._future: asyncio.Future[bool] = loop.create_future()
        self._missing_bytes = missing_bytes
        self._partitions = list(partitions)
        self._session = {} if session is None else session
        self._session[self] = None
        self._timer = loop.call_later(wait_ms / 1000, self._end, False)
        for partition in self._partitions:
            partition.polls[self] = None

    def watch_also(self, partition: WatchedPartition) -> None:
        """Wait for this partition, too."""
        self._partitions.append(partition)
        partition.polls[self] = None

    def data_added(self, size: int) -> None:
        self.quiet = False
        self._missing_bytes -= size
        if self._missing_bytes <= 0:
            self._end(True)

    def wake(self) -> None:
        self._end(True)

    def expire(self) -> None:
        """End the wait as if it had timed out."""
        self._end(False)

    async def wait(self) -> bool:
        """Wait, then return True if the fetch should read again, or False if it timed out."""
        try:
            return await self._future
        except asyncio.CancelledError:
            self._end(False)
            raise

    def _end(self, read_again: bool) -> None:
        self._timer.cancel()
        for partition in self._partitions:
            partition.polls.pop(self, None)
        self._partitions = []
        self._session.pop(self, None)
        if not self._future.done():
            self._future.set_result(read_again)


class OffsetWaiters:
    """Callbacks that wait until an offset of one partition, such as the high watermark, has advanced far enough."""

    def __init__(self) -> None:
        # A heap: a repeated batch (KIP-98) waits for an offset below those that already wait.
        self.waiting: list[tuple[int, int, Callable[[], None]]] = []
        self._count = 0

    def __len__(self) -> int:
        return len(self.waiting)

    def wait(self, offset: int, wake: Callable[[], None]) -> None:
        """Call `wake` once: when the high watermark reaches `offset`, or when this node cannot know that any more."""
        self._count += 1
        heappush(self.waiting, (offset, self._count, wake))

    def forget(self, wake: Callable[[], None]) -> None:
        """Remove the callback of a request that timed out."""
        self.waiting = [entry for entry in self.waiting if entry[2] != wake]
        heapify(self.waiting)

    def advance(self, hw: int) -> None:
        waiting = self.waiting
        while waiting and waiting[0][0] <= hw:
            heappop(waiting)[2]()

    def release_all(self) -> None:
        if not self.waiting:
            return
        waiting = self.waiting
        self.waiting = []
        for _, _, wake in sorted(waiting, key=lambda entry: entry[:2]):
            wake()


class ReplicationWait:
    """A Produce request that waits for the high watermarks of several partitions, or until it times out."""

    def __init__(self, waits: Collection[tuple[OffsetWaiters, int]], timeout_ms: int) -> None:
        """Start waiting for a Produce request's records to be replicated, for at most `timeout_ms`.

        `waits` has one pair per partition: its OffsetWaiters, and the offset that its high watermark must reach.
        """
        loop = asyncio.get_running_loop()
        self._future: asyncio.Future[None] = loop.create_future()
        self._remaining = len(waits)
        self._all_waiters = {id(waiters): waiters for waiters, _ in waits}.values()
        self._timer = loop.call_later(max(timeout_ms, 0) / 1000, self._end)
        for waiters, offset in waits:
            waiters.wait(offset, self._partition_done)

    async def wait(self) -> None:
        try:
            await self._future
        finally:
            if self._remaining:  # the client has disconnected
                self._end()

    def _partition_done(self) -> None:
        self._remaining -= 1
        if self._remaining == 0:
            self._end()

    def _end(self) -> None:
        self._timer.cancel()
        if self._remaining:
            self._remaining = 0
            for waiters in self._all_waiters:
                waiters.forget(self._partition_done)
        if not self._future.done():  # it is done if the waiting task was cancelled
            self._future.set_result(None)
