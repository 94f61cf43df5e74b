"""The state of a search: which brokers hold each partition, and what it would gain to change that.

One spread balances replicas, and another one leaders: there each partition has one holder, and weighs no bytes.
The methods that price a move are called millions of times for a large cluster, so their arithmetic is written out.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from kcli.reassignments.plan.balancing.goals import Band, Counts, Load, Measures, band_around
from kcli.reassignments.plan.balancing.numbered import NumberedLayout
from kcli.reassignments.plan.balancing.shares import fair_shares

_NEGLIGIBLE_BYTES = 64 * 1024
_NEGLIGIBLE_RATE = 1024

# The prices at the start of a search. Those of counts are in copies of one average replica.
_DISK_PRICE = 50.0
_TRAFFIC_PRICE = 12.0
_TOPIC_PRICE = 1.0
_COUNT_PRICE = 0.002
# What every move costs beyond its bytes, in the same unit: an empty partition does not move for nothing.
_EFFORT_OF_A_MOVE = 0.05
# A count costs nothing while it differs from its share by less than this part of the limit of the spread.
_COUNT_TOLERANCE = 0.3


class Move(NamedTuple):
    partition: int
    source: int
    destination: int


class Subject(NamedTuple):
    """What a spread balances.

    origin         the holders of each partition before the plan; a move to one of them copies nothing
    holders        the holders at the start of the search
    factors        how many holders each partition has in the end
    sizes          the bytes that a move of each partition copies
    racks          of each broker, if the holders of a partition have to be in different racks
    destinations   the brokers to which a partition may move from one of its holders
    topic_brokers  the brokers that may hold a topic, where these are not all open ones
    """

    origin: Sequence[Sequence[int]]
    holders: list[list[int]]
    factors: Sequence[int]
    sizes: Sequence[int]
    racks: Sequence[int] | None
    destinations: Callable[[int, int], Sequence[int]]
    limits: Measures
    topic_brokers: Mapping[int, frozenset[int]] = {}


class Spread:
    """`log` has all moves so far, and `spare_bytes` is how much more may be copied."""

    def __init__(self, layout: NumberedLayout, subject: Subject, max_bytes: float = math.inf) -> None:
        self.origin, self.holders, self.sizes = subject.origin, subject.holders, subject.sizes
        self.rates, self.topics, self.open = layout.rates, layout.topics, layout.open
        self.destinations, self.limits = subject.destinations, subject.limits
        self.room, self.spare_bytes = list(layout.room), max_bytes
        self.log: list[Move] = []
        self.is_of_leaders = subject.racks is None

        # Replicas that stay on brokers that are not open are no part of what the open ones share.
        factors = [
            factor if layout.open.issuperset(holders) else max(0, factor - len({*holders} - layout.open))
            for factor, holders in zip(subject.factors, self.holders, strict=True)
        ]
        equal = [int(broker in layout.open) for broker in range(len(layout.broker_ids))]
        capacities = layout.capacities if subject.racks else equal

        def shares(amounts: Iterable[int], weights: Sequence[int]) -> list[float]:
            load_by_factor = defaultdict[int, float](float)
            for factor, amount in zip(factors, amounts, strict=True):
                load_by_factor[factor] += amount
            return fair_shares(load_by_factor, weights, subject.racks)

        self.disk = Load(shares(self.sizes, capacities), self.limits.disk, _NEGLIGIBLE_BYTES, _DISK_PRICE)
        self.traffic = Load(shares(self.rates, equal), self.limits.traffic, _NEGLIGIBLE_RATE, _TRAFFIC_PRICE)
        self._count_shares = shares([1] * len(factors), equal)

        one_holder = len(layout.open) / max(1, sum(factors))
        one_byte = len(layout.open) / max(1, sum(self.disk.shares))
        self.efforts = [size * one_byte + _EFFORT_OF_A_MOVE * one_holder for size in self.sizes]

        bands = _topic_bands(layout, subject, factors, capacities)
        topic_counts = [[0] * len(equal) for _ in bands]
        for holders, size, rate, topic in zip(self.holders, self.sizes, self.rates, self.topics, strict=True):
            for broker in holders:
                self.disk.excess[broker] += size
                self.traffic.excess[broker] += rate
                topic_counts[topic][broker] += 1
        self.topic_counts = [
            Counts(counts, band, _TOPIC_PRICE * one_holder) for counts, band in zip(topic_counts, bands, strict=True)
        ]
        self.count = Counts(
            [sum(counts[broker] for counts in topic_counts) for broker in range(len(equal))],
            band_around(self._count_shares, tolerance=_COUNT_TOLERANCE * self.limits.count_spread),
            _COUNT_PRICE * one_holder,
        )

    def relief(self, partition: int, source: int) -> float:
        """What it gains to take a partition away from one of its holders."""
        topic = self.topic_counts[self.topics[partition]]
        gain = -self.count.price * self.count.removing[source] - topic.price * topic.removing[source]
        if (before := self.disk.excess[source]) > 0:
            after = before - self.sizes[partition]
            gain += self.disk.weights[source] * (before * before - after * after if after > 0 else before * before)
        if (before := self.traffic.excess[source]) > 0:
            after = before - self.rates[partition]
            gain += self.traffic.weights[source] * (before * before - after * after if after > 0 else before * before)
        return gain if source in self.origin[partition] else gain + self.efforts[partition]

    def least_cost(self, partition: int) -> float:
        """No destination takes the partition for less."""
        topic = self.topic_counts[self.topics[partition]]
        cost = self.count.price * self.count.best_adding + topic.price * topic.best_adding
        if self.holders[partition] != self.origin[partition]:
            return cost
        return cost + self.efforts[partition] if self.sizes[partition] <= self.spare_bytes else math.inf

    def cheapest(self, partition: int, brokers: Iterable[int], limit: float = math.inf) -> tuple[float, int | None]:
        """The lowest cost below `limit` at which one of the brokers takes a partition, and that broker, or None.

        Of brokers with equal costs, the one with the least load is chosen.
        """
        holders, origin = self.holders[partition], self.origin[partition]
        size, rate, effort = self.sizes[partition], self.rates[partition], self.efforts[partition]
        topic, count, disk, traffic = self.topic_counts[self.topics[partition]], self.count, self.disk, self.traffic
        topic_price, topic_adding, count_price, count_adding = topic.price, topic.adding, count.price, count.adding
        best, best_load = None, -math.inf
        for broker in brokers:
            cost = topic_price * topic_adding[broker] + count_price * count_adding[broker]
            if broker not in origin:
                cost += effort
            if cost > limit or broker in holders or (size and size > self.room[broker] and broker not in origin):
                continue
            stored, written = disk.excess[broker], traffic.excess[broker]
            if (after := stored + size) > 0:
                cost += disk.weights[broker] * (size * (after + stored) if stored > 0 else after * after)
            if (after := written + rate) > 0:
                cost += traffic.weights[broker] * (rate * (after + written) if written > 0 else after * after)
            if cost <= limit:
                load = disk.weights[broker] * stored * size + traffic.weights[broker] * written * rate
                load = load if size or rate else count.counts[broker]
                if cost < limit or load < best_load:
                    limit, best, best_load = cost, broker, load
        return limit, best

    def affordable_destinations(self, partition: int, source: int) -> Sequence[int]:
        """The brokers to which a partition may move from `source`, within the bytes that may still be copied."""
        destinations, origin = self.destinations(partition, source), self.origin[partition]
        if self.sizes[partition] <= self.spare_bytes or source not in origin:
            return destinations
        return [broker for broker in destinations if broker in origin]

    def move(self, partition: int, source: int, destination: int) -> None:
        self._transfer(partition, source, destination)
        self.log.append(Move(partition, source, destination))

    def take_back(self, log_length: int) -> None:
        """Undo the moves after the first `log_length`."""
        while len(self.log) > log_length:
            partition, source, destination = self.log.pop()
            self._transfer(partition, destination, source)

    def add(self, partition: int, broker: int) -> None:
        self.holders[partition].append(broker)
        self._account(partition, broker, 1)

    def remove(self, partition: int, broker: int) -> None:
        self.holders[partition].remove(broker)
        self._account(partition, broker, -1)

    def _transfer(self, partition: int, source: int, destination: int) -> None:
        holders = self.holders[partition]
        holders[holders.index(source)] = destination
        self._account(partition, source, -1)
        self._account(partition, destination, 1)

    def _account(self, partition: int, broker: int, step: int) -> None:
        size = step * self.sizes[partition]
        self.disk.excess[broker] += size
        self.traffic.excess[broker] += step * self.rates[partition]
        self.room[broker] -= size
        if broker not in self.origin[partition]:
            self.spare_bytes -= size
        self.count.change(broker, step)
        self.topic_counts[self.topics[partition]].change(broker, step)

    def measures(self) -> Measures:
        unevenness = [topic.unevenness() for topic in self.topic_counts] or [0]
        mean = sum(unevenness) / len(unevenness)
        return Measures(self.disk.peak(), self.traffic.peak(), self._count_spread(), max(unevenness), mean)

    def _count_spread(self) -> float:
        surplus = [count - share for count, share in zip(self.count.counts, self._count_shares, strict=True) if share]
        if not surplus or (max(surplus) - min(surplus) < 2 and not self.count.unevenness()):
            return 0.0
        return (max(surplus) - min(surplus)) * len(surplus) / sum(self._count_shares)


def _topic_bands(
    layout: NumberedLayout, subject: Subject, factors: Sequence[int], capacities: Sequence[int]
) -> list[Band]:
    """For each topic, the counts between an equal share of it and a share by capacity."""
    shapes = defaultdict[int, Counter[int]](Counter)
    for topic, factor in zip(layout.topics, factors, strict=True):
        shapes[topic][factor] += 1
    known_bands, bands = dict[object, Band](), []
    for topic, shape in shapes.items():
        brokers = subject.topic_brokers.get(topic, layout.open)
        key = (frozenset(shape.items()), brokers)
        if key not in known_bands:
            weights = [capacity if broker in brokers else 0 for broker, capacity in enumerate(capacities)]
            by_count = fair_shares(shape, [bool(weight) for weight in weights], subject.racks)
            by_capacity = fair_shares(shape, weights, subject.racks) if layout.has_mixed_disks else by_count
            known_bands[key] = band_around(by_count, by_capacity)
        bands.append(known_bands[key])
    return bands
