"""Sentences about what a plan could not know or could not reach, and what would help."""

from collections.abc import Collection, Iterator

from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.reassignments.model import ReplicaLayout
from kcli.reassignments.plan.balancing.skew import Overload, UnevenLeaders
from kcli.reassignments.plan.comparison import Balance
from kcli.text.units import format_size

MAX_NAMED = 3
LEADER_TRAFFIC = "leader traffic"
# A partition with this part of a broker's share of traffic leaves its leader too little room for other topics.
_HOT_PARTITION = 0.25


def unknown_weights(layout: ReplicaLayout) -> Iterator[str]:
    for name, amounts in (("size", layout.sizes), ("write rate", layout.rates)):
        if unknown := layout.partitions.keys() - amounts.keys():
            partitions = _partitions(unknown) if amounts else "all partitions"
            yield f"The {name} of {partitions} is unknown, and is left out of the balance."
    if layout.disks and (brokers := layout.brokers.keys() - layout.cordoned - layout.disks.keys()):
        yield f"The capacity of {_brokers(brokers)} is unknown, so all disks count as equally large."


def left_out_brokers(layout: ReplicaLayout) -> Iterator[str]:
    down = set[int]().union(*layout.partitions.values()) - layout.brokers.keys()
    for state, brokers in (("cordoned", layout.cordoned), ("not alive", down)):
        if brokers:
            yield f"Left out of the balance, because {state}: {_brokers(brokers)}."


def added_brokers(layout: ReplicaLayout, grown: ReplicaLayout) -> Iterator[str]:
    if added := grown.brokers.keys() - layout.brokers.keys():
        yield f"This plan is for a cluster that also has {_brokers(added)}."


def held_by_successor(layout: ReplicaLayout, leaving: Collection[int], successor: int) -> Iterator[str]:
    """A sentence about the replicas that `drain --to` has to give to other brokers than the one that was named."""
    shared = [key for key, row in layout.partitions.items() if successor in row and not {*row}.isdisjoint(leaving)]
    if shared:
        yield f"Broker {successor} already has {_partitions(shared)}, so other brokers get these replicas."


def missed_goals(balance: Balance, restriction: str | None, *, leaders_only: bool = False) -> Iterator[str]:
    """What keeps a cluster from being balanced after a plan.

    restriction  the options that have limited the plan, if there are any
    """
    if balance.skew is None:
        return
    advice = restriction and f"A plan without {restriction} may do better."
    if balance.skew.in_too_few_racks and not leaders_only:
        remedy = advice or "The disks in the other racks have no room for them."
        yield f"In fewer racks than possible: {_partitions(balance.skew.in_too_few_racks)}. {remedy}"
    # One partition is often the cause of several overloads; the first of them is enough.
    causes = dict[TopicPartition, Overload]()
    for overload in balance.skew.overloads:
        if overload.load == LEADER_TRAFFIC or not leaders_only:
            causes.setdefault(overload.partition, overload)
    yield from (_overload_text(overload, advice) for overload in causes.values())
    if balance.skew.uneven_leaders and not causes:
        yield _uneven_leaders_text(balance.skew.uneven_leaders, advice)


def _uneven_leaders_text(uneven: UnevenLeaders, advice: str | None) -> str:
    fact = f"The leaders of {few_of(uneven.topics, most=MAX_NAMED)} are left unevenly spread."
    if advice or uneven.rate <= _HOT_PARTITION * uneven.share:
        return f"{fact} {advice or 'Even disks and even traffic come first.'}"
    topic, partition = uneven.partition
    return (
        f"{fact} {topic}-{partition} is in the way: it alone has {format_size(uneven.rate)}/s, and a broker's fair"
        f" share of leader traffic is {format_size(uneven.share)}/s. {_more_partitions(topic)}"
    )


def _more_partitions(topic: str) -> str:
    return f"More partitions in {topic}, or keys that spread better, would help."


def _overload_text(overload: Overload, advice: str | None) -> str:
    topic, partition = overload.partition
    is_disk = overload.load == "disk"
    amount, share = (format_size(value) + ("" if is_disk else "/s") for value in (overload.amount, overload.share))
    load = "data" if is_disk else overload.load
    fact = f"Broker {overload.broker} is left with {overload.ratio:.2f} times its fair share of {share} of {load}."
    remedy = _more_partitions(topic)
    if overload.amount > overload.share * overload.limit:
        return f"{fact} {topic}-{partition} is in the way: it alone has {amount}. {remedy}"
    return f"{fact} Its heaviest partition is {topic}-{partition} with {amount}. {advice or remedy}"


def _partitions(keys: Collection[TopicPartition]) -> str:
    return few_of([f"{topic}-{partition}" for topic, partition in sorted(keys)], most=MAX_NAMED)


def _brokers(brokers: Collection[int]) -> str:
    return f"broker{'s' if len(brokers) > 1 else ''} {few_of([str(broker) for broker in sorted(brokers)])}"
