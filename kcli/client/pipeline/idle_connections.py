"""Closes connections that have been unused for connections.max.idle.ms.

A firewall could drop such a connection silently, and the next request would wait for its timeout.
"""

from collections.abc import Hashable, Iterable
from typing import Protocol

MIN_IDLE_MS = 1_000.0  # with less, a connection could be closed before its first request
CHECKS_PER_LIMIT = 10  # checks during the time that a connection may be idle


class TrackedConnection(Hashable, Protocol):
    @property
    def request_count(self) -> int:
        """The number of requests made on this connection."""

    @property
    def in_flight(self) -> int:
        """How many requests wait for their responses."""


class IdleConnections:
    """Detects connections that have been unused for `limit_ms`. A negative limit disables the check."""

    def __init__(self, limit_ms: float, now: float) -> None:
        self._limit_ms = max(limit_ms, MIN_IDLE_MS) if limit_ms >= 0 else float("inf")
        # The last known number of requests, and when it changed.
        self._last_requests: dict[TrackedConnection, tuple[int, float]] = {}
        self.next_ms = now + self._limit_ms / CHECKS_PER_LIMIT  # when to check again

    def idle[L: TrackedConnection](self, connections: Iterable[L], now: float) -> list[L]:
        """Return the open connections that have been idle for too long."""
        if now < self.next_ms:
            return []
        self.next_ms = now + self._limit_ms / CHECKS_PER_LIMIT
        previous, self._last_requests, idle_connections = self._last_requests, {}, list[L]()
        for connection in connections:
            last_count, since_ms = previous.get(connection, (connection.request_count, now))
            if connection.in_flight or last_count != connection.request_count:
                since_ms = now
            elif now - since_ms >= self._limit_ms:
                idle_connections.append(connection)
            self._last_requests[connection] = connection.request_count, since_ms
        return idle_connections
