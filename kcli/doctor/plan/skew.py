"""The check of how evenly brokers are loaded, by the measures of `kcli reassign balance`.

The planner aims at a few percent. This check has wider margins, so that it reports only what is worth a reassignment.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from functools import cache

from kcli.doctor.model import NOTE, ByteSize, Fact, Finding, Snapshot
from kcli.doctor.plan.layout import are_sizes_known, replica_layout
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.planner import balancing
from kcli.reassignments.planner.balancing.skew import Overload, Skew, measure_skew

# How much more than its share a broker may have.
MAX_RATIO = 1.25
# Between the highest and the lowest count, over the mean; with few partitions, ratios mean little.
MAX_COUNT_SPREAD = 0.3
MAX_COUNT_DIFFERENCE = 10
# For each load: the largest excess (bytes or bytes per second) that is not worth a reassignment, and the message.
LOADS = {
    "disk": (50_000_000, "Broker {broker} stores {load}; its fair share is {share}."),
    "traffic": (500_000, "Broker {broker} receives {load}/s; its fair share is {share}/s."),
    "leader traffic": (500_000, "Broker {broker} leads partitions that receive {load}/s; its fair share is {share}/s."),
}
# Up to this size, the planner is run to see whether it can help. Above it that is slow, and it nearly always can.
MAX_PLANNED_PARTITIONS = 500
BALANCE_ADVICE = "To preview a rebalance:"
BALANCE = ("reassign", "balance")
BALANCE_LEADERS = ("reassign", "balance", "--leaders-only", "--yes")


def skew(snapshot: Snapshot) -> Iterator[Finding]:
    """Report the most important imbalance of replicas or preferred leaders.

    The `leaders` check covers current leaders.
    """
    layout = replica_layout(snapshot)
    is_moving = any(topic.moves for topic in snapshot.topics or ())
    if len(layout.open_brokers) < 2 or not layout.partitions or is_moving or snapshot.has_hidden_topics:
        return
    finding = next(_imbalances(layout), None)
    if finding:
        yield finding if are_sizes_known(snapshot) else finding._replace(advice=None, commands=(), fixable=False)


def _imbalances(layout: ReplicaLayout) -> Iterator[Finding]:
    measured = measure_skew(layout)

    @cache
    def balanced(*, leaders_only: bool) -> Skew:
        return measure_skew(layout.after(balancing.balance(layout, leaders_only=leaders_only)))

    def can_improve(measure: Callable[[Skew], float], *, leaders_only: bool = False) -> bool:
        is_large = len(layout.partitions) > MAX_PLANNED_PARTITIONS
        return is_large or measure(balanced(leaders_only=leaders_only)) < measure(measured)

    for overload in filter(_is_serious, measured.overloads):
        if can_improve(_peak_of(overload.load)):
            facts: dict[str, Fact] = {
                "broker": overload.broker,
                "brokers": [overload.broker],
                "load": ByteSize(overload.ratio * overload.share),
                "share": ByteSize(overload.share),
            }
            yield Finding(
                check="skew",
                severity=NOTE,
                message=LOADS[overload.load][1],
                facts=facts,
                advice=BALANCE_ADVICE,
                commands=(BALANCE,),
            )
    replica_lists = layout.partitions.values()
    facts = _uneven_counts(
        layout.open_brokers,
        measured.replicas.count_spread,
        (broker for replicas in replica_lists for broker in replicas),
    )
    if facts and can_improve(lambda skew: skew.replicas.count_spread):
        message = "Too many replicas are on {brokers broker}: {most}, while other brokers have {least}."
        yield Finding(
            check="skew", severity=NOTE, message=message, facts=facts, advice=BALANCE_ADVICE, commands=(BALANCE,)
        )
    leaders = layout.open_brokers - layout.policy.demoted
    facts = _uneven_counts(
        leaders, measured.leaders.count_spread, (replicas[0] for replicas in replica_lists if replicas)
    )
    if facts and can_improve(lambda skew: skew.leaders.count_spread, leaders_only=True):
        message = "Too many leaders are on {brokers broker}: {most}, while other brokers have {least}."
        yield Finding(
            check="skew",
            severity=NOTE,
            message=message,
            facts=facts,
            advice=None,
            commands=(BALANCE_LEADERS,),
            fixable=True,
        )


def _is_serious(overload: Overload) -> bool:
    """Return whether a broker's load is so far above its fair share that a reassignment is worthwhile.

    False if the load comes from a single partition, because moving it would only overload another broker.
    """
    excess = (overload.ratio - 1) * overload.share
    is_divisible = overload.amount * MAX_RATIO < overload.ratio * overload.share
    return overload.ratio > MAX_RATIO and excess > LOADS[overload.load][0] and is_divisible


def _peak_of(load: str) -> Callable[[Skew], float]:
    return lambda skew: max((overload.ratio for overload in skew.overloads if overload.load == load), default=1.0)


def _uneven_counts(brokers: Iterable[int], spread: float, holders: Iterable[int]) -> dict[str, Fact]:
    """Return the brokers with more replicas (or leaders) than average, and the highest and lowest count.

    The result is empty if the counts are balanced. `holders` has one broker id for each replica or leader.
    """
    held = Counter(holders)
    counts = {broker: held[broker] for broker in sorted(brokers)}
    most = max(counts.values(), default=0)
    least = min(counts.values(), default=0)
    if spread <= MAX_COUNT_SPREAD or most - least <= MAX_COUNT_DIFFERENCE:
        return {}
    mean = sum(counts.values()) / len(counts)
    return {"brokers": [broker for broker, count in counts.items() if count > mean], "most": most, "least": least}
