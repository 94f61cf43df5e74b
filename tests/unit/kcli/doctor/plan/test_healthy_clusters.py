"""A healthy cluster under load, in which no check finds a problem.

Three brokers on three hosts: a topic has just been created, groups lag a little, one of them is rebalancing,
transactions are open, disks fill as logs grow, and clocks are not quite the same.
"""

import pytest

from kcli.client.model import Broker, Cluster, ConfigEntry, Partition, Topic, TopicDescription, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.client.model.nodes import Quorum, QuorumReplica
from kcli.client.model.transactions import BlockingTransaction
from kcli.doctor import plan as doctor
from kcli.doctor.model import (
    BrokerProcess,
    ClockReading,
    EarlierSnapshots,
    GroupProgress,
    LocalMachine,
    ResourceUse,
    Snapshot,
    UnreadPartition,
)
from kcli.doctor.plan.capacity import HOUR_MS, measure_disk_space

NOW, GB = 1_700_000_000_000, 10**9
BROKERS = (1, 2, 3)
SPOKEN = {0: (0, 13), 1: (4, 18), 3: (0, 13)}
CONFIGS = {
    "offsets.topic.replication.factor": "3",
    "auto.leader.rebalance.enable": "true",
    "min.insync.replicas": "2",
    "message.max.bytes": "1048588",
    "replica.fetch.max.bytes": "1048576",
    "offsets.retention.minutes": "10080",
}
EFFECTIVE = {
    "cleanup.policy": "delete",
    "retention.ms": "604800000",
    "retention.bytes": "-1",
    "segment.bytes": "1073741824",
    "flush.messages": "9223372036854775807",
    "unclean.leader.election.enable": "false",
}


def topic(name: str, partitions: int) -> TopicDescription:
    assignments = [tuple(BROKERS[(index + at) % 3] for at in range(3)) for index in range(partitions)]
    described = tuple(Partition(index, replicas[0], replicas, replicas) for index, replicas in enumerate(assignments))
    return TopicDescription(Topic(name, "", described, name.startswith("__")), (), 2, {})


def group(group: str, state: str, committed: int) -> GroupProgress:
    """Return a group with a lag of 500 records, all written within the last second."""
    return GroupProgress(
        group,
        state,
        2,
        {TopicPartition("orders", 0): committed},
        (UnreadPartition("orders", 0, committed, 0, committed + 500),),
    )


def snapshot(seen_ms: int, earlier: EarlierSnapshots = EarlierSnapshots()) -> Snapshot:  # noqa: B008  it never changes
    """Return the cluster `seen_ms` after its start; each second adds 1000 records, and 1 MB on each broker."""
    records, size = seen_ms, 1000 * seen_ms
    now_ms = NOW + seen_ms
    controllers = tuple(QuorumReplica(node, "", records - node, now_ms - 300, now_ms - 400) for node in BROKERS)
    directory = LogDirectory("/data", 0, (StoredReplica("orders", 0, size, 0, False),), 1000 * GB, 700 * GB - size)
    return Snapshot(
        now_ms,
        seen_ms,
        addresses={"kafka1:9092": None},
        clusters={"kafka1:9092": "c"},
        cluster=Cluster("c", 1, tuple(Broker(node, f"kafka{node}", 9092, f"rack{node}") for node in BROKERS)),
        versions=dict.fromkeys(BROKERS, SPOKEN),
        certificates=dict.fromkeys(BROKERS, now_ms + 90 * 24 * HOUR_MS),
        quorum=Quorum(1, 7, records - 5, controllers, (), ()),
        controller_clock=ClockReading(1, now_ms + 1_500, now_ms, now_ms + 20),
        broker_clocks=tuple(ClockReading(node, now_ms + 900, now_ms - 3_000, now_ms) for node in BROKERS),
        topics=(topic("orders", 12), topic("just-made", 3), topic("__consumer_offsets", 50)),
        topic_configs={"orders": EFFECTIVE, "just-made": EFFECTIVE},
        broker_configs={
            node: {name: ConfigEntry(name, value, "") for name, value in CONFIGS.items()} for node in BROKERS
        },
        directories=dict.fromkeys(BROKERS, (directory,)),
        groups=(
            group("app", "Stable", records),
            group("deployed-again", "PreparingRebalance", records),
            group("idle", "Empty", records),
        ),
        blocking_transactions=(BlockingTransaction("app-1", 900, 40, 59_100, 300, (TopicPartition("orders", 0),)),),
        quotas={(("user", None),): {"producer_byte_rate": 50e6, "consumer_byte_rate": 100e6}},
        machine=LocalMachine(
            (BrokerProcess(1, 77, ResourceUse(900, 100_000), ResourceUse(300, 262_144)),), 16 * GB, 4 * GB
        ),
        earlier=earlier,
    )


@pytest.mark.parametrize("check", doctor.CHECKS)
def test_a_healthy_cluster_under_load_gives_no_finding(check: str) -> None:
    before = snapshot(HOUR_MS)
    now = snapshot(2 * HOUR_MS, EarlierSnapshots(before, before, measure_disk_space(before)))
    assert doctor.run_checks(now, [check]) == ()
