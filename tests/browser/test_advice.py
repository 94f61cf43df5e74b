"""Advice names only controls that the page has, and commands know all brokers. The first test runs over all forms."""

import re

import pytest
from playwright.sync_api import expect

from kcli.errors import NO_BROKER
from kcli.monitor.forms import FORM_NAMES
from kcli.reassignments.runs.render_runs import LISTING_ADVICE
from tests.browser.all_forms import FORMS, filled, new_scene, previewed

CASES = {form.name: form for form in FORMS}
SUGGESTED_COMMAND = re.compile(r"(^\s*|: |['`])kcli (?!cluster up).*", re.MULTILINE)
TERMINAL_WORDS = re.compile(r"(?<![\w-])--[a-z][\w-]*|[\w.]+Exception\b|kcli cluster up|Nothing was changed\.")
QUOTED_TITLE = re.compile(r'"([A-Z][^"]*)"')
# Forms whose command rejects these values.
REJECTIONS = {
    "create-topic": {"Name": "many", "Replication factor": "9"},
    "add-partitions": {"Total partitions": "1"},
    "set-replicas": {"Replication factor": "9"},
    "drain": {"Brokers": "0 1"},
    "copy-settings": {"Target topic": "missing"},
}
REWORD = """async ([text, inputs]) => {
    const main = document.querySelector("script[type=module]").src;
    return (await import(new URL("shared/field-names.js", main))).withFieldNames(text, inputs);
}"""
THROTTLE = {"name": "throttle", "title": "Replication throttle"}
NO_THROTTLE = "Throttle: none. To limit the copying, run the plan with --throttle 50MB."
FAIR_SHARE = "Broker 2 gets 40% of its fair share of data, which is enough to relieve the others."


@pytest.fixture(scope="module")
def scene(browser, broker_kind, tmp_path_factory):
    with new_scene(browser, tmp_path_factory.mktemp("advice"), broker_kind) as scene:
        yield scene


def missing_controls(dialog):
    """Return the options, Java classes and fields that the dialog's messages name, although it does not have them."""
    messages = SUGGESTED_COMMAND.sub("", dialog.get_by_role("status").inner_text())
    titles = {title.strip() for title in dialog.locator("label, legend").all_inner_texts()}
    return [*TERMINAL_WORDS.findall(messages), *{*QUOTED_TITLE.findall(messages)} - titles]


def test_every_form_has_a_case():
    assert CASES.keys() == {*FORM_NAMES}


@pytest.mark.parametrize("name", CASES)
def test_a_preview_names_only_the_controls_of_its_dialog(scene, name):
    with previewed(scene, CASES[name]) as dialog:
        assert missing_controls(dialog) == []


@pytest.mark.parametrize("name", REJECTIONS)
def test_a_rejection_names_only_the_controls_of_its_dialog(scene, name):
    with filled(scene, CASES[name]._replace(values=REJECTIONS[name])) as dialog:
        scene.editor.press("Preview")
        expect(dialog.locator(".outcome")).to_have_text("Failed")
        assert dialog.locator("pre").inner_text()
        assert missing_controls(dialog) == []


@pytest.mark.parametrize(
    ("message", "inputs", "shown"),
    [
        (NO_THROTTLE, [THROTTLE], 'Throttle: none. To limit the copying, enter 50MB as "Replication throttle".'),
        (NO_THROTTLE, [], "Throttle: none."),
        ("1 record is pending. Press Ctrl-C to give up.", [], '1 record is pending. Click "Stop" again to give up.'),
        (f"and 3 more. {LISTING_ADVICE}", [], "and 3 more."),
        (f"No broker answers.\n{NO_BROKER}\n", [], "No broker answers.\n"),
        ("a-0 has changed.\nTo discard that change and roll back anyway, add --force.", [], "a-0 has changed."),
        ("Add a broker or a disk, or raise --max-disk.", [], "Add a broker or a disk."),
        ("these disks stay above --max-disk (85%): 2", [], "these disks stay above the disk limit (85%): 2"),
        ("Error: org.apache.kafka.common.errors.PolicyViolationException: No.", [], "Error: No."),
        ("Resume with: kcli reassign apply 7 --throttle 5MB", [THROTTLE], None),
        ("To spread the replicas afterward, use 'kcli reassign balance --topic a'.", [], None),
        (f"{FAIR_SHARE} To fill the new\n  brokers as far as possible, add --to 2.", [], FAIR_SHARE),
        ("--yes  orders-0: 3 -> 0, 3 to read again", [], None),
        ("  notes: not set -> a; b --c", [], None),
    ],
)
def test_a_message_keeps_its_facts_and_its_commands(scene, message, inputs, shown):
    assert scene.editor.page.evaluate(REWORD, [message, inputs]) == (shown or message)


def test_a_preview_works_at_once_after_the_bootstrap_broker_has_died(scene):
    with filled(scene, CASES["topic-setting"]) as dialog:
        scene.cluster.nodes[-1].kill()
        scene.editor.press("Preview")
        expect(dialog.get_by_role("button", name="Cancel")).to_be_visible()
