"""Verifications of transactions that a partition leader has requested from coordinators: may they begin here?

A verification is kept until the transaction's first batch or its marker is in the log. A batch may be written after a
positive answer only while its own verification is still the current one. So a batch that arrives after the end of its
transaction opens no other one. A producer may verify its next transaction before the marker of the last one is here.
Source: KIP-890.
"""

from collections.abc import Sequence
from typing import Protocol

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records.batch import TRANSACTIONAL, Header

MAX_PENDING = 10_000  # of one partition; the oldest is dropped, and its producer tries again


class Numbered(Protocol):
    @property
    def base_sequence(self) -> int: ...


class PendingVerification:
    """One verification.

    lowest_sequence  of the batches that wait for its answer; none may overtake another
    starts_at_zero   with transactions v2 each transaction has an epoch of its own, and numbers from 0
    """

    __slots__ = ("epoch", "lowest_sequence", "starts_at_zero")

    def __init__(self, epoch: int, sequence: int, starts_at_zero: bool) -> None:
        self.epoch = epoch
        self.lowest_sequence = sequence
        self.starts_at_zero = starts_at_zero

    def add_batch(self, epoch: int, sequence: int) -> None:
        if epoch > self.epoch or (epoch == self.epoch and sequence < self.lowest_sequence):
            self.epoch = epoch
            self.lowest_sequence = sequence


class TransactionVerifications:
    def __init__(self) -> None:
        self.by_producer: dict[int, PendingVerification] = {}  # oldest first

    def add(self, producer_id: int, epoch: int, sequence: int, *, starts_at_zero: bool = False) -> PendingVerification:
        """Record a verification for a producer that has no open transaction here."""
        verification = self.by_producer.get(producer_id)
        if verification is not None:
            verification.add_batch(epoch, sequence)
            return verification
        if len(self.by_producer) >= MAX_PENDING:
            del self.by_producer[next(iter(self.by_producer))]
        verification = self.by_producer[producer_id] = PendingVerification(epoch, sequence, starts_at_zero)
        return verification

    def pending(self, producer_id: int) -> PendingVerification | None:
        return self.by_producer.get(producer_id)

    def transaction_started(self, producer_id: int, epoch: int) -> None:
        """The producer's transaction of this epoch is open now."""
        verification = self.by_producer.get(producer_id)
        if verification is not None and verification.epoch <= epoch:
            del self.by_producer[producer_id]

    def transaction_ended(self, producer_id: int, epoch: int) -> None:
        """A marker of this epoch is written. With transactions v2 that is the epoch of the next transaction."""
        verification = self.by_producer.get(producer_id)
        if verification is not None and verification.epoch <= epoch - verification.starts_at_zero:
            del self.by_producer[producer_id]

    def clear(self) -> None:
        self.by_producer.clear()

    def check(self, head: Header, batches: Sequence[Numbered]) -> None:
        """Refuse a batch that would overtake one that waits; `batches` are the producer's latest ones.

        Raises Rejected(OUT_OF_ORDER_SEQUENCE_NUMBER).
        """
        verification = self.by_producer.get(head.producer_id)
        sequence = head.base_sequence
        if verification is None or not head.attributes & TRANSACTIONAL:
            return
        if any(batch.base_sequence == sequence for batch in batches):
            return  # a duplicate
        if verification.starts_at_zero and sequence != 0 and not batches:
            raise out_of_order(head, "0 (the first one of a transaction)")
        if sequence > verification.lowest_sequence:
            raise out_of_order(head, f"{verification.lowest_sequence} (earliest seen sequence)")


def out_of_order(head: Header, instead_of: str) -> Rejected:
    return Rejected(
        ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
        f"Out of order sequence number for producer {head.producer_id}: {head.base_sequence} (incoming seq. number),"
        f" {instead_of}.",
    )
