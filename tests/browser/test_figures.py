"""A figure has the same value, scope and mark on every screen and in the JSON of the commands.

Every column and tile of groups and topics has to be listed here, with the text that a command's JSON leads to.
"""

import json

import pytest
from playwright.sync_api import Locator, expect

from kcli.client.admin import connect
from kcli.client.connection import target
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.clock import wall_clock_ms
from kcli.monitor.poller import MAX_PARTITIONS_READ
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, response_text, running_monitor
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

CONFIGS = {"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1"}
UNKNOWN = "\N{EN DASH}"
# The number of records in each partition, and their age in hours. The partition with the most is not the oldest.
LOGS = {("orders", 0): (25, 26), ("orders", 1): (3, 48), ("refunds", 0): (7, 12 * 24 + 5)}
# `billing` reads two topics. `audit` has no offset in a partition, so its figures are lower bounds.
GROUPS = {"billing": [*LOGS], "audit": [("orders", 0)]}
TOPICS = ("orders", "refunds")


def bound(text: str, is_all: bool) -> str:
    return text if is_all else f"≥ {text}"


def days(seconds: float) -> str:
    whole_days, hours = divmod(int(seconds // 3600), 24)
    return f"{whole_days}d {hours}h" if hours else f"{whole_days}d"


def group_figures(row: dict) -> dict[str, str | None]:
    """Return the text of each figure by its title; None if no command has that figure."""
    behind = bound(days(row["lagSeconds"]), row["lagSecondsIsAll"])
    lag = bound(f"{row['lag']:,}", row["lagIsAll"])
    return {
        "Group": row["group"],
        "State": row["state"],
        "Members": str(row["members"]),
        "Lag": f"about {lag}" if row["lagIsAll"] and row.get("lagIsEstimate") else lag,
        "Lag in records": lag,
        **dict.fromkeys(("Behind", "Lag in time"), behind),
        "Trend": None,
        "In /s": bound(f"{row['recordsInPerSecond']:g}", row["recordsInIsAll"]),
        "Out /s": f"{row['recordsOutPerSecond']:g}",
        "Consumed": f"{row['recordsOutPerSecond']:g} /s",
        "Caught up in": "never" if row["catchUpSeconds"] is None else None,
    }


def topic_figures(row: dict) -> dict[str, str | None]:
    assert row["bytes"] < 1000
    return {
        "Topic": row["topic"],
        "Health": "in sync" if row["partitionsOutOfSync"] == 0 else None,
        "Partitions": str(row["partitions"]),
        "Replicas": str(row["replicationFactor"]),
        "Records": str(row["records"]),
        "Size": f"{row['bytes']} B",
        "In /s": bound(f"{row['recordsInPerSecond']:g}", row["recordsInIsAll"]),
        "Records in": bound(f"{row['recordsInPerSecond']:g} /s", row["recordsInIsAll"]),
        "Records in per second": f"{row['recordsInPerSecond']:g}",
        "Bytes in": f"{'' if row['bytesAreCounted'] else 'about '}{row['bytesInPerSecond']:g} B/s",
        "Actions": None,
    }


def cells(editor: MonitorPage, table: str, name: str) -> list[tuple[str, str]]:
    row = editor.row(table, name)
    expect(row).to_have_count(1)
    titles = editor.section(table).get_by_role("columnheader").all_text_contents()
    return [*zip(titles, row.locator("th, td").all_text_contents(), strict=True)]


def tiles(editor: MonitorPage) -> list[tuple[str, str]]:
    expect(editor.main.locator(".tile").first).to_be_visible()
    titles, values = (editor.main.locator(f".tile > {part}").all_text_contents() for part in ("span", "strong"))
    return [*zip(titles, values, strict=True)]


def charts(editor: MonitorPage) -> list[tuple[str, str]]:
    """Return the title of each chart, and the newest value in its legend."""
    return [
        (figure.locator("figcaption").text_content(), until(lambda figure=figure: _newest(figure), 60, "a legend"))
        for figure in editor.main.locator("figure:visible").all()
    ]


def _newest(figure: Locator) -> str | None:
    labels, values = (figure.locator(f".u-series .u-{part}").all_text_contents()[1:] for part in ("label", "value"))
    known = [
        bound(value, label != "≥") for label, value in zip(labels, values, strict=False) if value not in (UNKNOWN, "--")
    ]
    return known[0] if known else None


def assert_same(shown: list[tuple[str, str]], figures: dict[str, str | None]) -> None:
    assert shown == [(title, figures[title] or text) for title, text in shown]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, broker_kind):
    cluster = Cluster(tmp_path_factory.mktemp("figures"), brokers=1, properties=CONFIGS, make=broker_kind)
    try:
        cluster.up()
        for topic in TOPICS:
            create_topic(cluster.bootstrap, topic, sum(name == topic for name, _ in LOGS), retention_ms="-1")
        for (topic, partition), (count, hours) in LOGS.items():
            timestamp = wall_clock_ms() - 3_600_000 * hours
            produce(cluster.bootstrap, topic, [b"1"] * count, partition=partition, timestamp=timestamp)
        for group, partitions in GROUPS.items():
            commit_first_offsets(cluster, group, partitions)
        yield cluster
    finally:
        cluster.nodes[0].kill()


@pytest.fixture
def editor(browser, cluster, tmp_path):
    with running_monitor(tmp_path, "--interval", "1", "-b", cluster.bootstrap) as url, open_tab(browser, url) as page:
        until(lambda: '"recordsOutPerSecond":0' in response_text(url, "groups"), 60, "the second poll")
        page.reload()
        yield MonitorPage(page)


@pytest.fixture
def many_lagging_partitions(cluster):
    """So many that a poll reads only a sample of the records."""
    create_topic(cluster.bootstrap, "wide", MAX_PARTITIONS_READ)
    lines = "".join(f"{json.dumps({'partition': n, 'value': '1'})}\n" for n in range(MAX_PARTITIONS_READ))
    assert kcli("produce", "wide", "--input", "json", "-b", cluster.bootstrap, stdin=lines.encode()).returncode == 0
    commit_first_offsets(cluster, "crawler", [("wide", partition) for partition in range(MAX_PARTITIONS_READ)])
    yield
    assert kcli("consumer-groups", "--delete", "--group", "crawler", "-b", cluster.bootstrap).returncode == 0


def commit_first_offsets(cluster: Cluster, group: str, partitions) -> None:
    offsets = {TopicPartition(*partition): CommittedOffset(0) for partition in partitions}
    with connect(target.connection(cluster.bootstrap, None)) as admin:
        require(admin.alter_group_offsets({group: offsets})[group])


def output(cluster: Cluster, *words: str) -> dict:
    return json.loads(kcli(*words, "--interval", "0.1", "--json", "--bootstrap-server", cluster.bootstrap).stdout)


def groups_of(document: dict) -> dict[str, dict[str, str | None]]:
    return {row["group"]: group_figures(row) for row in document["groups"] if row["group"] in GROUPS}


def assert_lists_and_charts_show(editor: MonitorPage, groups: dict[str, dict[str, str | None]]) -> None:
    for name, figures in groups.items():
        editor.go("")
        assert_same(cells(editor, "Groups with the largest lag", name), figures)
        editor.go("groups")
        assert_same(cells(editor, "Groups", name), figures)
        editor.go("group", name=name)
        expect(editor.main.get_by_role("heading", level=1)).to_have_text(name)
        assert_same(charts(editor), figures)


def test_every_screen_shows_the_figures_of_the_commands(editor, cluster) -> None:
    state = output(cluster, "monitor", "--once")
    groups = groups_of(output(cluster, "lag"))
    assert groups == groups_of(state)
    assert {name: (figures["Lag"], figures["Behind"]) for name, figures in groups.items()} == {
        "billing": ("35", "12d 5h"),
        "audit": ("≥ 25", "≥ 1d 2h"),
    }
    total_lag = bound(str(state["totals"]["lag"]), state["totals"]["lagIsAll"])
    assert dict(tiles(editor))["Lag"] == dict(charts(editor))["Consumer lag in records"] == total_lag == "≥ 60"
    assert_lists_and_charts_show(editor, groups)
    for name, figures in groups.items():
        editor.go("group", name=name)
        expect(editor.main.get_by_role("heading", level=1)).to_have_text(name)
        assert_same(tiles(editor), figures)

    billing_in_topic = {}
    for row in (row for row in state["topics"] if row["topic"] in TOPICS):
        topic = row["topic"]
        editor.go("topics")
        assert_same(cells(editor, "Topics", topic), topic_figures(row))
        editor.go("topic", name=topic)
        assert_same(tiles(editor) + charts(editor), topic_figures(row))
        in_topic = output(cluster, "lag", "--topic", topic)["groups"]
        consumers = groups_of({"groups": [group for group in in_topic if group["partitions"]]})
        expect(editor.section("Consumers").get_by_role("rowheader")).to_have_text([*consumers])
        for name, figures in consumers.items():
            assert_same(cells(editor, "Consumers", name), figures)
        billing_in_topic[topic] = consumers["billing"]["Lag"], consumers["billing"]["Behind"]
    assert billing_in_topic == {"orders": ("28", "2d"), "refunds": ("7", "12d 5h")}


def test_sampled_figures_are_marked_or_read_for_their_view(many_lagging_partitions, editor, cluster) -> None:
    sampled = groups_of(output(cluster, "monitor", "--once"))
    assert (sampled["billing"]["Lag"], sampled["billing"]["Behind"]) == ("about 35", "≥ 1d 2h")
    assert_lists_and_charts_show(editor, sampled)
    for topic, figures in {"orders": ("28", "2d"), "refunds": ("7", "12d 5h")}.items():
        editor.go("topic", name=topic)
        expect(editor.main.get_by_role("heading", level=1)).to_have_text(topic)
        shown = dict(cells(editor, "Consumers", "billing"))
        assert (shown["Lag"], shown["Behind"]) == figures
    editor.go("group", name="billing")
    expect(editor.main.get_by_role("heading", level=1)).to_have_text("billing")
    assert_same(tiles(editor), groups_of(output(cluster, "lag"))["billing"])


def test_numbers_that_are_equal_as_doubles_are_sorted_exactly(editor) -> None:
    numbers = ["9007199254740993.00", "-9007199254740993.00", "9007199254740992.50", "9.5", "-9007199254740992.00"]
    editor.go("sql")
    editor.fill({"Query": f"SELECT unnest([{', '.join(numbers)}]) AS id"})
    editor.press("Run")
    editor.press("id")
    expect(editor.main.get_by_role("rowheader")).to_have_text([numbers[index] for index in (0, 2, 3, 4, 1)])


def test_the_page_shows_a_poll_when_it_is_taken(browser, cluster, tmp_path) -> None:
    """The change in another tab causes a poll, an hour before the next one is due."""
    with (
        running_monitor(tmp_path, "--interval", "3600", "--allow-changes", "-b", cluster.bootstrap) as url,
        open_tab(browser, url) as watching_tab,
        open_tab(browser, url) as editing_tab,
    ):
        watcher, editor = MonitorPage(watching_tab), MonitorPage(editing_tab)
        watcher.go("topics")
        watcher.shows("orders")
        editor.go("topics")
        editor.change("Create topic", {"Name": "returns"})
        watcher.shows("returns")
