"""LogView: what the core knows about the metadata log, without reading it.

It is updated at every append, truncation and snapshot, so a few numbers show where an epoch ends, and where another log
diverges from this one.
"""

from collections.abc import Iterable, Sequence

from kcli_protocol.ids import RaftEpoch
from kcli_server.raft.rpc import FetchedBatch, OffsetAndEpoch

NOTHING = OffsetAndEpoch(0, RaftEpoch(0))


def is_more_up_to_date(end: OffsetAndEpoch, other: OffsetAndEpoch) -> bool:
    """Return whether a log that ends at `end` is more up to date (by epoch, then offset) than one ending at `other`."""
    return (end.epoch, end.offset) > (other.epoch, other.offset)


class LogView:
    """The offsets, epochs and snapshots of the metadata log, as the Raft core sees them.

    start_offset   first offset kept: 0, or the end of a snapshot
    end_offset     offset of the next record
    flushed        below it everything is on disk
    epochs         (epoch, its first offset in this log), ascending
    snapshots      by their ends, ascending; where start_offset > 0, one of them ends there
    high_watermark below it everything is committed, as far as this node knows
    promised       the furthest end that this node has acknowledged, which other nodes rely on. A log that ends earlier
                   has since been corrupted, and may lack committed records
    """

    def __init__(
        self,
        *,
        start_offset: int = 0,
        end_offset: int = 0,
        epochs: Iterable[tuple[RaftEpoch, int]] = (),
        snapshots: Iterable[OffsetAndEpoch] = (),
        promised: OffsetAndEpoch = NOTHING,
    ) -> None:
        self.start_offset, self.end_offset, self.flushed = start_offset, end_offset, end_offset
        self.epochs = list(epochs)
        self.snapshots = sorted(snapshots)
        self.high_watermark = self.snapshots[-1].offset if self.snapshots else 0
        self.promised = promised
        assert start_offset <= end_offset
        assert start_offset == 0 or any(snapshot.offset == start_offset for snapshot in self.snapshots)

    @property
    def last(self) -> OffsetAndEpoch:
        """The log end offset and the epoch of the last record, which votes compare."""
        return OffsetAndEpoch(self.end_offset, self.epochs[-1][0] if self.epochs else self._epoch_before_start)

    @property
    def is_whole(self) -> bool:
        """Whether the log still has every record that this node has acknowledged to other nodes."""
        return not is_more_up_to_date(self.promised, self.last)

    @property
    def end_for_votes(self) -> OffsetAndEpoch:
        """Return the log position that a candidate must have reached to get this node's vote.

        This is the log end or, if the log has lost records, the end that this node had acknowledged.
        """
        return self.last if self.is_whole else self.promised

    @property
    def latest_snapshot(self) -> OffsetAndEpoch | None:
        return self.snapshots[-1] if self.snapshots else None

    @property
    def _epoch_before_start(self) -> RaftEpoch:
        """The epoch of the record before start_offset; 0 where there is none."""
        for snapshot in self.snapshots:
            if snapshot.offset == self.start_offset:
                return snapshot.epoch
        return RaftEpoch(0)

    def end_of(self, epoch: RaftEpoch) -> OffsetAndEpoch:
        """Return the highest leader epoch in this log that is at most `epoch`, with that epoch's end offset."""
        end = self.end_offset
        for last_epoch, first in reversed(self.epochs):
            if last_epoch <= epoch:
                return OffsetAndEpoch(end, last_epoch)
            end = first
        return OffsetAndEpoch(end, self._epoch_before_start)

    def has_prefix(self, position: OffsetAndEpoch) -> bool:
        """True if a log that ends at `position` is a prefix of this one."""
        end = self.end_of(position.epoch)
        return end.epoch == position.epoch and self.start_offset <= position.offset <= end.offset

    def is_cut_before(self, position: OffsetAndEpoch) -> bool:
        """Return whether a follower's fetch `position` lies before this log's start, so that it needs a snapshot."""
        if self.start_offset == 0:
            return False
        before = self._epoch_before_start
        at_start = position.offset == self.start_offset and position.epoch != before
        return position.offset < self.start_offset or position.epoch < before or at_start

    def truncation_point(self, leader_end: OffsetAndEpoch) -> int:
        """Return the offset to which a follower must truncate, given the leader's end of their last common epoch."""
        own = self.end_of(leader_end.epoch)
        return min(own.offset, leader_end.offset) if own.epoch == leader_end.epoch else own.offset

    def append_as_leader(self, end_offset: int, epoch: RaftEpoch) -> None:
        """Record that the leader of `epoch` has appended up to `end_offset`."""
        assert end_offset >= self.end_offset
        if end_offset > self.end_offset:
            self._extend(epoch, self.end_offset)
            self.end_offset = end_offset

    def append_fetched(self, batches: Sequence[FetchedBatch]) -> None:
        """Record that batches fetched from a leader were appended."""
        for batch in batches:
            assert batch.base_offset == self.end_offset
            self._extend(batch.epoch, batch.base_offset)
            self.end_offset = batch.end_offset

    def truncate_to(self, end_offset: int) -> None:
        assert self.high_watermark <= end_offset <= self.end_offset, "committed records are never truncated"
        self.end_offset, self.flushed = end_offset, min(self.flushed, end_offset)
        self.epochs = [(epoch, first) for epoch, first in self.epochs if first < end_offset]
        if not self.is_whole:  # records that a leader lacks were never committed, nor were any later ones
            self.promised = self.last

    def start_at(self, snapshot: OffsetAndEpoch) -> None:
        """Record that the whole log was replaced by `snapshot`."""
        self.start_offset = self.end_offset = self.flushed = snapshot.offset
        self.epochs = []
        self.snapshots = [snapshot]
        self.high_watermark = max(self.high_watermark, snapshot.offset)
        if self.promised.offset <= snapshot.offset and not self.is_whole:  # what it replaced was of a lost epoch
            self.promised = snapshot

    def snapshot_taken(self, snapshot: OffsetAndEpoch) -> None:
        assert self.start_offset < snapshot.offset <= self.high_watermark
        self.snapshots = sorted({*self.snapshots, snapshot})

    def start_moved(self, offset: int) -> None:
        """Record that the records and snapshots before `offset`, the end of a snapshot, were deleted."""
        assert self.start_offset <= offset <= self.high_watermark
        self.snapshots = [snapshot for snapshot in self.snapshots if snapshot.offset >= offset]
        assert self.snapshots[0].offset == offset, "a log starts where a snapshot ends"
        ends = [first for _, first in self.epochs[1:]] + [self.end_offset]
        self.epochs = [
            (e, max(first, offset)) for (e, first), end in zip(self.epochs, ends, strict=True) if end > offset
        ]
        self.start_offset = offset

    def _extend(self, epoch: RaftEpoch, first: int) -> None:
        last = self.last.epoch
        assert epoch >= last, "epochs never fall along a log"
        if not self.epochs or epoch > last:
            self.epochs.append((epoch, first))
