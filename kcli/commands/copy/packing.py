"""Turns the batches of sources into those for target partitions. Pure: the same batches always give the same result.

A batch keeps its bytes if it can. It is encoded anew, with the same compression, if a range or a filter cuts it, if
compaction has left gaps in it, if its header overrides the timestamps of its records, if they go to several
partitions, or if it is too large for the target.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain

from kcli.commands.copy.plan import Route
from kcli.common.ranges.offset_range import Key
from kcli.pipeline.decoding import FetchedBatch, own_records
from kcli.pipeline.encoding import Batch, BatchList
from kcli.pipeline.partitioner import partition_for_key
from kcli.plan.record_filter import RecordFilter
from kcli_protocol.records.batch import APPEND_TIME, DELETE_HORIZON, HEADER_SIZE, Record

# A request carries one batch of a partition. Uncompressed ones below both limits are joined, which costs less.
FEW_RECORDS, FEW_BYTES = 8, 1 << 13
FILL = 0.8  # of the target's limit, for the parts of a batch that is too large


def pack(
    batches: Iterable[FetchedBatch], routes: Mapping[str, Route], record_filter: RecordFilter
) -> dict[Key, list[Batch]]:
    """The batches for each target partition. Those of each source partition must come in order."""
    targets = defaultdict[Key, BatchList](BatchList)
    selects_all = record_filter.selects_all
    for batch in sorted(batches, key=lambda batch: (batch.topic, batch.partition)):
        route, head = routes[batch.topic], batch.head
        selected = None if selects_all else _selected_records(batch, record_filter)
        if not route.by_key and _can_be_passed_on(batch) and (selected is None or len(selected) == head.count):
            body = bytes(batch.data[HEADER_SIZE:])
            whole = Batch(body, head.codec, head.count, head.base_timestamp, head.max_timestamp)
            targets[route.target, batch.partition].add_batch(whole)
            continue
        for record in batch.records() if selected is None else selected:
            targets[route.target, _partition(route, batch.partition, record.key)].add_record(record, head.codec)
    limits = {route.target: route.max_batch_bytes for route in routes.values()}
    return {
        key: [part for batch in batch_list.close() for part in _split(batch, limits[key[0]])]
        for key, batch_list in targets.items()
    }


def without_first(batches: Sequence[Batch], count: int) -> list[Batch]:
    """The batches without their first `count` records."""
    for index, batch in enumerate(batches):
        if count == 0:
            return list(batches[index:])
        if count < batch.count:
            return [*_encode(own_records(batch)[count:], batch.codec), *batches[index + 1 :]]
        count -= batch.count
    return []


def record_count(batches: Iterable[Batch]) -> int:
    return sum(batch.count for batch in batches)


def _encode(records: Iterable[Record], codec: int) -> list[Batch]:
    batches = BatchList()
    for record in records:
        batches.add_record(record, codec)
    return batches.close()


def _split(batch: Batch, limit: int | None) -> list[Batch]:
    """The producer would split it, too, but only after a refusal, and not if the response to an attempt was lost."""
    if limit is None or batch.size <= limit or batch.count == 1:
        return [batch]
    records = own_records(batch)
    count = max(int(batch.count * FILL * limit / batch.size), 1)
    parts = (_encode(records[first : first + count], batch.codec) for first in range(0, batch.count, count))
    return [piece for part in chain.from_iterable(parts) for piece in _split(part, limit)]


def _selected_records(batch: FetchedBatch, record_filter: RecordFilter) -> list[Record]:
    return [
        record for record in batch.records_at(record_filter.positions) if record_filter.selects(record, batch.topic)
    ]


def _can_be_passed_on(batch: FetchedBatch) -> bool:
    head = batch.head
    if not head.codec and head.count < FEW_RECORDS and head.size < FEW_BYTES:
        return False
    has_gaps = head.count != head.last_offset_delta + 1
    return batch.is_whole and not has_gaps and not head.attributes & (APPEND_TIME | DELETE_HORIZON)


def _partition(route: Route, source_partition: int, key: bytes | None) -> int:
    """Records without a key stay together, and so in their order."""
    if route.by_key and key is not None:
        return partition_for_key(key, route.target_partitions)
    return source_partition % route.target_partitions
