"""The page of kcli monitor in a browser, for a cluster with problems and with names that contain HTML.

With `--kafka`, the cluster runs Apache Kafka. tests/browser covers every task of the page.
"""

import json
import socket
import subprocess
import sys
import termios
import threading
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

import confluent_kafka
import pytest
from playwright.sync_api import Browser, expect

from kcli.client.admin import Admin, connect
from kcli.client.connection import Connection, properties
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.monitor.poller import Poller
from kcli.monitor.rates import compute_state
from kcli.monitor.state import Poll
from tests.support import ROOT
from tests.support.running.browser import launch, open_tab
from tests.support.running.monitor_page import SHOWN, TRAP, MonitorPage, response_text, running_monitor
from tests.support.running.terminal import Terminal
from tests.support.servers.broker import Broker
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import create_topic, produce

WAIT_S = 30
pytestmark = [pytest.mark.long, pytest.mark.timeout(300)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, broker_kind: type[Node]) -> Iterator[Cluster]:
    """A cluster with one of three brokers down, a group that reads, and a group that does not."""
    lasting = {"offsets.topic.replication.factor": "3", "offsets.topic.num.partitions": "5"}
    with Cluster(tmp_path_factory.mktemp("monitored"), properties=lasting, make=broker_kind) as cluster:
        create_topic(cluster.bootstrap, "orders", 2, 3)
        for partition in (0, 1):
            record = {"key": TRAP, "headers": [(TRAP, TRAP.encode())]}
            assert produce(cluster.bootstrap, "orders", [TRAP.encode()], partition=partition, **record).errors == {}
        configs = {
            "bootstrap.servers": cluster.bootstrap,
            "group.id": TRAP,
            "client.id": TRAP,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
        }
        with closing(confluent_kafka.Consumer(configs)) as consumer:
            consumer.subscribe(["orders"])
            until(lambda: consumer.poll(0.1) is not None, WAIT_S, "a record")
            consumer.commit(offsets=[confluent_kafka.TopicPartition("orders", 0, 0)], asynchronous=False)
            cluster.nodes[2].kill()
            yield cluster
        for node in cluster.nodes:  # the last of Apache Kafka's to stop would wait for a controller
            node.kill()


@pytest.fixture(scope="module")
def monitor(cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """The address of the page, with its key."""
    options = ("--interval", "2", "--allow-changes", "--bootstrap-server", cluster.bootstrap)
    with running_monitor(tmp_path_factory.mktemp("state"), *options) as url:
        until(lambda: "Broker 2 is down" in response_text(url, "overview"), 2 * WAIT_S, "the finding")
        yield url


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with launch() as browser:
        yield browser


@pytest.fixture(scope="module")
def editor(browser: Browser, monitor: str) -> Iterator[MonitorPage]:
    with open_tab(browser, monitor) as page:
        yield MonitorPage(page)


@pytest.fixture
def admin(cluster: Cluster) -> Iterator[Admin]:
    with connect(Connection(properties.parse_addresses(cluster.bootstrap), {})) as admin:
        yield admin


@pytest.mark.parametrize(
    ("view", "name", "texts"),
    [
        ("", "", ["Brokers up 2 of 3: broker 2 is down.", "--unavailable-partitions --bootstrap-server", SHOWN]),
        ("topics", "", ["orders", "2 out of sync"]),
        ("topic", "orders", ["2 not in sync", SHOWN, "The age at which a segment is deleted"]),
        ("records", "orders", [SHOWN, "2 records; there are no more"]),
        ("groups", "", [SHOWN, "Stable"]),
        ("group", TRAP, [SHOWN, "orders-0, orders-1", "kcli lag --group"]),
        ("brokers", "", ["down", "4.4-IV2"]),
        ("broker", "2", ["down", "Broker 2 does not answer."]),
        ("cluster", "", ["No reassignments are in progress", "active", "follower", "metadata.version"]),
        ("security", "", ["No user has a SCRAM password.", "There are no quotas."]),
        ("security", "", ["The check needs the ACLs, which cannot be listed. No Authorizer is configured"]),
        ("alerts", "", ["kcli monitor --alerts alerts.yaml"]),
        ("topic", "order", ["There is no topic order. Did you mean orders?"]),
        ("constructor", "", ["This page does not exist."]),
    ],
)
def test_monitor_view_shows_problems_and_escapes_html_in_names(editor: MonitorPage, view, name, texts) -> None:
    editor.go(view, name=name)
    editor.shows(*texts)
    assert editor.page.locator("img").count() == 0
    assert editor.page.title().endswith("kcli monitor")


def test_filter_and_sort_order_survive_back_navigation_and_reload(editor: MonitorPage) -> None:
    editor.go("topics")
    editor.press("Size")
    editor.page.keyboard.press("/")
    editor.page.keyboard.type("ord")
    expect(editor.main.get_by_role("rowheader")).to_have_text(["orders"])
    editor.page.keyboard.press("Enter")
    expect(editor.main.get_by_role("heading", level=1)).to_have_text("orders")
    editor.page.go_back()
    editor.page.reload()
    expect(editor.main.get_by_role("rowheader")).to_have_text(["orders"])
    expect(editor.main.get_by_role("columnheader", name="Size")).to_have_attribute("aria-sort", "descending")


def test_record_can_be_found_in_the_browser_and_copied_to_the_clipboard_as_json(editor: MonitorPage) -> None:
    editor.go("records", name="orders")
    editor.fill({"Text": "ONERROR", "Partition": "1"})
    editor.press("Search")
    editor.shows("Searched 1 record: 1 match.")
    editor.main.locator(".records summary").click()
    editor.shows(f"{SHOWN}: {SHOWN}")
    editor.press("Copy as JSON")
    editor.shows("Copied")
    assert json.loads(editor.clipboard())["headers"] == [{"key": TRAP, "value": TRAP}]


def test_topic_is_created_after_a_preview_and_the_creation_can_be_undone(editor: MonitorPage, admin: Admin) -> None:
    editor.go("topics")
    dialog = editor.preview("Create topic", {"Name": "payments", "Partitions": "4", "Retention": "2d"})
    expect(dialog).to_contain_text("--partitions 4 --config retention.ms=172800000 --bootstrap-server")
    expect(dialog).to_contain_text("Would create topic payments: 4 partitions")
    assert admin.describe_topics(["payments"]) == ()
    editor.confirm()
    expect(editor.row("Configs", "2d (172800000)")).to_contain_text("default: 7d")
    editor.undo_last("delete payments, which has no records")
    expect(editor.main.get_by_role("row").filter(has_text="kcli topics undo")).to_contain_text("operator")
    until(lambda: admin.describe_topics(["payments"]) == (), WAIT_S, "the deletion")


def test_deleting_a_topic_with_a_dot_in_its_name_deletes_no_other_topic(
    editor: MonitorPage, cluster, admin: Admin
) -> None:
    for name in ("a.b", "a-b"):
        create_topic(cluster.bootstrap, name)
    editor.go("topic", name="a.b")
    editor.shows("1 replica each")
    editor.change("Delete topic", preview="Would delete topic a.b with")
    until(lambda: [topic.name for topic in admin.describe_topics(["a.b", "a-b"])] == ["a-b"], WAIT_S, "the deletion")


def test_monitor_tolerates_a_client_that_disconnects_mid_request(monitor: str) -> None:
    """The fixture checks that the monitor has printed nothing."""
    head = b"POST /api/line HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: 9\r\n\r\n"
    with socket.create_connection((HOST, urlsplit(monitor).port)) as connection:
        connection.sendall(head + b"{")
    assert response_text(monitor, "session")


def test_offsets_are_reset_only_after_the_preview_is_confirmed(editor: MonitorPage, admin: Admin) -> None:
    require(admin.alter_group_offsets({"idle": {TopicPartition("orders", 0): CommittedOffset(0)}})["idle"])
    editor.go("group", name="idle")
    editor.shows("Empty")
    expect(editor.preview("Reset offsets", {"the end": True})).to_contain_text("orders-0: 0 -> 1, skips 1 record")
    editor.press("Cancel")
    expect(editor.dialog.get_by_role("button", name="Preview")).to_be_visible()
    assert admin.list_group_offsets(["idle"])["idle"]["orders", 0].offset == 0
    editor.change("Preview")
    assert admin.list_group_offsets(["idle"])["idle"]["orders", 0].offset == 1


def test_records_api_returns_the_newest_matches_in_one_json_document(monitor: str) -> None:
    response = json.loads(response_text(monitor, "records?name=orders&partition=1&find=ONERROR"))
    record = {"partition": 1, "offset": 0, "key": TRAP, "value": TRAP, "bytes": len(TRAP.encode())}
    record |= {"headers": [{"name": TRAP, "value": TRAP}], "time": response["records"][0]["time"]}
    assert response == {"records": [record], "failed": []}
    *_, progress, _ = map(json.loads, response_text(monitor, "records?name=orders&order=newest").splitlines())
    assert progress["total"] == 2


def test_without_the_access_key_a_dialog_only_offers_the_command_to_copy(browser: Browser, monitor: str) -> None:
    with open_tab(browser, f"{monitor.partition('#')[0]}#/topic?name=orders") as page:
        reader = MonitorPage(page)
        expect(page.get_by_role("banner")).to_contain_text("read-only")
        reader.press("Delete topic")
        expect(reader.dialog).to_contain_text("kcli topics --delete --topic orders --bootstrap-server")
        expect(reader.dialog.get_by_role("button")).to_have_text(["Copy", "Close"])


def test_a_page_of_another_origin_can_change_nothing(editor: MonitorPage, monitor: str, tmp_path: Path) -> None:
    """Cross-origin requests fail even with the correct access key."""
    home, _, key = monitor.partition("#key=")
    send = """async ([url, key]) => {
        const body = JSON.stringify({ form: "stop-moves" });
        const headers = { "content-type": "application/json", "x-kcli-key": key };
        const results = ["cors", "no-cors"].map((mode) => fetch(url, { method: "POST", mode, headers, body }));
        return (await Promise.allSettled(results)).map((result) => result.status);
    }"""
    with ThreadingHTTPServer((HOST, 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as other:
        threading.Thread(target=other.serve_forever, args=(0.01,), daemon=True).start()
        with editor.page.context.new_page() as page:
            page.goto(f"http://{HOST}:{other.server_port}/")
            assert page.evaluate(send, [f"{home}api/run", key]) == ["rejected", "rejected"]
        other.shutdown()
    assert "reassign stop" not in response_text(monitor, "changes")


def test_terminal_monitor_shows_brokers_and_records_at_80_by_24(cluster: Cluster, tmp_path: Path) -> None:
    line = [sys.executable, "-m", "kcli", "monitor", "--terminal", "--bootstrap-server", cluster.bootstrap]
    surroundings = {"PYTHONPATH": str(ROOT), "XDG_STATE_HOME": str(tmp_path), "HOME": str(tmp_path), "TERM": "xterm"}
    screen = Terminal()
    termios.tcsetwinsize(screen.theirs, (24, 80))
    ends = dict.fromkeys(("stdin", "stdout", "stderr"), screen.theirs)
    with closing(screen), subprocess.Popen(line, env=surroundings, start_new_session=True, **ends) as process:
        try:
            screen.shows(b"(controller)")
            screen.type(b"3/orders\r\r")
            screen.shows(b"onerror")
            screen.type(b"\r")
            screen.shows(b"HEADERS")
            screen.type(b"q")
            assert process.wait(WAIT_S) == 0
        finally:
            process.kill()


def test_monitor_byte_rates_come_from_broker_metrics_when_available(tmp_path: Path) -> None:
    size, count = 50_000, 10
    with (
        Broker(tmp_path, {"metrics.listener": f"localhost:{free_port()}"}) as node,
        connect(Connection(properties.parse_addresses(node.bootstrap), {})) as admin,
    ):
        poller = Poller(admin)

        def poll() -> Poll:
            return until(lambda: result if (result := poller.poll()).traffic else None, WAIT_S, "metrics")

        create_topic(node.bootstrap, "orders", 1, 1)
        before = poll()
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
        for _ in range(count):
            producer.produce("orders", bytes(size))
        assert producer.flush(WAIT_S) == 0
        after = poll()
    state_after = compute_state(before, after, {})
    seconds = (after.traffic[0].clock_ms - before.traffic[0].clock_ms) / 1000
    assert state_after.traffic is not None
    assert state_after.traffic.requests > 0
    orders = state_after.topics["orders"]
    assert orders.bytes_in is not None
    assert size * count < orders.bytes_in * seconds < 1.01 * size * count
    assert orders.bytes_out == 0
