"""What all runs of a copy have copied, and with which producers. Groups need that to follow the copy. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.records.ranges.offset_range import OffsetRange, merged


class TargetHistory(NamedTuple):
    """The copies in one target partition.

    start           the partition's end offset before the first run
    records         how many records were copied to it, not counting those before `untracked_end`
    untracked_end   any record before this offset may be a copy, written by a release that saved no producer IDs
    """

    start: int
    records: int = 0
    untracked_end: int = 0


class CopyHistory(NamedTuple):
    """The part of a journal that outlasts complete runs. It grows with the runs, and not with the records.

    ranges        the source offsets that completed rounds have covered, sorted and merged
    left          the offsets within `ranges` whose records could not be copied
    producer_ids  the producers that may have written copies
    targets       has only the partitions of routes that keep their partition count
    """

    ranges: Sequence[OffsetRange] = ()
    left: Sequence[OffsetRange] = ()
    producer_ids: frozenset[int] = frozenset()
    targets: Mapping[TopicPartition, TargetHistory] = {}

    def with_starts(self, ends: Mapping[TopicPartition, int]) -> CopyHistory:
        """Add the target partitions that no run has known yet, with their end offsets."""
        return self._replace(targets={**{tp: TargetHistory(end) for tp, end in ends.items()}, **self.targets})

    def with_producers(self, producer_ids: Iterable[int]) -> CopyHistory:
        return self._replace(producer_ids=self.producer_ids.union(producer_ids))

    def after_round(
        self, ranges: Iterable[OffsetRange], left: Iterable[OffsetRange], records: Mapping[TopicPartition, int]
    ) -> CopyHistory:
        """Add a completed round, which has written `records` to each target partition."""
        targets = dict(self.targets)
        for tp in records.keys() & targets.keys():
            targets[tp] = targets[tp]._replace(records=targets[tp].records + records[tp])
        return self._replace(ranges=merged([*self.ranges, *ranges]), left=merged([*self.left, *left]), targets=targets)
