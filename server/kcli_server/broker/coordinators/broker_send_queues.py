"""Send queues for other brokers: each broker has one request in flight, which carries all items queued so far."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection

from kcli_protocol.ids import NodeId

logger = logging.getLogger(__name__)


class BrokerSendQueues[Item]:
    def __init__(self, send: Callable[[NodeId, Collection[Item]], Awaitable[None]]) -> None:
        """Create empty queues. `send` is called to send a broker's queued items, and must handle its own errors."""
        self._send = send
        self._queued: dict[NodeId, list[Item]] = {}
        self._tasks: dict[NodeId, asyncio.Task[None]] = {}

    def put(self, node: NodeId, item: Item) -> None:
        self._queued.setdefault(node, []).append(item)
        if node not in self._tasks:
            task = self._tasks[node] = asyncio.get_running_loop().create_task(self._run(node))
            task.add_done_callback(_log_failure)

    async def _run(self, node: NodeId) -> None:
        try:
            while node in self._queued:
                await self._send(node, self._queued.pop(node))
        finally:
            self._tasks.pop(node, None)

    def close(self) -> None:
        self._queued.clear()
        for task in list(self._tasks.values()):
            task.cancel()


def _log_failure(task: asyncio.Task[None]) -> None:
    if not task.cancelled() and task.exception() is not None:
        logger.error("sending to another broker failed", exc_info=task.exception())
