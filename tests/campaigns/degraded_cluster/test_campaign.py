"""`make smoke` runs a fixed sample of the degraded cluster's command lines; `make thorough` runs all of them."""

import subprocess
import sys

import pytest

from kcli import cli
from tests.campaigns.degraded_cluster import lines
from tests.campaigns.interrupted_changes.scenarios import WITHOUT_SCENARIO
from tests.support import ROOT
from tests.support.running.parsing import parse
from tests.support.thorough import IS_THOROUGH
from tools.reference import changing_commands, command_contexts

WITHOUT_LINE = {
    # These work on files, processes and machines.
    *("completion", "context", "dump-log", "hosts", "jmx", "log", "metadata-shell", "server-start", "server-stop"),
    *("storage", "tools"),
    # What these print depends on the time that they run for.
    *("perf", "producer-perf-test", "consumer-perf-test", "share-consumer-perf-test", "e2e-latency"),
    *("verifiable-producer", "verifiable-consumer", "verifiable-share-consumer", "console-share-consumer"),
}


def commands_of(chosen):
    names = {}
    for name, context in command_contexts():
        names.setdefault(context.command, set()).add(name)
    return {name for line in chosen for name in names[parse(line.text.partition(" < ")[0]).command]}


def test_every_command_that_changes_a_cluster_has_a_case_in_the_permission_tests():
    assert changing_commands() - WITHOUT_SCENARIO - commands_of(lines.CHANGES) == set()


def test_every_tool_that_reads_a_cluster_has_a_case_in_the_permission_tests():
    tools = {name.split()[0] for name in commands_of(lines.VIEWS + lines.CHANGES)}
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
