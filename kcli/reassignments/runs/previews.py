"""Reads what the preview of a plan needs, for the commands that look at the cluster only once."""

from collections.abc import Collection, Iterable, Sequence

from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import Cluster, Reassignment, Topic
from kcli.client.model.moves import TargetReplicas
from kcli.errors import Failure
from kcli.reassignments import queries
from kcli.reassignments.model import Release
from kcli.reassignments.plans.controller_rules import Controller
from kcli.reassignments.plans.directories import cordoned_brokers
from kcli.reassignments.plans.end_state import partitions_of
from kcli.reassignments.plans.rates import MIN_SAMPLED_BYTES
from kcli.reassignments.rates import current_write_rates
from kcli.reassignments.runs.plan.observation import Observation
from kcli.reassignments.runs.plan.plan_preview import PlanLimits, PlanPreview, preview_plan
from kcli.reassignments.runs.throttles import read_throttles


def observe(
    admin: Admin, cluster: Cluster, topics: Collection[Topic], moves: Collection[Reassignment], brokers: Iterable[int]
) -> Observation:
    """Add the log directories and throttles of `brokers`, and of the brokers of `moves`, to what a command has read."""
    alive = {broker.id for broker in cluster.brokers}
    log_dirs = queries.describe_log_dirs(admin, alive.intersection(brokers))
    copying = alive.intersection(broker for move in moves for broker in move.replicas)
    topic_ids = {topic.name: topic.id for topic in topics}
    configs, _ = read_throttles(admin, copying.union(log_dirs), {*topic_ids, *(move.topic for move in moves)})
    return Observation(
        Controller(Release.UNKNOWN, alive, cordoned_brokers(log_dirs)),
        partitions=partitions_of(topics),
        topic_ids=topic_ids,
        moves={move.topic_partition: move for move in moves},
        log_dirs=log_dirs,
        configs=configs,
    )


def read_preview(
    admin: Admin, targets: Sequence[TargetReplicas], cluster: Cluster, observed: Observation, limits: PlanLimits
) -> PlanPreview:
    """Preview a plan. Only a new replication factor, or a throttled copy of a large log, needs further requests."""
    resized = {
        target.topic for target in targets if len(target.replicas) != len(observed.replicas(target.topic_partition))
    }
    min_isr = if_available(admin, lambda: queries.min_in_sync_replicas(admin, resized))
    preview = preview_plan(targets, observed, cluster.brokers, {} if isinstance(min_isr, Unknown) else min_isr, limits)
    return with_write_rates(admin, preview)


def with_write_rates(admin: Admin, preview: PlanPreview) -> PlanPreview:
    """Measure the produce traffic that the throttle has to exceed."""
    leaders = {copy.topic_partition: copy.leader for copy in preview.throttled if copy.size >= MIN_SAMPLED_BYTES}
    try:
        return preview.with_write_rates(current_write_rates(admin, leaders)) if leaders else preview
    except Failure as failure:
        risk = f"the throttle could not be compared with the produce rates: {failure.message}"
        return preview._replace(risks=[*preview.risks, risk])
