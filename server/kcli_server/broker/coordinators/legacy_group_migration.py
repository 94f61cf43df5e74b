"""LegacyGroupMigration: moves groups that version 0.1 stored in the wrong partition to the shard that they belong to.

When a shard of __consumer_offsets has replayed its log, it searches the partition in which version 0.1 would have
stored its groups (model/coordinator_partitions). The records found are written to the shard's log, with a record of how
far the search went (groups/misplaced_groups.py). They keep their timestamps: if both logs have a committed offset for a
partition, the later commit wins.

A process searches each log once, so that failovers stay fast. During the search the shard returns
COORDINATOR_LOAD_IN_PROGRESS: without its offsets, a group would start from the beginning. After SEARCH_TIMEOUT_MS the
shard serves without them, and the search is repeated when the partition is next loaded.

Meanwhile the shard accepts transaction markers, because the search in the other partition may be waiting for one.
"""

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from uuid import UUID

from kcli_protocol.errors import Rejected
from kcli_protocol.records.batch import Record
from kcli_server.broker.coordinators.coordinator_log_reader import CoordinatorLogReader, read_replica
from kcli_server.broker.partitions.partition import Partition
from kcli_server.groups.misplaced_groups import (
    TAKEOVER_KEY_PREFIX,
    TAKEOVER_RECORDS,
    MisplacedGroupKeys,
    MisplacedRecordScan,
)
from kcli_server.model.coordination import Entry
from kcli_server.model.coordinator_partitions import counterpart
from kcli_server.net.node_client import Unreachable
from kcli_server.ports import Clock

logger = logging.getLogger(__name__)

SEARCH_TIMEOUT_MS = 30_000
RETRY_MS = 100  # between two attempts
MAX_BATCH_BYTES = 256 * 1024  # bytes of keys and values

AddRecords = Callable[[Sequence[Record], bool], None]  # replays records; True: appends them, too, or raises Rejected


class LegacyGroupMigration:
    def __init__(self, reader: CoordinatorLogReader, clock: Clock, load_bytes: int) -> None:
        self.reader = reader
        self.clock = clock
        self.load_bytes = load_bytes
        self.done: set[tuple[UUID, int]] = set()

    def of_shard(self, partition: Partition, partitions: int) -> ShardMigration:
        """Create the migration for one partition of __consumer_offsets, which has `partitions` partitions in total."""
        return ShardMigration(self, partition, partitions)


class ShardMigration:
    """Migrates misplaced groups into one group coordinator shard while the shard loads."""

    def __init__(self, shared: LegacyGroupMigration, partition: Partition, partitions: int) -> None:
        self._shared, self._partition = shared, partition
        self._misplaced = MisplacedGroupKeys(partition.index, partitions)
        self._source = MisplacedGroupKeys(counterpart(partition.index, partitions), partitions)
        self._searched_to = 0

    def is_own_record(self, entry: Entry) -> bool:
        """Whether a record of the shard's log belongs to one of its own groups."""
        if not entry.key.startswith(TAKEOVER_KEY_PREFIX):
            return entry.key not in self._misplaced
        takeover = TAKEOVER_RECORDS.read(entry)
        if takeover is not None and takeover[1] is not None and takeover[0].partition == self._source.index:
            self._searched_to = takeover[1].next_offset
        return False

    async def run(self, add: AddRecords) -> None:
        """Find this shard's groups that version 0.1 stored in the wrong partition, and pass their records to `add`."""
        tp = self._partition.topic_id, self._partition.index
        if self._source.index == self._partition.index or tp in self._shared.done:
            return
        until_ms = self._shared.clock.now_ms() + SEARCH_TIMEOUT_MS
        scan = MisplacedRecordScan(self._source, self._searched_to)
        complete = await self._search(scan, until_ms)
        if scan.latest_records:
            own = MisplacedRecordScan(scan.latest_records)
            await read_replica(self._partition, 0, self._shared.load_bytes, self._shared.clock, own.read_batch)
            complete &= await self._write(
                scan.records_missing_in(own), scan.takeover_record(self._source.index), until_ms, add
            )
        if complete:
            self._shared.done.add(tp)

    async def _search(self, scan: MisplacedRecordScan, until_ms: int) -> bool:
        """Scan the __consumer_offsets partition in which version 0.1 may have misplaced this shard's groups.

        Retry until `until_ms`, and return whether the scan is complete.
        """
        while True:
            try:
                await self._shared.reader.read(self._source.index, scan.next_offset, scan.read_batch)
                if not scan.has_open_transactions:
                    return True
                reason = "transactions with such groups are open"
            except (Rejected, Unreachable) as e:
                reason = str(e)
            if self._shared.clock.now_ms() >= until_ms:
                logger.warning(
                    "%s serves without groups that version 0.1 may have stored in partition %d: %s. They are searched"
                    " again when it is next loaded",
                    self._partition,
                    self._source.index,
                    reason,
                )
                return False
            await asyncio.sleep(RETRY_MS / 1000)

    async def _write(self, records: Sequence[Record], takeover_record: Entry, until_ms: int, add: AddRecords) -> bool:
        """Append the migrated records, and return whether all reached the log.

        Records that cannot be appended in time, as with too few replicas, are only replayed into memory.
        """
        logger.info("%s takes over %d records from partition %d", self._partition, len(records), self._source.index)
        all_written = True
        for batch in _split(
            [*records, Record(0, self._shared.clock.timestamp_ms(), takeover_record.key, takeover_record.value)]
        ):
            all_written = all_written and await self._add_batch(batch, until_ms, add)
            if not all_written:
                add(batch, False)
            await asyncio.sleep(0)
        return all_written

    async def _add_batch(self, batch: Sequence[Record], until_ms: int, add: AddRecords) -> bool:
        while True:
            try:
                add(batch, True)
            except Rejected as e:
                if self._shared.clock.now_ms() >= until_ms:
                    logger.warning("%s holds groups of version 0.1 in memory only: %s", self._partition, e)
                    return False
                await asyncio.sleep(RETRY_MS / 1000)
            else:
                return True


def _split(records: Sequence[Record]) -> Iterator[Sequence[Record]]:
    batch: list[Record] = []
    size = 0
    for record in records:
        batch.append(record)
        size += len(record.key or b"") + len(record.value or b"")
        if size >= MAX_BATCH_BYTES:
            yield batch
            batch, size = [], 0
    if batch:
        yield batch
