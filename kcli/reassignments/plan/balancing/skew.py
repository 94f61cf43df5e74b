"""How well a cluster is balanced, by the measures of the planner, and which partitions keep it from being better."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kcli.client.model import TopicPartition
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.plan.balancing.goals import Load, Measures
from kcli.reassignments.plan.balancing.leaders import leader_spread
from kcli.reassignments.plan.balancing.numbered import NumberedLayout
from kcli.reassignments.plan.balancing.replicas import ReplicaSpread
from kcli.reassignments.plan.balancing.spread import Spread


class Overload(NamedTuple):
    """The broker that is furthest above the limit of a load, and its heaviest partition.

    load    "disk" in bytes; "traffic" or "leader traffic" in bytes per second
    share   the broker's fair share of that load
    ratio   what it has, over its share
    limit   the highest ratio of a balanced cluster
    amount  what the partition weighs. If that alone exceeds the limit, only more partitions in its topic can help
    """

    load: str
    broker: int
    share: int
    ratio: float
    limit: float
    partition: TopicPartition
    amount: int


class UnevenLeaders(NamedTuple):
    """The topics whose leaders are not spread evenly, if they are beyond the limits, and the busiest partition.

    share  a broker's fair share of the traffic of leaders, in bytes per second like `rate`
    """

    topics: tuple[str, ...]
    partition: TopicPartition
    rate: int
    share: int


class Skew(NamedTuple):
    """The measures of replicas and of preferred leaders, each with its limits.

    Brokers that are down or cordoned are left out. Unknown sizes and rates count as 0.
    """

    replicas: Measures
    replica_limits: Measures
    leaders: Measures
    leader_limits: Measures
    in_too_few_racks: tuple[TopicPartition, ...]
    overloads: tuple[Overload, ...]
    uneven_leaders: UnevenLeaders | None = None

    @property
    def is_balanced(self) -> bool:
        exceeded = self.replicas.above(self.replica_limits) + self.leaders.above(self.leader_limits)
        return not exceeded and not self.in_too_few_racks


def measure_skew(layout: ReplicaLayout) -> Skew:
    """Measure a layout that has at least one broker."""
    numbered = NumberedLayout(layout, layout.brokers.keys() - layout.cordoned)
    replicas, leaders = ReplicaSpread(numbered), leader_spread(numbered, numbered.replicas)
    overloads = (
        *_overload("disk", numbered, replicas, replicas.disk, numbered.sizes),
        *_overload("traffic", numbered, replicas, replicas.traffic, numbered.rates),
        *_overload("leader traffic", numbered, leaders, leaders.traffic, numbered.rates),
    )
    faulty = sorted(numbered.keys[partition] for partition in replicas.in_too_few_racks(range(len(numbered.keys))))
    measures = replicas.measures(), replicas.limits, leaders.measures(), leaders.limits
    return Skew(*measures, tuple(faulty), overloads, _uneven_leaders(numbered, leaders))


def _uneven_leaders(layout: NumberedLayout, leaders: Spread) -> UnevenLeaders | None:
    if not leaders.measures().has_uneven_topics(leaders.limits):
        return None
    names = {topic: name for topic, (name, _) in zip(layout.topics, layout.keys, strict=True)}
    topics = sorted(names[topic] for topic, counts in enumerate(leaders.topic_counts) if counts.unevenness())
    rate, partition = max(zip(layout.rates, layout.keys, strict=True))
    return UnevenLeaders(tuple(topics), partition, rate, round(max(leaders.traffic.shares)))


def _overload(
    name: str, layout: NumberedLayout, spread: Spread, load: Load, amounts: Sequence[int]
) -> Iterator[Overload]:
    if (peak := load.peak()) > load.limit:
        broker = load.ratios().index(peak)
        held = (partition for partition, holders in enumerate(spread.holders) if broker in holders)
        heaviest = max(held, key=amounts.__getitem__)
        share = round(load.shares[broker])
        key, amount = layout.keys[heaviest], amounts[heaviest]
        yield Overload(name, layout.broker_ids[broker], share, peak, load.limit, key, amount)
