"""Somebody else moves partitions between the preview of a reassignment and its confirmation."""

import pytest

from kcli.client.model import TopicPartition
from tests.support.running.monitor_page import running_monitor
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until

PARTITIONS = [TopicPartition("orders", index) for index in range(6)]


@pytest.fixture
def cluster(tmp_path, broker_kind):
    """A cluster of its own, whose only topic is all on broker 0."""
    cluster = Cluster(tmp_path, make=broker_kind)
    try:
        cluster.up()
        creation = ("topics", "--create", "--topic", "orders", "--replica-assignment", "0,0,0,0,0,0")
        assert kcli(*creation, "--bootstrap-server", cluster.bootstrap).returncode == 0
        yield cluster
    finally:
        for node in cluster.nodes:
            node.kill()


@pytest.fixture
def monitor(cluster, tmp_path):
    with running_monitor(tmp_path, "--allow-changes", "--bootstrap-server", cluster.bootstrap) as url:
        yield url


def replicas(admin):
    return {partition.replicas for partition in admin.describe_topics(["orders"])[0].partitions}


@pytest.mark.parametrize(
    ("view", "button", "values"),
    [
        ("cluster", "Drain brokers", {"Brokers": "0"}),
        ("cluster", "Balance", {"Replication throttle": "none"}),
        ("topic", "Change replicas", {"Replication factor": "2"}),
    ],
)
def test_a_plan_does_not_overwrite_a_later_assignment(editor, admin, view, button, values):
    editor.go(view, name="orders")
    editor.preview(button, values)
    admin.alter_partition_reassignments(dict.fromkeys(PARTITIONS, (2, 1, 0)))
    until(lambda: replicas(admin) == {(2, 1, 0)} and not admin.list_partition_reassignments(), 60, "the moves")
    editor.confirm_in_vain("has changed")
    assert replicas(admin) == {(2, 1, 0)}


def test_stop_keeps_a_move_that_its_preview_has_not_shown(editor, cluster, admin):
    shown, later = PARTITIONS[:2]
    cluster.nodes[2].kill()  # so that no move to it ends
    admin.alter_partition_reassignments({shown: (0, 2)})
    editor.go("cluster")
    editor.preview("Stop reassignments")
    admin.alter_partition_reassignments({later: (0, 2)})
    editor.confirm()
    assert [move.topic_partition for move in admin.list_partition_reassignments()] == [later]
