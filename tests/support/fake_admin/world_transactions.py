"""Transactions of the in-memory cluster (world.py): their Admin methods and script lines.

txn t1 Ongoing 7 1000 orders-0,orders-1     a transactional id: state, producer id, when it began (-: not), partitions
producer orders 0 7 1 2 5000 12             a producer of a partition: id, epoch, coordinator's epoch, its last time,
                                            and where its open transaction begins (-: none)
"""

import re
from collections.abc import Collection, Mapping

from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.transactions import ActiveProducer, Transaction, TransactionListing
from kcli.errors import BrokerError

NOT_FOUND, BAD_REGEX = 105, 128
TIMEOUT_MS = 60_000


class TransactionsWorld:
    """The part of World for transactions."""

    def __init__(self) -> None:
        self.transactions: dict[str, Transaction] = {}
        self.producers: dict[TopicPartition, list[ActiveProducer]] = {}
        self.markers: list[tuple[TopicPartition, int, int, int]] = []
        self.fenced: list[str] = []

    def _called(self, method: str) -> None:
        raise NotImplementedError

    def _troubled(self, partition: TopicPartition) -> BrokerError | None:
        raise NotImplementedError

    def _missing(self, missing: dict[FailedItem, BrokerError] | None, kept_in: str) -> None:
        raise NotImplementedError

    def list_transactions(
        self,
        missing: dict[FailedItem, BrokerError] | None = None,
        *,
        longer_than_ms: int = -1,
        pattern: str | None = None,
        producers: Collection[int] = (),
    ) -> tuple[TransactionListing, ...]:
        self._called("list_transactions")
        self._missing(missing, "__transaction_state")
        try:
            fits = re.compile(pattern or ".*").fullmatch
        except re.error:
            raise BrokerError(BAD_REGEX) from None
        return tuple(
            TransactionListing(transaction.id, transaction.coordinator, transaction.producer_id, transaction.state)
            for _, transaction in sorted(self.transactions.items())
            if fits(transaction.id) and (not producers or transaction.producer_id in producers)
        )

    def describe_transactions(self, ids: Collection[str]) -> Mapping[str, Transaction | BrokerError]:
        self._called("describe_transactions")
        return {name: self.transactions.get(name, BrokerError(NOT_FOUND)) for name in ids}

    def describe_producers(
        self, partitions: Collection[TopicPartition], broker: int | None = None
    ) -> Mapping[TopicPartition, tuple[ActiveProducer, ...] | BrokerError]:
        self._called("describe_producers")
        return {
            partition: self._troubled(partition) or tuple(sorted(self.producers.get(partition, ())))
            for partition in partitions
        }

    def abort_transaction(
        self, partition: TopicPartition, producer_id: int, producer_epoch: int, coordinator_epoch: int
    ) -> None:
        self._called("abort_transaction")
        self.markers.append((partition, producer_id, producer_epoch, coordinator_epoch))
        self._end_transaction(partition, producer_id)

    def fence_producers(self, transactional_id: str) -> None:
        self._called("fence_producers")
        self.fenced.append(transactional_id)
        if transaction := self.transactions.get(transactional_id):
            self.transactions[transactional_id] = transaction._replace(state="CompleteAbort", partitions=())
            for partition in transaction.partitions:
                self._end_transaction(partition, transaction.producer_id)

    def _end_transaction(self, partition: TopicPartition, producer_id: int) -> None:
        self.producers[partition] = [
            producer._replace(start=None) if producer.producer_id == producer_id else producer
            for producer in self.producers.get(partition, ())
        ]


class TransactionsScript:
    """The part of Script for transactions: one method for each first word of a line."""

    world: TransactionsWorld

    def _txn(self, name: str, state: str, producer: str, start: str, named: str = "") -> None:
        partitions = tuple(
            TopicPartition(topic, int(index))
            for topic, _, index in (name.rpartition("-") for name in named.split(",") if name)
        )
        started = None if start == "-" else int(start)
        self.world.transactions[name] = Transaction(name, 1, int(producer), 0, state, TIMEOUT_MS, started, partitions)

    def _producer(self, topic: str, index: str, *numbers: str) -> None:
        producer, epoch, coordinator, last_ms = map(int, numbers[:4])
        start = None if numbers[4] == "-" else int(numbers[4])
        active = ActiveProducer(producer, epoch, coordinator, 3, last_ms, start)
        self.world.producers.setdefault(TopicPartition(topic, int(index)), []).append(active)
