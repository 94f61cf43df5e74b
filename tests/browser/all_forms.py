"""Every form of the page: where its button is, what to enter, and a cluster on which it has something to change.

Each form has a target of its own, so a test can confirm them all, once and in this order.
"""

import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import NamedTuple

from playwright.sync_api import Browser, Locator, expect

from kcli.client.admin import Admin, connect
from kcli.client.connection import target
from kcli.client.model import TopicPartition
from kcli.client.model.acls import Acl, AclEntry, ResourcePattern
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from tests.browser.conftest import SecuredCluster
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import MonitorPage, response_text, running_monitor
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

NOON_UTC_MS = 1_769_860_800_000  # 2026-01-31T12:00Z, the time of the first record in `dated` and `emptied`
HOUR_MS = 3_600_000


class Scene(NamedTuple):
    """A cluster that has the targets of all forms, its monitor, and an editor two hours ahead of UTC.

    admin   authenticates as the monitor's user
    home    the monitor's home, with its journals and its audit log
    tokens  the ids of the delegation tokens, by the names that FORMS has for them
    """

    editor: MonitorPage
    cluster: SecuredCluster
    admin: Admin
    monitor: str
    home: Path
    tokens: Mapping[str, str]


def run_kcli(cluster: SecuredCluster, home: Path, *words: str) -> None:
    """Run a command as the user who runs the monitor."""
    result = kcli(*words, *cluster.options, HOME=str(home), XDG_STATE_HOME=str(home))
    assert result.returncode == 0, result


@contextmanager
def _opened_record(scene: Scene) -> Iterator[None]:
    scene.editor.main.locator(".records summary").last.click()
    yield


@contextmanager
def _expanded_findings(scene: Scene) -> Iterator[None]:
    scene.editor.shows("--entity-name fixed")
    for summary in scene.editor.main.locator("summary:visible", has_text="Also:").all():
        summary.click()
    yield


@contextmanager
def _change_in_a_terminal(scene: Scene) -> Iterator[None]:
    run_kcli(scene.cluster, scene.home, "topics", "--create", "--topic", "undone", "--if-not-exists")
    yield


@contextmanager
def _slow_reassignment(scene: Scene) -> Iterator[None]:
    produce(scene.cluster.bootstrap, "moving", [b"%d" % n + bytes(100_000) for n in range(100)])
    plan = scene.home / "plan.json"
    plan.write_text(json.dumps({"partitions": [{"topic": "moving", "partition": 0, "replicas": [0, 1, 2]}]}))
    execute = ("reassign", "--execute", "--reassignment-json-file", str(plan), "--throttle", "20000")
    run_kcli(scene.cluster, scene.home, *execute)
    yield
    if scene.admin.list_partition_reassignments():
        run_kcli(scene.cluster, scene.home, "reassign", "stop", "--yes")


class Form(NamedTuple):
    """One way to fill in a form.

    name    the form's name in `kcli.monitor.forms.FORM_NAMES`
    view    the address of its view, after `#/`
    button  the name of the button that opens it
    values  what to enter, as for `MonitorPage.fill`. A form without fields has none, and previews at once
    needs   brings about what else it needs, once its view is open
    """

    name: str
    view: str
    button: str
    values: dict[str, str | bool]
    needs: Callable[[Scene], AbstractContextManager[None]] = lambda scene: nullcontext()


BACKOFF = "log.cleaner.backoff.ms"
LOGGER = "kafka.request.logger"
FORMS = (
    Form("fix", "", "Fix", {}, _expanded_findings),
    Form("create-topic", "topics", "Create topic", {"Name": "created"}),
    Form("delete-topic", "topic?name=deleted", "Delete topic", {}),
    Form("add-partitions", "topic?name=grown", "Add partitions", {"Total partitions": "2"}),
    Form(
        "empty-topic",
        "topic?name=emptied",
        "Delete records",
        {"the records before a time": True, "Before": "2026-01-31 15:00"},
    ),
    Form("topic-setting", "topic?name=configured", "Change retention.ms", {"New value": "9d"}),
    Form("copy-settings", "topic?name=dated", "Copy configs", {"Target topic": "copied"}),
    Form("send", "records?name=orders", "Produce record", {"Value": "new"}),
    Form("send-again", "records?name=orders", "Produce again", {"Topic": "copied"}, _opened_record),
    Form("replay", "dead-letters?name=orders.DLT", "Replay all", {"Original topic": "orders"}),
    Form(
        "reset",
        "group?name=billing",
        "Reset offsets",
        {"a time": True, "Time": "2026-01-31 15:00", "Topic": "dated"},
    ),
    Form("delete-group", "group?name=retired", "Delete group", {}),
    Form(
        "broker-setting",
        f"broker?name=1&settings.find={BACKOFF}",
        f"Change {BACKOFF}",
        {"New value": "20s", "this broker": True},
    ),
    Form("log-level", f"broker?name=1&loggers.find={LOGGER}", f"Change the level of {LOGGER}", {"FATAL": True}),
    Form("add-user", "security", "Add user", {"Name": "bea", "Password": "sesame"}),
    Form("set-password", "security", "Change password of dora", {"Password": "other"}),
    Form("delete-password", "security", "Delete the user erik", {}),
    Form(
        "add-acl",
        "security",
        "Add ACL",
        {"User": "bob", "consume a topic": True, "Name": "orders", "Consumer group": "billing"},
    ),
    Form("remove-acl", "security", "Remove the ACL: User:erik may read the topic archive.", {}),
    Form("add-quota", "security", "Add quota", {"Client id": "batch", "Limit": "10MB"}),
    Form("quota", "security", "Change request_percentage of user dora", {"Limit": "20"}),
    Form("create-token", "security", "Create token", {"Renewer": "dora"}),
    Form("renew-token", "security", "Renew the token {renewed}", {"For": "1h"}),
    Form("expire-token", "security", "Expire the token {expired}", {}),
    Form("feature", "cluster", "Change streams.version", {"Level": "0"}),
    Form("undo", "changes", "Undo the last change", {"topics": True}, _change_in_a_terminal),
    Form("stop-moves", "cluster", "Stop reassignments", {}, _slow_reassignment),
    Form("set-replicas", "topic?name=uneven", "Change replicas", {"Replication factor": "2"}),
    Form("balance", "cluster", "Balance", {"Replication throttle": "50MB"}),
    Form("drain", "cluster", "Drain brokers", {"Brokers": "0"}),
)


def _create_targets(cluster: SecuredCluster, admin: Admin, home: Path) -> dict[str, str]:
    """Create what the forms change, and return the ids of the tokens."""
    for topic in ("deleted", "grown", "configured", "copied", "orders", "orders.DLT", "moving"):
        create_topic(cluster.bootstrap, topic, 1, 2)
    create_topic(cluster.bootstrap, "fixed", 1, 2, unclean_leader_election_enable="true")
    run_kcli(cluster, home, "topics", "--create", "--topic", "uneven", "--replica-assignment", ",".join("0" * 9))
    for topic in ("dated", "emptied"):
        create_topic(cluster.bootstrap, topic, 1, 2, retention_ms="-1")
        for hour in range(3):
            produce(cluster.bootstrap, topic, [b"%d" % hour], timestamp=NOON_UTC_MS + hour * HOUR_MS)
    produce(cluster.bootstrap, "orders", [b"first"], key=b"ann")
    produce(cluster.bootstrap, "orders.DLT", [b"failed"], headers={"__connect.errors.topic": "orders"})
    for group in ("billing", "retired"):
        require(admin.alter_group_offsets({group: {TopicPartition("dated", 0): CommittedOffset(3)}})[group])
    for user in ("dora", "erik"):
        run_kcli(cluster, home, "configs", "--alter", "--user", user, "--add-config", "SCRAM-SHA-512=[password=sesame]")
    admin.alter_client_quotas((("user", "dora"),), {"request_percentage": 50})
    acl = Acl(ResourcePattern("TOPIC", "archive", "LITERAL"), AclEntry("User:erik", "*", "READ", "ALLOW"))
    require(admin.create_acls([acl])[acl])
    return {name: admin.create_delegation_token(None, (), -1).id for name in ("renewed", "expired")}


@contextmanager
def new_scene(browser: Browser, directory: Path, broker_kind: type[Node]) -> Iterator[Scene]:
    """Start a cluster that other tests do not share, since a drain or a balance changes all of it."""
    cluster = SecuredCluster(directory, broker_kind)
    for node in cluster.nodes:
        node.properties["offsets.topic.replication.factor"] = "2"  # so that one of three brokers can be drained
    home = directory / "home"
    home.mkdir()
    try:
        cluster.up()
        with connect(target.connection(cluster.options[1], cluster.options[3])) as admin:
            tokens = _create_targets(cluster, admin, home)
            with running_monitor(home, "--interval", "2", "--allow-changes", *cluster.options) as url:
                until(lambda: "orders" in response_text(url, "topic-names"), 60, "a poll")
                with open_tab(browser, url, timezone_id="Africa/Johannesburg") as page:
                    yield Scene(MonitorPage(page), cluster, admin, url, home, tokens)
    finally:
        for node in cluster.nodes:
            node.kill()


@contextmanager
def button_of(scene: Scene, form: Form) -> Iterator[Locator]:
    """Open the form's view, and yield its button. On exit, close its dialog."""
    page = scene.editor.page
    page.goto("about:blank")
    page.goto(f"{scene.monitor.partition('#')[0]}#/{form.view}")
    if form.view.startswith(("topic?", "group?")):  # their forms show what the view has loaded
        expect(scene.editor.main.locator(".tile").first).to_be_visible()
    with form.needs(scene):
        scope = scene.editor.main
        if form.name == "fix":
            scope = scope.locator(".line", has_text="--entity-name fixed")
        yield scope.get_by_role("button", name=form.button.format(**scene.tokens), exact=True).first
        page.keyboard.press("Escape")
        expect(scene.editor.dialog).to_have_count(0)


@contextmanager
def filled(scene: Scene, form: Form) -> Iterator[Locator]:
    """Open a form, fill it in, and yield its dialog."""
    with button_of(scene, form) as button:
        with scene.editor.page.expect_request("**/api/line?*") as request:
            button.click()
        assert request.value.post_data_json["form"] == form.name
        scene.editor.fill(form.values)
        yield scene.editor.dialog


@contextmanager
def previewed(scene: Scene, form: Form) -> Iterator[Locator]:
    """Yield a form's dialog once it prompts for confirmation."""
    with filled(scene, form) as dialog:
        if form.values:
            scene.editor.press("Preview")
        expect(dialog.get_by_role("button", name="Cancel")).to_be_visible()
        yield dialog
