"""The help of the program and of every command, on a terminal of 80 columns and 24 lines."""

import re
from pathlib import Path

import click
import pytest

from kcli import cli
from kcli.command_line import conventions, help_page, help_text
from tests.support.fake_admin.world import run
from tests.support.running.parsing import parse
from tools.reference import command_contexts

CONTEXTS = dict(command_contexts())
ACTIONS = [(name, action) for name, context in CONTEXTS.items() for action in help_page.actions(context)]
SCREEN_LINES = 23  # the prompt takes the last line


@pytest.fixture(autouse=True)
def narrow_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")


def words_of(text: str) -> set[str]:
    return set(re.split(r"[\s,/]+", text))


def test_top_level_help_fits_a_screen_and_lists_elections_and_perf(tmp_path: Path) -> None:
    out, err, code = run(["--help"], None, tmp_path)
    assert (err, code) == ("", 0)
    assert len(out.splitlines()) <= SCREEN_LINES
    assert max(map(len, out.splitlines())) <= 80
    assert {"leader-election", "perf produce", "perf consume"} <= set(re.findall(r"^  (\w.*?)  ", out, re.MULTILINE))


def test_top_level_help_ends_a_long_command_list_with_the_number_omitted() -> None:
    summaries = {"topics": "List topics.", **{f"command-{number:03}": "Do it." for number in range(100)}}
    *_, last_names, _ = help_text.program_overview("A program.", summaries, ["topics"]).splitlines()
    assert last_names == "command-021, command-022, command-023, command-024, command-025 and 74 more"


def test_help_all_describes_every_command_and_short_name(tmp_path: Path) -> None:
    out, err, code = run(["--help-all"], None, tmp_path)
    assert (err, code) == ("", 0)
    assert set(re.findall(r"^  (\w\S+)  +\w", out, re.MULTILINE)) == {*cli.COMMANDS, *conventions.ALIASES}
    assert max(map(len, out.splitlines())) <= 80


def test_command_help_starts_with_examples_and_lists_connection_options_on_one_line(tmp_path: Path) -> None:
    out, err, code = run(["topics", "--help"], None, tmp_path)
    assert (err, code) == ("", 0)
    assert out.splitlines()[:4] == [
        "Usage: kcli topics ACTION [TOPIC...] [OPTIONS]",
        "List, describe, create, alter or delete topics.",
        "",
        "Examples:",
    ]
    assert out.splitlines()[-2:] == [
        "Connection: -b/--bootstrap-server, --context, --command-config",
        "kcli topics ACTION --help describes an action, and --help-all all options.",
    ]


@pytest.mark.parametrize("line", ["topics create --help", "topics --create --topic a -h", "help topic add"])
def test_the_help_of_an_action_has_only_its_examples_and_options(tmp_path: Path, line: str) -> None:
    out, err, code = run(line.split(), None, tmp_path)
    assert (out.splitlines()[:2], err, code) == (
        ["Usage: kcli topics create [TOPIC...] [OPTIONS]", "Create topics."],
        "",
        0,
    )
    assert set(re.findall(r"kcli topics (\w+)", out)) == {"create"}
    assert words_of(out) & {"--partitions", "--replica-assignment", "--sizes", "--if-exists"} == {
        "--partitions",
        "--replica-assignment",
    }


@pytest.mark.parametrize(("name", "action"), ACTIONS)
def test_the_help_of_an_action_fits_a_screen_and_has_the_options_of_its_examples(name: str, action: str) -> None:
    page = help_page.action_page(CONTEXTS[name], action)
    used = {word for example in page.examples for word in help_page.OPTION_IN_EXAMPLE.findall(example.command)}
    assert page.examples
    assert used - {f"--{action}"} <= {spelling for option in page.options for spelling in option.spellings}
    assert len(help_text.command_help(CONTEXTS[name], action, complete=False).splitlines()) <= SCREEN_LINES


def test_on_a_terminal_that_is_too_short_the_examples_come_last(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("LINES", "24")
    assert "Examples:" in run(["consume", "--help"], None, tmp_path, columns=80)[0].splitlines()[-23:]
    assert run(["undo", "--help"], None, tmp_path, columns=80) == run(["undo", "--help"], None, tmp_path)


def test_every_command_has_examples_and_describes_its_options() -> None:
    pages = {name: help_page.help_page(context) for name, context in CONTEXTS.items()}
    assert [name for name, page in pages.items() if not page.examples] == []
    assert [name for name, page in pages.items() if not all(option.description for option in page.options)] == []


def test_help_lists_command_specific_options_and_help_all_lists_all() -> None:
    common = {f"--{name}" for name in (*help_page.CONNECTION_OPTIONS, *help_page.GENERAL_OPTIONS)}
    for name, context in CONTEXTS.items():
        options = [param for param in context.command.params if isinstance(param, click.Option) and not param.hidden]
        short, complete = (words_of(help_text.command_help(context, complete=flag)) for flag in (False, True))
        assert [option.opts for option in options if (short | common).isdisjoint(option.opts)] == [], name
        assert [option.opts for option in options if not complete.issuperset(option.opts)] == [], name


@pytest.mark.parametrize("complete", [False, True])
def test_every_help_fits_80_columns(complete: bool) -> None:
    """Only a query or a JSON string in an example may be longer, because it could not be pasted if it were wrapped."""
    texts = (help_text.command_help(context, complete=complete) for context in CONTEXTS.values())
    assert [line for text in texts for line in text.splitlines() if len(line) > 80 and '"' not in line] == []


@pytest.mark.parametrize("line", ["features --he", "storage format --hel", "cluster up -h"])
def test_an_abbreviation_of_help_is_not_ambiguous(tmp_path: Path, line: str) -> None:
    *command, _ = line.split()
    assert run(line.split(), None, tmp_path) == run([*command, "--help"], None, tmp_path)


@pytest.mark.parametrize(("name", "action"), ACTIONS)
def test_action_accepts_every_option_that_its_help_lists(name, action):
    """Each option is added to the action's first example. It may conflict only with other options."""
    page = help_page.action_page(CONTEXTS[name], action)
    example = page.examples[0].command.removeprefix("kcli ")
    rejection = re.compile(rf'not a recognized|be used with \w+ "\[{action}\]"|"\[{action}\]" can.t be|are unavailable')
    options = [
        f"{option.spellings[-1]}{'=1' if option.placeholder else ''}"
        for option in page.options
        if option.kind is not help_page.Kind.GENERAL
    ]
    assert [option for option in options if rejection.search(parse(f"{example} {option}").err)] == []
