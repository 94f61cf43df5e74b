"""Deadline: how long a command may wait for other nodes and for work in the background."""

import asyncio
from collections.abc import Callable

from kcli_protocol.errors import ErrorCode, Rejected

POLL_S = 0.005


class Deadline:
    def __init__(self, timeout_s: float) -> None:
        self._timeout_s = timeout_s
        self._end = asyncio.get_running_loop().time() + timeout_s

    def check(self, obstacle: str) -> None:
        """Raise Rejected(REQUEST_TIMED_OUT) if the deadline has passed. `obstacle` describes what is still pending."""
        if asyncio.get_running_loop().time() >= self._end:
            raise Rejected(ErrorCode.REQUEST_TIMED_OUT, f"after {self._timeout_s:g} s, {obstacle}")

    async def wait_until(self, condition: Callable[[], bool], obstacle: str) -> None:
        """Wait until a condition holds. Raises Rejected, as `check` does."""
        while not condition():
            self.check(obstacle)
            await asyncio.sleep(POLL_S)
