"""The dead-letter view, on the records that a share group of Apache Kafka has rejected. They have no keys or values."""

import pytest
from playwright.sync_api import expect

from tests.support.apache_kafka import kafka
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, running_monitor
from tests.support.servers.broker import kcli
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce

GROUP_CONFIGS = "share.auto.offset.reset=earliest,errors.deadletterqueue.topic.name=dlq.orders"


@pytest.fixture
def bootstrap(tmp_path):
    try:
        kafka.libs()
    except kafka.Unavailable as reason:
        pytest.skip(str(reason))
    state_topic = {
        f"share.coordinator.state.topic.{name}": "1" for name in ("replication.factor", "min.isr", "num.partitions")
    }
    with kafka.KafkaBroker(tmp_path, state_topic) as broker:
        yield broker.bootstrap


def test_rejected_records_are_grouped_replayed_and_repaired(browser, bootstrap, tmp_path):
    cluster = ("--bootstrap-server", bootstrap)
    create_topic(bootstrap, "orders", cleanup_policy="compact,delete")
    create_topic(bootstrap, "dlq.orders", errors_deadletterqueue_group_enable="true")
    for key in (b"ann", b"bob"):
        produce(bootstrap, "orders", [b"{broken"], key=key, headers=[("trace", b"7")])
    assert kcli("configs", "--alter", "--group", "workers", "--add-config", GROUP_CONFIGS, *cluster).returncode == 0
    rejection = ("--topic", "orders", "--group", "workers", "--reject", "--max-messages", "2")
    assert kafka.tool("console-share-consumer", *rejection, *cluster).returncode == 0
    until(lambda: len(consume(bootstrap, "dlq.orders")) == 2, 60, "the dead-letter records")

    with running_monitor(tmp_path, "--allow-changes", *cluster) as url, open_tab(browser, url) as page:
        editor = MonitorPage(page)
        editor.go("dead-letters", name="dlq.orders")
        expect(editor.row("Dead letters", "rejected by client").get_by_role("cell")).to_contain_text(
            ["orders", "2", "0"]
        )
        editor.change("Replay all", {"At most": "1"}, preview="Would replay 1 record to orders.")
        editor.go("records", name="dlq.orders")
        editor.main.locator(".records summary").first.click()
        editor.press("Repair and produce to orders")
        expect(editor.dialog.get_by_label("Value", exact=True)).to_have_value("{broken")
        editor.fill({"Value": "{}"})
        editor.change("Preview")
        records = [(record.key, record.value, record.headers[0]) for record in consume(bootstrap, "orders")[2:]]
        assert records == [(b"ann", b"{broken", ("trace", b"7")), (b"bob", b"{}", ("trace", b"7"))]

        assert kcli("delete-records", "--topic", "orders", "--before", "latest", "--yes", *cluster).returncode == 0
        editor.main.locator(".records summary").first.click()
        editor.press("Repair and produce to orders")
        expect(editor.dialog).to_contain_text("Its original was not found in orders")
        editor.fill({"Key as": "text", "Key": "bob"})
        expect(editor.preview("Preview")).to_contain_text("it deletes its key")
