"""Runs blocking code, such as kcli's, in a simulation.

The code runs in a separate thread while the simulation is paused, and the simulation advances only while that code
waits. So each seed gives one order of events.

    turns = Turns()
    result = await turns.run(work)                   # in the world: `work` is called in the thread
    turns.wait(lambda: asyncio.sleep(3))             # in `work`: let the world move until this is done
"""

import queue
import threading
from collections.abc import Awaitable, Callable
from typing import Any


class Ended(BaseException):
    """Raised in blocking code whose simulated process was killed: it can no longer affect the simulation."""


class Turns:
    def __init__(self) -> None:
        self._wishes: queue.SimpleQueue[Callable[[], Awaitable[Any]] | None] = queue.SimpleQueue()
        self._granted: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self.killed = False

    async def run(self, work: Callable[[], Any]) -> Any:
        """Run `work` in a thread, and return its result or raise its exception; None if it was killed."""
        ended: list[Any] = []

        def thread() -> None:
            try:
                ended.extend((work(), None))
            except BaseException as error:
                ended.extend((None, error))
            self._wishes.put(None)

        running = threading.Thread(target=thread, daemon=True)
        running.start()
        while (awaited := self._wishes.get()) is not None:
            self._granted.put(None if self.killed else await awaited())
        running.join()
        if ended[1] is not None and not isinstance(ended[1], Ended):
            raise ended[1]
        return ended[0]

    def wait(self, awaited: Callable[[], Awaitable[Any]]) -> Any:
        if self.killed:
            raise Ended
        self._wishes.put(awaited)
        result = self._granted.get()
        if self.killed:
            raise Ended
        return result
