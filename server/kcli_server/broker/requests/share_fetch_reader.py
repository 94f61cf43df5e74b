"""Reads records for a ShareFetch, repeatedly, until there is something to return or the request times out.

Records are acquired only when there are enough of them. When records are added to a partition, the fetch that has
waited longest is woken; if it leaves records, it wakes the next fetch. Records that are not in the page cache are first
loaded by a thread.

Source: KIP-932, KIP-1206 (strict limits).
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, cast

from kcli_protocol.buffers import Buffer
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.share_fetch import AcquiredRecords, LeaderIdAndEpoch, PartitionData, ShareFetchRequest
from kcli_protocol.records import batch
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.cache_loading import load_into_cache
from kcli_server.broker.partitions.purgatory import DelayedFetch
from kcli_server.broker.requests.fetch_reader import AT_ONCE_BYTES, RESPONSE_BYTES
from kcli_server.broker.requests.leader_hints import current_leader
from kcli_server.broker.requests.share_acknowledgements import find_partition
from kcli_server.broker.shares.share_partition_leader import SharePartitionLeader
from kcli_server.log.log_reader import READ_AT_ONCE_BYTES
from kcli_server.log.partition_log import LogSlice, PartitionLog
from kcli_server.log.uncached_reads import LOADS_PER_READ, UncachedPart
from kcli_server.request_context import RequestContext
from kcli_server.shares.in_flight_batches import Range
from kcli_server.shares.record_deliveries import AcquireLimits
from kcli_server.shares.share_sessions import ShareSession

READ_BYTES = 64 * 1024  # the minimum size of a read
STRICT = 1  # share_acquire_mode: never more than max_records, even if a record batch has more


class ReadBatches(NamedTuple):
    """Log slices read from one partition, with the byte position and offsets of each record batch in the slices."""

    offset: int
    slices: Sequence[LogSlice[Buffer]]
    batches: Sequence[tuple[int, int, int, int, int]]  # index of the slice, start, end, first offset, last offset
    aborted: Sequence[Range]
    has_backlog: bool = False  # whether the request's limits left out later batches

    @property
    def size(self) -> int:
        return sum(len(log_slice.data) for log_slice in self.slices)

    def records(self, log: PartitionLog, first: int, last: int, in_memory: int) -> list[Buffer]:
        """Return the batches that overlap offsets [first, last].

        Batches beyond the first `in_memory` bytes are returned as file references, and are read only when sent.
        """
        slices: dict[int, tuple[int, int]] = {}
        for index, begin, end, low, high in self.batches:
            if high >= first and low <= last:
                slices[index] = slices.get(index, (begin, end))[0], end
        records = list[Buffer]()
        for index, (begin, end) in slices.items():
            log_slice, in_memory = self.slices[index], in_memory - (end - begin)
            if in_memory >= 0 or end - begin < READ_AT_ONCE_BYTES:
                records.append(memoryview(log_slice.data)[begin:end])
            else:
                stored = log.file_records(log_slice, begin, end)
                records.append(cast(Buffer, stored))  # encoders leave records as they are
        return records


@dataclass(slots=True)
class ShareFetchReader:
    """Reads the partitions of one ShareFetch request.

    responses    the result for each partition
    throttle_ms  how long the client is throttled, because its quota is used up; it gets no records then
    """

    broker: Broker
    ctx: RequestContext
    request: ShareFetchRequest
    session: ShareSession
    responses: dict[TopicIdPartition, PartitionData] = field(default_factory=dict)
    throttle_ms: int = 0
    _shared: dict[TopicIdPartition, SharePartitionLeader] = field(default_factory=dict)
    _uncached: list[UncachedPart] = field(default_factory=list)  # ranges that the last read skipped as uncached
    _loads: int = 0  # how many reads in a row have waited for the thread

    async def run(self) -> dict[TopicIdPartition, PartitionData]:
        request, clock = self.request, self.broker.clock
        if request.max_records <= 0 or request.max_bytes <= 0:
            return self.responses
        deadline_ms = clock.now_ms() + request.max_wait_ms
        while True:
            wait_ms = deadline_ms - clock.now_ms()
            waiting_for = self._read_all(last=wait_ms <= 0)
            if waiting_for is None:
                await self._load_uncached()
                continue
            if not waiting_for:
                return self.responses
            fetch = DelayedFetch(waiting_for, 1, wait_ms, follows=False)
            for partition in waiting_for:
                partition.watch()
            try:
                await fetch.wait()
            except BaseException:  # the client has disconnected: another member may get the records
                for partition in waiting_for:
                    partition.wake_next()
                raise

    async def _load_uncached(self) -> None:
        self._loads = self._loads + 1 if self._uncached else 0
        try:
            if self._uncached:
                await load_into_cache(self.broker.logs, self._uncached, RESPONSE_BYTES)
        except BaseException:  # the client has disconnected: another member may get the records
            for partition in self._shared.values():
                partition.wake_next()
            raise

    def _read_all(self, *, last: bool) -> list[SharePartitionLeader] | None:
        """Try once to acquire records for a ShareFetch from all partitions in its share session.

        Return the share-partitions to wait for, or an empty list if the request is finished. Return None if the caller
        must read again, because data must be loaded or only invisible records (such as aborted records) were read.
        `last` means that there is no time left to wait.
        """
        request, partitions = self.request, list[SharePartitionLeader]()
        max_bytes = min(request.max_bytes, self.broker.config.number("fetch.max.bytes"), RESPONSE_BYTES)
        meter = self.ctx.meter
        if meter is not None:
            max_bytes = min(max_bytes, meter.max_fetch_bytes)
        read_batches, size, records = list[tuple[TopicIdPartition, SharePartitionLeader, ReadBatches]](), 0, 0
        self._uncached = []
        for tp in self.session.rotated_partitions():
            if tp in self.ctx.client.withheld_partitions:
                continue
            try:
                share_partition = self._find(tp)
                partitions.append(share_partition)
                if size >= max_bytes or records >= request.max_records:
                    continue
                batches = self._read(
                    share_partition, max_bytes - size, request.max_records - records, first=not read_batches
                )
            except Rejected as error:
                self.responses[tp] = self._rejected(tp, error)
                continue
            if batches is not None:
                read_batches.append((tp, share_partition, batches))
                size += batches.size
                records += batches.batches[-1][4] - batches.offset + 1
        if self._uncached and not self.responses:
            return None
        is_short = size < max(min(request.min_bytes, max_bytes), 1)
        if is_short and not (last or self.responses or any(batches.has_backlog for *_, batches in read_batches)):
            return partitions
        if meter is not None and read_batches:
            self.throttle_ms = meter.record_fetched(size, self.broker.clock.now_ms())
        if not self.throttle_ms:
            self._acquire(read_batches)
        if self.responses or self.throttle_ms:
            return []
        return None if read_batches else [] if last else partitions

    def _find(self, tp: TopicIdPartition) -> SharePartitionLeader:
        """Return the group's share-partition, which stays the same object for the whole request. Raises Rejected."""
        partition = find_partition(self.broker, self.ctx, tp)
        share_partition = self._shared.get(tp)
        if share_partition is None:
            partition.metrics.share_fetches += 1
            share_partition = self._shared[tp] = self.broker.share_partitions.get_or_create(
                self.session.group_id, partition
            )
        if share_partition.failure is not None:
            partition.metrics.failed_share_fetches += 1
            raise share_partition.failure
        return share_partition

    def _read(
        self, share_partition: SharePartitionLeader, max_bytes: int, max_records: int, *, first: bool
    ) -> ReadBatches | None:
        """Read record batches for a ShareFetch, starting at the share-partition's next available offset.

        Reads as little beyond `max_records` as possible. Raises Rejected.
        """
        deliveries, partition = share_partition.deliveries, share_partition.partition
        if deliveries is None:
            return None
        deliveries.on_log_start_moved(partition.log_start_offset)
        if not deliveries.can_acquire(share_partition.limits()):
            return None
        committed = self.broker.share_configs.reads_committed(share_partition.group_id)
        offset, end = deliveries.next_offset(), partition.lso if committed else partition.hw
        if offset >= end:
            return None
        position, size, slices, batches = offset, 0, list[LogSlice[Buffer]](), list[tuple[int, int, int, int, int]]()
        aborted: list[Range] = []
        while position < end and position - offset < max_records and size < max_bytes:
            read_bytes = min(max(max_records * share_partition.record_bytes * 5 // 4, READ_BYTES), max_bytes - size)
            may_wait_for_disk = not slices and self._loads >= LOADS_PER_READ
            if not may_wait_for_disk and (uncached := partition.log.uncached_parts(position, read_bytes, end)):
                if not slices:  # otherwise the member gets what has been read so far
                    self._uncached += uncached
                break
            log_slice = partition.read(position, read_bytes, end, minimum_one=first and not slices)
            if not log_slice.data:
                break
            aborted_transactions = (
                partition.log.aborted_transactions(position, log_slice.next_offset) if committed else ()
            )
            for begin, header in batch.headers(log_slice.data):
                batches.append((len(slices), begin, begin + header.size, header.base_offset, header.last_offset))
                if header.is_transactional and not header.is_control:
                    producer_id = header.producer_id
                    if any(
                        txn.producer_id == producer_id and txn.first_offset <= header.base_offset <= txn.last_offset
                        for txn in aborted_transactions
                    ):
                        aborted.append((header.base_offset, header.last_offset))
            slices.append(log_slice)
            size += len(log_slice.data)
            position = log_slice.next_offset
        if not batches:
            return None
        share_partition.record_bytes = max(size // max(position - batches[0][3], 1), 1)
        return ReadBatches(offset, slices, batches, aborted, has_backlog=position < end)

    def _acquire(self, read_batches: Sequence[tuple[TopicIdPartition, SharePartitionLeader, ReadBatches]]) -> None:
        request, now_ms = self.request, self.broker.clock.now_ms()
        remaining, strict, in_memory = request.max_records, request.share_acquire_mode == STRICT, AT_ONCE_BYTES
        for tp, share_partition, batches in read_batches:
            deliveries, limits = share_partition.deliveries, share_partition.limits()
            assert deliveries is not None
            fetched = [(low, high) for _, _, _, low, high in batches.batches]
            limits_of_request = AcquireLimits(remaining, max(request.batch_size, 1), strict)
            acquired = deliveries.acquire(
                self.session.member_id, batches.offset, fetched, limits_of_request, limits, now_ms, batches.aborted
            )
            share_partition.schedule_expiry()
            if acquired:
                remaining -= sum(last - first + 1 for first, last, _ in acquired)
                log = share_partition.partition.log
                records = batches.records(log, acquired[0].first_offset, acquired[-1].last_offset, max(in_memory, 0))
                in_memory -= sum(map(len, records))
                share_partition.partition.metrics.bytes_out += sum(map(len, records))
                self.responses[tp] = PartitionData(
                    tp[1],
                    records=records,
                    acquired_records=[AcquiredRecords(*record_range) for record_range in acquired],
                )
            if deliveries.next_offset() < share_partition.partition.hw and deliveries.can_acquire(limits):
                share_partition.wake_next()

    def _rejected(self, tp: TopicIdPartition, rejected: Rejected) -> PartitionData:
        result = PartitionData(tp[1], rejected.code, rejected.message or ErrorCode(rejected.code).words)
        leader = current_leader(self.broker, *tp, rejected.code)
        if leader is not None:
            result.current_leader = LeaderIdAndEpoch(*leader)
        return result
