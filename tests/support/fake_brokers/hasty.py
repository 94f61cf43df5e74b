"""A clock for clients in tests: a sleep moves it forward at once."""

import time

from kcli.client.admin.blocking_connection import Ports


class Hasty:
    """A real clock that skips each sleep. `slept` has the durations."""

    def __init__(self) -> None:
        self.slept: list[float] = []
        self.ports = Ports(self.now, self.slept.append)

    def now(self) -> float:
        return time.monotonic() + sum(self.slept)
