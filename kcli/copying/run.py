"""One run of `kcli copy`: inspect source and target, show the plan, create target topics, copy, report."""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from kcli import guard
from kcli.client.consumer.truncation import LogPosition, LogTruncated, OlderLeader
from kcli.client.model import TopicPartition
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import confirmation, options, suggestions
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.command_line.second_cluster import NamedCluster
from kcli.copying import journal, key_order, placement, plan, range_limits, related_copies, render, topics
from kcli.copying.copier import Copier, CopiesDiffer, CopyTask, Sides
from kcli.copying.duplicates import DuplicateSearch, Findings
from kcli.copying.journal import CopyState
from kcli.copying.plan import Route
from kcli.copying.render import CopyPlan, CopyResult
from kcli.copying.retention import RetentionCheck
from kcli.errors import ClusterChanged, ConfigurationError, Failure, Unreachable
from kcli.printing import print_message
from kcli.records.plan.record_filter import RecordFilter
from kcli.records.ranges import key_hash
from kcli.records.ranges.identity import Replaced
from kcli.records.ranges.offset_range import Bounds, OffsetRange, total
from kcli.records.ranges.options import LARGE_BYTES, confirm_size
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource, UnknownTopic
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import TargetWriter, producer_configs
from kcli.records.serialization.decoder import RecordDecoder
from kcli.records.serialization.formats import Format
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.topics import factors
from kcli_protocol.special_timestamps import LATEST

if TYPE_CHECKING:
    from kcli.copying.group_move import GroupMove
    from kcli.copying.schema_plan import SchemaPlan

# How long a copy that was stopped, or has failed, waits for the target to confirm its copies.
LAST_CHECK = {"default.api.timeout.ms": "3000"}


class CopyRequest(NamedTuple):
    """The options of one `kcli copy` run.

    names            the target topic of each source topic
    selection        the record selection options as typed; different options identify a different copy
    new_filter       makes a filter like `filter` with another decoder
    filter_problems  returns sentences about the records that the filter could not decode
    binary_notes     returns the notes for a filter that has matched nothing
    partitioner      the partitioner that the user has specified for the target, if any
    is_since_fixed   whether --since means the same time in every run
    groups           the consumer groups that continue in the target
    """

    source: NamedCluster
    target: NamedCluster
    names: Mapping[str, str]
    selection: Mapping[str, object]
    partitions: Sequence[int]
    bounds: Bounds
    filter: RecordFilter
    new_filter: Callable[[RecordDecoder], RecordFilter]
    filter_problems: Callable[[], Sequence[str]]
    committed: bool
    rate: int | None
    create: bool
    registers_schemas: bool
    keeps_schema_ids: bool
    follow: bool
    verify: bool
    restart: bool
    allows_duplicates: bool
    dry_run: bool
    yes: bool
    binary_notes: Callable[[], Sequence[str]] = tuple
    partitioner: str | None = None
    is_since_fixed: bool = False
    groups: Sequence[str] = ()
    key_format: Format = Format()


class CopyRun:
    """One run of `kcli copy`. The connections and files that it opens are closed with `stack`."""

    def __init__(self, request: CopyRequest, stack: ExitStack) -> None:
        self._request = request
        self._stack = stack
        self._bar = stack.enter_context(ReadProgressBar())
        source = request.source.connection
        target = request.target.connection
        notice = print_message
        self._source = stack.enter_context(RangeSource(source, committed=request.committed, notice=notice))
        self._topic_partitions = self._source.partitions(request.names, request.partitions)
        with options.open_admin(source) as admin:
            self._sources = topics.describe(admin, request.names)
            self._moves = factors.read_moves(admin, self._sources.topics.values()) if request.create else {}
        with request.target.named_in_failures():
            self._configs = producer_configs(target.configs)
            self._target = stack.enter_context(RangeSource(target, committed=False, notice=notice))
            self._target_admin = stack.enter_context(options.open_admin(target))
            self._targets = topics.describe(self._target_admin, set(request.names.values()))
            self._target.partitions(self._targets.topics)
        self._warnings: list[str] = []
        self._losses: list[str] = []  # the warnings that need a confirmation
        self._is_plan_shown = False
        self._retention = RetentionCheck(self._source, self._warn, self._note_loss)
        self._target_configs = {name: self._targets.config_values(name) for name in self._targets.topics}
        self._partitioners: dict[str, str] = {}
        self._topics_with_new_keys: set[str] = set()
        self._last_keys = cache(lambda topic: key_hash.last_keys(self._source, topic, request.rate))
        if self._sources.cluster_id == self._targets.cluster_id:
            plan.reject_loops(self._sources.topics, self._targets.topics)

    def run(self) -> Report:
        """Plan the copy, and carry it out. Raises Failure if nothing was copied."""
        request = self._request
        if not request.dry_run:
            with request.target.named_in_failures():
                guard.approve_change(request.target.connection)
        creations = self._plan_creations()
        self._target_configs |= {name: dict(creation.configs) for name, creation in creations.items()}
        run_journal = None if creations else self._open_journal()
        document = run_journal.load() if run_journal and not request.restart else None
        earlier = journal.from_document(document) if document else None
        earlier = earlier and earlier._replace(history=journal.history_of(earlier))
        # A transaction that ends after the ranges are chosen has still cut them short.
        self._check_open_transactions()
        state = self._continued(earlier)
        copy_plan = self._plan(creations, earlier, list(state.remaining.values()))
        schemas = None if request.keeps_schema_ids else self._plan_schemas(copy_plan)
        state = state._replace(partitioners=self._partitioners)
        if request.groups and schemas and earlier:
            schemas.check_copied_keys(earlier.history.ranges)
        groups = self._plan_groups(copy_plan, earlier) if request.groups else None
        self._check_key_order(copy_plan)
        copy_plan = copy_plan._replace(warnings=list(self._warnings), subjects=schemas.subjects if schemas else ())
        lines = render.plan_lines(copy_plan, dry_run=request.dry_run)
        if request.dry_run:
            report = self._preview(copy_plan, earlier, lines)
            return groups.with_preview(report, copy_plan.ranges) if groups else report
        confirm_size(copy_plan.estimate, yes=request.yes)
        self._confirm_risks(self._search_targets(copy_plan, earlier))
        for line in (*lines, *copy_plan.warnings):
            if request.yes or line not in self._losses:
                print_message(line)
        self._is_plan_shown = True
        # The confirmation prompt may have waited for a long time.
        self._check_unchanged(state.read, state.written)
        if schemas:
            schemas.register()
        if creations:
            with request.target.named_in_failures():
                topics.create(self._target_admin, self._target, copy_plan.new_topics)
        run_journal = run_journal or self._open_journal()
        if groups:  # the records that have arrived since are then checked with those among the copies
            state = state._replace(history=state.history.with_starts(groups.checked_ends))
        report, state = self._copy(copy_plan, run_journal, self._with_target_starts(state, copy_plan), schemas)
        return groups.commit(report, state) if groups else report

    def _preview(self, copy_plan: CopyPlan, earlier: CopyState | None, lines: Sequence[str]) -> Report:
        """Return the report of a dry run, with every risk for which the copy would ask. Raises Failure."""
        prompt, advice = self._risk_prompt(self._search_targets(copy_plan, earlier))
        copy_plan = copy_plan._replace(warnings=list(dict.fromkeys([*self._warnings, *prompt.lines])))
        report = Report(join_lines((*lines, *copy_plan.warnings)), render.data(copy_plan, None))
        if prompt.lines and not prompt.yes:
            return report._replace(advice=f"{render.NEEDS_CONFIRMATION} {advice}")
        return report

    def _check_open_transactions(self) -> None:
        """Report the records that open transactions hide. After a cutover, no later run would copy them."""
        request = self._request
        if request.groups:
            if lines := self._source.open_transactions(self._topic_partitions):
                self._note_loss("\n".join([*lines, render.CUTOVER_LEAVES_RECORDS]))
        elif not request.follow and (request.bounds.until_ms, request.bounds.until_offset) == (None, None):
            for warning in self._source.open_transactions(self._topic_partitions):
                self._warn(warning)

    def _plan_groups(self, copy_plan: CopyPlan, earlier: CopyState | None) -> GroupMove:
        """Check that the groups can follow the copy. Raises Failure."""
        # Most copies move no groups.
        from kcli.copying.group_move import GroupMove, check_routes, require_readable
        from kcli.copying.positions import PositionFinder

        request = self._request
        check_routes(copy_plan.routes.values(), self._topics_with_new_keys)
        with request.target.named_in_failures():
            require_readable(self._target_admin, self._targets.topics)
        finder = PositionFinder(
            self._source,
            self._target,
            request.target,
            names=request.names,
            source_configs={name: self._sources.config_values(name) for name in request.names},
            target_configs=self._target_configs,
            filter=request.filter,
            changes_ids=request.registers_schemas,
            rate=request.rate,
        )
        source_admin = self._stack.enter_context(options.open_admin(request.source.connection))
        groups = GroupMove(
            request.groups, self._topic_partitions, source_admin, self._target_admin, finder, may_skip=request.yes
        )
        if not request.dry_run:
            groups.require_inactive()
        for sentence in groups.overwritten_offsets(earlier) + groups.skipped_older_records(
            earlier, self._targets.topics
        ):
            self._note_loss(sentence)
        return groups

    def _with_target_starts(self, state: CopyState, copy_plan: CopyPlan) -> CopyState:
        """Note where the copies begin in the target partitions that no earlier run has known. Raises Failure."""
        partitions = {
            TopicPartition(route.target, partition)
            for topic, partition in self._topic_partitions
            if not (route := copy_plan.routes[topic]).by_key
        }
        with self._request.target.named_in_failures():
            ends = self._target.offsets(dict.fromkeys(sorted(partitions - state.history.targets.keys()), LATEST))
        return state._replace(history=state.history.with_starts(ends))

    def _continued(self, earlier: CopyState | None) -> CopyState:
        """Return the initial state of this copy, resuming from the journaled state `earlier` if there is one.

        Raises Failure if the source or the target has lost records since the earlier run.
        """
        request = self._request
        source = self._source
        read = dict[TopicPartition, LogPosition]()
        ranges, ended = range_limits.resolve(source, self._topic_partitions, request.bounds)
        chosen_ends = {part.topic_partition: part.end for part in ranges}
        if request.follow and any(part.start < (request.bounds.from_offset or 0) for part in ranges):
            message = f"--follow cannot start at offset {request.bounds.from_offset}: a partition ends before it."
            raise ConfigurationError(message, "Choose the partition with --partition, or an earlier offset.")
        state = CopyState({})
        if earlier:
            # Journals of earlier releases have no leader epochs.
            read = source.log_positions({partition: part.start for partition, part in earlier.remaining.items()})
            read |= earlier.read
            self._check_unchanged(read, earlier.written)
            # A position is exact only if a record before it was read.
            begun = {tp for tp, position in earlier.read.items() if position.is_exact and request.is_since_fixed}
            ended_earlier = plan.ended_earlier(earlier.ends, request.bounds.until_ms)
            ranges = plan.remaining_ranges(
                ranges,
                request.bounds,
                earlier.remaining,
                is_complete=earlier.is_complete,
                begun=begun,
                cut_off=range_limits.cut_off(source, ranges, earlier, request.bounds.last),
                ended=ended_earlier,
            )
            # An interrupted --last keeps its shorter range.
            ended -= {part.topic_partition for part in ranges if part.end < chosen_ends[part.topic_partition]}
            ended |= ended_earlier
            state = CopyState({}, written=earlier.written, history=earlier.history) if earlier.is_complete else earlier
            if earlier.is_complete and earlier.left:
                self._warn(render.left_earlier(plan.merge_adjacent(earlier.left)))
        starts = {
            part.topic_partition: part.start
            for part in ranges
            if part.topic_partition not in read or read[part.topic_partition].offset < part.start
        }
        read |= source.log_positions(starts)
        until_ms = request.bounds.until_ms
        ends = plan.RangeEnds(until_ms, ended) if ended and until_ms is not None else None
        return state._replace(remaining={part.topic_partition: part for part in ranges}, read=read, ends=ends)

    def _check_unchanged(
        self, read: Mapping[TopicPartition, LogPosition], written: Mapping[TopicPartition, LogPosition]
    ) -> None:
        """Raise Failure if the source or target was replaced or truncated since the copy's saved positions."""
        try:
            self._source.check_unchanged(read)
        except LogTruncated as truncation:
            truncation.advice = render.after_truncation(truncation.topic_partition, truncation.offset)
            raise
        except OlderLeader as failure:
            failure.advice = render.AFTER_OLDER_LEADER
            raise
        with topics.at_target(self._request.target):
            self._target.check_unchanged(written)

    def _plan_schemas(self, copy_plan: CopyPlan) -> SchemaPlan:
        # HTTP is slow to import.
        from kcli.copying.schema_plan import SchemaPlan, SchemaRequest

        request = self._request
        schema_request = SchemaRequest(
            request.source,
            request.target,
            names=request.names,
            registers=request.registers_schemas,
            new_filter=request.new_filter,
            rate=request.rate,
            on_new_keys=lambda topic: self._note_new_keys(copy_plan.routes[topic]),
            on_loss=self._note_loss,
            key_format=request.key_format,
        )
        return SchemaPlan(schema_request, self._source, copy_plan.ranges, self._warn)

    def _warn(self, text: str) -> None:
        """Record a warning. It is printed with the plan or, if that was already shown, immediately."""
        if text not in self._warnings:
            self._warnings.append(text)
            if self._is_plan_shown:
                print_message(text)

    def _note_loss(self, text: str) -> None:
        """Record a warning that needs a confirmation. Raises Failure if it is too late to ask, and --yes is missing."""
        if self._is_plan_shown and not self._request.yes:
            raise ConfigurationError(text, render.stopped_before_loss(is_restart=self._request.restart))
        self._losses.append(text)
        self._warn(text)

    def _note_new_keys(self, route: Route) -> None:
        if route.target_partitions > 1 and not route.by_key:
            self._topics_with_new_keys.add(route.source)
            self._warn(render.new_keys(route))

    def _plan_creations(self) -> dict[str, topics.Creation]:
        """Plan the missing target topics, by name. A target with several sources is modeled on the first source."""
        creations: dict[str, topics.Creation] = {}
        with self._request.target.named_in_failures():
            for source, name in self._request.names.items():
                if name in self._targets.topics or name in creations:
                    continue
                if not self._request.create:
                    raise topics.missing_target(self._target_admin, name)
                factor = factors.partition_factors(self._sources.topics[source], self._moves)[0]
                creations[name] = topics.plan_creation(self._target_admin, self._sources, source, name, factor)
        return creations

    def _open_journal(self) -> RunJournal:
        """Return the copy's journal, and lock it unless this is a dry run. All target topics must exist."""
        targets = set(self._request.names.values())
        with self._request.target.named_in_failures():
            self._target.partitions(targets)
        run_journal = self._journal(targets)
        if not self._request.dry_run:
            self._stack.enter_context(run_journal.locked())
        return run_journal

    def _journal(self, targets: Collection[str]) -> RunJournal:
        """Return the journal of the copy to these target topics.

        It is keyed by cluster and topic ids, so any address of a cluster finds the same journal.
        """
        request = self._request
        pairs = [
            [source, str(self._source.topic_id(source)), target, str(self._target.topic_id(target))]
            for source, target in sorted(request.names.items())
            if target in targets
        ]
        clusters = [self._sources.cluster_id, self._targets.cluster_id]
        return RunJournal("copy", {"clusters": clusters, "topics": pairs, "selection": request.selection})

    def _plan(
        self, creations: Mapping[str, topics.Creation], earlier: CopyState | None, ranges: Sequence[OffsetRange]
    ) -> CopyPlan:
        request = self._request
        source = self._source
        new_topics = [creation.topic for creation in creations.values()]
        counts = {topic.name: topic.partitions or 0 for topic in new_topics}
        counts |= {name: len(topic.partitions) for name, topic in self._targets.topics.items()}
        for name, creation in creations.items():
            if not self._sources.configs.get(creation.source):
                self._note_loss(render.configs_not_readable(creation.source, name))
            for warning in creation.warnings:
                self._warn(warning)
        sizes = source.estimate(ranges)
        routes = {}
        for name, target in request.names.items():
            configs = self._target_configs[target]
            route = Route(
                source=name,
                target=target,
                source_partitions=len(self._sources.topics[name].partitions),
                target_partitions=counts[target],
                max_batch_bytes=plan.max_batch_bytes(configs),
                partitioner=self._configs.partitioner,
            )
            route = routes[name] = self._with_placement(route, earlier)
            for warning in topics.target_warnings(route, configs):
                self._warn(warning)
            parts = _ranges_of_route(route, ranges)
            copied = [sizes[part.topic_partition].bytes for part in parts if request.filter.selects_all]
            self._retention.check_plan(route, parts, copied, self._sources.config_values(name), configs)
        return CopyPlan(
            routes,
            request.target.connection.named if request.target.label else None,
            new_topics,
            ranges,
            total(sizes.values()),
            is_filtered=not request.filter.selects_all,
            is_resumed=earlier is not None and not earlier.is_complete,
            is_repeated=earlier is not None and earlier.is_complete,
            warnings=(),
        )

    def _with_placement(self, route: Route, earlier: CopyState | None) -> Route:
        """Return the route with the partitioner for the keys that move. Raises Failure."""
        request = self._request
        if route.target_partitions == 1 or not (route.by_key or request.registers_schemas):
            return route
        if earlier and placement.is_placed(route, earlier, has_all_partitions=not request.partitions):
            partitioner = placement.earlier_partitioner(route, earlier)
        elif (partitioner := request.partitioner or self._target_partitioner(route)) is None:
            source_hash = key_hash.recognize(self._last_keys(route.source), route.source_partitions)
            is_compacted = plan.may_be_compacted(self._target_configs[route.target])
            partitioner = placement.choose_partitioner(route, source_hash, is_compacted=is_compacted)
        route = placement.with_partitioner(route, partitioner)
        if partitioner is not None:
            self._partitioners[route.source] = partitioner
        if request.partitioner not in (None, route.partitioner) and (route.by_key or route.moves_new_keys):
            self._warn(render.partitioner_ignored(route, str(request.partitioner)))
        return route

    def _target_partitioner(self, route: Route) -> str | None:
        """Return the partitioner of the target's producers, if its keys show it. Raises Failure."""
        if route.target not in self._targets.topics:
            return None
        with self._request.target.named_in_failures():
            keys = topics.readable_last_keys(self._target, route.target, self._request.rate)
        target_hash = key_hash.recognize(keys, route.target_partitions)
        return target_hash.partitioner if target_hash.is_convincing else None

    def _check_key_order(self, copy_plan: CopyPlan) -> None:
        """Report the routes in which a key's records from several partitions can meet in one. Raises Failure."""
        for route in copy_plan.routes.values():
            moves_keys = route.by_key or (route.moves_new_keys and route.source in self._topics_with_new_keys)
            ranges = _ranges_of_route(route, copy_plan.ranges)
            if moves_keys and key_order.can_change(self._source, route, ranges, self._request.rate):
                is_loss = not copy_plan.is_resumed and (
                    plan.may_be_compacted(self._target_configs[route.target])
                    or key_order.has_order(self._last_keys(route.source), route.source_partitions)
                )
                report = self._note_loss if is_loss else self._warn
                report(render.key_order_can_change(route))

    def _search_targets(self, copy_plan: CopyPlan, earlier: CopyState | None) -> list[Findings]:
        """Return what the copy would duplicate or overwrite in its targets. Raises Failure.

        A journal rules out duplicates, but other producers may have written newer values since the last copied record.
        """
        request = self._request
        if request.restart:
            return []
        # Only the real run asks before it reads that much.
        may_read = not request.dry_run or copy_plan.estimate.bytes <= LARGE_BYTES
        search = DuplicateSearch(
            self._source,
            self._target,
            request.target,
            request.filter,
            changes_ids=request.registers_schemas,
            allows_duplicates=request.allows_duplicates or earlier is not None,
            rate=request.rate,
            bar=self._bar,
            own_producers=earlier.history.producer_ids if earlier else frozenset(),
        )
        with request.target.named_in_failures():
            all_logs = self._target.resolve(self._target.partitions(self._targets.topics))
        if earlier:
            all_logs = [journal.after_last_copy(earlier, log) for log in all_logs]
        all_findings = []
        for topic in sorted({log.topic for log in all_logs if log.length}):
            findings = Findings()
            is_compacted = plan.may_be_compacted(self._target_configs[topic])
            is_needed = not request.yes and (is_compacted or not search.allows_duplicates)
            if is_needed and may_read:
                logs = [log for log in all_logs if log.topic == topic and log.length]
                ranges = [part for part in copy_plan.ranges if request.names[part.topic] == topic]
                findings = search.search(ranges, logs, is_compacted=is_compacted)
            elif is_needed:
                self._warn(render.not_searched(topic, LARGE_BYTES))
            if not (earlier or any(findings)):
                print_message(render.not_empty(topic))
            all_findings.append(findings)
        return all_findings

    def _confirm_risks(self, all_findings: Sequence[Findings]) -> None:
        """Ask before a copy that can lose or duplicate records. Raises Failure."""
        prompt, advice = self._risk_prompt(all_findings)
        if prompt.lines and prompt.lacks_yes:
            raise Failure("\n".join(prompt.lines), f"{NOTHING_CHANGED} {advice}")
        if prompt.lines:
            confirmation.confirm(prompt)

    def _risk_prompt(self, all_findings: Sequence[Findings]) -> tuple[confirmation.Prompt, str]:
        """Return the prompt for the copy's risks, which has no lines if there are none, and how to confirm them."""
        request = self._request
        duplicates = [findings.duplicates for findings in all_findings if findings.duplicates]
        losses = [*self._losses, *(findings.newer_values for findings in all_findings if findings.newer_values)]
        lines = [*duplicates, *losses]
        if duplicates:
            run_journal = self._journal(self._targets.topics)
            lines += related_copies.advice(run_journal.subject, run_journal.saved_subjects())
        prompt = confirmation.required(lines, "Copy anyway?", request.yes, where=request.target.name)
        return prompt, render.ADD_YES if losses else render.ALLOW_DUPLICATES

    def _copy(
        self, copy_plan: CopyPlan, run_journal: RunJournal, state: CopyState, schemas: SchemaPlan | None
    ) -> tuple[Report, CopyState]:
        request = self._request
        started_s = time.monotonic()
        task = CopyTask(
            routes=copy_plan.routes,
            filter=request.filter,
            follow=request.follow,
            rate=request.rate,
            verify=request.verify,
            check_sizes=self._retention.check_sizes,
            translate=schemas.translate if schemas else None,
        )
        sides = Sides(self._source, self._target, TargetWriter(self._target, self._configs), request.target)
        copier = Copier(task, sides, journal=run_journal, state=state, bar=self._bar, warn=self._warn)
        failure = None
        exit_code = 0
        try:
            with stop_on_signals(), request.source.named_in_failures():
                copier.run()
        except Stopped as stopped:
            exit_code = stopped.exit_code
        except Failure as error:
            failure = error
        last = copier.state
        deleted_copies = copier.deleted_copies
        if deleted_copies is None and last.totals.comparison.records and not isinstance(failure, Unreachable):
            deleted_copies, loss = self._check_after_stop(last)
            failure = failure or loss
        errors = [suggestions.failure_text(failure)] if failure else []
        if deleted_copies and (request.follow or self._retention.expires):
            self._warn(render.copies_deleted(deleted_copies))
        elif deleted_copies:
            errors.append(render.copies_deleted(deleted_copies))
        for problem in request.filter_problems():
            self._warn(problem)
        if not (last.totals.records or last.round or last.left) and (notes := request.binary_notes()):
            print_message("\n".join([*notes, render.SEARCH_AGAIN]))
        result = CopyResult(
            totals=last.totals,
            earlier_records=state.totals.records,
            unconfirmed=sum(write.records for write in last.round.writes.values()) if last.round else 0,
            remaining=last.remaining,
            is_complete=last.is_complete,
            seconds=time.monotonic() - started_s,
            deleted=copier.deleted,
            warnings=self._warnings,
            errors=errors,
            left=plan.merge_adjacent([*last.left, *(last.round.rejected if last.round else ())]),
            is_checked=deleted_copies == [],
            schemas=schemas.registered_count if schemas else None,
        )
        advice = None if last.is_complete else _advice_after(failure, is_restart=request.restart)
        data = render.data(copy_plan, result)
        return Report(render.text(result), data, render.failures(result), exit_code=exit_code, advice=advice), last

    def _check_after_stop(self, state: CopyState) -> tuple[list[OffsetRange] | None, Failure | None]:
        """Check after an interrupted copy that the target still has the copied records.

        Returns the offset ranges that the target has deleted (None if unknown), and a Failure if it was truncated or
        replaced.

        This needs new connections: the existing connections may have been left in the middle of a request.
        """
        cluster = self._request.target
        connection = cluster.connection._replace(configs={**cluster.connection.configs, **LAST_CHECK})
        try:
            with (
                topics.at_target(cluster),
                RangeSource(connection, committed=False, identity=self._target.identity) as target,
            ):
                return topics.check_copies(target, state), None
        except Failure as failure:
            is_loss = isinstance(failure, ClusterChanged | Replaced | UnknownTopic | LogTruncated)
            return None, failure if is_loss else None


def _advice_after(failure: Failure | None, *, is_restart: bool) -> str | None:
    """Return advice on how to continue an incomplete copy, or None if the failure already has such advice."""
    if isinstance(failure, ClusterChanged | Replaced | UnknownTopic):
        return render.NEW_COPY
    if isinstance(failure, CopiesDiffer):
        return render.AFTER_DIFFERENCES
    return (
        None
        if isinstance(failure, LogTruncated | ConfigurationError)
        else render.how_to_continue(is_restart=is_restart)
    )


def _ranges_of_route(route: Route, ranges: Sequence[OffsetRange]) -> list[OffsetRange]:
    return [part for part in ranges if part.topic == route.source and part.length]
