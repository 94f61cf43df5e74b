"""Help, the names of Kafka's scripts, advice, users' files, and what Windows rejects."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.portable.installed import IS_WINDOWS, only_windows

SUFFIX = ".bat" if IS_WINDOWS else ".sh"
# One process prints all pages, since hundreds of starts would take minutes.
ALL_HELP = """
import click
from kcli import cli
from kcli.command_line import help_page

root = click.Context(cli.cli)
for name in (*cli.COMMANDS, *cli.ALIASES):
    context = click.Context(cli.cli.get_command(root, name), root)
    for word in ("", *help_page.subcommands(context), *(f"--{action}" for action in help_page.actions(context))):
        assert cli.run(f"{name} {word} --help".split()) == 0, (name, word)
"""


def run(kcli, *command):
    return subprocess.run(command, env=kcli.environment, stdin=subprocess.DEVNULL, capture_output=True)


def test_every_command_has_its_help(kcli):
    process = run(kcli, sys.executable, "-X", "utf8", "-c", ALL_HELP)
    assert (process.returncode, process.stderr) == (0, b"")
    assert process.stdout.count(b"Usage: kcli ") > 150


def test_installed_scripts_pass_on_arguments_and_exit_codes(kcli, topic, home):
    directory = home / "my bin"
    kcli("tools install", str(directory))
    script = directory / f"kafka-topics{SUFFIX}"
    listing = run(kcli, script, "--list", "--topic", f"{topic}, other")
    assert (listing.returncode, listing.stdout) == (0, f"{topic}\n".encode())
    failure = run(kcli, script, "--create", "--topic", topic)
    assert failure.returncode == 1
    assert b"org.apache.kafka.common.errors.TopicExistsException" in failure.stderr
    kcli.environment["PATH"] = f"{directory}{os.pathsep}{os.environ['PATH']}"
    assert {script["isKcli"] for script in kcli.json("tools list")["scripts"]} == {True}
    kcli("tools uninstall", str(directory))
    assert os.listdir(directory) == []


def test_the_path_of_a_script_is_a_command(kcli, topic):
    assert kcli(f"{Path('bin', f'kafka-topics{SUFFIX}')} --list --topic {topic}") == f"{topic}\n".encode()


@pytest.mark.parametrize(("time", "records"), [("1970-01-01T00:00", b"a\n"), ("9000-01-01T00:00", b"")])
def test_times_at_the_ends_of_the_calendar(kcli, topic, time, records):
    kcli(f"produce {topic} --value a")
    assert kcli(f"consume {topic} --since {time} --until latest") == records


@only_windows
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_output_that_powershell_has_saved_is_read(kcli, topic, encoding):
    broker = kcli.json("brokers")["brokers"][0]["id"]
    Path("plan.json").write_text(kcli(f"reassign generate {topic} --brokers {broker}").decode(), encoding)
    kcli("reassign execute plan.json --dry-run")
    results = b"".join(kcli(f"perf produce {topic} --num-records {count} --json") for count in (10, 20))
    Path("runs.json").write_text(results.decode(), encoding)
    assert kcli.json("perf merge runs.json")["records"] == 30


@only_windows
def test_single_backslashes_in_properties_are_explained(kcli):
    Path("client.properties").write_text("security.protocol=SSL\nssl.truststore.location=C:\\keys\\ca.pem\n")
    assert "Write a backslash twice" in kcli.error("topics list --command-config client.properties")


@only_windows
def test_advice_is_for_powershell(kcli, name):
    assert 'Get-Content -LiteralPath "a `$b.txt" |' in kcli.error(f"produce {name}", "a $b.txt")
    assert b"Get-Content orders.txt | kcli produce" in kcli("produce --help")
    assert "cluster up" not in kcli.error("up")
    kcli.environment["KCLI_READ_ONLY"] = "1"
    assert "Remove-Item Env:KCLI_READ_ONLY" in kcli.error(f"topics create {name}")


@only_windows
@pytest.mark.parametrize(
    "line",
    [
        "cluster up --brokers 3",
        "cluster run -- go test --help",
        "clone prod",
        "hosts status",
        "metadata-shell ls /",
        "monitor --once",
        "storage format -c server.properties",
        "kafka-server-start.bat server.properties",
        "server-stop",
    ],
)
def test_what_needs_posix_is_rejected_before_any_change(kcli, line, home):
    reason, advice = kcli.error(line).splitlines()
    assert reason.endswith(" does not run on Windows.")
    assert advice == "Use kcli in WSL, or in its container."
    assert os.listdir(home) == []


@only_windows
def test_only_tests_that_start_a_cluster_fail(kcli):
    Path("test_application.py").write_text(
        "import kcli.testing\ndef test_without(): pass\ndef test_with(kcli_cluster): kcli_cluster()\n"
    )
    output = run(kcli, sys.executable, "-m", "pytest", "--basetemp=tmp", "-W", "error").stdout
    assert b"1 failed, 1 passed" in output
    assert b"A local cluster does not run on Windows." in output
    assert b"Use kcli in WSL" in output
