"""Finds the compacted sources that may have removed tombstones which a copy has not read."""

from collections.abc import Sequence

from kcli.clock import wall_clock_ms
from kcli.copying import plan, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.journal import CopyState
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource


def expired_tombstones(
    request: CopyRequest, clusters: CopyClusters, copy_plan: CopyPlan, earlier: CopyState, *, may_read: bool
) -> list[str]:
    """Return a sentence for each source whose deleted keys may stay in the target. Raises Failure.

    may_read  whether to look for the gaps that compaction leaves, instead of assuming them
    """
    if earlier.caught_up_ms is None or not (earlier.written or earlier.totals.records or earlier.round):
        return []
    pause_ms = wall_clock_ms() - earlier.caught_up_ms
    starts = {tp: part.start for tp, part in earlier.remaining.items()}
    # With --restart, the ranges include what the last run has read.
    unread = [
        part._replace(start=min(max(part.start, starts.get(part.topic_partition, 0)), part.end))
        for part in copy_plan.ranges
    ]
    sentences = []
    for route in copy_plan.routes.values():
        ranges = route.ranges_among(unread)
        is_late = plan.tombstones_may_have_expired(clusters.sources.config_values(route.source), pause_ms)
        if ranges and is_late and (not may_read or _has_gap(request, clusters, ranges)):
            sentences.append(render.tombstones_expired(route, pause_ms))
    return sentences


def _has_gap(request: CopyRequest, clusters: CopyClusters, ranges: Sequence[OffsetRange]) -> bool:
    """Return whether compaction has removed an offset. Transaction markers and aborted records are no gaps."""
    with RangeSource(request.source.connection, committed=False, identity=clusters.source.identity) as source:
        reader = source.read(source.existing_parts(ranges), rate=request.rate, markers=True)
        reader.skip_corrupt_batches()
        while not reader.is_finished:
            reader.poll_chunks()
            progress = reader.progress()
            if progress.records < progress.offsets_read - sum(part.length for part in reader.deleted):
                return True
    return False
