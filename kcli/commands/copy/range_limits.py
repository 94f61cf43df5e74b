"""Looks up what the source's logs show about the two ends of a copy's ranges. The functions raise Failure."""

from collections.abc import Sequence

from kcli.client.model import TopicPartition
from kcli.commands.copy.journal import CopyState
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


def cut_off(source: RangeSource, chosen: Sequence[OffsetRange], earlier: CopyState) -> set[TopicPartition]:
    """Return the partitions that have lost records since the earlier run, and have none left before their range.

    Only a record that is left, and is not selected, shows that the deleted ones were not selected either.
    """
    skipped = [
        part._replace(start=left.start, end=part.start)
        for part in chosen
        if (left := earlier.remaining.get(part.topic_partition)) and left.start < part.start
    ]
    existing = source.existing_parts(skipped) if skipped else []
    after_gaps = [part for part, whole in zip(existing, skipped, strict=True) if part.start > whole.start]
    with_records = {batch.topic_partition for batch in source.first_batches(after_gaps, SAMPLE_BYTES, 1)}
    return {part.topic_partition for part in after_gaps} - with_records
