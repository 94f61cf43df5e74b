"""The order of each partition's replicas: who leads, and who takes over when the leader fails. It copies nothing."""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from statistics import fmean

from kcli.reassignments.plan.balancing.assignment import Assignment, Problem
from kcli.reassignments.plan.balancing.goals import LEADER_LIMITS, MIXED_DISKS_LEADER_LIMITS
from kcli.reassignments.plan.balancing.numbered import NumberedLayout

# A broker may take over this much more than an equal part of what a failed one has led, plus one partition.
_MAX_TAKEOVER = 1.25
# While disks of different sizes are balanced, a broker may lose so many leaders of each of this part of the topics.
# More would break the limits of `MIXED_DISKS_LEADER_LIMITS`.
_UNPINNED_LEADERS = 2
_UNPINNED_TOPICS = 0.08


def leader_assignment(
    layout: NumberedLayout, replicas: Sequence[Sequence[int]], movable: Iterable[int] = ()
) -> Assignment:
    """An assignment of the leaders among `replicas`.

    A partition keeps its leader at first, if that is still a replica. A movable one keeps only a leader that may lead.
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
    """The leaders that placement rules name. They keep their replicas."""
    if not layout.rule_leaders:
        return {}
    return {
        partition: leader
        for partition, topic in enumerate(layout.topics)
        for leader in layout.possible_leaders(partition, replicas[partition])
        if leader in layout.rule_leaders.get(topic, ())
    }


def leaders_to_pin(layout: NumberedLayout, leaders: Assignment) -> dict[int, int]:
    """The leaders that should keep their replicas while disks of different sizes are balanced.

    Large disks fill up with no more traffic than small ones only if they get the topics that keep much and are written
    little. The search would hand them such topics whole, and the other brokers could then lead no part of them.
    So only the few topics that help most have leaders that are not pinned.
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
    """The replicas with the leader first, and demoted brokers last. A partition without replicas has no leader."""
    followers = [broker for broker in replicas if broker not in leader]
    return [*leader, *(sorted(followers, key=demoted.__contains__) if demoted else followers)]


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
                second = replicas[1]
                other = replicas[position]
                if other in open_brokers and takeovers[second] > takeovers[other] + 1:
                    replicas[1] = other
                    replicas[position] = second
                    takeovers[second] -= 1
                    takeovers[other] += 1
                    improved = True
