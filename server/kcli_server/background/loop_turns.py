"""Long work on the event loop in small pieces, so that all clients are served in between.

    await loop_turns.next_turn()       # before each piece

All long work shares one LoopTurns: if each task only paused by itself, the pieces of five hundred clients would still
run in a single turn (iteration) of the loop.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Coroutine, Generator, Iterable, Iterator
from dataclasses import replace
from typing import Any

from kcli_server.background.steps import Step

ENTRIES_PER_TURN = 1_000  # entries or partitions that are processed in one turn of the loop: a few milliseconds
SHORT_REQUEST_ENTRIES = ENTRIES_PER_TURN // 50  # the cost of a short request, as hundreds can arrive at once
MAX_LONG_RESPONSES = 4  # built concurrently; each holds memory until it is complete


class LoopTurns:
    """Limits the work in each event loop iteration ("turn"), so that large requests do not starve other clients."""

    def __init__(self) -> None:
        self._room = ENTRIES_PER_TURN  # budget left in this turn
        self._waiting: deque[tuple[int, asyncio.Future[None]]] = deque()
        self._renewing = False
        self.long_responses = asyncio.Semaphore(MAX_LONG_RESPONSES)

    async def next_turn(self, entries: int = ENTRIES_PER_TURN) -> None:
        """Wait for an event loop iteration with spare capacity to process `entries` items, such as partitions.

        An iteration in which nothing is reserved yet admits any number.
        """
        turn = self.reserve(entries)
        if turn is not None:
            await turn

    def reserve(self, entries: int) -> asyncio.Future[None] | None:
        """Reserve capacity to process `entries` items, such as partitions, in one event loop iteration.

        Return None if the current iteration has room, or else a future that completes in a later iteration.
        """
        if not self._renewing:
            self._renewing = True
            asyncio.get_running_loop().call_soon(self._renew)
        if self._room > 0 and not self._waiting:
            self._room -= entries
            return None
        turn = asyncio.get_running_loop().create_future()
        self._waiting.append((entries, turn))
        return turn

    async def one_per_turn[T](self, pieces: Iterator[T]) -> AsyncIterator[T]:
        """Yield the items of `pieces`, creating each in a separate turn of the event loop."""
        await self.next_turn()
        for piece in pieces:
            yield piece
            await self.next_turn()

    async def gather[T](
        self, coroutines: Iterable[Coroutine[Any, Any, T]], entries: int = ENTRIES_PER_TURN // 50
    ) -> list[T]:
        """Like asyncio.gather, but start only a few coroutines per loop turn. `entries` is the cost of each."""
        results, tasks = list[T](), deque[asyncio.Task[T]]()
        async with asyncio.TaskGroup() as group:
            for coroutine in coroutines:
                try:
                    await self.next_turn(entries)
                except asyncio.CancelledError:  # for example, an earlier coroutine has failed
                    coroutine.close()
                    raise
                tasks.append(group.create_task(coroutine))
                # Tasks are released early: freeing 100,000 of them at the end would take 50 ms.
                while tasks[0].done() and not tasks[0].exception():
                    results.append(tasks.popleft().result())
        return results + [task.result() for task in tasks]

    def _renew(self) -> None:
        self._room = ENTRIES_PER_TURN
        while self._waiting and self._room > 0:
            entries, future = self._waiting.popleft()
            if not future.done():  # it is done if it was cancelled
                self._room -= entries
                future.set_result(None)
        self._renewing = self._room < ENTRIES_PER_TURN
        if self._renewing:
            asyncio.get_running_loop().call_soon(self._renew)


async def run_in_steps[T](steps: Generator[Step, None, T]) -> T:
    """Run a generator to its end and return its result, letting the event loop run other tasks at each yield."""
    while True:
        try:
            pending = next(steps)
        except StopIteration as end:
            result: T = end.value
            return result
        if pending is None:
            await asyncio.sleep(0)
        else:
            finished = asyncio.Event()
            pending.when_finished(finished.set)
            await finished.wait()


def split_topics(topics: Iterable[Any], max_partitions: int, field: str = "partitions") -> Iterator[list[Any]]:
    """Split topics of a request into lists with up to `max_partitions` partitions each.

    A large topic is divided over several lists; a topic without partitions is in none.
    `field` names the attribute of a topic that holds its partitions.
    """
    part, remaining = list[Any](), max_partitions
    for topic in topics:
        partitions, start = getattr(topic, field), 0
        while start < len(partitions):
            selected = partitions[start : start + remaining]
            part.append(replace(topic, **{field: selected}))
            start, remaining = start + len(selected), remaining - len(selected)
            if not remaining:
                yield part
                part, remaining = [], max_partitions
    if part:
        yield part
