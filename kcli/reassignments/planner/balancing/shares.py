"""The fair share of each broker in a load, as far as racks and placement rules allow it.

A partition's replicas are spread evenly over the racks. So with three racks and three replicas each rack stores
everything once, and the brokers of a small rack must carry more than those of a large rack. That does not count as
skew. Nor does a low load on brokers that are reserved for a small topic.
"""

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence

from kcli.reassignments.rules.racks import even_counts

_BISECTION_STEPS = 60
# After this many steps, the shares of overlapping groups of brokers change by less than a thousandth.
_LEVELLING_STEPS = 40
# No broker's weight falls below this fraction of its capacity, which keeps the bisection exact.
_LEAST_WEIGHT = 1e-6


def shares_of_groups(
    loads: Mapping[frozenset[int], Mapping[int, float]], capacities: Sequence[float], racks: Sequence[int] | None
) -> list[float]:
    """Return each broker's fair share of the total load, when parts of the load are restricted to groups of brokers.

    Each group's load is divided by broker weights, which are repeatedly lowered for brokers that end up fuller than the
    others.
    """
    weights = [*capacities]
    for _ in range(_LEVELLING_STEPS if len(loads) > 1 else 1):
        shares = [0.0] * len(capacities)
        for group, load_by_factor in loads.items():
            group_weights = [weight if broker in group else 0 for broker, weight in enumerate(weights)]
            for broker, share in enumerate(fair_shares(load_by_factor, group_weights, racks)):
                shares[broker] += share
        parts = [share and weight / share for weight, share in zip(weights, shares, strict=True)]
        if not (highest := max(parts, default=0)):
            break
        weights = [size * max(part / highest, _LEAST_WEIGHT) for size, part in zip(capacities, parts, strict=True)]
    return shares


def fair_shares(
    load_by_factor: Mapping[int, float], capacities: Sequence[float], racks: Sequence[int] | None = None
) -> list[float]:
    """Divide a load among brokers in proportion to their capacities.

    load_by_factor  for each replication factor, the load of one replica of all such partitions
    capacities      the capacity of each broker; a broker with 0 gets no share
    racks           the rack of each broker; None if the load may be in any rack, as leadership may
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
    """Return the minimum and maximum load of each rack if every partition is spread evenly over the racks."""
    bounds = [(0.0, 0.0)] * len(rack_sizes)
    for factor, load in load_by_factor.items():
        bounds = [
            (min_load + load * fewest_replicas, max_load + load * most_replicas)
            for (min_load, max_load), (fewest_replicas, most_replicas) in zip(
                bounds, even_counts(factor, rack_sizes), strict=True
            )
        ]
    return bounds


def _fill(total: float, capacities: Sequence[float], bounds: Sequence[tuple[float, float]]) -> list[float]:
    """Divide the load `total` among racks in proportion to capacity, within each rack's (min, max) bounds."""

    def loads_at(level: float) -> list[float]:
        return [
            min(max(level * size, min_load), max_load)
            for size, (min_load, max_load) in zip(capacities, bounds, strict=True)
        ]

    even_loads = loads_at(total / (sum(capacities) or 1))
    if math.isclose(sum(even_loads), total):
        return even_loads
    low = 0.0
    high = total / min(capacities, default=1)
    for _ in range(_BISECTION_STEPS):
        middle = (low + high) / 2
        low, high = (middle, high) if sum(loads_at(middle)) < total else (low, middle)
    return loads_at(high)
