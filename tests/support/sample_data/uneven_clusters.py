"""Synthetic clusters that need balancing, and simple balance measures that share no code with the planner."""

import math
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from random import Random
from typing import NamedTuple

from kcli.client.model import Broker, TopicPartition
from kcli.reassignments.model import Disk, Moves, ReplicaLayout

FULLEST_DISK = 0.6


def uneven_cluster(
    seed: int,
    partitions: int = 400,
    brokers: int = 9,
    *,
    empty_brokers: int = 0,
    racks: int = 3,
    misplaced: float = 0.0,
    large_disks: int = 0,
) -> ReplicaLayout:
    """Return a layout with topics of very different sizes and rates, each assigned round-robin from a random broker.

    empty_brokers  how many of the last brokers have just been added
    racks          the number of racks, or 0 for none
    misplaced      the fraction of partitions whose replicas were chosen without regard to racks
    large_disks    how many of the last brokers have twice the capacity
    """
    random, used_brokers = Random(seed), brokers - empty_brokers
    replicas, sizes, rates = {}, {}, {}
    while len(replicas) < partitions:
        topic, first_broker = f"topic-{len(replicas)}", random.randrange(used_brokers)
        factor = random.choice((2, 3, 3, 3))
        rate = 0 if random.random() < 0.3 else 10 ** random.uniform(3, 5.3)
        retention_seconds = 10 ** random.uniform(3.5, 5)
        for partition in range(min(round(2 ** random.uniform(0, 5.5)), partitions - len(replicas))):
            tp, weight = (
                TopicPartition(topic, partition),
                random.uniform(0.9, 1.1) * (3 if random.random() < 0.02 else 1),
            )
            in_turn = [(first_broker + partition + step) % used_brokers for step in range(factor)]
            replicas[tp] = tuple(random.sample(range(used_brokers), factor) if random.random() < misplaced else in_turn)
            rates[tp], sizes[tp] = round(rate * weight), round(rate * weight * retention_seconds)
    stored = _sums(range(brokers), replicas, sizes)
    small_disk = math.ceil(max(stored.values()) / FULLEST_DISK) + 10**9
    capacities = {broker: small_disk * (2 if broker >= brokers - large_disks else 1) for broker in range(brokers)}
    return ReplicaLayout(
        {
            broker: Broker(broker, "host", 9092, f"rack-{broker % racks}" if racks else None)
            for broker in range(brokers)
        },
        replicas,
        sizes,
        rates=rates,
        disks={broker: Disk(capacity, capacity - stored[broker]) for broker, capacity in capacities.items()},
    )


def carried_out(layout: ReplicaLayout, moves: Moves) -> ReplicaLayout:
    """The layout that the cluster reports when the moves have ended."""
    after = layout.after(moves)
    stored_before, stored_after = stored_bytes(layout), stored_bytes(after)
    disks = {
        broker: disk._replace(free=disk.free + stored_before[broker] - stored_after[broker])
        for broker, disk in layout.disks.items()
    }
    return after._replace(disks=disks)


def with_noise(layout: ReplicaLayout, random: Random) -> ReplicaLayout:
    """The layout as it is measured on another day: sizes differ by up to 2%, and rates by up to 10%."""
    return layout._replace(
        sizes={tp: round(size * random.uniform(0.98, 1.02)) for tp, size in layout.sizes.items()},
        rates={tp: round(rate * random.uniform(0.9, 1.1)) for tp, rate in layout.rates.items()},
    )


class Balance(NamedTuple):
    """Measures of how balanced a cluster is.

    The first three fields are the highest broker's load over the mean; the spreads are (highest - lowest) / mean.

    The last two fields are the worst and the mean per-topic difference between brokers' counts, beyond the unavoidable
    remainder.
    """

    disk: float
    traffic: float
    leader_traffic: float
    in_too_few_racks: int
    replica_spread: float
    leader_spread: float
    topic_leaders: tuple[int, float]
    topic_replicas: tuple[int, float]

    def misses(self, goal: Balance) -> dict[str, object]:
        """The measures that are worse than those of `goal`."""

        def is_worse(value, limit) -> bool:
            return any(map(is_worse, value, limit, strict=False)) if isinstance(value, tuple) else value > limit

        return {
            name: value for name, value, limit in zip(self._fields, self, goal, strict=True) if is_worse(value, limit)
        }


GOAL = Balance(1.05, 1.05, 1.05, 0, 0.05, 0.10, (2, 0.05), (6, 0.30))
MIXED_DISKS_GOAL = GOAL._replace(disk=1.06, traffic=1.09, topic_leaders=(5, 0.20), topic_replicas=(math.inf, math.inf))


def balance_of(layout: ReplicaLayout) -> Balance:
    brokers, replicas = list(layout.brokers), layout.partitions
    leaders, ones = {tp: holders[:1] for tp, holders in replicas.items()}, dict.fromkeys(replicas, 1)
    racks = {broker.id: broker.rack or broker.id for broker in layout.brokers.values()}
    rack_count, stored = len({*racks.values()}), stored_bytes(layout)
    fullest = max(stored[broker] / layout.disks[broker].capacity for broker in brokers)

    def peak(sums: Mapping[int, int]) -> float:
        return max(sums.values()) * len(sums) / sum(sums.values())

    def spread(sums: Mapping[int, int]) -> float:
        return (max(sums.values()) - min(sums.values())) * len(sums) / sum(sums.values())

    return Balance(
        fullest * sum(disk.capacity for disk in layout.disks.values()) / sum(stored.values()),
        peak(_sums(brokers, replicas, layout.rates)),
        peak(_sums(brokers, leaders, layout.rates)),
        sum(
            len({racks[broker] for broker in holders}) < min(len(holders), rack_count) for holders in replicas.values()
        ),
        spread(_sums(brokers, replicas, ones)),
        spread(_sums(brokers, leaders, ones)),
        _topic_differences(brokers, leaders),
        _topic_differences(brokers, replicas),
    )


def stored_bytes(layout: ReplicaLayout) -> dict[int, int]:
    return _sums(layout.brokers, layout.partitions, layout.sizes)


def copied_share(layout: ReplicaLayout, moves: Moves) -> float:
    """Return the bytes that the moves copy, as a fraction of all stored bytes."""
    copied = sum(layout.sizes[tp] for tp in moves for broker in moves[tp] if broker not in layout.partitions[tp])
    return copied / sum(stored_bytes(layout).values())


def _sums(brokers, holders: Mapping[TopicPartition, Sequence[int]], weights: Mapping[TopicPartition, int]):
    sums = Counter(dict.fromkeys(brokers, 0))
    for tp, own_brokers in holders.items():
        for broker in own_brokers:
            sums[broker] += weights.get(tp, 0)
    return sums


def _topic_differences(brokers: Sequence[int], holders: Mapping[TopicPartition, Sequence[int]]) -> tuple[int, float]:
    topics = defaultdict(Counter)
    for (topic, _), own_brokers in holders.items():
        topics[topic].update(own_brokers)
    differences = []
    for counts in topics.values():
        per_broker = [counts[broker] for broker in brokers]
        differences.append(max(per_broker) - min(per_broker) - bool(sum(per_broker) % len(per_broker)))
    return max(differences), sum(differences) / len(differences)
