"""The parts of a preview that need requests of their own: produce rates, and the brokers' retention."""

from collections.abc import Collection

from kcli.changes.effects.retention import find_move_losses
from kcli.client.admin import Admin
from kcli.errors import Failure
from kcli.reassignments.rates import current_write_rates
from kcli.reassignments.rules.rates import MIN_SAMPLED_BYTES
from kcli.reassignments.runs.decisions.preview import PlanPreview


def with_write_rates(admin: Admin, preview: PlanPreview) -> PlanPreview:
    """Measure the produce traffic that the throttle has to exceed."""
    leaders = {copy.topic_partition: copy.leader for copy in preview.throttled if copy.size >= MIN_SAMPLED_BYTES}
    try:
        return preview.with_write_rates(current_write_rates(admin, leaders)) if leaders else preview
    except Failure as failure:
        risk = f"the throttle could not be compared with the produce rates: {failure.message}"
        return preview._replace(risks=[*preview.risks, risk])


def with_retention(admin: Admin, preview: PlanPreview, alive: Collection[int]) -> PlanPreview:
    present = {move.topic_partition: move.before for move in preview.moves}
    targets = {move.topic_partition: move.after for move in preview.moves}
    return preview._replace(retention=find_move_losses(admin, present, targets, alive, {}))
