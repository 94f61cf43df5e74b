"""The page for a user without a mouse."""

import re

import pytest
from playwright.sync_api import JSHandle, Locator, expect

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.records.registry import AVRO, Schema
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization.framing import prefix
from tests.support.running.monitor_page import MonitorPage
from tests.support.workloads.clients import create_topic, produce

TEXT_FIELDS = "input:is([type=text], [type=search], [type=password]):visible, textarea:visible"
# Tab stops at only one radio button of a group, so these count by their name.
VISIT = """visited => {
    const field = document.activeElement;
    const key = field.type === "radio" ? field.name : field;
    return visited.has(key) ? null : visited.add(key) && field.type;
}"""
UNVISITED = """(fields, visited) =>
    fields.filter((field) => !visited.has(field.type === "radio" ? field.name : field)).map((field) => field.outerHTML)
"""
MAX_TABS = 200
# Each view, a text that shows that it has loaded, and patterns for the buttons that open its dialogs with fields.
VIEWS = {
    "topics": ("in sync", ["Create topic"]),
    "topic": (
        "The age at which a segment is deleted",
        [
            *("Produce record", "Delete records", "Copy configs", "Change retention.ms"),
            *("Add partitions", "Change replicas", "Add ACL"),
        ],
    ),
    "records": ("1 record; there", ["Produce again", "Edit and produce", "Replay to .+", "Repair and produce to .+"]),
    "dead-letters": ("Timeout", ["Replay all", "Replay Timeout from .+"]),
    "groups": ("Empty", []),
    "group": ("Empty", ["Reset offsets"]),
    "brokers": ("up", []),
    "broker": ("Changing it needs a restart.", [r"Change \S+", "Change the level of .+"]),
    "cluster": ("metadata.version", ["Drain brokers", "Balance", "Change metadata.version"]),
    "security": (
        "Client address",
        [
            *("Add ACL", "Add user", "Change password of dora", "Add quota", "Change .+ of user dora"),
            *("Create token", "Renew the token .+"),
        ],
    ),
    "sql": ("Ctrl-Enter", []),
    "changes": ("The whole audit log", ["Undo the last change"]),
}


def tab_to_new_fields(editor: MonitorPage, scope: Locator, visited: JSHandle) -> None:
    """Press Tab until every field has had the focus. Type into each text field, and toggle each checkbox."""
    focused = editor.page.locator(":focus")
    for _ in range(MAX_TABS):
        match editor.page.evaluate(VISIT, visited):
            case "text" | "search" | "password" | "textarea":
                editor.type("7/")
            case "checkbox":
                was_checked = focused.is_checked()
                editor.page.keyboard.press("Space")
                expect(focused).to_be_checked(checked=not was_checked)
        unvisited = scope.locator(":is(input, select, textarea):visible").evaluate_all(UNVISITED, visited)
        if not unvisited:
            break
        editor.page.keyboard.press("Tab")
    assert unvisited == []
    assert {*scope.locator(TEXT_FIELDS).evaluate_all("fields => fields.map((field) => field.value)")} <= {"7/"}


def use_every_field(editor: MonitorPage, scope: Locator) -> None:
    """Use the fields that are shown at first, and those that a radio button or the last choice of a menu reveals."""
    visited = editor.page.evaluate_handle("new Set()")
    tab_to_new_fields(editor, scope, visited)
    for choice in scope.get_by_role("radio").all():
        choice.press("Space")
        expect(choice).to_be_checked()
        tab_to_new_fields(editor, scope, visited)
    for menu in scope.locator("select:visible").all():
        menu.press("End")
        expect(menu.locator("option").last).to_have_js_property("selected", True)
        tab_to_new_fields(editor, scope, visited)


@pytest.mark.parametrize("view", VIEWS)
def test_every_field_is_reached_by_tab_and_takes_keys(editor, cluster, admin, topic: str, view: str, request) -> None:
    require(admin.alter_group_offsets({topic: {TopicPartition(topic, 0): CommittedOffset(0)}})[topic])
    failure = {"__connect.errors.topic": "orders", "__connect.errors.exception.class.name": "Timeout"}
    produce(cluster.bootstrap, topic, [b"letter"], key=b"k", headers=failure)
    if view == "security":
        request.getfixturevalue("user")
        request.getfixturevalue("token_owner")
    loaded, buttons = VIEWS[view]
    editor.go(view, name=0 if view == "broker" else topic)
    editor.shows(loaded)
    if view == "records":
        editor.main.locator(".records summary").press("Enter")
    for button in buttons:
        editor.main.get_by_role("button", name=re.compile(f"^{button}$")).first.press("Enter")
        expect(editor.dialog).to_be_visible()
        use_every_field(editor, editor.dialog)
        editor.page.keyboard.press("Escape")
        expect(editor.dialog).to_have_count(0)
    use_every_field(editor, editor.main)


def test_the_cause_of_a_row_of_dead_letters_is_reached_by_tab(editor, cluster, topic: str) -> None:
    failure = {"__connect.errors.topic": "orders", "__connect.errors.exception.class.name": "Timeout"}
    produce(cluster.bootstrap, topic, [b"letter"], headers=failure)
    editor.go("dead-letters", name=topic)
    editor.shows("Timeout")
    editor.main.get_by_role("table").get_by_role("link", name="Records").press("Enter")
    expect(editor.main.get_by_label("Cause")).to_be_visible()
    use_every_field(editor, editor.main)


def test_the_schema_menus_are_reached_by_tab(editor, cluster, topic: str) -> None:
    if not cluster.has_registry:
        pytest.skip("Apache Kafka has no schema registry")
    schema_id = RegistryClient(cluster.client_configs).register(f"{topic}-value", Schema(AVRO, '"long"'))
    produce(cluster.bootstrap, topic, [prefix(schema_id) + b"\x02"])
    editor.go("records", name=topic)
    editor.main.locator(".records summary").press("Enter")
    editor.press("Edit and produce")
    expect(editor.dialog.get_by_label("Schema of the value")).to_be_visible()
    tab_to_new_fields(editor, editor.dialog, editor.page.evaluate_handle("new Set()"))


def test_the_reset_of_a_broker_config_is_reached_by_tab(editor) -> None:
    editor.go("broker", name=1)
    editor.fill({"Filter configs": "log.cleaner.backoff.ms"})
    expect(editor.section("Log directories")).to_contain_text("node-1")
    editor.change("Change log.cleaner.backoff.ms", {"New value": "7s", "this broker": True})
    editor.main.get_by_role("button", name="Reset log.cleaner.backoff.ms").press("Enter")
    expect(editor.dialog).to_be_visible()
    use_every_field(editor, editor.dialog)
    editor.page.keyboard.press("Escape")
    editor.undo_last("log.cleaner.backoff.ms")


def test_a_query_can_be_pasted_and_run_by_keys(editor) -> None:
    editor.go("sql")
    editor.page.evaluate("navigator.clipboard.writeText('SELECT 4711 AS id')")
    editor.main.get_by_label("Query").press("ControlOrMeta+v")
    editor.page.keyboard.press("Tab")
    expect(editor.main.get_by_role("button", name="Run")).to_be_focused()
    editor.page.keyboard.press("Shift+Tab")
    editor.page.keyboard.press("Control+Enter")
    expect(editor.main.get_by_role("rowheader")).to_have_text(["4711"])


def test_enter_in_the_filter_opens_a_row_of_that_filter_at_the_top(editor, cluster, topic: str) -> None:
    create_topic(cluster.bootstrap, "a.first")
    editor.page.set_viewport_size({"width": 1000, "height": 200})
    editor.go("topics")
    editor.shows("a.first")
    editor.page.keyboard.press("/")
    editor.page.evaluate("scrollTo(0, 50)")
    editor.page.keyboard.insert_text(topic)  # at once, as by a paste, so that Enter precedes the response
    editor.page.keyboard.press("Enter")
    expect(editor.main.get_by_role("heading", level=1)).to_have_text(topic)
    assert editor.page.evaluate("scrollY") == 0
