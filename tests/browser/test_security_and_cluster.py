import json
import subprocess
import sys
from contextlib import ExitStack
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from kcli.monitor.passwords import hash_password
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import TRAP, MonitorPage, response_text, running_monitor
from tests.support.servers.broker import kcli
from tests.support.servers.secured import ACCOUNTS
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import create_topic, produce

VIEWS = (
    *("", "topics", "topic", "records", "dead-letters"),
    *("groups", "brokers", "cluster", "security", "sql", "changes", "alerts"),
)


def test_added_scram_user_can_authenticate_and_its_password_is_not_recorded(editor, cluster, monitor: str) -> None:
    editor.go("security")
    editor.change("Add user", {"Name": "ann", "Password": ACCOUNTS["ann"]}, preview="SCRAM-SHA-512")
    client_config = cluster.secured.written("ann.properties", cluster.secured.kcli("SASL_SSL", "ann", "SCRAM-SHA-512"))
    assert kcli("topics", "--list", *cluster.options[:3], client_config).returncode == 0
    assert ACCOUNTS["ann"] not in response_text(monitor, "changes")
    editor.press("Add user")
    editor.fill({"Name": "ann", "Password": "other"})
    editor.press("Preview")
    expect(editor.dialog).to_contain_text("The user ann already exists.")
    expect(editor.dialog.get_by_label("Name", exact=True)).to_be_focused()
    editor.press("Close")
    editor.change("Change password of ann", {"Password": "other"}, preview="Change the password of ann")
    editor.change("Delete the user ann")
    editor.change("Add user", {"Name": "bea", "Password": "sesame"})
    editor.undo_last("SCRAM-SHA-512: (hidden) -> not set")
    editor.go("security")
    expect(editor.section("Users")).to_contain_text("No user has a SCRAM password.")


def test_acls_are_shown_as_sentences_and_the_access_check_shows_the_deciding_acl(editor, topic: str) -> None:
    editor.go("topic", name=topic)
    editor.change(
        "Add ACL",
        {"User": "bob", "consume a topic": True, "Consumer group": "billing"},
        preview="User:bob may consume in the group billing.",
    )
    sentence = f"User:bob may describe and read the topic {topic}."
    expect(editor.section("ACLs")).to_contain_text(sentence)
    editor.go("security")
    editor.fill({"User": "bob", "Name": topic, "Operation": "read"})
    editor.press("Check")
    editor.shows(f"yes User:bob may read the topic {topic}.")
    denial = {"User": "*", "not do something": True, "Name": "shop.", "Match as prefix": True}
    editor.change("Add ACL", {**denial, "read": True, "write": True})
    editor.shows("This ACL decides: Nobody may read any topic that begins with shop.")
    editor.change("Remove the ACL: Nobody may read or write to any topic that begins with shop..")
    editor.change(f"Remove the ACL: {sentence}")
    editor.undo_last("allow User:bob Read")


def test_html_in_a_user_name_is_shown_as_plain_text(editor, admin) -> None:
    admin.alter_client_quotas((("user", TRAP),), {"consumer_byte_rate": 5e6})
    editor.go("security")
    editor.row("Quotas", "<img src=x").get_by_role("button", name="Remove").click()
    expect(editor.dialog).to_contain_text("consumer_byte_rate: 5MB/s")
    editor.confirm()
    assert admin.describe_client_quotas({"user": True}) == {}


def test_quota_can_be_added_and_changed_in_the_browser_and_the_change_undone(editor) -> None:
    editor.go("security")
    editor.change("Add quota", {"Client id": "(default)", "Limit": "10MB"}, preview="--client-defaults")
    editor.change("Change producer_byte_rate of client (default)", {"Limit": "20MB"})
    editor.shows("20.0 MB/s")
    editor.undo_last("producer_byte_rate")
    editor.go("security")
    editor.shows("10.0 MB/s")


def test_a_token_is_created_renewed_and_expired_and_its_secret_is_not_listed(editor, cluster, monitor: str) -> None:
    editor.go("security")
    editor.preview("Create token", {"Maximum lifetime": "2d"})
    editor.confirm(close=False)
    (token,) = json.loads(kcli("delegation-tokens", "--describe", "--output", "json", *cluster.options).stdout)[
        "tokens"
    ]
    expect(editor.dialog).to_contain_text(token["hmac"])
    editor.press("Close")
    editor.change(f"Renew the token {token['id']}", {"For": "1h"})
    assert token["hmac"] not in response_text(monitor, "tokens") + response_text(monitor, "changes")
    editor.change(f"Expire the token {token['id']}")
    editor.shows("There are no tokens.")


def test_changed_broker_config_is_listed_among_configs_that_differ(editor) -> None:
    editor.go("broker", name=1)
    editor.fill({"Filter configs": "log.cleaner.backoff.ms"})
    expect(editor.section("Log directories")).to_contain_text("node-1")
    editor.change("Change log.cleaner.backoff.ms", {"New value": "20s", "this broker": True}, preview="-> 20s")
    editor.go("brokers")
    expect(editor.row("Configs that differ between brokers", "log.cleaner.backoff.ms")).to_contain_text(
        "Broker 1: 20000"
    )


def test_broker_log_level_can_be_changed_from_the_page(editor) -> None:
    editor.go("broker", name=0)
    editor.fill({"Filter log levels": "kafka.request.logger"})
    editor.change("Change the level of kafka.request.logger", {"ERROR": True})
    expect(editor.row("Log levels", "kafka.request.logger")).to_contain_text("ERROR")


def test_a_feature_is_turned_off_and_on_again(editor) -> None:
    editor.go("cluster")
    editor.change("Change streams.version", {"Level": "0"})
    expect(editor.row("Features", "streams.version")).to_contain_text("off")
    editor.undo_last("streams.version")


def test_reassignment_shows_its_progress_and_can_be_stopped(editor, cluster, admin, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"%d" % n + bytes(100_000) for n in range(100)])
    editor.go("topic", name=topic)
    editor.preview("Change replicas", {"Replication factor": "2", "Replication throttle": "20kB"})
    editor.press("Change replicas")
    editor.press("Close")
    editor.go("cluster")
    expect(editor.row("Reassignments", topic).first).to_contain_text("%")
    editor.change("Stop reassignments", preview=f"{topic}-0 stays on ")
    editor.shows("No reassignments are in progress.")
    editor.go("changes")
    expect(editor.main.get_by_role("row").filter(has_text="reassign set-rf 2")).to_contain_text("Stopped")
    assert len(admin.describe_topics([topic])[0].partitions[0].replicas) == 1


def test_stop_in_a_dialog_cancels_its_moves_and_clears_their_throttles(editor, cluster, admin, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"%d" % n + bytes(100_000) for n in range(100)])
    editor.go("topic", name=topic)
    editor.preview("Change replicas", {"Replication factor": "2", "Replication throttle": "20kB"})
    editor.press("Change replicas")
    until(admin.list_partition_reassignments, 60, "the moves")
    editor.press("Stop")
    expect(editor.dialog).to_contain_text("kcli reassign stop")
    expect(editor.dialog.locator(".outcome")).to_have_text("Stopped")
    assert not admin.list_partition_reassignments()
    assert b"throttled" not in kcli("configs", "--describe", "--entity-type", "brokers", *cluster.options).stdout


def test_stop_asks_before_it_cancels_the_moves_of_others(editor, cluster, admin, topic: str, tmp_path) -> None:
    other = create_topic(cluster.bootstrap, f"{topic}.other", 1, 1)
    for name in (other, topic):
        produce(cluster.bootstrap, name, [b"%d" % n + bytes(100_000) for n in range(100)])
    editor.go("topic", name=topic)
    editor.preview("Change replicas", {"Replication factor": "2", "Replication throttle": "20kB per second"})
    editor.press("Change replicas")
    until(admin.list_partition_reassignments, 60, "the moves")
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": other, "partition": 0, "replicas": [0, 1, 2]}]}))
    execute = ("reassign", "--execute", "--additional", "--reassignment-json-file", str(plan), "--throttle", "20000")
    assert kcli(*execute, *cluster.options).returncode == 0
    editor.press("Stop")
    expect(editor.dialog).to_contain_text(f"{other}-0 stays on")
    expect(editor.dialog.get_by_role("button", name="Stop reassignments")).to_be_visible()
    assert other in {move.topic for move in admin.list_partition_reassignments()}
    editor.press("Stop reassignments")
    expect(editor.dialog.locator(".outcome")).to_have_text("Stopped")
    assert not admin.list_partition_reassignments()


def test_a_tab_follows_its_context_and_is_refused_by_the_monitor_of_another(browser, cluster, topic, tmp_path) -> None:
    def set_context(name: str, *options: str) -> None:
        line = [sys.executable, "-m", "kcli", "context", "set", name, *options]
        subprocess.run(line, env={"HOME": str(tmp_path)}, check=True, capture_output=True)

    for name in ("staging", "prod"):
        set_context(name, "--bootstrap-server", cluster.bootstrap)
    options = ("--allow-changes", "--interval", "1", "--port", str(free_port()))
    with ExitStack() as tabs:
        with running_monitor(tmp_path, *options, "--context", "staging", "--also", "prod") as url:
            editor = MonitorPage(tabs.enter_context(open_tab(browser, url)))
            menu = editor.page.get_by_label("Cluster", exact=True)
            menu.press("ArrowDown")
            menu.press("Tab")
            expect(menu).to_have_value("staging")
            editor.go("topic", name=topic)
            editor.preview("Add partitions", {"Total partitions": "3"})
            set_context("staging", "--protected")
            editor.press("Add partitions")
            expect(editor.dialog.locator(".outcome")).to_have_text("Failed")
            expect(editor.page.get_by_role("banner")).to_contain_text("protected")
            editor.fill({"Context name": "prod"})
            editor.press("Preview")
            expect(editor.dialog).to_contain_text("type the name of the context")
            expect(editor.dialog.get_by_label("Context name")).to_be_focused()
            editor.type("staging")
            expect(editor.dialog.get_by_label("Context name")).to_have_value("staging")
            editor.change("Preview")
        with running_monitor(tmp_path, *options, "--context", "prod") as url:
            editor.shows("This page is for staging", "the monitor now shows prod")


def test_viewer_cannot_make_changes_and_editor_changes_are_audited(browser, cluster, tmp_path) -> None:
    passwords = tmp_path / "passwords"
    passwords.write_text(f"{hash_password('look', 'viewer')}\n{hash_password('touch', 'editor')}\n")
    with running_monitor(tmp_path, "--allow-changes", "--password-file", str(passwords), *cluster.options) as url:
        with open_tab(browser, f"{url}#/topics", http_credentials={"username": "bob", "password": "look"}) as page:
            expect(page.get_by_role("banner")).to_contain_text("bob read-only")
            MonitorPage(page).press("Create topic")
            expect(page.get_by_role("dialog")).to_contain_text("The viewer role cannot make changes.")
            assert page.request.post(f"{url}api/run", data={"form": "create-topic", "topic": "bobs"}).status == 403
            assert '<a href="/?cluster=x">' in page.request.get(f"{url}api/sign-in?cluster=x").text()
            page.route("**/api/session*", lambda route: route.fulfill(status=401, body="A password is required."))
            expect(page.get_by_role("button", name="Reload")).to_be_attached()
        with open_tab(browser, f"{url}#/topics", http_credentials={"username": "ann", "password": "touch"}) as page:
            expect(page.get_by_role("banner")).to_contain_text("ann")
            MonitorPage(page).change("Create topic", {"Name": "anns"})
            address = f"?cluster={quote(cluster.options[1], safe='')}#/groups"
            page.goto(f"{url}api/sign-in{address}")
            expect(page).to_have_url(url + address)
            page.goto(f"{url}?cluster=nope")
            MonitorPage(page).shows("This monitor does not show a cluster nope.")
    lines = map(json.loads, (tmp_path / "kcli-kafka/monitor/audit.jsonl").read_text().splitlines())
    assert [(line["user"], line["event"]) for line in lines] == [("ann", "started"), ("ann", "done")]


def test_a_viewer_stays_signed_in_after_cancelling_and_can_become_an_editor(browser, cluster, tmp_path) -> None:
    passwords = tmp_path / "passwords"
    passwords.write_text(f"{hash_password('look', 'viewer')}\n{hash_password('touch', 'editor')}\n")
    # The user's answer to each prompt of the browser. None cancels it.
    answers = [("bob", "look"), None, ("ann", "wrong"), ("ann", "touch")]

    def answer_prompt(event: dict) -> None:
        response = {"response": "CancelAuth"}
        if answer := answers and answers.pop(0):
            response = {"response": "ProvideCredentials", "username": answer[0], "password": answer[1]}
        devtools.send("Fetch.continueWithAuth", {"requestId": event["requestId"], "authChallengeResponse": response})

    options = ("--allow-changes", "--password-file", str(passwords), *cluster.options)
    with running_monitor(tmp_path, *options) as url, browser.new_context() as context:
        page = context.new_page()
        devtools = context.new_cdp_session(page)
        devtools.on("Fetch.authRequired", answer_prompt)
        devtools.on(
            "Fetch.requestPaused",
            lambda event: devtools.send("Fetch.continueRequest", {"requestId": event["requestId"]}),
        )
        devtools.send("Fetch.enable", {"handleAuthRequests": True})
        page.goto(url)
        page.get_by_role("link", name="Sign in as editor").click()
        page.get_by_role("link", name="Go back to the monitor").click()
        expect(page.get_by_role("banner")).to_contain_text("bob read-only")
        page.get_by_role("link", name="Sign in as editor").click()
        expect(page.get_by_role("banner")).to_contain_text("ann")
        page.reload()
        expect(page.get_by_role("banner")).to_contain_text("ann")
        assert answers == []
        devtools.send("Fetch.disable")


def test_each_context_is_listed_once_and_has_a_color_of_its_own(browser, cluster, tmp_path) -> None:
    names = ("a", "h", "prod-east", "prod-west")  # the first two names lead to the same color
    for name in names:
        line = [sys.executable, "-m", "kcli", "context", "set", name, "--bootstrap-server", cluster.bootstrap]
        subprocess.run(line, env={"HOME": str(tmp_path)}, check=True, capture_output=True)
    subprocess.run([*line[:4], "use", "a"], env={"HOME": str(tmp_path)}, check=True, capture_output=True)
    with running_monitor(tmp_path, *(f"--also={name}" for name in names)) as url, open_tab(browser, url) as page:
        menu = page.get_by_label("Cluster", exact=True)
        expect(menu.locator("option")).to_have_text(names)
        hues = set()
        for name in names:
            page.goto(f"{url}?cluster={name}")
            expect(menu).to_have_value(name)
            hues.add(page.evaluate("document.documentElement.style.getPropertyValue('--cluster-hue')"))
        assert len(hues) == len(names)


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_every_view_fits_380_pixels_and_labels_its_controls(browser, monitor: str, topic: str, theme: str) -> None:
    unnamed = """() => [...document.querySelectorAll("main :is(input, select, textarea, button, a, table)")]
        .filter((control) => !control.ariaLabel && !control.labels?.length)
        .filter((control) => !(control.matches("a, button") && control.textContent))
        .map((control) => control.outerHTML)"""
    with open_tab(browser, monitor, viewport={"width": 380, "height": 700}, color_scheme=theme) as page:
        for view in VIEWS:
            MonitorPage(page).go(view, name=topic)
            expect(page.get_by_role("heading", level=1)).to_be_visible()
            expect(page.get_by_role("main")).not_to_contain_text("Loading", use_inner_text=True)
            assert page.evaluate("document.documentElement.scrollWidth") <= 380, view
            assert page.evaluate(unnamed) == [], view
