"""What a balanced cluster looks like, and how far each broker is from it while a plan is made.

Every goal has a limit, within which a cluster counts as balanced. The search aims at a stricter value, so that the
next run moves nothing when sizes and rates have drifted a little.

Every goal also has a price, which converts its violation into the unit in which the search counts copies: the data of
one average broker. Violations are squared, so that the worst broker is relieved first.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

# The search stops this far below the limit of a load, and a load costs nothing until it is this close to the limit.
_AIM_MARGIN = 0.01
_FREE_MARGIN = 0.025
# The search stops at this part of the limit of the spread of counts.
_AIM_SHARE = 0.9
_ROUNDING = 1e-6
_ANY_COUNT = 2**29


class Measures(NamedTuple):
    """How unevenly replicas, or leaders, are spread. The same type holds the limits of these measures.

    disk          the bytes on the fullest broker, over its fair share
    traffic       the bytes per second that the busiest broker takes in, over its fair share
    count_spread  the highest count on a broker less the lowest, over the mean; 0 if it cannot be smaller
    worst_topic   the highest count of one topic on a broker less its lowest, beyond what is unavoidable
    mean_topic    the mean of that difference over all topics
    """

    disk: float
    traffic: float
    count_spread: float
    worst_topic: float
    mean_topic: float

    def aims(self) -> "Measures":
        """Where the search stops, if these are the limits."""
        return self._replace(
            disk=self.disk - _AIM_MARGIN,
            traffic=self.traffic - _AIM_MARGIN,
            count_spread=self.count_spread * _AIM_SHARE,
        )

    def above(self, limits: "Measures") -> list[str]:
        """The names of the measures that exceed their limits."""
        return [name for name, value, limit in zip(self._fields, self, limits, strict=True) if value > limit]

    def has_uneven_topics(self, limits: "Measures") -> bool:
        return self.worst_topic > limits.worst_topic or self.mean_topic > limits.mean_topic


REPLICA_LIMITS = Measures(1.05, 1.05, 0.05, 6, 0.30)
LEADER_LIMITS = Measures(1.05, 1.05, 0.10, 2, 0.05)
# Where disks differ, the large ones have to hold more of the large topics, and so they take in more.
MIXED_DISKS_REPLICA_LIMITS = Measures(1.06, 1.09, 0.05, math.inf, math.inf)
MIXED_DISKS_LEADER_LIMITS = Measures(1.05, 1.05, 0.10, 5, 0.20)


class Load:
    """The bytes, or the bytes per second, of each broker.

    shares      the fair share of each broker; 0 for a broker that is left out of the balance
    negligible  an excess over the share that is always within the limit, however small the share is

    `excess` is how far each broker is above the load that costs nothing. Its square costs `weights`.
    """

    def __init__(self, shares: Sequence[float], limit: float, negligible: float, price: float) -> None:
        self.shares, self.limit = shares, limit
        self._free = limit - _FREE_MARGIN
        self._scales = [share and max(share, negligible / (limit - 1)) for share in shares]
        mean = sum(self._scales) / max(1, sum(map(bool, shares)))
        self.excess = [-share - (self._free - 1) * scale for share, scale in zip(shares, self._scales, strict=True)]
        self.weights = [scale and price / (scale * mean) for scale in self._scales]

    def raise_price(self, factor: float) -> None:
        self.weights = [weight * factor for weight in self.weights]

    def ratios(self) -> list[float]:
        """The load of each broker over its share; 0 if it has no share."""
        return [scale and self._free + excess / scale for excess, scale in zip(self.excess, self._scales, strict=True)]

    def peak(self) -> float:
        return max([1.0, *self.ratios()])

    def violation(self) -> float:
        return sum(ratio - self.limit for ratio in self.ratios() if ratio > self.limit)


class Band(NamedTuple):
    """The lowest and the highest count that is fair for each broker."""

    lows: Sequence[int]
    highs: Sequence[int]


def band_around(*shares: Sequence[float], tolerance: float = 0.0) -> Band:
    """The whole numbers around and between each broker's shares. A broker without a share may have any count."""
    lows, highs = [], []
    for own_shares in zip(*shares, strict=True):
        least, most = min(own_shares), max(own_shares)
        lows.append(min(math.floor(least + _ROUNDING), math.ceil(least * (1 - tolerance))))
        highs.append(max(math.ceil(most - _ROUNDING), math.floor(most * (1 + tolerance))) if most else _ANY_COUNT)
    return Band(lows, highs)


class Counts:
    """The number of replicas or leaders on each broker, of one topic or of all.

    The violation at a broker is the square of its distance from the band. `adding` and `removing` say how one more and
    one less changes it, and `best_adding` is the lowest of `adding`.
    """

    __slots__ = ("adding", "band", "best_adding", "counts", "price", "removing")

    def __init__(self, counts: list[int], band: Band, price: float) -> None:
        self.counts, self.band, self.price = counts, band, price
        self.adding = [0] * len(counts)
        self.removing = [0] * len(counts)
        for broker in range(len(counts)):
            self._update(broker)
        self.best_adding = min(self.adding)

    def change(self, broker: int, step: int) -> None:
        self.counts[broker] += step
        self._update(broker)
        self.best_adding = min(self.adding)

    def _update(self, broker: int) -> None:
        count = self.counts[broker]
        above, below = count - self.band.highs[broker], self.band.lows[broker] - count
        self.adding[broker] = 2 * above + 1 if above >= 0 else 1 - 2 * below if below > 0 else 0
        self.removing[broker] = 2 * below + 1 if below >= 0 else 1 - 2 * above if above > 0 else 0

    def unevenness(self) -> int:
        """How far the fullest broker is above its band, plus how far the emptiest one is below."""
        return (1 - min(0, *self.removing)) // 2 + (1 - min(0, self.best_adding)) // 2
