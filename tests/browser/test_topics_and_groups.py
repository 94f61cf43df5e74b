import time

from playwright.sync_api import expect

from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.support.workloads.clients import consume, create_topic, produce

NOON_UTC_MS = 1_769_860_800_000  # 2026-01-31T12:00Z
HOUR_MS = 3_600_000


def test_rejected_topic_creation_can_be_corrected_in_its_form(editor) -> None:
    editor.go("topics")
    editor.press("Create topic")
    editor.fill({"Name": "wide", "Replication factor": "9"})
    editor.press("Preview")
    expect(editor.dialog).to_contain_text("Unable to replicate the partition 9 time(s)")
    editor.fill({"Replication factor": "2", "Cleanup": "keep the last record of each key"})
    editor.change("Preview", preview="replication factor 2")
    expect(editor.row("Configs", "What happens to old segments")).to_contain_text("this topic")


def test_create_topic_form_requires_a_retention_unit_and_previews_the_retention(editor, cluster) -> None:
    editor.go("topics")
    editor.press("Create topic")
    editor.fill({"Name": "refunds", "Retention": "30"})
    expect(editor.dialog).to_contain_text("Add a unit to 30: 30d")
    dialog = editor.preview("Preview", {"Retention": "30d"})
    expect(dialog).to_contain_text("Records are deleted after 30d")
    expect(dialog).to_contain_text(f"Create refunds at {cluster.options[1].split(',')[0]}")


def test_a_dialog_shows_an_error_once(editor) -> None:
    editor.go("topics")
    editor.press("Create topic")
    editor.fill({"Name": "refunds", "Retention": "30"})
    expect(editor.dialog).to_contain_text("Add a unit to 30")
    editor.press("Preview")
    expect(editor.dialog.get_by_role("status")).to_contain_text("Add a unit to 30")
    assert editor.dialog.inner_text().count("Add a unit to 30") == 1


def test_internal_topics_are_hidden_until_their_checkbox_is_selected(editor, admin, topic: str) -> None:
    require(admin.alter_group_offsets({"hidden": {TopicPartition(topic, 0): CommittedOffset(0)}})["hidden"])
    editor.go("topics")
    editor.shows(topic)
    expect(editor.main).not_to_contain_text("__consumer_offsets")
    editor.fill({"Internal topics": True})
    editor.shows("__consumer_offsets internal")


def test_undoing_a_topic_deletion_restores_the_topic_with_its_configs(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"1", b"2"])
    editor.go("topic", name=topic)
    editor.change("Change max.message.bytes", {"New value": "2MB"}, preview="max.message.bytes: ")
    editor.change("Delete topic", preview="2 records")
    expect(editor.main.get_by_role("heading", level=1)).to_have_text("Topics")
    expect(editor.row("Topics", topic)).to_have_count(0)
    editor.undo_last("2 partitions, replication factor 1, max.message.bytes=2000000")
    expect(editor.main.get_by_role("row").filter(has_text=f"--delete --topic {topic}")).to_contain_text("undone")
    editor.go("topic", name=topic)
    editor.shows("2.0 MB (2000000)")


def test_add_partitions_dialog_increases_the_partition_count(editor, topic: str) -> None:
    editor.go("topic", name=topic)
    editor.change("Add partitions", {"Total partitions": "5"}, preview="from 2 to 5 partitions")
    expect(editor.section("Partitions").get_by_role("rowheader")).to_have_count(5)


def test_a_shorter_retention_shows_what_it_deletes_and_can_be_reset(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"1", b"2", b"3"], timestamp=time.time_ns() // 1_000_000 - 5 * HOUR_MS)
    editor.go("topic", name=topic)
    expect(editor.preview("Change retention.ms", {"New value": "1h"})).to_contain_text("older than 1h: up to 3 now")
    expect(editor.dialog).to_contain_text("-> 1h")
    editor.confirm()
    expect(editor.main.get_by_role("button", name="Change retention.ms")).to_be_focused()
    editor.change("Reset retention.ms", preview="1h -> not set")
    expect(editor.row("Configs", "The age at which a segment is deleted")).to_contain_text("7d (604800000)")


def test_configs_are_copied_to_another_topic(editor, cluster, topic: str) -> None:
    source = create_topic(cluster.bootstrap, segment_ms="60000")
    editor.go("topic", name=source)
    editor.shows("1m (60000)")
    editor.change("Copy configs", {"Target topic": topic}, preview="-> 1m")
    editor.go("topic", name=topic)
    editor.shows("1m (60000)")


def test_delete_records_dialog_can_delete_all_records_of_a_topic(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"1", b"2", b"3"])
    editor.go("topic", name=topic)
    editor.change("Delete records", {"all records": True}, preview="first offset 3: would delete 3 records and keep 0")
    assert consume(cluster.bootstrap, topic, start=3) == []
    expect(editor.main.locator(".tile", has_text="counted in offsets").locator("strong")).to_have_text("0")


def test_delete_records_dialog_says_that_there_is_nothing_to_delete(editor, topic: str) -> None:
    editor.go("topic", name=topic)
    editor.main.get_by_role("button", name="Delete records").click()
    dialog = editor.main.page.get_by_role("dialog")
    dialog.get_by_role("radio", name="all records").click()
    dialog.get_by_role("button", name="Preview").click()
    expect(dialog).to_contain_text("Nothing to change")
    expect(dialog).not_to_contain_text("delete operation")


def test_a_group_is_reset_to_a_local_time_an_offset_and_the_beginning(editor, cluster, admin, topic: str) -> None:
    for hour in range(4):
        produce(cluster.bootstrap, topic, [b"%d" % hour], timestamp=NOON_UTC_MS + hour * HOUR_MS)
    require(admin.alter_group_offsets({"billing": {TopicPartition(topic, 0): CommittedOffset(3)}})["billing"])
    editor.go("group", name="billing")
    editor.shows(topic)
    editor.press("Reset offsets")
    expect(editor.dialog.get_by_role("radio", checked=True)).to_have_count(0)
    editor.press("Close")
    editor.change("Reset offsets", {"a time": True, "Time": "2026-01-31 15:00"}, preview="3 -> 1, repeats 2 records")
    dialog = editor.preview("Reset offsets", {"a time": True, "Time": "yesterday 23:30"})
    expect(dialog).to_contain_text("T23:30:00+02:00")
    editor.press("Cancel")
    editor.press("Close")
    editor.change(
        "Reset offsets", {"an offset": True, "Offset": "2", "Topic": topic, "Partitions": "0"}, preview="skips 1"
    )
    expect(editor.preview("Reset offsets", {"the beginning": True})).to_contain_text("2 -> 0")
    editor.confirm(close=False)
    expect(editor.dialog.locator("pre")).to_contain_text(" ".join(cluster.options))
    editor.press("Close")
    editor.undo_last("0 -> 2")
    assert admin.list_group_offsets(["billing"])["billing"][topic, 0].offset == 2


def test_a_reset_to_a_time_after_the_last_record_calls_no_partition_empty(editor, cluster, admin, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"1"], timestamp=NOON_UTC_MS)
    require(admin.alter_group_offsets({"late": {TopicPartition(topic, 0): CommittedOffset(0)}})["late"])
    editor.go("group", name="late")
    editor.shows(topic)
    editor.preview("Reset offsets", {"a time": True, "Time": "2026-02-01 15:00"})
    editor.confirm(close=False)
    expect(editor.dialog).to_contain_text(f"{topic}-0 has no record at or after that time")
    expect(editor.dialog).not_to_contain_text("is empty")


def test_a_reset_to_the_same_offsets_says_whether_it_changes_anything(editor, cluster, admin, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"1"])
    offsets = {TopicPartition(topic, 0): CommittedOffset(0, leader_epoch=0)}
    require(admin.alter_group_offsets({"unmoved": offsets})["unmoved"])
    editor.go("group", name="unmoved")
    editor.shows(topic)
    editor.change("Reset offsets", {"the beginning": True}, preview="The offsets stay, without their leader epochs.")
    expect(editor.preview("Reset offsets", {"the beginning": True})).to_contain_text("No offset changes.")
    editor.press("Reset offsets")
    expect(editor.dialog.locator(".outcome")).to_have_text("Nothing to change")
    expect(editor.dialog.get_by_role("button", name="Undo")).to_have_count(0)


def test_undoing_a_group_deletion_restores_its_offsets(editor, admin, topic: str) -> None:
    require(admin.alter_group_offsets({"retired": {TopicPartition(topic, 1): CommittedOffset(0)}})["retired"])
    editor.go("group", name="retired")
    editor.shows(topic)
    editor.change("Delete group")
    editor.undo_last(f"{topic}-1")
    assert admin.list_group_offsets(["retired"])["retired"][topic, 1].offset == 0


def test_closing_a_dialog_does_not_navigate_away_from_a_newly_opened_view(editor, admin, topic: str) -> None:
    require(admin.alter_group_offsets({"left": {TopicPartition(topic, 1): CommittedOffset(0)}})["left"])
    editor.go("group", name="left")
    editor.shows(topic)
    editor.preview("Delete group")
    editor.confirm(close=False)
    # The browser fires a dialog's close event some time after it hides the dialog.
    editor.dialog.evaluate("dialog => { dialog.close(); location.hash = '#/changes'; }")
    expect(editor.page.locator("dialog")).to_have_count(0)
    assert editor.page.evaluate("location.hash") == "#/changes"


def test_refresh_keeps_focus_and_reload_keeps_pagination_and_time_range(editor, topic: str) -> None:
    editor.go("topic", name=topic)
    editor.press("Week")
    editor.press("Next")
    editor.page.get_by_label("Filter configs").press("ArrowDown")
    focused = editor.page.evaluate_handle("document.activeElement")
    editor.page.wait_for_function("time => looked.textContent !== time", arg=editor.page.inner_text("#looked"))
    assert focused.evaluate("control => control === document.activeElement && control.textContent") == "Change"
    editor.page.reload()
    expect(editor.section("Configs").get_by_role("status")).to_contain_text("9\u201316 of")
    expect(editor.main.get_by_role("button", name="Week")).to_have_attribute("aria-pressed", "true")
