"""A member of a share group, as a pure state machine: it joins, gets its partitions, and leaves.

Every event method returns effects. There is one request at a time; its response is the next event, or `on_no_response`.
The coordinator may assign a partition to several members, so nothing is committed or revoked.
Source: KIP-932.
"""

from typing import NamedTuple

from kcli.client.consumer.group.classic_member import COORDINATOR_MOVED, RETRIABLE
from kcli.client.consumer.shares.acquired_records import TopicIdPartition
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

JOIN, LEAVE = 0, -1  # special values of the epoch
FENCED = frozenset({ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_MEMBER_EPOCH})
EXPLAIN_MS = 2_000.0  # how long joining may take before the user gets an explanation
CONNECT_TIMEOUT_MS = 1_000.0  # how long to wait for a connection before the coordinator is looked up again
MIN_HEARTBEAT_MS, MAX_HEARTBEAT_MS = 50.0, 1_000.0  # between heartbeats until partitions are assigned


class FindCoordinator(NamedTuple):
    """Look up the group coordinator."""


class ShareHeartbeat(NamedTuple):
    epoch: int


class Notify(NamedTuple):
    text: str


class Fail(NamedTuple):
    failure: Failure


Effect = FindCoordinator | ShareHeartbeat | Notify | Fail


class ShareMember:
    def __init__(self, group: str, backoff_ms: float) -> None:
        self._group, self._backoff_ms = group, backoff_ms
        self.coordinator: int | None = None
        self.target: frozenset[TopicIdPartition] = frozenset()
        self.has_left = False
        self.next_ms = float("-inf")  # when `on_time` must be called
        self._epoch = JOIN
        self._leaving = self._request_pending = self._delay_explained = False
        self._delayed_since_ms: float | None = None  # when the coordinator first returned a retriable error
        self._unconnected_since_ms: float | None = None  # since when there is no connection to the coordinator
        self._pause_ms = MIN_HEARTBEAT_MS

    @property
    def joined(self) -> bool:
        return self._epoch != JOIN

    def on_time(self, now_ms: float) -> list[Effect]:
        if self._request_pending or self.has_left or now_ms < self.next_ms:
            return []
        if self._leaving and not self.joined:
            self.has_left = True
            return []
        self._request_pending = True
        if self.coordinator is None:
            return [FindCoordinator()]
        return [ShareHeartbeat(LEAVE if self._leaving else self._epoch)]

    def leave(self, now_ms: float) -> list[Effect]:
        self._leaving, self.next_ms = True, now_ms
        return self.on_time(now_ms)

    def on_not_connected(self, now_ms: float) -> list[Effect]:
        """Handle a request that could not be sent because there is no connection to the coordinator yet."""
        if self._unconnected_since_ms is None:
            self._unconnected_since_ms = now_ms
        elif now_ms >= self._unconnected_since_ms + CONNECT_TIMEOUT_MS:
            self.coordinator = self._unconnected_since_ms = None
        self._request_pending, self.next_ms = False, now_ms + MIN_HEARTBEAT_MS
        return []

    def on_no_response(self, now_ms: float) -> list[Effect]:
        """Handle a request that got no response: look up the coordinator again after a backoff."""
        self.coordinator = None
        return self._retry_later(now_ms)

    def on_coordinator(self, now_ms: float, error: int, node: int, message: str | None) -> list[Effect]:
        if error:
            return self._on_error(now_ms, error, message)
        self.coordinator, self._request_pending, self.next_ms = node, False, now_ms
        return self.on_time(now_ms)

    def on_heartbeat(
        self,
        now_ms: float,
        error: int,
        message: str | None,
        epoch: int,
        interval_ms: int,
        target: frozenset[TopicIdPartition] | None,
    ) -> list[Effect]:
        """Handle the response to a heartbeat. `target` is None if the assignment has not changed."""
        if error:
            return self._on_error(now_ms, error, message)
        self._delayed_since_ms = self._unconnected_since_ms = None
        self._request_pending = False
        if epoch == LEAVE:
            self.has_left = True
            return []
        self._epoch, self.target = epoch, self.target if target is None else target
        self._pause_ms = MIN_HEARTBEAT_MS if self.target else min(2 * self._pause_ms, interval_ms, MAX_HEARTBEAT_MS)
        self.next_ms = now_ms if self._leaving else now_ms + (interval_ms if self.target else self._pause_ms)
        return self.on_time(now_ms)

    def _retry_later(self, now_ms: float) -> list[Effect]:
        self._request_pending, self.next_ms = False, now_ms + self._backoff_ms
        return []

    def _on_error(self, now_ms: float, error: int, message: str | None) -> list[Effect]:
        if error in COORDINATOR_MOVED | RETRIABLE:
            if error in COORDINATOR_MOVED:
                self.coordinator = None
            return self._explain_delay(now_ms, error, message)
        if self._leaving:
            self.has_left = True
            return []
        if error not in FENCED:
            self.has_left = True
            return [Fail(BrokerError(error, message))]
        self._epoch, self.target = JOIN, frozenset()
        return [Notify(f"The group {self._group} has removed this member; joining again"), *self._retry_later(now_ms)]

    def _explain_delay(self, now_ms: float, error: int, message: str | None) -> list[Effect]:
        """Schedule a retry after a coordinator error, and notify the user once if joining exceeds EXPLAIN_MS."""
        if self._delayed_since_ms is None:
            self._delayed_since_ms = now_ms
        effects = self._retry_later(now_ms)
        if not self._delay_explained and now_ms >= self._delayed_since_ms + EXPLAIN_MS:
            self._delay_explained = True
            return [Notify(f"The group {self._group} cannot start yet: {BrokerError(error, message).message}")]
        return effects
