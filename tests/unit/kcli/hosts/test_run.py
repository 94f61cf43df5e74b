"""Which hosts `kcli hosts run` selects, and what they get as their command."""

import json
import os
import shlex

import pytest

from tests.support.machines.systems import linux_only
from tests.support.running import in_process
from tests.support.servers.nodes import CLUSTER_ID

pytestmark = linux_only("a shell script plays ssh")


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Run `kcli hosts run WORDS` with an ssh that only prints its destination and its command."""
    (tmp_path / "ssh").write_text('#!/bin/sh\nwhile [ $# -gt 2 ]; do shift; done\necho "$1 runs $2"\n')
    (tmp_path / "ssh").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    for name, host in (("cluster.yaml", "h1"), ("other", "h9")):
        hosts = f"hosts: {{{host}: {{id: 1, roles: [broker, controller]}}}}"
        (tmp_path / name).write_text(f"version: 1\ncluster_id: {CLUSTER_ID}\n{hosts}\n")
    (tmp_path / "compose.yaml").write_text("services: {}\n")
    os.mkfifo(tmp_path / "pipe")

    def run_words(words):
        result = in_process.kcli(["hosts", "run", *shlex.split(words)], b"", tmp_path)
        return result.stdout.decode(), result.stderr.decode(), result.returncode

    return run_words


@pytest.mark.parametrize(
    ("words", "option"),
    [
        ("./stop.sh --host h1 --yes", "--host h1"),
        ("./stop.sh --host=h1", "--host h1"),
        ("./stop.sh --host h1 now", "--host h1"),
        ("./stop.sh --host=db --file=other now", "--file other"),
        ("psql --host=h1 --json", "--host h1"),
        ("psql --host h1 -p 5432", "--host h1"),
        ("--yes psql --host=h1", "--host h1"),
        ("./stop.sh --host=h1 --yes", "--host h1"),
        ("./stop.sh --yes --host=h1", "--host h1"),
        ("./stop.sh --host h1 --dry-run --json", "--host h1"),
        ("./stop.sh --host h1 -y", "--host h1"),
        ("./stop.sh --host h1 --yes=true", "--host h1"),
        ("./stop.sh --host h1 --output=yaml", "--host h1"),
        ("'rm -r data' --host=h1", "--host h1"),
        ("'sync;reboot' --host=h1", "--host h1"),
        ("'rm -r data' --file=other", "--file other"),
        ("--host h1 ./stop.sh --file other --yes", "--file other"),
        ("--file=other ./stop.sh --host h9 --yes", "--host h9"),
        ("./stop.sh --host h9 --yes --file other", "--host h9"),
    ],
)
def test_a_command_that_names_a_host_or_an_inventory_is_refused(run, words, option):
    assert run(words) == (
        "",
        f"{option} would be passed to the remote command, and would not select the hosts. Nothing was run.\n"
        "Put kcli's options before the command. If this one is for the command, put -- before the command.\n",
        1,
    )


@pytest.mark.parametrize(
    "words",
    [
        "psql --host=db",
        "'psql --host=h1'",
        "sh -c 'psql --host=h1'",
        "psql --host db --yes",
        "psql --host db -p 5432",
        "psql --user h1 --yes",
        "'mysql -u x' --host=db",
        "'mysql -u x' --user=h1",
        "'mysql -u x' --json",
        "'docker compose' --file=compose.yaml",
        "'psql -q' --file=missing.sql",
        "'psql -q' --file=pipe",
        "'./register.sh --host h1 --yes'",
    ],
)
def test_other_options_reach_the_remote_command(run, words):
    assert run(words) == (f"h1 runs {words}\n".replace("'", ""), "", 0)


@pytest.mark.parametrize(
    ("words", "output"),
    [
        ("-- ./register.sh --host h1 --yes", "h1 runs ./register.sh --host h1 --yes"),
        ("--host h1 ./register.sh --host h1 --yes", "h1 runs ./register.sh --host h1 --yes"),
        ("--yes -- psql --host=h1", "h1 runs psql --host=h1"),
        ("-- psql --host h1 -p 5432", "h1 runs psql --host h1 -p 5432"),
        ("df -h --json --host h9 --file other", "h9 runs df -h --json"),
    ],
)
def test_options_of_kcli_and_of_the_command_can_be_combined(run, words, output):
    assert run(words) == (f"{output}\n", "", 0)


def test_a_line_that_begins_with_another_option_has_only_options_of_kcli(run):
    (host,) = json.loads(run("--json 'df -h' --file=other --yes")[0])["hosts"]
    assert host["stdout"] == ["h9 runs df -h"]


def test_a_command_is_required(run):
    assert run("--host h1") == ("", "Missing argument 'COMMAND'.\nTry 'kcli hosts run --help'.\n", 1)


def test_the_usage_line_has_the_options_before_the_command(run):
    assert run("--help")[0].startswith("Usage: kcli hosts run [OPTIONS] COMMAND\n")
