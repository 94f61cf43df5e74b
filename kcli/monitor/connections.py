"""Limits the connections to the monitor's pages: if there are too many, the longest idle one is closed for a new one.

Otherwise, clients that open connections and send nothing, or never read a response, could lock out everybody else.
"""

import asyncio
import math
from typing import cast

from uvicorn.protocols.http.h11_impl import H11Protocol

MAX_CONNECTIONS = 100
RESPONSE_TIMEOUT_S = 30.0  # a client that takes longer is not reading the response


class ClosableConnection(H11Protocol):
    """A connection of uvicorn that knows when it last received something."""

    last_received_at = -math.inf  # by the clock of the event loop

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        self.last_received_at = self.loop.time()
        while len(self.connections) >= MAX_CONNECTIONS and (longest_idle := self._longest_idle()):
            self.connections.discard(longest_idle)
            longest_idle.transport.abort()
        super().connection_made(transport)

    def data_received(self, data: bytes) -> None:
        self.last_received_at = self.loop.time()
        super().data_received(data)

    def _longest_idle(self) -> ClosableConnection | None:
        """Return the connection that has been idle longest, or None if all have a request in progress."""
        connections = cast("set[ClosableConnection]", self.connections)
        idle = [connection for connection in connections if connection._is_idle()]
        return min(idle, key=lambda connection: connection.last_received_at, default=None)

    def _is_idle(self) -> bool:
        has_responded = self.cycle is None or self.cycle.response_complete
        return has_responded or self.loop.time() - self.last_received_at > RESPONSE_TIMEOUT_S
