"""Rejects a copy whose records are too old for the timestamp limit of their target."""

from collections.abc import Sequence

from kcli.clock import wall_clock_ms
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.copying import contents, plan, render, topics
from kcli.copying.clusters import CopyClusters
from kcli.copying.render import CopyPlan
from kcli.copying.request import CopyRequest
from kcli.errors import ConfigurationError
from kcli.records.ranges.offset_range import OffsetRange
from kcli.records.ranges.source import RangeSource


def reject_old_records(request: CopyRequest, clusters: CopyClusters, copy_plan: CopyPlan) -> None:
    """Raise Failure if a target would reject a record for its age. No later run would copy that record."""
    for route in copy_plan.routes.values():
        if limits := plan.age_limits(clusters.target_configs[route.target]):
            name, limit_ms = next(iter(limits.items()))
            ranges = route.ranges_among(copy_plan.ranges)
            if _selects_older(request, clusters.source, ranges, wall_clock_ms() - limit_ms):
                lift, restore = (
                    topics.configs_command(request.target, route.target, configs)
                    for configs in (dict.fromkeys(limits, plan.NO_LIMIT), limits)
                )
                advice = f"{NOTHING_CHANGED} {render.lift_age_limit(lift, restore)}"
                raise ConfigurationError(render.too_old(route, name, limit_ms), advice)


def _selects_older(request: CopyRequest, source: RangeSource, ranges: Sequence[OffsetRange], time_ms: int) -> bool:
    """Look at the records before the first newer one. A record without a timestamp has no age."""
    if time_ms <= 0:
        return False
    reader = source.read(source.existing_parts(topics.older_parts(source, ranges, time_ms)), rate=request.rate)
    reader.skip_corrupt_batches()
    while not reader.is_finished:
        for chunk in reader.poll_chunks():
            if any(0 <= record.timestamp < time_ms for record in contents.selectable(chunk, request.filter)):
                return True
    return False
