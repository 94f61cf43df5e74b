"""Shell completion: the candidates for the word at the cursor.

click reads the shell's completion request and writes the response. The command line is parsed here, because click knows
neither Kafka's syntax nor the short forms. Each option or argument completes its own values through its
`shell_complete`.
"""

import os
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

import click
from click.shell_completion import CompletionItem, get_completion_class

from kcli.command_line import help_page
from kcli.command_line.declaration import declared
from kcli.command_line.option_types import OptionalValue, long_name
from kcli.errors import UsageError
from kcli.system.shell import SHELL

VARIABLE = "_KCLI_COMPLETE"


class Line(NamedTuple):
    """An unfinished command line.

    ctx      the click context of its command or sub-command, with the option values
    options  the long names of its options, and its action
    words    its other positional arguments
    pending  the option at the end of the line, if it still lacks its value
    """

    ctx: click.Context
    options: list[str]
    words: list[str]
    pending: click.Option | None


def respond_to_shell(program: click.Group, obj: Any) -> str:
    """Return the response to the shell completion request in the environment variables. Raises UsageError."""
    shell, _, instruction = os.environ[VARIABLE].partition("_")
    protocol_class = get_completion_class(shell)
    if protocol_class is None or instruction not in ("source", "complete"):
        raise UsageError(
            f"${VARIABLE} is only for the scripts of 'kcli completion'", f"Remove it: {SHELL.unset_variable(VARIABLE)}"
        )
    protocol = protocol_class(program, {}, "kcli", VARIABLE)
    if instruction == "source":
        return protocol.source()
    args, incomplete = protocol.get_completion_args()
    called = os.environ["COMP_WORDS"].split()[:1]
    if called and called[0].rpartition("/")[2].startswith(("kafka-", "connect-")):
        args = [*called, *args]
    # A shell passes the words as they were typed.
    expanded = [os.path.expanduser(os.path.expandvars(word)) for word in args]
    return "\n".join(map(protocol.format_completion, completions(program, expanded, incomplete, obj)))


def completions(program: click.Group, args: Sequence[str], incomplete: str, obj: Any = None) -> list[CompletionItem]:
    """Return the words that can follow `args` and begin with `incomplete`.

    `obj` is the click object, as for `cli.run`.
    """
    root = click.Context(program, info_name="kcli", obj=obj, resilient_parsing=True, **program.context_settings)
    start = next((index for index, word in enumerate(args) if word != "help" and not word.startswith("-")), None)
    if start is None:
        return program.shell_complete(root, incomplete)
    name, command, rest = program.resolve_command(root, list(args[start:]))
    if name is None or command is None:
        return []
    line = _read_line(click.Context(command, root, name, resilient_parsing=True), rest)
    # Group and subject names are untrusted, and a line break in a name would corrupt the response.
    return [item for item in _next_words(line, incomplete) if item.value.isprintable()]


def _read_line(ctx: click.Context, args: Sequence[str]) -> Line:
    """Parse an unfinished command line, skipping words that the command does not know."""
    by_spelling, subcommands = help_page.options_by_spelling(ctx), help_page.subcommands(ctx)
    aliases = declared(ctx).spellings.aliases
    values: list[tuple[click.Option, str | None]] = []
    words, rest, pending = list[str](), list(args), None
    while rest:
        token = rest.pop(0)
        spelled, equals, value = token.partition("=")
        has_action = any(long_name(option) in help_page.actions(ctx) for option, _ in values)
        if token == "--":
            words, rest = words + rest, []
        elif option := by_spelling.get(spelled):
            is_bare = isinstance(option, OptionalValue) and bool(rest) and rest[0].startswith("-")
            if option.is_flag or option.count or (is_bare and not equals):
                values.append((option, None))
            elif equals or rest:
                values.append((option, value if equals else rest.pop(0)))
            else:
                pending = option
        elif token in help_page.actions(ctx) and not has_action:
            values.append((by_spelling[f"--{token}"], None))
        elif (name := aliases.get(token, token)) in subcommands and not has_action:
            inner = click.Context(subcommands[name], ctx.find_root(), f"{ctx.info_name} {name}", resilient_parsing=True)
            return _read_line(inner, [*args[: len(args) - len(rest) - 1], *rest])
        elif not token.startswith("-"):
            words.append(token)
        elif (implied := _implied_list(ctx)) and subcommands.keys().isdisjoint(args):
            return _read_line(click.Context(implied, ctx.find_root(), ctx.info_name, resilient_parsing=True), args)
    return _with_values(ctx, values, words, pending)


def _implied_list(ctx: click.Context) -> click.Command | None:
    """Return the subcommand that the options after a bare noun belong to, as in `transactions --sort`."""
    command = declared(ctx)
    if not command.spellings.lists_by_default:
        return None
    return command.subcommand("list") or command.subcommand("describe")


def _with_values(
    ctx: click.Context, values: list[tuple[click.Option, str | None]], words: list[str], pending: click.Option | None
) -> Line:
    """Assign the plain words to their options, and store all values in the context, where completers look for them."""
    if (action_option := declared(ctx).action_option) and words and words[0].lower() in declared(ctx).action_values:
        values, words = [*values, (action_option, words[0])], words[1:]
    if main_option := _main_option(ctx, [long_name(option) for option, _ in values]):
        values, words = values + [(main_option, word) for word in words], []
    tokens = [f"--{long_name(option)}={value}" for option, value in values if value is not None]
    tokens += [f"--{long_name(option)}" for option, _ in values if option.is_flag]
    with ctx.scope(cleanup=False):
        click.Command.parse_args(ctx.command, ctx, [*tokens, "--", *words])
    return Line(ctx, [long_name(option) for option, _ in values], words, pending)


def _next_words(line: Line, incomplete: str) -> list[CompletionItem]:
    ctx = line.ctx
    if line.pending and not (isinstance(line.pending, OptionalValue) and incomplete.startswith("-")):
        return line.pending.shell_complete(ctx, incomplete)
    if not incomplete.startswith("-"):
        return _plain_words(line, incomplete)
    spelled, equals, value = incomplete.partition("=")
    if not equals:
        return _matching(_unused_options(line), incomplete)
    option = help_page.options_by_spelling(ctx).get(spelled)
    return [
        CompletionItem(f"{spelled}={item.value}") if item.type == "plain" else item
        for item in (option.shell_complete(ctx, value) if option else ())
    ]


def _plain_words(line: Line, incomplete: str) -> list[CompletionItem]:
    """Return the completions that are not options.

    These are actions and sub-commands if the line has none, and the next argument's values.
    """
    ctx, by_spelling = line.ctx, help_page.options_by_spelling(line.ctx)
    actions = [] if set(line.options) & set(help_page.actions(ctx)) else help_page.actions(ctx)
    described = [(action, by_spelling[f"--{action}"].help) for action in actions]
    if (action_option := declared(ctx).action_option) and long_name(action_option) not in line.options:
        actions = declared(ctx).action_values
        described = [(action, None) for action in actions]
    if isinstance(ctx.command, click.Group) or not (line.options or line.words):
        described += [(name, help_page.summary(inner)) for name, inner in help_page.subcommands(ctx).items()]
    parameter = None if actions else _next_parameter(line)
    return _matching(described, incomplete) + (parameter.shell_complete(ctx, incomplete) if parameter else [])


def _next_parameter(line: Line) -> click.Parameter | None:
    """Return the click parameter that would receive the next positional word of the command line."""
    arguments = [param for param in line.ctx.command.params if isinstance(param, click.Argument)]
    for position, argument in enumerate(arguments):
        if position == len(line.words) or argument.nargs < 0:
            return argument
    main_option = _main_option(line.ctx, line.options)
    return main_option if main_option and (main_option.multiple or _may_repeat(line, main_option)) else None


def _main_option(ctx: click.Context, options: Sequence[str]) -> click.Option | None:
    return help_page.main_option(ctx, next((name for name in options if name in declared(ctx).actions), None))


def _unused_options(line: Line) -> list[tuple[str, str | None]]:
    by_spelling = help_page.options_by_spelling(line.ctx)
    action = next((name for name in line.options if name in help_page.actions(line.ctx)), None)
    page = help_page.action_page(line.ctx, action) if action else help_page.help_page(line.ctx)
    return [
        (spelling, option.description)
        for option in page.options
        for spelling in option.spellings
        if spelling not in by_spelling or _may_repeat(line, by_spelling[spelling])
    ]


def _may_repeat(line: Line, option: click.Option) -> bool:
    return declared(line.ctx).is_repeatable(option) or long_name(option) not in line.options


def _matching(described: Iterable[tuple[str, str | None]], incomplete: str) -> list[CompletionItem]:
    return [CompletionItem(word, help=text) for word, text in described if word.startswith(incomplete)]
