"""Checks the transactional batches of a Produce request, if necessary with the transaction coordinator.

    checks = TxnBatchChecks(broker, request, api_version)
    if checks.pending:
        await checks.verify()
    checks.check(partition, header)   # for each batch, right before it is staged

Source: KIP-890.
"""

from dataclasses import dataclass
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.records import batch
from kcli_protocol.records.batch import HEADER_SIZE, Header
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.txn_verification import TxnSupport
from kcli_server.broker.partitions.partition import Partition
from kcli_server.log.transaction_verifications import PendingVerification
from kcli_server.model.coordination import Producer
from kcli_server.txn.transaction_metadata import TopicPartition

FIRST_ID_VERSION = 13
FIRST_ABORTABLE_VERSION, FIRST_ADDING_VERSION = 11, 12
RETRIABLE = (
    ErrorCode.NETWORK_EXCEPTION,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.NOT_COORDINATOR,
)


@dataclass(slots=True)
class BatchCheck:
    """A pending verification, by the transaction coordinator, that a partition is part of a transaction.

    It is needed before the transaction's first batch is appended to the partition.
    """

    partition: Partition
    verification: PendingVerification
    rejected: Rejected | None = None


class TxnBatchChecks:
    """Verifies one Produce request. Raises Rejected(INVALID_PRODUCER_ID_MAPPING) if it mixes several producers."""

    def __init__(self, broker: Broker, request: ProduceRequest, api_version: int) -> None:
        assert request.transactional_id is not None
        self._broker, self._transactional_id = broker, request.transactional_id
        self._support = _support(api_version)
        enabled = broker.configs.value("transaction.partition.verification.enable")
        self._verifies = bool(enabled) or self._support is TxnSupport.ADDS
        self._checks: dict[Partition, BatchCheck] = {}
        self._producer: Producer | None = None
        for topic in request.topic_data:
            name = topic.topic_id if api_version >= FIRST_ID_VERSION else topic.name
            for partition in topic.partition_data:
                self._begin(name, partition)
        self.pending = bool(self._checks)

    def _begin(self, topic: str | UUID, produce_data: PartitionProduceData) -> None:
        records = produce_data.records or b""
        head = batch.header(records) if len(records) >= HEADER_SIZE else None
        if head is None or not head.is_transactional or head.producer_id < 0:
            return
        producer = Producer(head.producer_id, head.producer_epoch)
        if self._producer not in (None, producer):
            message = "Transactional records contained more than one producer ID"
            raise Rejected(ErrorCode.INVALID_PRODUCER_ID_MAPPING, message)
        self._producer = producer
        if not self._verifies:
            return
        try:
            partition = self._broker.partition(topic, produce_data.index)
            partition.require_leader()
            verification = self._broker.txn_verification.begin(partition, producer, head.base_sequence, self._support)
        except Rejected:
            return  # staging the batch fails, too
        if verification is not None:
            self._checks[partition] = BatchCheck(partition, verification)

    async def verify(self) -> None:
        """Have the coordinator verify or add the partitions that this broker does not know to be in the transaction."""
        assert self._producer is not None
        checks = {TopicPartition(partition.topic, partition.index): check for partition, check in self._checks.items()}
        rejected = await self._broker.txn_verification.verify(
            self._transactional_id, self._producer, list(checks), self._support
        )
        for tp, code in rejected.items():
            checks[tp].rejected = _client_error(code, self._support)

    def check(self, partition: Partition, head: Header) -> None:
        """Check that a transactional batch may be appended now.

        Raises Rejected: the coordinator's error; INVALID_TXN_STATE: the transaction has ended meanwhile;
        NOT_LEADER_OR_FOLLOWER: this broker does not lead the partition any more.
        """
        partition.require_leader()
        check = self._checks.get(partition)
        if check is not None and check.rejected is not None:
            raise check.rejected
        verification = None if check is None else check.verification
        producers = partition.log.producers
        if self._verifies and not producers.is_verified(head.producer_id, head.producer_epoch, verification):
            raise Rejected(ErrorCode.INVALID_TXN_STATE, "Record was not part of an ongoing transaction")


def _client_error(code: ErrorCode, support: TxnSupport) -> Rejected:
    """Convert a transaction coordinator's error to the error that the producer gets.

    A temporary error becomes NOT_ENOUGH_REPLICAS, which all producers retry without looking for another leader.
    """
    if code in RETRIABLE or (code == ErrorCode.CONCURRENT_TRANSACTIONS and support is not TxnSupport.ADDS):
        why = f"Unable to verify the partition has been added to the transaction. Underlying error: {code.name}"
        return Rejected(ErrorCode.NOT_ENOUGH_REPLICAS, why)
    if code == ErrorCode.INVALID_TXN_STATE:
        return Rejected(code, "Partition was not added to the transaction")
    return Rejected(code)


def _support(api_version: int) -> TxnSupport:
    if api_version >= FIRST_ADDING_VERSION:
        return TxnSupport.ADDS
    return TxnSupport.ABORTABLE if api_version >= FIRST_ABORTABLE_VERSION else TxnSupport.NOTHING


def copy_request(request: ProduceRequest) -> ProduceRequest:
    """Copy a Produce request's record data out of the receive buffer, which later requests will overwrite."""
    return ProduceRequest(
        request.transactional_id,
        request.acks,
        request.timeout_ms,
        [
            TopicProduceData(
                topic.name,
                topic.topic_id,
                [
                    PartitionProduceData(data.index, None if data.records is None else bytearray(data.records))
                    for data in topic.partition_data
                ],
            )
            for topic in request.topic_data
        ],
    )
