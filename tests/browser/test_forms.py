"""What a form shows is what it does. These tests run over all forms, so that a new one cannot differ."""

import re
from collections.abc import Callable, Iterator

import pytest
from playwright.sync_api import Locator, expect

from kcli.monitor.forms import FORM_NAMES
from tests.browser.all_forms import FORMS, Form, Scene, button_of, new_scene, previewed
from tests.support.running.monitor_page import MonitorPage
from tests.support.workloads.clients import create_topic, produce

BALANCE = next(form for form in FORMS if form.name == "balance")
# The view of each form that only reads, what it needs, its button, and its request.
SEARCHES = [
    ("records?name=orders", {}, "Search", "records"),
    ("dead-letters?name=orders.DLT", {}, "Read", "dead-letters"),
    ("security", {"User": "erik", "Name": "archive"}, "Check", "access"),
]


@pytest.fixture(scope="module")
def scene(browser, tmp_path_factory, broker_kind) -> Iterator[Scene]:
    with new_scene(browser, tmp_path_factory.mktemp("forms"), broker_kind) as scene:
        scene.editor.page.set_viewport_size({"width": 1366, "height": 650})
        yield scene


@pytest.fixture
def actions(scene: Scene) -> Iterator[list[str]]:
    """The requests with which the page starts, confirms and stops commands."""
    endpoints = []

    def note(request) -> None:
        endpoints.extend(re.findall(r"/api/(run|answer|stop)\?", request.url))

    scene.editor.page.on("request", note)
    yield endpoints
    scene.editor.page.remove_listener("request", note)


def double_click(button: Locator, in_between: Callable[[], object]) -> None:
    """Click twice at one place. The page has reacted to the first click when `in_between` returns."""
    button.click()
    in_between()
    button.page.mouse.down(click_count=2)
    button.page.mouse.up(click_count=2)


def command_line(editor: MonitorPage, field: Locator, text: str) -> str:
    """Type into a dialog's field, and return the command that the form then stands for."""
    name = field.get_attribute("name")

    def is_for_text(response) -> bool:
        return "/api/line?" in response.url and response.request.post_data_json.get(name, "") == text

    field.fill("?")
    with editor.page.expect_response(is_for_text) as response:
        editor.type(text)
    return response.value.json()["line"]


def previewed_throttle(editor: MonitorPage) -> str:
    text = editor.preview("Preview").inner_text()
    editor.press("Cancel")
    expect(editor.dialog.get_by_role("button", name="Preview")).to_be_visible()
    return re.search(r"^Throttle: .*", text, re.MULTILINE)[0]


def shown_instant(editor: MonitorPage, field: Locator, text: str) -> str:
    """Type into a time field, and return the instant below it, as a command would have it."""
    field.locator("input").click()
    editor.type("")
    expect(field).to_contain_text("Such as")
    editor.page.keyboard.insert_text(text)
    expect(field).to_contain_text("Read as")
    return "T".join(re.search(r"Read as (\S+) (\S+)\.", field.inner_text()).groups())


def test_the_table_has_every_form_of_the_monitor() -> None:
    assert {form.name for form in FORMS} == {*FORM_NAMES}


@pytest.mark.parametrize("form", FORMS, ids=lambda form: form.name)
def test_a_form_sends_what_it_shows_and_a_double_click_does_one_action(scene: Scene, form: Form, actions) -> None:
    editor = scene.editor
    dialog = editor.dialog
    is_prompting = expect(dialog.get_by_role("button", name="Cancel")).to_be_visible
    with button_of(scene, form) as button:
        double_click(button, expect(dialog).to_be_visible if form.values else is_prompting)
        if form.values:
            expect(dialog.locator(".fields :focus")).to_have_count(1)
            editor.fill(form.values)
            for field in dialog.locator("[placeholder]:visible").all():
                gray_line = command_line(editor, field, field.get_attribute("placeholder"))
                if command_line(editor, field, "") != gray_line:  # only a throttle's default is not the monitor's
                    throttle = previewed_throttle(editor)
                    command_line(editor, field, field.get_attribute("placeholder"))
                    assert previewed_throttle(editor) == throttle
            instants = [shown_instant(editor, field, "12h") for field in dialog.locator(".field.time:visible").all()]
            actions.clear()
            with editor.page.expect_response("**/api/run?*") as response:
                double_click(dialog.get_by_role("button", name="Preview"), is_prompting)
            assert {*instants} <= {*response.value.json()["line"].split()}
        is_prompting()
        assert actions == ["run"]


@pytest.mark.parametrize(("view", "values", "button", "endpoint"), SEARCHES)
def test_a_search_reads_its_gray_text_and_its_times_as_it_shows_them(scene: Scene, view, values, button, endpoint):
    editor = scene.editor
    editor.page.goto(f"{scene.monitor.partition('#')[0]}#/{view}")
    form = editor.main.locator("form")
    line = editor.main.locator(".line code", has_not_text="--list").first  # not that of the table of ACLs

    def submit() -> str:
        with editor.page.expect_response(f"**/api/{endpoint}?*"):
            editor.press(button)
        return line.text_content()

    expect(form).to_be_visible()
    editor.fill(values)
    empty_line = submit() if values else line.text_content()  # the others start by themselves
    for field in form.locator("[placeholder]").all():
        field.click()
        editor.type(field.get_attribute("placeholder"))
    assert submit() == empty_line
    for field, text in zip(form.locator(".field.time").all(), ("12h", "-1s"), strict=False):
        shown_instant(editor, field, text)
    submit()
    for reading in form.locator(".reading").all_inner_texts():
        expect(line).to_contain_text("T".join(re.fullmatch(r"Read as (\S+) (\S+)\.", reading).groups()))


def test_a_double_click_continues_a_search_once(scene: Scene) -> None:
    editor = scene.editor
    produce(scene.cluster.bootstrap, create_topic(scene.cluster.bootstrap, "long"), [b"order"] * 200)
    editor.go("records", name="long")
    editor.shows("Read 50 of 200")
    double_click(editor.main.get_by_role("button", name="Show more").first, lambda: editor.shows("Read 100 of 200"))
    expect(editor.main.locator("[aria-busy=true]")).to_have_count(0)
    expect(editor.main.locator(".records li")).to_have_count(100)


def test_bytes_that_are_not_utf8_cannot_be_edited_as_text(scene: Scene) -> None:
    editor = scene.editor
    produce(scene.cluster.bootstrap, create_topic(scene.cluster.bootstrap, "binary"), [b"\xff\xfe\0"], key=b"a\nb")
    editor.go("records", name="binary")
    editor.main.locator(".records summary").click()
    editor.press("Edit and produce")
    for label in ("Key as", "Value as"):
        choices = editor.dialog.get_by_label(label).locator("option")
        expect(choices).to_have_text(["JSON, encoded with a schema", "bytes, in base64", "null"])
    editor.fill({"Value as": "JSON, encoded with a schema"})
    expect(editor.dialog.get_by_label("Value", exact=True)).to_be_empty()
    editor.press("Close")


def test_produce_names_the_partition_and_offers_the_partitioner_of_the_topics_keys(scene: Scene) -> None:
    editor = scene.editor
    create_topic(scene.cluster.bootstrap, "keyed", 6)
    produce(scene.cluster.bootstrap, "keyed", [b"by librdkafka"], key=b"bob", partition=-1)
    editor.go("records", name="keyed")
    dialog = editor.preview("Produce record", {"Key": "bob", "Value": "by the page"})
    expect(dialog).to_contain_text("The record goes to partition 0, by Java's partitioner.")
    expect(dialog).to_contain_text("fit librdkafka's partitioner, which sends this key to partition 2.")
    editor.press("Cancel")
    expect(dialog.get_by_label("Partitioner")).to_be_enabled()
    editor.fill({"Partitioner": "librdkafka's (CRC32)"})
    editor.preview("Preview")
    expect(dialog).to_contain_text("The record goes to partition 2, by librdkafka's partitioner.")
    expect(dialog).not_to_contain_text("Warning")
    editor.confirm()
    expect(editor.main.locator(".records .partition")).to_have_text(["2", "2"])


def test_the_preview_of_a_balance_keeps_its_columns_on_a_phone(scene: Scene) -> None:
    page = scene.editor.page
    size = page.viewport_size
    with previewed(scene, BALANCE) as dialog:
        table = dialog.locator(".columns", has_text="LEADERS")
        height = table.evaluate("table => table.clientHeight")
        page.set_viewport_size({"width": 380, "height": 700})
        assert table.evaluate("table => table.clientHeight") == height
        assert dialog.evaluate("dialog => dialog.scrollWidth <= dialog.clientWidth")
        page.set_viewport_size(size)


def test_a_double_click_confirms_a_balance_and_does_not_stop_it(scene: Scene, actions) -> None:
    with previewed(scene, BALANCE) as dialog:
        actions.clear()  # the page may have declined the preview of an earlier test
        has_started = expect(dialog.get_by_role("button", name="Cancel")).to_be_hidden
        double_click(dialog.get_by_role("button", name="Balance"), has_started)
        expect(dialog.locator(".outcome")).to_have_text("Done")
        assert actions == ["answer"]
