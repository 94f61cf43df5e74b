"""The target of each form changes between its preview and its confirmation."""

import re
import socket

import pytest

from kcli.changes import journal
from kcli.client.connection import Connection, contexts
from kcli.doctor.model import CRITICAL, Finding
from kcli.errors import BrokerError, UsageError
from kcli.monitor import command_runner
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.command_requests import OWN_USER, Editor
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.forms import FIX, FORM_NAMES
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.state import DoctorResult
from kcli.text import shell_commands
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script
from tests.support.waiting import until
from tests.unit.kcli.monitor.form_examples import EXAMPLES, fields_of

ANN = Editor("ann", "127.0.0.1")
FIX_LINE = "kcli configs --alter --entity-type topics --entity-name a --add-config min.insync.replicas=1"
EXAMPLE_FIELDS = {fields["form"]: fields for fields in map(fields_of, EXAMPLES)} | {
    FIX: {"form": FIX, "line": FIX_LINE},
    "undo": {"form": "undo", "journal": "configs"},
    "reset": fields_of("reset group=g to=end topic=a"),
    "broker-setting": fields_of("broker-setting broker=1 scope=cluster setting=num.io.threads value=4"),
    "set-replicas": fields_of("set-replicas topic=a replicas=2"),
    "delete-topic": fields_of("delete-topic topic=a"),
    "create-topic": fields_of("create-topic topic=c"),
    "set-password": fields_of("set-password user=bob mechanism=SCRAM-SHA-256"),
    "delete-password": fields_of("delete-password user=bob mechanism=SCRAM-SHA-256"),
}
FORMS = {name: EXAMPLE_FIELDS[name] | {"password": "sesame"} for name in FORM_NAMES}
# The name of each form's target, and what somebody else does to it after the preview. Without the latter, that needs
# real brokers: see tests/browser/test_stale_plans.py and test_stale_previews.py.
RECREATE = "recreate a"
TARGETS = {
    "create-topic": ("topic c", "topic c 1:1:1"),
    **dict.fromkeys(
        ("delete-topic", "add-partitions", "empty-topic", "send", "send-again", "set-replicas"), ("topic a", RECREATE)
    ),
    "topic-setting": ("b of topic a", RECREATE),
    "broker-setting": (
        "num.io.threads of all brokers",
        "kcli configs --alter --broker-defaults --add-config num.io.threads=5",
    ),
    "log-level": ("root of broker 1", None),
    "copy-settings": ("the configs of topic b", "recreate b"),
    "reset": ("the offsets of group g", RECREATE),
    "delete-group": ("group g", "group g Classic consumer Empty\ncommit g a 0 1"),
    "add-user": ("user ann", "kcli configs --alter --user ann --add-config SCRAM-SHA-512=[password=own]"),
    **dict.fromkeys(
        ("set-password", "delete-password"),
        ("user bob", "kcli configs --alter --user bob --add-config SCRAM-SHA-512=[password=own]"),
    ),
    "add-acl": ("the ACLs of User:ann", None),
    "remove-acl": ("the ACLs of User:*", None),
    "add-quota": (
        "request_percentage of user ann",
        "kcli configs --alter --user ann --add-config request_percentage=7",
    ),
    "quota": (
        "producer_byte_rate of the default user, client-id c",
        "kcli configs --alter --user-defaults --client c --add-config producer_byte_rate=7",
    ),
    "create-token": ("a new token of User:ann", None),
    **dict.fromkeys(("renew-token", "expire-token"), ("token t", None)),
    "drain": ("the replicas on brokers 3, 4", None),
    "balance": ("the replicas of all topics", None),
    "stop-moves": ("all reassignments in progress", None),
    "feature": ("the feature a", None),
    "undo": ("the last change: alter topic a: min.insync.replicas not set -> 2", None),
    "replay": ("the original topics of the records in a", RECREATE),
    FIX: ("min.insync.replicas of topic a", "set a min.insync.replicas=3"),
}
TOPIC_FORMS = [form for form, (_, change) in TARGETS.items() if change == RECREATE]


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    script = Script(tmp_path)
    script("broker 1\ntopic a 1:1:1\ntopic b 1:1:1")
    script("kcli configs --alter --topic a --add-config min.insync.replicas=2")
    script.world.passwords["bob"] = {"SCRAM-SHA-256": 4096}
    return script


@pytest.fixture
def port():
    """A port that refuses connections, so that a command that runs by mistake reaches nothing."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.fixture
def cluster(script, port):
    return MonitoredCluster("x", Connection((("127.0.0.1", port),), {}), (), lambda _: script.world)


@pytest.fixture
def doctor_loop(cluster):
    doctor_loop = DoctorLoop(cluster.take_snapshot)
    finding = Finding("replication", CRITICAL, "", commands=(tuple(FIX_LINE.split()[1:]),), fixable=True)
    doctor_loop.result = DoctorResult(0, (finding,))
    return doctor_loop


@pytest.fixture
def commands(script, cluster, doctor_loop, tmp_path):
    poll_loop = PollLoop(script.world, str(tmp_path), 10, doctor_loop=doctor_loop)
    poll_loop.run_once()
    return Endpoints(poll_loop, cluster, AuditLog(str(tmp_path))).commands


def preview(commands, fields):
    """Start a form's command at a question, since its process could not reach the simulated cluster."""
    command = commands.command(fields)._replace(question="Run it?", dry_run=False, sends=None)
    change = commands.start(command, ANN, fields)
    until(lambda: change.status.question, 60, "the question")
    return change


def refusal(commands, change):
    commands.answer({"id": change.audited.id, "yes": "true"}, ANN)
    change.thread.join(60)
    assert (change.status.state, commands.changes({})["rows"]) == ("failed", [])
    return change.status.output


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("level", ["read-only", "protected"])
def test_a_context_is_marked_after_the_preview(commands, port, form, level):
    change = preview(commands, FORMS[form])
    contexts.save(contexts.Contexts(None, {"prod": {"bootstrap-server": f"127.0.0.1:{port}", "protection": level}}))
    assert f"The cluster of context 'prod' is {level}" in refusal(commands, change)


@pytest.mark.parametrize("form", FORM_NAMES)
def test_every_form_names_its_target_and_rejects_another(commands, script, form):
    name, other_change = TARGETS[form]
    change = preview(commands, FORMS[form])
    assert commands.status({"id": change.audited.id}, ANN)["target"] == name
    if other_change is None:
        change.stop()
        change.thread.join(60)
        return
    if (topic := other_change.removeprefix("recreate ")) in script.world.topics:
        script.world.topics[topic] = script.world.topics[topic]._replace(id="AAAAAAAAAAAAAAAAAAABAg")
    else:
        script(other_change)
    assert re.search("after the preview|already exists|Somebody else has added", refusal(commands, change))


def test_the_fix_of_a_finding_of_the_doctor_has_its_config_as_its_target(commands, doctor_loop, script):
    script("broker 2 3\ntopic c 1:123:123\nset c min.insync.replicas=3")
    doctor_loop.run_once()
    lines = [shell_commands.line(words, ()) for finding in doctor_loop.result.findings for words in finding.commands]
    line = next(line for line in lines if "--entity-name c" in line)
    assert commands.command({"form": FIX, "line": line}).target.name == "min.insync.replicas of topic c"


@pytest.mark.parametrize(
    ("user", "mechanism", "is_warned"),
    [("bob", "SCRAM-SHA-256", True), ("bob", "PLAIN", False), ("ann", "SCRAM-SHA-256", False)],
)
def test_a_change_of_the_monitors_own_user_gets_a_warning(commands, cluster, user, mechanism, is_warned):
    module = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
    jaas = f'org.apache.kafka.common.security.{module} required username="{user}" password="x";'
    cluster.connection.configs.update(
        {"security.protocol": "SASL_SSL", "sasl.mechanism": mechanism, "sasl.jaas.config": jaas}
    )
    assert (OWN_USER in commands.command(FORMS["delete-password"]).meaning) == is_warned


@pytest.mark.parametrize(("form", "topic"), [*((form, "a") for form in (*TOPIC_FORMS, FIX)), ("copy-settings", "b")])
def test_a_topic_is_recreated_after_the_preview(commands, script, form, topic):
    change = preview(commands, FORMS[form] | {"topic": "a"})
    script.world.topics[topic] = script.world.topics[topic]._replace(id="AAAAAAAAAAAAAAAAAAABAg")
    assert refusal(commands, change) == f"Topic '{topic}' was deleted or recreated after the preview\n"


def test_a_topic_is_created_after_the_preview_of_its_creation(commands, script):
    change = preview(commands, FORMS["create-topic"] | {"topic": "c"})
    script("topic c 1:1:1")
    assert refusal(commands, change) == "Topic 'c' was created after the preview\n"


@pytest.mark.parametrize(
    ("form", "owner", "name"),
    [
        ("quota user=ann client=(default)", "--user ann --client-defaults", "request_percentage"),
        ("add-quota ip=10.0.0.1", "--ip 10.0.0.1", "connection_creation_rate"),
        ("broker-setting broker=1 scope=broker", "--broker 1", "num.io.threads"),
        ("broker-setting broker=1 scope=cluster", "--broker-defaults", "num.io.threads"),
        ("topic-setting topic=a", "--topic a", "min.insync.replicas"),
        ("copy-settings topic=a to=b", "--topic a", "min.insync.replicas"),
        ("copy-settings topic=a to=b", "--topic b", "min.insync.replicas"),
    ],
)
def test_a_config_is_changed_after_the_preview(commands, script, form, owner, name):
    change = preview(commands, fields_of(f"{form} setting={name} value=5"))
    script(f"kcli configs --alter {owner} --add-config {name}=7")
    assert refusal(commands, change).startswith(f"Somebody else has changed {name} after the preview")


def test_a_change_of_another_config_keeps_a_preview_valid(commands, script):
    change = preview(commands, fields_of("quota user=ann setting=request_percentage value=5"))
    script("kcli configs --alter --user ann --add-config producer_byte_rate=7")
    change.check_again()
    change.stop()
    change.thread.join(60)
    assert change.status.state == "declined"


def test_add_never_replaces_a_user(commands, script):
    change = preview(commands, FORMS["add-user"])
    script("kcli configs --alter --user ann --add-config SCRAM-SHA-512=[iterations=4096,password=own]")
    assert refusal(commands, change).startswith("The user ann already exists")
    with pytest.raises(UsageError, match="The user ann already exists"):
        preview(commands, FORMS["add-user"])


def test_no_undo_is_offered_for_an_entry_that_has_only_deleted_a_password(script, tmp_path, monkeypatch):
    def undo_after(line):
        with open(tmp_path / "receipts", "w+b") as receipts:
            monkeypatch.setenv(journal.RECEIPTS, receipts.name)
            script(line)
            return command_runner._undo_form(receipts)

    assert undo_after("kcli configs --alter --user ann --add-config SCRAM-SHA-512=[password=a]")["journal"] == "configs"
    assert undo_after("kcli configs undo --yes") is None


def test_stopping_the_preview_of_a_drain_cancels_no_reassignment(commands):
    change = preview(commands, FORMS["drain"])
    assert commands.stop({"id": change.audited.id}, ANN)["id"] == change.audited.id
    change.thread.join(60)
    assert commands.changes({})["rows"] == []


def test_a_new_password_never_brings_back_a_deleted_user(commands, script):
    change = preview(commands, FORMS["set-password"])
    del script.world.passwords["bob"]
    assert refusal(commands, change).startswith("The user bob does not exist")


def test_a_group_starts_after_the_preview_of_its_reset(script):
    script.world.alter_group_offsets = lambda offsets: {
        group: dict.fromkeys(offsets[group], BrokerError(ErrorCode.UNKNOWN_MEMBER_ID)) for group in offsets
    }
    script("group g Classic consumer Empty\nlog a 0 0 9\ncommit g a 0 1")
    assert "The group has active members. Stop them" in script("kcli groups reset g --to latest")
