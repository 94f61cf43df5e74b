"""Repeat a check of a local cluster until it succeeds, and on timeout report what blocked it."""

import sys
from collections.abc import Callable

from kcli.command_line.progress import ProgressLine
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.polling import Polling
from kcli.printing import print_message

FIRST_POLL_S = 0.005
LONGEST_POLL_S = 0.05
BLOCKED_LOOP = (
    "This wait blocks the running event loop, including any client that runs on it. Call it in a thread instead: "
    "await asyncio.to_thread(cluster.wait_for_group, group)"
)


class Obstacle(Exception):
    """Raised by a check whose condition is not met yet; the message describes the current state."""


def wait_for[V](check: Callable[[], V], problem: str, timeout_s: float, advice: str) -> V:
    """Repeat a check until it returns, and return its result.

    Cluster errors are retried too, since a node may just have been killed.

    advice  shown if the wait times out after an Obstacle
    """
    polling = Polling(timeout_s, FIRST_POLL_S, max_interval_s=LONGEST_POLL_S)
    # A blocked loop is no reason to fail immediately: the client may run in another thread or process.
    blocks_loop = _has_running_loop()
    should_warn = blocks_loop
    with ProgressLine() as progress:
        while True:
            try:
                return check()
            except (Obstacle, BrokerError, Unreachable) as error:
                if polling.has_timed_out():
                    message = f"{problem} after {timeout_s:g} s: {str(error).rstrip('.')}."
                    if blocks_loop:
                        raise Failure(f"{message}\n{BLOCKED_LOOP}") from None
                    raise Failure(message, advice if isinstance(error, Obstacle) else error.advice) from None
                if progress.is_due():
                    progress.show(f"{problem}: {error}")
            if should_warn:
                print_message(BLOCKED_LOOP)
                should_warn = False
            polling.pause()


def _has_running_loop() -> bool:
    # Commands do not import asyncio, which is slow.
    if (asyncio := sys.modules.get("asyncio")) is None:
        return False
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True
