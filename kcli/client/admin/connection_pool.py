"""Authenticated connections that several admin clients take turns to use, since each login costs CPU time.

A connection belongs to one client at a time, so no request is queued behind another client's slow request. The clients
of a pool must have the same configs.
"""

import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from kcli.client.admin.blocking_connection import BlockingConnection, are_descriptors_scarce
from kcli.client.connection import Address

CALLS_WITHOUT_WAIT = 2  # at one broker; doctor has two queries with many round trips: groups and write rates
LONGEST_WAIT_S = 1.0  # a login that took longer may have waited for a token, which the next login does not need


class ConnectionPool:
    """The idle connections of clients in any thread.

    certificate_expiries  when the certificate at each address expires, in ms; None if it could not be read
    """

    def __init__(self, longest_wait_s: float = LONGEST_WAIT_S) -> None:
        self._longest_wait_s = longest_wait_s
        self.certificate_expiries: dict[Address, int | None] = {}
        self._lock = threading.Lock()
        self._idle: dict[Address, list[BlockingConnection]] = {}  # no list is empty
        self._running_calls = Counter[Address]()
        self._call_ended: dict[Address, threading.Condition] = {}
        self._login_s: dict[Address, float] = {}
        self._is_closed = False

    def record_login(self, connection: BlockingConnection, duration_s: float) -> None:
        self._login_s[connection.address] = duration_s
        if connection.address not in self.certificate_expiries:
            self.certificate_expiries[connection.address] = connection.certificate_expiry_ms()

    @contextmanager
    def turn_at(self, address: Address) -> Iterator[None]:
        """Enclose a call to a broker. If its connections are busy, first wait for one, but no longer than a login."""
        with self._lock:
            call_ended = self._call_ended.setdefault(address, threading.Condition(self._lock))
            call_ended.wait_for(
                lambda: address in self._idle or self._running_calls[address] < CALLS_WITHOUT_WAIT,
                min(self._login_s.get(address, 0.0), self._longest_wait_s),
            )
            self._running_calls[address] += 1
        try:
            yield
        finally:
            with self._lock:
                self._running_calls[address] -= 1
                call_ended.notify()

    def take(
        self, address: Address, is_suitable: Callable[[BlockingConnection], bool] = lambda _: True
    ) -> BlockingConnection | None:
        """Remove a usable connection from the pool. None means that the caller has to open a new one."""
        while True:
            with self._lock:
                connection = next(filter(is_suitable, self._idle.get(address, ())), None)
                if connection is None:
                    self._close_surplus()
                    return None
                self._remove(connection)
            if connection.is_usable():
                return connection
            connection.close()

    def put(self, connection: BlockingConnection) -> None:
        """Add a connection on which no response is outstanding."""
        with self._lock:
            self._idle.setdefault(connection.address, []).append(connection)
            self._close_surplus()

    def close(self) -> None:
        """Close the idle connections, and those that are returned later."""
        with self._lock:
            self._is_closed = True
            self._close_surplus()

    def _close_surplus(self) -> None:
        while self._idle and (self._is_closed or are_descriptors_scarce()):
            connection = next(iter(self._idle.values()))[0]
            self._remove(connection)
            connection.close()

    def _remove(self, connection: BlockingConnection) -> None:
        self._idle[connection.address].remove(connection)
        if not self._idle[connection.address]:
            del self._idle[connection.address]
