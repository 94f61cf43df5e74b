"""The order of each partition's replicas: who leads, and who takes over when the leader fails. It copies nothing."""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from statistics import fmean

from kcli.reassignments.plan.balancing.goals import LEADER_LIMITS, MIXED_DISKS_LEADER_LIMITS
from kcli.reassignments.plan.balancing.numbered import NumberedLayout
from kcli.reassignments.plan.balancing.spread import Spread, Subject

# A broker may take over this much more than an equal part of what a failed one has led, plus one partition.
_MAX_TAKEOVER = 1.25
# While disks of different sizes are balanced, a broker may lose so many leaders of each of so many of the topics.
_LOOSE_LEADERS, _LOOSE_TOPICS = 2, 0.08


def leader_spread(layout: NumberedLayout, replicas: Sequence[Sequence[int]]) -> Spread:
    """A spread of the leaders among `replicas`. A partition keeps its leader at first, if that is still a replica."""
    origin = [before[:1] for before in layout.replicas]
    holders = [
        [*(leader if leader and leader[0] in after else after[:1])]
        for leader, after in zip(origin, replicas, strict=True)
    ]

    def destinations(partition: int, _: int) -> Sequence[int]:
        brokers = replicas[partition]
        return brokers if layout.open.issuperset(brokers) else [broker for broker in brokers if broker in layout.open]

    limits = MIXED_DISKS_LEADER_LIMITS if layout.has_mixed_disks else LEADER_LIMITS
    factors = [len(leader) for leader in holders]
    return Spread(layout, Subject(origin, holders, factors, [0] * len(holders), None, destinations, limits))


def anchored_leaders(layout: NumberedLayout, leaders: Spread) -> dict[int, int]:
    """The leaders that should keep their replicas while disks of different sizes are balanced.

    Large disks fill up with no more traffic than small ones only if they get the topics that keep much and are written
    little. The search would hand them such topics whole, and the other brokers could then lead no part of them.
    So leaders are loose only in the few topics that help most.
    """
    all_bytes, all_rates = max(1, sum(layout.sizes)), max(1, sum(layout.rates))
    contrasts = defaultdict[int, list[float]](list)
    for topic, size, rate in zip(layout.topics, layout.sizes, layout.rates, strict=True):
        contrasts[topic].append(abs(size / all_bytes - rate / all_rates))
    loose_count = math.ceil(_LOOSE_TOPICS * len(contrasts))
    loose_topics = {*heapq.nlargest(loose_count, contrasts, key=lambda topic: fmean(contrasts[topic]))}
    anchors, led = {}, Counter[tuple[int, int]]()
    for partition, (topic, holders) in enumerate(zip(layout.topics, leaders.holders, strict=True)):
        for leader in holders:
            led[topic, leader] += 1
            if topic not in loose_topics or led[topic, leader] > _LOOSE_LEADERS:
                anchors[partition] = leader
    return anchors


def with_leader(replicas: Sequence[int], leader: Sequence[int]) -> list[int]:
    """The replicas with the leader first. A partition without replicas has no leader."""
    return [*leader, *(broker for broker in replicas if broker not in leader)]


def spread_takeovers(
    replicas: Sequence[list[int]], changed: Collection[int], movable: Collection[int], open_brokers: Collection[int]
) -> None:
    """Order the followers so that the partitions of a failed broker get many different leaders.

    Kafka elects the first replica that is in sync, which is the second one if the leader fails. Partitions that change
    anyway are always ordered; other movable ones only where one broker would take over too much.
    """
    led_by = defaultdict[int, list[int]](list)
    for partition, brokers in enumerate(replicas):
        if len(brokers) > 1:
            led_by[brokers[0]].append(partition)
    for partitions in led_by.values():
        takeovers = Counter(replicas[partition][1] for partition in partitions)
        followers = {broker for partition in partitions for broker in replicas[partition][1:]}
        _even_out([replicas[number] for number in partitions if number in changed], takeovers, open_brokers)
        if max(takeovers.values()) > _MAX_TAKEOVER * len(partitions) / len(followers) + 1:
            _even_out([replicas[number] for number in partitions if number in movable], takeovers, open_brokers)


def _even_out(replica_lists: Sequence[list[int]], takeovers: Counter[int], open_brokers: Collection[int]) -> None:
    improved = True
    while improved:
        improved = False
        for replicas in replica_lists:
            for position in range(2, len(replicas)):
                second, other = replicas[1], replicas[position]
                if other in open_brokers and takeovers[second] > takeovers[other] + 1:
                    replicas[1], replicas[position] = other, second
                    takeovers[second] -= 1
                    takeovers[other] += 1
                    improved = True
