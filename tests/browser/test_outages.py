"""Every view while the quorum and a group's coordinator are down, and after the recovery."""

import json

import pytest
from playwright.sync_api import expect

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.client.model import NewTopic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, response_text, running_monitor
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

CONFIGS = {"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1"}
NO_COORDINATOR = "A coordinator does not respond"
# The view, its subject, a text during the outage, and a text after it.
VIEWS = (
    ("", "", "the state of the partitions is unknown", "Brokers up3 of 3"),
    ("topics", "", "unknown", "in sync"),
    ("topic", "orders", NO_COORDINATOR, "billing"),
    ("records", "orders", "Search", "1 record; there are no more"),
    ("dead-letters", "orders", "Read", "has dead-letter headers"),
    ("groups", "", NO_COORDINATOR, "billing"),
    ("group", "billing", "Its coordinator does not respond", "Empty"),
    ("brokers", "", "down", "up"),
    ("cluster", "", "Too few controllers answer", "active"),
    ("security", "", "Quotas", "There are no quotas."),
    ("sql", "", "Query", "Query"),
    ("changes", "", "Result unknown", "Result unknown"),
    ("alerts", "", "No rules", "No rules"),
)


@pytest.fixture
def cluster(tmp_path, broker_kind):
    cluster = Cluster(tmp_path, properties=CONFIGS, make=broker_kind)
    try:
        cluster.up()
        yield cluster
    finally:
        for node in cluster.nodes:
            node.kill()


def test_every_view_says_what_is_unknown_and_recovers(browser, cluster, tmp_path) -> None:
    create_topic(cluster.bootstrap, "orders", 1, 3)
    produce(cluster.bootstrap, "orders", [b"1"])
    with connect(target.connection(cluster.bootstrap, None)) as admin:
        admin.create_topics([NewTopic("old", 1)])
        require(admin.alter_group_offsets({"billing": {TopicPartition("orders", 0): CommittedOffset(0)}})["billing"])
        coordinator = admin.describe_groups(["billing"])["billing"].coordinator.id
    victims = [cluster.nodes[coordinator], cluster.nodes[coordinator - 1]]
    options = ("--interval", "1", "--allow-changes", "--bootstrap-server", cluster.nodes[coordinator - 2].bootstrap)
    options += ("--command-property", "default.api.timeout.ms=8000")
    with running_monitor(tmp_path, *options) as url, open_tab(browser, url) as page:
        editor = MonitorPage(page)
        editor.go("topic", name="old")
        editor.preview("Delete topic")
        for node in victims:
            node.kill()
        editor.press("Delete topic")
        expect(editor.dialog.locator(".outcome")).to_have_text("Result unknown", timeout=120_000)
        expect(editor.dialog).not_to_contain_text("/dev/fd")
        editor.press("Close")
        for view, name, text, _ in VIEWS:
            editor.go(view, name=name)
            editor.shows(text)
            expect(page.locator("#trouble")).to_contain_text("No active controller responds")
            expect(editor.main.locator(".badge.good", has_text="in sync")).to_have_count(0)
        totals = json.loads(response_text(url, "overview"))["totals"]
        assert (totals["lag"], totals["partitionsWithoutLeader"]) == (None, None)

        editor.go("broker", name=coordinator)
        editor.shows(f"Broker {coordinator} does not answer.")
        for node in victims:
            node.launch()
        for node in victims:
            node.wait_ready()
        editor.shows("Changing it needs a restart.")
        exact_lag = {"lag": 1, "lagIsAll": True}.items()
        until(lambda: exact_lag <= json.loads(response_text(url, "overview"))["totals"].items(), 60, "the group")
        for view, name, _, text in VIEWS:
            editor.go(view, name=name)
            editor.shows(text)
            expect(editor.main).not_to_contain_text("does not respond")
            expect(page.locator("#trouble")).to_be_hidden()
