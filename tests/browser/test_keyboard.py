"""The page for a user without a mouse."""

import pytest
from playwright.sync_api import Locator, expect

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.support.running.monitor_page import MonitorPage
from tests.support.workloads.clients import create_topic

TEXT_FIELDS = "input:is([type=text], [type=search], [type=password]):visible, textarea:visible"
FOCUS_IS_ON_UNTYPED_FIELD = """() => document.activeElement.matches(
    "input:is([type=text], [type=search], [type=password]), textarea") && document.activeElement.value !== "7/"
"""
MAX_TABS = 200
# Each view, a text that shows that it has loaded, and the buttons that open its dialogs with fields.
VIEWS = {
    "topics": ("in sync", ["Create topic"]),
    "topic": (
        "The age at which a segment is deleted",
        [
            *("Produce record", "Delete records", "Copy configs", "Change retention.ms"),
            *("Add partitions", "Change replicas", "Add ACL"),
        ],
    ),
    "records": ("There are no records", []),
    "dead-letters": ("There are none.", []),
    "groups": ("Empty", []),
    "group": ("Empty", ["Reset offsets"]),
    "broker": ("Changing it needs a restart.", []),
    "cluster": ("metadata.version", ["Drain brokers", "Balance"]),
    "security": ("Client address", ["Add ACL", "Add user", "Add quota", "Create token"]),
    "sql": ("Ctrl-Enter", []),
}


def type_into_every_field(editor: MonitorPage, scope: Locator) -> None:
    for _ in range(MAX_TABS):
        if editor.page.evaluate(FOCUS_IS_ON_UNTYPED_FIELD):
            editor.type("7/")
        texts = scope.locator(TEXT_FIELDS).evaluate_all("fields => fields.map((field) => field.value)")
        if {*texts} <= {"7/"}:
            return
        editor.page.keyboard.press("Tab")
    pytest.fail(f"Tab does not reach every field, or a field ignores keys: {texts}")


@pytest.mark.parametrize("view", VIEWS)
def test_every_field_is_reached_by_tab_and_takes_keys(editor, admin, topic: str, view: str) -> None:
    require(admin.alter_group_offsets({topic: {TopicPartition(topic, 0): CommittedOffset(0)}})[topic])
    loaded, buttons = VIEWS[view]
    editor.go(view, name=0 if view == "broker" else topic)
    editor.shows(loaded)
    for button in buttons:
        editor.main.get_by_role("button", name=button, exact=True).press("Enter")
        expect(editor.dialog).to_be_visible()
        type_into_every_field(editor, editor.dialog)
        for choice in editor.dialog.get_by_role("radio").all():  # some show further fields
            choice.press("Space")
            type_into_every_field(editor, editor.dialog)
        editor.page.keyboard.press("Escape")
        expect(editor.dialog).to_have_count(0)
    type_into_every_field(editor, editor.main)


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
