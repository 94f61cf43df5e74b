"""Fault injection tasks that outlast a connection: held requests, and state changes that make injected errors real.

A held request is like a request delayed in the network: it is processed even if its client has given up.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from typing import Any

from kcli_protocol.errors import Rejected
from kcli_server.net.node_client import Unreachable
from kcli_server.net.service import Bytes
from kcli_server.shared_futures import result_of

# Further requests are dropped when their connection ends, since a client may retry forever.
MAX_KEPT_REQUESTS = 1_000
# How long `finish` waits for released requests. A Fetch or a JoinGroup may wait for other clients.
RESPONSE_WAIT_S = 2.0

Change = Callable[[], Awaitable[object]]

log = logging.getLogger(__name__)


class FaultWork:
    def __init__(self) -> None:
        # Each task, with the holds that it waits for first.
        self._requests: dict[asyncio.Task[Any], Sequence[asyncio.Event]] = {}
        self._changes: dict[asyncio.Task[Any], Sequence[asyncio.Event]] = {}

    def keep_request(
        self, response: Coroutine[None, None, Bytes | None], holds: Sequence[asyncio.Event]
    ) -> Awaitable[Bytes | None]:
        """Use a separate task to run a request that a fault rule has paused.

        The request then still completes if the client disconnects.

        Returns an awaitable for the response.
        """
        if len(self._requests) >= MAX_KEPT_REQUESTS:
            return response
        task = asyncio.create_task(response)
        self._requests[task] = holds
        task.add_done_callback(self._forget_request)
        return result_of(task)

    def _forget_request(self, task: asyncio.Task[Any]) -> None:
        del self._requests[task]
        if not task.cancelled():
            # A Disconnect needs no report if the connection has ended anyway.
            task.exception()

    def change_state(
        self, rule_id: int, changes: Sequence[Change], holds: Sequence[asyncio.Event]
    ) -> asyncio.Future[None]:
        """Start a task that changes the cluster so that an injected error is real, such as by moving a leader.

        The task first waits until all events in `holds` are set.

        A failure is only logged: the rule has fired, so its error is sent anyway.
        """

        async def run() -> None:
            for hold in holds:
                await hold.wait()
            for outcome in await asyncio.gather(*(change() for change in changes), return_exceptions=True):
                if isinstance(outcome, Rejected | Unreachable):
                    log.warning(
                        "Fault %d: the error is returned, but its condition could not be caused: %s", rule_id, outcome
                    )
                elif isinstance(outcome, BaseException):
                    log.error("Fault %d: its change has failed", rule_id, exc_info=outcome)

        task = asyncio.create_task(run())
        self._changes[task] = holds
        task.add_done_callback(self._changes.pop)
        return task

    async def finish(self) -> None:
        """Wait for the background tasks of fault injection that no fault rule still blocks.

        These tasks are state changes and paused requests.
        """
        if changes := [task for task, holds in self._changes.items() if _all_released(holds)]:
            await asyncio.wait(changes)
        if requests := [task for task, holds in self._requests.items() if holds and _all_released(holds)]:
            await asyncio.wait(requests, timeout=RESPONSE_WAIT_S)

    def cancel(self) -> None:
        for task in (*self._changes, *self._requests):
            task.cancel()


def _all_released(holds: Sequence[asyncio.Event]) -> bool:
    return all(hold.is_set() for hold in holds)
