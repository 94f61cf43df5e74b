"""The dialog and the audit log say what a command has done. The first test runs over all forms."""

import json

import pytest
from playwright.sync_api import expect

from kcli.monitor.forms import FORM_NAMES
from tests.browser.all_forms import FORMS, filled, new_scene, run_kcli
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, response_text
from tests.support.waiting import until
from tests.support.workloads.clients import produce

CASES = {form.name: form for form in FORMS}
SUMMARIES = {
    "empty-topic": ["Deleted 1 record."],
    "replay": ["Replayed 1 record to orders."],
    "stop-moves": ["Cancelled the reassignment of moving-0."],
}
# Before each frame, note the buttons of the dialog that are where the pointer has last clicked another button.
WATCH_CLICKED_PLACE = """() => {
    let click = null;
    window.successors = [];
    addEventListener("click", (event) => event.target.matches("button") && (click = event));
    function check() {
        const button = click && document.elementFromPoint(click.x, click.y)?.closest(".buttons button");
        if (button && button !== click.target) successors.push(`${click.target.textContent}, ${button.textContent}`);
        requestAnimationFrame(() => setTimeout(check));
    }
    check();
}"""


@pytest.fixture(scope="module")
def scene(browser, broker_kind, tmp_path_factory):
    with new_scene(browser, tmp_path_factory.mktemp("results"), broker_kind) as scene:
        scene.editor.page.set_viewport_size({"width": 1366, "height": 400})  # so low that the buttons stay in place
        yield scene


def audited(scene, position=0):
    """Return the result and the summary of a command in the audit log, by default of the last one."""
    row = json.loads(response_text(scene.monitor, "changes"))["rows"][position]
    return row["event"], row["summary"]


def expect_outcome(editor, outcome, *texts):
    expect(editor.dialog.locator(".outcome")).to_have_text(outcome)
    for text in texts:
        expect(editor.dialog).to_contain_text(text)


def replicas(scene, topic):
    return [partition.replicas for partition in scene.admin.describe_topics([topic])[0].partitions]


def open_topic(scene, topic, assignment):
    run_kcli(scene.cluster, scene.home, "topics", "--create", "--topic", topic, "--replica-assignment", assignment)
    until(lambda: topic in response_text(scene.monitor, "topic-names"), 60, "a poll")
    scene.editor.go("topic", name=topic)
    expect(scene.editor.main.locator(".tile").first).to_be_visible()


def test_every_form_has_a_case():
    assert CASES.keys() == {*FORM_NAMES}


@pytest.mark.parametrize("name", CASES)
def test_a_change_that_does_what_its_preview_says_is_done(scene, name):
    page = scene.editor.page
    with filled(scene, CASES[name]) as dialog:
        page.evaluate(WATCH_CLICKED_PLACE)
        if CASES[name].values:
            dialog.get_by_role("button", name="Preview").dblclick()
        expect(dialog.get_by_role("button", name="Cancel")).to_be_visible()
        dialog.locator(".buttons .primary").dblclick()
        summary = SUMMARIES.get(name, [])
        expect_outcome(scene.editor, "Done", *summary)
        assert "would" not in dialog.get_by_role("status").inner_text().lower()
        assert audited(scene) == ("done", summary)
        assert page.evaluate("successors") == []


def test_an_undo_that_leaves_out_a_partition_is_done(scene):
    editor = scene.editor
    open_topic(scene, "undoing", "1,1")
    editor.change("Change replicas", {"Replication factor": "2"})
    plan = scene.home / "other.json"
    plan.write_text(json.dumps({"partitions": [{"topic": "undoing", "partition": 0, "replicas": [2]}]}))
    run_kcli(scene.cluster, scene.home / "other", "reassign", "apply", str(plan), "--yes")
    editor.undo_last("This leaves out undoing-0")
    assert audited(scene) == ("done", ["Left out undoing-0, which another command has reassigned."])
    editor.shows("Left out undoing-0")
    assert replicas(scene, "undoing") == [(2,), (1,)]


def test_a_replay_of_what_another_tab_has_just_replayed_changes_nothing(scene, browser):
    produce(scene.cluster.bootstrap, "orders.DLT", [b"again"], headers={"__connect.errors.topic": "orders"})
    with open_tab(browser, scene.monitor) as page:
        other = MonitorPage(page)
        for editor in (scene.editor, other):
            editor.go("dead-letters", name="orders.DLT")
            editor.preview("Replay all", {"Original topic": "orders"})
        other.confirm()
    scene.editor.press("Replay")
    expect_outcome(scene.editor, "Nothing to change")
    scene.editor.press("Close")


def start_slow_move(scene, topic):
    """Add a replica to an empty partition, which is done at once, and to a full one."""
    open_topic(scene, topic, "1,1")
    produce(scene.cluster.bootstrap, topic, [b"%d" % n + bytes(100_000) for n in range(100)], partition=1)
    scene.editor.preview("Change replicas", {"Replication factor": "2", "Replication throttle": "20kB"})
    scene.editor.press("Change replicas")
    until(lambda: len(replicas(scene, topic)[0]) == 2, 60, "the start")
    until(lambda: [move.partition for move in scene.admin.list_partition_reassignments()] == [1], 60, "one move")


def test_a_stopped_change_lists_what_has_changed_and_offers_undo(scene):
    editor = scene.editor
    start_slow_move(scene, "halted")
    editor.press("Stop")
    reassigned = "Reassigned 1 of 2 partitions: halted-0."
    expect_outcome(editor, "Stopped", reassigned, "Cancelled the reassignment of halted-1.")
    assert audited(scene, 1) == ("stopped", [reassigned, "Still moving when the command ended: halted-1."])
    editor.press("Undo")
    expect(editor.dialog.get_by_role("button", name="Cancel")).to_be_visible()
    editor.confirm()
    assert replicas(scene, "halted") == [(1,), (1,)]


def test_a_stop_that_leaves_a_throttle_on_a_dead_broker_has_not_failed(scene):
    start_slow_move(scene, "orphaned")
    (move,) = scene.admin.list_partition_reassignments()
    scene.cluster.nodes[move.adding[0]].kill()
    scene.editor.press("Stop")
    expect(scene.editor.dialog.locator(".outcome")).to_have_text("Stopped", timeout=120_000)
    event, (cancelled, remaining) = audited(scene)
    assert (event, cancelled) == ("done", "Cancelled the reassignment of orphaned-1.")
    assert "throttle" in remaining
    expect(scene.editor.dialog).not_to_contain_text("continue")
