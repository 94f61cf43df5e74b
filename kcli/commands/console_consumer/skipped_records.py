"""Counts the records that a group has committed although the consumer's filter did not print them."""

from collections import defaultdict
from collections.abc import Mapping

from kcli.client.model import TopicPartition
from kcli.client.pipeline.decoding import FetchedBatch


class SkippedRecords:
    """`count` is the number of skipped records before the `committed` offsets of this member."""

    def __init__(self) -> None:
        self.count = 0
        self.committed: dict[TopicPartition, int] = {}
        # The counts by the offset after their batch, so that a batch that is read again counts once.
        self._uncommitted = defaultdict[TopicPartition, dict[int, int]](dict)

    def add(self, batch: FetchedBatch, next_offset: int, printed_count: int) -> None:
        """Note that a batch was searched up to `next_offset`."""
        is_finished = next_offset >= batch.end
        searched = batch.count if is_finished else sum(record.offset < next_offset for record in batch.records())
        if searched > printed_count:
            self._uncommitted[batch.topic_partition][next_offset] = searched - printed_count

    def on_committed(self, offsets: Mapping[TopicPartition, int]) -> None:
        self.committed |= offsets
        for partition, offset in offsets.items():
            counts = self._uncommitted[partition]
            self.count += sum(counts.pop(next_offset) for next_offset in list(counts) if next_offset <= offset)
