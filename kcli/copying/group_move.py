"""`kcli copy --groups`: checks the groups before a copy, and commits their offsets in the target after it."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import chain

from kcli.changes.execution import Change, NoPrompt, execute_change
from kcli.changes.resources import topic_ids
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import EMPTY, CommittedOffset
from kcli.command_line import options, suggestions
from kcli.command_line.advice_lines import advice_line
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import render_groups as render
from kcli.copying.alignment import NoPosition, Position
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.copying.positions import PositionFinder, Translation
from kcli.copying.render_groups import GroupResult, PartitionMove
from kcli.errors import BrokerError, ConfigurationError, Failure
from kcli.groups import lookup
from kcli.groups.changes import CommittedOffsets, GroupPartition, Offsets
from kcli.printing import print_message
from kcli.records.ranges.offset_range import OffsetRange
from kcli.report import Report
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import LATEST

# A group's offsets by source partition. None: it has committed only in other partitions of the topic.
SourceOffsets = Mapping[TopicPartition, CommittedOffset | None]


def check_routes(routes: Collection[Route], topics_with_new_keys: Collection[str]) -> None:
    """Raise ConfigurationError unless each target partition gets the records of exactly one source partition."""
    sources = Counter(route.target for route in routes)
    for route in routes:
        if route.by_key:
            raise ConfigurationError(*render.other_partition_count(route))
        if route.moves_new_keys and route.source in topics_with_new_keys:
            raise ConfigurationError(*render.keys_move(route))
        if sources[route.target] > 1:
            raise ConfigurationError(*render.shared_target(route.target))


def require_readable(target_admin: Admin, topics: Collection[str]) -> None:
    """Raise Failure if the user may not read a target topic. Finding positions and committing both need that."""
    if unreadable := target_admin.unreadable_topics(sorted(topics)):
        raise ConfigurationError(*render.target_not_readable(unreadable))


class GroupMove:
    """Moves consumer groups to the copy of `partitions`. It never changes their offsets in the source.

    The constructor reads the groups on both sides, and raises Failure if one is unknown or cannot be read.

    may_skip  whether a group may be moved past records that other producers have written among the copies

    `checked_ends` has the offset in each target partition up to which `skipped_older_records` has looked.
    """

    def __init__(
        self,
        groups: Sequence[str],
        partitions: Sequence[TopicPartition],
        source_admin: Admin,
        target_admin: Admin,
        finder: PositionFinder,
        *,
        may_skip: bool,
    ) -> None:
        self._groups = groups
        self._partitions = partitions
        self._source_admin = source_admin
        self._target_admin = target_admin
        self._finder = finder
        self._may_skip = may_skip
        self._warnings = list[str]()
        self.checked_ends: Mapping[TopicPartition, int] = {}
        self._resources = CommittedOffsets(target_admin, finder.target_cluster.connection)
        self._active_before = self._active_groups()
        self._offsets = self._source_offsets()
        self._target_offsets = self._read_target_offsets()

    def require_inactive(self) -> None:
        """Raise Failure if a group has members on either side."""
        if self._active_before:
            lines = [render.failure(group, problem) for group, problem in self._active_before.items()]
            raise Failure("\n".join(lines), f"{NOTHING_CHANGED} {render.STOP_CONSUMERS}")

    def with_preview(self, report: Report, ranges: Sequence[OffsetRange]) -> Report:
        """Add each group's backlog up to the ends of `ranges` to the report of a dry run. Raises Failure."""
        whole = self._finder.source.existing_parts([part._replace(start=0) for part in ranges])
        logs = {log.topic_partition: log for log in whole}
        results = []
        for group, offsets in self._offsets.items():
            moves = []
            for tp, committed in offsets.items():
                backlog = max(logs[tp].end - max(logs[tp].start, _offset(committed)), 0)
                moves.append(PartitionMove(tp, committed and committed.offset, None, backlog))
            results.append(GroupResult(group, moves, self._active_before.get(group)))
        advice = render.STOP_CONSUMERS if self._active_before else report.advice
        return render.with_groups(report._replace(advice=advice), results, (), dry_run=True)

    def overwritten_offsets(self, earlier: CopyState | None) -> list[str]:
        """Return a sentence for each group whose offsets in the target would change. Raises Failure.

        An offset that an earlier run has committed stays, unless the group has consumed on either side since.
        """
        existing = {
            (group, tp): current.offset
            for group, offsets in self._offsets.items()
            for tp in offsets
            if (current := self._target_offsets[group].get(self._finder.target_of(tp)))
        }
        translations = dict[TopicPartition, Translation]()
        if earlier and existing:
            committed = defaultdict[TopicPartition, set[int]](set)
            for group, tp in existing:
                offset = _offset(self._offsets[group][tp])
                is_known = tp in earlier.remaining and self._finder.target_of(tp) in earlier.history.targets
                if is_known and offset <= earlier.remaining[tp].start:
                    committed[tp].add(offset)
            translations = self._finder.translate(committed, earlier)
        overwritten = defaultdict[str, list[TopicPartition]](list)
        for (group, tp), target_offset in existing.items():
            positions = translations.get(tp, {})
            position = positions.get(_offset(self._offsets[group][tp]))
            if not isinstance(position, Position) or position.offset != target_offset:
                overwritten[group].append(self._finder.target_of(tp))
        return [render.overwrites(group, partitions) for group, partitions in overwritten.items()]

    def skipped_older_records(self, earlier: CopyState | None, existing_topics: Collection[str]) -> list[str]:
        """Return a sentence for each group that would skip records from before the first copy. Raises Failure."""
        finder = self._finder
        targets = [target for target in map(finder.target_of, self._partitions) if target.topic in existing_topics]
        with finder.target_cluster.named_in_failures():
            starts = finder.target.offsets(dict.fromkeys(targets, LATEST))
        if earlier:
            starts |= {target: history.start for target, history in earlier.history.targets.items()}
        self.checked_ends = starts
        spans = {
            group: [self._unread(group, tp, starts[tp]) for tp in map(finder.target_of, offsets) if tp in starts]
            for group, offsets in self._offsets.items()
        }
        others = finder.other_records({*chain(*spans.values())}, ())
        return [f"{sentence} {render.USE_EMPTY_TOPIC}" for sentence in _skips(spans, others).values()]

    def _skipped_among_copies(self, results: Iterable[GroupResult], state: CopyState) -> dict[str, str]:
        """Return a sentence for each group that would skip other records after the first copy. Raises Failure."""
        spans = defaultdict[str, list[OffsetRange]](list)
        for group, moves, _ in results:
            for move in moves:
                target = self._finder.target_of(move.partition)
                span = self._unread(group, target, move.target_offset or 0)
                spans[group].append(span._replace(start=max(span.start, state.history.targets[target].start)))
        return _skips(spans, self._finder.others_among_copies({*chain(*spans.values())}, state))

    def _unread(self, group: str, target: TopicPartition, end: int) -> OffsetRange:
        """Return the offsets of a target partition before `end` that a group has not read there."""
        return OffsetRange(*target, _offset(self._target_offsets[group].get(target)), end)

    def commit(self, report: Report, state: CopyState) -> Report:
        """Commit the offsets of each group whose positions are all exact, and add the results to the copy's report."""
        options.report_journal_entry(None)
        results = [GroupResult(group, (), render.INCOMPLETE) for group in self._groups]
        if state.is_complete:
            try:
                results = self._commit(state)
            except Failure as failure:
                results = [GroupResult(group, (), suggestions.failure_text(failure)) for group in self._groups]
        for warning in self._warnings:
            print_message(warning)
        report = render.with_groups(report, results, self._warnings, dry_run=False)
        if self._resources.entry is None:
            return report
        cluster = suggestions.without_implied(suggestions.printable_options(self._finder.target_cluster.options))
        undo = advice_line(("undo", self._resources.entry), cluster)
        return report._replace(advice=f"To undo the commits: {undo}")

    def _commit(self, state: CopyState) -> list[GroupResult]:
        finder = self._finder
        with finder.target_cluster.named_in_failures():
            ids = topic_ids(self._target_admin, set(finder.names.values()))
        # The applications may have run during the copy.
        source_offsets = self._source_offsets()
        committed = defaultdict[TopicPartition, set[int]](set)
        for offsets in source_offsets.values():
            for tp, offset in offsets.items():
                committed[tp].add(_offset(offset))
        translations = finder.translate(committed, state)
        results = {group: _result(group, offsets, translations) for group, offsets in source_offsets.items()}
        for group, sentence in self._skipped_among_copies(results.values(), state).items():
            if self._may_skip:
                self._warnings.append(sentence)
            else:
                results[group] = GroupResult(group, (), f"{sentence}\n{render.USE_EMPTY_TOPIC} {render.SKIP_ANYWAY}")
        for group, problem in self._changed_groups(source_offsets).items():
            results[group] = GroupResult(group, (), f"{problem}\n{render.STOP_CONSUMERS}")
        previous = dict[GroupPartition, CommittedOffset | None]()
        new = dict[GroupPartition, CommittedOffset | None]()
        for group, result in results.items():
            for move in result.partitions:
                target = finder.target_of(move.partition)
                current = self._target_offsets[group].get(target)
                if move.target_offset is not None and (current is None or current.offset != move.target_offset):
                    # A leader epoch belongs to one log, but the metadata belongs to the application.
                    original = source_offsets[group][move.partition] or CommittedOffset(0)
                    previous[group, target] = current
                    new[group, target] = original.without_epoch()._replace(offset=move.target_offset)
        with finder.target_cluster.named_in_failures():
            change = Change(self._resources, previous, new, "copy", ids, is_derived=True)
            errors = execute_change(change, NoPrompt.CONFIRMED)
        for (group, target), error in errors.items():
            if error is not None:
                results[group] = GroupResult(group, (), render.commit_failed(target, error.message))
        return list(results.values())

    def _changed_groups(self, translated: Mapping[str, SourceOffsets]) -> dict[str, str]:
        """Return a sentence for each group that has run since its offsets were read. Raises Failure."""
        problems = dict[str, str]()
        target_offsets = self._read_target_offsets()
        for group, offsets in self._source_offsets().items():
            if offsets != translated[group] or offsets.keys() != self._offsets[group].keys():
                problems[group] = render.has_committed("source")
            elif target_offsets[group] != self._target_offsets[group]:
                problems[group] = render.has_committed("target")
        return problems | self._active_groups()

    def _read_target_offsets(self) -> dict[str, Offsets]:
        """Return each group's offsets in the partitions that get copies. Raises Failure."""
        partitions = set(map(self._finder.target_of, self._partitions))
        with self._finder.target_cluster.named_in_failures():
            committed = _committed_offsets(self._target_admin, self._groups)
        return {group: {tp: offsets[tp] for tp in offsets.keys() & partitions} for group, offsets in committed.items()}

    def _active_groups(self) -> dict[str, str]:
        """Return a sentence for each group that has members on either side. Raises Failure."""
        failed: lookup.Failed = {}
        at_source = lookup.describe_groups(self._source_admin, self._groups, failed)
        for group in self._groups:
            if group in failed:
                # Described alone, it raises its error, with a suggestion for a mistyped name.
                lookup.describe_groups(self._source_admin, [group], {})
        active = dict[str, str]()
        with self._finder.target_cluster.named_in_failures():
            for group, description in self._target_admin.describe_groups(self._groups).items():
                if isinstance(description, BrokerError):
                    if description.code != ErrorCode.GROUP_ID_NOT_FOUND:
                        raise description
                elif description.state != EMPTY:
                    active[group] = render.has_members("target")
        return active | {group: render.has_members("source") for group in at_source if at_source[group].state != EMPTY}

    def _source_offsets(self) -> dict[str, SourceOffsets]:
        """Return each group's offsets in the copied partitions of the topics that it consumes. Raises Failure."""
        offsets = dict[str, SourceOffsets]()
        for group, committed in _committed_offsets(self._source_admin, self._groups).items():
            topics = {tp.topic for tp in committed}
            offsets[group] = {tp: committed.get(tp) for tp in self._partitions if tp.topic in topics}
            if not offsets[group]:
                # Its members may not have committed yet.
                self.require_inactive()
                raise ConfigurationError(*render.no_offsets(group, sorted(self._finder.names)))
        return offsets


def _committed_offsets(admin: Admin, groups: Sequence[str]) -> Mapping[str, Offsets]:
    failed: lookup.Failed = {}
    offsets = lookup.committed_offsets(admin, groups, failed)
    if failed:
        raise next(iter(failed.values()))
    return offsets


def _offset(committed: CommittedOffset | None) -> int:
    """Return the offset from which a group has not read. Without a commit, it has read nothing."""
    return committed.offset if committed else 0


def _skips(spans: Mapping[str, Sequence[OffsetRange]], others: Mapping[OffsetRange, int]) -> dict[str, str]:
    """Return a sentence for each group whose spans have records of other producers."""
    sentences = dict[str, str]()
    for group, parts in spans.items():
        if skipped := {span.topic_partition: others[span] for span in parts if span in others}:
            sentences[group] = render.skips(group, skipped)
    return sentences


def _result(group: str, offsets: SourceOffsets, translations: Mapping[TopicPartition, Translation]) -> GroupResult:
    moves = []
    unknown = dict[TopicPartition, NoPosition]()
    for tp, committed in offsets.items():
        position = translations[tp][_offset(committed)]
        if isinstance(position, Position):
            moves.append(PartitionMove(tp, committed and committed.offset, position.offset, position.backlog))
        else:
            unknown[tp] = position
    return GroupResult(group, (), render.no_positions(unknown)) if unknown else GroupResult(group, moves)
