"""`make smoke` and `make release-check` report each part truthfully."""

import os
import re
import signal
import subprocess
import sys

import pytest
import yaml

from tests.campaigns import checks
from tests.campaigns.checks import Part
from tests.support import ROOT
from tests.support.machines.systems import linux_only, need_program
from tests.support.waiting import until

# The only part starts a daemon, which reads the pipe `gate`.
INTERRUPTIBLE_RUN = """
import pathlib, sys
from tests.campaigns import checks

checks.BUILD = pathlib.Path(sys.argv.pop())
checks.PARTS = {"daemon": checks.Part(f"sh -c 'setsid cat > /dev/null {checks.BUILD}/gate & wait'")}
sys.exit(checks.main())
"""


def test_parts_after_a_failed_one_still_run_and_the_summary_lists_all(tmp_path, capfd):
    parts = {
        "broken": Part("sh -c 'echo a record is lost; exit 3'"),
        "impossible": Part("false", lambda: pytest.skip("There is no Java here")),
        "uninstalled": Part("no-such-program --version"),
        "working": Part("echo no anomalies"),
    }
    assert checks.run_parts("smoke", parts, tmp_path) == 1
    output, summary = capfd.readouterr().out.split("Summary:\n")
    assert "    a record is lost\n" in output
    *rows, _minutes, cause, advice = summary.splitlines()
    assert [(*row.split()[:2], row.partition(" s  ")[2]) for row in rows] == [
        ("broken", "FAILED", "exit code 3"),
        ("impossible", "skipped", "There is no Java here"),
        ("uninstalled", "skipped", "no-such-program is not on the PATH"),
        ("working", "passed", "no anomalies"),
    ]
    assert cause == "broken: a record is lost"
    assert "To repeat: make smoke PART='broken'" in advice


def test_the_output_ends_with_the_names_of_the_failed_tests(tmp_path, capfd):
    test_file = tmp_path / "test_log.py"
    test_file.write_text("def test_read(): pass\ndef test_append(): assert False\n")
    parts = {"tests": Part(f"{checks.PYTEST} --basetemp {tmp_path / 'temporary'} {test_file}")}
    assert checks.run_parts("smoke", parts, tmp_path) == 1
    minutes, cause, _advice = capfd.readouterr().out.splitlines()[-3:]
    assert minutes.startswith("The parts took")
    assert re.match(r"tests: FAILED \S*::test_append", cause)


@pytest.mark.parametrize(("check", "exit_code"), [("smoke", 0), ("release-check", 1)])
def test_only_the_release_check_needs_a_machine_that_can_run_each_part(check, exit_code, tmp_path):
    parts = {"impossible": Part("true", lambda: pytest.skip("There is no Java here")), "working": Part("true")}
    assert checks.run_parts(check, parts, tmp_path) == exit_code


def test_a_part_fails_even_if_its_caller_tells_make_to_ignore_errors(tmp_path, monkeypatch):
    (tmp_path / "Makefile").write_text("broken: ; exit 3\n")
    monkeypatch.setenv("MAKEFLAGS", "i")
    assert checks.run_part("broken", Part(f"{need_program('make')} -C {tmp_path}"), tmp_path).status == checks.FAILED


def test_the_end_of_a_part_spares_the_other_processes_of_its_caller(tmp_path):
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as bystander:
        assert checks.run_part("working", Part("true"), tmp_path).status == checks.PASSED
    assert bystander.returncode == 0


def test_the_nightly_workflow_runs_each_campaign():
    """A campaign is a package of tests/campaigns with a `__main__`, or a module that a part runs."""
    jobs = yaml.safe_load((ROOT / ".github/workflows/campaigns.yml").read_text())["jobs"]
    targets = [target for row in jobs["campaign"]["strategy"]["matrix"]["include"] for target in row["targets"].split()]
    rules = dict(re.findall(r"^([a-z-]+):(.*(?:\n\t.*)*)", (ROOT / "Makefile").read_text(), re.MULTILINE))
    nightly_words = re.findall(r"[\w.]+", " ".join(rules[target] for target in targets))
    jobs_of_chaos = {f"tests.campaigns.chaos.{word}" for word in re.findall(r"\w+", rules["chaos-jobs"])}
    campaigns = {f"tests.campaigns.{path.parent.name}" for path in (ROOT / "tests/campaigns").glob("*/__main__.py")}
    campaigns.update(re.findall(r"tests\.campaigns\.\S+", " ".join(part.command for part in checks.PARTS.values())))
    assert campaigns - {*nightly_words, *jobs_of_chaos} == set()


def open_if_read(pipe):
    """Return the descriptor of a pipe's writing end as soon as a process reads from it."""
    try:
        return os.open(pipe, os.O_WRONLY | os.O_NONBLOCK)
    except OSError:
        return None


def has_lost_its_reader(descriptor):
    try:
        os.write(descriptor, b".")
    except BrokenPipeError:
        return True
    return False


@pytest.mark.long
@linux_only("the campaigns need /proc")
@pytest.mark.parametrize(
    ("stop_signal", "exit_code"), [(signal.SIGINT, 130), (signal.SIGTERM, 130), (signal.SIGKILL, -signal.SIGKILL)]
)
def test_an_interrupted_run_leaves_no_daemon(tmp_path, stop_signal, exit_code):
    need_program("setsid")
    gate = tmp_path / "gate"
    os.mkfifo(gate)
    with subprocess.Popen([sys.executable, "-c", INTERRUPTIBLE_RUN, "smoke", tmp_path], cwd=ROOT) as process:
        descriptor = until(lambda: open_if_read(gate), 60, "the daemon")
        process.send_signal(stop_signal)
    assert process.returncode == exit_code
    until(lambda: has_lost_its_reader(descriptor), 60, "the end of the daemon")
    os.close(descriptor)
