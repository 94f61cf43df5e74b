"""Name the throttle that a run would have, for the planners and manifests that show their own previews."""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.reassignments.model import Moves, ReplicaLayout
from kcli.reassignments.planner.effects import planned_copy
from kcli.reassignments.rules.copies import Copy
from kcli.reassignments.runs.apply_options import ApplyOptions
from kcli.reassignments.runs.decisions.preview import PlanLimits, lower_rate_notice, throttle_sentences
from kcli.reassignments.throttles import cluster_throttles
from kcli.reassignments.throttles.throttle_configs import ReplicationRoute, ThrottleConfigs
from kcli.reassignments.throttles.throttle_use import ThrottleUse


class ThrottlePreview(NamedTuple):
    """The throttle that a run would have.

    lower_rate  the one of the `sentences` that says that a lower rate stays, if any. JSON has only that as a note
    """

    sentences: Sequence[str]
    lower_rate: Sequence[str]


def preview_throttle(
    admin: Admin | None,
    copies: Sequence[Copy],
    use: ThrottleUse,
    partitions: Collection[TopicPartition],
    apply_options: ApplyOptions,
) -> ThrottlePreview:
    """Name the throttle of a plan's copies. Those that the cluster has already count too; a snapshot has none."""
    throttle = apply_options.first_throttle()
    limits = PlanLimits(throttle.fixed_rate, throttle.fixed_rate, is_auto=throttle.auto is not None)
    configs: ThrottleConfigs = {}
    if admin and copies and throttle.rate is None:
        alive = {broker.id for broker in admin.describe_cluster().brokers}
        brokers = alive.intersection(broker for copy in copies for broker, _ in copy.links)
        configs, _ = cluster_throttles.read_throttles(admin, brokers, {copy.topic_partition.topic for copy in copies})
    elif admin and copies and throttle.rate is not None:
        limits = limits._replace(lower_rates=cluster_throttles.lower_rates(admin, use, partitions, throttle.rate))
    return ThrottlePreview(throttle_sentences(copies, configs, limits), [*lower_rate_notice(limits.lower_rates)])


def preview_throttle_of_moves(
    admin: Admin | None, layout: ReplicaLayout, moves: Moves, apply_options: ApplyOptions
) -> ThrottlePreview:
    """Name the throttle of moves between brokers."""
    routes = {
        partition: ReplicationRoute(frozenset(layout.partitions[partition]), destinations)
        for partition, replicas in moves.items()
        if (destinations := frozenset(replicas).difference(layout.partitions[partition]))
    }
    copies = [planned_copy(layout, partition, moves[partition]) for partition in routes]
    return preview_throttle(admin, copies, ThrottleUse(routes), moves, apply_options)
