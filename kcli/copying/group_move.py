"""`kcli copy --groups`: checks the groups before a copy, and commits their offsets in the target after it.

If records keep their partitions, a group continues at the copy of its first unread record. If keys move, the read and
the unread records are mixed in the target. So the group must have read all, and continues after the last copies.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import chain

from kcli.changes.execution import Change, NoPrompt, execute_change
from kcli.changes.resources import topic_ids
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.command_line import options, suggestions
from kcli.command_line.advice_lines import advice_line
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import render_groups as render
from kcli.copying.alignment import Cause, NoPosition, Position
from kcli.copying.clusters import CopyClusters
from kcli.copying.group_offsets import SOURCE, TARGET, GroupReader, SourceOffsets, first_unread
from kcli.copying.history import MovedGroup
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.copying.positions import PositionFinder, Translation
from kcli.copying.render import CopyPlan
from kcli.copying.render_groups import GroupResult, PartitionMove
from kcli.copying.request import CopyRequest
from kcli.copying.risks import Risks
from kcli.errors import ConfigurationError, Failure
from kcli.groups.changes import CommittedOffsets, GroupPartition
from kcli.records.ranges.offset_range import OffsetRange
from kcli.report import Report
from kcli_protocol.special_timestamps import LATEST

OffsetsByGroup = Mapping[str, SourceOffsets]


class GroupMove:
    """Moves consumer groups to a copy. It never changes their offsets in the source.

    The constructor reads the groups on both sides, and raises Failure if they cannot follow the copy. So do the
    methods, except `commit`.

    checked_ends  the offset in each target partition up to which `check` has looked for other producers' records
    moved_groups  the groups that this or an earlier run has moved
    """

    def __init__(
        self,
        request: CopyRequest,
        clusters: CopyClusters,
        risks: Risks,
        copy_plan: CopyPlan,
        earlier: CopyState | None,
        moves_keys: Callable[[Route], bool],
    ) -> None:
        self._request = request
        self._clusters = clusters
        self._risks = risks
        self._plan = copy_plan
        self._earlier = earlier
        self._route_moves_keys = moves_keys
        self._finder = PositionFinder(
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
        self.checked_ends: Mapping[TopicPartition, int] = {}
        self.moved_groups = dict(earlier.history.moved_groups) if earlier else {}
        self._resources = CommittedOffsets(clusters.target_admin, request.target.connection)
        self._reader = GroupReader(request, clusters)
        self._check_copy()
        active_sides = self._reader.active_sides()
        self._offsets = self._reader.source_offsets()
        self._target_offsets = self._reader.target_offsets()
        self._pending = self._without_settled(self._offsets)
        self._active = _active_groups(active_sides, self._pending)
        for group, offsets in self._offsets.items():
            if not offsets:
                # Its members may not have committed yet.
                self._require_inactive()
                raise ConfigurationError(*render.no_offsets(group, sorted(request.names)))
        self._backlogs = self._blocking_backlogs(
            self._pending, {part.topic_partition: part.end for part in copy_plan.ranges}
        )

    def _check_copy(self) -> None:
        if self._earlier and any(target.untracked_end for target in self._earlier.history.targets.values()):
            raise ConfigurationError(*render.begun_by_old_release())
        for target, sources in Counter(self._request.names.values()).items():
            if sources > 1:
                raise ConfigurationError(*render.shared_target(target))
        self._check_partitions()
        with self._request.target.named_in_failures():
            # Finding positions and committing both need that.
            if unreadable := self._clusters.target_admin.unreadable_topics(sorted(self._clusters.targets.topics)):
                raise ConfigurationError(*render.target_not_readable(unreadable))

    def _check_partitions(self) -> None:
        counts = Counter(tp.topic for tp in self._clusters.partitions if self._moves_keys(tp))
        for topic, count in counts.items():
            if count < self._plan.routes[topic].source_partitions:
                raise ConfigurationError(*render.only_some_partitions(self._plan.routes[topic]))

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
        for group, offsets in self._offsets.items():
            blocking = {part.topic_partition for part in self._backlogs.get(group, ())}
            moves = []
            for tp, committed in offsets.items():
                backlog = max(logs[tp].end - max(logs[tp].start, first_unread(committed)), 0)
                has_only_markers = self._moves_keys(tp) and tp not in blocking
                moves.append(
                    PartitionMove(tp, committed and committed.offset, None, 0 if has_only_markers else backlog)
                )
            problem = self._active.get(group) or (render.has_backlog(self._backlogs[group]) if blocking else None)
            results.append(GroupResult(group, moves, problem, is_moved_earlier=group not in self._pending))
        advice = render.STOP_CONSUMERS if self._active else report.advice
        return render.with_groups(report._replace(advice=advice), results, dry_run=True)

    def _moves_keys(self, source: TopicPartition) -> bool:
        return self._route_moves_keys(self._plan.routes[source.topic])

    def _targets(self, partitions: Iterable[TopicPartition]) -> list[TopicPartition]:
        """Return the target partitions that get the records of these source partitions."""
        targets = set[TopicPartition]()
        mixed = set[Route]()
        for tp in partitions:
            if self._moves_keys(tp):
                mixed.add(self._plan.routes[tp.topic])
            else:
                targets.add(self._finder.target_of(tp))
        for route in mixed:
            targets.update(TopicPartition(route.target, number) for number in range(route.target_partitions))
        return sorted(targets)

    def _was_moved(self, group: str) -> bool:
        """Return whether an earlier run has moved the group, and nobody has undone that."""
        moved = self.moved_groups.get(group)
        current = self._target_offsets[group]
        return moved is not None and all(
            tp in current and current[tp].offset >= offset for tp, offset in moved.target_offsets.items()
        )

    def _without_settled(self, source_offsets: OffsetsByGroup) -> OffsetsByGroup:
        """Leave out the groups that were moved, and have not consumed the source since."""
        return {
            group: offsets
            for group, offsets in source_offsets.items()
            if not self._was_moved(group)
            or self.moved_groups[group].source_offsets != _numbers(offsets)
            or sorted(self.moved_groups[group].target_offsets) != self._targets(offsets)
        }

    def _blocking_backlogs(
        self, source_offsets: OffsetsByGroup, ends: Mapping[TopicPartition, int]
    ) -> dict[str, list[OffsetRange]]:
        """Return the unread ranges of the groups that have a backlog before `ends` in a topic whose keys move."""
        backlogs = {}
        for group, offsets in source_offsets.items():
            unread = [
                OffsetRange(*tp, start, ends[tp]) for tp, start in _numbers(offsets).items() if self._moves_keys(tp)
            ]
            if parts := self._finder.with_records(unread):
                backlogs[group] = parts
        return backlogs

    def _overwritten_offsets(self) -> list[str]:
        """Return a sentence for each group whose offsets in the target would change."""
        existing = dict[str, dict[TopicPartition, int]]()
        for group, offsets in self._pending.items():
            committed = self._target_offsets[group]
            existing[group] = {tp: committed[tp].offset for tp in self._targets(offsets) if tp in committed}
        known = self._known_positions({group: self._pending[group] for group in existing if existing[group]})
        sentences = []
        for group, current in existing.items():
            positions = known.get(group, {})
            passed = {
                tp: OffsetRange(*tp, positions[tp], end) for tp, end in current.items() if end > positions.get(tp, end)
            }
            if passed and not self._was_moved(group):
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
        for tp, offset in chain.from_iterable(_numbers(offsets).items() for offsets in source_offsets.values()):
            is_known = tp in earlier.remaining and self._finder.target_of(tp) in earlier.history.targets
            if self._moves_keys(tp):
                if tp.topic not in growing:
                    mixed.add(tp)
            elif is_known and offset <= earlier.remaining[tp].start:
                committed[tp].add(offset)
        translations = self._finder.translate(committed, earlier)
        ends = self._finder.after_last_copies(earlier.history.targets.keys() & self._targets(mixed), earlier)
        known = {}
        for group, offsets in source_offsets.items():
            known[group] = dict(ends)
            for tp, offset in _numbers(offsets).items():
                if isinstance(position := translations.get(tp, {}).get(offset), Position):
                    known[group][self._finder.target_of(tp)] = position.offset
        return known

    def _skipped_older_records(self) -> list[str]:
        """Return a sentence for each group that would skip records from before the first copy."""
        targets = [tp for tp in self._targets(self._clusters.partitions) if tp.topic in self._clusters.targets.topics]
        with self._request.target.named_in_failures():
            starts = self._clusters.target.offsets(dict.fromkeys(targets, LATEST))
        if self._earlier:
            starts |= {target: history.start for target, history in self._earlier.history.targets.items()}
        self.checked_ends = starts
        spans = {
            group: [self._unread(group, tp, starts[tp]) for tp in self._targets(offsets) if tp in starts]
            for group, offsets in self._pending.items()
        }
        others = self._finder.other_records({*chain(*spans.values())}, ())
        return [f"{sentence} {render.USE_EMPTY_TOPIC}" for sentence in _skips(spans, others).values()]

    def _skipped_among_copies(self, results: Iterable[GroupResult], state: CopyState) -> dict[str, str]:
        """Return a sentence for each group that would skip other records after the first copy."""
        spans = defaultdict[str, list[OffsetRange]](list)
        for result in results:
            for target, offset in result.target_offsets.items():
                span = self._unread(result.group, target, offset)
                spans[result.group].append(span._replace(start=max(span.start, state.history.targets[target].start)))
        return _skips(spans, self._finder.others_among_copies({*chain(*spans.values())}, state))

    def _unread(self, group: str, target: TopicPartition, end: int) -> OffsetRange:
        """Return the offsets of a target partition before `end` that a group has not read there."""
        return OffsetRange(*target, first_unread(self._target_offsets[group].get(target)), end)

    def commit(self, state: CopyState) -> list[GroupResult]:
        """Commit the offsets of each group whose positions are all exact, and return the result of every group."""
        options.report_journal_entry(None)
        if not state.is_complete:
            return [GroupResult(group, (), render.INCOMPLETE) for group in self._request.groups]
        try:
            return self._commit(state)
        except Failure as failure:
            return [GroupResult(group, (), suggestions.failure_text(failure)) for group in self._request.groups]

    @property
    def undo_advice(self) -> str | None:
        if self._resources.entry is None:
            return None
        cluster = suggestions.without_implied(suggestions.printable_options(self._request.target.options))
        return f"To undo the commits: {advice_line(('undo', self._resources.entry), cluster)}"

    def _commit(self, state: CopyState) -> list[GroupResult]:
        self._check_partitions()
        with self._request.target.named_in_failures():
            ids = topic_ids(self._clusters.target_admin, set(self._request.names.values()))
        # The applications may have run during the copy.
        source_offsets = self._reader.source_offsets()
        pending = self._without_settled(source_offsets)
        results = self._positions(pending, state)
        for group, sentence in self._skipped_among_copies(results.values(), state).items():
            if self._request.yes:
                self._risks.warn(sentence)
            else:
                results[group] = GroupResult(group, (), f"{sentence}\n{render.USE_EMPTY_TOPIC} {render.SKIP_ANYWAY}")
        results |= {group: self._settled(group, state) for group in source_offsets.keys() - pending.keys()}
        if any(result.problem is None for result in results.values()):
            self._confirm_left_records(state)
        for group, problem in self._changed_groups(source_offsets, pending).items():
            results[group] = GroupResult(group, (), f"{problem}\n{render.STOP_CONSUMERS}")
        new = dict[GroupPartition, CommittedOffset | None]()
        for group, offsets in pending.items():
            new |= self._new_offsets(results[group], offsets)
        previous = {(group, target): self._target_offsets[group].get(target) for group, target in new}
        with self._request.target.named_in_failures():
            change = Change(self._resources, previous, new, "copy", ids, is_derived=True)
            errors = execute_change(change, NoPrompt.CONFIRMED)
        for (group, target), error in errors.items():
            if error is not None:
                results[group] = GroupResult(group, (), render.commit_failed(target, error.message))
        for group, offsets in pending.items():
            if results[group].problem is None:
                self.moved_groups[group] = MovedGroup(_numbers(offsets), results[group].target_offsets)
        return [results[group] for group in source_offsets]

    def _positions(self, source_offsets: OffsetsByGroup, state: CopyState) -> dict[str, GroupResult]:
        """Return where each group continues, or why that is unknown."""
        committed = defaultdict[TopicPartition, set[int]](set)
        for offsets in source_offsets.values():
            for tp, offset in _numbers(offsets).items():
                committed[tp].add(offset)
        mixed = [tp for tp in committed if self._moves_keys(tp)]
        translations = self._finder.translate({tp: committed[tp] for tp in committed.keys() - mixed}, state)
        source_ends = self._clusters.source.offsets(dict.fromkeys(mixed, LATEST), committed=False) if mixed else {}
        for tp, end in source_ends.items():
            translations[tp] = {
                offset: NoPosition(Cause.AFTER_THE_LOG, offset) for offset in committed[tp] if offset > end
            }
        ends = self._finder.after_last_copies(self._targets(mixed), state)
        results = {group: self._result(group, offsets, translations, ends) for group, offsets in source_offsets.items()}
        copied_ends = {tp: part.start for tp, part in state.remaining.items()}
        for group, parts in self._blocking_backlogs(source_offsets, copied_ends).items():
            results[group] = GroupResult(group, (), render.has_backlog(parts))
        return results

    def _result(
        self,
        group: str,
        offsets: SourceOffsets,
        translations: Mapping[TopicPartition, Translation],
        ends: Mapping[TopicPartition, int],
    ) -> GroupResult:
        """`ends` has the offsets after the last copies, for the topics whose keys move."""
        moves = []
        target_offsets = {tp: ends[tp] for tp in self._targets(offsets) if tp in ends}
        unknown = dict[TopicPartition, NoPosition]()
        for tp, committed in offsets.items():
            position = translations[tp].get(first_unread(committed))
            if position is None:
                moves.append(PartitionMove(tp, committed and committed.offset, None, 0))
            elif isinstance(position, Position):
                moves.append(PartitionMove(tp, committed and committed.offset, position.offset, position.backlog))
                target_offsets[self._finder.target_of(tp)] = position.offset
            else:
                unknown[tp] = position
        if unknown:
            return GroupResult(group, (), render.no_positions(unknown))
        return GroupResult(group, moves, target_offsets=target_offsets)

    def _settled(self, group: str, state: CopyState) -> GroupResult:
        offsets = self._offsets[group]
        current = {tp: self._target_offsets[group][tp].offset for tp in self._targets(offsets)}
        moves = []
        for tp, committed in offsets.items():
            target_offset = backlog = None
            if not self._moves_keys(tp):
                target = self._finder.target_of(tp)
                target_offset = current[target]
                backlog = max(state.written[target].offset - target_offset, 0) if target in state.written else 0
            moves.append(PartitionMove(tp, committed and committed.offset, target_offset, backlog))
        return GroupResult(group, moves, target_offsets=current, is_moved_earlier=True)

    def _confirm_left_records(self, state: CopyState) -> None:
        """Ask if the source has grown since the ranges were chosen, unless the user has chosen their ends."""
        if self._request.has_end:
            return
        source = self._clusters.source
        ends = source.offsets(dict.fromkeys(state.remaining, LATEST))
        left = self._finder.with_records(part._replace(end=ends[tp]) for tp, part in state.remaining.items())
        lines = [render.source_has_grown(left)] if left else []
        blocked = source.open_transactions(self._clusters.partitions)
        if not any(warning.startswith(tuple(blocked)) for warning in self._risks.warnings):
            lines += blocked
        if lines:
            self._risks.confirm_move("\n".join(lines))

    def _new_offsets(self, result: GroupResult, source_offsets: SourceOffsets) -> dict[GroupPartition, CommittedOffset]:
        """Return the commits that move a group. One that was moved before does not go backwards."""
        group = result.group
        current = self._target_offsets[group]
        ahead = []
        if self._was_moved(group):
            ahead = [tp for tp, offset in result.target_offsets.items() if first_unread(current.get(tp)) > offset]
        if ahead:
            self._risks.warn(render.stays_ahead(group, ahead))
        originals = {
            self._finder.target_of(tp): offset for tp, offset in source_offsets.items() if not self._moves_keys(tp)
        }
        new = {}
        for tp, offset in result.target_offsets.items():
            if tp not in ahead and (tp not in current or current[tp].offset != offset):
                # A leader epoch belongs to one log, but the metadata belongs to the application.
                new[group, tp] = (originals.get(tp) or CommittedOffset(0)).without_epoch()._replace(offset=offset)
        return new

    def _changed_groups(self, translated: OffsetsByGroup, pending: OffsetsByGroup) -> dict[str, str]:
        """Return a sentence for each group that has run since its offsets were read."""
        problems = dict[str, str]()
        target_offsets = self._reader.target_offsets()
        for group, offsets in self._reader.source_offsets().items():
            before, now = self._target_offsets[group], target_offsets[group]
            if offsets != translated[group] or offsets.keys() != self._offsets[group].keys():
                problems[group] = render.has_committed(SOURCE)
            elif group in pending and any(before.get(tp) != now.get(tp) for tp in self._targets(offsets)):
                problems[group] = render.has_committed(TARGET)
        return problems | _active_groups(self._reader.active_sides(), pending)


def _active_groups(sides: Mapping[str, str], pending: OffsetsByGroup) -> dict[str, str]:
    """Return a sentence for each group whose members are in the way. A moved group may run in the target."""
    return {group: render.has_members(side) for group, side in sides.items() if side == SOURCE or group in pending}


def _numbers(offsets: SourceOffsets) -> dict[TopicPartition, int]:
    return {tp: first_unread(committed) for tp, committed in offsets.items()}


def _skips(spans: Mapping[str, Sequence[OffsetRange]], others: Mapping[OffsetRange, int]) -> dict[str, str]:
    """Return a sentence for each group whose spans have records of other producers."""
    sentences = dict[str, str]()
    for group, parts in spans.items():
        if skipped := {span.topic_partition: others[span] for span in parts if span in others}:
            sentences[group] = render.skips(group, skipped)
    return sentences
