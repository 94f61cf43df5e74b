"""Plan reassignments that copy as little as possible: drain brokers, change replication factors, apply rules.

All three have the same solution: each partition keeps its replicas as far as allowed, and gets new ones for the rest.
So no plan needs fewer copies, and planning again after the reassignment changes nothing. A new replica goes to a rack
in which the partition has none, if possible, then to the broker with the fewest replicas, then with the fewest bytes.
Large partitions are placed first, while there is the most choice.

Replicas keep their position in the list of their partition. If the preferred leader has to move, the replica in sync
whose broker leads the fewest partitions takes over.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from kcli.client.model import Broker, TopicPartition
from kcli.errors import Failure
from kcli.reassignments.model import PlacementRule, ReplicaLayout, Replicas
from kcli.text.spelling import did_you_mean

Moves = dict[TopicPartition, Replicas]
MAX_NAMED = 10  # topics that an advice names


class BrokerLoads:
    """The number of replicas, leaders and bytes on each broker, while a plan is made."""

    def __init__(self, layout: ReplicaLayout) -> None:
        self.brokers = layout.brokers
        self._sizes = layout.sizes
        self.replicas = dict.fromkeys(layout.brokers, 0)
        self.bytes = dict.fromkeys(layout.brokers, 0)
        self.leaders = dict.fromkeys(layout.brokers, 0)
        for key, replicas in layout.partitions.items():
            self.count(key, replicas, 1)

    def count(self, key: TopicPartition, replicas: Replicas, sign: int) -> None:
        """Add a partition's replicas to their brokers (`sign` 1), or remove them (-1)."""
        size = self._sizes.get(key, 0) * sign
        for broker in replicas:
            if broker in self.replicas:
                self.replicas[broker] += sign
                self.bytes[broker] += size
        if replicas and replicas[0] in self.leaders:
            self.leaders[replicas[0]] += sign

    def change(self, key: TopicPartition, before: Replicas, after: Replicas) -> None:
        self.count(key, before, -1)
        self.count(key, after, 1)

    def rack(self, broker: int) -> str | None:
        """The rack of a live broker; a broker without one counts as a rack of its own."""
        known = self.brokers.get(broker)
        return None if known is None else known.rack or f"\0{broker}"

    def best(self, allowed: Iterable[int], taken: Collection[int]) -> int:
        """The best broker for a new replica of a partition that has replicas on `taken`."""
        used_racks = {self.rack(broker) for broker in taken}
        return min(
            (broker for broker in allowed if broker not in taken),
            key=lambda broker: (self.rack(broker) in used_racks, self.replicas[broker], self.bytes[broker], broker),
        )


def drain(layout: ReplicaLayout, leaving: Collection[int]) -> Moves:
    """Move all replicas away from brokers. Raises Failure: too few brokers remain, or one is unknown."""
    _check_brokers(layout, leaving)
    remaining = [broker for broker in layout.brokers if broker not in leaving]
    affected = [key for key, replicas in layout.partitions.items() if not {*leaving}.isdisjoint(replicas)]
    impossible = [key for key in affected if len(layout.partitions[key]) > len(remaining)]
    if impossible:
        raise _too_few_brokers(layout, min(impossible), {topic for topic, _ in impossible}, remaining)
    return place_replicas(layout, {key: (remaining, len(layout.partitions[key])) for key in affected})


def _too_few_brokers(
    layout: ReplicaLayout, first: TopicPartition, topics: Collection[str], remaining: Collection[int]
) -> Failure:
    """The failure for partitions with more replicas than remaining brokers."""
    message = _cannot_place(first, len(layout.partitions[first]), remaining)
    if not remaining:
        return Failure(message, "Add a broker first.")
    names = "|".join(name.replace(".", r"\.") for name in sorted(topics)[:MAX_NAMED])
    more = f" (and so for {len(topics) - MAX_NAMED} more topics)" if len(topics) > MAX_NAMED else ""
    command = ("reassign", "set-rf", "--topic", names, str(len(remaining)), "--execute")
    return Failure(message, f"Add a broker, or reduce the replication factor first{more}:", command=command)


def _cannot_place(key: TopicPartition, factor: int, allowed: Collection[int]) -> str:
    return f"{key[0]}-{key[1]} cannot have {factor} replica(s): {len(allowed)} broker(s) may hold it"


def set_replication_factor(layout: ReplicaLayout, topics: str, factor: int) -> Moves:
    """Change the replication factor of the topics that a regular expression matches. Raises Failure."""
    names = matching_topics(layout, topics)
    all_brokers = [*layout.brokers]
    return place_replicas(layout, {key: (all_brokers, factor) for key in layout.partitions if key[0] in names})


def apply_rules(layout: ReplicaLayout, rules: Sequence[PlacementRule]) -> Moves:
    """Move partitions to where the first rule that matches their topic allows them. Raises Failure."""
    placements: dict[TopicPartition, tuple[Sequence[int], int]] = {}
    leaders: dict[TopicPartition, tuple[int, ...]] = {}
    topics = _topics(layout)
    matchers = [(_topic_matcher(rule.topics, topics), _allowed_brokers(layout, rule), rule) for rule in rules]
    rule_of = {name: next((matcher for matcher in matchers if matcher[0](name)), None) for name in topics}
    for key, replicas in layout.partitions.items():
        if matcher := rule_of[key[0]]:
            _, allowed, rule = matcher
            placements[key] = allowed, rule.factor or len(replicas)
            leaders[key] = rule.leaders
    return place_replicas(layout, placements, leaders)


def unused_rules(layout: ReplicaLayout, rules: Sequence[PlacementRule]) -> list[str]:
    """A line for each rule that matches no topic."""
    topics = _topics(layout)
    unused = [rule.topics for rule in rules if not any(map(_topic_matcher(rule.topics, topics), topics))]
    return [
        " ".join(filter(None, (f"No topic matches '{text}'.", did_you_mean(text, sorted(topics))))) for text in unused
    ]


def place_replicas(
    layout: ReplicaLayout,
    placements: Mapping[TopicPartition, tuple[Sequence[int], int]],
    leaders: Mapping[TopicPartition, tuple[int, ...]] = {},
) -> Moves:
    """The partitions that have to change.

    placements  for each partition the allowed brokers and the replication factor
    leaders     brokers that should lead a partition, the best first
    """
    loads, moves = BrokerLoads(layout), Moves()
    for key in sorted(placements, key=lambda key: (-layout.sizes.get(key, 0), key)):
        allowed, factor = placements[key]
        before = layout.partitions[key]
        if not 0 < factor <= len(allowed):
            raise Failure(
                _cannot_place(key, factor, allowed),
                f"They are: {', '.join(map(str, sorted(allowed))) or 'none'}.",
            )
        isr = layout.isr.get(key, before)
        remaining = _replicas_to_keep(before, {*allowed}, factor, isr, loads)
        positions: list[int | None] = [broker if broker in remaining else None for broker in before[:factor]]
        positions += [broker for broker in before[factor:] if broker in remaining]
        after = _fill_positions(positions, factor, allowed, loads)
        after = _choose_leader(before, after, isr, leaders.get(key, ()), loads)
        if after != before:
            moves[key] = after
            loads.change(key, before, after)
    return moves


def _replicas_to_keep(
    before: Replicas, allowed: set[int], factor: int, isr: Collection[int], loads: BrokerLoads
) -> set[int]:
    """The replicas that stay. Of too many, those out of sync are removed first, then those that share a rack."""
    remaining = [broker for broker in before if broker in allowed]
    while len(remaining) > factor:
        racks = [loads.rack(broker) for broker in remaining]

        def value(broker: int, racks: Sequence[str | None] = racks) -> tuple[bool, bool, bool, int, int]:
            shares_rack = racks.count(loads.rack(broker)) > 1
            return broker in isr, not shares_rack, broker == before[0], -loads.replicas[broker], -broker

        remaining.remove(min(remaining, key=value))
    return {*remaining}


def _fill_positions(
    positions: Sequence[int | None], factor: int, allowed: Iterable[int], loads: BrokerLoads
) -> Replicas:
    """The replica list with new brokers in the free positions, or at the end."""
    remaining = [broker for broker in positions if broker is not None]
    new_brokers = list[int]()
    for _ in range(factor - len(remaining)):
        new_brokers.append(loads.best(allowed, [*remaining, *new_brokers]))
    replicas = list[int]()
    for broker in positions:
        if broker is not None:
            replicas.append(broker)
        elif new_brokers:
            replicas.append(new_brokers.pop(0))
    return tuple((replicas + new_brokers)[:factor])


def _choose_leader(
    before: Replicas, after: Replicas, isr: Collection[int], preferred: Sequence[int], loads: BrokerLoads
) -> Replicas:
    """Put the leader first: a preferred one, or the previous leader, or a replica in sync whose broker leads least."""
    for broker in (*preferred, before[0]):
        if broker in after:
            return _with_leader(after, broker)
    in_sync = [broker for broker in after if broker in before and broker in isr]
    return _with_leader(after, min(in_sync or after, key=lambda broker: (loads.leaders[broker], broker)))


def _with_leader(replicas: Replicas, leader: int) -> Replicas:
    return (leader, *(broker for broker in replicas if broker != leader))


def matching_topics(layout: ReplicaLayout, topics: str) -> set[str]:
    """The topics that a regular expression matches. Raises Failure: there are none, or the expression is wrong."""
    all_topics = _topics(layout)
    names = {*filter(_topic_matcher(topics, all_topics), all_topics)}
    if not names:
        suggestion = did_you_mean(topics, sorted(all_topics))
        raise Failure(
            f"No topic matches '{topics}'",
            suggestion or "To see all topics:",
            command=() if suggestion else ("topics", "--list"),
        )
    return names


def _topics(layout: ReplicaLayout) -> set[str]:
    return {topic for topic, _ in layout.partitions}


def _topic_matcher(text: str, topics: Collection[str]) -> Callable[[str], object]:
    """A test for names. The exact name of a topic matches only that topic, though a dot would match any character."""
    if text in topics:
        return text.__eq__
    try:
        return re.compile(text).fullmatch
    except re.error as error:
        raise Failure(f"'{text}' is not a regular expression: {error}") from error


def _allowed_brokers(layout: ReplicaLayout, rule: PlacementRule) -> list[int]:
    _check_brokers(layout, rule.brokers or ())
    _check_brokers(layout, rule.leaders)

    def is_allowed(broker: Broker) -> bool:
        return (rule.brokers is None or broker.id in rule.brokers) and (rule.racks is None or broker.rack in rule.racks)

    return [broker.id for broker in layout.brokers.values() if is_allowed(broker)]


def _check_brokers(layout: ReplicaLayout, brokers: Iterable[int]) -> None:
    """Check that each broker is alive or has replicas. Raises Failure."""
    with_replicas = {broker for replicas in layout.partitions.values() for broker in replicas}
    unknown = sorted({*brokers} - layout.brokers.keys() - with_replicas)
    if unknown:
        live_brokers = ", ".join(map(str, sorted(layout.brokers)))
        raise Failure(f"Unknown broker id {unknown[0]}", f"The live brokers are: {live_brokers}.")
