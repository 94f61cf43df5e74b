"""The partitions that `kcli reassign place` would change, because they do not follow their placement rule."""

from collections.abc import Collection

from kcli.client.model import TopicPartition
from kcli.reassignments.model import ReplicaLayout


def misplaced_partitions(layout: ReplicaLayout, fixed_factors: Collection[str] = ()) -> list[TopicPartition]:
    """Return the partitions with other brokers, another factor or another preferred leader than their rule specifies.

    A partition that is being reassigned is left out, since it has both its old and its new replicas.

    fixed_factors  the topics whose replication factor is not checked
    """
    misplaced = []
    for partition, replicas in layout.partitions.items():
        rule = layout.policy.rules.get(partition.topic)
        if rule is None or not replicas or partition in layout.moving:
            continue
        has_factor = rule.factor in (None, len(replicas)) or partition.topic in fixed_factors
        may_lead = {replicas[0], *(broker for broker in replicas if broker not in layout.policy.demoted)}
        leader = next((broker for broker in rule.leaders if broker in may_lead), replicas[0])
        has_leader = leader == replicas[0] and not missing_leaders(layout, partition)
        if not (rule.brokers.issuperset(replicas) and has_factor and has_leader):
            misplaced.append(partition)
    return sorted(misplaced)


def missing_leaders(layout: ReplicaLayout, partition: TopicPartition) -> list[int]:
    """Return the leaders of a partition's rule that may get a replica, if none of its leaders has one.

    A broker that is down or in maintenance may not, so its partitions are misplaced only once it is back.
    """
    rule = layout.policy.rules.get(partition.topic)
    if rule is None or not rule.leaders or any(broker in rule.leaders for broker in layout.partitions[partition]):
        return []
    available = (rule.brokers & layout.eligible_brokers) - layout.policy.demoted
    return [broker for broker in rule.leaders if broker in available]
