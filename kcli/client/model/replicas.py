"""Record batches of replicas, and the results of comparing them."""

from typing import NamedTuple

from kcli.client.model import TopicPartition


class ReplicaData(NamedTuple):
    """A part of a replica's log (record batches as stored), and the replica's high watermark."""

    high_watermark: int
    data: bytes


class BatchSummary(NamedTuple):
    """The fields of a batch that must be equal on all replicas. `next_offset` is the offset after the batch."""

    last_offset: int
    next_offset: int
    checksum: int


class ReplicaBatches(NamedTuple):
    """The batch summaries and high watermark fetched from one replica. `replica` is its broker id."""

    replica: int
    high_watermark: int
    batches: tuple[BatchSummary, ...]


class BatchDifference(NamedTuple):
    """A mismatch between two replicas of a partition: corresponding batches have different offsets or checksums."""

    partition: TopicPartition
    replicas: tuple[int, int]
    batches: tuple[BatchSummary, BatchSummary]

    @property
    def of_offsets(self) -> bool:
        """Whether the batches end at different offsets, in which case later batches cannot be compared."""
        return self.batches[0].last_offset != self.batches[1].last_offset


class BatchComparison(NamedTuple):
    """The differences found between replicas so far, and the offset at which the comparison continues.

    `next_offset` is None if the replicas have no more batches in common.
    """

    next_offset: int | None
    differences: tuple[BatchDifference, ...]


class LargestLag(NamedTuple):
    """The partition in which replica verification is furthest behind, with the number of records left to compare."""

    records: int
    partition: TopicPartition
    offset: int
