"""The fair share of each broker in a load, as far as racks allow it.

A partition's replicas have to be in as many racks as possible. So with three racks and three replicas each rack stores
everything once, and the brokers of a small rack must carry more than those of a large one. That is no skew.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence

_BISECTION_STEPS = 60


def fair_shares(
    load_by_factor: Mapping[int, float], capacities: Sequence[float], racks: Sequence[int] | None = None
) -> list[float]:
    """Divide a load among brokers in proportion to their capacities.

    load_by_factor  for each replication factor, the load of one replica of all such partitions
    capacities      of each broker; one with 0 gets no share
    racks           of each broker; None if the load may be in any rack, as leadership may
    """
    total = sum(factor * load for factor, load in load_by_factor.items())
    members = defaultdict[int, list[int]](list)
    for broker, capacity in enumerate(capacities):
        if capacity:
            members[0 if racks is None else racks[broker]].append(broker)
    rack_capacities = [sum(capacities[broker] for broker in brokers) for brokers in members.values()]
    bounds = _rack_bounds(load_by_factor, [len(brokers) for brokers in members.values()])
    shares = [0.0] * len(capacities)
    for brokers, capacity, load in zip(
        members.values(), rack_capacities, _fill(total, rack_capacities, bounds), strict=True
    ):
        for broker in brokers:
            shares[broker] = load * capacities[broker] / capacity
    return shares


def _rack_bounds(load_by_factor: Mapping[int, float], rack_sizes: Sequence[int]) -> list[tuple[float, float]]:
    """The least and the most that each rack can hold if every partition is in as many racks as possible."""
    rack_count = len(rack_sizes)
    least = sum(load for factor, load in load_by_factor.items() if factor >= rack_count)
    return [
        (least, sum(load * min(size, max(1, factor - rack_count + 1)) for factor, load in load_by_factor.items()))
        for size in rack_sizes
    ]


def _fill(total: float, capacities: Sequence[float], bounds: Sequence[tuple[float, float]]) -> list[float]:
    """Fill all racks to the same level until they hold `total`, but each within its bounds."""

    def loads_at(level: float) -> list[float]:
        return [min(max(level * size, least), most) for size, (least, most) in zip(capacities, bounds, strict=True)]

    low, high = 0.0, total / min(capacities, default=1)
    for _ in range(_BISECTION_STEPS):
        middle = (low + high) / 2
        low, high = (middle, high) if sum(loads_at(middle)) < total else (low, middle)
    return loads_at(high)
