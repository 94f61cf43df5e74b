"""Admin calls about transactions.

Coordinators know transactional ids; partition leaders know the open transactions. Source: KIP-664, KIP-939.
"""

from collections.abc import Collection, Mapping
from typing import Any

from kcli.client.admin.response_values import error_of
from kcli.client.admin.routing import TRANSACTION, Routing, partitions_by_topic
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.transactions import ActiveProducer, Transaction, TransactionListing
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

ANY = -1
# The first versions of ListTransactions that have these filters.
DURATION_SINCE = 1
PATTERN_SINCE = 2


def list_transactions(
    kafka: Routing,
    missing: dict[FailedItem, BrokerError] | None = None,
    *,
    longer_than_ms: int = ANY,
    pattern: str | None = None,
    producers: Collection[int] = (),
) -> tuple[TransactionListing, ...]:
    from kcli_protocol.messages.list_transactions import ListTransactionsRequest, ListTransactionsResponse

    request = ListTransactionsRequest((), [*producers], longer_than_ms, pattern)
    needed = PATTERN_SINCE if pattern is not None else DURATION_SINCE if longer_than_ms >= 0 else 0

    def send(broker: int) -> list[TransactionListing] | BrokerError:
        if 0 <= kafka.version_at(broker, "ListTransactions") < needed:
            return BrokerError(ErrorCode.UNSUPPORTED_VERSION, f"Broker {broker} does not support this filter")
        response: ListTransactionsResponse = kafka.request_from(broker, request)
        return error_of(response) or [
            TransactionListing(entry.transactional_id, broker, entry.producer_id, entry.transaction_state)
            for entry in response.transaction_states
        ]

    listed = [entry for entries in kafka.at_all_brokers(send, TRANSACTION, missing).values() for entry in entries]
    kafka.remember_coordinators(TRANSACTION, {entry.id: entry.coordinator for entry in listed})
    return tuple(sorted(listed))


def describe_transactions(kafka: Routing, ids: Collection[str]) -> Mapping[str, Transaction | BrokerError]:
    from kcli_protocol.messages.describe_transactions import DescribeTransactionsRequest, DescribeTransactionsResponse

    def send(broker: int, transactional_ids: list[str]) -> dict[str, Transaction | BrokerError]:
        response: DescribeTransactionsResponse = kafka.request_from(
            broker, DescribeTransactionsRequest(transactional_ids)
        )
        return {
            entry.transactional_id: error_of(entry) or _transaction(entry, broker)
            for entry in response.transaction_states
        }

    unknown = BrokerError(ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
    return kafka.query_coordinators(ids, send, lambda transactional_id: unknown, kind=TRANSACTION)


def describe_producers(
    kafka: Routing, partitions: Collection[TopicPartition], broker: int | None = None
) -> Mapping[TopicPartition, tuple[ActiveProducer, ...] | BrokerError]:
    from kcli_protocol.messages.describe_producers import (
        DescribeProducersRequest,
        DescribeProducersResponse,
        TopicRequest,
    )

    def send(
        node: int, partitions_to_describe: list[TopicPartition]
    ) -> dict[TopicPartition, tuple[ActiveProducer, ...] | BrokerError]:
        request = DescribeProducersRequest(
            [TopicRequest(name, indexes) for name, indexes in partitions_by_topic(partitions_to_describe).items()]
        )
        response: DescribeProducersResponse = kafka.request_from(node, request)
        return {
            TopicPartition(topic.name, result.partition_index): error_of(result)
            or tuple(sorted(map(_producer, result.active_producers)))
            for topic in response.topics
            for result in topic.partitions
        }

    return send(broker, list(partitions)) if broker is not None else kafka.at_leaders(partitions, send)


def abort_transaction(
    kafka: Routing, partition: TopicPartition, producer_id: int, producer_epoch: int, coordinator_epoch: int
) -> None:
    from kcli_protocol.messages.write_txn_markers import (
        WritableTxnMarker,
        WritableTxnMarkerTopic,
        WriteTxnMarkersRequest,
        WriteTxnMarkersResponse,
    )

    topic = WritableTxnMarkerTopic(partition.topic, [partition.partition])
    marker = WritableTxnMarker(producer_id, producer_epoch, False, [topic], coordinator_epoch)

    def send(broker: int, partitions: list[TopicPartition]) -> dict[TopicPartition, BrokerError | None]:
        response: WriteTxnMarkersResponse = kafka.change_at(broker, WriteTxnMarkersRequest([marker]))
        (result,) = (
            result
            for marker_result in response.markers
            for topic in marker_result.topics
            for result in topic.partitions
        )
        return {partition: error_of(result)}

    if error := kafka.at_leaders([partition], send)[partition]:
        raise error


def fence_producers(kafka: Routing, transactional_id: str) -> None:
    from kcli_protocol.messages.init_producer_id import InitProducerIdRequest

    request = InitProducerIdRequest(transactional_id, kafka.request_ms)

    def send(broker: int, keys: list[str]) -> dict[str, BrokerError | None]:
        return {transactional_id: error_of(kafka.change_at(broker, request))}

    if error := kafka.change_at_coordinators([transactional_id], send, kind=TRANSACTION)[transactional_id]:
        raise error


def _transaction(transaction: Any, broker: int) -> Transaction:
    partitions = tuple(
        sorted(TopicPartition(topic.topic, index) for topic in transaction.topics for index in topic.partitions)
    )
    start = transaction.transaction_start_time_ms
    return Transaction(
        id=transaction.transactional_id,
        coordinator=broker,
        producer_id=transaction.producer_id,
        producer_epoch=transaction.producer_epoch,
        state=transaction.transaction_state,
        timeout_ms=transaction.transaction_timeout_ms,
        start_ms=start if start >= 0 else None,
        partitions=partitions,
    )


def _producer(producer: Any) -> ActiveProducer:
    return ActiveProducer(
        producer_id=producer.producer_id,
        epoch=producer.producer_epoch,
        coordinator_epoch=producer.coordinator_epoch,
        last_sequence=producer.last_sequence,
        last_timestamp_ms=producer.last_timestamp,
        start=producer.current_txn_start_offset if producer.current_txn_start_offset >= 0 else None,
    )
