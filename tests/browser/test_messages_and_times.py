"""The page shows what a command says, in the words of its fields, and reads times in the browser's zone."""

import json

import pytest
from playwright.sync_api import expect

from kcli.client.model.acls import Acl, AclEntry, ResourcePattern
from kcli.client.model.results import require
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, response_text
from tests.support.servers.broker import kcli
from tests.support.waiting import until
from tests.support.workloads.clients import consume, create_topic, produce

NOON_UTC_MS = 1_769_860_800_000  # 2026-01-31T12:00Z
DENIAL = {"User": "fay", "not do something": True, "read": True}


@pytest.mark.parametrize(
    ("values", "warning"),
    [
        ({**DENIAL, "Client address": "localhost"}, "No client matches the host localhost"),
        ({**DENIAL, "Name": "orders-*"}, 'start with orders-: enter orders- and select "Match as prefix"'),
        (
            {"User": "fay", "consume a topic": True, "Consumer group": "*", "Match as prefix": True},
            'With "Match as prefix", * matches only names that start with *',
        ),
    ],
)
def test_the_warning_about_an_acl_is_in_sight_before_the_confirmation(editor, topic, values, warning):
    editor.go("topic", name=topic)
    dialog = editor.preview("Add ACL", values)
    expect(dialog.get_by_text(warning)).to_be_in_viewport(ratio=1)
    expect(dialog).not_to_contain_text("ResourcePattern")


def test_a_user_has_its_own_acls_and_those_of_everybody(editor, admin, user, topic):
    entries = [("User:dora", "*", "READ", "ALLOW"), ("User:dorah", "*", "READ", "ALLOW")]
    entries += [("User:*", "*", "WRITE", "ALLOW"), ("User:dora", "localhost", "READ", "DENY")]
    for error in admin.create_acls(
        [Acl(ResourcePattern("TOPIC", topic, "LITERAL"), AclEntry(*entry)) for entry in entries]
    ).values():
        require(error)
    editor.go("security")
    editor.main.get_by_role("link", name="dora", exact=True).click()
    editor.shows("Only the ACLs that apply to dora")
    expect(editor.row("ACLs", topic)).to_contain_text(["Everybody may write", "User:dora may read", "matches nothing"])
    expect(editor.section("ACLs")).not_to_contain_text("dorah")
    editor.fill({"User": "dora", "Name": topic, "Operation": "read"})
    editor.press("Check")
    editor.shows(f"yes User:dora may read the topic {topic}.")


def test_a_command_that_changes_nothing_says_so(editor, cluster, topic):
    def changes_nothing(button, values):
        editor.press(button)
        if values:
            editor.fill(values)
            editor.press("Preview")
        expect(editor.dialog.locator(".outcome")).to_have_text("Nothing to change")
        editor.press("Close")

    editor.go("topic", name=topic)
    editor.change("Add ACL", DENIAL)
    changes_nothing("Add ACL", DENIAL)
    editor.change("Change retention.ms", {"New value": "9d"})
    editor.shows("9d (777600000)")
    changes_nothing("Change retention.ms", {"New value": "9d"})
    changes_nothing("Change replicas", {"Replication factor": "1"})
    removal = f"Remove the ACL: User:fay may not read the topic {topic}."
    expect(editor.main.get_by_role("button", name=removal)).to_be_visible()
    assert kcli("acls", "--remove", "--topic", topic, "--force", *cluster.options).returncode == 0
    changes_nothing(removal, None)


def test_an_undo_names_its_user_and_keeps_a_later_password(editor, cluster, admin, monitor):
    def mechanisms():
        return [credential.mechanism for credential in admin.describe_user_scram_credentials().get("gus", ())]

    editor.go("security")
    editor.change("Add user", {"Name": "User:gus", "Password": "first"}, preview="Target: user gus")
    editor.change("Change password of gus", {"Password": "second", "Mechanism": "SCRAM-SHA-256"}, preview="is deleted")
    until(lambda: mechanisms() == ["SCRAM-SHA-256"], 60, "one password")
    editor.change("Change password of gus", {"Password": "third", "Mechanism": "SCRAM-SHA-512"})
    editor.go("changes")
    editor.main.get_by_role("button", name="Undo kcli configs --alter --user gus").click()
    expect(editor.dialog).to_contain_text("The password of gus was changed again")
    editor.press("Close")
    editor.go("security")
    editor.change("Add quota", {"Quota": "Request time", "User": "User:gus", "Limit": "50%"})
    editor.go("changes")
    editor.change("Undo the last change", {"configs and quotas": True}, preview="Restore these values of user gus")
    assert json.loads(response_text(monitor, "changes"))["rows"][0]["target"].startswith(
        "the last change: alter user gus"
    )
    second_password = ("configs", "--alter", "--user", "gus", "--add-config", "SCRAM-SHA-256=[password=other]")
    assert kcli(*second_password, *cluster.options).returncode == 0
    editor.go("security")
    editor.change("Delete the user gus")
    until(lambda: not mechanisms(), 60, "the deletion")


def test_every_spelling_of_a_time_is_read_in_the_browsers_zone(browser, monitor, topic):
    readings = {
        **dict.fromkeys(
            ("2026-01-31 12", "2026-01-31T1200", "20260131T12:00:00", "2026-01-31 11:00Z"), "01-31 12:00:00+01"
        ),
        **dict.fromkeys(("2026-07-31 9:00", "2026-07-31 08:00 +01:00"), "07-31 09:00:00+02"),
        "2026-07-31 09:00:00,5": "07-31 09:00:00.005+02",
        "2026-03-29 02:30": "03-29 03:30:00+02",  # the clocks skip that hour
        "2026-07-31": "07-31 00:00:00+02",
        str(NOON_UTC_MS): "01-31 13:00:00+01",
    }
    with open_tab(browser, monitor, timezone_id="Europe/Berlin") as page:
        editor = MonitorPage(page)
        editor.go("records", name=topic)
        since, until_field = (page.get_by_label(label, exact=True) for label in ("Since", "Until"))
        for typed, reading in readings.items():
            editor.fill({"Since": typed})
            expect(since).to_have_accessible_description(f"Read as 2026-{reading}:00.")
        for typed in ("yesterday 7:05", "yesterdayT07:05", "7:05"):
            editor.fill({"Since": typed})
            expect(page.locator(".reading").first).to_contain_text(" 07:05:00+0")
        editor.fill({"Since": "2026-01-31 14:00", "Until": "2026-02-31"})
        expect(page.locator(".reading").last).to_contain_text("is not a time")
        editor.fill({"Since": "today 23:59:59", "Until": "13:00"})
        expect(page.locator(".reading").last).to_contain_text("moved to the next day")
        expect(until_field).to_have_value("13:00")


def test_sql_reads_and_shows_times_in_the_browsers_zone(editor, cluster, topic):
    for minutes in (0, 90):
        produce(cluster.bootstrap, topic, [b"%d" % minutes], timestamp=NOON_UTC_MS + 60_000 * minutes)
    editor.go("sql")
    editor.fill({"Query": f"""SELECT timestamp FROM "{topic}" WHERE timestamp > '2026-01-31 15:00'"""})
    editor.press("Run")
    editor.shows("1 row.", "2026-01-31 15:30:00+02", "your time zone, Africa/Johannesburg")


def test_the_preview_of_a_replay_names_what_it_leaves_and_holds_no_lock(editor, cluster, topic):
    queue = create_topic(cluster.bootstrap, f"{topic}.DLT")
    for headers in ({"__connect.errors.topic": topic}, {"__connect.errors.topic": "gone"}, {}):
        produce(cluster.bootstrap, queue, [b"failed"], headers=headers)
    editor.go("dead-letters", name=queue)
    dialog = editor.preview("Replay all", {"At most": "all"})
    expect(dialog).to_contain_text("Topic gone does not exist")
    expect(dialog).to_contain_text('For a custom header, fill in "Original topic header"')
    editor.page.reload()
    editor.change(f"Replay records without a reason from {topic}", {"At most": "all"})
    assert len(consume(cluster.bootstrap, topic)) == 1


def test_a_limited_replay_does_not_send_other_records_than_its_preview(editor, cluster, topic):
    queue = create_topic(cluster.bootstrap, f"{topic}.DLT")
    produce(cluster.bootstrap, queue, [b"first", b"second"], headers={"__connect.errors.topic": topic})
    editor.go("dead-letters", name=queue)
    colleague = MonitorPage(editor.page.context.new_page())
    colleague.page.goto(editor.page.url)
    editor.preview("Replay all", {"At most": "1"})
    colleague.change("Replay all", {"At most": "1"})
    editor.confirm_in_vain("Another run has replayed records of this topic while the prompt was open")


def test_a_record_with_custom_headers_is_replayed_and_shows_its_stack_trace(editor, cluster, topic):
    queue = create_topic(cluster.bootstrap, f"{topic}.DLT")
    produce(cluster.bootstrap, queue, [b"two\r\nlines"], headers={"from": topic, "why": "Boom\n\tat Main"})
    editor.go("dead-letters", name=queue, originHeader="from", reasonHeader="why")
    editor.main.get_by_role("link", name="Records").first.click()
    editor.main.locator(".records summary").click()
    expect(editor.main.locator(".record")).not_to_contain_text("\\u0009")
    editor.change(f"Replay to {topic}", {"Even if already replayed": True})
    editor.fill({"Text": "never submitted"})
    editor.main.locator(".records summary").click()
    editor.press(f"Repair and produce to {topic}")
    editor.fill({"Value as": "bytes, in base64"})
    expect(editor.dialog.get_by_label("Value", exact=True)).to_have_value("dHdvDQpsaW5lcw==")
    editor.fill({"Value as": "text, with CRLF line ends"})
    editor.fill({"Value": "three\nshort\nlines"})
    editor.change("Preview")
    editor.shows("1 record; there are no more")
    repaired = [record for partition in (0, 1) for record in consume(cluster.bootstrap, topic, partition=partition)]
    assert sorted((record.value, len(record.headers)) for record in repaired) == [
        (b"three\r\nshort\r\nlines", 0),
        (b"two\r\nlines", 1),
    ]
