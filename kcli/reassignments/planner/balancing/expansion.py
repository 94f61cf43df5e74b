"""The prices of a search that fills new brokers.

The goals limit only the fullest broker. If 54 brokers each stay 3% above their share, 6 new ones lack 27% of theirs.
That is the cheapest balance, unless the plan has to copy more anyway: then those copies should go to the new brokers.
"""

from collections.abc import Collection

from kcli.reassignments.planner.balancing.assignment import Assignment
from kcli.reassignments.planner.balancing.goals import Counts

# A broker with less than this part of its share of data counts as new.
NEW_BROKER = 0.5
# At the first price of disks, a broker gives up replicas until it is this far above the free load.
_ABOVE_FREE_LOAD = 0.01
# Spreading a topic starts cheaper than usual, because filling the new brokers does a part of it.
_TOPIC_PRICE_FACTOR = 0.3


def brokers_to_fill(replicas: Assignment) -> list[int]:
    """Return the new brokers, if too many topics are so uneven that they also need copies between the old ones."""
    disk = replicas.disk
    new_brokers = [broker for broker, ratio in enumerate(disk.ratios()) if disk.shares[broker] and ratio < NEW_BROKER]
    if not new_brokers:
        return []
    crowded_topics = sum(_has_surplus_beyond(counts, new_brokers) for counts in replicas.topic_counts)
    return new_brokers if crowded_topics > replicas.limits.mean_topic * len(replicas.topic_counts) else []


def _has_surplus_beyond(topic: Counts, new_brokers: Collection[int]) -> bool:
    excesses = [count - high for count, high in zip(topic.counts, topic.fair_range.highs, strict=True)]
    return sum(excess for excess in excesses if excess > 0) > sum(-excesses[broker] for broker in new_brokers)


def set_prices(replicas: Assignment, new_brokers: Collection[int]) -> None:
    """Make it worth filling the new brokers to within the tolerance of their share."""
    disk = replicas.disk
    new_share = sum(disk.shares[broker] for broker in new_brokers)
    old_share = max(1, sum(disk.shares) - new_share)
    disk.lower_free_load(1 + (disk.limit - 1) * new_share / old_share - _ABOVE_FREE_LOAD)
    # Each topic counts once in the goal, so one that needs fewer moves is worth more for each of them.
    mean_replicas = sum(replicas.count.counts) / len(replicas.topic_counts)
    for topic, counts in enumerate(replicas.topic_counts):
        replicas.scale_topic_price(topic, _TOPIC_PRICE_FACTOR * mean_replicas / max(1, sum(counts.counts)))
