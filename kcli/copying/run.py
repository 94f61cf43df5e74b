"""One run of `kcli copy`: inspect source and target, show the plan, create target topics, copy, report."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from typing import TYPE_CHECKING

from kcli import guard
from kcli.client.model import TopicPartition
from kcli.clock import wall_clock_ms
from kcli.command_line import suggestions
from kcli.copying import journal, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.creation import Creation, TargetCreator
from kcli.copying.history import CopyHistory
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.copying.resumption import initial_state, load_state
from kcli.copying.retention import RetentionCheck
from kcli.copying.risks import Risks
from kcli.copying.routing import Router
from kcli.copying.transfer import Transfer
from kcli.errors import Failure
from kcli.records.ranges import late_records
from kcli.records.ranges.offset_range import Cut, LateRecords, OffsetRange, total
from kcli.records.ranges.options import confirm_size
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.resumable.run_journal import RunJournal
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli_protocol.special_timestamps import LATEST

if TYPE_CHECKING:
    from kcli.copying.group_check import GroupCheck
    from kcli.copying.group_move import GroupMove
    from kcli.copying.schema_plan import SchemaPlan


def copy_records(request: CopyRequest) -> Report:
    """Plan the copy, and carry it out. Raises Failure if nothing was copied."""
    with ExitStack() as stack, request.source.named_in_failures():
        return _CopyRun(request, stack).run()


def _readable_state(run_journal: RunJournal) -> CopyState | None:
    """--restart also replaces a journal that cannot be read."""
    with suppress(Failure):
        return load_state(run_journal)
    return None


class _CopyRun:
    """The connections and files that a run opens are closed with `stack`."""

    def __init__(self, request: CopyRequest, stack: ExitStack) -> None:
        self._request = request
        self._stack = stack
        self._bar = stack.enter_context(ReadProgressBar())
        self._clusters = CopyClusters(request, stack)
        self._risks = Risks(request, self._clusters, self._bar)
        self._router = Router(request, self._clusters, self._risks)
        self._retention = RetentionCheck(self._clusters.source, self._risks.warn, self._risks.note_loss)

    def run(self) -> Report:
        request = self._request
        if not request.dry_run:
            with request.target.named_in_failures():
                guard.approve_change(request.target.connection)
        clusters = self._clusters
        creator = TargetCreator(request, clusters)
        clusters.target_configs |= {name: dict(creation.configs) for name, creation in creator.planned.items()}
        run_journal = None if creator.planned else self._open_journal()
        earlier = discarded = None
        if run_journal and request.restart:
            discarded = _readable_state(run_journal)
        elif run_journal:
            earlier = load_state(run_journal)
        # A transaction that ends after the ranges are chosen has still cut them short.
        self._check_open_transactions()
        started_ms = wall_clock_ms()
        cuts = clusters.source.cuts(clusters.partitions, request.bounds)
        state = initial_state(request, clusters, self._risks, cuts, earlier)
        copy_plan = self._plan(creator.planned, earlier, list(state.remaining.values()), started_ms)
        copy_plan = copy_plan._replace(late=self._late_records(cuts))
        schemas = None if request.keeps_schema_ids else self._plan_schemas(copy_plan)
        state = state._replace(partitioners=self._router.partitioners)
        if request.groups and schemas and earlier:
            schemas.check_copied_keys(earlier.history.ranges)
        group_check, group_move = self._plan_groups(copy_plan, earlier) if request.groups else (None, None)
        self._router.check_key_order(copy_plan)
        if not request.dry_run:
            confirm_size(copy_plan.estimate, yes=request.yes)
        self._risks.look(copy_plan, earlier, discarded)
        copy_plan = copy_plan._replace(
            warnings=list(self._risks.warnings), subjects=schemas.subjects if schemas else ()
        )
        if request.dry_run:
            report = self._preview(copy_plan)
            return group_check.with_preview(report) if group_check else report
        self._risks.confirm_copy()
        self._risks.show_plan(render.plan_lines(copy_plan, dry_run=False))
        # The confirmation prompt may have waited for a long time.
        clusters.check_unchanged(state.read, state.written)
        if schemas:
            schemas.register()
        if creator.planned:
            creator.create()
        run_journal = run_journal or self._open_journal()
        created = (discarded or state).history.created_topics | creator.planned.keys()
        history = state.history._replace(created_topics=frozenset(created))
        if group_check:  # the records that have arrived since are then checked with those among the copies
            history = history.with_starts(group_check.checked_ends)
        state = state._replace(history=self._with_target_starts(history, copy_plan))
        transfer = Transfer(request, clusters, self._risks, self._retention, self._bar)
        report, state = transfer.run(copy_plan, run_journal, state, schemas)
        return self._complete_move(report, state, group_move, creator, run_journal) if group_move else report

    def _preview(self, copy_plan: CopyPlan) -> Report:
        """Return the report of a dry run, with every risk for which the copy would ask. Raises Failure."""
        copy_plan = copy_plan._replace(warnings=[*copy_plan.warnings, *self._risks.related_copies()])
        text = join_lines((*render.plan_lines(copy_plan, dry_run=True), *copy_plan.warnings))
        options = self._risks.missing_options
        advice = f"{render.NEEDS_CONFIRMATION} {render.how_to_confirm(options)}" if options else None
        return Report(text, render.data(copy_plan, None), advice=advice)

    def _complete_move(
        self, report: Report, state: CopyState, groups: GroupMove, creator: TargetCreator, run_journal: RunJournal
    ) -> Report:
        """Move the groups after the copy. Once all have moved, the targets take over from their sources."""
        from kcli.copying.render_groups import with_groups

        results = groups.commit(state)
        history = state.history._replace(moved_groups=groups.moved_groups)
        errors = list[str]()
        if not any(result.problem for result in results):
            failed = creator.restore_timestamps(history.created_topics, self._risks.warn)
            history = history._replace(created_topics=frozenset(failed))
            errors += failed.values()
        if history != state.history:
            try:
                run_journal.save(journal.to_document(state._replace(history=history)))
            except Failure as failure:
                errors.append(suggestions.failure_text(failure))
        report = with_groups(report, results, dry_run=False, warnings=self._risks.warnings, errors=errors)
        return report._replace(advice=groups.undo_advice or report.advice)

    def _late_records(self, cuts: Sequence[Cut]) -> list[LateRecords]:
        """Find the late records behind --until, and warn of them unless the result reports them as a failure."""
        request = self._request
        if not request.counts_late_records:
            return []
        source = self._clusters.source
        late = late_records.find(source, cuts, request.bounds, selected=request.filter, rate=request.rate)
        if late and (request.dry_run or not late_records.is_failure(late)):
            self._risks.warn(late_records.describe(late, late_records.copy_advice(request.bounds)))
        return late

    def _check_open_transactions(self) -> None:
        """Report the records that open transactions hide. After a cutover, no later run would copy them."""
        request = self._request
        if request.groups:
            if lines := self._clusters.source.open_transactions(self._clusters.partitions):
                self._risks.note_loss("\n".join([*lines, render.CUTOVER_LEAVES_RECORDS]))
        elif not (request.follow or request.has_end):
            for warning in self._clusters.source.open_transactions(self._clusters.partitions):
                self._risks.warn(warning)

    def _plan_groups(self, copy_plan: CopyPlan, earlier: CopyState | None) -> tuple[GroupCheck, GroupMove]:
        """Check that the groups can follow the copy. Raises Failure."""
        # Most copies move no groups.
        from kcli.copying.following_groups import FollowingGroups
        from kcli.copying.group_check import GroupCheck
        from kcli.copying.group_move import GroupMove

        request, clusters = self._request, self._clusters
        groups = FollowingGroups(request, clusters, copy_plan.routes, earlier, self._router.moves_keys)
        group_check = GroupCheck(request, clusters, self._risks, copy_plan, earlier, groups)
        group_check.check()
        return group_check, GroupMove(request, clusters, self._risks, groups)

    def _with_target_starts(self, history: CopyHistory, copy_plan: CopyPlan) -> CopyHistory:
        """Note where the copies begin in the target partitions that no earlier run has known. Raises Failure."""
        selected = self._request.partitions
        partitions = {
            TopicPartition(route.target, partition)
            for route in copy_plan.routes.values()
            for partition in range(route.target_partitions)
            if route.by_key or route.moves_new_keys or not selected or partition in selected
        }
        with self._request.target.named_in_failures():
            ends = self._clusters.target.offsets(dict.fromkeys(sorted(partitions - history.targets.keys()), LATEST))
        return history.with_starts(ends)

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
            on_new_keys=lambda topic: self._router.note_new_keys(copy_plan.routes[topic]),
            on_loss=self._risks.note_loss,
            key_format=request.key_format,
        )
        return SchemaPlan(schema_request, self._clusters.source, copy_plan.ranges, self._risks.warn)

    def _open_journal(self) -> RunJournal:
        """Return the copy's journal, and lock it unless this is a dry run. All target topics must exist."""
        targets = set(self._request.names.values())
        with self._request.target.named_in_failures():
            self._clusters.target.partitions(targets)
        run_journal = self._clusters.journal(targets)
        if not self._request.dry_run:
            self._stack.enter_context(run_journal.locked())
        return run_journal

    def _plan(
        self,
        creations: Mapping[str, Creation],
        earlier: CopyState | None,
        ranges: Sequence[OffsetRange],
        started_ms: int,
    ) -> CopyPlan:
        request = self._request
        source = self._clusters.source
        new_topics = [creation.topic for creation in creations.values()]
        counts = {topic.name: topic.partitions or 0 for topic in new_topics}
        counts |= {name: len(topic.partitions) for name, topic in self._clusters.targets.topics.items()}
        for name, creation in creations.items():
            if not self._clusters.sources.configs.get(creation.source):
                self._risks.note_loss(render.configs_not_readable(creation.source, name))
            for warning in creation.warnings:
                self._risks.warn(warning)
        sizes = source.estimate(ranges)
        routes = {}
        for name, target in request.names.items():
            configs = self._clusters.target_configs[target]
            route = routes[name] = self._router.route(name, counts[target], earlier)
            parts = route.ranges_among(ranges)
            copied = [sizes[part.topic_partition].bytes for part in parts if request.filter.selects_all]
            source_configs = self._clusters.sources.config_values(name)
            unread_brokers = self._clusters.targets.unread_brokers.get(target, ())
            self._retention.check_plan(route, parts, copied, source_configs, configs, unread_brokers)
        return CopyPlan(
            routes,
            request.target.connection.description if request.target.label else None,
            new_topics,
            ranges,
            started_ms if request.bounds.until_ms is None else min(started_ms, request.bounds.until_ms),
            total(sizes.values()),
            is_filtered=not request.filter.selects_all,
            is_resumed=earlier is not None and not earlier.is_complete,
            is_repeated=earlier is not None and earlier.is_complete,
            warnings=(),
        )
