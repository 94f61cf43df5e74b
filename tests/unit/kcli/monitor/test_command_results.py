"""The verdicts on the results that real commands write, on a cluster in memory."""

import json

import pytest

from kcli.command_line.options import RESULT_FILE
from kcli.monitor.command_results import CommandResult, Verdict, verdict_of
from kcli.monitor.command_runner import ChangeStatus
from tests.support.fake_admin.world import Script
from tests.support.running.terminal import TerminalText

ACL = "--allow-principal User:ann --topic a --operation Read"
RESET = "consumer-groups --reset-offsets --group g --topic a --execute --to-offset"


@pytest.fixture
def script(tmp_path, monkeypatch):
    monkeypatch.setenv(RESULT_FILE, str(tmp_path / "result"))
    script = Script(tmp_path)
    script("broker 1 2\ntopic a 1:1:1\nlog a 0 0 9\nset a retention.ms=5000\nsteps 1")
    script("group g Classic consumer Empty\ncommit g a 0 1")
    return script


@pytest.fixture
def verdict(script, tmp_path):
    def run(line, *, was_to_change=True):
        script(f"kcli {line}")
        result = CommandResult(**json.loads((tmp_path / "result").read_text().splitlines()[-1]))
        return verdict_of(line.split()[0], result, was_to_change=was_to_change)

    return run


@pytest.mark.parametrize(
    ("line", "state"),
    [
        ("configs --alter --topic a --add-config retention.ms=5000 --dry-run", "unneeded"),
        ("configs --alter --topic a --add-config retention.ms=6000 --dry-run", "done"),
        ("configs --alter --user ann --add-config SCRAM-SHA-512=[password=a] --dry-run", "done"),
        ("configs copy a a --dry-run", "unneeded"),
        (f"acls --add {ACL} --dry-run", "done"),
        (f"acls --remove {ACL} --dry-run", "unneeded"),
        (f"{RESET} 1", "unneeded"),
        (f"{RESET} 2", "done"),
        ("delete-records --topic a --before-offset 0 --dry-run", "unneeded"),
        ("delete-records --topic a --before-offset 1 --dry-run", "done"),
        ("topics --create --topic a", "failed"),
        ("reassign set-rf 2 --topic a --yes --interval 1", "done"),
    ],
)
def test_the_result_says_whether_a_command_changes_anything(verdict, line, state):
    assert verdict(line) == Verdict(state)


@pytest.mark.parametrize("line", ["reassign stop --yes", "reassign set-rf 1 --topic a --yes", "topics undo"])
def test_a_command_that_ends_without_its_prompt_has_nothing_to_change(verdict, line):
    verdict("topics --create --topic b")
    verdict("topics undo --yes")
    assert verdict(line, was_to_change=False) == Verdict("unneeded")


def test_an_undo_that_leaves_out_what_its_preview_names_is_done(verdict, script):
    script("broker 3\ntopic b 1:1:1 1:1:1")
    verdict("reassign set-rf 2 --topic b --yes --interval 1")
    partitions = script.world.topics["b"].partitions
    moved = partitions[0]._replace(replicas=(2, 3), isr=(2, 3), leader=2)
    script.world.topics["b"] = script.world.topics["b"]._replace(partitions=(moved, partitions[1]))
    assert verdict("reassign rollback --yes --interval 1") == Verdict(
        "done", ("Left out b-0, which another command has reassigned.",)
    )


def test_a_stopped_run_does_not_count_the_partitions_that_were_in_place(verdict, script):
    plan = {"version": 1, "partitions": [{"topic": "b", "partition": index, "replicas": [2]} for index in range(3)]}
    script(f"topic b 1:1:1 1:1:1 2:2:2\nfile plan.json {json.dumps(plan)!r}")
    script("steps never\nat 5 signal SIGINT")
    state, summary = verdict("reassign apply plan.json --yes --interval 1")
    assert (state, summary[0]) == ("stopped", "Reassigned 0 of 2 partitions.")


def test_a_stop_that_only_clears_a_throttle_is_done(verdict, script):
    plan = {"version": 1, "partitions": [{"topic": "a", "partition": 0, "replicas": [2]}]}
    script(f"file plan.json {json.dumps(plan)!r}")
    script("kcli reassign-partitions --execute --reassignment-json-file plan.json --throttle 1000\nfinish")
    assert verdict("reassign stop --yes", was_to_change=False) == Verdict("done")


def test_a_deletion_of_records_has_their_count(verdict, monkeypatch):
    monkeypatch.setattr("sys.stdin", TerminalText("y\n"))
    assert verdict("delete-records --topic a --before-offset 3") == Verdict("done", ("Deleted 3 records.",))


@pytest.mark.parametrize(
    "result", [CommandResult(None, has_failed=True, is_uncertain=True), CommandResult({"unconfirmed": 1}, True)]
)
def test_a_change_without_a_response_has_an_unknown_result(result):
    assert verdict_of("console-producer", result, was_to_change=True) == Verdict("unknown")


@pytest.mark.parametrize(
    ("run_state", "cancellation_state", "state", "summary"),
    [
        ("stopped", "asking", "asking", ("cancellation",)),
        ("running", "done", "running", ()),
        ("stopped", "done", "stopped", ("run", "cancellation")),
        ("stopped", "unneeded", "stopped", ("run", "cancellation")),
        ("done", "unneeded", "done", ("run", "cancellation")),
        ("stopped", "failed", "failed", ("run", "cancellation")),
        ("stopped", "declined", "stopped", ("run",)),
    ],
)
def test_a_stopped_reassignment_and_its_cancellation_have_one_result(run_state, cancellation_state, state, summary):
    run = ChangeStatus(run_state, "", None, {"form": "undo"}, ("run",))
    status = run.after_cancellation(ChangeStatus(cancellation_state, "", None, None, ("cancellation",)))
    assert (status.state, status.summary, bool(status.undo)) == (state, summary, "run" in summary)
