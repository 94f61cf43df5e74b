"""Checks that the names, commands and options that a document mentions exist."""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import click

from kcli.cli import ALIASES, HIDDEN
from kcli.command_line.conventions import JSON, NESTED_COMMANDS, SHORT_OPTIONS
from tests.support import ROOT
from tools.reference import command_contexts

SOURCE_DIRECTORIES = ("kcli", "server", "tests", "tools", "benchmarks")

PROSE = re.compile(r'^ *r?""".*?"""$|(?:^| ) *# [^\n]*', re.MULTILINE | re.DOTALL)
NAME = re.compile(r"([A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*)(\(.*\))?", re.DOTALL)
# Other words in backquotes are often values, or the names of examples.
LOOKS_LIKE_CODE = re.compile(r"_|[a-z][A-Z]")
OPTION = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9](?![\w*.-])")
# The words after `kcli`, up to the end of the shell's command.
COMMAND_LINE = re.compile(r"(?:^|[|;(&$] ?)kcli ([a-z][^|;&)#\n]*)", re.MULTILINE)
QUOTED = re.compile(r"'[^']*'|\"[^\"]*\"")
LONG_FORMS = {**SHORT_OPTIONS, JSON: ("--output",)}


def without_prose(source: str) -> str:
    """Return Python source without its docstrings and comments."""
    return PROSE.sub("", source)


@cache
def sources() -> dict[Path, str]:
    return {path: path.read_text() for directory in SOURCE_DIRECTORIES for path in (ROOT / directory).rglob("*.py")}


@cache
def _code() -> str:
    """Return all source that the project runs or reads, except test_docs.py, which has examples of wrong names."""
    patterns = ("kcli/monitor/page/**/*.js", "schemas/**/*.json", "docker/**/*", "Makefile", "pyproject.toml")
    other_files = [path.read_text() for pattern in patterns for path in ROOT.glob(pattern) if path.is_file()]
    modules = [f"{path.stem} {without_prose(text)}" for path, text in sources().items() if path.name != "test_docs.py"]
    return "\n".join([*modules, *other_files])


@cache
def _words() -> frozenset[str]:
    return frozenset(re.findall(r"\w+", " ".join(set(_code().split()))))


def is_missing_name(text: str) -> bool:
    """Return whether backquoted text looks like a module, class, function or constant that the code does not have."""
    match = NAME.fullmatch(text)
    if match is None or text.endswith(".py"):
        return False
    parts = match[1].split(".")
    for directory in (ROOT, ROOT / "server"):
        if parts[1:] and (directory / parts[0] / "__init__.py").exists():
            return not _exists_in(directory, parts) and match[1] not in _code()
    return bool(match[2] or LOOKS_LIKE_CODE.search(match[1])) and not _words().issuperset(parts)


def _exists_in(directory: Path, parts: list[str]) -> bool:
    """Follow a dotted name through packages to a module, which must have the rest of it."""
    if parts and (directory / parts[0]).is_dir():
        return _exists_in(directory / parts[0], parts[1:])
    if parts and (directory / f"{parts[0]}.py").exists():
        return module_has(directory / f"{parts[0]}.py", parts[1:])
    return module_has(directory / "__init__.py", parts)


def module_has(module: Path, names: list[str]) -> bool:
    return set(re.findall(r"\w+", without_prose(sources().get(module, "")))).issuperset(names)


def is_missing_target(text: str) -> bool:
    """Return whether `text` is a make command whose target the Makefile does not have."""
    call = re.match(r"make ([a-z-]+)", text)
    return call is not None and f"\n{call[1]}:" not in (ROOT / "Makefile").read_text()


@cache
def _options() -> dict[str, frozenset[str]]:
    """The options of each command and sub-command."""
    return {
        name: frozenset(
            spelling
            for parameter in context.command.get_params(context)
            for spelling in parameter.opts + parameter.secondary_opts
        )
        for name, context in command_contexts()
    }


@cache
def _first_words() -> dict[str, set[str]]:
    """The words that may follow each command that needs an action or a sub-command."""
    return {
        name: {*getattr(context.command, "actions", ()), *context.command.spellings.aliases}
        for name, context in command_contexts()
        if isinstance(context.command, click.Group) or getattr(context.command, "actions", None)
    }


@cache
def _aliases() -> dict[str, dict[str, str]]:
    return {name: context.command.spellings.aliases for name, context in command_contexts()}


def is_missing_option(option: str) -> bool:
    """Return whether no kcli command has this option, and the code does not use it for another program either."""
    return not any(option in options for options in _options().values()) and not re.search(
        rf"{option}(?![\w-])", _code()
    )


def wrong_command_lines(text: str) -> Iterator[str]:
    """Yield the kcli command lines in `text` that use a command, subcommand or option that does not exist."""
    for line in COMMAND_LINE.findall(QUOTED.sub("TEXT", text.replace("\\\n", " "))):
        if not _is_known(line):
            yield f"kcli {line.strip()}"


def _is_known(line: str) -> bool:
    # After two dashes come the words of another program.
    line = line.partition(" -- ")[0]
    typed, *words = line.split()
    name = ALIASES.get(typed, typed)
    if name in (*HIDDEN, "help") or name.startswith("kafka-"):
        return True
    if name not in _options():
        return False
    if words and words[0] in NESTED_COMMANDS.get(name, ()):
        name = NESTED_COMMANDS[name][words[0]]
    elif words and f"{name} {words[0]}" in _options():
        name = f"{name} {words[0]}"
    elif words and words[0].islower() and words[0][0].isalpha() and words[0] not in _first_words().get(name, words):
        return False
    # Some tools of Kafka take their options before the sub-command.
    names = [name, *(f"{name} {_aliases()[name].get(word, word)}" for word in words)]
    known_options = {option for name in names for option in _options().get(name, ())}
    return all(known_options & {option, *LONG_FORMS.get(option, ())} for option in OPTION.findall(line))
