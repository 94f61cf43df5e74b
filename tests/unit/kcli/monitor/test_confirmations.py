"""The target of each form changes between its preview and its confirmation."""

import socket

import pytest

from kcli.changes import journal
from kcli.client.connection import Connection, contexts
from kcli.errors import BrokerError, UsageError
from kcli.monitor import command_runner
from kcli.monitor.audit_log import AuditLog
from kcli.monitor.command_requests import Editor
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.endpoints import Endpoints
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.text import shell_commands
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script
from tests.support.waiting import until
from tests.unit.kcli.monitor.form_examples import EXAMPLES, fields_of

ANN = Editor("ann", "127.0.0.1")
FORMS = {fields["form"]: fields | {"password": "sesame"} for fields in map(fields_of, EXAMPLES)}
FORMS["set-password"]["user"] = "bob"
TOPIC_FORMS = sorted({fields["form"] for fields in map(fields_of, EXAMPLES) if "topic" in fields} - {"create-topic"})


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    script = Script(tmp_path)
    script("broker 1\ntopic a 1:1:1\ntopic b 1:1:1")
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
    return DoctorLoop(cluster.take_snapshot)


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


@pytest.mark.parametrize("level", ["read-only", "protected"])
def test_a_context_is_marked_after_the_preview_of_a_fix(commands, script, doctor_loop, port, level):
    script("broker 2\ntopic c 2:12:12")
    doctor_loop.run_once()
    (words,) = [words for finding in doctor_loop.result.findings if finding.fixable for words in finding.commands]
    change = preview(commands, {"form": "fix", "line": shell_commands.line(words, ())})
    contexts.save(contexts.Contexts(None, {"prod": {"bootstrap-server": f"127.0.0.1:{port}", "protection": level}}))
    assert f"The cluster of context 'prod' is {level}" in refusal(commands, change)


@pytest.mark.parametrize(("form", "topic"), [*((form, "a") for form in TOPIC_FORMS), ("copy-settings", "b")])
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

    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    assert undo_after("kcli configs --alter --user ann --add-config SCRAM-SHA-512=[password=a]")["journal"] == "configs"
    assert undo_after("kcli configs undo") is None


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
