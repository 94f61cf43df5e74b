"""The disks that are too full to take part in an even spread of named topics."""

from collections import defaultdict
from collections.abc import Sequence
from statistics import fmean

from kcli.reassignments.planner.balancing.numbered import NumberedLayout
from kcli.reassignments.planner.balancing.shares import shares_of_groups

NEARLY_FULL = 0.8


def nearly_full_brokers(layout: NumberedLayout, factors: Sequence[int]) -> frozenset[int]:
    """Return the brokers that would be nearly full, and fuller than the others, with an even share of the named topics.

    The result does not depend on where these topics are now, so a second plan spares the same brokers.

    factors  the final replication factor of each partition
    """
    reported = {broker: layout.source.disks.get(layout.broker_ids[broker]) for broker in layout.open}
    disks = {broker: disk for broker, disk in reported.items() if disk and disk.capacity}
    if not (layout.spread and disks):
        return frozenset()
    other_bytes = {broker: disk.capacity - disk.free for broker, disk in disks.items()}
    named_bytes = defaultdict[frozenset[int], defaultdict[int, float]](lambda: defaultdict(float))
    for topic, size, factor, brokers in zip(layout.topics, layout.sizes, factors, layout.replicas, strict=True):
        if topic in layout.spread:
            named_bytes[layout.rule_brokers.get(topic, layout.open)][factor] += size
            for broker in other_bytes.keys() & brokers:
                other_bytes[broker] -= size
    equal_weights = [int(broker in layout.open) for broker in range(len(layout.broker_ids))]
    shares = shares_of_groups(named_bytes, equal_weights, layout.racks)
    usage = {broker: (other_bytes[broker] + shares[broker]) / disk.capacity for broker, disk in disks.items()}
    limit = max(NEARLY_FULL, (1 + layout.source.policy.tolerance) * fmean(usage.values()))
    return frozenset(broker for broker in usage if usage[broker] > limit)
