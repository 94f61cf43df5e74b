"""Pending transaction verifications: a partition leader checks with the coordinator that a transaction may begin here.

A verification is kept until the transaction's first batch or its marker is in the log. After a positive response, a
batch may be written only while its verification is still current. So a batch that arrives after the end of its
transaction does not open a new transaction. A producer may verify its next transaction before the marker of the
previous transaction arrives.
Source: KIP-890.
"""

from collections.abc import Sequence
from typing import Protocol

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records.batch import TRANSACTIONAL, Header

MAX_PENDING = 10_000  # per partition; the oldest is dropped, and its producer retries


class Numbered(Protocol):
    @property
    def base_sequence(self) -> int: ...


class PendingVerification:
    """The leader's pending check with the transaction coordinator that a producer's transaction has this partition.

    lowest_sequence  the lowest sequence number among the batches that wait for the check, to keep them in order
    starts_at_zero   with transactions v2, each transaction has a new epoch, and its sequences start at 0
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
        """Drop the producer's pending verification, because its transaction of this epoch is now open."""
        verification = self.by_producer.get(producer_id)
        if verification is not None and verification.epoch <= epoch:
            del self.by_producer[producer_id]

    def transaction_ended(self, producer_id: int, epoch: int) -> None:
        """Drop the producer's pending verification, because a marker of this epoch was written.

        With transactions v2, the marker has the epoch of the next transaction.
        """
        verification = self.by_producer.get(producer_id)
        if verification is not None and verification.epoch <= epoch - verification.starts_at_zero:
            del self.by_producer[producer_id]

    def clear(self) -> None:
        self.by_producer.clear()

    def check(self, head: Header, batches: Sequence[Numbered]) -> None:
        """Reject a batch that would overtake a batch awaiting verification.

        `batches` are the producer's latest batches.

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
