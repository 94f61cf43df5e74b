"""The pages of docs/reference/commands: all commands with their options and examples, taken from their help."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Set

import click

from kcli.cli import ALIASES, COMMANDS, SECTIONS, cli
from kcli.command_line.conventions import FLAG_HELP, NESTED_COMMANDS
from kcli.command_line.help_page import HelpPage, Kind, OptionHelp, action_page, actions, help_page, subcommands

GENERATED = "<!-- Generated from the help by `pytest tests/test_reference.py --rewrite`. -->"
INDEX, COMMON_OPTIONS = "README.md", "common-options.md"
INDEX_HEAD = f"""# Command reference

Commands have the names of Kafka's scripts, without `kafka-` and `.sh`, and the same options. Each page shows the output
of `kcli COMMAND --help-all` for a command, its actions and its subcommands. See also the
[common options]({COMMON_OPTIONS}), [exit codes](../exit-codes.md) and
[environment variables](../environment-variables.md)."""
COMMON_OPTIONS_HEAD = """# Common options

Each command's page ends with those of these options that it takes. It describes any that differs."""
# An option that so many sections of a page have is described only once.
MIN_SHARING_SECTIONS = 3
# These are main options in the help, but nearly all commands have them.
COMMON_DESCRIPTIONS = (
    *(FLAG_HELP["--dry-run"], FLAG_HELP["--yes"]),
    *("The output format. Default: text.", "The same as --output json."),
)


def command_contexts() -> Iterator[tuple[str, click.Context]]:
    """The name and a context of each command and sub-command, in the order of the help."""
    root = click.Context(cli, info_name="kcli", **cli.context_settings)

    def walk(command: click.Command | None, name: str) -> Iterator[tuple[str, click.Context]]:
        assert command is not None, name
        context = click.Context(command, info_name=name, parent=root)
        yield name, context
        for inner_name, inner in subcommands(context).items():
            if inner_name not in NESTED_COMMANDS.get(name, ()):
                yield from walk(inner, f"{name} {inner_name}")

    for name in COMMANDS:
        yield from walk(cli.get_command(root, name), name)


def reference() -> dict[str, str]:
    """The text of each page by the name of its file."""
    helps = {name: page for name, context in command_contexts() for name, page in _help_pages(name, context)}
    pages = {INDEX: list(_index()), COMMON_OPTIONS: list(_common_options(helps.values()))}
    for tool in COMMANDS:
        pages[f"{tool}.md"] = [*_tool_page({name: page for name, page in helps.items() if name.split()[0] == tool})]
    return {name: "\n\n".join([*blocks, GENERATED]) + "\n" for name, blocks in pages.items()}


def _help_pages(name: str, context: click.Context) -> Iterator[tuple[str, HelpPage]]:
    """Yield the help of a command. If it has several actions, their helps follow, and have their options."""
    page = help_page(context)
    by_action = {action: action_page(context, action) for action in actions(context) if actions(context)[1:]}
    described = {
        option.name for own in by_action.values() for option in own.options_of(Kind.MAIN) + own.options_of(Kind.RARE)
    }
    yield name, page._replace(options=[option for option in page.options if option.name not in described])
    yield from ((f"{name} {action}", own) for action, own in by_action.items())


def _index() -> Iterator[str]:
    yield INDEX_HEAD
    for title, commands in SECTIONS.items():
        yield f"## {title}"
        yield _table("command", [(f"[`{name}`]({name}.md)", _escaped(text)) for name, text in commands.items()])


def _common_options(helps: Iterable[HelpPage]) -> Iterator[str]:
    """Yield the blocks of the common options page. Each option gets the description that most commands use."""
    counts = Counter(option for page in helps for option in page.options)
    yield COMMON_OPTIONS_HEAD
    for kind in (Kind.CONNECTION, Kind.GENERAL):
        by_name: dict[str, OptionHelp] = {}
        for option, _ in counts.most_common():
            if _is_common(option) and (option.kind is Kind.CONNECTION) == (kind is Kind.CONNECTION):
                by_name.setdefault(option.spellings[-1], option)
        yield f"## {kind.value}"
        # The page of a command says which short spellings it has.
        yield _option_table("option", [by_name[name]._replace(spellings=(name,)) for name in sorted(by_name)])


def _tool_page(helps: Mapping[str, HelpPage]) -> Iterator[str]:
    """Yield the sections of a command, its actions and its subcommands, and then the options that they share."""
    counts = Counter(_described(option) for page in helps.values() for option in _own_options(page))
    shared = {row for row, count in counts.items() if count >= MIN_SHARING_SECTIONS}
    for name, page in helps.items():
        yield from _command(name, page, shared)
    if shared:
        yield "## Shared options"
        yield _table("option", [row for row in counts if row in shared])
    yield from _common_options_of(helps)


def _command(name: str, page: HelpPage, shared: Set[tuple[str, str]]) -> Iterator[str]:
    path = f"kcli {name}"
    yield f"{'##' if ' ' in name else '#'} {path}"
    yield from map(_escaped, page.paragraphs)
    yield f"Usage: `{page.usage}`"
    nested = {f"{group} {word}": command for group, words in NESTED_COMMANDS.items() for word, command in words.items()}
    if aliases := [f"`kcli {alias}`" for alias, command in (ALIASES | nested).items() if command == name]:
        yield f"Short name: {', '.join(aliases)}"
    if page.examples:
        width = max((len(command) for command, comment in page.examples if comment), default=0)
        lines = [f"{command:{width}}  # {comment}" if comment else command for command, comment in page.examples]
        yield "\n".join(["```shell", *lines, "```"])
    if (flags := page.options_of(Kind.ACTION))[1:]:
        links = [f"[`{flag.name}`]({_link(name, flag.name)}) (`{flag.syntax}`)" for flag in flags]
        yield f"Actions: {', '.join(links)}."
    elif flags:
        yield _option_table("action", flags)
    if links := [f"[`{subcommand}`]({_link(name, subcommand)})" for subcommand in page.subcommands]:
        yield f"Subcommands: {', '.join(links)}."
    options = _own_options(page)
    if unshared := [option for option in options if _described(option) not in shared]:
        yield _option_table("option", unshared)
    if names := ["/".join(_quoted(option.spellings)) for option in options if _described(option) in shared]:
        yield f"[Shared options](#shared-options): {', '.join(names)}."


def _own_options(page: HelpPage) -> list[OptionHelp]:
    return [option for option in page.options_of(Kind.MAIN) + page.options_of(Kind.RARE) if not _is_common(option)]


def _is_common(option: OptionHelp) -> bool:
    return option.kind in (Kind.CONNECTION, Kind.GENERAL) or option.description in COMMON_DESCRIPTIONS


def _common_options_of(helps: Mapping[str, HelpPage]) -> Iterator[str]:
    """Yield the end of a command's page: each common option once, with the sections that take it."""
    # A command with several actions takes no option without one of them.
    helps = {name: page for name, page in helps.items() if not page.options_of(Kind.ACTION)[1:]}
    takers: dict[str, list[str]] = {}
    for name, page in helps.items():
        for option in filter(_is_common, page.options):
            takers.setdefault("/".join(_quoted(option.spellings)), []).append(name)
    rows: dict[str, list[str]] = {}
    for option, names in takers.items():
        others = [name for name in helps if name not in names]
        text = ", ".join(f"`{name.split()[-1]}`" for name in min(names, others, key=len))
        rows.setdefault(text if len(names) <= len(others) else f"all but {text}" if others else "all", []).append(
            option
        )
    yield "## Common options"
    if [*rows] == ["all"]:
        yield f"{', '.join(rows['all'])}: see [common options]({COMMON_OPTIONS})."
    else:
        lines = (f"| {', '.join(options)} | {text} |" for text, options in rows.items())
        yield "\n".join([f"| [options]({COMMON_OPTIONS}) | taken by |", "|---|---|", *lines])


def _link(name: str, subcommand: str) -> str:
    if nested := NESTED_COMMANDS.get(name, {}).get(subcommand):
        return f"{nested}.md"
    return f"#kcli-{name.replace(' ', '-')}-{subcommand.lower()}"


def _quoted(texts: Iterable[str]) -> list[str]:
    return [f"`{text}`" for text in texts]


def _option_table(heading: str, options: Iterable[OptionHelp]) -> str:
    return _table(heading, map(_described, options))


def _described(option: OptionHelp) -> tuple[str, str]:
    return _escaped(f"`{option.syntax}`"), _escaped(option.description)


def _escaped(text: str) -> str:
    """Escape help text so that Markdown finds no tags, emphasis or table cell borders in it.

    GitHub and MkDocs share no way to write a bar within backquotes in a table, so it goes between two code spans.
    """

    def escape(match: re.Match[str]) -> str:
        if match[0].startswith("`"):
            return match[0].replace("|", "`\\|`").replace("``", "")
        return "&lt;" if match[0] == "<" else f"\\{match[0]}"

    return re.sub(r"`[^`]*`|[<|*\\]|(?<!\w)_", escape, text)


def _table(heading: str, rows: Iterable[tuple[str, str]]) -> str:
    return "\n".join([f"| {heading} | meaning |", "|---|---|", *(f"| {name} | {text} |" for name, text in rows)])


def changing_commands() -> set[str]:
    """Return the names of the commands that change a cluster, which they declare by having --dry-run."""
    return {name for name, context in command_contexts() if context.command.option("--dry-run")}
