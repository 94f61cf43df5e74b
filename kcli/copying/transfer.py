"""Carries out a planned copy until it is complete, stopped or has failed, and reports the result."""

import time
from typing import TYPE_CHECKING

from kcli.client.consumer.truncation import LogTruncated
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import suggestions
from kcli.copying import plan, render, topics
from kcli.copying.clusters import CopyClusters
from kcli.copying.copier import Copier, CopiesDiffer, CopyTask, RivalCopy, Sides
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan, CopyResult
from kcli.copying.request import CopyRequest
from kcli.copying.retention import RetentionCheck
from kcli.copying.risks import Risks
from kcli.errors import ClusterChanged, ConfigurationError, Failure, Unreachable
from kcli.printing import print_message
from kcli.records.ranges import late_records
from kcli.records.ranges.identity import Replaced
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.progress import ReadProgressBar
from kcli.records.ranges.source import RangeSource, UnknownTopic
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import TargetWriter
from kcli.report import Report

if TYPE_CHECKING:
    from kcli.copying.schema_plan import SchemaPlan

# How long a copy that was stopped, or has failed, waits for the target to confirm its copies.
LAST_CHECK = {"default.api.timeout.ms": "3000"}


class Transfer:
    """The part of a run that produces records."""

    def __init__(
        self,
        request: CopyRequest,
        clusters: CopyClusters,
        risks: Risks,
        retention: RetentionCheck,
        bar: ReadProgressBar,
    ) -> None:
        self._request = request
        self._clusters = clusters
        self._risks = risks
        self._retention = retention
        self._bar = bar

    def run(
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
            ranges_ms=copy_plan.ranges_ms,
            target_ends=None if request.allows_duplicates else self._risks.target_ends,
            translate=schemas.translate if schemas else None,
        )
        clusters = self._clusters
        writer = TargetWriter(clusters.target, clusters.producer_config)
        sides = Sides(clusters.source, clusters.target, writer, request.target)
        copier = Copier(task, sides, journal=run_journal, state=state, bar=self._bar, warn=self._risks.warn)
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
            self._risks.warn(render.copies_deleted(deleted_copies))
        elif deleted_copies:
            errors.append(render.copies_deleted(deleted_copies))
        if late_records.is_failure(copy_plan.late):
            errors.append(late_records.describe(copy_plan.late, late_records.copy_advice(request.bounds)))
        for problem in request.filter_problems():
            self._risks.warn(problem)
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
            warnings=self._risks.warnings,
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
                RangeSource(connection, committed=False, identity=self._clusters.target.identity) as target,
            ):
                return topics.check_copies(target, state), None
        except Failure as failure:
            is_loss = isinstance(failure, ClusterChanged | Replaced | UnknownTopic | LogTruncated)
            return None, failure if is_loss else None


def _advice_after(failure: Failure | None, *, is_restart: bool) -> str | None:
    """Return advice on how to continue an incomplete copy, or None if the failure already has such advice."""
    if isinstance(failure, ClusterChanged | Replaced | UnknownTopic):
        return render.NEW_COPY
    if isinstance(failure, RivalCopy):
        return render.AFTER_RIVAL
    if isinstance(failure, CopiesDiffer):
        return render.AFTER_DIFFERENCES
    return (
        None
        if isinstance(failure, LogTruncated | ConfigurationError)
        else render.how_to_continue(is_restart=is_restart)
    )
