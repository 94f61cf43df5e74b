"""Compares the replicas of a partition, up to the offset to which all were read. Source: ReplicaVerificationTool."""

from collections.abc import Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.client.model.replicas import BatchComparison, BatchDifference, LargestLag, ReplicaBatches


def compare(partition: TopicPartition, pieces: Sequence[ReplicaBatches]) -> BatchComparison:
    """Compare the batches that a partition's replicas returned for the same offset, up to the lowest high watermark."""
    committed_batches = [
        [batch for batch in piece.batches if batch.last_offset < piece.high_watermark] for piece in pieces
    ]
    next_offset, differences = None, list[BatchDifference]()
    for batches in zip(*committed_batches, strict=False):
        for piece, batch in zip(pieces[1:], batches[1:], strict=True):
            if (batch.last_offset, batch.checksum) != (batches[0].last_offset, batches[0].checksum):
                replicas = (pieces[0].replica, piece.replica)
                differences.append(BatchDifference(partition, replicas, (batches[0], batch)))
        if any(difference.of_offsets for difference in differences):
            break
        next_offset = batches[0].next_offset
    return BatchComparison(next_offset, tuple(differences))


def lag(offsets: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int]) -> LargestLag:
    """Return the largest lag of any partition; on a tie, the first in the order of `offsets`."""
    lags = (LargestLag(ends[partition] - offset, partition, offset) for partition, offset in offsets.items())
    return max(lags, key=lambda lag: lag.records)
