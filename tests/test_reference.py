"""docs/reference/commands matches the current commands and options."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.cli import COMMANDS, run
from kcli.command_line.conventions import NESTED_COMMANDS
from tools.reference import reference

DIRECTORY = Path(__file__).parent.parent / "docs" / "reference" / "commands"
COMMON = "\n## Common options\n"


def written_pages() -> dict[str, str]:
    return {page.name: page.read_text() for page in DIRECTORY.iterdir()}


def test_the_reference_is_current(rewrite: bool) -> None:
    """Run `pytest tests/test_reference.py --rewrite` to regenerate the command reference."""
    pages = reference()
    if rewrite:
        for name in written_pages().keys() - pages.keys():
            (DIRECTORY / name).unlink()
        for name, text in pages.items():
            (DIRECTORY / name).write_text(text)
    assert written_pages() == pages


def help_texts(path: str, capsys: pytest.CaptureFixture[str]) -> Iterator[tuple[str, str]]:
    """Yield the path and help text of a command, and recursively of each action and subcommand that its help lists."""
    assert run([*path.split(), "--help-all"]) == 0
    text = capsys.readouterr().out
    yield path, text
    actions = re.findall(r"^  ([\w-]+), --", section(text, "Actions"), re.MULTILINE)
    for name in [*(actions if actions[1:] else ()), *re.findall(r"^  (\S+)", section(text, "Commands"), re.MULTILINE)]:
        if name not in NESTED_COMMANDS.get(path, ()):
            yield from help_texts(f"{path} {name}", capsys)


def section(help_text: str, title: str) -> str:
    return help_text.partition(f"\n{title}:\n")[2].partition("\n\n")[0]


def common_options_of(path: str) -> str:
    """Return the options that the end of a command's page gives to this command, action or subcommand."""
    words = path.split()
    ending = (DIRECTORY / f"{words[0]}.md").read_text().partition(COMMON)[2]
    rows = re.findall(r"^\| (`.*) \| (all)?(.*) \|$", ending, re.MULTILINE)
    takes = (options for options, is_all, names in rows if bool(is_all) != (f"`{words[-1]}`" in names))
    return " ".join(takes) if rows else ending


def test_reference_has_every_command_and_option_in_the_help(capsys: pytest.CaptureFixture[str]) -> None:
    pages = "".join(text.partition(COMMON)[0] for text in written_pages().values())
    _, *parts = re.split(r"^##? kcli (.*)$", pages, flags=re.MULTILINE)
    described = dict(zip(parts[::2], parts[1::2], strict=True))
    helps = {path: text for name in COMMANDS for path, text in help_texts(name, capsys)}
    assert {"reassign-partitions drain", "dead-letters replay", "acls check", "reassign-partitions execute"} <= set(
        helps
    )
    assert set(described) == set(helps)
    for path, text in helps.items():
        options = set(re.findall(r"^  (?:-\w, )?(--?[\w.-]*\w)", text, re.MULTILINE))
        assert "--help" in options, path
        names = (
            [name for name in described if f"{name} ".startswith(f"{path} ")] if section(text, "Actions") else [path]
        )
        text = "".join(described[name] + common_options_of(name) for name in names)
        assert options <= set(re.findall(r"(?:`|, )(--?[\w.-]*\w)", text)), path


def test_each_option_is_one_table_row_without_click_notation() -> None:
    rows = [line for text in written_pages().values() for line in text.splitlines() if line.startswith("|")]
    assert [row for row in rows if len(re.findall(r"(?<!\\)\|", row)) != 3 or not row.endswith("|")] == []
    assert [row for row in rows if re.search(r"INTEGER|FLOAT| RANGE|x[<>]=?\d|\[required|\[default", row)] == []
