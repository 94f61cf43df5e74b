"""Planners copy data only on reliable information: unhealthy brokers, lagging replicas and sampled rates."""

import pytest

from kcli.client.model import Broker, Partition, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.errors import Failure
from kcli.reassignments.layout import build_layout
from kcli.reassignments.model import BrokerProblem, ClusterLayout, Disk
from kcli.reassignments.planner import equal_counts, snapshots
from kcli.reassignments.planner.balancing import balance, copied_bytes
from kcli.reassignments.planner.effects import disk_limit_warnings, estimate_effects
from kcli.reassignments.planner.obstacles import left_out_brokers
from kcli.reassignments.planner.replica_placement import drain
from kcli_protocol.errors import ErrorCode
from tests.support.sample_data.uneven_clusters import carried_out, uneven_cluster

GB = 10**9
OFFLINE = LogDirectory("/failed", ErrorCode.KAFKA_STORAGE_ERROR, ())


def cluster(replica_lists, *, racks="....", lagging=None, change_directories=None):
    """Return a layout with one 100 GB broker per character of `racks` (a dot: no rack), and partitions of 10 GB.

    lagging             for a partition and a broker, the bytes of that replica; None if the broker has not created it
    change_directories  for a broker, a function from its log directory to the directories that it reports
    """
    lagging = lagging or {}
    change_directories = change_directories or {}
    brokers = [Broker(broker, "host", 9092, rack.strip(".") or None) for broker, rack in enumerate(racks)]
    partitions = {}
    for index, replicas in enumerate(replica_lists):
        isr = tuple(broker for broker in replicas if (index, broker) not in lagging)
        partitions[TopicPartition("t", index)] = Partition(index, isr[0], replicas=replicas, isr=isr)
    log_dirs = {}
    for broker in range(len(racks)):
        sizes = {
            index: lagging.get((index, broker), 10 * GB)
            for index, replicas in enumerate(replica_lists)
            if broker in replicas
        }
        stored = tuple(StoredReplica("t", index, size, 0, False) for index, size in sizes.items() if size is not None)
        directory = LogDirectory("/data", 0, stored, 100 * GB, 100 * GB - sum(replica.size for replica in stored))
        log_dirs[broker] = change_directories.get(broker, lambda directory: (directory,))(directory)
    return build_layout(brokers, partitions, log_dirs)


PROBLEMS = {
    BrokerProblem.NOT_ALIVE: {"racks": "..."},
    BrokerProblem.OFFLINE_DIRECTORY: {"change_directories": {3: lambda directory: (directory, OFFLINE)}},
    BrokerProblem.UNLISTED_REPLICAS: {"change_directories": {3: lambda directory: (directory._replace(replicas=()),)}},
    BrokerProblem.UNKNOWN_DISKS: {"change_directories": {3: lambda directory: None}},
    BrokerProblem.NO_RACK: {"racks": "abc."},
    BrokerProblem.REFILLING: {"lagging": {(0, 3): GB}},
}
NEARLY_EMPTY_BROKER_3 = [(0, 3), *[(0, 1)] * 6]
OVERLOADED_BROKER_3 = [(0, 3), *[(3, 0)] * 4, *[(3, 1)] * 4]


def partitions_on(layout, broker):
    """Return, for each partition on the broker, whether the broker is its preferred leader."""
    return {partition: replicas[0] == broker for partition, replicas in layout.partitions.items() if broker in replicas}


@pytest.mark.parametrize("problem", PROBLEMS)
def test_an_unhealthy_broker_is_reported_with_its_problem(problem):
    layout = cluster(NEARLY_EMPTY_BROKER_3, **PROBLEMS[problem])
    assert layout.unhealthy == {3: problem}
    heading, reason = left_out_brokers(layout)
    assert heading == "Not included in the balance (not healthy or not fully known): broker 3."
    assert reason.startswith(f"Broker 3 {problem.value}")


@pytest.mark.parametrize("problem", PROBLEMS)
def test_a_snapshot_keeps_the_problem_and_the_free_space_of_a_broker(problem):
    layout = cluster(NEARLY_EMPTY_BROKER_3, **PROBLEMS[problem])
    document = snapshots.snapshot_document(ClusterLayout("cluster", layout, frozenset()), {})
    parsed = snapshots.parse_snapshot(document, "snapshot.json").layout
    assert (parsed.unhealthy, parsed.disks) == (layout.unhealthy, layout.disks)


def test_missing_rack_or_disk_information_is_not_unhealthy_if_all_brokers_lack_it():
    hidden = dict.fromkeys(range(4), lambda directory: None)
    assert cluster(NEARLY_EMPTY_BROKER_3, change_directories=hidden).unhealthy == {}


@pytest.mark.parametrize("planner", [balance, equal_counts.balance])
@pytest.mark.parametrize("replica_lists", [NEARLY_EMPTY_BROKER_3, OVERLOADED_BROKER_3])
@pytest.mark.parametrize("problem", PROBLEMS)
def test_balance_changes_nothing_on_an_unhealthy_broker(problem, replica_lists, planner):
    healthy = cluster(replica_lists)
    assert partitions_on(healthy.after(planner(healthy)), 3).keys() != partitions_on(healthy, 3).keys()
    layout = cluster(replica_lists, **PROBLEMS[problem])
    assert partitions_on(layout.after(planner(layout)), 3) == partitions_on(layout, 3)


@pytest.mark.parametrize("problem", PROBLEMS)
def test_drain_prefers_a_fuller_healthy_broker_to_an_unhealthy_one(problem):
    layout = cluster([(0, 3), (0, 1), (0, 2), (0, 2), (0, 2)], **PROBLEMS[problem])
    assert drain(layout, [1]) == {("t", 1): (0, 2)}


@pytest.mark.parametrize("copied", [GB, None])
def test_a_lagging_replica_counts_with_its_full_size(copied):
    assert cluster([(0, 1)], lagging={(0, 1): copied}).disks[1] == Disk(100 * GB, free=90 * GB)


def test_replica_in_an_offline_log_dir_reserves_no_space_in_the_brokers_other_log_dirs():
    layout = cluster([(0, 1)], lagging={(0, 1): None}, change_directories={1: lambda directory: (directory, OFFLINE)})
    assert layout.disks[1] == Disk(100 * GB, free=100 * GB)


def test_drain_reserves_disk_space_for_replicas_that_are_still_catching_up():
    refilling = {(index, 1): 0 for index in range(8)}
    layout = cluster([*[(0, 1)] * 8, (0, 2)], racks="...", lagging=refilling)
    assert drain(layout, [2]) == {("t", 8): (0, 1)}

    layout = cluster([*[(0, 1)] * 8, (0, 2), (0, 2)], racks="...", lagging=refilling)
    with pytest.raises(Failure, match="would fill every disk beyond 95%") as failure:
        drain(layout, [2])
    assert failure.value.advice.startswith("Broker 1 has replicas that are still catching up: wait until")


def test_loading_an_old_cluster_snapshot_reserves_disk_space_for_out_of_sync_replicas():
    document = {
        "version": 1,
        "brokers": [{"id": broker, "capacityBytes": 100, "freeBytes": 90} for broker in (0, 1)],
        "partitions": [{"topic": "t", "partition": 0, "replicas": [0, 1], "isr": [0], "bytes": 60}],
    }
    assert snapshots.parse_snapshot(document, "snapshot.json").layout.disks[1] == Disk(100, free=40)


def test_a_disk_that_stays_above_the_limit_is_reported():
    layout = cluster([(0, 1)] * 9 + [(0, 2)]).with_policy(max_disk=0.8)
    assert [*disk_limit_warnings(layout, (), is_limit_given=True)] == [
        "these disks stay above --max-disk (80%): /data on broker 0 (100%), /data on broker 1 (90%)"
    ]


@pytest.mark.parametrize("is_limit_given", [False, True])
def test_unknown_disk_size_causes_a_warning_only_if_max_disk_was_specified(is_limit_given):
    layout = cluster([(0, 1)])._replace(disks={})
    changes = estimate_effects(layout, {TopicPartition("t", 0): (0, 2)}).brokers
    warnings = [*disk_limit_warnings(layout, changes, is_limit_given=is_limit_given)]
    assert warnings == ["--max-disk cannot be checked, because the disk space of broker 2 is unknown"] * is_limit_given


def test_balance_moves_nothing_for_write_rates_that_were_only_briefly_sampled():
    layout = cluster([(index % 4,) for index in range(12)])
    burst = layout._replace(
        rates={partition: 10**7 * (partition.partition % 4 == 0) for partition in layout.partitions}
    )
    assert copied_bytes(burst, balance(burst)) > 0
    assert balance(burst._replace(sampled=frozenset(burst.rates))) == {}


@pytest.mark.parametrize("broker", [0, 4, 8])
def test_a_balanced_cluster_copies_nothing_while_one_broker_catches_up(broker):
    layout = uneven_cluster(1, empty_brokers=3)
    balanced = carried_out(layout, balance(layout))._replace(unhealthy={broker: BrokerProblem.REFILLING})
    assert copied_bytes(balanced, balance(balanced)) == 0
