"""Waits for the first broker of a cluster that may still be starting."""

import math
import socket
import time
from collections.abc import Callable

from kcli.errors import Unreachable, causes
from kcli.printing import print_message

RETRY_S = 0.25
NOTICE_AFTER_S = 3.0
# An attempt may take this long even if less time is left: TLS and SASL need it on a busy machine.
SHORTEST_ATTEMPT_S = 3.0


class BrokerWait:
    """The time that a command waits for any broker to become reachable, shared by all of its clients.

    timeout_ms  counted from the first attempt; may be infinite
    for_names   whether to also wait for a host name that does not resolve. Kafka's clients fail at once
    """

    def __init__(
        self,
        timeout_ms: float,
        *,
        for_names: bool = False,
        clock: Callable[[], float] = time.monotonic,
        sleep: Callable[[float], None] = time.sleep,
    ) -> None:
        self.timeout_ms = timeout_ms
        self._for_names = for_names
        self._clock = clock
        self._sleep = sleep
        self._start_s: float | None = None
        self._is_announced = False
        self.is_over = False

    def until_connected[Opened](self, connect: Callable[[float], Opened]) -> Opened:
        """Retry `connect`, passing it a timeout in seconds, until it succeeds.

        At the deadline, raises its last Unreachable.
        """
        if self._start_s is None:
            self._start_s = self._clock()
        deadline_s = self._start_s + self.timeout_ms / 1000
        try:
            while True:
                try:
                    return connect(max(deadline_s - self._clock(), SHORTEST_ATTEMPT_S))
                except Unreachable as failure:
                    is_hopeless = is_unknown_host(failure) and not self._for_names
                    if self.is_over or is_hopeless or self._clock() >= deadline_s:
                        failure.waited_ms = round(min(self.timeout_ms, (self._clock() - self._start_s) * 1000))
                        raise
                    if self._clock() >= self._start_s + NOTICE_AFTER_S:
                        self._announce(failure)
                self._sleep(min(RETRY_S, max(deadline_s - self._clock(), 0)))
        finally:
            self.is_over = True

    def _announce(self, failure: Unreachable) -> None:
        if not self._is_announced:
            self._is_announced = True
            limit = (
                "until a broker answers" if math.isinf(self.timeout_ms) else f"for up to {self.timeout_ms / 1000:g} s"
            )
            print_message(f"{failure.message}. Waiting {limit}.")


def is_unknown_host(failure: BaseException) -> bool:
    """Whether a connection has failed because a host name does not resolve."""
    return any(isinstance(cause, socket.gaierror) for cause in causes(failure))
