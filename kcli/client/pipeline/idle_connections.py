"""Closes connections that have been unused for connections.max.idle.ms.

A firewall could drop such a connection silently, and the next request would wait for its time-out.
"""

from collections.abc import Hashable, Iterable
from typing import Protocol, TypeVar

LEAST_MS = 1_000.0  # with less, a connection could be closed before its first request
LOOKS = 10  # checks during the time that a connection may be idle


class TrackedConnection(Hashable, Protocol):
    @property
    def request_count(self) -> int:
        """Changes with every request."""

    @property
    def in_flight(self) -> int:
        """How many requests wait for their responses."""


L = TypeVar("L", bound=TrackedConnection)


class IdleConnections:
    """`limit_ms` below 0: connections may be idle for ever."""

    def __init__(self, limit_ms: float, now: float) -> None:
        self._limit_ms = max(limit_ms, LEAST_MS) if limit_ms >= 0 else float("inf")
        # The last known number of requests, and when it changed.
        self._last_requests: dict[TrackedConnection, tuple[int, float]] = {}
        self.next_ms = now + self._limit_ms / LOOKS  # when to check again

    def idle(self, links: Iterable[L], now: float) -> list[L]:
        """Those of the open connections that have been idle for too long."""
        if now < self.next_ms:
            return []
        self.next_ms = now + self._limit_ms / LOOKS
        former, self._last_requests, idle_connections = self._last_requests, {}, list[L]()
        for link in links:
            last_count, since_ms = former.get(link, (link.request_count, now))
            if link.in_flight or last_count != link.request_count:
                since_ms = now
            elif now - since_ms >= self._limit_ms:
                idle_connections.append(link)
            self._last_requests[link] = link.request_count, since_ms
        return idle_connections
