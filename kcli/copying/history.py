"""What all runs of a copy have copied, and with which producers. Groups need that to follow the copy. Pure."""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.records.ranges.offset_range import OffsetRange, merged


class TargetHistory(NamedTuple):
    """The copies in one target partition.

    start           the partition's end offset before the first run
    records         how many records were copied to it; too few if an earlier release has not counted them
    untracked_end   0, or the end of the copies of a release that saved no producer IDs. No group can follow those
    """

    start: int
    records: int = 0
    untracked_end: int = 0


class MovedGroup(NamedTuple):
    """The offsets that a group had in the source, and those that the copy has committed for them in the target."""

    source_offsets: Mapping[TopicPartition, int]
    target_offsets: Mapping[TopicPartition, int]


class CopyHistory(NamedTuple):
    """The part of a journal that outlasts complete runs. It grows with the runs, and not with the records.

    ranges          the source offsets that completed rounds have covered, sorted and merged
    left            the offsets within `ranges` whose records could not be copied
    producer_ids    the producers that may have written copies
    created_topics  the targets that the copy has created, until they have the timestamp configs of their sources
    """

    ranges: Sequence[OffsetRange] = ()
    left: Sequence[OffsetRange] = ()
    producer_ids: frozenset[int] = frozenset()
    targets: Mapping[TopicPartition, TargetHistory] = {}
    moved_groups: Mapping[str, MovedGroup] = {}
    created_topics: frozenset[str] = frozenset()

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
