"""One call of `kcli copy`: look at both sides, show the plan, create targets, copy, report."""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from typing import NamedTuple

from kcli.command_line import options, suggestions
from kcli.command_line.second_cluster import NamedCluster
from kcli.commands.copy import journal, plan, render, topics
from kcli.commands.copy.copier import Copier, CopyTask, Sides
from kcli.commands.copy.journal import CopyState
from kcli.commands.copy.plan import Route
from kcli.commands.copy.render import CopyPlan, CopyResult
from kcli.common import confirmation
from kcli.common.ranges.offset_range import Bounds, OffsetRange, total
from kcli.common.ranges.options import confirm_size
from kcli.common.ranges.progress import ReadProgressBar
from kcli.common.ranges.source import RangeSource
from kcli.common.resumable.run_journal import RunJournal
from kcli.common.resumable.target_writer import TargetWriter, producer_settings
from kcli.errors import Failure
from kcli.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.plan.record_filter import RecordFilter
from kcli.report import Report


class CopyRequest(NamedTuple):
    """The options of a call.

    names            the target of each source
    selection        the options that choose records, as they were typed: other ones make another copy
    filter_problems  returns sentences about the records that the filter could not decode
    """

    source: NamedCluster
    target: NamedCluster
    names: Mapping[str, str]
    selection: Mapping[str, object]
    partitions: Sequence[int]
    bounds: Bounds
    filter: RecordFilter
    filter_problems: Callable[[], Sequence[str]]
    committed: bool
    rate: int | None
    create: bool
    follow: bool
    verify: bool
    restart: bool
    dry_run: bool
    yes: bool


class CopyRun:
    """Everything that it opens is closed with `stack`."""

    def __init__(self, request: CopyRequest, stack: ExitStack) -> None:
        self._request, self._stack = request, stack
        self._bar = stack.enter_context(ReadProgressBar())
        source, target, notice = request.source.connection, request.target.connection, self._bar.notice
        self._source = stack.enter_context(RangeSource(source, committed=request.committed, notice=notice))
        self._keys = self._source.partitions(request.names, request.partitions)
        with options.open_admin(source) as admin:
            self._sources = topics.describe(admin, request.names)
        with request.target.named_in_failures():
            self._settings = producer_settings(target.settings)
            self._target = stack.enter_context(RangeSource(target, committed=False, notice=notice))
            self._target_admin = stack.enter_context(options.open_admin(target))
            self._targets = topics.describe(self._target_admin, set(request.names.values()))
        if self._sources.cluster_id == self._targets.cluster_id:
            plan.refuse_loops(self._sources.topics, self._targets.topics)

    def run(self) -> Report:
        """Raises Failure: nothing was copied."""
        request = self._request
        creations = self._plan_creations()
        run_journal = None if creations else self._open_journal()
        document = run_journal.load() if run_journal and not request.restart else None
        earlier = journal.from_document(document) if document else None
        copy_plan = self._plan(creations, earlier)
        lines = render.plan_lines(copy_plan, dry_run=request.dry_run)
        if request.dry_run:
            text = "".join(f"{line}\n" for line in (*lines, *copy_plan.warnings))
            return Report(text, render.data(copy_plan, None))
        if earlier is None and not request.restart:
            self._ask_if_copied_before(copy_plan)
        for line in (*lines, *copy_plan.warnings):
            self._bar.notice(line)
        confirm_size(copy_plan.estimate, yes=request.yes)
        if creations:
            with request.target.named_in_failures():
                topics.create(self._target_admin, self._target, copy_plan.new_topics)
        state = earlier if earlier and not earlier.is_complete else CopyState({})
        state = state._replace(remaining={part.key: part for part in copy_plan.ranges})
        return self._copy(copy_plan, run_journal or self._open_journal(), state)

    def _plan_creations(self) -> dict[str, topics.Creation]:
        """By target. One with several sources is made like the first."""
        creations: dict[str, topics.Creation] = {}
        with self._request.target.named_in_failures():
            for source, name in self._request.names.items():
                if name in self._targets.topics or name in creations:
                    continue
                if not self._request.create:
                    raise topics.missing_target(self._target_admin, name)
                creations[name] = topics.plan_creation(self._target_admin, self._sources, source, name)
        return creations

    def _open_journal(self) -> RunJournal:
        """Topics count by their ids, so any address of a cluster leads to the same journal."""
        request = self._request
        with request.target.named_in_failures():
            self._target.partitions(set(request.names.values()))
        pairs = [
            [source, str(self._source.topic_id(source)), target, str(self._target.topic_id(target))]
            for source, target in sorted(request.names.items())
        ]
        clusters = [self._sources.cluster_id, self._targets.cluster_id]
        run_journal = RunJournal("copy", {"clusters": clusters, "topics": pairs, "selection": request.selection})
        if not request.dry_run:
            self._stack.enter_context(run_journal.locked())
        return run_journal

    def _plan(self, creations: Mapping[str, topics.Creation], earlier: CopyState | None) -> CopyPlan:
        request, source = self._request, self._source
        ranges = source.resolve(self._keys, request.bounds)
        if earlier:
            ranges = plan.remaining_ranges(ranges, request.bounds, earlier.remaining, is_complete=earlier.is_complete)
        new_topics = [creation.topic for creation in creations.values()]
        counts = {topic.name: topic.partitions or 0 for topic in new_topics}
        counts |= {name: len(topic.partitions) for name, topic in self._targets.topics.items()}
        routes, warnings = {}, [warning for creation in creations.values() for warning in creation.warnings]
        for name, target in request.names.items():
            existing = {setting.name: setting.value for setting in self._targets.settings.get(target, ())}
            settings = creations[target].settings if target in creations else existing
            partitions = len(self._sources.topics[name].partitions)
            route = routes[name] = Route(name, target, partitions, counts[target], plan.max_batch_bytes(settings))
            warnings += topics.target_warnings(source, _of(route, ranges), route, settings, options.now_ms())
        if not request.follow and request.bounds.until_ms is None:
            warnings += source.open_transactions(self._keys)
        return CopyPlan(
            routes,
            request.target.connection.named if request.target.label else None,
            new_topics,
            ranges,
            total(source.estimate(ranges).values()),
            is_filtered=not request.filter.selects_all,
            is_resumed=earlier is not None and not earlier.is_complete,
            is_repeated=earlier is not None and earlier.is_complete,
            warnings=list(dict.fromkeys(warnings)),
        )

    def _ask_if_copied_before(self, copy_plan: CopyPlan) -> None:
        """Without a journal, only the target's last records can show an earlier copy. Raises Failure."""
        consequences = []
        for route in copy_plan.routes.values():
            if route.target not in self._targets.topics:
                continue
            with self._request.target.named_in_failures():
                records = topics.last_records(self._target, route.target)
            if any(topics.has_record(self._source, _of(route, copy_plan.ranges), record) for record in records):
                consequences.append(render.copied_before(route))
            elif records:
                self._bar.notice(render.not_empty(route.target))
        if consequences:
            confirmation.require_confirmation(
                consequences, "Copy records a second time?", yes=self._request.yes, where=self._request.target.name
            )

    def _copy(self, copy_plan: CopyPlan, run_journal: RunJournal, state: CopyState) -> Report:
        request, started_s = self._request, time.monotonic()
        task = CopyTask(copy_plan.routes, request.filter, request.follow, request.rate, request.verify)
        sides = Sides(self._source, TargetWriter(self._target, self._settings), request.target)
        copier = Copier(task, sides, run_journal, state, self._bar)
        copier.warnings += copy_plan.warnings
        errors, exit_code = list[str](), 0
        try:
            with stop_on_signals(), request.source.named_in_failures():
                copier.run()
        except Stopped as stopped:
            exit_code = stopped.exit_code
        except Failure as failure:
            errors.append(suggestions.failure_text(failure))
        for problem in request.filter_problems():
            copier.warn(problem)
        last = copier.state
        result = CopyResult(
            last.totals,
            state.totals.records,
            sum(write.records for write in last.round.writes.values()) if last.round else 0,
            last.remaining,
            last.is_complete,
            time.monotonic() - started_s,
            copier.deleted,
            copier.warnings,
            errors,
        )
        advice = None if last.is_complete else render.how_to_continue(is_restart=request.restart)
        data = render.data(copy_plan, result)
        return Report(render.text(result), data, render.failures(result), exit_code=exit_code, advice=advice)


def _of(route: Route, ranges: Sequence[OffsetRange]) -> list[OffsetRange]:
    return [part for part in ranges if part.topic == route.source and part.length]
