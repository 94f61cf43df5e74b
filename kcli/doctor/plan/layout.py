"""Converts a doctor snapshot into the cluster layout that the planners of `kcli reassign` use."""

from kcli.doctor.model import Snapshot
from kcli.reassignments.layout import build_layout
from kcli.reassignments.model import ReplicaLayout


def replica_layout(snapshot: Snapshot) -> ReplicaLayout:
    live_brokers = [broker for broker in snapshot.brokers if not broker.fenced]
    layout = build_layout(live_brokers, dict(snapshot.partitions), snapshot.directories)
    return layout._replace(rates=snapshot.rates, sampled=snapshot.sampled_rates, policy=snapshot.policy)


def are_sizes_known(snapshot: Snapshot) -> bool:
    """Whether every live broker has reported its log directories."""
    return snapshot.alive <= snapshot.directories.keys()
