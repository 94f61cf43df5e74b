"""The response to a Produce request, once its batches are written, and replicated with acks=all."""

from collections.abc import Awaitable
from typing import Final

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import LeaderEpoch
from kcli_protocol.messages.produce import PartitionProduceResponse, ProduceResponse
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.purgatory import OffsetWaiters, ReplicationWait
from kcli_server.net.service import AfterWrite

ALL: Final = -1
RECORDS_PER_TURN: Final = 20_000  # checking them takes about 5 ms; further batches wait for the loop's next turn
# The partition's response, which is valid once the batch is written or replicated; the batch's partition, its leader
# epoch, and the offset after the batch.
StagedBatch = tuple[PartitionProduceResponse, Partition, LeaderEpoch, int]


class DelayedProduce(AfterWrite[ProduceResponse | Awaitable[ProduceResponse]]):
    """A Produce response that is completed after its batches are written and, with acks=all, replicated."""

    __slots__ = ("acks", "response", "staged", "timeout_ms")

    def __init__(self, response: ProduceResponse, staged: list[StagedBatch], acks: int, timeout_ms: int) -> None:
        self.response = response
        self.staged = staged
        self.acks = acks
        self.timeout_ms = timeout_ms

    def settle(self) -> ProduceResponse | Awaitable[ProduceResponse]:
        waits: list[tuple[OffsetWaiters, int]] = []
        for result, partition, leader_epoch, next_offset in self.staged:
            leader = partition.leader
            if partition.log.failed:
                _fail(result, ErrorCode.KAFKA_STORAGE_ERROR)
            elif self.acks != ALL:
                continue
            elif leader is None or leader.epoch != leader_epoch:
                # Another leader may have overwritten the records.
                _fail(result, ErrorCode.NOT_LEADER_OR_FOLLOWER)
            elif leader.hw < next_offset:
                waits.append((partition.high_watermark_waiters, next_offset))
        if not waits:
            return self.response
        return _when_replicated(ReplicationWait(waits, self.timeout_ms), self.response, self.staged)


async def _when_replicated(
    replication: ReplicationWait, response: ProduceResponse, staged: list[StagedBatch]
) -> ProduceResponse:
    await replication.wait()
    for result, partition, leader_epoch, next_offset in staged:
        if not result.error_code:
            code = replication_error(partition, leader_epoch, next_offset)
            if code is not ErrorCode.NONE:
                _fail(result, code)
    return response


def replication_error(partition: Partition, leader_epoch: LeaderEpoch, next_offset: int) -> ErrorCode:
    """Return the error code for an acks=all Produce whose wait for replication has ended; NONE on success.

    leader_epoch  the leader epoch in which the batches were appended
    next_offset   the offset after the last batch
    """
    leader = partition.leader
    if partition.log.failed:
        return ErrorCode.KAFKA_STORAGE_ERROR
    if leader is None or partition.leader_epoch != leader_epoch:  # another leader may have overwritten them
        return ErrorCode.NOT_LEADER_OR_FOLLOWER
    if leader.hw < next_offset:
        return ErrorCode.REQUEST_TIMED_OUT
    return ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND if leader.below_min_isr else ErrorCode.NONE


def _fail(result: PartitionProduceResponse, code: ErrorCode) -> None:
    result.error_code = code
    result.base_offset = -1
    result.log_start_offset = -1
