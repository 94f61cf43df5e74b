"""Every view while the whole cluster is stopped."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

import kcli.monitor
from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, running_monitor
from tests.support.workloads.clients import create_topic, produce

VIEWS = sorted(path.stem for path in (Path(kcli.monitor.__file__).parent / "page" / "views").glob("*.js"))
# What each view shows while the cluster runs.
TEXTS = {
    "alerts": "No rules",
    "broker": "Changing it needs a restart.",
    "brokers": "up",
    "changes": "Nothing has been changed",
    "cluster": "active",
    "dead-letters": "has dead-letter headers",
    "group": "Empty",
    "groups": "orders",
    "overview": "Brokers up1 of 1",
    "records": "1 record; there are no more",
    "security": "There are no quotas.",
    "sql": "Query",
    "topic": "orders",
    "topics": "in sync",
}
GREEN = """() => [...document.querySelectorAll("#light, main *")].filter((element) => {
    for (let parent = element; parent; parent = parent.parentElement) {
        if (getComputedStyle(parent).filter === "grayscale(1)") return false;
    }
    const { color, backgroundColor, borderLeftColor } = getComputedStyle(element);
    const isGreen = ([red, green, blue]) => green > red + 15 && green > blue + 15;
    const colors = [color, backgroundColor, borderLeftColor].map((text) => text.match(/\\d+/g).map(Number));
    return element.matches("meter") || colors.some(isGreen);
}).map((element) => element.outerHTML)"""
UNMARKED = """() => [...document.querySelectorAll("main :is(.tile strong, .table tbody, .records li)")]
    .filter((figure) => figure.checkVisibility())
    .filter((figure) => getComputedStyle(figure.closest(".tile, section"), "::after").content !== '"outdated"')
    .map((figure) => figure.outerHTML)"""


@pytest.fixture(scope="module")
def pages(browser, broker_kind, tmp_path_factory):
    """A page for each view, which was opened before its cluster stopped."""
    directory = tmp_path_factory.mktemp("stopped")
    with broker_kind(directory) as broker:
        create_topic(broker.bootstrap, "orders")
        produce(broker.bootstrap, "orders", [b"1"])
        with connect(target.connection(broker.bootstrap, None)) as admin:
            require(admin.alter_group_offsets({"orders": {TopicPartition("orders", 0): CommittedOffset(0)}})["orders"])
            broker_id = admin.describe_cluster().brokers[0].id
        options = ("--interval", "2", "--bootstrap-server", broker.bootstrap)
        with running_monitor(directory, *options) as url, open_tab(browser, url) as first_page:
            pages = {view: MonitorPage(first_page.context.new_page()) for view in VIEWS}
            for view, page in pages.items():
                page.page.goto(
                    f"{url}#/{view.removeprefix('overview')}?name={broker_id if view == 'broker' else 'orders'}"
                )
                page.shows(TEXTS[view])
                assert page.page.evaluate(GREEN) or view not in ("topics", "broker", "cluster")
            broker.kill()
            yield pages


@pytest.mark.parametrize("view", VIEWS)
def test_a_view_has_no_green_state_and_no_unmarked_figure(pages, view):
    page = pages[view].page
    for _ in ("open during the stop", "reloaded"):
        expect(page.locator("#trouble")).to_contain_text("The cluster has not answered since")
        expect(page.locator("main .badge.good")).to_have_count(0)
        assert (page.evaluate(GREEN), page.evaluate(UNMARKED)) == ([], [])
        page.reload()


def test_the_overview_knows_no_broker_and_has_an_event(pages):
    overview = pages["overview"]
    overview.shows("The cluster does not answer, so its state is unknown.", "Brokers up\u2013 of 1")
    expect(overview.main.locator(".events")).to_have_text(re.compile("The cluster does not answer"))
