"""Commands run from the monitor, from confirmation prompt to audit log. A --help command stands in for a change."""

import signal
from pathlib import Path

from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.monitor.audit_log import AuditedCommand, AuditLog
from kcli.monitor.command_process import visible_text
from kcli.monitor.command_runner import MAX_RUNNING, Change, CommandRunner
from kcli.monitor.forms.command import FormCommand
from kcli.monitor.forms.targets import Target
from kcli.monitor.monitored_cluster import MonitoredCluster
from tests.support.fake_brokers.scripted import SILENCE, ScriptedBroker
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic

HELP = FormCommand(("topics", "--help"), Target("the cluster"), question="Run it?")
CLUSTER = MonitoredCluster("x", Connection((("localhost", 1),), {}), ("--context", "x"), connect)


def start(runner: CommandRunner, number: int = 0, command: FormCommand = HELP) -> Change:
    audited = AuditedCommand(str(number), "ann", "127.0.0.1", "cluster", "kcli topics --help")
    change = runner.start(command, audited, CLUSTER)
    until(lambda: change.status.question == "Run it?", 60, "the question")
    return change


def reply_to_prompt(change: Change, *, yes: bool) -> str:
    change.answer(yes=yes)
    change.thread.join(60)
    return change.status.state


def test_only_a_confirmed_command_runs_and_is_logged(tmp_path: Path) -> None:
    log, polls = AuditLog(str(tmp_path)), []
    runner = CommandRunner(log, lambda: polls.append("poll"))
    assert reply_to_prompt(start(runner, 1), yes=False) == "declined"
    assert (log.commands("cluster"), polls) == ([], [])
    confirmed = start(runner, 2)
    assert reply_to_prompt(confirmed, yes=True) == "done"
    assert confirmed.status.output.startswith("Usage: kcli topics")
    assert [(entry["id"], entry["user"], entry["event"]) for entry in log.commands("cluster")] == [("2", "ann", "done")]
    assert (log.commands("another"), polls) == ([], ["poll"])


def test_a_command_asks_the_page_even_if_the_monitor_runs_with_ci_set(broker, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("CI", "true")
    topic = create_topic(broker.bootstrap, partitions=1)
    host, _, port = broker.bootstrap.rpartition(":")
    cluster = CLUSTER._replace(connection=Connection(((host, int(port)),), {}))
    command = FormCommand(("topics", "--alter", "--topic", f"{topic}.*", "--partitions", "2"), Target("the topics"))
    audited = AuditedCommand("1", "ann", "127.0.0.1", "cluster", "kcli topics --alter")
    change = CommandRunner(AuditLog(str(tmp_path)), list).start(command, audited, cluster)
    until(lambda: change.status.question, 60, "the question")
    assert "--yes" not in change.status.output
    assert reply_to_prompt(change, yes=False) == "declined"


def test_nothing_runs_if_the_audit_log_cannot_be_written(tmp_path: Path) -> None:
    (tmp_path / "monitor").write_text("")
    change = start(CommandRunner(AuditLog(str(tmp_path)), list))
    assert reply_to_prompt(change, yes=True) == "failed"
    assert change.status.output.startswith("The audit log ")


def test_pending_prompts_are_declined_on_overflow_and_on_shutdown(tmp_path: Path) -> None:
    runner = CommandRunner(AuditLog(str(tmp_path)), list)
    changes = [start(runner, number) for number in range(MAX_RUNNING + 1)]
    changes[0].thread.join(60)
    assert [change.status.state for change in changes[:2]] == ["declined", "asking"]
    runner.stop()
    assert {change.status.state for change in changes} == {"declined"}


def test_truncated_audit_log_line_does_not_corrupt_later_entries(tmp_path: Path) -> None:
    log = AuditLog(str(tmp_path))
    log.add(AuditedCommand("1", "ann", "", "cluster", "kcli a"), "started")
    with open(log.path, "a") as file:
        file.write('{"time":"20')
    log.add(AuditedCommand("2", "bob", "", "cluster", "kcli b"), "started")
    assert [entry["user"] for entry in log.commands("cluster")] == ["bob", "ann"]


def test_carriage_return_in_command_output_overwrites_the_current_line() -> None:
    output = b"Moving a.\r\n\r\x1b[K[##..] 2 of 4\r\x1b[K[####] 4 of 4\r\x1b[KDone.\r\n"
    assert visible_text(output) == "Moving a.\nDone.\n"


def test_stop_interrupts_a_running_command(tmp_path: Path) -> None:
    log = AuditLog(str(tmp_path))
    with ScriptedBroker({"Metadata": SILENCE}) as broker:
        cluster = MonitoredCluster("x", Connection((broker.address,), {}), (), connect)
        audited = AuditedCommand("1", "ann", "127.0.0.1", "cluster", "kcli topics --list")
        change = CommandRunner(log, list).start(
            FormCommand(("topics", "--list"), Target("the cluster")), audited, cluster
        )
        until(lambda: broker.requests, 60, "the command's first request")
        change.stop()
        change.thread.join(60)
    assert (change.status.state, change.exit_code) == ("stopped", 130)
    assert [entry["event"] for entry in log.commands("cluster")] == ["stopped"]


def test_the_audit_log_of_2_0_0_has_no_targets(tmp_path: Path) -> None:
    log = AuditLog(str(tmp_path))
    log.add(AuditedCommand("2", "bob", "", "cluster", "kcli b", "topic b"), "started")
    with open(log.path, "a") as file:
        file.write(
            '{"time":"2026-01-31T12:00:00.000Z","event":"done","id":"1","user":"ann","address":"10.0.0.7",'
            '"cluster":"cluster","command":"kcli a","undo":null}\n'
        )
    assert [entry["target"] for entry in log.commands("cluster")] == ["", "topic b"]


def test_the_audit_log_of_3_0_0_has_the_target_and_the_undo(tmp_path: Path) -> None:
    (tmp_path / "monitor").mkdir()
    Path(__file__).with_name("audit_of_3_0_0.jsonl").copy(tmp_path / "monitor" / "audit.jsonl")
    (entry,) = AuditLog(str(tmp_path)).commands("372wcpzYSBCfxoZHcr2nkQ")
    assert (entry["time"], entry["event"], entry["target"]) == ("2027-01-08T20:31:09.785Z", "done", "topic aunew")
    assert entry["undo"] == {"form": "undo", "journal": "topics", "entry": "20270108-203109"}
    assert entry["summary"] == []


def test_steps_run_until_one_fails_and_keep_their_output(tmp_path: Path) -> None:
    command = HELP._replace(later_steps=(("topics", "--nonsense"), ("acls", "--help")), if_failed="Something remains.")
    change = start(CommandRunner(AuditLog(str(tmp_path)), list), command=command)
    assert reply_to_prompt(change, yes=True) == "failed"
    output = change.status.output
    assert (output[:18], output.endswith("\nSomething remains.\n")) == ("Usage: kcli topics", True)
    assert "Usage: kcli acls" not in output


def test_a_command_that_ends_without_its_prompt_has_changed_nothing(tmp_path: Path) -> None:
    log = AuditLog(str(tmp_path))
    audited = AuditedCommand("1", "ann", "127.0.0.1", "cluster", "kcli topics --help")
    change = CommandRunner(log, list).start(HELP._replace(question=None), audited, CLUSTER)
    change.thread.join(60)
    assert change.status.state == "unneeded"
    assert [(entry["event"], entry["changed"]) for entry in log.commands("cluster")] == [("done", False)]


def test_a_command_that_outlasts_the_shutdown_is_killed_with_an_unknown_result(tmp_path: Path) -> None:
    log = AuditLog(str(tmp_path))
    runner = CommandRunner(log, list)
    with ScriptedBroker({"Metadata": SILENCE}) as broker:
        cluster = MonitoredCluster("x", Connection((broker.address,), {}), (), connect)
        audited = AuditedCommand("1", "ann", "127.0.0.1", "cluster", "kcli topics --list")
        # The command inherits this mask, so it cannot end by the interrupt that precedes the kill.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            runner.start(FormCommand(("topics", "--list"), Target("the cluster")), audited, cluster)
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        until(lambda: broker.requests, 60, "the command's first request")
        runner.stop(timeout_s=0)
    assert [entry["event"] for entry in log.commands("cluster")] == ["unknown"]


def test_a_command_that_has_written_its_result_keeps_it_despite_a_kill(broker, tmp_path: Path) -> None:
    topic = create_topic(broker.bootstrap, partitions=1)
    host, _, port = broker.bootstrap.rpartition(":")
    cluster = CLUSTER._replace(connection=Connection(((host, int(port)),), {}))
    command = HELP._replace(words=("configs", "--alter", "--topic", topic, "--add-config", "retention.ms=-1"))
    audited = AuditedCommand("1", "ann", "127.0.0.1", "cluster", "kcli configs --alter")
    change = CommandRunner(AuditLog(str(tmp_path)), list).start(command, audited, cluster)
    until(lambda: change.status.question, 60, "the question")
    change.kill()  # it hits no process, like a kill just after the command's exit
    assert reply_to_prompt(change, yes=True) == "done"
