"""Offset lookup by timestamp: the indexes locate the batch, and a thread decompresses and searches it."""

import sys
from functools import partial

from kcli_server.background.jobs import run_in_thread
from kcli_server.broker.partitions.cache_loading import load_into_cache
from kcli_server.log.log_manager import LogManager
from kcli_server.log.log_reader import first_since
from kcli_server.log.partition_log import FoundOffset, PartitionLog
from kcli_server.log.uncached_reads import LOADS_PER_READ
from kcli_server.ports import READS

MAX_RECORDS_ON_LOOP = 50  # reading this few takes less time than handing off to a thread


async def largest_timestamp(logs: LogManager, log: PartitionLog) -> int:
    """The largest timestamp of all records; -1 if no record has one. Raises Rejected(KAFKA_STORAGE_ERROR)."""
    if indexes := log.uncached_by_timestamp(sys.maxsize, log.log_start_offset):
        await load_into_cache(logs, indexes)
    return log.largest_timestamp()


async def offset_by_timestamp(
    logs: LogManager, log: PartitionLog, timestamp: int, start: int, max_record_bytes: int | None = None
) -> FoundOffset | None:
    """Find the first record at `timestamp` (ms) or later, from offset `start` on.

    Raises Rejected: CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR; INVALID_RECORD if the search reads a compressed record above
    `max_record_bytes`.
    """
    for _ in range(LOADS_PER_READ):
        if not (parts := log.uncached_by_timestamp(timestamp, start)):
            break
        await load_into_cache(logs, parts)
    while (batch := log.batch_by_timestamp(timestamp, start)) is not None:
        header, data = batch
        search = partial(first_since, header, data, timestamp, start, max_record_bytes)
        match = search() if header.count <= MAX_RECORDS_ON_LOOP else await run_in_thread(logs.workers, READS, search)
        if match is not None:
            return match
        start = header.next_offset
    return None
