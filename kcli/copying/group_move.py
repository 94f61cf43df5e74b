"""`kcli copy --groups` after the copy: commits the groups' offsets in the target."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import chain

from kcli.changes.execution import Change, NoPrompt, execute_change
from kcli.changes.resources import topic_ids
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.command_line import options, suggestions
from kcli.command_line.advice_lines import advice_line
from kcli.copying import render_groups as render
from kcli.copying.alignment import Cause, NoPosition, Position
from kcli.copying.clusters import CopyClusters
from kcli.copying.following_groups import (
    FollowingGroups,
    OffsetsByGroup,
    active_groups,
    first_unread_offsets,
    skipping_groups,
)
from kcli.copying.group_offsets import SOURCE, TARGET, SourceOffsets, first_unread
from kcli.copying.history import MovedGroup
from kcli.copying.journal import CopyState
from kcli.copying.positions import Translation
from kcli.copying.render_groups import GroupResult, PartitionMove
from kcli.copying.request import CopyRequest
from kcli.copying.risks import Risks
from kcli.errors import Failure
from kcli.groups.changes import CommittedOffsets, GroupPartition
from kcli.records.ranges.offset_range import OffsetRange
from kcli_protocol.special_timestamps import LATEST


class GroupMove:
    """Moves consumer groups to a copy. It never changes their offsets in the source.

    moved_groups  the groups that this or an earlier run has moved
    """

    def __init__(self, request: CopyRequest, clusters: CopyClusters, risks: Risks, groups: FollowingGroups) -> None:
        self._request = request
        self._clusters = clusters
        self._risks = risks
        self._groups = groups
        self._resources = CommittedOffsets(clusters.target_admin, request.target.connection)
        self.moved_groups = dict(groups.moved)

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
        self._groups.check_partitions()
        with self._request.target.named_in_failures():
            ids = topic_ids(self._clusters.target_admin, set(self._request.names.values()))
        # The applications may have run during the copy.
        source_offsets = self._groups.reader.source_offsets()
        pending = self._groups.without_settled(source_offsets)
        results = self._positions(pending, state)
        for group, sentence in self._skipped_among_copies(results.values(), state).items():
            if self._request.yes:
                self._risks.warn(sentence)
            else:
                results[group] = GroupResult(group, (), f"{sentence}\n{render.USE_EMPTY_TOPIC} {render.SKIP_ANYWAY}")
        for group in source_offsets.keys() - pending.keys():
            offsets = self._groups.source_offsets[group]
            current = {tp: self._groups.target_offsets[group][tp].offset for tp in self._groups.targets(offsets)}
            results[group] = self._at_offsets(group, current, offsets, state)
        if any(result.problem is None for result in results.values()):
            self._confirm_left_records(state)
        for group, problem in self._changed_groups(source_offsets, pending).items():
            results[group] = GroupResult(group, (), f"{problem}\n{render.STOP_CONSUMERS}")
        new = dict[GroupPartition, CommittedOffset | None]()
        for group, offsets in pending.items():
            new |= self._new_offsets(results[group], offsets)
        previous = {(group, target): self._groups.target_offsets[group].get(target) for group, target in new}
        with self._request.target.named_in_failures():
            change = Change(self._resources, previous, new, "copy", ids, is_derived=True)
            errors = execute_change(change, NoPrompt.CONFIRMED)
        for (group, target), error in errors.items():
            if error is not None:
                results[group] = GroupResult(group, (), render.commit_failed(target, error.message))
        for group, offsets in pending.items():
            if results[group].problem is None:
                self.moved_groups[group] = MovedGroup(first_unread_offsets(offsets), results[group].target_offsets)
                if kept := self._kept_offsets(results[group]):
                    results[group] = self._at_offsets(group, {**results[group].target_offsets, **kept}, offsets, state)
        return [results[group] for group in source_offsets]

    def _positions(self, source_offsets: OffsetsByGroup, state: CopyState) -> dict[str, GroupResult]:
        """Return where each group continues, or why that is unknown."""
        committed = defaultdict[TopicPartition, set[int]](set)
        for offsets in source_offsets.values():
            for tp, offset in first_unread_offsets(offsets).items():
                committed[tp].add(offset)
        mixed = [tp for tp in committed if self._groups.moves_keys(tp)]
        translations = self._groups.finder.translate({tp: committed[tp] for tp in committed.keys() - mixed}, state)
        source_ends = self._clusters.source.offsets(dict.fromkeys(mixed, LATEST), committed=False) if mixed else {}
        for tp, end in source_ends.items():
            translations[tp] = {
                offset: NoPosition(Cause.AFTER_THE_LOG, offset) for offset in committed[tp] if offset > end
            }
        ends = self._groups.finder.after_last_copies(self._groups.targets(mixed), state)
        results = {group: self._result(group, offsets, translations, ends) for group, offsets in source_offsets.items()}
        copied_ends = {tp: part.start for tp, part in state.remaining.items()}
        for group, parts in self._groups.blocking_backlogs(source_offsets, copied_ends).items():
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
        target_offsets = {tp: ends[tp] for tp in self._groups.targets(offsets) if tp in ends}
        unknown = dict[TopicPartition, NoPosition]()
        for tp, committed in offsets.items():
            position = translations[tp].get(first_unread(committed))
            if position is None:
                moves.append(PartitionMove(tp, committed and committed.offset, None, 0))
            elif isinstance(position, Position):
                moves.append(PartitionMove(tp, committed and committed.offset, position.offset, position.backlog))
                target_offsets[self._groups.finder.target_of(tp)] = position.offset
            else:
                unknown[tp] = position
        if unknown:
            return GroupResult(group, (), render.no_positions(unknown))
        return GroupResult(group, moves, target_offsets=target_offsets)

    def _at_offsets(
        self, group: str, target_offsets: Mapping[TopicPartition, int], offsets: SourceOffsets, state: CopyState
    ) -> GroupResult:
        """Return the result of a group that an earlier run has moved, and that continues at `target_offsets`."""
        moves = []
        for tp, committed in offsets.items():
            target_offset = backlog = None
            if not self._groups.moves_keys(tp):
                target = self._groups.finder.target_of(tp)
                target_offset = target_offsets[target]
                backlog = max(state.written[target].offset - target_offset, 0) if target in state.written else 0
            moves.append(PartitionMove(tp, committed and committed.offset, target_offset, backlog))
        current = self._groups.target_offsets[group]
        is_unchanged = all(tp in current and current[tp].offset == offset for tp, offset in target_offsets.items())
        return GroupResult(group, moves, target_offsets=target_offsets, is_moved_earlier=is_unchanged)

    def _confirm_left_records(self, state: CopyState) -> None:
        """Ask if the source has grown since the ranges were chosen, unless the user has chosen their ends."""
        if self._request.has_end:
            return
        source = self._clusters.source
        ends = source.offsets(dict.fromkeys(state.remaining, LATEST))
        left = self._groups.finder.with_records(part._replace(end=ends[tp]) for tp, part in state.remaining.items())
        lines = [render.source_has_grown(left)] if left else []
        blocked = source.open_transactions(self._clusters.partitions)
        if not any(warning.startswith(tuple(blocked)) for warning in self._risks.warnings):
            lines += blocked
        if not lines:
            return
        if any(self._groups.moves_keys(part.topic_partition) for part in left):
            # A repeated command finds a backlog, even with --yes.
            self._risks.confirm_move("\n".join(lines), render.FINISH_SOURCE, render.FINISH_SOURCE)
        else:
            self._risks.confirm_move("\n".join(lines), render.STOP_PRODUCERS, render.STOP_PRODUCERS_OR_YES)

    def _kept_offsets(self, result: GroupResult) -> dict[TopicPartition, int]:
        """Return the offsets in which a group is ahead, if it was moved before. Such a group does not go backwards."""
        if not self._groups.was_moved(result.group):
            return {}
        current = first_unread_offsets(self._groups.target_offsets[result.group])
        return {tp: current[tp] for tp, offset in result.target_offsets.items() if current.get(tp, 0) > offset}

    def _new_offsets(self, result: GroupResult, source_offsets: SourceOffsets) -> dict[GroupPartition, CommittedOffset]:
        """Return the commits that move a group."""
        group = result.group
        current = self._groups.target_offsets[group]
        ahead = self._kept_offsets(result)
        if ahead:
            self._risks.warn(render.stays_ahead(group, [*ahead]))
        originals = {
            self._groups.finder.target_of(tp): offset
            for tp, offset in source_offsets.items()
            if not self._groups.moves_keys(tp)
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
        target_offsets = self._groups.reader.target_offsets()
        for group, offsets in self._groups.reader.source_offsets().items():
            before, now = self._groups.target_offsets[group], target_offsets[group]
            if offsets != translated[group] or offsets.keys() != self._groups.source_offsets[group].keys():
                problems[group] = render.has_committed(SOURCE)
            elif group in pending and any(before.get(tp) != now.get(tp) for tp in self._groups.targets(offsets)):
                problems[group] = render.has_committed(TARGET)
        return problems | active_groups(self._groups.reader.active_sides(), pending)

    def _skipped_among_copies(self, results: Iterable[GroupResult], state: CopyState) -> dict[str, str]:
        """Return a sentence for each group that would skip other records after the first copy."""
        spans = defaultdict[str, list[OffsetRange]](list)
        for result in results:
            for target, offset in result.target_offsets.items():
                span = self._groups.unread(result.group, target, offset)
                spans[result.group].append(span._replace(start=max(span.start, state.history.targets[target].start)))
        return skipping_groups(spans, self._groups.finder.others_among_copies({*chain(*spans.values())}, state))
