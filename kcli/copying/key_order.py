"""Samples a source topic for keys that are in several partitions, whose order a repartitioning cannot preserve."""

from collections.abc import Sequence
from contextlib import suppress

from kcli.client.pipeline.decoding import Corrupt
from kcli.copying import plan
from kcli.copying.plan import Route
from kcli.records.ranges import key_hash
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource

# The sample has the first records of the first partitions, which are the oldest ones, and of the last partitions.
PARTITIONS_AT_EACH_END = 4
RECORDS_PER_PARTITION = 1_000
SAMPLED_BYTES = 16 << 20


def can_change(source: RangeSource, route: Route, ranges: Sequence[OffsetRange], rate: int | None) -> bool:
    """Return whether a sample of the route's `ranges` leaves a doubt about the order of a key. Raises Failure.

    The sample has at most one second's worth of `rate`, the limit in bytes per second.
    """
    if len(ranges) < 2:
        return False
    sampled = sorted({*ranges[:PARTITIONS_AT_EACH_END], *ranges[-PARTITIONS_AT_EACH_END:]})
    keys = {part.partition: set[bytes]() for part in sampled}
    ends = dict[int, int]()
    for batch in source.first_batches(sampled, min(SAMPLED_BYTES, rate or SAMPLED_BYTES), RECORDS_PER_PARTITION):
        ends[batch.partition] = batch.end
        # The copy itself reports the batches that cannot be read.
        with suppress(Corrupt):
            keys[batch.partition].update(record.key for record in batch.records() if record.key)
    is_complete = all(ends.get(part.partition) == part.end for part in ranges)
    return plan.keys_have_moved(keys, route.source_partitions, is_complete=is_complete)


def has_order(last_keys: key_hash.KeysByPartition, partitions: int) -> bool:
    """Return whether a known hash places the keys. Otherwise producers may spread a key over partitions on purpose.

    Only the last partition counts, since the others may have keys from before the topic grew.
    """
    return key_hash.recognize(dict(sorted(last_keys.items())[-1:]), partitions).fitting_keys > 0
