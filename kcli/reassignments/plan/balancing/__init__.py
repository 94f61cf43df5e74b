"""The planner of `kcli reassign balance`, `drain`, `set-rf` and `place`.

Hard rules come first: racks, cordons, the room on disks, and placements. Then the planner evens out, in this order of
importance: disks by their capacity, incoming traffic, the traffic of leaders, each topic's replicas and leaders, and
the counts of all. It is deterministic, and copies no more than these goals need, as far as a local search can tell.

    numbered  the layout as lists             spread    the state of a search, and the price of a move
    shares    each broker's fair share        search    the rounds of the search; detours: ways out of dead ends
    goals     the limits of a balance         replicas  the hard rules
    skew      the measures of a layout        leaders   the order of each partition's replicas
"""

import math
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence

from kcli.client.model import TopicPartition
from kcli.reassignments.model import Moves, Placement, ReplicaLayout
from kcli.reassignments.plan.balancing.leaders import anchored_leaders, leader_spread, spread_takeovers, with_leader
from kcli.reassignments.plan.balancing.numbered import NumberedLayout
from kcli.reassignments.plan.balancing.replicas import ReplicaSpread
from kcli.reassignments.plan.balancing.search import Search, is_improvement, violation
from kcli.reassignments.plan.balancing.spread import Spread

# How often replicas are spread further, if their brokers cannot lead equal parts of their topics.
_MAX_SPREADS_FOR_LEADERS = 4


def balance(
    layout: ReplicaLayout,
    *,
    topics: Collection[str] | None = None,
    max_bytes: int | None = None,
    leaders_only: bool = False,
    report: Callable[[str], None] = lambda _: None,
) -> Moves:
    """The changes that balance a cluster, the most useful ones first.

    Planning again after them changes nothing, unless `max_bytes` has cut the plan short.

    topics     only these may change; None: all
    max_bytes  the plan copies no more than this, and so no partition whose size is unknown
    report     gets a few words about the progress, many times during a long search
    """
    moves = Moves()
    while True:
        # A search can end short of its goals where a new one gets further. So the plan grows until a new one is empty.
        spare_bytes = math.inf if max_bytes is None else max_bytes - copied_bytes(layout, moves)
        more_moves = _balance_once(_after(layout, moves), topics, spare_bytes, leaders_only, report)
        if not more_moves:
            return {key: replicas for key, replicas in moves.items() if replicas != layout.partitions[key]}
        moves |= more_moves


def _after(layout: ReplicaLayout, moves: Moves) -> ReplicaLayout:
    """The layout as the cluster would report it after moves, with the space that is then free."""
    growth = Counter[int]()
    for key, replicas in moves.items():
        growth.update(dict.fromkeys(replicas, layout.sizes.get(key, 0)))
        growth.subtract(dict.fromkeys(layout.partitions[key], layout.sizes.get(key, 0)))
    disks = {broker: disk._replace(free=disk.free - growth[broker]) for broker, disk in layout.disks.items()}
    return layout.after(moves)._replace(disks=disks)


def copied_bytes(layout: ReplicaLayout, moves: Moves) -> int:
    return sum(layout.sizes.get(key, 0) * len({*after} - {*layout.partitions[key]}) for key, after in moves.items())


def _balance_once(
    layout: ReplicaLayout,
    topics: Collection[str] | None,
    max_bytes: float,
    leaders_only: bool,
    report: Callable[[str], None],
) -> Moves:
    numbered = NumberedLayout(layout, layout.brokers.keys() - layout.cordoned)
    if not numbered.open:
        return {}
    movable = [partition for partition, (topic, _) in enumerate(numbered.keys) if topics is None or topic in topics]

    def balance_leaders(replicas: Sequence[Sequence[int]]) -> Spread:
        spread = leader_spread(numbered, replicas)
        Search(spread, movable, lambda: report(f"{len(spread.log):,} changes of leaders tried")).balance()
        return spread

    if leaders_only:
        return _moves(numbered, numbered.replicas, balance_leaders(numbered.replicas), [], movable)
    replicas = ReplicaSpread(numbered, max_bytes=max_bytes)
    copyable = [partition for partition in movable if max_bytes == math.inf or numbered.keys[partition] in layout.sizes]
    replicas.repair_racks(copyable)

    def report_replicas() -> None:
        report(f"{len(replicas.log):,} moves of replicas tried")

    if numbered.has_mixed_disks and violation(replicas):
        anchors = anchored_leaders(numbered, balance_leaders(replicas.holders))
        Search(replicas, copyable, report_replicas, anchors=anchors).balance()
    search = Search(replicas, copyable, report_replicas)
    search.balance()
    leaders = _make_room_for_leaders(search, balance_leaders)
    return _moves(numbered, replicas.holders, leaders, [move.partition for move in replicas.log], movable)


def _make_room_for_leaders(search: Search, balance_leaders: Callable[[Sequence[Sequence[int]]], Spread]) -> Spread:
    """Balance the leaders. A broker can lead only what it holds, so this may spread some topics' replicas further."""
    replicas = search.spread
    leaders, log_length = balance_leaders(replicas.holders), len(replicas.log)
    for _ in range(0 if violation(replicas) else _MAX_SPREADS_FOR_LEADERS):
        if not leaders.measures().has_uneven_topics(leaders.limits):
            break
        search.improve(topic for topic, counts in enumerate(leaders.topic_counts) if counts.unevenness())
        better_leaders = balance_leaders(replicas.holders)
        if violation(replicas) or not is_improvement(violation(leaders), violation(better_leaders)):
            break
        leaders, log_length = better_leaders, len(replicas.log)
    replicas.take_back(log_length)
    return leaders


def place(layout: ReplicaLayout, placements: Mapping[TopicPartition, Placement]) -> Moves:
    """The changes that give partitions their placements with the fewest copies, the largest partitions first.

    Every replica that may stay does. The new ones go where they balance the cluster best. A placement must allow enough
    brokers that hold its partition already, or are neither down nor cordoned.
    """
    if not placements:
        return {}
    allowed_sets = {placement.brokers for placement in placements.values()}
    unplaced = (replicas for key, replicas in layout.partitions.items() if key not in placements)
    # A broker that has to give up all its replicas has no share in the balance.
    staying = frozenset[int]().union(*allowed_sets, *unplaced)
    numbered = NumberedLayout(layout, (layout.brokers.keys() & staying) - layout.cordoned)
    placed = {partition: placements[key] for partition, key in enumerate(numbered.keys) if key in placements}
    numbers = {brokers: frozenset(numbered.numbers(brokers)) for brokers in allowed_sets}
    replicas = ReplicaSpread(
        numbered,
        {partition: numbers[placement.brokers] for partition, placement in placed.items()},
        {partition: placement.factor for partition, placement in placed.items()},
    )
    for partition, placement in placed.items():
        key = numbered.keys[partition]
        replicas.shrink(partition, placement.factor, numbered.numbers(layout.isr.get(key, layout.partitions[key])))
    for partition, placement in placed.items():
        replicas.grow(partition, placement.factor)
    Search(replicas, [*placed], new_only=True).improve()

    holders = [_in_former_order(*brokers) for brokers in zip(numbered.replicas, replicas.holders, strict=True)]
    leaders, with_new_leader = leader_spread(numbered, holders), []
    for partition, placement in placed.items():
        preferred = [broker for broker in numbered.numbers(placement.leaders) if broker in holders[partition]]
        if preferred:
            leaders.move(partition, leaders.holders[partition][0], preferred[0])
        elif leaders.holders[partition] != leaders.origin[partition]:
            with_new_leader.append(partition)
    Search(leaders, with_new_leader, new_only=True).improve()
    return _moves(numbered, holders, leaders, [*placed], [])


def _in_former_order(before: Sequence[int], after: list[int]) -> list[int]:
    """The replicas that stay in their former order, and new ones in the places of those that go, or at the end."""
    if after == before:
        return after
    new_brokers = iter([broker for broker in after if broker not in before])
    replaced = [broker if broker in after else next(new_brokers, None) for broker in before]
    return [broker for broker in (*replaced, *new_brokers) if broker is not None]


def _moves(
    layout: NumberedLayout,
    holders: Sequence[Sequence[int]],
    leaders: Spread,
    first_partitions: Sequence[int],
    movable: Collection[int],
) -> Moves:
    """The partitions whose replicas or their order have changed, beginning with `first_partitions`."""
    replicas = [with_leader(*brokers) for brokers in zip(holders, leaders.holders, strict=True)]
    changed = {partition for partition, brokers in enumerate(replicas) if brokers != layout.replicas[partition]}
    spread_takeovers(replicas, changed, {*movable}, layout.open)
    return {
        layout.keys[partition]: layout.ids(replicas[partition])
        for partition in dict.fromkeys([*first_partitions, *range(len(replicas))])
        if replicas[partition] != layout.replicas[partition]
    }
