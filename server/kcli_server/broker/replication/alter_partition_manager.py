"""AlterPartitionManager: sends the ISR changes that this node's leaders propose to the active controller.

Changes proposed while a request is in flight go with the next request. A request without a response may have been
applied, so it is retried unchanged until a response or the metadata shows the result. If the controller definitely
rejected a change, the leader may propose another. If it was rejected because the leader lacks metadata, the change is
retried: that metadata is on its way, or will never be committed, since a controller decides on records that it may
still lose. Rejected changes are retried after a backoff, and delay no other changes: while thousands of partitions
move, some are always rejected.

Source: KIP-497.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterator, Mapping
from itertools import islice
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, NodeId, TopicIdPartition
from kcli_protocol.messages.alter_partition import (
    AlterPartitionRequest,
    AlterPartitionResponse,
    BrokerState,
    RequestPartitionData,
    RequestTopicData,
    ResponsePartitionData,
)
from kcli_server.broker.partitions.partition import Partition
from kcli_server.net.node_client import Unreachable
from kcli_server.replication.partition_leader import PartitionLeader, ProposeIsr

logger = logging.getLogger(__name__)

RETRY_MS = 50
RETRY_MAX_MS = 1_000
PARTITIONS_PER_REQUEST = 250  # so that the controller is not blocked for long
REJECTED = (ErrorCode.INELIGIBLE_REPLICA, ErrorCode.OPERATION_NOT_ATTEMPTED)
Send = Callable[[AlterPartitionRequest], Awaitable[AlterPartitionResponse]]
Proposal = tuple[Partition, PartitionLeader, ProposeIsr]


class AlterPartitionManager:
    def __init__(self, node: NodeId, broker_epoch: Callable[[], BrokerEpoch], send: Send) -> None:
        """Set up the sending of this broker's ISR changes in AlterPartition requests.

        `send` sends a request to the active controller, or raises Rejected or Unreachable.
        """
        self._node_id = node
        self._broker_epoch = broker_epoch
        self._send_request = send
        self._proposals: dict[TopicIdPartition, Proposal] = {}
        self._delayed: set[TopicIdPartition] = set()  # rejected a moment ago
        self._rejections = 0  # consecutive responses with rejected changes
        self.shrinks = self.expands = self.rejected = 0  # since the start
        self._task: asyncio.Task[None] | None = None

    def propose(self, partition: Partition, proposal: ProposeIsr) -> None:
        assert partition.leader is not None
        self._proposals[partition.topic_id, partition.index] = (partition, partition.leader, proposal)
        self._start()

    def _start(self) -> None:
        if self._proposals and self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._run())

    def close(self) -> None:
        self._proposals.clear()
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        """Send ISR proposals until only delayed proposals are left."""
        failures = 0
        try:
            while True:
                await asyncio.sleep(0)  # one event makes many partitions propose, one after the other
                sent = dict(islice(self._due_proposals(), PARTITIONS_PER_REQUEST))
                if not sent:
                    return
                failures = 0 if await self._send(sent) else min(failures + 1, 16)
                if failures:
                    await asyncio.sleep(_delay_s(failures))
        finally:
            self._task = None

    def _due_proposals(self) -> Iterator[tuple[TopicIdPartition, Proposal]]:
        """Yield the ISR proposals to send now, oldest first. Proposals superseded by the metadata are discarded."""
        for tp, proposal in list(self._proposals.items()):
            if not _is_pending(*proposal):
                del self._proposals[tp]
            elif tp not in self._delayed:
                yield tp, proposal

    async def _send(self, sent: Mapping[TopicIdPartition, Proposal]) -> bool:
        """Send one AlterPartition request, and handle its response. Returns whether a response arrived."""
        topics: dict[UUID, list[RequestPartitionData]] = {}
        for (topic_id, index), (_, leader, proposal) in sent.items():
            leader.proposal_sent()
            topics.setdefault(topic_id, []).append(self._partition_data(index, leader, proposal))
        topic_data = [RequestTopicData(topic_id, topic_data) for topic_id, topic_data in topics.items()]
        try:
            response = await self._send_request(AlterPartitionRequest(self._node_id, self._broker_epoch(), topic_data))
            if response.error_code:
                raise Rejected(ErrorCode(response.error_code))
        except (Rejected, Unreachable) as e:
            logger.debug("the controller did not answer an AlterPartition request: %s", e)
            return False
        results = {
            (topic.topic_id, partition.partition_index): partition
            for topic in response.topics
            for partition in topic.partitions
        }
        rejected = {tp for tp, proposal in sent.items() if not self._handle_result(tp, proposal, results.get(tp))}
        self._rejections = min(self._rejections + 1, 16) if rejected else 0
        if rejected:
            self._delayed |= rejected
            asyncio.get_running_loop().call_later(_delay_s(self._rejections), self._retry, rejected)
        return True

    def _retry(self, partitions: set[TopicIdPartition]) -> None:
        self._delayed -= partitions
        self._start()

    def _partition_data(self, index: int, leader: PartitionLeader, proposal: ProposeIsr) -> RequestPartitionData:
        isr = [
            BrokerState(replica, self._broker_epoch() if replica == self._node_id else leader.broker_epoch(replica))
            for replica in sorted(proposal.isr)
        ]
        return RequestPartitionData(
            index,
            leader.epoch,
            [replica.broker_id for replica in isr],
            isr,
            partition_epoch=proposal.partition_epoch,
        )

    def _handle_result(self, tp: TopicIdPartition, sent: Proposal, result: ResponsePartitionData | None) -> bool:
        """Apply the result of a proposal; return False if it was rejected."""
        if self._proposals.get(tp) is not sent:
            return True
        code = ErrorCode.UNKNOWN_SERVER_ERROR if result is None else ErrorCode(result.error_code)
        partition, _, proposal = sent
        if code == ErrorCode.NONE:
            assert result is not None
            del self._proposals[tp]
            if result.partition_epoch > proposal.partition_epoch:
                self.shrinks += len(result.isr) < len(sent[1].isr)
                self.expands += len(result.isr) > len(sent[1].isr)
                partition.isr_committed(frozenset(map(NodeId, result.isr)), result.partition_epoch)
            elif _is_pending(*sent):
                partition.proposal_rejected()  # nothing was changed
            return True
        if code == ErrorCode.NEW_LEADER_ELECTED:  # the change was committed, and its metadata names the new leader
            del self._proposals[tp]
            return True
        self.rejected += 1
        logger.info("the controller rejected the ISR %s of %s: %s", sorted(proposal.isr), partition, code.name)
        if code in REJECTED:
            del self._proposals[tp]
            if _is_pending(*sent):
                partition.proposal_rejected()
        return False


def _delay_s(failures: int) -> float:
    return min(RETRY_MS << (failures - 1), RETRY_MAX_MS) / 1000


def _is_pending(partition: Partition, leader: PartitionLeader, proposal: ProposeIsr) -> bool:
    return partition.leader is leader and leader.partition_epoch == proposal.partition_epoch
