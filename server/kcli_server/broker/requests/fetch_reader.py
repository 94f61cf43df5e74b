"""Reads partitions for a Fetch request.

By fetching, followers tell which records they hold. Consumers read committed records only; they may be referred to a
nearer replica, and may read from a follower. A throttled leader sends a limited amount to followers that are not in
sync.

Source: KIP-74 (limits), KIP-98 (isolation), KIP-595 (diverging epochs), KIP-392 (nearer replicas),
KIP-73 (throttles).
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import NamedTuple, cast
from uuid import UUID

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.fetch import (
    AbortedTransaction,
    EpochEndOffset,
    FetchPartition,
    FetchRequest,
    LeaderIdAndEpoch,
    PartitionData,
)
from kcli_protocol.values import value_class
from kcli_server.broker.broker import Broker
from kcli_server.broker.broker_topic_stats import BrokerTopicMetrics
from kcli_server.broker.partitions.partition import ANY_EPOCH, Partition
from kcli_server.broker.requests.leader_hints import current_leader
from kcli_server.log.uncached_reads import UncachedPart
from kcli_server.net.connection_limits import PORTION_BYTES
from kcli_server.replication.fetch_sessions import FetchPlan, SessionPartition

READ_COMMITTED = 1
UNKNOWN = (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID)
# How long a response waits that has only a new high watermark. Without that, more than half of a follower's fetches
# under load return nothing else.
WATERMARK_DELAY_MS = 5
RESPONSE_BYTES = 16 * 1024 * 1024  # the client fetches the rest with its next request
AT_ONCE_BYTES = PORTION_BYTES  # read into memory for one response; the rest is read while it is sent
FOLLOWER_AT_ONCE_BYTES = 1024 * 1024  # there are few followers, and they read at once
Follower = tuple[NodeId, int, bool]  # node id, broker epoch, whether it may join the ISR


@dataclass(slots=True)
class FetchResult:
    """The result of reading all partitions of a fetch plan, with a row for each."""

    rows: list[PartitionData | None] = field(default_factory=list)  # None: nothing new for the client
    partitions: list[Partition] = field(default_factory=list)  # those to wait for
    size: int = 0
    must_answer: bool = False
    lags: bool = False  # a follower has all records, but not the latest high watermark
    throttled_bytes: int = 0
    is_delayed: bool = False  # the throttle delays further records
    follows: bool = False  # whether a follower fetches
    read: list[tuple[BrokerTopicMetrics, int]] = field(default_factory=list)  # with the bytes that were read
    is_last_try: bool = False  # the first records are read even if that waits for the disk
    uncached: list[UncachedPart] = field(default_factory=list)  # what was left out, since it is on disk only

    def count(self) -> None:
        """Count the result, which is now sent."""
        for metrics, size in self.read:
            metrics.fetches += 1
            if self.follows:
                metrics.replicated_out += size
            else:
                metrics.bytes_out += size


class ReadLimits(NamedTuple):
    """How much is read from one partition.

    minimum_one     the first batch is read even if it is larger than `max_bytes`
    in_memory       beyond this many bytes, the batches stay in their file until they are sent
    waits_for_disk  whether batches are read that are not in the page cache
    """

    max_bytes: int
    minimum_one: bool = True
    in_memory: int = AT_ONCE_BYTES
    waits_for_disk: bool = True


def read_partitions(
    result: FetchResult,
    partitions: Iterable[SessionPartition],
    broker: Broker,
    request: FetchRequest,
    plan: FetchPlan,
    limit: int,
    *,
    by_id: bool,
    follower: Follower | None,
    any_replica: bool,
    name_leaders: bool,
) -> None:
    """Read some or all partitions of a plan, and add them to `result`.

    follower      the follower that fetches; None for consumers, and when the same request is read again
    any_replica   whether the client may read from a follower, and be referred to a nearer replica
    name_leaders  whether errors name the present leader of a partition
    """
    caches_reads = request.replica_id >= 0 and plan.session is not None
    throttle = _LeaderThrottle.of(broker, NodeId(request.replica_id)) if request.replica_id >= 0 else None
    make_idle, session = broker.fast_path_hooks.make_idle, plan.session
    skips_unchanged, now_ms = caches_reads and not plan.full, broker.clock.now_ms()
    for tracked in partitions:
        if skips_unchanged and tracked.cached_read is not None:
            at_end = follower is not None and _has_just_caught_up(tracked, follower)
            if at_end or _is_idle(tracked, follower, now_ms):
                unchanged: Partition = tracked.cached_read[0]
                result.rows.append(None)
                if not at_end and follower and session and make_idle(unchanged, follower[0], session, tracked):
                    continue
                result.partitions.append(unchanged)
                result.lags |= at_end and tracked.needs_update(unchanged.hw, unchanged.log_start_offset)
                continue
        tracked.cached_read = None
        topic = tracked.topic_id if by_id else tracked.topic
        try:
            partition = broker.partition(topic, tracked.want.partition)
            row = (
                _refer_to_nearer(broker, partition, request.rack_id, tracked)
                if any_replica and request.rack_id
                else None
            )
            if row is None:
                minimum_one, max_bytes = result.size == 0, limit - result.size
                is_throttled = throttle is not None and throttle.applies_to(partition)
                if is_throttled and throttle is not None:
                    max_bytes = min(max_bytes, throttle.allowance - result.throttled_bytes)
                    minimum_one = minimum_one and max_bytes > 0
                in_memory = max((FOLLOWER_AT_ONCE_BYTES if result.follows else AT_ONCE_BYTES) - result.size, 0)
                limits = ReadLimits(max_bytes, minimum_one, in_memory, result.is_last_try and not result.size)
                row, uncached = read_partition(partition, request, tracked, limits, follower, any_replica=any_replica)
                result.uncached += uncached
                if is_throttled:
                    result.throttled_bytes += len(row.records or b"")
                    if max_bytes <= 0 and tracked.want.fetch_offset < partition.leo:
                        result.is_delayed = True
            result.partitions.append(partition)
            size = len(row.records or b"")
            result.read.append((partition.metrics, size))
            result.size += size
            result.must_answer |= row.diverging_epoch.end_offset >= 0 or row.preferred_read_replica >= 0
            result.lags |= follower is not None and tracked.needs_update(row.high_watermark, row.log_start_offset)
            if caches_reads and row.diverging_epoch.end_offset < 0:
                tracked.cached_read = partition, partition.leader, tracked.want
        except Rejected as e:
            row = _refusal(broker, topic, tracked.want.partition, e.code, name_leaders=name_leaders)
            result.must_answer = True
        result.rows.append(row)


def _refusal(broker: Broker, topic: str | UUID, index: int, code: ErrorCode, *, name_leaders: bool) -> PartitionData:
    row = PartitionData(index, code, -1, records=b"")
    if code not in UNKNOWN:
        row.aborted_transactions = None
    leader = current_leader(broker, topic, index, code) if name_leaders else None
    if leader is not None:
        row.current_leader = LeaderIdAndEpoch(*leader)
    return row


@value_class
class _LeaderThrottle:
    """How much may be sent to one follower at this moment."""

    broker: Broker
    replica: NodeId
    allowance: int

    @staticmethod
    def of(broker: Broker, replica: NodeId) -> "_LeaderThrottle | None":
        throttles = broker.throttles
        if throttles.leader.unlimited or not throttles.leaders:
            return None
        return _LeaderThrottle(broker, replica, throttles.leader.allowance(broker.clock.now_ms()))

    def applies_to(self, partition: Partition) -> bool:
        leader = partition.leader
        in_sync = leader is not None and self.replica in leader.maximal_isr
        return not in_sync and self.broker.throttles.throttles_leader(partition.topic, partition.index)


def _is_idle(tracked: SessionPartition, follower: Follower | None, now_ms: int) -> bool:
    """Whether a follower repeats its last fetch of a partition, and there is nothing new for it.

    This check is short, because a follower fetches thousands of partitions at a time, and most of them are idle.
    """
    partition, leader, want = tracked.cached_read
    if (
        partition.leader is not leader
        or tracked.want is not want
        or not tracked.is_client_current
        or leader.leo != want.fetch_offset
        or leader.hw != tracked.hw
        or partition.log.log_start_offset != tracked.log_start_offset
        or partition.log.failed
    ):
        return False
    return follower is None or leader.kept_up(follower[0], want.fetch_offset, now_ms, follower[1], eligible=follower[2])


def _has_just_caught_up(tracked: SessionPartition, follower: Follower) -> bool:
    """Record that a follower has all records now, if its fetch tells nothing else; the response can wait then.

    Under load this is the result of every second read, which would cost four times as much.
    """
    partition, leader, _ = tracked.cached_read
    want = tracked.want
    if (
        tracked.is_client_current  # it has told that already
        or partition.leader is not leader
        or leader.leo != want.fetch_offset
        or leader.epoch != want.last_fetched_epoch
        or leader.epoch != want.current_leader_epoch
        or partition.log.failed
        or not leader.is_current_replica(follower[0], follower[1])
    ):
        return False
    partition.follower_fetched(follower[0], want.fetch_offset, want.log_start_offset, follower[1], eligible=follower[2])
    return True


def _refer_to_nearer(
    broker: Broker, partition: Partition, rack: str, tracked: SessionPartition
) -> PartitionData | None:
    """The row for a consumer that should read from another replica, or None. Raises Rejected."""
    partition.require_replica(tracked.want.current_leader_epoch)
    replica = broker.preferred_read_replica(partition, rack, tracked.want.fetch_offset)
    if replica is None:
        return None
    row = _empty_row(partition, tracked)
    row.preferred_read_replica = replica
    return row


def _reads_recent(partition: Partition, request: FetchRequest, want: FetchPartition) -> bool:
    """Whether a follower in sync asks for records that are not synced yet, and thus in the page cache."""
    leader = partition.leader
    return leader is not None and request.replica_id in leader.isr and want.fetch_offset >= partition.log.recovery_point


def _empty_row(partition: Partition, tracked: SessionPartition) -> PartitionData:
    row = PartitionData(tracked.want.partition, 0, partition.hw, partition.lso, partition.log.log_start_offset)
    row.aborted_transactions, row.records = None, b""
    return row


def read_partition(
    partition: Partition,
    request: FetchRequest,
    tracked: SessionPartition,
    limits: ReadLimits,
    follower: Follower | None,
    *,
    any_replica: bool = False,
) -> tuple[PartitionData, list[UncachedPart]]:
    """The partition's row; and what must be loaded before the row can have records. Raises Rejected."""
    want, (limit, minimum_one, in_memory, waits_for_disk) = tracked.want, limits
    leader = (
        partition.require_replica(want.current_leader_epoch)
        if any_replica
        else partition.require_leader(want.current_leader_epoch)
    )
    if follower is not None and (leader is None or not leader.is_current_replica(*follower[:2])):
        # A replica that names the epoch may have newer metadata than this leader.
        names_epoch = want.current_leader_epoch != ANY_EPOCH
        raise Rejected(ErrorCode.UNKNOWN_LEADER_EPOCH if names_epoch else ErrorCode.NOT_LEADER_OR_FOLLOWER)
    row = _empty_row(partition, tracked)
    if want.last_fetched_epoch >= 0:
        epoch, end = partition.log.epochs.end_offset_for(want.last_fetched_epoch, partition.log.leo)
        if epoch < 0:
            raise Rejected(ErrorCode.OFFSET_OUT_OF_RANGE)
        if epoch < want.last_fetched_epoch or end < want.fetch_offset:
            row.diverging_epoch = EpochEndOffset(epoch, end)
            return row, []
    committed = request.isolation_level == READ_COMMITTED
    if follower is None and want.fetch_offset == partition.log.leo:
        row.aborted_transactions = [] if committed else None
        return row, []
    end_offset = (
        partition.leo if request.replica_id >= 0 else row.last_stable_offset if committed else row.high_watermark
    )
    max_bytes, uncached = max(min(limit, want.partition_max_bytes), 0), []
    if not (minimum_one or max_bytes):
        end_offset = want.fetch_offset  # the response is full: the file is not touched
    elif want.fetch_offset < end_offset and not (waits_for_disk or _reads_recent(partition, request, want)):
        uncached = partition.log.uncached_parts(want.fetch_offset, max_bytes, end_offset)
        if uncached:
            end_offset = want.fetch_offset
    batches = partition.find(want.fetch_offset, max_bytes, end_offset, minimum_one=minimum_one, at_once=in_memory)
    if follower is not None:
        replica, epoch, eligible = follower
        partition.follower_fetched(replica, want.fetch_offset, want.log_start_offset, epoch, eligible=eligible)
        row.high_watermark, row.last_stable_offset = partition.hw, partition.lso
    row.records = cast(Buffer, batches.data)  # encoders do not change records, also if they are still in a file
    if committed:
        aborted = partition.log.aborted_transactions(want.fetch_offset, batches.next_offset)
        row.aborted_transactions = [AbortedTransaction(txn.producer_id, txn.first_offset) for txn in aborted]
    return row, uncached
