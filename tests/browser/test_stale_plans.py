"""Somebody else moves partitions between the preview of a reassignment and its confirmation."""

import signal

import pytest
from playwright.sync_api import expect

from kcli.client.model import TopicPartition
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, running_monitor
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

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


def test_the_preview_of_a_drain_names_the_partitions_that_cannot_move(editor, cluster, admin):
    create_topic(cluster.bootstrap, "safe", 1, 2)
    assignment = {TopicPartition("safe", 0): (2, 1), PARTITIONS[0]: (2,)}
    admin.alter_partition_reassignments(assignment)
    until(lambda: (2,) in replicas(admin) and not admin.list_partition_reassignments(), 60, "the moves")
    cluster.nodes[2].kill()
    until(lambda: admin.describe_topics(["orders"])[0].partitions[0].leader is None, 60, "the lost leader")
    editor.go("cluster")
    expect(editor.preview("Drain brokers", {"Brokers": "2"})).to_contain_text("orders-0 cannot move")


def start_slow_drain(editor, cluster, admin):
    produce(cluster.bootstrap, "orders", [b"%d" % n + bytes(100_000) for n in range(100)])
    editor.go("cluster")
    editor.preview("Drain brokers", {"Brokers": "0", "Replication throttle": "20kB"})
    editor.page.reload()  # the abandoned preview holds no lock
    editor.preview("Drain brokers", {"Brokers": "0", "Replication throttle": "20kB"})
    editor.press("Drain brokers")
    until(admin.list_partition_reassignments, 60, "the moves")


def test_sigterm_stops_a_drain_and_records_its_result(browser, cluster, admin, tmp_path):
    options = ("--allow-changes", "--bootstrap-server", cluster.bootstrap)
    with running_monitor(tmp_path, *options, stop_signal=signal.SIGTERM) as url, open_tab(browser, url) as page:
        start_slow_drain(MonitorPage(page), cluster, admin)
    with running_monitor(tmp_path, *options) as url, open_tab(browser, url) as page:
        editor = MonitorPage(page)
        editor.go("changes")
        expect(editor.main.get_by_role("row").nth(1)).to_contain_text("Stopped")
        editor.undo_last("Go back to before")
    assert replicas(admin) == {(0,)}


def test_stop_without_a_quorum_says_what_remains(editor, cluster, admin):
    start_slow_drain(editor, cluster, admin)
    for node in cluster.nodes[1:]:
        node.kill()
    until(lambda: "No active controller" in editor.page.locator("#trouble").inner_text(), 60, "the lost quorum")
    editor.press("Stop")
    expect(editor.dialog).to_contain_text("continue, and their throttles remain")
