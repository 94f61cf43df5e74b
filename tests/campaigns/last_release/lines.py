"""The lines that a comparison parses: the examples of a release, and other ways to type them."""

import ast
import re
import shlex
import zlib
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from tests.campaigns.last_release.versions import Caller, Line, Option, Parse, Parser

EXAMPLE = re.compile(r"""(?<![\w./-])kcli ((?:"[^"\n]*"|'[^'\n]*'|[^<>|&;#`)\n])+)""")
# The checkout's tables are not used here, because a spelling that it loses must still be tried.
OTHER_SPELLINGS = {
    "--bootstrap-server": ("-b", "--brokers"),
    "--topic": ("-t",),
    "--group": ("-g",),
    "--partition": ("-p",),
    "--partitions": ("-p",),
    "--key": ("-k",),
    "--header": ("-H",),
    "--offset": ("-o",),
    "--output": ("-o", "--format"),
    "--max-messages": ("--max", "-n"),
    "--broker-list": ("--brokers",),
    "--command-property": ("-X",),
    "--yes": ("-y",),
}
OTHER_NAMES = {
    "console-producer": "produce",
    "console-consumer": "consume",
    "reassign-partitions": "reassign",
    "producer-perf-test": "perf produce",
    "consumer-perf-test": "perf consume",
}
COMMON_FLAGS = ("--json", "--yaml", "-J", "-y", "--yes")

# An option with its value, or a plain word.
Part = tuple[str, ...]


def lines_of(parser: Parser, *, one_in: int = 1) -> list[Line]:
    """Return all examples of the parser's version, and one in so many of their variants."""
    examples = parser.parse(_examples(parser))
    accepted = {line: parse for line, parse in examples.items() if parse.command and "--help" not in parse.values}
    variants = [
        variant
        for line, parse in _one_of_each(accepted, _shape).items()
        for variant in _variants(line, parse.command, parser.options[parse.command])
    ]
    with_options = [
        Line((*line.words, *part))
        for line, parse in _one_of_each(accepted, _action).items()
        for part in _further_options(parser.options[parse.command], parse)
    ]
    on_terminal = [line._replace(caller=Caller.TYPED) for line in examples]
    return [*dict.fromkeys([*examples, *_sample([*with_options, *on_terminal, *variants], one_in)])]


def _examples(parser: Parser) -> list[Line]:
    """Return the lines of the manual and the help, and those of other tools that the release's tests try."""
    source = parser.version.source
    pages = [source / "README.md", *sorted((source / "docs").rglob("*.md"))]
    lines = _lines_in("\n".join(page.read_text() for page in pages))
    lines += _split(text for path in sorted(source.glob("tests/**/test_guesses.py")) for text in _strings(path))
    parser.parse(lines)
    return lines + _lines_in(help_of(parser))


def help_of(parser: Parser) -> str:
    """Return the help of all commands, and of the subcommands that their examples have."""
    parser.parse([])  # for the names of its commands
    parser.parse(_lines_in(_help_pages(parser)))
    return _help_pages(parser)


def _help_pages(parser: Parser) -> str:
    commands = sorted({*parser.commands, *(command.removeprefix("kcli").strip() for command in parser.options)})
    pages = parser.parse([Line((*command.split(), flag)) for command in commands for flag in ("--help", "--help-all")])
    return "\n".join(page.output for page in pages.values() if page.command)


def _lines_in(text: str) -> list[Line]:
    examples = EXAMPLE.findall(text.replace("\\\n", " "))
    return _split(example for example in examples if "[OPTIONS]" not in example)


def _split(texts: Iterable[str]) -> list[Line]:
    """Split texts into words. A sentence with an apostrophe or a single quote is no command line."""
    whole_texts = (text for text in texts if re.fullmatch(r"""(?:"[^"]*"|'[^']*'|[^"'\\]|\\.)+""", text))
    return [Line(words) for text in whole_texts if (words := tuple(shlex.split(text)))]


def _strings(path: Path) -> list[str]:
    constants = (node.value for node in ast.walk(ast.parse(path.read_text())) if isinstance(node, ast.Constant))
    return [text for text in constants if isinstance(text, str) and re.fullmatch(r"(-?[a-z]|-[A-Z])\S* .*[^.?]", text)]


def _sample(lines: Sequence[Line], one_in: int) -> list[Line]:
    """Choose lines by their text, so that a line stays in the sample when others are added."""
    return [line for line in lines if zlib.crc32(str(line).encode()) % one_in == 0]


def _shape(line: Line, parse: Parse) -> object:
    """Return what two examples have in common if they differ only in their values."""
    return (*_action(line, parse), *parse.values, *(word.startswith("-") and word for word in line.words))


def _action(line: Line, parse: Parse) -> tuple[str | None, ...]:
    """Return the command, and the word after it if that is a flag with or without its dashes."""
    word = "".join(line.words[1:2])
    return (parse.command, word if parse.values.get(f"--{word.lstrip('-')}") == [None] else None)


def _one_of_each(parses: dict[Line, Parse], kind_of) -> dict[Line, Parse]:
    """Return the shortest line of each kind."""
    lines_by_kind = {}
    for line in sorted(parses, key=lambda line: len(line.words)):
        lines_by_kind.setdefault(kind_of(line, parses[line]), line)
    return {line: parses[line] for line in lines_by_kind.values()}


def _variants(line: Line, command: str, options: Sequence[Option]) -> Iterator[Line]:
    """Yield the line with other names of its command, in other spellings, and with a part repeated or left out."""
    command_words = tuple(command.split()[1:])
    name = command_words if line.words[: len(command_words)] == command_words else line.words[:1]
    by_spelling = {spelling: option for option in options for spelling in _spellings(option)}
    parts = _parts(line.words[len(name) :], by_spelling)
    for other_name in _other_names(" ".join(name)):
        yield Line((*other_name.split(), *line.words[len(name) :]))
    for changed_parts in _respelled(parts, by_spelling):
        yield Line(sum(changed_parts, name))
    for index, part in enumerate(parts):
        yield Line(sum([*parts, part], name))
        yield Line(sum([*parts[:index], *parts[index + 1 :]], name), Caller.TYPED if index == 0 else Caller.PIPE)


def _other_names(name: str) -> list[str]:
    long_name = next((long_name for long_name, other in OTHER_NAMES.items() if other == name), name)
    command, _, subcommand = long_name.partition(" ")
    return [long_name, OTHER_NAMES.get(name, name), f"kafka-{command}.sh {subcommand}"]


def _spellings(option: Option) -> list[str]:
    return [*option.spellings, *OTHER_SPELLINGS.get(option.spellings[0], ())]


def _parts(words: Sequence[str], by_spelling: dict[str, Option]) -> list[Part]:
    parts: list[Part] = []
    for word in words:
        option = by_spelling.get(parts[-1][0]) if parts and len(parts[-1]) == 1 else None
        if option and not option.is_flag and not word.startswith("--"):
            parts[-1] += (word,)
        else:
            parts.append((word,))
    return parts


def _respelled(parts: list[Part], by_spelling: dict[str, Option]) -> Iterator[list[Part]]:
    yield [("=".join(part),) for part in parts]
    yield [(re.sub("^--", "-", first), *value) for first, *value in parts]
    for index, (first, *value) in enumerate(parts):
        option = by_spelling.get(first)
        forms = [(spelling, *value) for spelling in _spellings(option)] if option else []
        forms += [("".join(form),) for form in forms if len(form[0]) == 2]
        if f"--{first}" in by_spelling:
            forms.append((f"--{first}",))
        if option and option.is_flag:
            forms += [(first.lstrip("-"),), (f"{first}=false",)]
        for form in forms:
            yield [*parts[:index], form, *parts[index + 1 :]]


def _further_options(options: Sequence[Option], parse: Parse) -> Iterator[Part]:
    """Yield each option that the line lacks, even if it belongs to another action."""
    yield from ((flag,) for flag in COMMON_FLAGS)
    for option in options:
        if option.spellings[0] not in (*parse.values, "--help-all"):
            values = [()] if option.is_flag else [(value,) for value in option.choices or ("1",)]
            yield from ((spelling, *value) for spelling in _spellings(option) for value in values)
