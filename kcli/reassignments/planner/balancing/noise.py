"""Whether a plan gains enough to be worth its copies, given that sizes and rates are only measurements.

Tomorrow's measurements differ a little from today's, and the search then always finds a layout that fits them a little
better. Copying data for that would never end. So a gain counts only as far as it exceeds what noise can cause, and a
loss counts together with the noise that may hide more of it. Otherwise plans would alternate between two about equally
good compromises of disk usage and traffic. The remaining gain has to justify the copied bytes.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

from kcli.reassignments.planner.balancing.assignment import Assignment
from kcli.reassignments.planner.balancing.goals import VIOLATION_WEIGHTS, Load, Measures
from kcli.reassignments.planner.balancing.numbered import NumberedLayout

# The fractions by which a partition's size and write rate may differ from those at the last plan.
SIZE_NOISE = 0.02
RATE_NOISE = 0.10
# The errors of a broker's partitions partly cancel out. Their sum rarely exceeds this many times their root sum of
# squares.
_DEVIATIONS = 2.5
# Where a load is near its limit, noise can make room for a move or two that even out counts.
_COUNT_NOISE = 2
# What it costs to copy the data of one average broker. Filling a new broker gains at least twice that in counts alone.
_PRICE_OF_COPIES = 0.1


class _BrokerLoad(NamedTuple):
    """A broker's load divided by its fair share, and how much of that ratio may be noise."""

    ratio: float
    noise: float


class Standing(NamedTuple):
    """The balance metrics of a replica assignment, used to compare it before and after a plan.

    The broker loads are sorted, because nothing is gained if two brokers only swap their loads.

    mean_count  the average number of replicas per broker
    mean_bytes  the average bytes per broker
    """

    disks: Sequence[_BrokerLoad]
    traffic: Sequence[_BrokerLoad]
    measures: Measures
    limits: Measures
    topic_count: int
    mean_count: float
    mean_bytes: float


def standing(layout: NumberedLayout, assignment: Assignment) -> Standing:
    """Measure how well balanced an assignment is.

    Traffic that is known only from sampling is not part of the assignment. It may be exactly what the seemingly idle
    brokers carry, so it is added to the measurement noise.
    """
    sampled_share = (sum(layout.leader_rates) - sum(layout.rates)) / max(1, sum(layout.rates))
    traffic = _ranked(assignment, assignment.traffic, assignment.rates, RATE_NOISE)
    return Standing(
        disks=_ranked(assignment, assignment.disk, assignment.sizes, SIZE_NOISE),
        traffic=[load._replace(noise=load.noise + load.ratio * sampled_share) for load in traffic],
        measures=assignment.measures(),
        limits=assignment.limits,
        topic_count=len(assignment.topic_counts),
        mean_count=max(1, sum(assignment.count_shares)) / len(assignment.open),
        mean_bytes=max(1, sum(assignment.disk.scales)) / len(assignment.open),
    )


def worth_in_bytes(before: Standing, after: Standing) -> float:
    """Return how many bytes it is worth copying to get from `before` to `after`; 0 if the gain may be noise."""
    limits = after.limits
    aims = limits.aims()
    is_tight = _may_exceed(after.disks, limits.disk) or _may_exceed(after.traffic, limits.traffic)
    count_noise = _COUNT_NOISE if is_tight else 0
    old = before.measures
    new = after.measures
    gains = Measures(
        disk=_load_gain(before.disks, after.disks, limits.disk, aims.disk),
        traffic=_load_gain(before.traffic, after.traffic, limits.traffic, aims.traffic),
        count_spread=_count_gain(
            old.count_spread, new.count_spread, limits.count_spread, count_noise / after.mean_count
        ),
        worst_topic=_count_gain(old.worst_topic, new.worst_topic, limits.worst_topic, count_noise),
        mean_topic=_count_gain(old.mean_topic, new.mean_topic, limits.mean_topic, count_noise / after.topic_count),
    )
    total_gain = sum(weight * gain for weight, gain in zip(VIOLATION_WEIGHTS, gains, strict=True))
    return max(0, total_gain) / _PRICE_OF_COPIES * after.mean_bytes


def _ranked(assignment: Assignment, load: Load, amounts: Sequence[int], noise: float) -> list[_BrokerLoad]:
    sums = [0] * len(load.scales)
    squares = [0] * len(load.scales)
    for brokers, amount in zip(assignment.assigned, amounts, strict=True):
        for broker in brokers if amount else ():
            sums[broker] += amount
            squares[broker] += amount * amount
    loads = [
        _BrokerLoad(ratio, noise * min(total, _DEVIATIONS * math.sqrt(square)) / scale)
        for ratio, total, square, scale in zip(load.ratios(), sums, squares, load.scales, strict=True)
        if scale
    ]
    return sorted(loads, reverse=True)


def _may_exceed(loads: Sequence[_BrokerLoad], limit: float) -> bool:
    return any(load.ratio + load.noise > limit for load in loads)


def _load_gain(before: Sequence[_BrokerLoad], after: Sequence[_BrokerLoad], limit: float, aim: float) -> float:
    gain = 0.0
    for old, new in zip(before, after, strict=True):
        if old.ratio > max(limit, new.ratio):
            gain += max(0, old.ratio - max(aim, new.ratio) - old.noise)
        else:
            loss = max(0, new.ratio - max(limit, old.ratio))
            gain -= loss + min(loss, new.noise)
    return gain


def _count_gain(old: float, new: float, limit: float, noise: float) -> float:
    gain = max(0, old - limit) - max(0, new - limit)
    return gain if gain < 0 else max(0, gain - noise)
