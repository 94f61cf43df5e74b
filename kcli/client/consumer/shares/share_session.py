"""A share session with one broker, as a pure state machine that decides the member's next request.

The broker remembers the partitions of a session and the acquired records, by an epoch that rises with each request.
There is one request at a time. Acknowledgements are sent with the next fetch, or alone if no records are wanted.
When a session ends, by its last epoch or with its connection, all records without an acknowledgement are released.
Source: KIP-932 (share sessions), KIP-1222 (renewal).
"""

from collections.abc import Mapping
from math import inf
from typing import NamedTuple

from kcli.client.consumer.shares.acquired_records import RENEW, Acknowledgement, AcquiredRecords, TopicIdPartition

NEW, FINAL, LAST = 0, -1, (1 << 31) - 1
RENEW_AT = 0.5  # renew acquisition locks after this fraction of their duration


class ShareFetch(NamedTuple):
    epoch: int
    added: tuple[TopicIdPartition, ...]
    removed: tuple[TopicIdPartition, ...]
    acknowledgements: Mapping[TopicIdPartition, tuple[Acknowledgement, ...]]


class ShareAcknowledge(NamedTuple):
    """A request that only acknowledges records. With the epoch FINAL, it ends the session.

    renewal    whether the request renews any acquisition locks
    automatic  whether the reader sent the request by itself, not on behalf of the application
    """

    epoch: int
    acknowledgements: Mapping[TopicIdPartition, tuple[Acknowledgement, ...]]
    renewal: bool = False
    automatic: bool = False


class ShareSession:
    def __init__(self) -> None:
        self.epoch = NEW
        self.request_pending = False  # a request is pending
        self.closed = False
        self.pause_ms = 0.0  # when to fetch again after an error
        self.served_ms = 0.0  # when a fetch last succeeded for all partitions, even without records
        self.wanted: frozenset[TopicIdPartition] = frozenset()
        self._known_partitions: frozenset[TopicIdPartition] = frozenset()  # partitions that the broker knows
        self._records: dict[TopicIdPartition, AcquiredRecords] = {}
        self._renew_ms = inf  # when to renew the acquisition locks
        self._renewed_ms = inf  # when they were last renewed
        self._lock_ms = 0

    @property
    def renew_ms(self) -> float:
        """When to renew the acquisition locks; infinity if no records are acquired."""
        return self._renew_ms if any(self._records.values()) else inf

    @property
    def has_unacknowledged(self) -> bool:
        """Whether any record has no acknowledgement yet, or an unsent acknowledgement."""
        return any(records or records.has_acknowledgements for records in self._records.values())

    def records_of(self, partition: TopicIdPartition) -> AcquiredRecords:
        return self._records.setdefault(partition, AcquiredRecords())

    def acquired(self, now_ms: float, lock_ms: int) -> None:
        """Schedule the renewal of the acquisition locks of newly fetched records, which expire in `lock_ms`."""
        self._renew_ms = min(self.renew_ms, now_ms + RENEW_AT * lock_ms)
        self._lock_ms = lock_ms

    def on_progress(self) -> None:
        """Schedule another renewal. Without progress there is only one, so a blocked member loses its records."""
        if self._renew_ms == inf:
            self._renew_ms = self._renewed_ms + RENEW_AT * self._lock_ms

    def next_request(
        self, now_ms: float, *, wants_records: bool, renewal_is_supported: bool
    ) -> ShareFetch | ShareAcknowledge | None:
        """Return the ShareFetch or ShareAcknowledge request to send now, or None if no request is due.

        wants_records         whether the consumer is ready to fetch more records
        renewal_is_supported  whether the broker can renew acquisition locks
        """
        if self.request_pending or self.closed:
            return None
        if renewal_is_supported and now_ms >= self.renew_ms:
            acknowledgements = {partition: records.renewal() for partition, records in self._records.items() if records}
            self._renew_ms = inf
            self._renewed_ms = now_ms
            return self._mark_pending(ShareAcknowledge(self.epoch, acknowledgements, renewal=True, automatic=True))
        has_renewals = any(records.has_renewals for records in self._records.values())
        if wants_records and self.wanted and now_ms >= self.pause_ms and not has_renewals:
            added = tuple(sorted(self.wanted - self._known_partitions))
            removed = tuple(sorted(self._known_partitions - self.wanted))
            self._known_partitions = self.wanted
            return self._mark_pending(ShareFetch(self.epoch, added, removed, self._take_acknowledgements()))
        acknowledgements = self._take_acknowledgements() if self.epoch != NEW else {}
        if not acknowledgements:
            return None
        return self._mark_pending(ShareAcknowledge(self.epoch, acknowledgements, renewal=has_renewals))

    def final_request(self) -> ShareAcknowledge | None:
        """Send the remaining acknowledgements, and end the session. Returns None if nothing can be sent now."""
        if self.request_pending or self.closed:
            return None
        if self.epoch == NEW:
            self.closed = True
            return None
        self.closed = True
        self.request_pending = True
        acknowledgements = {
            partition: tuple(ack for ack in acks if ack.kind != RENEW)
            for partition, acks in self._take_acknowledgements().items()
        }
        return ShareAcknowledge(FINAL, {partition: acks for partition, acks in acknowledgements.items() if acks})

    def on_response(self, error: int = 0) -> bool:
        """Handle a response, and return whether the session continues.

        If it does not, its acquired records are lost.
        """
        self.request_pending = False
        if error:
            self.reset()
            return False
        self.epoch = 1 if self.epoch == LAST else self.epoch + 1
        return True

    def reset(self) -> bool:
        """Reset a session that the broker no longer knows. Returns whether unacknowledged records were lost."""
        has_lost = self.has_unacknowledged
        self.epoch, self.request_pending, self._known_partitions, self._records = NEW, False, frozenset(), {}
        return has_lost

    def _mark_pending(self, request: ShareFetch | ShareAcknowledge) -> ShareFetch | ShareAcknowledge:
        self.request_pending = True
        return request

    def _take_acknowledgements(self) -> dict[TopicIdPartition, tuple[Acknowledgement, ...]]:
        acknowledgements = {
            partition: records.take_acknowledgements()
            for partition, records in self._records.items()
            if records.has_acknowledgements
        }
        self._records = {partition: records for partition, records in self._records.items() if records}
        return acknowledgements
