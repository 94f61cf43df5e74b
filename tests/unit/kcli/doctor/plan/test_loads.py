"""The checks that weigh partitions by their sizes and write rates: skew and capacity."""

from collections.abc import Mapping, Sequence

import pytest

from kcli.client.model import Broker, Cluster, Partition, Topic, TopicDescription, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.doctor import plan
from kcli.doctor.model import NO_RESPONSE, ConnectionProblem, Snapshot
from kcli.doctor.render import format_message
from kcli.monitor.balance_rows import balance_rows

MB, GB, TB = 10**6, 10**9, 10**12
WEEK = {"cleanup.policy": "delete", "retention.ms": "604800000", "retention.bytes": "-1"}


def cluster(
    partitions: Sequence[tuple[tuple[int, ...], int, int]], racks: str = "---", configs: Mapping[str, str] = WEEK
) -> Snapshot:
    """Return a snapshot with one topic, given each partition's replicas, size and write rate.

    Each broker has a 1 TB disk.
    """
    brokers = [Broker(number, "host", 9092, rack.strip("-") or None) for number, rack in enumerate(racks, 1)]
    described = tuple(
        Partition(index, replicas[0], replicas, replicas) for index, (replicas, _, _) in enumerate(partitions)
    )

    def directory(broker: int) -> LogDirectory:
        stored = [
            StoredReplica("orders", partition.id, partitions[partition.id][1], 0, False)
            for partition in described
            if broker in partition.isr
        ]
        return LogDirectory("/data", 0, tuple(stored), TB, TB - sum(replica.size for replica in stored))

    return Snapshot(
        0,
        cluster=Cluster("c", 1, tuple(brokers)),
        topics=(TopicDescription(Topic("orders", "", described), (), 1, {}),),
        topic_configs={"orders": configs},
        directories={broker.id: (directory(broker.id),) for broker in brokers},
        rates={TopicPartition("orders", index): rate for index, (_, _, rate) in enumerate(partitions)},
    )


def messages(snapshot: Snapshot, check: str, *, is_named: bool = False) -> list[str]:
    findings = plan.run_checks(snapshot, [check], [check] if is_named else [])
    return [format_message(finding.message, finding.facts) for finding in findings]


def heavy_on_broker_1(size: int, rate: int) -> Snapshot:
    return cluster([((1,), size, rate), ((2,), 0, 0), ((3,), 0, 0)] * 3)


def test_skew_check_reports_uneven_disk_use_or_traffic_despite_equal_replica_counts() -> None:
    assert messages(heavy_on_broker_1(GB, 0), "skew") == ["Broker 1 stores 3.0 GB; its fair share is 1.0 GB."]
    assert messages(heavy_on_broker_1(0, MB), "skew") == ["Broker 1 receives 3.0 MB/s; its fair share is 1.0 MB/s."]


def test_skew_check_reports_a_broker_that_leads_all_busy_partitions() -> None:
    snapshot = cluster([((1, 2, 3), 0, MB), ((2, 3, 1), 0, 0), ((3, 1, 2), 0, 0)] * 3)
    assert messages(snapshot, "skew") == [
        "Broker 1 leads partitions that receive 3.0 MB/s; its fair share is 1.0 MB/s."
    ]


def test_skew_is_not_reported_if_it_is_small_or_no_plan_helps() -> None:
    assert messages(heavy_on_broker_1(MB, 1000), "skew") == []
    assert messages(cluster([((1,), GB, MB), ((2,), 0, 0), ((3,), 0, 0)]), "skew") == []
    assert messages(cluster([((1,), GB, 0), ((1,), GB, 0), ((2,), GB, 0), ((3,), GB, 0)]), "skew") == []


@pytest.mark.parametrize(
    ("configs", "expected"),
    [
        ({}, ["At full retention, broker 2 needs 1.2 TB but has 1.0 TB."]),
        ({"retention.bytes": str(500 * GB)}, []),
        (
            {"retention.ms": "-1", "retention.bytes": str(2 * TB)},
            ["At full retention, broker 2 needs 2.0 TB but has 1.0 TB."],
        ),
        ({"cleanup.policy": "compact"}, []),
        ({"remote.storage.enable": "true", "local.retention.ms": "86400000"}, []),
        ({"retention.ms": "-1"}, []),
    ],
)
def test_capacity_check_projects_partition_size_at_full_retention(configs: dict[str, str], expected: list[str]) -> None:
    assert messages(cluster([((2,), 100 * GB, 2 * MB)], configs=WEEK | configs), "capacity") == expected


def test_capacity_uses_a_short_traffic_sample_only_if_explicitly_requested() -> None:
    snapshot = cluster([((2,), 60 * MB, 2 * MB)])
    assert messages(snapshot, "capacity") == []
    assert messages(snapshot, "capacity", is_named=True) == [
        "At full retention, broker 2 needs 1.2 TB but has 1.0 TB. This estimate is based on less than an hour of "
        "traffic."
    ]


def test_capacity_check_covers_reassignment_after_a_broker_or_rack_failure() -> None:
    pairs = [((1, 2), 400 * GB, 0), ((2, 3), 400 * GB, 0), ((3, 1), 400 * GB, 0)]
    assert messages(cluster(pairs), "capacity") == [
        "If broker 1 fails and its replicas are reassigned, broker 2 needs 1.2 TB at full retention but has 1.0 TB."
    ]
    singles = [((broker,), 600 * GB, 0) for broker in (1, 2, 3, 4)]
    assert messages(cluster(singles, racks="aabb"), "capacity") == [
        "If rack 'a' fails and its replicas are reassigned, broker 3 needs 1.2 TB at full retention but has 1.0 TB."
    ]


def test_no_failover_capacity_finding_if_brokers_hold_every_partition() -> None:
    assert messages(cluster([((1, 2, 3), 900 * GB, 0)]), "capacity") == []


def test_broker_balance_table_has_relative_load_bars_and_null_for_unknown_loads() -> None:
    snapshot = cluster([((1, 2), 2 * GB, MB), ((1,), 2 * GB, 3 * MB)], racks="--")
    assert balance_rows(snapshot)[1] == {
        "id": 2,
        "cordoned": False,
        "diskBytes": 2 * GB,
        "bytesInPerSecond": MB,
        "leaders": 0,
        "bars": {"diskBytes": 0.5, "bytesInPerSecond": 0.25, "leaders": 0.0},
    }
    row = balance_rows(snapshot._replace(directories={}, rates={}))[0]
    assert (row["diskBytes"], row["bytesInPerSecond"], row["leaders"]) == (None, None, 2)


def test_broker_balance_table_does_not_show_unknown_traffic_as_zero() -> None:
    snapshot = cluster([((1, 2), GB, 0), ((2, 3), GB, MB)], racks="----")
    dead = snapshot._replace(
        contact_problems={2: ConnectionProblem(NO_RESPONSE, "Connection refused")},
        rates={TopicPartition("orders", 0): 0},
    )
    assert [row["bytesInPerSecond"] for row in balance_rows(snapshot)] == [0, MB, MB, 0]
    assert [row["bytesInPerSecond"] for row in balance_rows(dead)] == [0, None, None, 0]
    dead_follower = dead._replace(contact_problems={3: dead.contact_problems[2]}, rates=snapshot.rates)
    assert [row["bytesInPerSecond"] for row in balance_rows(dead_follower)] == [0, MB, None, 0]
