"""Where `drain`, `set-rf` and `place` want the replicas of each partition, and why that may be impossible.

Each of them only names the allowed brokers and the replication factor; `balancing.place` chooses among the brokers.
"""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from kcli.client.model import Broker, TopicPartition
from kcli.errors import Failure
from kcli.reassignments.model import Moves, Placement, PlacementRule, ReplicaLayout, Replicas
from kcli.reassignments.plan import balancing
from kcli.text.spelling import did_you_mean

# An advice names no more topics than this.
MAX_NAMED = 10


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


def drain(layout: ReplicaLayout, leaving: Collection[int], successor: int | None = None) -> Moves:
    """Move all replicas away from brokers. It fails if too few brokers remain, or one is unknown.

    successor  takes their place in each partition that it does not have yet, also as the preferred leader
    """
    _check_brokers(layout, leaving)
    leaving = frozenset(leaving)
    remaining = frozenset(layout.brokers.keys() - leaving)
    replaced = {} if successor is None else _replace(layout, leaving, successor)
    layout = layout.after(replaced)
    placements = {
        key: Placement(remaining, len(replicas))
        for key, replicas in layout.partitions.items()
        if not leaving.isdisjoint(replicas)
    }
    if impossible := _impossible(layout, placements):
        raise _too_few_brokers(layout, impossible, placements)
    return replaced | balancing.place(layout, placements)


def _replace(layout: ReplicaLayout, leaving: frozenset[int], successor: int) -> Moves:
    _check_brokers(layout, [successor])
    refusal = f"Broker {successor} cannot take the replicas"
    if successor in leaving:
        raise Failure(f"{refusal}: it is drained itself", "Name another broker after --to.")
    if successor not in layout.brokers:
        raise Failure(f"{refusal}: it is not alive", "Start it, or name another broker after --to.")
    if successor in layout.cordoned:
        raise Failure(f"{refusal}: it is cordoned", "To lift the cordon:", command=_lift_cordon(successor))
    moves = Moves()
    for key, replicas in layout.partitions.items():
        if successor not in replicas and not leaving.isdisjoint(replicas):
            first = next(broker for broker in replicas if broker in leaving)
            moves[key] = tuple(successor if broker == first else broker for broker in replicas)
    return moves


def _lift_cordon(broker: int) -> tuple[str, ...]:
    return "configs", "--alter", "--broker", str(broker), "--delete-config", "cordoned.log.dirs"


def _usable(layout: ReplicaLayout, key: TopicPartition, placement: Placement) -> frozenset[int]:
    """The brokers that may hold a partition. A cordoned one may keep it, but not get it."""
    if not layout.cordoned:
        return placement.brokers
    return placement.brokers - layout.cordoned.difference(layout.partitions[key])


def _impossible(layout: ReplicaLayout, placements: Mapping[TopicPartition, Placement]) -> list[TopicPartition]:
    return sorted(
        key for key, placement in placements.items() if not 0 < placement.factor <= len(_usable(layout, key, placement))
    )


def _cannot_place(layout: ReplicaLayout, key: TopicPartition, placement: Placement) -> Failure:
    usable = _usable(layout, key, placement)
    message = f"{key[0]}-{key[1]} cannot have {placement.factor} replica(s): {len(usable)} broker(s) may hold it"
    if len(usable) < placement.factor <= len(placement.brokers):
        cordoned = sorted(placement.brokers - usable)
        advice = f"Cordoned: {', '.join(map(str, cordoned))}. Add a broker, or lift a cordon:"
        return Failure(message, advice, command=_lift_cordon(cordoned[0]))
    return Failure(message, f"They are: {', '.join(map(str, sorted(usable))) or 'none'}.")


def _too_few_brokers(
    layout: ReplicaLayout, impossible: Sequence[TopicPartition], placements: Mapping[TopicPartition, Placement]
) -> Failure:
    """The failure of a drain that would leave partitions with more replicas than brokers."""
    failure = _cannot_place(layout, impossible[0], placements[impossible[0]])
    if failure.command:
        return failure
    factor = min(len(_usable(layout, key, placements[key])) for key in impossible)
    if not factor:
        return Failure(failure.message, "Add a broker first.")
    topics = sorted({topic for topic, _ in impossible})
    names = "|".join(name.replace(".", r"\.") for name in topics[:MAX_NAMED])
    more = f" (and so for {len(topics) - MAX_NAMED} more topics)" if len(topics) > MAX_NAMED else ""
    command = ("reassign", "set-rf", "--topic", names, str(factor), "--execute")
    return Failure(failure.message, f"Add a broker, or reduce the replication factor first{more}:", command=command)


def set_replication_factor(layout: ReplicaLayout, topics: str, factor: int) -> Moves:
    """Change the replication factor of the topics that a regular expression matches."""
    names, placement = matching_topics(layout, topics), Placement(frozenset(layout.brokers), factor)
    return place_replicas(layout, {key: placement for key in layout.partitions if key[0] in names})


def apply_rules(layout: ReplicaLayout, rules: Sequence[PlacementRule]) -> Moves:
    """Move partitions to where the first rule that matches their topic allows them."""
    placements = dict[TopicPartition, Placement]()
    topics = _topics(layout)
    matchers = [(_topic_matcher(rule.topics, topics), _allowed_brokers(layout, rule), rule) for rule in rules]
    rule_of = {name: next((matcher for matcher in matchers if matcher[0](name)), None) for name in topics}
    for key, replicas in layout.partitions.items():
        if matcher := rule_of[key[0]]:
            _, allowed, rule = matcher
            placements[key] = Placement(allowed, rule.factor or len(replicas), rule.leaders)
    return place_replicas(layout, placements)


def unused_rules(layout: ReplicaLayout, rules: Sequence[PlacementRule]) -> list[str]:
    """A line for each rule that matches no topic."""
    topics = _topics(layout)
    unused = [rule.topics for rule in rules if not any(map(_topic_matcher(rule.topics, topics), topics))]
    return [
        " ".join(filter(None, (f"No topic matches '{text}'.", did_you_mean(text, sorted(topics))))) for text in unused
    ]


def place_replicas(layout: ReplicaLayout, placements: Mapping[TopicPartition, Placement]) -> Moves:
    """The changes that give partitions their placements. It fails if one of them allows too few brokers."""
    if impossible := _impossible(layout, placements):
        raise _cannot_place(layout, impossible[0], placements[impossible[0]])
    return balancing.place(layout, placements)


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


def _allowed_brokers(layout: ReplicaLayout, rule: PlacementRule) -> frozenset[int]:
    _check_brokers(layout, rule.brokers or ())
    _check_brokers(layout, rule.leaders)

    def is_allowed(broker: Broker) -> bool:
        return (rule.brokers is None or broker.id in rule.brokers) and (rule.racks is None or broker.rack in rule.racks)

    return frozenset(broker.id for broker in layout.brokers.values() if is_allowed(broker))


def _check_brokers(layout: ReplicaLayout, brokers: Iterable[int]) -> None:
    """Check that each broker is alive or has replicas. Raises Failure."""
    with_replicas = {broker for replicas in layout.partitions.values() for broker in replicas}
    unknown = sorted({*brokers} - layout.brokers.keys() - with_replicas)
    if unknown:
        live_brokers = ", ".join(map(str, sorted(layout.brokers)))
        raise Failure(f"Unknown broker id {unknown[0]}", f"The live brokers are: {live_brokers}.")
