"""Take leadership away from brokers by changing only the order of replicas."""

from collections import Counter
from collections.abc import Iterator, Set

from kcli.client.model import TopicPartition
from kcli.errors import Failure, few_of
from kcli.reassignments.model import Moves, ReplicaLayout


def demote(layout: ReplicaLayout, demoted: Set[int]) -> Moves:
    """Put these brokers last in every partition, so that they neither lead nor take over from a leader that fails.

    The busiest partitions choose their leaders first: the replica in sync whose broker leads least.
    """
    _check_brokers(layout, demoted)
    traffic, counts = Counter[int](), Counter[int]()
    for key, replicas in layout.partitions.items():
        for leader in replicas[:1]:
            traffic[leader] += layout.rates.get(key, 0)
            counts[leader] += 1
    affected = [key for key, replicas in layout.partitions.items() if not demoted.isdisjoint(replicas)]
    moves = Moves()
    for key in sorted(affected, key=lambda key: (-layout.rates.get(key, 0), key)):
        if _obstacle(layout, key, demoted):
            continue
        replicas, rate, candidates = layout.partitions[key], layout.rates.get(key, 0), _successors(layout, key, demoted)
        leader = replicas[0]
        if leader not in candidates:
            leader = min(candidates, key=lambda broker: (traffic[broker] if rate else 0, counts[broker]))
            traffic[leader] += rate
            counts[leader] += 1
        reordered = tuple(sorted(replicas, key=lambda broker: (broker != leader, broker in demoted)))
        if reordered != replicas:
            moves[key] = reordered
    return moves


def remaining_leaderships(layout: ReplicaLayout, demoted: Set[int]) -> Iterator[str]:
    """A sentence for each reason why these brokers stay the preferred leaders of some partitions."""
    names: dict[str, list[str]] = {}
    for key, replicas in sorted(layout.partitions.items()):
        if not demoted.isdisjoint(replicas[:1]) and (obstacle := _obstacle(layout, key, demoted)):
            names.setdefault(obstacle, []).append(f"{key[0]}-{key[1]}")
    for obstacle, partitions in names.items():
        yield f"The leader cannot change, because {obstacle}: {few_of(partitions)}."


def _check_brokers(layout: ReplicaLayout, demoted: Set[int]) -> None:
    if missing := demoted - layout.brokers.keys():
        alive = few_of(sorted(layout.brokers), most=20)
        raise Failure(f"Broker {min(missing)} is not in the cluster, or not alive", f"The live brokers: {alive}.")
    if layout.brokers.keys() <= demoted:
        raise Failure("No broker would be left to lead", "Demote fewer brokers at a time.")


def _successors(layout: ReplicaLayout, key: TopicPartition, demoted: Set[int]) -> list[int]:
    in_sync = layout.isr.get(key, layout.partitions[key])
    return [broker for broker in layout.partitions[key] if broker in in_sync and broker not in demoted]


def _obstacle(layout: ReplicaLayout, key: TopicPartition, demoted: Set[int]) -> str | None:
    """Why a partition cannot be reordered. No assignment may name a broker that is down or cordoned."""
    replicas = {*layout.partitions[key]}
    if replicas <= demoted:
        return "no other broker has a replica"
    if down := replicas - layout.brokers.keys():
        return f"broker {min(down)} is not alive"
    if cordoned := replicas & layout.cordoned:
        return f"broker {min(cordoned)} is cordoned"
    return None if _successors(layout, key, demoted) else "no other replica is in sync"
