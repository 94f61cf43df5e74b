"""What a balanced cluster looks like, and how far each broker is from it while a plan is made.

Every goal has a limit, within which a cluster counts as balanced. The search aims at a stricter value, so that the
cluster is still within the limit when sizes and rates have drifted a little.

Every goal also has a price, which converts its violation into the unit in which the search counts copies: the data of
one average broker. Violations are squared, so that the worst broker is relieved first.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from kcli.reassignments.model import TOLERANCE

# The search stops this far below a load's limit. Each further percent would copy about a percent of all bytes.
_AIM_MARGIN = 0.01
# A load costs nothing until it is this close to the limit. That is below the aim, so that the aim is worth reaching.
_FREE_MARGIN = 0.025
# The search stops at this fraction of the limit for the spread of counts.
_AIM_SHARE = 0.9
_ROUNDING = 1e-6
_ANY_COUNT = 2**29


class Measures(NamedTuple):
    """Metrics of how unevenly replicas or leaders are spread over brokers. Also used for their limits and weights.

    disk          the bytes on the fullest broker, divided by its fair share
    traffic       the incoming bytes per second of the busiest broker, divided by its fair share
    count_spread  the highest count on a broker minus the lowest, divided by the mean; 0 if it cannot be smaller
    worst_topic   the largest spread of one topic's counts across brokers, beyond what is unavoidable
    mean_topic    the mean of that spread over all topics
    """

    disk: float
    traffic: float
    count_spread: float
    worst_topic: float
    mean_topic: float

    def aims(self) -> Measures:
        """Return the targets at which the balancing search stops, which are slightly stricter than these limits."""
        return self._replace(
            disk=_below(self.disk, _AIM_MARGIN),
            traffic=_below(self.traffic, _AIM_MARGIN),
            count_spread=self.count_spread * _AIM_SHARE,
        )

    def for_tolerance(self, tolerance: float) -> Measures:
        """Return these limits adjusted to a non-default tolerance.

        Counts are integers, so their limits never shrink.
        """
        shift = tolerance - TOLERANCE
        factor = max(1.0, tolerance / TOLERANCE)
        return Measures(
            disk=self.disk + shift,
            traffic=self.traffic + shift,
            count_spread=self.count_spread * factor,
            worst_topic=self.worst_topic * factor,
            mean_topic=self.mean_topic * factor,
        )

    def above(self, limits: Measures) -> list[str]:
        """Return the names of the imbalance metrics, such as "disk", whose values exceed those in `limits`."""
        return [name for name, value, limit in zip(self._fields, self, limits, strict=True) if value > limit]

    def has_uneven_topics(self, limits: Measures) -> bool:
        return self.worst_topic > limits.worst_topic or self.mean_topic > limits.mean_topic


def _below(limit: float, margin: float) -> float:
    """Return the load ratio `limit` reduced by `margin`.

    For a limit close to 1, the margin is scaled down so that the result stays above 1.
    """
    return limit - margin * min(1.0, (limit - 1) / TOLERANCE)


# The limits at the default tolerance. Those of counts are about what even loads leave in clusters with very unequal
# partitions: stricter ones cost copies and gain no capacity. Leaders move for free, so their topics can be more even.
REPLICA_LIMITS = Measures(disk=1 + TOLERANCE, traffic=1 + TOLERANCE, count_spread=0.05, worst_topic=6, mean_topic=0.30)
LEADER_LIMITS = Measures(disk=1 + TOLERANCE, traffic=1 + TOLERANCE, count_spread=0.10, worst_topic=2, mean_topic=0.05)
# Where disks differ, the large ones have to hold more of the large topics, and so they take in more.
MIXED_DISKS_REPLICA_LIMITS = REPLICA_LIMITS._replace(disk=1.06, traffic=1.09, worst_topic=math.inf, mean_topic=math.inf)
MIXED_DISKS_LEADER_LIMITS = LEADER_LIMITS._replace(worst_topic=5, mean_topic=0.20)

# What one unit above each limit weighs when goals conflict. A full disk stops a broker, too much traffic slows it down,
# and uneven counts only matter when loads change. So 1% of a disk weighs as much as 2% of traffic, or 32% in counts.
VIOLATION_WEIGHTS = Measures(disk=8, traffic=4, count_spread=0.25, worst_topic=0.01, mean_topic=0.5)


class Load:
    """Each broker's disk usage (bytes) or traffic (bytes per second), updated while moves are planned.

    shares      the fair share of each broker; 0 for a broker that is left out of the balance
    negligible  an excess over the share that is always within the limit, however small the share is

    `excess` is how far each broker is above the load that costs nothing, and `prices` is the cost of its square.
    `scales` are the denominators of the ratios: the shares, unless these are so small that the tolerance would be
    negligible.
    """

    def __init__(self, shares: Sequence[float], *, limit: float, negligible: float, price: float) -> None:
        self.shares = shares
        self.limit = limit
        self.scales = [share and max(share, negligible / (limit - 1)) for share in shares]
        self._free = _below(limit, _FREE_MARGIN)
        mean = sum(self.scales) / max(1, sum(map(bool, shares)))
        self.excess = [-share - (self._free - 1) * scale for share, scale in zip(shares, self.scales, strict=True)]
        self.prices = [scale and price / (scale * mean) for scale in self.scales]

    def raise_price(self, factor: float) -> None:
        self.prices = [price * factor for price in self.prices]

    def lower_free_load(self, ratio: float) -> None:
        """Make the search penalize loads above `ratio` times a broker's fair share. A lower threshold stays."""
        step = max(0, self._free - ratio)
        self._free -= step
        self.excess = [excess + step * scale for excess, scale in zip(self.excess, self.scales, strict=True)]

    def ratios(self) -> list[float]:
        """Return each broker's load divided by its fair share; 0 for a broker without a share."""
        return [scale and self._free + excess / scale for excess, scale in zip(self.excess, self.scales, strict=True)]

    def peak(self) -> float:
        return max([1.0, *self.ratios()])

    def violation(self) -> float:
        return sum(ratio - self.limit for ratio in self.ratios() if ratio > self.limit)


class FairRange(NamedTuple):
    """The minimum and maximum number of replicas or leaders that each broker may have in a balanced cluster."""

    lows: Sequence[int]
    highs: Sequence[int]


def range_around(*shares: Sequence[float], tolerance: float = 0.0) -> FairRange:
    """Return each broker's allowed range of counts.

    The range is the broker's fractional `shares`, rounded outward and widened by `tolerance`.

    A broker whose shares are all 0 may have any count.
    """
    lows = []
    highs = []
    for own_shares in zip(*shares, strict=True):
        lowest = min(own_shares)
        highest = max(own_shares)
        lows.append(min(math.floor(lowest + _ROUNDING), math.ceil(lowest * (1 - tolerance))))
        highs.append(
            max(math.ceil(highest - _ROUNDING), math.floor(highest * (1 + tolerance))) if highest else _ANY_COUNT
        )
    return FairRange(lows, highs)


class Counts:
    """The number of replicas or leaders on each broker, of one topic or of all.

    A broker's violation is the square of its distance from the fair range. `adding` and `removing` are the changes in
    that violation from one more and one fewer, and `best_adding` is the lowest of `adding`.
    """

    __slots__ = ("adding", "best_adding", "counts", "fair_range", "price", "removing")

    def __init__(self, counts: list[int], fair_range: FairRange, price: float) -> None:
        self.counts = counts
        self.fair_range = fair_range
        self.price = price
        self.adding = [0] * len(counts)
        self.removing = [0] * len(counts)
        for broker in range(len(counts)):
            self._update(broker)
        self.best_adding = min(self.adding)

    def change(self, broker: int, step: int) -> None:
        was_best = self.adding[broker] == self.best_adding
        self.counts[broker] += step
        self._update(broker)
        if self.adding[broker] <= self.best_adding:
            self.best_adding = self.adding[broker]
        elif was_best:
            self.best_adding = min(self.adding)

    def _update(self, broker: int) -> None:
        """Recompute a broker's `adding` and `removing`.

        From a distance d to d + 1 the square grows by 2d + 1; from d to d - 1 it changes by 1 - 2d.
        """
        count = self.counts[broker]
        above = count - self.fair_range.highs[broker]
        below = self.fair_range.lows[broker] - count
        self.adding[broker] = 2 * above + 1 if above >= 0 else 1 - 2 * below if below > 0 else 0
        self.removing[broker] = 2 * below + 1 if below >= 0 else 1 - 2 * above if above > 0 else 0

    def unevenness(self) -> int:
        """Return how far the fullest broker is above its fair range, plus how far the emptiest is below its range."""
        # The best step towards the range changes the square by 1 - 2d, which gives the distance d.
        surplus = (1 - min(0, *self.removing)) // 2
        shortage = (1 - min(0, self.best_adding)) // 2
        return surplus + shortage
