"""Clusters with unequal, nearly full disks, and plans that ignore intermediate disk use, like those of Kafka's tool."""

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, ReassignmentPlan, TargetReplicas
from tests.campaigns.reassignments.cluster import (
    FOLLOWER_RATE,
    FOLLOWERS,
    LEADERS,
    MIN_ISR,
    Disk,
    ModelCluster,
    ModelPartition,
)

MB = 1_000_000
# Brokers, and partitions.
SIZES = {"small": ((3, 6), (6, 60)), "medium": ((8, 30), (200, 2_000)), "large": ((100, 100), (20_000, 20_000))}
MAX_MOVES = 1_000  # of a plan


def build_cluster(rng, size, max_disk, *, has_writes):
    brokers, partitions = (rng.randint(*bounds) for bounds in SIZES[size])
    cluster = ModelCluster()
    for broker in range(brokers):
        cluster.disks[broker] = [Disk(broker, f"/disk{number}") for number in range(rng.choice([1, 1, 2, 3]))]
        cluster.alive.add(broker)
    while partitions > 0:
        count = min(partitions, rng.choice([1, 3, 6, 24]))
        name = f"topic{len(cluster.topics)}"
        cluster.create_topic(name, new_partitions(rng, cluster, name, count, has_writes=has_writes))
        if len(cluster.topics[name][0].replicas) > 1 and rng.random() < 0.5:
            cluster.configs["topic", name][MIN_ISR] = "2"
        partitions -= count
    for disks in cluster.disks.values():
        for disk in disks:
            fill = max_disk * rng.choice([0.4, 0.7, 0.9, 0.97, 1.01])
            disk.capacity = int(max(disk.used, 500 * MB) / fill)
    if rng.random() < 0.5:
        _add_standing_throttles(rng, cluster)
    return cluster


def new_partitions(rng, cluster, topic, count, *, has_writes):
    factor = rng.randint(1, min(3, len(cluster.disks) - 1))
    return [
        ModelPartition(
            TopicPartition(topic, index),
            tuple(rng.sample(sorted(cluster.disks), factor)),
            size=rng.choice([0, 1, 20, 50, 100, 300]) * MB,
            write_rate=rng.choice([0] * 8 + [2_000, 20_000]) if has_writes else 0,
        )
        for index in range(count)
    ]


def _add_standing_throttles(rng, cluster):
    for broker in rng.sample(sorted(cluster.disks), 2):
        cluster.configs["broker", str(broker)][FOLLOWER_RATE] = str(rng.choice([7, 70]) * MB)
    topic = rng.choice(sorted(cluster.topics))
    cluster.configs["topic", topic] |= rng.choice([{FOLLOWERS: "*"}, {LEADERS: "99:1"}])


def build_plan(rng, cluster, partitions, max_disk, drained=None):
    """Build a plan that moves some of these partitions, and that fits the disks if brokers choose them well."""
    room = {disk: max_disk * disk.capacity - disk.used for disks in cluster.disks.values() for disk in disks}
    candidates = [partition for partition in partitions if drained is None or drained in partition.replicas]
    # Up to one plan in ten has a move that may not fit at all.
    chance_of_excess = min(0.002, 0.1 / max(1, len(candidates)))
    targets = []
    for partition in rng.sample(candidates, min(len(candidates), MAX_MOVES)):
        places = _new_places(rng, cluster, partition, drained)
        changes = [(log.disk, log.size) for broker, log in partition.logs.items() if places.get(broker) is not log.disk]
        present = {log.disk for log in partition.logs.values()}
        arrivals = [disk for disk in places.values() if disk not in present]
        if all(room[disk] >= partition.size for disk in arrivals) or rng.random() < chance_of_excess:
            for disk, size in (*changes, *((disk, -partition.size) for disk in arrivals)):
                room[disk] += size
            specifies_dirs = rng.random() < 0.5
            paths = [
                disk.path if disk in arrivals and (specifies_dirs or broker in partition.logs) else ANY
                for broker, disk in places.items()
            ]
            targets.append(TargetReplicas(*partition.topic_partition, tuple(places), tuple(paths)))
    # The order in which the moves were generated is safe; the plan's order need not be.
    rng.shuffle(targets)
    return ReassignmentPlan(tuple(targets), cordons={} if drained is None else {drained: ("*",)})


def _new_places(rng, cluster, partition, drained):
    """Return each replica's disk after a random move: replace, add, remove or reorder replicas, or change a disk."""
    places = {broker: partition.logs[broker].disk for broker in partition.replicas}
    others = sorted(cluster.disks.keys() - places.keys())
    kind = "replace" if drained is not None else rng.choice(["replace"] * 5 + ["add", "remove", "reorder", "relocate"])
    leaving = rng.choice(partition.replicas) if drained is None else drained
    if kind in ("replace", "add"):
        arriving = rng.choice(others)
        places[arriving] = rng.choice(cluster.disks[arriving])
    if kind in ("replace", "remove") and len(places) > 1:
        del places[leaving]
    if kind == "relocate":
        places[leaving] = rng.choice(cluster.disks[leaving])
    return dict(rng.sample([*places.items()], len(places)))
