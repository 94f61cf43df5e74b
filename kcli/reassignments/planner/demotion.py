"""Take leadership away from brokers, and give it back, by changing only the order of replicas."""

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set
from itertools import product
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.client.model.moves import RecordedReassignment
from kcli.errors import Failure, few_of
from kcli.reassignments.model import Moves, ReplicaLayout, Replicas
from kcli.reassignments.rules.controller_rules import controller_of, find_obstacle

# A share is rounded to whole partitions. The margin covers the errors of summing fractions.
_HALF = 0.499


def demote(layout: ReplicaLayout, demoted: Set[int]) -> Moves:
    """Put these brokers last in every partition, so that they neither lead nor take over from a failed leader.

    The busiest partitions get their new leaders first: the in-sync replica whose broker has the least leader load.
    """
    _check_brokers(layout, demoted)
    traffic = Counter[int]()
    counts = Counter[int]()
    for partition, replicas in layout.partitions.items():
        for leader in replicas[:1]:
            traffic[leader] += layout.rates.get(partition, 0)
            counts[leader] += 1
    affected = [partition for partition, replicas in layout.partitions.items() if not demoted.isdisjoint(replicas)]
    moves = Moves()
    for partition in sorted(affected, key=lambda partition: (-layout.rates.get(partition, 0), partition)):
        if _obstacle(layout, partition, demoted):
            continue
        replicas = layout.partitions[partition]
        rate = layout.rates.get(partition, 0)
        candidates = _successors(layout, partition, demoted)
        leader = replicas[0]
        if leader not in candidates:
            leader = min(candidates, key=lambda broker: (traffic[broker] if rate else 0, counts[broker]))
            traffic[leader] += rate
            counts[leader] += 1
        ranks = {broker: (broker != leader, broker in demoted, broker in layout.policy.demoted) for broker in replicas}
        reordered = tuple(sorted(replicas, key=ranks.__getitem__))
        if reordered != replicas:
            moves[partition] = reordered
    return moves


def remaining_leaderships(before: ReplicaLayout, after: ReplicaLayout, demoted: Set[int]) -> Iterator[str]:
    """Yield messages that explain why demoted brokers would still lead some partitions after the plan."""
    names = defaultdict[str, list[str]](list)
    for partition, replicas in sorted(after.partitions.items()):
        name = str(partition)
        if not demoted.isdisjoint(replicas[:1]) and (obstacle := _obstacle(after, partition, demoted)):
            names[f"The leader cannot change, because {obstacle}"].append(name)
        elif replicas[:1] != before.partitions[partition][:1] and replicas[0] in after.policy.demoted:
            names[
                f"Broker {replicas[0]} is demoted but becomes the leader again, because no other replica is in sync"
            ].append(name)
    for reason, partitions in names.items():
        yield f"{reason}: {few_of(partitions)}."


def with_original_orders(demotions: Iterable[RecordedReassignment]) -> list[RecordedReassignment]:
    """Return the journal entries of demotions, with `former` set to the replica order before the earliest demotion."""
    originals = dict[tuple[TopicPartition, Replicas], Replicas]()
    entries = []
    for entry in demotions:
        previous = {
            target.topic_partition: originals.get((target.topic_partition, target.replicas), target.replicas)
            for target in entry.former
        }
        originals |= {
            (target.topic_partition, target.replicas): previous[target.topic_partition]
            for target in entry.plan
            if target.topic_partition in previous
        }
        entries.append(
            entry._replace(
                former=tuple(target._replace(replicas=previous[target.topic_partition]) for target in entry.former)
            )
        )
    return entries


def end_demotions(layout: ReplicaLayout, brokers: Set[int], history: Sequence[RecordedReassignment]) -> Moves:
    """Return the moves that let brokers lead again. Raises Failure if one of those partitions is being reassigned.

    history  the demotions in the journal, the newest last
    """
    remembered = {
        broker: [entry for entry in history if broker in entry.demoted and broker not in entry.ended]
        for broker in brokers & layout.policy.demoted
    }
    layout = layout.with_policy(demoted=layout.policy.demoted - brokers)
    moves = restore_orders(layout, remembered)
    for broker in sorted(brokers):
        restored = layout.after(moves)
        given_up = given_up_leaders(
            broker, remembered.get(broker) or [entry for entry in history if broker in entry.demoted][-1:]
        )
        led = sum(replicas[:1] == (broker,) for replicas in restored.partitions.values())
        if not given_up or led < len(given_up):
            moves |= give_fair_share(restored, broker)
    if moving := sorted(layout.moving & moves.keys()):
        message = f"The order of replicas cannot change while they are being reassigned: {few_of([*map(str, moving)])}"
        raise Failure(message, "Repeat the command when they are done:", command=("reassign", "status", "--watch"))
    return {partition: replicas for partition, replicas in moves.items() if replicas != layout.partitions[partition]}


def restore_orders(layout: ReplicaLayout, demotions: Mapping[int, Sequence[RecordedReassignment]]) -> Moves:
    """Return the replica reorderings that put demoted brokers back in their original positions."""
    positions = defaultdict[TopicPartition, dict[int, int]](dict)
    for broker, entries in demotions.items():
        for target in (target for entry in entries for target in entry.former):
            if broker in target.replicas and broker in layout.partitions.get(target.topic_partition, ()):
                position = target.replicas.index(broker)
                positions[target.topic_partition][broker] = min(
                    position, positions[target.topic_partition].get(broker, position)
                )
    moves = Moves()
    for partition, previous in positions.items():
        replicas = [broker for broker in layout.partitions[partition] if broker not in previous]
        for broker in sorted(previous, key=previous.__getitem__):
            replicas.insert(previous[broker], broker)
        reordered = layout.with_demoted_last(partition, replicas)
        if reordered != layout.partitions[partition]:
            moves[partition] = reordered
    return moves


class DisplacedLeader(NamedTuple):
    """A preferred leader that the demotion of another broker has replaced, because it was out of sync.

    obstacle  why it cannot get the partition back now, or None
    """

    partition: TopicPartition
    broker: int
    obstacle: str | None


def displaced_leaders(
    layout: ReplicaLayout, brokers: Set[int], history: Sequence[RecordedReassignment]
) -> Iterator[DisplacedLeader]:
    """Yield the preferred leaders that are still displaced by the demotions of `brokers`.

    history  the demotions as they are in the journal, the newest last
    """
    layout = layout.with_policy(demoted=layout.policy.demoted - brokers)
    displaced = dict[TopicPartition, int]()
    substitutes = defaultdict[TopicPartition, set[int]](set)  # a later demotion may have replaced the first one
    for entry in history:
        is_ending = not brokers.isdisjoint({*entry.demoted} - {*entry.ended})
        former = {target.topic_partition: target.replicas for target in entry.former}
        for target in entry.plan:
            partition = target.topic_partition
            former_leader = former.get(partition, target.replicas)[0]
            if is_ending and former_leader not in (target.replicas[0], *entry.demoted):
                displaced.setdefault(partition, former_leader)
            if partition in displaced:
                substitutes[partition].add(target.replicas[0])
    for partition, broker in sorted(displaced.items()):
        if broker in layout.partitions.get(partition, ())[1:]:
            obstacle = _obstacle_to_return(layout, partition, broker, substitutes[partition])
            yield DisplacedLeader(partition, broker, obstacle)


def _obstacle_to_return(
    layout: ReplicaLayout, partition: TopicPartition, broker: int, substitutes: Set[int]
) -> str | None:
    replicas = layout.partitions[partition]
    if replicas[0] not in substitutes:
        return "another command has chosen the preferred leader since"
    if broker in layout.policy.demoted:
        return "it is demoted"
    if broker not in layout.brokers or broker not in layout.isr.get(partition, replicas):
        return "it is not in sync"
    if broker not in _successors(layout, partition, set()):
        return "a placement rule prefers another leader"
    return _obstacle(layout, partition, set())


def return_leaderships(layout: ReplicaLayout, displaced: Iterable[DisplacedLeader]) -> Moves:
    return {
        partition: (broker, *(replica for replica in layout.partitions[partition] if replica != broker))
        for partition, broker, obstacle in displaced
        if obstacle is None
    }


def unreturned_leaderships(displaced: Iterable[DisplacedLeader]) -> Iterator[str]:
    """Yield messages that list the partitions whose preferred leader stays displaced."""
    names = defaultdict[tuple[int, str], list[str]](list)
    for partition, broker, obstacle in displaced:
        if obstacle:
            names[broker, obstacle].append(str(partition))
    for (broker, obstacle), partitions in sorted(names.items()):
        yield (
            f"Broker {broker} does not get back the leaderships that it lost in the demotion, because {obstacle}: "
            f"{few_of(partitions)}."
        )


def given_up_leaders(broker: int, demotions: Iterable[RecordedReassignment]) -> set[TopicPartition]:
    return {
        target.topic_partition for entry in demotions for target in entry.former if target.replicas[:1] == (broker,)
    }


def give_fair_share(layout: ReplicaLayout, broker: int) -> Moves:
    """Make a broker the preferred leader of its share of partitions, such as a third of those with three replicas.

    It takes them from the brokers that lead too many: first of the same topic, then of all topics, then from any.
    """
    excess = defaultdict[tuple[str | None, int], float](float)  # by topic, or None for all, and broker
    for partition, replicas in layout.partitions.items():
        for topic, replica in product((partition.topic, None), replicas):
            excess[topic, replica] += (replica == replicas[0]) - 1 / len(replicas)
    candidates = [
        partition
        for partition, replicas in sorted(layout.partitions.items())
        if broker in replicas[1:]
        and not _obstacle(layout, partition, {replicas[0]})
        and broker in _successors(layout, partition, set())
    ]
    moves = Moves()
    for within_topic, min_excess in ((True, _HALF), (False, _HALF), (False, -math.inf)):
        for partition in candidates:
            replicas = layout.partitions[partition]
            scopes = (partition.topic, None) if within_topic else (None,)
            is_fair = all(
                excess[topic, broker] < -_HALF and excess[topic, replicas[0]] > min_excess for topic in scopes
            )
            if is_fair and partition not in moves:
                moves[partition] = (broker, *(replica for replica in replicas if replica != broker))
                for topic in (partition.topic, None):
                    excess[topic, broker] += 1
                    excess[topic, replicas[0]] -= 1
    return moves


def _check_brokers(layout: ReplicaLayout, demoted: Set[int]) -> None:
    if missing := demoted - layout.brokers.keys() - layout.dead_brokers:
        alive = few_of(sorted(layout.brokers), most=20)
        raise Failure(f"Broker {min(missing)} is not in the cluster, or not alive", f"Live brokers: {alive}.")
    if layout.brokers.keys() <= demoted:
        raise Failure("No broker would be left to lead", "Demote fewer brokers at a time.")


def _successors(layout: ReplicaLayout, partition: TopicPartition, demoted: Set[int]) -> Collection[int]:
    """Return the candidates for a partition's new leader: live in-sync replicas on brokers that are not being demoted.

    Brokers that were demoted earlier are avoided, and a placement rule's preferred leader wins.
    """
    replicas = layout.partitions[partition]
    in_sync = [
        broker for broker in replicas if broker in layout.isr.get(partition, replicas) and broker in layout.brokers
    ]
    candidates = [broker for broker in in_sync if broker not in demoted]
    withheld = layout.policy.demoted.difference(replicas[:1])
    candidates = [broker for broker in candidates if broker not in withheld] or candidates
    rule = layout.policy.rules.get(partition.topic)
    return [broker for broker in (rule.leaders if rule else ()) if broker in candidates][:1] or candidates


def _obstacle(layout: ReplicaLayout, partition: TopicPartition, demoted: Set[int]) -> str | None:
    """Return why a partition's replicas cannot be reordered, or None if they can."""
    replicas = layout.partitions[partition]
    if partition in layout.moving:
        return "a reassignment is in progress"
    if {*replicas} <= demoted:
        return "no other broker has a replica"
    if obstacle := find_obstacle(controller_of(layout), replicas, replicas):
        return str(obstacle)
    return None if _successors(layout, partition, demoted) else "no other replica is in sync"
