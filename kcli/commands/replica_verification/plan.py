"""Comparing the replicas of a partition, as far as all of them were read. Source: ReplicaVerificationTool."""

from collections.abc import Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.replicas import BatchComparison, BatchDifference, LargestLag, ReplicaBatches


def compare(partition: TopicPartition, pieces: Sequence[ReplicaBatches]) -> BatchComparison:
    """Compare pieces that start at the same offset: the batches that all have below their high watermarks."""
    rows = [[batch for batch in piece.batches if batch.last_offset < piece.high_watermark] for piece in pieces]
    next_offset, differences = None, list[BatchDifference]()
    for batches in zip(*rows, strict=False):
        for piece, batch in zip(pieces[1:], batches[1:], strict=True):
            if (batch.last_offset, batch.checksum) != (batches[0].last_offset, batches[0].checksum):
                replicas = (pieces[0].replica, piece.replica)
                differences.append(BatchDifference(partition, replicas, (batches[0], batch)))
        if any(difference.of_offsets for difference in differences):
            break
        next_offset = batches[0].next_offset
    return BatchComparison(next_offset, tuple(differences))


def lag(offsets: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int]) -> LargestLag:
    """The largest lag; of several equal ones the first, in the order of `offsets`."""
    lags = (LargestLag(ends[key] - offset, key, offset) for key, offset in offsets.items())
    return max(lags, key=lambda lag: lag.records)
