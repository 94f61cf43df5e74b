"""Looks up what the source's logs show about the two ends of a copy's ranges. The functions raise Failure."""

from collections.abc import Sequence

from kcli.client.model import TopicPartition
from kcli.copying.journal import CopyState
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import SAMPLE_BYTES, RangeSource


def ended_at_markers(source: RangeSource, left: Sequence[OffsetRange]) -> set[TopicPartition]:
    """Return the partitions whose ranges end at a commit marker. In the journals of 3.0.0, that counts as a cut."""
    ends = source.existing_parts([part._replace(start=part.end, end=part.end + 1) for part in left]) if left else []
    return {batch.topic_partition for batch in source.read(ends, markers=True) if batch.head.is_control}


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
