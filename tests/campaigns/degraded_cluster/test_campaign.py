"""`make smoke` runs a fixed sample of the degraded cluster's command lines; `make thorough` runs all of them."""

import subprocess
import sys

import pytest

from kcli import cli
from tests.campaigns.degraded_cluster import lines
from tests.campaigns.interrupted_changes.scenarios import WITHOUT_SCENARIO
from tests.support import ROOT
from tests.support.project.jobs import action_jobs, changing_jobs, jobs_of
from tests.support.thorough import IS_THOROUGH

WITHOUT_LINE = {
    # These work on files, processes and machines.
    *("completion", "context", "dump-log", "hosts", "jmx", "log", "metadata-shell", "server-start", "server-stop"),
    *("storage", "tools"),
    # What these print depends on the time that they run for.
    *("perf", "producer-perf-test", "consumer-perf-test", "share-consumer-perf-test", "e2e-latency"),
    *("verifiable-producer", "verifiable-consumer", "verifiable-share-consumer", "console-share-consumer"),
}
WITHOUT_ACTION_LINE = {
    # This sends no request.
    "consumer-groups validate-regex",
}


def jobs_in(chosen):
    return jobs_of(line.text for line in chosen)


def test_every_command_and_action_that_changes_a_cluster_has_a_case_in_the_permission_tests():
    assert changing_jobs() - WITHOUT_SCENARIO - jobs_in(lines.CHANGES) == set()


def test_every_action_has_a_case_in_the_permission_tests():
    assert action_jobs() - jobs_in(lines.VIEWS + lines.CHANGES) == WITHOUT_ACTION_LINE


def test_every_tool_that_reads_a_cluster_has_a_case_in_the_permission_tests():
    tools = {name.split()[0] for name in jobs_in(lines.VIEWS + lines.CHANGES)}
    assert cli.COMMANDS.keys() - cli.ALIASES.keys() - tools == WITHOUT_LINE


@pytest.mark.timeout(3600 if IS_THOROUGH else 600)
@pytest.mark.long
def test_commands_print_nothing_false_whatever_permission_is_missing():
    """The campaign runs in a separate process, which replaces the clock and forks for every run."""
    command = [
        sys.executable,
        "-m",
        "tests.campaigns.degraded_cluster",
        *([] if IS_THOROUGH else ["--sample", "--jobs", "1"]),
    ]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}\n{result.stdout}{result.stderr}"
