"""Take leadership away from brokers, and give it back, by changing only the order of replicas."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence, Set

from kcli.client.model import TopicPartition
from kcli.client.model.moves import RecordedReassignment
from kcli.errors import Failure, few_of
from kcli.reassignments.model import Moves, ReplicaLayout, Replicas
from kcli.reassignments.plan.controller_rules import controller_of, find_obstacle


def demote(layout: ReplicaLayout, demoted: Set[int]) -> Moves:
    """Put these brokers last in every partition, so that they neither lead nor take over from a leader that fails.

    The busiest partitions choose their leaders first: the replica in sync whose broker leads least.
    """
    _check_brokers(layout, demoted)
    traffic = Counter[int]()
    counts = Counter[int]()
    for key, replicas in layout.partitions.items():
        for leader in replicas[:1]:
            traffic[leader] += layout.rates.get(key, 0)
            counts[leader] += 1
    affected = [key for key, replicas in layout.partitions.items() if not demoted.isdisjoint(replicas)]
    moves = Moves()
    for key in sorted(affected, key=lambda key: (-layout.rates.get(key, 0), key)):
        if _obstacle(layout, key, demoted):
            continue
        replicas = layout.partitions[key]
        rate = layout.rates.get(key, 0)
        candidates = _successors(layout, key, demoted)
        leader = replicas[0]
        if leader not in candidates:
            leader = min(candidates, key=lambda broker: (traffic[broker] if rate else 0, counts[broker]))
            traffic[leader] += rate
            counts[leader] += 1
        ranks = {broker: (broker != leader, broker in demoted, broker in layout.policy.demoted) for broker in replicas}
        reordered = tuple(sorted(replicas, key=ranks.__getitem__))
        if reordered != replicas:
            moves[key] = reordered
    return moves


def remaining_leaderships(before: ReplicaLayout, after: ReplicaLayout, demoted: Set[int]) -> Iterator[str]:
    """A sentence for each reason why these brokers, or those that were demoted earlier, lead after the plan."""
    names = defaultdict[str, list[str]](list)
    for key, replicas in sorted(after.partitions.items()):
        name = str(key)
        if not demoted.isdisjoint(replicas[:1]) and (obstacle := _obstacle(after, key, demoted)):
            names[f"The leader cannot change, because {obstacle}"].append(name)
        elif replicas[:1] != before.partitions[key][:1] and replicas[0] in after.policy.demoted:
            names[
                f"Broker {replicas[0]} is demoted but becomes the leader again, because no other replica is in sync"
            ].append(name)
    for reason, partitions in names.items():
        yield f"{reason}: {few_of(partitions)}."


def with_original_orders(demotions: Iterable[RecordedReassignment]) -> list[RecordedReassignment]:
    """If a demotion began with the order that an earlier one had left, its `former` becomes the order before both."""
    originals = dict[tuple[TopicPartition, Replicas], Replicas]()
    entries = []
    for entry in demotions:
        former = {row.key: originals.get((row.key, row.replicas), row.replicas) for row in entry.former}
        originals |= {(row.key, row.replicas): former[row.key] for row in entry.plan if row.key in former}
        entries.append(entry._replace(former=tuple(row._replace(replicas=former[row.key]) for row in entry.former)))
    return entries


def restore_orders(layout: ReplicaLayout, demotions: Mapping[int, Sequence[RecordedReassignment]]) -> Moves:
    """Give each broker the position that it had before its demotions, among the replicas that a partition has now.

    Raises Failure: a broker that is nowhere the preferred leader has no demotion to end, or a partition is moving.
    """
    positions = defaultdict[TopicPartition, dict[int, int]](dict)
    for broker, entries in demotions.items():
        if not entries and all(replicas[:1] != (broker,) for replicas in layout.partitions.values()):
            message = f"Broker {broker} was not demoted from this machine"
            raise Failure(message, "To give it leaders:", command=("reassign", "balance", "--leaders-only"))
        for row in (row for entry in entries for row in entry.former):
            if broker in row.replicas and broker in layout.partitions.get(row.key, ()):
                position = row.replicas.index(broker)
                positions[row.key][broker] = min(position, positions[row.key].get(broker, position))
    if moving := sorted(layout.moving & positions.keys()):
        message = f"The order of replicas cannot change while they are being reassigned: {few_of([*map(str, moving)])}"
        raise Failure(message, "Repeat the command when they are done:", command=("reassign", "list", "--watch"))
    moves = Moves()
    for partition, previous in positions.items():
        replicas = [broker for broker in layout.partitions[partition] if broker not in previous]
        for broker in sorted(previous, key=previous.__getitem__):
            replicas.insert(previous[broker], broker)
        reordered = tuple(sorted(replicas, key=layout.policy.demoted.__contains__))
        if reordered != layout.partitions[partition]:
            moves[partition] = reordered
    return moves


def _check_brokers(layout: ReplicaLayout, demoted: Set[int]) -> None:
    if missing := demoted - layout.brokers.keys():
        alive = few_of(sorted(layout.brokers), most=20)
        raise Failure(f"Broker {min(missing)} is not in the cluster, or not alive", f"Live brokers: {alive}.")
    if layout.brokers.keys() <= demoted:
        raise Failure("No broker would be left to lead", "Demote fewer brokers at a time.")


def _successors(layout: ReplicaLayout, key: TopicPartition, demoted: Set[int]) -> Collection[int]:
    """The live replicas in sync; if possible not those that were demoted earlier, and the one that a rule prefers."""
    replicas = layout.partitions[key]
    in_sync = [broker for broker in replicas if broker in layout.isr.get(key, replicas) and broker in layout.brokers]
    candidates = [broker for broker in in_sync if broker not in demoted]
    candidates = [broker for broker in candidates if broker not in layout.policy.demoted] or candidates
    rule = layout.policy.rules.get(key.topic)
    return [broker for broker in (rule.leaders if rule else ()) if broker in candidates][:1] or candidates


def _obstacle(layout: ReplicaLayout, key: TopicPartition, demoted: Set[int]) -> str | None:
    """Why a partition cannot be reordered."""
    replicas = layout.partitions[key]
    if key in layout.moving:
        return "a reassignment is in progress"
    if {*replicas} <= demoted:
        return "no other broker has a replica"
    if obstacle := find_obstacle(controller_of(layout), replicas, replicas):
        return str(obstacle)
    return None if _successors(layout, key, demoted) else "no other replica is in sync"
