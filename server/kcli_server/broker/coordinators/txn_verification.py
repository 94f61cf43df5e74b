"""Checks with the transaction coordinator that a partition belongs to a transaction, before its first batch is written.

A delayed batch that arrives after the end of its transaction would open a transaction that nobody ends. So the leader
asks the coordinator first. For clients with transactions v2, it adds the partition to the transaction instead. If the
transaction is already open in the partition, no check is necessary.

Source: KIP-890. The error codes are translated to those that Kafka's clients expect.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping
from enum import Enum
from typing import NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, TRANSACTIONS_TOPIC, NodeId
from kcli_protocol.messages.add_partitions_to_txn import (
    AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse,
    AddPartitionsToTxnTopic,
    AddPartitionsToTxnTransaction,
)
from kcli_server.broker.coordinators.broker_send_queues import BrokerSendQueues
from kcli_server.broker.coordinators.txn_coordinator import TxnCoordinator
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.partitions.partition import Partition
from kcli_server.log.transaction_verifications import PendingVerification
from kcli_server.metadata.image import Image
from kcli_server.model.coordination import Producer
from kcli_server.net.node_client import Unreachable
from kcli_server.txn.transaction_log_records import partitions_by_topic
from kcli_server.txn.transaction_metadata import TV2, TopicPartition

ATTEMPT_MS = 5_000


class TxnSupport(Enum):
    """What the client supports, according to the version of its request."""

    NOTHING = "nothing"
    ABORTABLE = "that a transaction may have to be aborted"  # TRANSACTION_ABORTABLE
    ADDS = "that a write adds its partition"  # transactions v2


class VerificationRequest(NamedTuple):
    transactional_id: str
    producer: Producer
    partitions: Collection[TopicPartition]
    support: TxnSupport
    answer: "asyncio.Future[Mapping[TopicPartition, ErrorCode]]"

    def tell(self, codes: Mapping[TopicPartition, ErrorCode]) -> None:
        if not self.answer.done():
            self.answer.set_result(codes)

    def fail(self, code: ErrorCode) -> None:
        self.tell(dict.fromkeys(self.partitions, code))


class TxnVerification:
    def __init__(
        self,
        node_id: NodeId,
        image: Callable[[], Image],
        peers: BrokerConnections,
        coordinator: TxnCoordinator,
        backoff_ms: int,
        patience_ms: int,
    ) -> None:
        """While a producer's last transaction ends, a request is retried every `backoff_ms`, for `patience_ms`."""
        self._node_id = node_id
        self._image = image
        self._peers = peers
        self._coordinator = coordinator
        self._backoff_ms = backoff_ms
        self._patience_ms = patience_ms
        self._send_queues: BrokerSendQueues[VerificationRequest] = BrokerSendQueues(self._deliver)

    def close(self) -> None:
        self._send_queues.close()

    def begin(
        self, partition: Partition, producer: Producer, sequence: int, support: TxnSupport
    ) -> PendingVerification | None:
        """Start the verification of a batch. None if its transaction is already open, so that none is necessary.

        Raises Rejected(INVALID_PRODUCER_EPOCH).
        """
        producers = partition.log.producers
        if producers.has_open(*producer):
            return None
        return producers.verifications.add(*producer, sequence, starts_at_zero=support is TxnSupport.ADDS)

    async def ask(
        self, transactional_id: str, producer: Producer, partitions: Collection[TopicPartition], support: TxnSupport
    ) -> Mapping[TopicPartition, ErrorCode]:
        """Ask the coordinator, or let it add the partitions. Returns the errors of partitions that are refused."""
        waited_ms = 0
        while True:
            codes = await self._ask(transactional_id, producer, partitions, support)
            ending = ErrorCode.CONCURRENT_TRANSACTIONS in codes.values()
            if not ending or support is not TxnSupport.ADDS or waited_ms >= self._patience_ms:
                break
            await asyncio.sleep(self._backoff_ms / 1000)
            waited_ms += self._backoff_ms
        return {each: _client_error(code, support) for each, code in codes.items() if code != ErrorCode.NONE}

    async def _ask(
        self, transactional_id: str, producer: Producer, partitions: Collection[TopicPartition], support: TxnSupport
    ) -> Mapping[TopicPartition, ErrorCode]:
        index = self._coordinator.shards.partition_for(transactional_id)
        topic = self._image().topics.get(TRANSACTIONS_TOPIC)
        registration = None if topic is None else topic.partitions.get(index)
        if registration is None or registration.leader == NO_LEADER:
            return dict.fromkeys(partitions, ErrorCode.COORDINATOR_NOT_AVAILABLE)
        if registration.leader == self._node_id:
            adds = support is TxnSupport.ADDS
            return await self._coordinator.add_or_verify(
                transactional_id, producer, partitions, verify_only=not adds, version=TV2
            )
        answer: asyncio.Future[Mapping[TopicPartition, ErrorCode]] = asyncio.get_running_loop().create_future()
        question = VerificationRequest(transactional_id, producer, partitions, support, answer)
        self._send_queues.put(registration.leader, question)
        return await answer

    async def _deliver(self, node: NodeId, questions: Collection[VerificationRequest]) -> None:
        taken: dict[str, VerificationRequest] = {}
        for question in questions:
            if question.transactional_id in taken:  # one per request, so a retry has to wait
                self._send_queues.put(node, question)
            else:
                taken[question.transactional_id] = question
        request = AddPartitionsToTxnRequest(transactions=[_row(question) for question in taken.values()])
        try:
            response: AddPartitionsToTxnResponse = await self._peers.request(
                node, ApiKey.ADD_PARTITIONS_TO_TXN, request, ATTEMPT_MS
            )
        except (Unreachable, Rejected):
            for question in taken.values():
                question.fail(ErrorCode.NETWORK_EXCEPTION)
            return
        for result in response.results_by_transaction:
            taken.pop(result.transactional_id).tell(
                {
                    TopicPartition(topic.name, row.partition_index): ErrorCode(row.partition_error_code)
                    for topic in result.topic_results
                    for row in topic.results_by_partition
                }
            )
        for question in taken.values():
            question.fail(ErrorCode(response.error_code or ErrorCode.UNKNOWN_SERVER_ERROR))


def _row(question: VerificationRequest) -> AddPartitionsToTxnTransaction:
    return AddPartitionsToTxnTransaction(
        question.transactional_id,
        question.producer.id,
        question.producer.epoch,
        question.support is not TxnSupport.ADDS,
        [
            AddPartitionsToTxnTopic(topic, indexes)
            for topic, indexes in partitions_by_topic(question.partitions).items()
        ],
    )


def _client_error(code: ErrorCode, support: TxnSupport) -> ErrorCode:
    """The error code that a producer expects."""
    if code == ErrorCode.PRODUCER_FENCED:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    if code == ErrorCode.TRANSACTION_ABORTABLE and support is TxnSupport.NOTHING:
        return ErrorCode.INVALID_TXN_STATE
    return code
