"""Parsing of command lines as by jopt-simple in Kafka's tools, and what kcli adds."""

from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import ANY

import click
import pytest

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import PAIRS
from kcli.command_line.options import GivenOptions
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.report import Report


def check_options(seen: GivenOptions) -> None:
    seen.forbid("flag", "number")


@click.command(
    cls=options.Tool,
    actions=dict.fromkeys(("go", "stop-it"), options.Action("Go.", "go.go", NamedTuple("Request", ()), schema="go")),
    check=check_options,
    kafka=options.KafkaTool(envelope="It failed: "),
)
@click.option("--text")
@click.option("--number", type=options.INT)
@click.option("--many", multiple=True)
@click.option("--pair", multiple=True, type=PAIRS)
@click.option("--flag", is_flag=True)
@click.option("--maybe", cls=options.OptionalValue, bare="bare")
@click.option("--sure/--not-sure", default=True)
@click.option("-s", "--short")
@options.output
def tool(**given: Any) -> Report:
    if given["text"] == "fail":
        raise Failure("no", "advice")
    return Report("", given)


@click.command(cls=options.Tool, abbreviations=True)
@click.argument("words", nargs=-1)
@click.option("--verbose", is_flag=True)
@click.option("--version-mapping")
def words(words: tuple[str, ...], verbose: bool, version_mapping: str | None) -> Any:
    return words, verbose, version_mapping


@click.group(cls=options.ToolGroup)
@click.option("--text")
@click.pass_context  # noqa: TID251
def group(ctx: click.Context, text: str | None) -> None:
    ctx.obj = text


@group.command()
@click.option("--more")
@click.pass_obj  # noqa: TID251
def inner(text: str | None, more: str | None) -> Any:
    return text, more


def parsed(command: click.Command, line: list[str]) -> dict[str, Any]:
    return dict(command.make_context("kcli x", line).params)


def value(name: str, *line: str) -> Any:
    return parsed(tool, ["--go", *line])[name]


@pytest.mark.parametrize(
    ("line", "name", "expected"),
    [
        (["--text", "a"], "text", "a"),
        (["--text=a"], "text", "a"),
        (["-text", "a"], "text", "a"),
        (["-text=a=b"], "text", "a=b"),
        (["--text", "--go"], "text", "--go"),
        (["--text", ""], "text", ""),
        (["--text="], "text", ""),
        (["-s", "x"], "short", "x"),
        (["--number", "-1"], "number", -1),
        (["--number", "+2147483647"], "number", 2147483647),
        (["--many", "a,b", "--many=c"], "many", ("a,b", "c")),
        (["--pair", "a=b", "c=d", "--flag", "--pair=e=f", "g="], "pair", ("a=b", "c=d", "e=f", "g=")),
        (["--flag", "--flag"], "flag", True),
        (["--flag=no"], "flag", True),
        (["--maybe"], "maybe", "bare"),
        (["--maybe", "--flag"], "maybe", "bare"),
        (["--maybe", "x"], "maybe", "x"),
        (["--maybe=--flag"], "maybe", "--flag"),
        ([], "maybe", None),
        (["--not-sure"], "sure", False),
        (["--sure"], "sure", True),
    ],
)
def test_options_are_parsed_like_jopt_simple(line: list[str], name: str, expected: Any) -> None:
    assert value(name, *line) == expected


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (["--te", "a"], "te is not a recognized option"),
        (["-z"], "z is not a recognized option"),
        (["--text"], "Option text requires an argument"),
        (["--number", "1", "--flag"], 'Option "[flag]" can\'t be used with option "[number]"'),
        (["stray"], "'stray' is not a valid argument here"),
        (["--", "--flag"], "'--flag' is not a valid argument here"),
        (["-"], "'-' is not a valid argument here"),
        (["--stop-it"], "Command must include exactly one action: --go or --stop-it"),
    ],
)
def test_usage_errors_mention_the_help(line: list[str], message: str) -> None:
    with pytest.raises(UsageError) as usage:
        parsed(tool, ["--go", *line])
    assert usage.value.message == message
    assert "--help" in (usage.value.advice or "") or "Did you mean" in (usage.value.advice or "")
    assert not usage.value.stdout


@pytest.mark.parametrize(
    ("line", "message"),
    [
        (["--text", "a", "--text", "a"], "Found multiple arguments for option text, but you asked for only one"),
        (["--number", "x"], "Cannot parse argument 'x' of option number"),
        (["--number", "2147483648"], "Cannot parse argument '2147483648' of option number"),
        (["--number", "1_0"], "Cannot parse argument '1_0' of option number"),
        (["--number", "٣"], "Cannot parse argument '٣' of option number"),
        (["--number", ""], "Cannot parse argument '' of option number"),
    ],
)
def test_invalid_option_value_is_reported_with_the_error_prefix_of_the_command(line: list[str], message: str) -> None:
    with pytest.raises(Failure) as failure:
        parsed(tool, ["--go", *line])
    assert (failure.value.message, failure.value.stdout) == (f"It failed: {message}", True)


def test_conflicting_options_are_reported_before_invalid_option_values() -> None:
    with pytest.raises(UsageError, match="can't be used"):
        parsed(tool, ["--go", "--number", "x", "--flag"])


def test_the_error_prefix_is_on_stderr_with_json() -> None:
    with pytest.raises(Failure) as failure:
        parsed(tool, ["--go", "--number", "x", "--output", "json"])
    assert not failure.value.stdout


def test_invalid_output_format_is_reported_without_the_error_prefix_of_the_command() -> None:
    with pytest.raises(ConfigurationError, match=r"^Cannot parse argument 'xml' of option output$"):
        parsed(tool, ["--go", "--output", "xml"])


def test_command_failure_gets_the_tools_error_prefix_once() -> None:
    context = tool.make_context("kcli x", ["--go", "--text", "fail"])
    with pytest.raises(Failure) as failure, context:
        tool.invoke(context)
    assert (failure.value.message, failure.value.advice) == ("It failed: no", "advice")


@pytest.mark.parametrize("spelling", ["go", "--go", "-go"])
def test_command_action_is_recognized_in_each_of_its_three_spellings(spelling: str) -> None:
    assert parsed(tool, [spelling])["action"] == "go"


def test_action_name_keeps_its_hyphen_when_passed_to_the_command() -> None:
    assert parsed(tool, ["stop-it"])["action"] == "stop-it"


def test_arguments_keep_their_order() -> None:
    assert parsed(words, ["a", "--verbose", "b", "--", "--c"]) == {
        "words": ("a", "b", "--c"),
        "verbose": True,
        "version_mapping": None,
    }


def test_unambiguous_abbreviations_work_if_the_tool_allows_them() -> None:
    assert parsed(words, ["--verb"])["verbose"]
    assert parsed(words, ["--version-m", "x"])["version_mapping"] == "x"
    with pytest.raises(UsageError, match="ambiguous option: --ver could match --verbose, --version, --version-mapping"):
        parsed(words, ["--ver"])


def test_options_after_a_sub_command_belong_to_it() -> None:
    context = group.make_context("kcli group", ["-text", "a", "inner", "-more", "b"])
    with context:
        assert group.invoke(context) == ("a", "b")


def test_zookeeper_options_get_advice() -> None:
    with pytest.raises(UsageError, match="zookeeper is not a recognized option") as usage:
        parsed(tool, ["--go", "--zookeeper", "x:2181"])
    assert "--bootstrap-server HOST:PORT" in (usage.value.advice or "")


def test_command_line_configs_take_precedence_over_the_config_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("KCLI_BOOTSTRAP_SERVER", raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    config = tmp_path / "client.properties"
    config.write_text("bootstrap.servers=file:1\nclient.id=a\nsecurity.protocol=SSL\n")
    configs = {"bootstrap.servers": "file:1", "client.id": "b", "security.protocol": "SSL"}
    assert options.connect_to(None, str(config), ["client.id=b"]) == Connection((("file", 1),), configs, pin=ANY)
    assert options.connect_to("typed:2", str(config), ["client.id=b"]).bootstrap == (("typed", 2),)


def test_current_context_is_used_when_no_connection_options_are_given(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("KCLI_BOOTSTRAP_SERVER", raising=False)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "prod.properties").write_text("client.id=prod\n")
    (tmp_path / "kcli-kafka").mkdir()
    contexts = f'[contexts.prod]\nbootstrap-server = "prod:1"\ncommand-config = "{tmp_path}/prod.properties"\n'
    (tmp_path / "kcli-kafka" / "config.toml").write_text(f'current = "prod"\n{contexts}')
    assert options.connect_to(None, None) == Connection((("prod", 1),), {"client.id": "prod"}, "prod", pin=ANY)
    assert options.connect_to("other:2", None) == Connection((("other", 2),), {}, pin=ANY)


def test_run_command_runs_the_subcommand_that_the_first_word_names() -> None:
    @click.command(cls=options.Tool)
    @click.argument("exit_code", type=int)
    def drain(exit_code: int) -> int:
        return exit_code

    @click.command(cls=options.Tool, subcommands={"drain": drain})
    def reassign() -> int:
        return 0

    with click.Context(click.Group("kcli")):
        assert options.run_command(reassign, "reassign", ["drain", "3"]) == 3
