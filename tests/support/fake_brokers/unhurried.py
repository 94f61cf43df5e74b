"""A client's network whose timeouts do not depend on the load of the machine."""

from typing import Any

from kcli.client.connection import Connection
from kcli.client.pipeline.network import FOREVER_MS, Network

TICK_S = 1e-6  # floating-point sums may fall just short of a deadline


class Unhurried(Network):
    """A Network whose clock is frozen while a response may arrive, and skips ahead when only time needs to pass."""

    def __init__(self, connection: Connection, **others: Any) -> None:
        self.passed_s = 1.0
        super().__init__(connection, clock=lambda: self.passed_s, **others)

    def _select_timeout(self, timeout_ms: float) -> float:
        wait_ms = super()._select_timeout(timeout_ms)
        if self._dialer.opening or any(
            link.in_flight and not link.muted_until_ms for link in self._connections.values()
        ):
            return FOREVER_MS
        self.passed_s += wait_ms / 1000 + TICK_S
        return 0
