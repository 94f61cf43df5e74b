"""AssignmentsManager: reports to the active controller in which log directories this node's replicas are.

    assignments.report(topic_id, index, directory_id)     # or KAFKA_LOST_DIR: it is in a directory that failed

The controller chooses the directory only for brokers that have one. A broker with several chooses itself, and one whose
disk was replaced creates its logs elsewhere. While the controller has wrong directories, it does not know which
replicas a failed directory affects, or it takes an existing replica for lost, which then would never lead again.

Only directories that the controller does not know are reported. Assignments made while a request is in flight go with
the next request, the latest for each replica. A request without a response is retried. A rejected assignment is not: it
is reported again when the metadata of its replica changes.

Source: KIP-858.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import BrokerEpoch, DirectoryId, NodeId, TopicIdPartition
from kcli_protocol.messages.assign_replicas_to_dirs import (
    AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse,
    RequestDirectoryData,
    RequestPartitionData,
    RequestTopicData,
)

logger = logging.getLogger(__name__)

RETRY_MS = 50
RETRY_MAX_MS = 5_000
REPLICAS_PER_REQUEST = 1_000
Send = Callable[[AssignReplicasToDirsRequest], Awaitable[AssignReplicasToDirsResponse]]


class AssignmentsManager:
    def __init__(self, node: NodeId, broker_epoch: Callable[[], BrokerEpoch], send: Send) -> None:
        """Create the manager that reports each replica's log directory to the controller.

        `send` sends a request to the active controller, or raises Rejected.
        """
        self._node_id = node
        self._broker_epoch = broker_epoch
        self._send_request = send
        self._pending: dict[TopicIdPartition, DirectoryId] = {}
        self._task: asyncio.Task[None] | None = None

    @property
    def has_pending(self) -> bool:
        """Return whether the log directory of any replica still has to be reported to the controller."""
        return bool(self._pending)

    def report(self, topic_id: UUID, index: int, directory: DirectoryId) -> None:
        self._pending[topic_id, index] = directory
        if self._task is None:
            self._task = asyncio.get_running_loop().create_task(self._run())

    def forget(self, topic_id: UUID, index: int) -> None:
        """Drop the pending assignment of a replica that was removed, or whose directory the controller knows."""
        self._pending.pop((topic_id, index), None)

    def close(self) -> None:
        self._pending.clear()
        if self._task is not None:
            self._task.cancel()

    async def _run(self) -> None:
        failures = 0
        try:
            while self._pending:
                await asyncio.sleep(0)  # one event reports many replicas, one after the other
                failures = 0 if await self._send() else min(failures + 1, 16)
                if failures:
                    await asyncio.sleep(min(RETRY_MS << (failures - 1), RETRY_MAX_MS) / 1000)
        finally:
            self._task = None

    async def _send(self) -> bool:
        """Send one AssignReplicasToDirs request, and return whether it got a response."""
        sent = dict(list(self._pending.items())[:REPLICAS_PER_REQUEST])
        if not sent:
            return True
        try:
            response = await self._send_request(
                AssignReplicasToDirsRequest(self._node_id, self._broker_epoch(), _group_by_directory(sent))
            )
        except Rejected as e:
            logger.info("the directories of %d replicas are not reported yet: %s", len(sent), e)
            return False
        for tp, directory in sent.items():
            if self._pending.get(tp) == directory:
                del self._pending[tp]
        for directory_result in response.directories:
            for topic in directory_result.topics:
                for partition in topic.partitions:
                    if partition.error_code:
                        code_name = ErrorCode(partition.error_code).name
                        logger.info(
                            "the controller rejected the directory of replica %s-%d: %s",
                            topic.topic_id,
                            partition.partition_index,
                            code_name,
                        )
        return True


def _group_by_directory(assignments: dict[TopicIdPartition, DirectoryId]) -> list[RequestDirectoryData]:
    by_directory: dict[DirectoryId, dict[UUID, list[RequestPartitionData]]] = {}
    for (topic_id, index), directory in assignments.items():
        by_directory.setdefault(directory, {}).setdefault(topic_id, []).append(RequestPartitionData(index))
    return [
        RequestDirectoryData(
            directory, [RequestTopicData(topic_id, partitions) for topic_id, partitions in topics.items()]
        )
        for directory, topics in by_directory.items()
    ]
