"""`kcli copy --groups` before the copy: rejects the groups that cannot move, and finds what a move would lose."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import chain

from kcli.client.model import TopicPartition
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import render_groups as render
from kcli.copying.alignment import Position
from kcli.copying.clusters import CopyClusters
from kcli.copying.following_groups import (
    FollowingGroups,
    OffsetsByGroup,
    active_groups,
    first_unread_offsets,
    skipping_groups,
)
from kcli.copying.group_offsets import first_unread
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan
from kcli.copying.render_groups import GroupResult, PartitionMove
from kcli.copying.request import CopyRequest
from kcli.copying.risks import Risks
from kcli.errors import ConfigurationError, Failure
from kcli.records.ranges.offset_range import OffsetRange
from kcli.report import Report
from kcli_protocol.special_timestamps import LATEST


class GroupCheck:
    """Checks the groups without changing anything. The constructor and the methods raise Failure.

    checked_ends  the offset in each target partition up to which `check` has looked for other producers' records
    """

    def __init__(
        self,
        request: CopyRequest,
        clusters: CopyClusters,
        risks: Risks,
        copy_plan: CopyPlan,
        earlier: CopyState | None,
        groups: FollowingGroups,
    ) -> None:
        self._request = request
        self._clusters = clusters
        self._risks = risks
        self._plan = copy_plan
        self._earlier = earlier
        self._groups = groups
        self.checked_ends: Mapping[TopicPartition, int] = {}
        self._pending = groups.without_settled(groups.source_offsets)
        self._active = active_groups(groups.active_sides, self._pending)
        for group, offsets in groups.source_offsets.items():
            if not offsets:
                # Its members may not have committed yet.
                self._require_inactive()
                raise ConfigurationError(*render.no_offsets(group, sorted(request.names)))
        self._backlogs = groups.blocking_backlogs(
            self._pending, {part.topic_partition: part.end for part in copy_plan.ranges}
        )

    def _require_inactive(self) -> None:
        if self._active:
            lines = [render.failure(group, problem) for group, problem in self._active.items()]
            raise Failure("\n".join(lines), f"{NOTHING_CHANGED} {render.STOP_CONSUMERS}")

    def check(self) -> None:
        """Reject the groups that cannot move, unless this is a dry run, and report what a move would lose."""
        if not self._request.dry_run:
            self._require_inactive()
            if self._backlogs:
                lines = [render.failure(group, render.has_backlog(parts)) for group, parts in self._backlogs.items()]
                raise Failure("\n".join(lines), NOTHING_CHANGED)
        for sentence in self._overwritten_offsets() + self._skipped_older_records():
            self._risks.note_loss(sentence)

    def with_preview(self, report: Report) -> Report:
        """Add each group's backlog to the report of a dry run."""
        whole = self._clusters.source.existing_parts([part._replace(start=0) for part in self._plan.ranges])
        logs = {log.topic_partition: log for log in whole}
        results = []
        for group, offsets in self._groups.source_offsets.items():
            blocking = {part.topic_partition for part in self._backlogs.get(group, ())}
            moves = []
            for tp, committed in offsets.items():
                backlog = max(logs[tp].end - max(logs[tp].start, first_unread(committed)), 0)
                has_only_markers = self._groups.moves_keys(tp) and tp not in blocking
                moves.append(
                    PartitionMove(tp, committed and committed.offset, None, 0 if has_only_markers else backlog)
                )
            problem = self._active.get(group) or (render.has_backlog(self._backlogs[group]) if blocking else None)
            results.append(GroupResult(group, moves, problem, is_moved_earlier=group not in self._pending))
        advice = render.STOP_CONSUMERS if self._active else report.advice
        return render.with_groups(report._replace(advice=advice), results, dry_run=True)

    def _overwritten_offsets(self) -> list[str]:
        """Return a sentence for each group whose offsets in the target would change."""
        existing = dict[str, dict[TopicPartition, int]]()
        for group, offsets in self._pending.items():
            committed = self._groups.target_offsets[group]
            existing[group] = {tp: committed[tp].offset for tp in self._groups.targets(offsets) if tp in committed}
        known = self._known_positions({group: self._pending[group] for group in existing if existing[group]})
        sentences = []
        for group, current in existing.items():
            positions = known.get(group, {})
            passed = {
                tp: OffsetRange(*tp, positions[tp], end) for tp, end in current.items() if end > positions.get(tp, end)
            }
            if passed and not self._groups.was_moved(group):
                sentences.append(render.is_ahead(group, [*passed.values()]))
            if overwritten := [tp for tp in current if tp not in passed and positions.get(tp) != current[tp]]:
                sentences.append(render.overwrites(group, overwritten))
        return sentences

    def _known_positions(self, source_offsets: OffsetsByGroup) -> dict[str, dict[TopicPartition, int]]:
        """Return the groups' target offsets as far as earlier runs decide them."""
        earlier = self._earlier
        if earlier is None:
            return {}
        growing = {part.topic for part in self._plan.ranges if part.length}
        committed = defaultdict[TopicPartition, set[int]](set)
        mixed = set[TopicPartition]()
        for tp, offset in chain.from_iterable(
            first_unread_offsets(offsets).items() for offsets in source_offsets.values()
        ):
            is_known = tp in earlier.remaining and self._groups.finder.target_of(tp) in earlier.history.targets
            if self._groups.moves_keys(tp):
                if tp.topic not in growing:
                    mixed.add(tp)
            elif is_known and offset <= earlier.remaining[tp].start:
                committed[tp].add(offset)
        translations = self._groups.finder.translate(committed, earlier)
        ends = self._groups.finder.after_last_copies(
            earlier.history.targets.keys() & self._groups.targets(mixed), earlier
        )
        known = {}
        for group, offsets in source_offsets.items():
            known[group] = dict(ends)
            for tp, offset in first_unread_offsets(offsets).items():
                if isinstance(position := translations.get(tp, {}).get(offset), Position):
                    known[group][self._groups.finder.target_of(tp)] = position.offset
        return known

    def _skipped_older_records(self) -> list[str]:
        """Return a sentence for each group that would skip records from before the first copy."""
        targets = [
            tp for tp in self._groups.targets(self._clusters.partitions) if tp.topic in self._clusters.targets.topics
        ]
        with self._request.target.named_in_failures():
            starts = self._clusters.target.offsets(dict.fromkeys(targets, LATEST))
        if self._earlier:
            starts |= {target: history.start for target, history in self._earlier.history.targets.items()}
        self.checked_ends = starts
        spans = {
            group: [self._groups.unread(group, tp, starts[tp]) for tp in self._groups.targets(offsets) if tp in starts]
            for group, offsets in self._pending.items()
        }
        others = self._groups.finder.other_records({*chain(*spans.values())}, ())
        return [f"{sentence} {render.USE_EMPTY_TOPIC}" for sentence in skipping_groups(spans, others).values()]
