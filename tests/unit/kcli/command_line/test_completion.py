"""Tab completion in shells."""

import re
from pathlib import Path

import click
import pytest

from kcli import cli
from kcli.client.model.groups import GroupListing
from kcli.command_line.completion import completions
from kcli.command_line.option_types import ListOf
from tests.support.fake_admin.world import World, run
from tools.reference import command_contexts


def cluster_with(*topics: str, groups: tuple[str, ...] = ()) -> World:
    world = World()
    for topic in topics:
        world.add(topic, [])
    world.groups.update({group: GroupListing(group, "Classic", "consumer", "Empty") for group in groups})
    return world


@pytest.fixture
def offered(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Return a function that lists the completions of a line. The current context is dev; prod has other names."""
    for variable in ("XDG_CONFIG_HOME", "XDG_STATE_HOME"):
        monkeypatch.setenv(variable, str(tmp_path))
    for name in ("dev", "prod"):
        run(["context", "set", name, "--bootstrap-server", f"{name}:1"], None, tmp_path)
    clusters = {
        "dev": cluster_with("orders", groups=("payments", "pay\nrm")),
        "prod": cluster_with("origins", groups=("payroll",)),
    }

    def offer(line: str) -> list[str]:
        *words, incomplete = line.split(" ")
        items = completions(cli.cli, words, incomplete, lambda connection: clusters[connection.bootstrap[0][0]])
        return [item.value if item.type == "plain" else f"<{item.type}>" for item in items]

    return offer


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("top", "topics"),
        ("help top", "topics"),
        ("cl", "client-metrics clone cluster"),
        ("nonsense ", ""),
        ("topics des", "describe"),
        ("topics u", "undo"),
        ("leader-election pre", "preferred"),
        ("topics delete pays or", "orders"),
        ("acls re", "remove"),
        ("dead-letters ", "replay orders"),
        ("cluster sta", "status start"),
        ("topics --describe --under-r", "--under-replicated-partitions"),
        ("topics list --js", "--json"),
        ("topics describe -t orders --topic", "--topic-id --topics-with-overrides"),
        ("topics --describe --output js", "json"),
        ("topics --list --command-config ", "<file>"),
        ("reassign apply pl", "<file>"),
        ("manifest apply a.yaml ", "<file>"),
        ("server-start ", "<file>"),
        ("dump-log 000", "<file>"),
        ("cluster up --dir ", "<dir>"),
        ("topics --context d", "dev"),
        ("context use ", "dev prod"),
        ("context set p", "prod"),
        ("clone p", "prod"),
        ("topics --topic or", "orders"),
        ("topics --topic=or", "--topic=orders"),
        ("topics describe ", "orders"),
        ("topics --describe or", "orders"),
        ("produce orders ", ""),
        ("kafka-topics.sh --topic or", "orders"),
        ("consume or", "orders"),
        ("consume -o -5 or", "orders"),
        ("produce -t ", "orders"),
        ("consume orders -g ", "payments"),
        ("consume --unread-by ", "payments"),
        ("lag ", "payments"),
        ("consumer-groups describe ", "payments"),
        ("consumer-groups --describe --state --group ", "payments"),
        ("configs --describe --entity-type groups --entity-name ", "payments"),
        ("dead-letters orders replay --origin ", "orders"),
        ("log-dirs --topic-list pays,or", "pays,orders"),
        ("topics --context prod --topic or", "origins"),
        ("consume -b prod:1 or", "origins"),
        ("transactions -b prod:1 describe-producers or", "origins"),
        ("topics --context nowhere --topic or", ""),
        ("copy orders --to-topic or", "orders"),
        ("copy orders --to-context prod --to-topic or", "origins"),
        ("cluster up --from prod --topic ", "origins"),
        ("clone prod -g ", "payroll"),
        ("topics --create --config retention.", "retention.bytes retention.ms"),
        ("configs --alter --topic a --add-config a=1,retention.m", "a=1,retention.ms"),
        ("configs --alter --entity-type users --add-config prod", "producer_byte_rate"),
        ("configs --alter --broker 0 --delete-config log.retention.h", "log.retention.hours"),
        ("console-consumer --formatter-property print.k", "print.key"),
        ("console-producer --reader-property parse.k", "parse.key"),
        ("topics --command-property sasl.mech", "sasl.mechanism"),
    ],
)
def test_tab_completion_offers_only_valid_words(offered, line: str, words: str) -> None:
    assert offered(line) == words.split()


@pytest.mark.parametrize(
    ("line", "tool"), [("topics undo ", "topics"), ("undo ", "acls"), ("reassign undo 2", "reassign-partitions")]
)
def test_journal_entries_are_completed_newest_first(offered, tmp_path: Path, line: str, tool: str) -> None:
    directory = tmp_path / "kcli-kafka" / "journal" / tool
    directory.mkdir(parents=True)
    for entry in ("20261222-101500", "20261223-090000"):
        (directory / f"{entry}.json").write_text("{}")
    assert offered(line) == ["20261223-090000", "20261222-101500"]


NAMED_THING = re.compile(r"(?<![a-z])(topics?|groups?|subject|schema|context|entry)(?![a-z])", re.IGNORECASE)
# These options only contain such a word; their values are not names.
NO_NAMES = re.compile(r"--(group-(type|protocol|instance-id|remote-assignor)|topic-id|schema-registry)|^partition ")


def placeholder(param):
    return param.metavar or getattr(param.type, "placeholder", None)


def test_all_topic_group_schema_and_context_parameters_have_completion() -> None:
    missing = [
        f"{name}: {description}"
        for name, context in command_contexts()
        for param in context.command.params
        if NAMED_THING.search(description := f"{max(param.opts, key=len)} {placeholder(param)}")
        and (param.type is click.STRING or isinstance(param.type, ListOf))
        and not (NO_NAMES.search(description) or param._custom_shell_complete)
    ]
    assert missing == []


@pytest.mark.parametrize(
    ("shell", "word", "expected"),
    [
        ("bash", "1", "plain,--topic-id\n"),
        ("zsh", "1", "plain\n--topic-id\n"),
        ("fish", "--topic-i", "plain,--topic-id\t"),
    ],
)
def test_completion_output_has_the_format_of_each_shell(
    tmp_path: Path, monkeypatch, shell: str, word: str, expected: str
) -> None:
    monkeypatch.setenv("_KCLI_COMPLETE", f"{shell}_complete")
    monkeypatch.setenv("COMP_WORDS", "bin/kafka-topics.sh --topic-i")
    monkeypatch.setenv("COMP_CWORD", word)
    out, err, code = run([], None, tmp_path)
    assert (out[: len(expected)], err, code) == (expected, "", 0)


def test_every_positional_topic_is_completed(offered):
    lines = []
    for name, context in command_contexts():
        command = context.command
        for action in [*command.action_words, *command.action_values] or [None]:
            positional = command.positional_of(action)
            has_topic = positional and positional.option == "--topic"
            has_topic = has_topic or any(
                isinstance(param, click.Argument) and param.name in ("topic", "topics") for param in command.params[:1]
            )
            if has_topic and command.option("--context"):
                lines.append(" ".join(filter(None, (name, action, "or"))))
    assert len(lines) > 20
    assert [line for line in lines if offered(line) != ["orders"]] == []
