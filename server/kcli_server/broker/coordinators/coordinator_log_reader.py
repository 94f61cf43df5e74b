"""Reads a partition of a coordinator's topic that another broker may lead.

The records come from this node's replica, or from the leader.

It reads all records that may be committed. This node's replica is used only while it is in sync, and so has all of
these records.
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.records import batch
from kcli_protocol.special_timestamps import LATEST
from kcli_server.broker.membership.broker_connections import BrokerConnections
from kcli_server.broker.partitions.partition import Partition
from kcli_server.metadata.image import Image, Topic
from kcli_server.ports import Clock

# Is called with a buffer, a batch's position in it, and its header.
TakeBatch = Callable[[Buffer, int, batch.Header], None]

SLICE_MS = 20  # the longest time between two turns of the event loop
CONSUMER = -1
ATTEMPT_MS = 5_000  # timeout of a request


async def read_replica(partition: Partition, offset: int, load_bytes: int, clock: Clock, take: TakeBatch) -> None:
    """Pass each batch of this node's replica, from `offset` to the log end, to `take`, yielding to the event loop.

    Raises Rejected: the log cannot be read, or holds an invalid batch.
    """
    offset = max(offset, partition.log_start_offset)
    end = partition.leo
    turn_ends = clock.now_ms() + SLICE_MS
    while offset < end:
        log_slice = partition.read(offset, load_bytes, end, minimum_one=True)
        if not log_slice.data:
            break  # compaction has left a gap at the end
        for position, header in batch.headers(log_slice.data):
            take(log_slice.data, position, header)
            if clock.now_ms() >= turn_ends:
                await asyncio.sleep(0)
                turn_ends = clock.now_ms() + SLICE_MS
        offset = log_slice.next_offset


class CoordinatorLogReader:
    def __init__(
        self,
        node_id: NodeId,
        topic: str,
        find: Callable[[str, int], Partition],
        image: Callable[[], Image],
        connections: BrokerConnections,
        clock: Clock,
        load_bytes: int,
    ) -> None:
        """Create a reader for the partitions of a coordinator's internal `topic`, whichever broker leads them.

        `find` returns this node's replica of a partition, or raises Rejected.

        `connections` must be dedicated to this reader, as it transfers a lot of data.
        """
        self._node_id = node_id
        self._topic = topic
        self._find = find
        self._image = image
        self._connections = connections
        self._clock = clock
        self._load_bytes = load_bytes

    async def read(self, index: int, offset: int, take: TakeBatch) -> None:
        """Pass each batch from `offset` to the current end of partition `index` to `take`.

        `take` may get a batch twice, even after a failure.

        Raises Rejected, Unreachable: the partition cannot be read now, or not completely.
        """
        replica = self._replica_in_sync(index)
        if replica is not None:
            await read_replica(replica, offset, self._load_bytes, self._clock, take)
            return
        topic = self._image().topics.get(self._topic)
        registration = None if topic is None else topic.partitions.get(index)
        if topic is None or registration is None or registration.leader == NO_LEADER:
            raise Rejected(ErrorCode.LEADER_NOT_AVAILABLE)
        if registration.leader == self._node_id:
            raise Rejected(ErrorCode.NOT_LEADER_OR_FOLLOWER)  # this node will lead in a moment, or its log has failed
        reader = LeaderReader(self._connections, registration.leader, topic, index)
        await reader.read(offset, await reader.offset(LATEST), self._load_bytes, take)

    def _replica_in_sync(self, index: int) -> Partition | None:
        try:
            partition = self._find(self._topic, index)
        except Rejected:
            return None
        return partition if partition.in_sync and not partition.log.failed else None


class LeaderReader(NamedTuple):
    """Reads the committed records of a partition from its leader. Methods raise Rejected, Unreachable."""

    connections: BrokerConnections
    leader: NodeId
    topic: Topic
    partition: int

    async def offset(self, timestamp: int) -> int:
        """Return the EARLIEST or the LATEST offset.

        LATEST is the high watermark, once a new leader has established it (KIP-207).
        """
        requested = ListOffsetsTopic(self.topic.name, [ListOffsetsPartition(self.partition, timestamp=timestamp)])
        response = await self.connections.request(
            self.leader, ApiKey.LIST_OFFSETS, ListOffsetsRequest(CONSUMER, 0, [requested]), ATTEMPT_MS
        )
        partition = response.topics[0].partitions[0]
        _raise_error(partition.error_code)
        offset: int = partition.offset
        return offset

    async def read(self, offset: int, end: int, fetch_bytes: int, take: TakeBatch) -> None:
        """Fetch the batches from `offset` to `end` for `take`.

        The first and last batches may extend beyond this range.
        """
        while offset < end:
            requested = FetchPartition(self.partition, fetch_offset=offset, partition_max_bytes=fetch_bytes)
            request = FetchRequest(
                max_bytes=fetch_bytes, topics=[FetchTopic(self.topic.name, self.topic.topic_id, [requested])]
            )
            response = await self.connections.request(self.leader, ApiKey.FETCH, request, ATTEMPT_MS)
            _raise_error(response.error_code)
            partition = response.responses[0].partitions[0]
            _raise_error(partition.error_code)
            assert not isinstance(partition.records, list)
            previous_offset = offset
            data = partition.records or b""
            for position, header in batch.headers(data):
                take(data, position, header)
                offset = header.next_offset
            if offset == previous_offset:
                break  # compaction has left a gap at the end
            await asyncio.sleep(0)


def _raise_error(code: int) -> None:
    if code != ErrorCode.NONE:
        raise Rejected(ErrorCode(code))
