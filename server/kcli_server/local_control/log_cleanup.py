"""The commands with which `kcli/cluster/log_cleanup.py` has a topic compacted, or its retention applied, at once.

The leaders first report which offsets their partitions must have. Then each replica waits for these offsets, and cleans
up its own log. All nodes have the same metadata when the commands arrive.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Mapping

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.log_flush import wait_until_flushed
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.partitions.timestamp_lookup import largest_timestamp, offset_by_timestamp
from kcli_server.local_control.deadline import Deadline
from kcli_server.log.dirty_ratio import is_changing
from kcli_server.log.partition_log import PartitionLog
from kcli_server.node import Node

# The log start offset and the end offset of each partition, by its number as text.
Offsets = Mapping[str, tuple[int, int]]


async def led_partitions(node: Node, topic: str, deletes_expired: bool, timeout_s: float) -> Offsets:
    """Return the start and end offsets of the topic's partitions that this node leads, once all records are committed.

    deletes_expired  whether to first advance each log start offset past the expired records
    """
    broker, deadline, offsets = node.broker, Deadline(timeout_s), {}
    for partition in _replicas(broker, topic):
        if partition.leader is not None:
            end = partition.leo
            await _wait_until_committed(partition, end, deadline)
            if deletes_expired:
                partition.delete_records(await _first_retained_offset(broker, partition.log, end))
            offsets[str(partition.index)] = partition.log_start_offset, end
    return offsets


async def compact(node: Node, topic: str, offsets: Offsets, timeout_s: float) -> None:
    """Compact this node's replicas of a topic up to their end offsets."""
    deadline = Deadline(timeout_s)
    for partition in _replicas(node.broker, topic):
        start, end = offsets.get(str(partition.index), (0, 0))
        if start < end:
            await _compact(node.broker, partition, end, deadline)


async def apply_retention(node: Node, topic: str, offsets: Offsets, timeout_s: float) -> None:
    """Wait until this node's replicas of a topic reach the given log start offsets, then delete old segments."""
    deadline = Deadline(timeout_s)
    for partition in _replicas(node.broker, topic):
        start, _ = offsets.get(str(partition.index), (0, 0))
        if start:
            await _delete_segments(node.broker, partition, start, deadline)


def _replicas(broker: Broker, topic: str) -> list[Partition]:
    return [partition for partition in broker.replica_manager if partition.topic == topic]


async def _wait_until_committed(partition: Partition, end: int, deadline: Deadline) -> None:
    obstacle = f"too few replicas of {partition} have the records before offset {end}"
    await deadline.wait_until(lambda: partition.hw >= end, obstacle)


async def _wait_until_unchanging(partition: Partition, deadline: Deadline) -> None:
    """Wait until a log's segments stop changing. Raises Rejected(KAFKA_STORAGE_ERROR) if it was deleted or failed."""
    log = partition.log
    await deadline.wait_until(lambda: log.failed or not is_changing(log), f"segments of {partition} still change")
    if log.failed:
        raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR, f"the log of {partition} was deleted, or its disk has failed")


async def _compact(broker: Broker, partition: Partition, end: int, deadline: Deadline) -> None:
    logs, log, unfinished = broker.logs, partition.log, f"{partition} is still being compacted"
    if not logs.compaction.threads:
        raise Rejected(ErrorCode.INVALID_CONFIG, "its log cleaner is disabled")
    await _wait_until_committed(partition, end, deadline)
    # The markers of a transaction are written after its producer has got the response.
    await deadline.wait_until(lambda: log.lso(log.hw) >= end, f"{partition} has an open transaction")
    await wait_until_flushed(log)
    await _wait_until_unchanging(partition, deadline)
    log.roll(broker.clock.timestamp_ms())
    log.flush()
    # A round ends early if the keys do not fit into its buffer.
    while True:
        logs.cleaner.request_round(log)
        await deadline.wait_until(lambda: not logs.cleaner.has_round(log), unfinished)
        await _wait_until_unchanging(partition, deadline)
        if logs.dir_of(log).cleaned_to(log) >= end:
            return
        if logs.cleaner.has_given_up(log):
            raise Rejected(ErrorCode.CORRUPT_MESSAGE, f"the log cleaner has given up on {partition}")
        deadline.check(unfinished)


async def _first_retained_offset(broker: Broker, log: PartitionLog, end: int) -> int:
    """Return the log start offset that retention would produce if segments were as small as possible.

    Retention deletes only whole segments, and all records of a test are usually in one segment.
    """
    configs, start = log.configs, log.log_start_offset
    if configs.retention_ms >= 0 and await largest_timestamp(broker.logs, log) >= 0:
        oldest_ms = max(broker.clock.timestamp_ms() - configs.retention_ms, 0)
        record = await offset_by_timestamp(broker.logs, log, oldest_ms, log.log_start_offset)
        start = end if record is None else min(record.offset, end)
    if configs.retention_bytes >= 0:
        start = max(start, _first_offset_within_size(log, end) if configs.retention_bytes else end)
    return start


def _first_offset_within_size(log: PartitionLog, end: int) -> int:
    """Return the base offset of the newest batch from which the rest of the log still has at least retention.bytes."""

    def bytes_before(offset: int) -> int:
        batch = log.read(offset, 1, end, minimum_one=False)
        return batch.position + sum(segment.size for segment in log.segments if segment.base < batch.segment)

    offsets, surplus = range(log.log_start_offset, end), log.size - log.configs.retention_bytes
    candidates = bisect_right(offsets, surplus, key=bytes_before)
    if not candidates:
        return offsets.start
    # All offsets of a batch have the same position.
    return offsets[bisect_left(offsets, bytes_before(offsets[candidates - 1]), key=bytes_before)]


async def _delete_segments(broker: Broker, partition: Partition, start: int, deadline: Deadline) -> None:
    log, obstacle = partition.log, f"its replica of {partition} has not followed the leader"
    await deadline.wait_until(lambda: log.log_start_offset >= start, obstacle)
    await _wait_until_unchanging(partition, deadline)
    log.tick(broker.clock.now_ms(), broker.clock.timestamp_ms(), log.hw)
    await _wait_until_unchanging(partition, deadline)
