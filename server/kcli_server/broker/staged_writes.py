"""StagedWrites: the partitions with staged batches that are not written yet.

All requests of one socket read stage their batches; then each log is written once, with one system call. `flush` must
be called before anything awaits, responds or reads.
"""

from typing import Protocol


class Writable(Protocol):
    def write(self) -> None:
        """Write the staged batches. The partition reports any failure itself."""
        ...


class StagedWrites:
    def __init__(self) -> None:
        self.partitions: dict[Writable, None] = {}  # a partition adds itself when it stages a batch

    def flush(self) -> None:
        if self.partitions:
            partitions = self.partitions
            self.partitions = {}
            for partition in partitions:
                partition.write()
