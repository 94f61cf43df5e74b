"""The whole program: its commands, its help, its exit codes."""

import re
from pathlib import Path

import click
import pytest

from kcli import cli
from kcli.command_line import old_names
from kcli.commands import topics
from tests.support.fake_admin.world import Script, World, run
from tests.support.fake_brokers.scripted import ScriptedBroker

ROOT = Path(__file__).parents[3]


def tools(command: click.Command, path: str) -> list[tuple[str, click.Command]]:
    """Return (path, command) for the command and, if it is a group, for all its subcommands."""
    commands = [(path, command)]
    if isinstance(command, click.Group):
        for name, inner in command.commands.items():
            commands += tools(inner, f"{path} {name}")
    return commands


def every_tool() -> list[tuple[str, click.Command]]:
    commands = []
    for name in cli.COMMANDS:
        command = cli.cli.get_command(click.Context(cli.cli), name)
        assert command
        commands += tools(command, name)
    return commands


def test_the_readme_lists_every_command_once() -> None:
    table = (ROOT / "docs/reference/overview.md").read_text().partition("| command |")[2].partition("\n\n")[0]
    named = re.findall(r"`([a-z0-9-]+)`", "".join(line.split("|")[1] for line in table.splitlines()[2:]))
    assert sorted(cli.ALIASES.get(name, name) for name in named) == sorted(cli.COMMANDS)


def test_no_two_options_of_a_command_set_the_same_parameter() -> None:
    for path, command in every_tool():
        # A command keeps the help option of its first context.
        context = click.Context(command, **cli.cli.context_settings)
        names = [parameter.name for parameter in command.get_params(context)]
        assert sorted(names) == sorted(set(names)), path


def test_without_a_command_the_help_is_printed(tmp_path: Path) -> None:
    out, err, code = run([], None, tmp_path)
    assert (out, code) == ("", 1)
    assert err == run(["--help"], None, tmp_path)[0]


def test_tracebacks_are_printed_only_with_debug(tmp_path: Path) -> None:
    line = ["topics", "--create", "--topic", "a", "--partitions", "0"]
    assert "Traceback" not in run(line, World(), tmp_path)[1]
    for place in (0, 1, len(line)):
        out, err, code = run([*line[:place], "--debug", *line[place:]], World(), tmp_path)
        assert ("Traceback" in err, "The partitions must be greater than 0" in out, code) == (True, True, 1)


def test_econnrefused_error_suggests_starting_a_cluster(tmp_path: Path) -> None:
    with ScriptedBroker({}) as broker:
        pass
    host, port = broker.address
    out, err, code = run(["topics", "--list", "--bootstrap-server", f"{host}:{port}"], None, tmp_path)
    assert (out, code) == ("", 1)
    assert err.splitlines() == [
        f"No broker answers at {host}:{port}",
        "Start one with 'kcli cluster up', or specify yours with --bootstrap-server HOST:PORT.",
    ]


@pytest.mark.parametrize(
    ("words", "same"),
    [
        ("help", "--help"),
        ("help topics", "topics --help"),
        ("version", "--version"),
        ("run-class org.apache.kafka.tools.GetOffsetShell --help", "get-offsets --help"),
        ("kafka-run-class.sh kafka.admin.TopicCommand --help", "topics --help"),
        ("bin/kafka-run-class.sh -daemon -name kafkaServer kafka.Kafka", "server-start -daemon"),
    ],
)
def test_command_names_borrowed_from_other_programs_work_as_aliases(tmp_path: Path, words: str, same: str) -> None:
    assert run(words.split(), None, tmp_path) == run(same.split(), None, tmp_path)


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("status --dir x", "Did you mean 'cluster status'?"),
        ("tpoics --list", "Did you mean 'topics'?"),
        ("frobnicate", "Try 'kcli --help'."),
        ("topics erase orders", f"Specify an action first: {', '.join(topics.ACTIONS)}, history, undo."),
        ("topics descibe", "Did you mean describe?"),
        ("acls --remove orders", "Did you mean --topic orders?"),
        ("topics --list --broker-list a:1", "--broker-list is --bootstrap-server now."),
        ("topics --list --consumer.config f", "--consumer.config is --command-config now."),
        ("console-consumer --offsets 5", "Did you mean --offset?"),
        ("get-offsets --offsets 5", "Kafka removed this option"),
        ("kafka-consumer-offset-checker.sh --group g", "Run: kcli groups describe GROUP"),
        ("bin/kafka-preferred-replica-election.sh", "Write 'leader-election preferred' instead."),
        ("connect-standalone.sh a.properties", "Use Apache Kafka's script"),
        ("run-class kafka.tools.MirrorMaker", "Use Apache Kafka's connect-mirror-maker.sh"),
        ("run-class com.example.Tool", "Use Apache Kafka's kafka-run-class.sh."),
        ("run-class -name a -loggc", "Each tool is also a kcli command"),
        ("kafka-run-class.sh --help", "Each tool is also a kcli command"),
        ("binwindowskafka-topics.bat --list", "Write 'topics' instead."),
        (
            "zookeeper-server-start.sh zookeeper.properties",
            "KRaft clusters do not need it. To start one: kcli cluster up",
        ),
        ("producer-perf-test --request-num-acks 1", "It is now a client config: --command-property acks=all"),
        ("topics --create --disable-rack-aware", "Racks are always used."),
        ("topics --list --new-consumer", "There is only one consumer implementation now. Omit the option."),
        ("topics --list --zookeeper a:1", "Kafka 4.0 removed ZooKeeper. Specify the brokers instead: "),
    ],
)
def test_old_command_names_get_advice_with_the_current_name(tmp_path: Path, line: str, advice: str) -> None:
    _, err, code = run(line.split(), None, tmp_path)
    assert code == 1
    assert err.splitlines()[-1].startswith(advice)


def test_empty_command_config_value_is_an_error(tmp_path: Path) -> None:
    _, err, code = run(["topics", "--list", "--command-config", ""], None, tmp_path)
    assert (err.splitlines()[0], code) == ("--command-config requires a file name, but its value is empty", 1)


@pytest.mark.parametrize(
    "line",
    [
        "topics --list",
        "cluster cluster-id",
        "cluster unregister --id 1",
        "metadata-quorum describe --status",
        "reassign-partitions --list",
        "consumer-groups --list",
        "console-consumer --topic a",
        "verifiable-producer --topic a",
        "verifiable-consumer --topic a --group-id a",
        "producer-perf-test --topic a --num-records 1 --record-size 1 --throughput 1",
    ],
)
def test_empty_bootstrap_server_does_not_fall_back_to_the_context(tmp_path: Path, line: str) -> None:
    """An empty address must not select the cluster of the current context."""
    run(["context", "set", "prod", "--bootstrap-server", "prod:1"], None, tmp_path)
    out, err, code = run([*line.split(), "--bootstrap-server", ""], World(), tmp_path)
    assert "No resolvable bootstrap urls given in bootstrap.servers" in out + err
    assert code == 1


@pytest.mark.parametrize("name", ["securty.protocol", "sasl.mechansim", "ssl.trustore.location", "bootstrap.server"])
def test_mistyped_security_config_prevents_the_connection(tmp_path: Path, name: str) -> None:
    _, err, code = run(["topics", "--list", "--command-property", f"{name}=SSL"], World(), tmp_path)
    assert err.startswith(f"Unknown config {name}: ")
    assert code == 1


@pytest.mark.parametrize(
    ("words", "code", "has_note"),
    [
        (["create", "fares\r"], 1, True),
        (["create", "fares\r", "refunds\r"], 1, True),
        (["describe", "fares\r"], 1, True),
        (["describe", "fares"], 1, False),
        (["describe", "orders\r"], 0, False),
    ],
)
def test_a_failure_points_out_a_carriage_return_in_an_argument(tmp_path, words, code, has_note) -> None:
    script = Script(tmp_path)
    script("broker 1\ntopic orders 1:1:1")
    _, err, exit_code = run(["topics", *words], script.world, tmp_path)
    assert (exit_code, "carriage return" in err) == (code, has_note)


def test_suggestions_for_commonly_guessed_command_names_are_existing_commands() -> None:
    named = {words.split()[0] for words in old_names.COMMON_GUESSES.values()}
    assert named <= {*cli.COMMANDS, *cli.ALIASES}
