"""What each broker carries before and after a plan, and how well the cluster is balanced."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner.balancing.skew import Skew, measure_skew


class Weight(NamedTuple):
    """A broker's load. A sum is None if it is unknown for all of the broker's partitions.

    traffic         the bytes per second that are written to its replicas
    leader_traffic  the part of that for which it is the preferred leader
    """

    replicas: int
    leaders: int
    size: int | None
    traffic: int | None
    leader_traffic: int | None


class Balance(NamedTuple):
    """A layout with the load of each live broker. `skew` is None if no broker takes part in balancing."""

    layout: ReplicaLayout
    weights: Mapping[int, Weight]
    skew: Skew | None


class Comparison(NamedTuple):
    before: Balance
    after: Balance


def compare(layout: ReplicaLayout, new_layout: ReplicaLayout) -> Comparison:
    """Compare the balance of a layout before and after a plan.

    A broker that the plan empties is left out afterwards.
    """
    before = Balance(layout, broker_weights(layout), _skew(layout))
    if new_layout is layout:
        return Comparison(before, before)
    weights = broker_weights(new_layout)
    emptied = {broker for broker, weight in weights.items() if not weight.replicas and before.weights[broker].replicas}
    skew = _skew(new_layout._replace(cordoned=layout.cordoned | emptied))
    return Comparison(before, Balance(new_layout, weights, skew))


def _skew(layout: ReplicaLayout) -> Skew | None:
    return measure_skew(layout) if layout.open_brokers else None


def broker_weights(layout: ReplicaLayout) -> dict[int, Weight]:
    sizes, rates, led_rates = (defaultdict[int, list[int | None]](list) for _ in range(3))
    for partition, replicas in layout.partitions.items():
        size = layout.sizes.get(partition)
        rate = layout.rates.get(partition)
        for broker in replicas:
            sizes[broker].append(size)
            rates[broker].append(rate)
        if replicas:
            led_rates[replicas[0]].append(rate)
    return {
        broker: Weight(
            len(sizes[broker]),
            len(led_rates[broker]),
            _sum(sizes[broker]),
            _sum(rates[broker]),
            _sum(led_rates[broker]),
        )
        for broker in layout.brokers
    }


def _sum(amounts: list[int | None]) -> int | None:
    known = [amount for amount in amounts if amount is not None]
    return sum(known) if known or not amounts else None


def total_weight(weights: Iterable[Weight]) -> Weight:
    """Return the combined load of one or more brokers."""
    replicas, leaders, *amounts = zip(*weights, strict=True)
    return Weight(sum(replicas), sum(leaders), *(None if None in column else sum(column) for column in amounts))
