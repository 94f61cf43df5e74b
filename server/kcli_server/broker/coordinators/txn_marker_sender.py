"""Sends the markers of committed and aborted transactions to the partition leaders, then completes the transactions.

Markers for the same broker are sent in one request. If a leader changes, is missing or does not respond, the markers
are sent again for as long as this broker coordinates the transaction. After that, the next coordinator sends all
markers again. This is harmless, because a second marker changes nothing.
Source: KIP-98.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterable
from dataclasses import dataclass, field

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.write_txn_markers import (
    WritableTxnMarker,
    WritableTxnMarkerTopic,
    WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
)
from kcli_server.broker.coordinators.broker_send_queues import BrokerSendQueues
from kcli_server.broker.coordinators.coordinator_shard import CoordinatorShard, ShardState
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.metadata.image import Image
from kcli_server.net.node_client import Unreachable
from kcli_server.txn.end_transaction import complete_transaction
from kcli_server.txn.transaction_coordinator_shard import TransactionCoordinatorShard
from kcli_server.txn.transaction_log_records import partitions_by_topic
from kcli_server.txn.transaction_metadata import TopicPartition
from kcli_server.txn.transaction_state_manager import SendMarkers

logger = logging.getLogger(__name__)

RETRY_MS = 100
ATTEMPT_MS = 10_000  # timeout of one WriteTxnMarkers request
# The log has seen a later epoch of the producer or of the coordinator. The owner of that epoch ends the transaction.
SUPERSEDED = (ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.TRANSACTION_COORDINATOR_FENCED)
# The partition cannot contain records of the transaction.
NO_DATA = (ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT, ErrorCode.UNSUPPORTED_VERSION)
RETRIABLE = frozenset(
    {
        ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
        ErrorCode.NOT_ENOUGH_REPLICAS,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.KAFKA_STORAGE_ERROR,
    }
)


@dataclass(eq=False, slots=True)
class EndingTransaction:
    """A transaction in the state PrepareCommit or PrepareAbort, whose markers are being written.

    remaining  the partitions that have no marker yet
    finished   done when the transaction is complete, or when this broker no longer completes it
    """

    shard: CoordinatorShard[TransactionCoordinatorShard]
    effect: SendMarkers
    finished: asyncio.Future[None]
    remaining: set[TopicPartition] = field(init=False)
    completing: bool = False
    dropped: bool = False

    def __post_init__(self) -> None:
        self.remaining = set(self.effect.txn.partitions)

    def __str__(self) -> str:
        return f"the end of transaction {self.effect.transactional_id}"

    @property
    def is_active(self) -> bool:
        return not self.dropped and self.shard.state is ShardState.ACTIVE


Item = tuple[EndingTransaction, Collection[TopicPartition]]


class TxnMarkerSender:
    def __init__(
        self,
        node_id: NodeId,
        image: Callable[[], Image],
        peers: BrokerConnections,
        write: Callable[[WriteTxnMarkersRequest], Awaitable[WriteTxnMarkersResponse]],
    ) -> None:
        """Create the sender of transaction markers. `write` handles the partitions that this broker leads."""
        self._node_id = node_id
        self._image = image
        self._peers = peers
        self._write = write
        self._send_queues: BrokerSendQueues[Item] = BrokerSendQueues(self._deliver)
        self._ending: dict[str, EndingTransaction] = {}  # by transactional id, the latest of each
        self._completing: set[asyncio.Task[None]] = set()
        self._retries: set[asyncio.TimerHandle] = set()

    def send(self, shard: CoordinatorShard[TransactionCoordinatorShard], effect: SendMarkers) -> None:
        ending = EndingTransaction(shard, effect, asyncio.get_running_loop().create_future())
        self._ending[effect.transactional_id] = ending
        self._route(ending, ending.remaining)

    async def wait_until_complete(self, transactional_id: str, patience_ms: int) -> bool:
        """Wait for the id's transaction to finish ending. Returns False on timeout, or if no transaction is ending."""
        ending = self._ending.get(transactional_id)
        if ending is None:
            return False
        done, _ = await asyncio.wait([ending.finished], timeout=patience_ms / 1000)
        return bool(done)

    def close(self) -> None:
        self._send_queues.close()
        for handle in self._retries:
            handle.cancel()
        for task in self._completing:
            task.cancel()

    def _route(self, ending: EndingTransaction, partitions: Iterable[TopicPartition]) -> None:
        """Queue each partition's marker for its leader. Deleted partitions need no marker."""
        if not self._is_active(ending):
            return
        by_leader: dict[NodeId, list[TopicPartition]] = {}
        for partition in sorted(partitions):  # sorted, so that the order is the same in every run
            topic = self._image().topics.get(partition.topic)
            registration = None if topic is None else topic.partitions.get(partition.partition)
            if registration is None:
                ending.remaining.discard(partition)
            else:
                by_leader.setdefault(registration.leader, []).append(partition)
        self._retry_later(ending, by_leader.pop(NO_LEADER, ()))
        for leader, led in by_leader.items():
            self._send_queues.put(leader, (ending, led))
        self._complete_if_all_written(ending)

    def _retry_later(self, ending: EndingTransaction, partitions: Collection[TopicPartition]) -> None:
        if not partitions or not self._is_active(ending):
            return

        def retry() -> None:
            self._retries.discard(handle)
            self._route(ending, partitions)

        handle = asyncio.get_running_loop().call_later(RETRY_MS / 1000, retry)
        self._retries.add(handle)

    async def _deliver(self, node: NodeId, items: Collection[Item]) -> None:
        items = [item for item in items if self._is_active(item[0])]
        if not items:
            return
        request = WriteTxnMarkersRequest([_marker(ending, partitions) for ending, partitions in items])
        try:
            if node == self._node_id:
                response = await self._write(request)
            else:
                response = await self._peers.request(node, ApiKey.WRITE_TXN_MARKERS, request, ATTEMPT_MS)
        except (Unreachable, Rejected) as e:
            logger.info("broker %d has not written markers of %d transactions: %s", node, len(items), e)
            for ending, partitions in items:
                self._retry_later(ending, partitions)
            return
        codes = {
            (marker.producer_id, TopicPartition(topic.name, partition.partition_index)): partition.error_code
            for marker in response.markers
            for topic in marker.topics
            for partition in topic.partitions
        }
        for ending, partitions in items:
            producer_id = ending.effect.txn.producer_id
            self._handle_results(
                ending, {partition: codes.get((producer_id, partition), -1) for partition in partitions}
            )

    def _handle_results(self, ending: EndingTransaction, codes: dict[TopicPartition, int]) -> None:
        to_retry = []
        for partition, code in codes.items():
            if code == ErrorCode.NONE or code in NO_DATA:
                ending.remaining.discard(partition)
            elif code in SUPERSEDED:
                logger.warning("abandoning %s: %s returned %s", ending, partition, ErrorCode(code).name)
                ending.dropped = True
            else:
                to_retry.append(partition)
                if code not in RETRIABLE:
                    logger.error("the marker for %s of %s failed with error %d", partition, ending, code)
        self._retry_later(ending, to_retry)
        self._complete_if_all_written(ending)

    def _complete_if_all_written(self, ending: EndingTransaction) -> None:
        """Complete the transaction if all its markers are written."""
        if not ending.remaining and not ending.completing and self._is_active(ending):
            ending.completing = True
            task = asyncio.get_running_loop().create_task(self._complete(ending))
            self._completing.add(task)
            task.add_done_callback(self._completing.discard)

    async def _complete(self, ended: EndingTransaction) -> None:
        id_ = ended.effect.transactional_id
        txn = ended.effect.txn
        while ended.shard.state is ShardState.ACTIVE:
            try:
                ended.shard.apply(lambda core, now: complete_transaction(core, now, id_, txn))
                self._finish(ended)  # clients that wait need not wait for the replicas
                await ended.shard.wait_until_committed()
            except Rejected as e:
                logger.info("%s is not complete yet: %s", ended, e)
                await asyncio.sleep(RETRY_MS / 1000)
            else:
                return
        self._finish(ended)

    def _is_active(self, ending: EndingTransaction) -> bool:
        """Return whether this broker must still end the transaction. If not, wake the requests that wait for it."""
        if not ending.is_active:
            self._finish(ending)
        return ending.is_active

    def _finish(self, ending: EndingTransaction) -> None:
        if not ending.finished.done():
            ending.finished.set_result(None)
        id_ = ending.effect.transactional_id
        if self._ending.get(id_) is ending:
            del self._ending[id_]


def _marker(ending: EndingTransaction, partitions: Collection[TopicPartition]) -> WritableTxnMarker:
    txn = ending.effect.txn
    return WritableTxnMarker(
        producer_id=txn.producer_id,
        producer_epoch=txn.producer_epoch,
        transaction_result=txn.is_commit,
        topics=[WritableTxnMarkerTopic(topic, indexes) for topic, indexes in partitions_by_topic(partitions).items()],
        coordinator_epoch=ending.shard.epoch,
        transaction_version=txn.version,
    )
