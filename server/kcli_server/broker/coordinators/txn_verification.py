"""Checks with the transaction coordinator that a partition belongs to a transaction, before its first batch is written.

A delayed batch that arrives after the end of its transaction would open a hanging transaction. So the leader checks
with the coordinator first. For clients with transactions v2, it adds the partition to the transaction instead. If the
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
    """The KIP-890 transaction features that a client supports, according to the version of its request."""

    NOTHING = "nothing"
    ABORTABLE = "that a transaction may have to be aborted"  # TRANSACTION_ABORTABLE
    ADDS = "that a write adds its partition"  # transactions v2


class VerificationRequest(NamedTuple):
    transactional_id: str
    producer: Producer
    partitions: Collection[TopicPartition]
    support: TxnSupport
    result: asyncio.Future[Mapping[TopicPartition, ErrorCode]]

    def tell(self, codes: Mapping[TopicPartition, ErrorCode]) -> None:
        if not self.result.done():
            self.result.set_result(codes)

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
        """Create the verifier.

        While a producer's previous transaction is still ending, verification is retried every `backoff_ms` for up to
        `patience_ms`.
        """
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
        """Start verifying a transactional batch. Returns None if its transaction is already open in the partition.

        Raises Rejected(INVALID_PRODUCER_EPOCH).
        """
        producers = partition.log.producers
        if producers.has_open(*producer):
            return None
        return producers.verifications.add(*producer, sequence, starts_at_zero=support is TxnSupport.ADDS)

    async def verify(
        self, transactional_id: str, producer: Producer, partitions: Collection[TopicPartition], support: TxnSupport
    ) -> Mapping[TopicPartition, ErrorCode]:
        """Have the coordinator verify the partitions, or add them (transactions v2).

        Returns the rejected ones' errors.
        """
        waited_ms = 0
        while True:
            codes = await self._query_coordinator(transactional_id, producer, partitions, support)
            ending = ErrorCode.CONCURRENT_TRANSACTIONS in codes.values()
            if not ending or support is not TxnSupport.ADDS or waited_ms >= self._patience_ms:
                break
            await asyncio.sleep(self._backoff_ms / 1000)
            waited_ms += self._backoff_ms
        return {partition: _client_error(code, support) for partition, code in codes.items() if code != ErrorCode.NONE}

    async def _query_coordinator(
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
        future: asyncio.Future[Mapping[TopicPartition, ErrorCode]] = asyncio.get_running_loop().create_future()
        verification = VerificationRequest(transactional_id, producer, partitions, support, future)
        self._send_queues.put(registration.leader, verification)
        return await future

    async def _deliver(self, node: NodeId, verifications: Collection[VerificationRequest]) -> None:
        taken: dict[str, VerificationRequest] = {}
        for verification in verifications:
            if verification.transactional_id in taken:  # one per request, so a retry has to wait
                self._send_queues.put(node, verification)
            else:
                taken[verification.transactional_id] = verification
        request = AddPartitionsToTxnRequest(
            transactions=[_transaction_entry(verification) for verification in taken.values()]
        )
        try:
            response: AddPartitionsToTxnResponse = await self._peers.request(
                node, ApiKey.ADD_PARTITIONS_TO_TXN, request, ATTEMPT_MS
            )
        except Unreachable, Rejected:
            for verification in taken.values():
                verification.fail(ErrorCode.NETWORK_EXCEPTION)
            return
        for result in response.results_by_transaction:
            taken.pop(result.transactional_id).tell(
                {
                    TopicPartition(topic.name, partition.partition_index): ErrorCode(partition.partition_error_code)
                    for topic in result.topic_results
                    for partition in topic.results_by_partition
                }
            )
        for verification in taken.values():
            verification.fail(ErrorCode(response.error_code or ErrorCode.UNKNOWN_SERVER_ERROR))


def _transaction_entry(verification: VerificationRequest) -> AddPartitionsToTxnTransaction:
    return AddPartitionsToTxnTransaction(
        verification.transactional_id,
        verification.producer.id,
        verification.producer.epoch,
        verification.support is not TxnSupport.ADDS,
        [
            AddPartitionsToTxnTopic(topic, indexes)
            for topic, indexes in partitions_by_topic(verification.partitions).items()
        ],
    )


def _client_error(code: ErrorCode, support: TxnSupport) -> ErrorCode:
    """Translate a transaction coordinator's error code to the code that the producer expects."""
    if code == ErrorCode.PRODUCER_FENCED:
        return ErrorCode.INVALID_PRODUCER_EPOCH
    if code == ErrorCode.TRANSACTION_ABORTABLE and support is TxnSupport.NOTHING:
        return ErrorCode.INVALID_TXN_STATE
    return code
