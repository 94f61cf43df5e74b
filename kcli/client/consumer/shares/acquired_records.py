"""The records of a partition that a member has acquired, and their acknowledgements.

Pure. A record without an acknowledgement is never accepted: it is released when the session ends.
"""

from typing import NamedTuple
from uuid import UUID

GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)  # acknowledgement types; GAP: there is no record at this offset
TopicIdPartition = tuple[UUID, int]


class Acknowledgement(NamedTuple):
    """The acknowledgement type of the records from `first` to `last`."""

    first: int
    last: int
    kind: int


class AcquiredRecords:
    def __init__(self) -> None:
        self._acquired: list[tuple[int, int]] = []  # in the order in which they were acquired
        self._acknowledgements: list[Acknowledgement] = []

    def __bool__(self) -> bool:
        """Whether any record has no acknowledgement yet."""
        return bool(self._acquired)

    @property
    def has_acknowledgements(self) -> bool:
        """Whether there are acknowledgements to send."""
        return bool(self._acknowledgements)

    @property
    def has_renewals(self) -> bool:
        """Whether any unsent acknowledgement renews an acquisition lock."""
        return any(acknowledgement.kind == RENEW for acknowledgement in self._acknowledgements)

    def acquire(self, first: int, last: int) -> None:
        self._acquired.append((first, last))

    def acknowledge(self, first: int, last: int, kind: int) -> None:
        """Acknowledge the records in this range that are still acquired. With RENEW, they stay acquired."""
        remaining = list[tuple[int, int]]()
        for range_start, range_end in self._acquired:
            first_covered, last_covered = max(range_start, first), min(range_end, last)
            if first_covered > last_covered:
                remaining.append((range_start, range_end))
                continue
            if range_start < first_covered:
                remaining.append((range_start, first_covered - 1))
            if last_covered < range_end:
                remaining.append((last_covered + 1, range_end))
            if kind == RENEW:
                remaining.append((first_covered, last_covered))
            self._add(Acknowledgement(first_covered, last_covered, kind))
        self._acquired = remaining

    def _add(self, acknowledgement: Acknowledgement) -> None:
        previous = self._acknowledgements[-1] if self._acknowledgements else None
        if previous and previous.kind == acknowledgement.kind and previous.last + 1 == acknowledgement.first:
            self._acknowledgements[-1] = Acknowledgement(previous.first, acknowledgement.last, acknowledgement.kind)
        else:
            self._acknowledgements.append(acknowledgement)

    def take_acknowledgements(self) -> tuple[Acknowledgement, ...]:
        """Remove and return the unsent acknowledgements, sorted by offset."""
        acknowledgements, self._acknowledgements = tuple(sorted(self._acknowledgements)), []
        return acknowledgements

    def renewal(self) -> tuple[Acknowledgement, ...]:
        """Return RENEW acknowledgements that extend the acquisition locks of all records still acquired."""
        return tuple(Acknowledgement(first, last, RENEW) for first, last in sorted(self._acquired))
