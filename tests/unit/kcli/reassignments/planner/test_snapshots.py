"""Cluster snapshots for the planner: round trips, error messages, and adding brokers."""

import json
from pathlib import Path

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.commands.reassign_partitions.plan_input import read_snapshot
from kcli.errors import ConfigurationError
from kcli.files import documents
from kcli.reassignments.model import BrokerProblem, ClusterLayout, Disk, Policy, ReplicaLayout
from kcli.reassignments.planner import snapshots

ORDERS, LOST = TopicPartition("orders", 0), TopicPartition("lost", 0)
STORED = (StoredReplica(*ORDERS, 500, 0, False),)
CLUSTER = ClusterLayout(
    "cluster-1",
    ReplicaLayout(
        {1: Broker(1, "", 0, "a"), 2: Broker(2, "", 0), 3: Broker(3, "", 0, "b")},
        {LOST: (9,), ORDERS: (2, 1)},
        sizes={ORDERS: 500},
        isr={LOST: (), ORDERS: (2,)},
        rates={ORDERS: 20},
        disks={1: Disk(2000, 900)},
        cordoned=frozenset({2}),
        sampled=frozenset({ORDERS}),
        unhealthy={
            1: BrokerProblem.OFFLINE_DIRECTORY,
            2: BrokerProblem.UNLISTED_REPLICAS,
            3: BrokerProblem.UNKNOWN_DISKS,
            9: BrokerProblem.NOT_ALIVE,
        },
        policy=Policy(demoted=frozenset({3})),
        log_dirs={
            1: (
                LogDirectory("/a", 0, (), 1000, 800),
                LogDirectory("/b", 0, STORED, 1000, 100),
                LogDirectory("/c", 56, ()),
            ),
            2: (LogDirectory("/a", 0, STORED, is_cordoned=True),),
            3: None,
        },
    ),
    frozenset({LOST}),
)
ROW = {"topic": "t", "partition": 0, "replicas": [1], "bytes": 300, "writeBytesPerSecond": 1.6}


@pytest.fixture(autouse=True)
def in_an_empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read(text):
    Path("s.json").write_text(text)
    return read_snapshot("s.json")[0]


def snapshot(*partitions, brokers=({"id": 1, "capacityBytes": 1000},), version=1):
    return json.dumps({"version": version, "brokers": brokers, "partitions": partitions})


def test_a_snapshot_is_read_as_it_was_written():
    document = snapshots.snapshot_document(CLUSTER, {"orders": 2})
    documents.check(document, "snapshot", "s.json")
    assert read(snapshots.snapshot_text(document)) == CLUSTER


def test_disk_without_free_bytes_is_assumed_to_hold_only_its_replicas():
    layout = read(snapshot(ROW)).layout
    assert (layout.disks, layout.rates) == ({1: Disk(1000, 700)}, {("t", 0): 2})


def test_replicas_with_an_unknown_log_dir_are_spread_over_all_log_dirs():
    broker = {"id": 1, "directories": [{"path": "/a", "capacityBytes": 1000}, {"path": "/b", "capacityBytes": 2000}]}
    layout = read(snapshot(ROW | {"directories": ["/a"]}, ROW | {"partition": 1}, brokers=[broker])).layout
    assert [directory.usable_bytes for directory in layout.log_dirs[1]] == [600, 1800]
    assert layout.disks == {1: Disk(3000, 2400)}


def test_log_dir_that_is_a_url_does_not_count_as_a_disk():
    broker = {"id": 1, "directories": [{"path": "/a", "capacityBytes": 1000}, {"path": "remote://bucket"}]}
    layout = read(snapshot(ROW, brokers=[broker])).layout
    assert ([directory.path for directory in layout.log_dirs[1]], layout.disks) == (["/a"], {1: Disk(1000, 700)})


@pytest.mark.parametrize(
    ("text", "complaint"),
    [
        (snapshot(ROW, version=2), "version: 1 was expected"),
        (snapshot(ROW, ROW), "partitions[1]: t-0 is already listed at partitions[0]"),
        (
            snapshot(ROW | {"replicas": [7]}),
            "partitions[0].replicas: t-0 is on broker 7, which is not among the brokers",
        ),
        (snapshot(ROW | {"replicas": [1, 1]}), "partitions[0].replicas: [1, 1] has non-unique elements"),
        (snapshot(ROW | {"replicas": []}), "partitions[0].replicas: [] should be non-empty"),
        (snapshot(ROW | {"bytes": -1}), "partitions[0].bytes: -1 is less than the minimum of 0"),
        (snapshot(ROW | {"bytes": "1GB"}), "partitions[0].bytes: '1GB' is not of type 'integer', 'null'"),
        (snapshot(ROW | {"isr": [2]}), "partitions[0].isr: broker 2 has no replica of t-0"),
        (snapshot(ROW | {"directories": []}), "partitions[0].directories: t-0 needs one for each replica"),
        (snapshot(ROW | {"replicas": [ROW]}), f"partitions[0].replicas[0]: {ROW} is not of type 'integer'"),
        (
            snapshot(ROW | {"directories": ["/b"]}, brokers=[{"id": 1, "directories": [{"path": "/a"}]}]),
            "partitions[0].directories: broker 1 has no directory /b",
        ),
        (
            snapshot(brokers=[{"id": 1, "directories": [{"path": "/a"}, {"path": "/a"}]}]),
            "brokers[0].directories: /a is listed twice",
        ),
        (snapshot(brokers=[ROW]), "brokers[0]: 'id' is a required property"),
        (snapshot(brokers=[{"id": 1}, {"id": 1}]), "brokers[1].id: broker 1 is already listed at brokers[0]"),
        (snapshot(brokers=[{"id": 1, "alive": False}]), "brokers: none of them is alive"),
    ],
)
def test_invalid_snapshot_is_reported_with_the_location_of_the_error(text, complaint):
    with pytest.raises(ConfigurationError) as rejection:
        read(text)
    assert rejection.value.message == f"s.json is invalid\n{complaint}"


def test_added_brokers_fill_the_smallest_racks_and_have_the_median_capacity():
    brokers = {broker: Broker(broker, "", 0, rack) for broker, rack in enumerate("aab")}
    disks = {0: Disk(100, 1), 1: Disk(200, 1), 2: Disk(900, 1)}
    grown = snapshots.with_added_brokers(ReplicaLayout(brokers, {LOST: (5,)}, disks=disks), 3)
    assert [(broker, grown.brokers[broker].rack, grown.disks[broker]) for broker in sorted(grown.brokers)[3:]] == [
        (6, "b", Disk(200, 200)),
        (7, "a", Disk(200, 200)),
        (8, "b", Disk(200, 200)),
    ]


def test_broker_capacity_above_the_total_of_its_log_dirs_causes_a_warning() -> None:
    broker = {"id": 2, "capacityBytes": 100, "freeBytes": 40, "directories": [{"path": "/a", "capacityBytes": 100}]}
    assert [*snapshots.capacity_warnings({"brokers": [broker]})] == []
    (warning,) = snapshots.capacity_warnings({"brokers": [broker | {"capacityBytes": 400}]})
    assert warning.startswith("Warning: capacityBytes of broker 2 exceeds the total of its directories.")


def layout_of(broker, **row):
    """Return the layout of a snapshot that has these fields for broker 1, and a replica of 300 bytes on it."""
    document = {"brokers": [{"id": 1, **broker}], "partitions": [ROW | row]}
    return snapshots.parse_snapshot(document, "s.json").layout


@pytest.mark.parametrize("broker", [{"cordoned": True}, {"directories": [{"path": "/a", "cordoned": True}]}])
def test_a_cordon_may_be_written_for_the_broker_or_for_its_directories(broker):
    assert layout_of(broker).cordoned == {1}


@pytest.mark.parametrize(("reported", "isr", "free"), [(None, [1], 700), (0, [1], 0), (900, [1], 900), (900, [], 700)])
def test_a_replica_that_is_catching_up_needs_its_whole_size(reported, isr, free):
    space = {"capacityBytes": 1000, "freeBytes": reported}
    layout = layout_of({**space, "directories": [{"path": "/a", **space}]}, isr=isr)
    assert (layout.disks[1], layout.log_dirs[1][0].usable_bytes) == (Disk(1000, free), free)


def test_a_drained_broker_with_a_full_disk_is_written_as_such():
    layout = layout_of({"drained": True, "directories": [{"path": "/a", "capacityBytes": 200}]})
    (broker,) = snapshots.snapshot_document(CLUSTER._replace(layout=layout), {})["brokers"]
    assert (broker["drained"], broker["directories"][0]["freeBytes"]) == (True, 0)


def test_added_brokers_fill_the_smaller_rack_until_it_has_caught_up():
    layout = ReplicaLayout({number: Broker(number, "", 0, rack) for number, rack in enumerate("aaab")}, {})
    assert "".join(broker.rack for broker in snapshots.with_added_brokers(layout, 3).brokers.values()) == "aaabbba"
