"""One run of `kcli copy`: inspect source and target, show the plan, create target topics, copy, report."""

from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING

from kcli import guard
from kcli.client.model import TopicPartition
from kcli.copying import journal, render, topics
from kcli.copying.clusters import CopyClusters
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.copying.resumption import initial_state
from kcli.copying.retention import RetentionCheck
from kcli.copying.risks import Risks
from kcli.copying.routing import Router
from kcli.copying.transfer import Transfer
from kcli.records.ranges import late_records
from kcli.records.ranges.offset_range import Cut, LateRecords, OffsetRange, total
from kcli.records.ranges.options import confirm_size
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.resumable.run_journal import RunJournal
from kcli.report import Report
from kcli.text.joining import join_lines
from kcli.topics import factors
from kcli_protocol.special_timestamps import LATEST

if TYPE_CHECKING:
    from kcli.copying.group_move import GroupMove
    from kcli.copying.schema_plan import SchemaPlan


def copy_records(request: CopyRequest) -> Report:
    """Plan the copy, and carry it out. Raises Failure if nothing was copied."""
    with ExitStack() as stack, request.source.named_in_failures():
        return _CopyRun(request, stack).run()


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
        creations = self._plan_creations()
        self._clusters.target_configs |= {name: dict(creation.configs) for name, creation in creations.items()}
        run_journal = None if creations else self._open_journal()
        document = run_journal.load() if run_journal and not request.restart else None
        earlier = journal.from_document(document) if document else None
        earlier = earlier and earlier._replace(history=journal.history_of(earlier))
        # A transaction that ends after the ranges are chosen has still cut them short.
        self._check_open_transactions()
        cuts = self._clusters.source.cuts(self._clusters.partitions, request.bounds)
        state = initial_state(request, self._clusters, self._risks, cuts, earlier)
        copy_plan = self._plan(creations, earlier, list(state.remaining.values()))
        copy_plan = copy_plan._replace(late=self._late_records(cuts))
        schemas = None if request.keeps_schema_ids else self._plan_schemas(copy_plan)
        state = state._replace(partitioners=self._router.partitioners)
        if request.groups and schemas and earlier:
            schemas.check_copied_keys(earlier.history.ranges)
        groups = self._plan_groups(copy_plan, earlier) if request.groups else None
        self._router.check_key_order(copy_plan)
        copy_plan = copy_plan._replace(
            warnings=list(self._risks.warnings), subjects=schemas.subjects if schemas else ()
        )
        lines = render.plan_lines(copy_plan, dry_run=request.dry_run)
        if request.dry_run:
            report = self._preview(copy_plan, earlier, lines)
            return groups.with_preview(report, copy_plan.ranges) if groups else report
        confirm_size(copy_plan.estimate, yes=request.yes)
        self._risks.confirm(self._risks.search_targets(copy_plan, earlier))
        self._risks.show_plan(lines)
        # The confirmation prompt may have waited for a long time.
        self._clusters.check_unchanged(state.read, state.written)
        if schemas:
            schemas.register()
        if creations:
            with request.target.named_in_failures():
                topics.create(self._clusters.target_admin, self._clusters.target, copy_plan.new_topics)
        run_journal = run_journal or self._open_journal()
        if groups:  # the records that have arrived since are then checked with those among the copies
            state = state._replace(history=state.history.with_starts(groups.checked_ends))
        transfer = Transfer(request, self._clusters, self._risks, self._retention, self._bar)
        report, state = transfer.run(copy_plan, run_journal, self._with_target_starts(state, copy_plan), schemas)
        return groups.commit(report, state) if groups else report

    def _preview(self, copy_plan: CopyPlan, earlier: CopyState | None, lines: Sequence[str]) -> Report:
        """Return the report of a dry run, with every risk for which the copy would ask. Raises Failure."""
        prompt, advice = self._risks.prompt(self._risks.search_targets(copy_plan, earlier))
        copy_plan = copy_plan._replace(warnings=list(dict.fromkeys([*self._risks.warnings, *prompt.lines])))
        report = Report(join_lines((*lines, *copy_plan.warnings)), render.data(copy_plan, None))
        if prompt.lines and not prompt.yes:
            return report._replace(advice=f"{render.NEEDS_CONFIRMATION} {advice}")
        return report

    def _late_records(self, cuts: Sequence[Cut]) -> list[LateRecords]:
        """Find the late records behind --until, and warn of them unless the result reports them as a failure."""
        request = self._request
        if not request.counts_late_records:
            return []
        source = self._clusters.source
        late = late_records.find(source, cuts, request.bounds, selected=request.filter, rate=request.rate)
        if late and (request.dry_run or not late_records.is_failure(late)):
            self._risks.warn(late_records.describe(late, late_records.COPY_ADVICE))
        return late

    def _check_open_transactions(self) -> None:
        """Report the records that open transactions hide. After a cutover, no later run would copy them."""
        request = self._request
        if request.groups:
            if lines := self._clusters.source.open_transactions(self._clusters.partitions):
                self._risks.note_loss("\n".join([*lines, render.CUTOVER_LEAVES_RECORDS]))
        elif not request.follow and (request.bounds.until_ms, request.bounds.until_offset) == (None, None):
            for warning in self._clusters.source.open_transactions(self._clusters.partitions):
                self._risks.warn(warning)

    def _plan_groups(self, copy_plan: CopyPlan, earlier: CopyState | None) -> GroupMove:
        """Check that the groups can follow the copy. Raises Failure."""
        # Most copies move no groups.
        from kcli.copying.group_move import GroupMove, check_routes, require_readable
        from kcli.copying.positions import PositionFinder

        request = self._request
        check_routes(copy_plan.routes.values(), self._router.topics_with_new_keys)
        with request.target.named_in_failures():
            require_readable(self._clusters.target_admin, self._clusters.targets.topics)
        finder = PositionFinder(
            self._clusters.source,
            self._clusters.target,
            request.target,
            names=request.names,
            source_configs={name: self._clusters.sources.config_values(name) for name in request.names},
            target_configs=self._clusters.target_configs,
            filter=request.filter,
            changes_ids=request.registers_schemas,
            rate=request.rate,
        )
        groups = GroupMove(
            request.groups,
            self._clusters.partitions,
            self._clusters.source_admin,
            self._clusters.target_admin,
            finder,
            may_skip=request.yes,
        )
        if not request.dry_run:
            groups.require_inactive()
        for sentence in groups.overwritten_offsets(earlier) + groups.skipped_older_records(
            earlier, self._clusters.targets.topics
        ):
            self._risks.note_loss(sentence)
        return groups

    def _with_target_starts(self, state: CopyState, copy_plan: CopyPlan) -> CopyState:
        """Note where the copies begin in the target partitions that no earlier run has known. Raises Failure."""
        partitions = {
            TopicPartition(route.target, partition)
            for topic, partition in self._clusters.partitions
            if not (route := copy_plan.routes[topic]).by_key
        }
        with self._request.target.named_in_failures():
            ends = self._clusters.target.offsets(
                dict.fromkeys(sorted(partitions - state.history.targets.keys()), LATEST)
            )
        return state._replace(history=state.history.with_starts(ends))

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

    def _plan_creations(self) -> dict[str, topics.Creation]:
        """Plan the missing target topics, by name. A target with several sources is modeled on the first source."""
        creations: dict[str, topics.Creation] = {}
        sources = self._clusters.sources
        moves = factors.read_moves(self._clusters.source_admin, sources.topics.values()) if self._request.create else {}
        with self._request.target.named_in_failures():
            for source, name in self._request.names.items():
                if name in self._clusters.targets.topics or name in creations:
                    continue
                if not self._request.create:
                    raise topics.missing_target(self._clusters.target_admin, name)
                factor = factors.partition_factors(self._clusters.sources.topics[source], moves)[0]
                creations[name] = topics.plan_creation(
                    self._clusters.target_admin, self._clusters.sources, source, name, factor
                )
        return creations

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
        self, creations: Mapping[str, topics.Creation], earlier: CopyState | None, ranges: Sequence[OffsetRange]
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
            total(sizes.values()),
            is_filtered=not request.filter.selects_all,
            is_resumed=earlier is not None and not earlier.is_complete,
            is_repeated=earlier is not None and earlier.is_complete,
            warnings=(),
        )
