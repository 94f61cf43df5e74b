"""StagedWrites: the partitions with staged batches that are not written yet.

All requests of one socket read stage their batches; then each log is written once, with one system call. Before
anything awaits, answers or reads, `flush` has to be called.
"""

from typing import Protocol


class Writable(Protocol):
    def write(self) -> None:
        """Write what is staged; failures are the partition's own to report."""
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
