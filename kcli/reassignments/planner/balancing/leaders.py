"""Orders each partition's replicas: which leads, and which takes over when the leader fails. This copies no data."""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from statistics import fmean

from kcli.reassignments.planner.balancing.assignment import Assignment, Problem
from kcli.reassignments.planner.balancing.goals import LEADER_LIMITS, MIXED_DISKS_LEADER_LIMITS
from kcli.reassignments.planner.balancing.numbered import NumberedLayout

# A broker may take over this multiple of an equal share of a failed broker's leaderships, plus one partition.
_MAX_TAKEOVER = 1.25
# While disks of different sizes are balanced, a broker may lose this many leaders per topic, in this fraction of
# topics. More would break the limits of `MIXED_DISKS_LEADER_LIMITS`.
_UNPINNED_LEADERS = 2
_UNPINNED_TOPICS = 0.08


def leader_assignment(
    layout: NumberedLayout, replicas: Sequence[Sequence[int]], movable: Iterable[int] = ()
) -> Assignment:
    """Return the initial leader of each partition, as the starting point for balancing leaders.

    A partition keeps its current leader if that broker is still among its `replicas` and, for a movable partition, is
    allowed to lead.
    """
    original = [before[:1] for before in layout.replicas]

    def first_leader(partition: int, candidates: Sequence[int]) -> list[int]:
        leader = original[partition]
        return [*(leader if leader and leader[0] in candidates else candidates[:1])]

    assigned = [first_leader(partition, brokers) for partition, brokers in enumerate(replicas)]
    candidates = [*replicas]
    for partition in movable if layout.demoted or layout.rule_leaders else ():
        candidates[partition] = layout.possible_leaders(partition, replicas[partition])
        assigned[partition] = first_leader(partition, candidates[partition])
    open_brokers = layout.open - layout.demoted - layout.unhealthy

    def destinations(partition: int, _: int) -> Sequence[int]:
        brokers = candidates[partition]
        return brokers if open_brokers.issuperset(brokers) else [broker for broker in brokers if broker in open_brokers]

    limits = MIXED_DISKS_LEADER_LIMITS if layout.has_mixed_disks else LEADER_LIMITS
    problem = Problem(
        original=original,
        assigned=assigned,
        factors=[len(leader) for leader in assigned],
        open=open_brokers,
        destinations=destinations,
        limits=limits.for_tolerance(layout.source.policy.tolerance),
        topic_brokers=layout.rule_brokers,
        room=None,
    )
    return Assignment(layout, problem)


def leaders_by_rule(layout: NumberedLayout, replicas: Sequence[Sequence[int]]) -> dict[int, int]:
    """Return the leader that placement rules specify for each partition. These brokers must keep their replicas."""
    if not layout.rule_leaders:
        return {}
    return {
        partition: leader
        for partition, topic in enumerate(layout.topics)
        for leader in layout.possible_leaders(partition, replicas[partition])
        if leader in layout.rule_leaders.get(topic, ())
    }


def leaders_to_pin(layout: NumberedLayout, leaders: Assignment) -> dict[int, int]:
    """Return the leader replicas (partition: broker) that must stay put when disks of unequal size are balanced.

    To fill large disks without giving them more traffic, the search would move whole topics with much data and little
    traffic to them, and the other brokers could then lead no part of those topics. So leaders are pinned, except in the
    few topics that help most.
    """
    all_bytes = max(1, sum(layout.sizes))
    all_rates = max(1, sum(layout.rates))
    contrasts = defaultdict[int, list[float]](list)
    for topic, size, rate in zip(layout.topics, layout.sizes, layout.rates, strict=True):
        contrasts[topic].append(abs(size / all_bytes - rate / all_rates))
    unpinned_count = math.ceil(_UNPINNED_TOPICS * len(contrasts))
    unpinned_topics = {*heapq.nlargest(unpinned_count, contrasts, key=lambda topic: fmean(contrasts[topic]))}
    pinned = {}
    led = Counter[tuple[int, int]]()
    for partition, (topic, brokers) in enumerate(zip(layout.topics, leaders.assigned, strict=True)):
        for leader in brokers:
            led[topic, leader] += 1
            if topic not in unpinned_topics or led[topic, leader] > _UNPINNED_LEADERS:
                pinned[partition] = leader
    return pinned


def in_order(replicas: Sequence[int], leader: Sequence[int], demoted: Collection[int]) -> list[int]:
    """Return the replicas with the leader first and demoted brokers last.

    `leader` is empty if there are no replicas.
    """
    followers = [broker for broker in replicas if broker not in leader]
    return [*leader, *(sorted(followers, key=demoted.__contains__) if demoted else followers)]


def spread_takeovers(
    replicas: Sequence[list[int]], changed: Collection[int], movable: Collection[int], open_brokers: Collection[int]
) -> None:
    """Reorder followers so that, if a broker fails, its leaderships spread over many other brokers.

    Kafka elects the first in-sync replica, which is the second in the list if the leader fails. Partitions that change
    anyway are always reordered; other movable partitions only where one broker would take over too many.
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
                second = replicas[1]
                candidate = replicas[position]
                if candidate in open_brokers and takeovers[second] > takeovers[candidate] + 1:
                    replicas[1] = candidate
                    replicas[position] = second
                    takeovers[second] -= 1
                    takeovers[candidate] += 1
                    improved = True
