"""The groups of `kcli copy --groups`: their offsets on both sides, and the target partitions in which they continue.

If records keep their partitions, a group continues at the copy of its first unread record. If keys move, the read and
the unread records are mixed in the target. So the group must have read all, and continues after the last copies.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.copying import render_groups as render
from kcli.copying.clusters import CopyClusters
from kcli.copying.group_offsets import SOURCE, GroupReader, SourceOffsets, first_unread
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.copying.positions import PositionFinder
from kcli.copying.request import CopyRequest
from kcli.errors import ConfigurationError
from kcli.records.ranges.offset_range import OffsetRange

OffsetsByGroup = Mapping[str, SourceOffsets]


class FollowingGroups:
    """The groups that are to follow a copy, as they were before this run.

    The constructor reads them on both sides, and raises Failure if no group can follow this copy.

    active_sides  the side on which each active group has members
    moved         the groups that earlier runs have moved
    """

    def __init__(
        self,
        request: CopyRequest,
        clusters: CopyClusters,
        routes: Mapping[str, Route],
        earlier: CopyState | None,
        moves_keys: Callable[[Route], bool],
    ) -> None:
        self._request = request
        self._clusters = clusters
        self._routes = routes
        self._route_moves_keys = moves_keys
        self.finder = PositionFinder(
            clusters.source,
            clusters.target,
            request.target,
            names=request.names,
            source_configs={name: clusters.sources.config_values(name) for name in request.names},
            target_configs=clusters.target_configs,
            filter=request.filter,
            changes_ids=request.registers_schemas,
            rate=request.rate,
        )
        self.reader = GroupReader(request, clusters)
        self.moved = earlier.history.moved_groups if earlier else {}
        self._check_copy(earlier)
        self.active_sides = self.reader.active_sides()
        self.source_offsets = self.reader.source_offsets()
        self.target_offsets = self.reader.target_offsets()

    def _check_copy(self, earlier: CopyState | None) -> None:
        if earlier and any(target.untracked_end for target in earlier.history.targets.values()):
            raise ConfigurationError(*render.begun_by_old_release())
        for target, sources in Counter(self._request.names.values()).items():
            if sources > 1:
                raise ConfigurationError(*render.shared_target(target))
        self.check_partitions()
        with self._request.target.named_in_failures():
            # Finding positions and committing both need that.
            if unreadable := self._clusters.target_admin.unreadable_topics(sorted(self._clusters.targets.topics)):
                raise ConfigurationError(*render.target_not_readable(unreadable))

    def check_partitions(self) -> None:
        counts = Counter(tp.topic for tp in self._clusters.partitions if self.moves_keys(tp))
        for topic, count in counts.items():
            if count < self._routes[topic].source_partitions:
                raise ConfigurationError(*render.only_some_partitions(self._routes[topic]))

    def moves_keys(self, source: TopicPartition) -> bool:
        return self._route_moves_keys(self._routes[source.topic])

    def targets(self, partitions: Iterable[TopicPartition]) -> list[TopicPartition]:
        """Return the target partitions that get the records of these source partitions."""
        targets = set[TopicPartition]()
        mixed = set[Route]()
        for tp in partitions:
            if self.moves_keys(tp):
                mixed.add(self._routes[tp.topic])
            else:
                targets.add(self.finder.target_of(tp))
        for route in mixed:
            targets.update(TopicPartition(route.target, number) for number in range(route.target_partitions))
        return sorted(targets)

    def was_moved(self, group: str) -> bool:
        """Return whether an earlier run has moved the group, and nobody has undone that."""
        moved = self.moved.get(group)
        current = self.target_offsets[group]
        return moved is not None and all(
            tp in current and current[tp].offset >= offset for tp, offset in moved.target_offsets.items()
        )

    def without_settled(self, source_offsets: OffsetsByGroup) -> OffsetsByGroup:
        """Leave out the groups that were moved, and have not consumed the source since."""
        return {
            group: offsets
            for group, offsets in source_offsets.items()
            if not self.was_moved(group)
            or self.moved[group].source_offsets != first_unread_offsets(offsets)
            or sorted(self.moved[group].target_offsets) != self.targets(offsets)
        }

    def blocking_backlogs(
        self, source_offsets: OffsetsByGroup, ends: Mapping[TopicPartition, int]
    ) -> dict[str, list[OffsetRange]]:
        """Return the unread ranges of the groups that have a backlog before `ends` in a topic whose keys move."""
        backlogs = {}
        for group, offsets in source_offsets.items():
            unread = [
                OffsetRange(*tp, start, ends[tp])
                for tp, start in first_unread_offsets(offsets).items()
                if self.moves_keys(tp)
            ]
            if parts := self.finder.with_records(unread):
                backlogs[group] = parts
        return backlogs

    def unread(self, group: str, target: TopicPartition, end: int) -> OffsetRange:
        """Return the offsets of a target partition before `end` that a group has not read there."""
        return OffsetRange(*target, first_unread(self.target_offsets[group].get(target)), end)


def active_groups(sides: Mapping[str, str], pending: OffsetsByGroup) -> dict[str, str]:
    """Return a sentence for each group whose members are in the way. A moved group may run in the target."""
    return {group: render.has_members(side) for group, side in sides.items() if side == SOURCE or group in pending}


def first_unread_offsets(offsets: SourceOffsets) -> dict[TopicPartition, int]:
    return {tp: first_unread(committed) for tp, committed in offsets.items()}


def skipping_groups(spans: Mapping[str, Sequence[OffsetRange]], others: Mapping[OffsetRange, int]) -> dict[str, str]:
    """Return a sentence for each group whose spans have records of other producers."""
    sentences = dict[str, str]()
    for group, parts in spans.items():
        if skipped := {span.topic_partition: others[span] for span in parts if span in others}:
            sentences[group] = render.skips(group, skipped)
    return sentences
