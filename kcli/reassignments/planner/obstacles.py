"""Sentences about what a plan could not know or could not reach, and what would help."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator

from kcli.client.model import TopicPartition
from kcli.errors import few_of
from kcli.reassignments.model import Moves, Policy, ReplicaLayout
from kcli.reassignments.planner.balancing import copyable_partitions, reorderable_partitions
from kcli.reassignments.planner.balancing.assignment import NEGLIGIBLE_BYTES
from kcli.reassignments.planner.balancing.expansion import NEW_BROKER
from kcli.reassignments.planner.balancing.skew import Overload
from kcli.reassignments.planner.comparison import Comparison
from kcli.reassignments.rules.broker_health import problem_sentences
from kcli.reassignments.rules.controller_rules import controller_of, find_obstacle
from kcli.text.units import brokers_text, format_size

MAX_NAMED = 3
LEADER_TRAFFIC = "leader traffic"
# A smaller part of the copies, or of a share, is not worth a sentence.
_NOTABLE = 0.1
# Brokers, Streams, Connect and MirrorMaker keep state in topics with such names, and find it by the partition count.
_STATE_TOPIC = re.compile(
    r"_.*|.*[-.](changelog|repartition|internal)|.*-subscription-.*-topic"
    r"|(.*connect.*|mm2)-(offsets?|configs?|status|statuses)"
)
NOT_WORTH_COPIES = "No possible reassignment improves the balance enough to justify copying the data."


def unknown_weights(layout: ReplicaLayout) -> Iterator[str]:
    for name, amounts in (("size", layout.sizes), ("produce rate", layout.rates)):
        if unknown := layout.partitions.keys() - amounts.keys():
            partitions = _partitions(unknown) if amounts else "all partitions"
            yield f"The {name} of {partitions} is unknown and was ignored for balancing."
    if sampled := [partition for partition in layout.sampled if layout.sizes.get(partition, 0) > NEGLIGIBLE_BYTES]:
        yield (
            f"The produce rate of {_partitions(sampled)} was measured over less than a minute, so it affects only "
            "the choice of leaders."
        )


def left_out_brokers(layout: ReplicaLayout) -> Iterator[str]:
    states = {
        "cordoned": layout.cordoned,
        "excluded": layout.policy.excluded,
        "not healthy or not fully known": layout.unhealthy.keys(),
    }
    for state, brokers in states.items():
        if brokers:
            yield f"Not included in the balance ({state}): {brokers_text(brokers)}."
    yield from problem_sentences(layout, layout.unhealthy)


def fixed_partitions(layout: ReplicaLayout) -> Iterator[str]:
    if fixed := layout.partitions.keys() - copyable_partitions(layout, reorderable_partitions(layout)):
        yield f"Not moved, because a replica is out of sync, or on a dead or cordoned broker: {_partitions(fixed)}."


def unhealthy_destinations(comparison: Comparison, chosen: Collection[int | None] = ()) -> Iterator[str]:
    """Yield sentences about the unhealthy brokers that a plan has avoided, and those that it has had to use.

    chosen  the brokers that the user has specified to be drained, or to replace them
    """
    layout = comparison.before.layout
    if not layout.unhealthy:
        return
    after = comparison.after.layout.partitions
    receivers = {
        broker
        for partition, replicas in layout.partitions.items()
        for broker in after[partition]
        if broker not in replicas
    }
    avoided = layout.unhealthy.keys() - receivers - {*chosen}
    used = layout.unhealthy.keys() & receivers
    if avoided and receivers:
        yield f"No replicas go to {brokers_text(avoided)}."
        yield from problem_sentences(layout, avoided)
    if needed := used.difference(chosen):
        yield f"Some replicas go to {brokers_text(needed)}, because no healthy broker can take them."
    yield from problem_sentences(layout, used)


def brokers_in_maintenance(
    policy: Policy, demoting: Collection[int], draining: Collection[int], suggest_command: Callable[..., str]
) -> Iterator[str]:
    """Yield a reminder for each broker that is still demoted or drained from an earlier command."""
    for broker in sorted(policy.demoted.difference(demoting)):
        command = suggest_command("reassign", "demote", str(broker), "--end")
        yield f"Broker {broker} is demoted and is assigned no leaders until '{command}'."
    for broker in sorted(policy.drained.difference(draining)):
        command = suggest_command("reassign", "drain", str(broker), "--end")
        yield f"Broker {broker} is drained and is assigned no replicas until '{command}'."


def rejected_moves(layout: ReplicaLayout, moves: Moves) -> tuple[set[TopicPartition], tuple[str, ...]]:
    """Return the moves that the controller would reject or never finish, and a sentence for each reason."""
    controller = controller_of(layout)
    rejected = defaultdict[str, list[TopicPartition]](list)
    for partition, replicas in moves.items():
        if obstacle := find_obstacle(controller, layout.partitions[partition], replicas):
            rejected[str(obstacle)].append(partition)
    sentences = tuple(
        f"Skipped because {reason}: {_partitions(partitions)}." for reason, partitions in sorted(rejected.items())
    )
    return {partition for partitions in rejected.values() for partition in partitions}, sentences


def added_brokers(layout: ReplicaLayout, grown: ReplicaLayout) -> Iterator[str]:
    if added := grown.brokers.keys() - layout.brokers.keys():
        yield f"This plan assumes that you add {brokers_text(added)}."


def held_by_successor(layout: ReplicaLayout, leaving: Collection[int], successor: int) -> Iterator[str]:
    """Yield a note if the broker given by `drain --to` already hosts some of the drained partitions.

    Those partitions get their new replica on other brokers.
    """
    shared = [
        partition
        for partition, replicas in layout.partitions.items()
        if successor in replicas and not {*replicas}.isdisjoint(leaving)
    ]
    if shared:
        yield f"Broker {successor} already has {_partitions(shared)}, so other brokers get these replicas."


def missed_goals(comparison: Comparison, restriction: str | None, *, leaders_only: bool = False) -> Iterator[str]:
    """Yield sentences about why a cluster remains unbalanced after a plan.

    restriction  the options that have limited the plan, if there are any
    """
    balance = comparison.after
    if balance.skew is None:
        return
    advice = restriction and f"A plan without {restriction} may do better."
    if unhealthy := balance.layout.unhealthy:
        advice = f"A plan that includes {brokers_text(unhealthy)} may do better."
    faults = {
        "Unevenly spread across racks": balance.skew.in_uneven_racks,
        "In violation of their placement rules": balance.skew.misplaced,
    }
    for fault, partitions in faults.items():
        if partitions and not leaders_only:
            remedy = advice or "They cannot be moved, or no eligible broker has enough disk space."
            yield f"{fault}: {_partitions(partitions)}. {remedy}"
    # One partition is often the cause of several overloads; the first of them is enough.
    causes = dict[TopicPartition, Overload]()
    for overload in balance.skew.overloads:
        if (overload.load == LEADER_TRAFFIC or not leaders_only) and not _is_doubtful(overload, balance.layout):
            causes.setdefault(overload.partition, overload)
    for overload in causes.values():
        if _is_caused_by_spread(overload, comparison):
            yield (
                f"Broker {overload.broker} rises to {overload.ratio:.2f} times its fair share of data "
                f"({format_size(overload.share)}), because named topics are spread by count, not by disk usage. "
                f"To leave it unchanged, add --exclude-brokers {overload.broker}."
            )
        else:
            yield _overload_text(overload, advice)
    if balance.skew.uneven_leaders and not causes:
        topics = few_of(balance.skew.uneven_leaders, most=MAX_NAMED)
        yield f"The leaders of {topics} remain unbalanced. {advice or 'Even disks and even traffic come first.'}"


def _is_caused_by_spread(overload: Overload, comparison: Comparison) -> bool:
    """Whether a plan for named topics itself takes a disk notably further above its share."""
    before, after = comparison
    if overload.load != "disk" or not after.layout.policy.spread or before.skew is None:
        return False
    return overload.ratio > max(1, before.skew.disk_ratios.get(overload.broker, 0)) + _NOTABLE


def _is_doubtful(overload: Overload, layout: ReplicaLayout) -> bool:
    """Whether the sampled rates, which the preview shows but a share of traffic leaves out, outweigh an overload."""
    sampled_rate = sum(layout.rates.get(partition, 0) for partition in layout.sampled)
    return overload.load == "traffic" and sampled_rate >= (overload.ratio - 1) * overload.share


def expansion_costs(comparison: Comparison) -> Iterator[str]:
    """Yield what a plan for new brokers copies beyond filling them, or how empty it leaves them."""
    before, after = comparison
    if before.skew is None or after.skew is None:
        return
    new_brokers = [
        broker
        for broker, ratio in before.skew.disk_ratios.items()
        if ratio < NEW_BROKER and ratio < after.skew.disk_ratios.get(broker, 0)
    ]
    if not new_brokers:
        return
    option = f"--to {','.join(map(str, new_brokers))}"
    received = Counter[int]()
    for partition, replicas in before.layout.partitions.items():
        for broker in {*after.layout.partitions[partition]}.difference(replicas):
            received[broker] += before.layout.sizes.get(partition, 0)
    between_old = received.total() - sum(received[broker] for broker in new_brokers)
    lowest, emptiest = min((after.skew.disk_ratios[broker], broker) for broker in new_brokers)
    if between_old > _NOTABLE * received.total():
        yield (
            f"Spreading each topic and the load evenly over the old brokers costs {format_size(between_old)} of these "
            f"copies. To copy only to the new brokers, add {option}."
        )
    elif lowest < 1 - _NOTABLE and not after.skew.overloads:
        yield (
            f"Broker {emptiest} gets {lowest:.0%} of its fair share of data, which is enough to relieve the others. "
            f"To fill the new brokers as far as possible, add {option}."
        )


def _remedy_for_heavy_partition(topic: str) -> str:
    if _STATE_TOPIC.fullmatch(topic):
        return f"{topic} is an internal topic, so do not add partitions. Find the client that causes the load."
    return f"Add partitions to {topic}, or use keys that are distributed more evenly."


def _overload_text(overload: Overload, advice: str | None) -> str:
    topic, partition = overload.partition
    is_disk = overload.load == "disk"
    amount, share = (format_size(value) + ("" if is_disk else "/s") for value in (overload.amount, overload.share))
    load = "data" if is_disk else overload.load
    fact = f"Broker {overload.broker} remains at {overload.ratio:.2f} times its fair share of {load} ({share})."
    if overload.is_caused_by_partition:
        return (
            f"{fact} The cause is {topic}-{partition}, which alone accounts for {amount}. "
            f"{_remedy_for_heavy_partition(topic)}"
        )
    if overload.without_room:
        return f"{fact} No log directory on {brokers_text(overload.without_room)} has enough space within --max-disk."
    if advice:
        return f"{fact} {advice}"
    return fact if overload.load == LEADER_TRAFFIC else f"{fact} {NOT_WORTH_COPIES}"


def _partitions(partitions: Collection[TopicPartition]) -> str:
    return few_of([str(partition) for partition in sorted(partitions)], most=MAX_NAMED)
