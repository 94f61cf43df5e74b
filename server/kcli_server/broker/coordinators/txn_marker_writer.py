"""Writes the markers that end transactions to the partitions that this broker leads.

Every partition with records of the transaction gets a marker. In the offsets topic, the group coordinator writes the
marker, because the offsets that were committed in the transaction become valid with it.

Error codes of a partition: UNKNOWN_TOPIC_OR_PARTITION (this broker has no replica), NOT_LEADER_OR_FOLLOWER,
NOT_ENOUGH_REPLICAS, REQUEST_TIMED_OUT, KAFKA_STORAGE_ERROR, INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED.
Source: KIP-98, KIP-1228 (the transaction version: a marker of v2 must have a new epoch).
"""

import asyncio
from collections.abc import Callable
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import OFFSETS_TOPIC, LeaderEpoch
from kcli_protocol.messages.write_txn_markers import (
    WritableTxnMarker,
    WritableTxnMarkerPartitionResult,
    WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult,
    WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
)
from kcli_protocol.records import control
from kcli_server.background.loop_turns import ENTRIES_PER_TURN, LoopTurns
from kcli_server.broker.coordinators.coordinator_runtime import CoordinatorRuntime
from kcli_server.broker.partitions.delayed_produce import replication_error
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.purgatory import ReplicationWait
from kcli_server.groups.group_coordinator_shard import GroupCoordinatorShard
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.model.coordination import Producer
from kcli_server.ports import Clock

TV2 = 2
MARKERS_PER_TURN = 50  # each marker is written to another file
# The transaction coordinator does not expect these codes. It gets NOT_LEADER_OR_FOLLOWER instead, and retries.
NOT_READY = (
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
    ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    ErrorCode.NOT_COORDINATOR,
)


class WrittenMarker(NamedTuple):
    """A marker that is written, but perhaps not replicated yet."""

    result: WritableTxnMarkerPartitionResult
    partition: Partition
    leader_epoch: LeaderEpoch
    next_offset: int


class TxnMarkerWriter:
    def __init__(
        self,
        find: Callable[[str, int], Partition],
        groups: CoordinatorRuntime[GroupCoordinatorShard],
        clock: Clock,
        patience_ms: int,
    ) -> None:
        """Create the writer that appends transaction markers to the partitions that this broker leads.

        `find` returns this node's replica of a partition, or raises Rejected. `patience_ms` is the timeout for
        replication.
        """
        self._find = find
        self._groups = groups
        self._clock = clock
        self._patience_ms = patience_ms
        self._loop_turns = LoopTurns()

    async def write(self, request: WriteTxnMarkersRequest) -> WriteTxnMarkersResponse:
        """Write all markers and wait until they are replicated. Each partition has its own error code."""
        written: list[WrittenMarker] = []
        offset_tasks: list[asyncio.Task[None]] = []
        results: dict[int, dict[str, list[WritableTxnMarkerPartitionResult]]] = {}
        for marker in request.markers:
            topics = results.setdefault(marker.producer_id, {})
            for topic in marker.topics:
                partition_results = topics.setdefault(topic.name, [])
                for index in topic.partition_indexes:
                    result = WritableTxnMarkerPartitionResult(index, ErrorCode.NONE)
                    partition_results.append(result)
                    if topic.name == OFFSETS_TOPIC:
                        offset_tasks.append(asyncio.ensure_future(self._end_offsets(result, marker)))
                    else:
                        await self._loop_turns.next_turn(ENTRIES_PER_TURN // MARKERS_PER_TURN)
                        self._write(topic.name, result, marker, written)
        await self._wait_for_replication(written)
        if offset_tasks:
            await asyncio.gather(*offset_tasks)
        return WriteTxnMarkersResponse(
            [
                WritableTxnMarkerResult(
                    producer_id,
                    [
                        WritableTxnMarkerTopicResult(name, partition_results)
                        for name, partition_results in topics.items()
                    ],
                )
                for producer_id, topics in results.items()
            ]
        )

    def _write(
        self,
        topic: str,
        result: WritableTxnMarkerPartitionResult,
        marker: WritableTxnMarker,
        written: list[WrittenMarker],
    ) -> None:
        try:
            partition = self._find_replica(topic, result.partition_index)
            partition.require_leader()
            if marker.transaction_version >= TV2:
                partition.log.producers.check_new_epoch(marker.producer_id, marker.producer_epoch)
            data = control.batch_of(
                [control.EndTxn(marker.transaction_result, marker.coordinator_epoch)],
                timestamp_ms=self._clock.timestamp_ms(),
                producer_id=marker.producer_id,
                producer_epoch=marker.producer_epoch,
                transactional=True,
            )
            appended = partition.append(data, all_replicas=True, origin=AppendOrigin.COORDINATOR)
        except Rejected as e:
            result.error_code = e.code
            return
        written.append(WrittenMarker(result, partition, partition.leader_epoch, appended.last_offset + 1))

    def _find_replica(self, topic: str, index: int) -> Partition:
        """This broker's replica of a partition.

        Raises Rejected: UNKNOWN_TOPIC_OR_PARTITION (no replica here), KAFKA_STORAGE_ERROR (its disk failed).
        """
        try:
            return self._find(topic, index)
        except Rejected as e:
            if e.code == ErrorCode.KAFKA_STORAGE_ERROR:
                raise
            raise Rejected(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) from e

    async def _wait_for_replication(self, written: list[WrittenMarker]) -> None:
        waits = [
            (marker.partition.high_watermark_waiters, marker.next_offset)
            for marker in written
            if marker.partition.hw < marker.next_offset
        ]
        if waits:
            await ReplicationWait(waits, self._patience_ms).wait()
        for result, partition, leader_epoch, next_offset in written:
            code = replication_error(partition, leader_epoch, next_offset)
            if code is not ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:  # the marker is committed nevertheless
                result.error_code = code

    async def _end_offsets(self, result: WritableTxnMarkerPartitionResult, marker: WritableTxnMarker) -> None:
        producer = Producer(marker.producer_id, marker.producer_epoch)
        try:
            shard = self._groups.shard_at(result.partition_index)
            if marker.transaction_version >= TV2:
                shard.partition.log.producers.check_new_epoch(*producer)
            await shard.end_transaction(producer, marker.coordinator_epoch, commit=marker.transaction_result)
        except Rejected as e:
            result.error_code = ErrorCode.NOT_LEADER_OR_FOLLOWER if e.code in NOT_READY else e.code
