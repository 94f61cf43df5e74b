"""Checks of how leaders and replicas are spread over brokers and racks."""

from collections import Counter
from collections.abc import Iterator

from kcli.brokers.plan.cordons import broker_cordon
from kcli.client.model import TopicPartition
from kcli.client.model.moves import CORDONED_LOG_DIRS
from kcli.doctor.model import CRITICAL, NOTE, WARNING, Fact, Finding, Snapshot
from kcli.doctor.plan.layout import replica_layout
from kcli.doctor.plan.naming import partition_names
from kcli.reassignments.planner.balancing.skew import in_uneven_racks
from kcli.reassignments.planner.rule_violations import misplaced_partitions
from kcli.reassignments.rules.directories import cordoned_brokers

# The fraction of a broker's leaderships above which the controller rebalances (leader.imbalance.per.broker.percentage).
MAX_IMBALANCE = 0.10
AUTO_REBALANCE = "auto.leader.rebalance.enable"


def leaders(snapshot: Snapshot) -> Iterator[Finding]:
    """Report partitions that are not led by their preferred replica, although that replica is alive and in sync."""
    partitions = [(tp, partition) for tp, partition in snapshot.partitions if partition.replicas]
    preferred_leaders = {
        tp: partition.replicas[0]
        for tp, partition in partitions
        if partition.leader not in (None, partition.replicas[0])
        and partition.replicas[0] in snapshot.alive
        and partition.replicas[0] in partition.isr
    }
    if not preferred_leaders or snapshot.has_no_controller:  # without a controller there are no elections
        return
    preferred = Counter(partition.replicas[0] for _, partition in partitions)
    lost = Counter(preferred_leaders.values())
    is_imbalanced = any(lost[broker] > MAX_IMBALANCE * preferred[broker] for broker in lost)
    facts: dict[str, Fact] = {
        "count": len(preferred_leaders),
        "total": len(partitions),
        "brokers": sorted(lost),
        "partitions": partition_names(preferred_leaders),
    }
    message = "Not led by the preferred leader: {count} of {total partition}. Preferred: {brokers broker}."
    # This is normal for a while after a broker has restarted.
    is_automatic = is_imbalanced and any(
        AUTO_REBALANCE in configs and configs[AUTO_REBALANCE].value == "true"
        for configs in snapshot.broker_configs.values()
    )
    advice = "The controller will restore them within minutes. To do it now:" if is_automatic else None
    command = ("leader-election", "--election-type", "preferred", "--all-topic-partitions")
    severity = WARNING if is_imbalanced and not is_automatic else NOTE
    yield Finding(
        check="leaders",
        severity=severity,
        message=message,
        facts=facts,
        advice=advice,
        commands=(command,),
        fixable=True,
    )


def cordons(snapshot: Snapshot) -> Iterator[Finding]:
    """Report cordoned log directories, since cordons are meant to be temporary and are easily forgotten."""
    yield from _stale_cordons(snapshot)
    closed_brokers = cordoned_brokers(snapshot.directories)
    for broker, directories in sorted(snapshot.directories.items()):
        if cordoned := [directory for directory in directories if directory.is_cordoned]:
            facts: dict[str, Fact] = {
                "broker": broker,
                "directories": [directory.path for directory in cordoned],
                "count": sum(len(directory.replicas) for directory in cordoned),
            }
            message = "Cordoned on broker {broker}: {directories}, with {count replica}."
            advice = "Remove the cordon after maintenance, and before you take a directory out of log.dirs:"
            if broker in closed_brokers:
                advice = "To remove the cordon after maintenance:"
                message = "Broker {broker} is cordoned and receives no new replicas; it has {count}."
            entity = ("--entity-type", "brokers", "--entity-name", str(broker))
            command = ("configs", "--alter", *entity, "--delete-config", CORDONED_LOG_DIRS)
            yield Finding(
                check="cordons",
                severity=NOTE,
                message=message,
                facts=facts,
                advice=advice,
                commands=(command,),
            )


def _stale_cordons(snapshot: Snapshot) -> Iterator[Finding]:
    """--fix leaves these alone: the configs that then take effect again may include a shorter retention."""
    for broker, configs in sorted(snapshot.broker_configs.items()):
        if paths := broker_cordon(configs.values()).stale:
            yield Finding(
                check="cordons",
                severity=CRITICAL,
                message=(
                    "Broker {broker} ignores its own dynamic configs and rejects new ones, because its cordon names "
                    "what is not in log.dirs: {directories}."
                ),
                facts={"broker": broker, "directories": [*paths]},
                advice="To remove the cordon:",
                commands=(("reassign", "drain", *(f"{broker}:{path}" for path in paths), "--end", "--execute"),),
            )


def placement(snapshot: Snapshot) -> Iterator[Finding]:
    """--fix leaves these alone, since the correction copies data, and another machine may have other rules."""
    if not snapshot.policy.rules:
        return
    layout = replica_layout(snapshot)._replace(moving=_moving_partitions(snapshot))
    if misplaced := misplaced_partitions(layout):
        yield Finding(
            check="placement",
            severity=WARNING,
            message="In violation of the placement rules in {file}: {partitions}.",
            facts={"file": str(snapshot.policy.rules_file), "partitions": partition_names(misplaced)},
            advice="To preview the correction:",
            commands=(("reassign", "place"),),
        )


def _moving_partitions(snapshot: Snapshot) -> frozenset[TopicPartition]:
    return frozenset(
        TopicPartition(topic.topic.name, partition) for topic in snapshot.topics or () for partition in topic.moves
    )


def racks(snapshot: Snapshot) -> Iterator[Finding]:
    rack_of = {broker.id: broker.rack for broker in snapshot.brokers if not broker.fenced}
    without_rack = sorted(broker for broker, rack in rack_of.items() if rack is None)
    if len(without_rack) == len(rack_of):
        return
    if without_rack:
        message = (
            "No rack is set on {brokers broker}, but other brokers have one, so replica placement is not rack-aware."
        )
        advice = "Set broker.rack in server.properties, and restart."
        yield Finding("racks", WARNING, message, {"brokers": without_rack}, advice)
    if len({*rack_of.values()}) < 2:
        return
    moving = _moving_partitions(snapshot)
    rack_counts = {
        tp: len({rack_of.get(broker) or broker for broker in partition.replicas})
        for tp, partition in snapshot.partitions
        if tp not in moving
    }
    layout = replica_layout(snapshot)
    if all(count == len(layout.partitions[tp]) for tp, count in rack_counts.items()):
        return
    uneven = rack_counts.keys() & in_uneven_racks(layout)
    in_one_rack = {tp for tp in uneven if rack_counts[tp] == 1}
    messages = {
        "All replicas are in a single rack: {partitions}.": in_one_rack,
        "Replicas are spread unevenly across racks: {partitions}.": uneven - in_one_rack,
    }
    for message, partitions in messages.items():
        if partitions:
            facts: dict[str, Fact] = {"partitions": partition_names(partitions)}
            advice = "To preview a rack-aware reassignment:"
            yield Finding(
                check="racks",
                severity=WARNING,
                message=message,
                facts=facts,
                advice=advice,
                commands=(("reassign", "balance"),),
            )
