"""Looks up what the source's logs show about the two ends of a copy's ranges. The functions raise Failure."""

from collections.abc import Sequence

from kcli.client.model import TopicPartition
from kcli.copying.journal import CopyState
from kcli.records.ranges.offset_range import Bounds, OffsetRange
from kcli.records.ranges.source import SAMPLE_BYTES, RangeSource
from kcli_protocol.special_timestamps import LATEST


def resolve(
    source: RangeSource, partitions: Sequence[TopicPartition], bounds: Bounds
) -> tuple[list[OffsetRange], frozenset[TopicPartition]]:
    """Return the ranges within `bounds`, and the partitions in which a record after --until ends the range."""
    # These come first, so that a record that arrives meanwhile is not taken for one that has ended a range.
    log_ends = {} if bounds.until_ms is None else source.offsets(dict.fromkeys(partitions, LATEST))
    ranges = source.resolve(partitions, bounds)
    return ranges, frozenset(
        part.topic_partition for part in ranges if part.end < log_ends.get(part.topic_partition, 0)
    )


def cut_off(
    source: RangeSource, chosen: Sequence[OffsetRange], earlier: CopyState, last: int | None
) -> set[TopicPartition]:
    """Return the partitions that have lost records since the earlier run, and have none left before their range.

    A record that is left, and is not selected, shows that the deleted ones were not selected either. So does a range
    that has all the `last` records that --last asks for.
    """
    skipped = [
        part._replace(start=left.start, end=part.start)
        for part in chosen
        if (left := earlier.remaining.get(part.topic_partition)) and left.start < part.start
    ]
    existing = source.existing_parts(skipped) if skipped else []
    after_gaps = [part for part, whole in zip(existing, skipped, strict=True) if part.start > whole.start]
    doubtful = _without_records(source, after_gaps)
    if not last or not doubtful:
        return doubtful
    # Offsets do not count records. A range is full if it has a record before its last N - 1.
    ranges = [part for part in chosen if part.topic_partition in doubtful]
    tails = source.last_records(ranges, last - 1)
    return _without_records(source, [part._replace(end=tail.start) for part, tail in zip(ranges, tails, strict=True)])


def _without_records(source: RangeSource, ranges: Sequence[OffsetRange]) -> set[TopicPartition]:
    with_records = {batch.topic_partition for batch in source.first_batches(ranges, SAMPLE_BYTES, 1) if batch.count}
    return {part.topic_partition for part in ranges} - with_records
