"""The leader epochs of a log, each with its first offset. They show where the logs of two replicas diverge.

A new epoch does not wait for its file: after a crash, the epochs of the segments that are recovered are read from the
headers of their batches.
Source: KIP-101, KIP-279.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable

UNDEFINED = (-1, -1)


class LeaderEpochCache:
    """A log's leader epochs and their start offsets, both strictly increasing."""

    __slots__ = ("_epochs", "_starts", "dirty", "latest")

    def __init__(self, entries: Iterable[tuple[int, int]] = ()) -> None:
        self._epochs: list[int] = []
        self._starts: list[int] = []
        self.latest: int | None = None
        for epoch, start in entries:
            self.assign(epoch, start)
        self.dirty = False  # whether the file is out of date

    def replace(self, entries: list[tuple[int, int]]) -> None:
        """Replace all entries."""
        if entries != self.entries:
            self._epochs = [epoch for epoch, _ in entries]
            self._starts = [start for _, start in entries]
            self._on_changed()

    @property
    def entries(self) -> list[tuple[int, int]]:
        """(epoch, first offset), oldest first."""
        return list(zip(self._epochs, self._starts, strict=True))

    def assign(self, epoch: int, start: int) -> None:
        """Record that `epoch` begins at `start`. A known epoch keeps its start; contradicting entries are removed."""
        if epoch < 0 or (self._epochs and self._epochs[-1] == epoch and self._starts[-1] <= start):
            return
        at = min(bisect_left(self._epochs, epoch), bisect_left(self._starts, start))
        del self._epochs[at:]
        del self._starts[at:]
        self._epochs.append(epoch)
        self._starts.append(start)
        self._on_changed()

    def end_offset_for(self, epoch: int, leo: int) -> tuple[int, int]:
        """Return the largest known leader epoch <= `epoch`, and its exclusive end offset.

        The latest epoch ends at `leo`. An epoch before the first known epoch is returned with that epoch's start
        offset. Returns UNDEFINED for an epoch that this log has not reached, and for -1.
        """
        if epoch < 0 or not self._epochs or epoch > self._epochs[-1]:
            return UNDEFINED
        if epoch == self._epochs[-1]:
            return epoch, leo
        at = bisect_right(self._epochs, epoch)
        return self._epochs[at - 1] if at else epoch, self._starts[at]

    def epoch_of(self, offset: int) -> int | None:
        """The leader epoch in which the record at `offset` was written; None before the first known one."""
        at = bisect_right(self._starts, offset)
        return self._epochs[at - 1] if at else None

    def truncate_end(self, offset: int) -> None:
        """Remove the epochs that begin at or after `offset`."""
        keep = bisect_left(self._starts, offset)
        if keep < len(self._starts):
            del self._epochs[keep:]
            del self._starts[keep:]
            self._on_changed()

    def truncate_start(self, offset: int) -> None:
        """Remove the epochs that end at or before `offset`, and raise the oldest remaining start offset to `offset`."""
        first = bisect_right(self._starts, offset) - 1
        if first < 0 or (first == 0 and self._starts[0] == offset):
            return
        del self._epochs[:first]
        del self._starts[:first]
        self._starts[0] = offset
        self.dirty = True

    def clear(self) -> None:
        self.replace([])

    def _on_changed(self) -> None:
        self.latest = self._epochs[-1] if self._epochs else None
        self.dirty = True
