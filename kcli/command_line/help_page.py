"""What the help and the reference say about a command, read from its declaration. `help_text` lays it out."""

import inspect
import re
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum
from typing import NamedTuple

import click

from kcli.command_line import conventions, short_forms
from kcli.command_line.declaration import declared
from kcli.command_line.option_types import OptionType, long_name, parser_of

CONNECTION_OPTIONS = (
    "bootstrap-server",
    "bootstrap-controller",
    "context",
    "command-config",
    "command-property",
    "proxy",
    "connect-to",
    "wait",
)
GENERAL_OPTIONS = ("explain", "debug", "version", "help", "help-all")
# If a command has at most this many options of its own, they all count as main options.
FEW_OPTIONS = 10
FEW_OPTIONS_OF_ACTION = 6
# A longer list of choices is shown in the option's description instead of its placeholder.
MAX_CHOICES_WIDTH = 48
OPTION_IN_EXAMPLE = re.compile(r"(?<!\S)--?[A-Za-z][\w.-]*")


class Kind(Enum):
    """The headings under which --help groups a command's options."""

    ACTION = "Actions"
    MAIN = "Options"
    RARE = "More options"
    CONNECTION = "Connection"
    GENERAL = "General options"


class OptionHelp(NamedTuple):
    """One option's help: its spellings (short first), value placeholder (empty for a flag), description and section."""

    spellings: tuple[str, ...]
    placeholder: str
    description: str
    kind: Kind

    @property
    def name(self) -> str:
        """The long spelling without its dashes."""
        return next((name for name in self.spellings if name.startswith("--")), self.spellings[0]).lstrip("-")

    @property
    def syntax(self) -> str:
        return f"{', '.join(self.spellings)} {self.placeholder}".rstrip()


class Example(NamedTuple):
    command: str
    comment: str


class HelpPage(NamedTuple):
    usage: str
    paragraphs: list[str]
    examples: list[Example]
    subcommands: Mapping[str, click.Command]
    options: list[OptionHelp]

    def options_of(self, kind: Kind) -> list[OptionHelp]:
        return [option for option in self.options if option.kind is kind]


def help_page(ctx: click.Context) -> HelpPage:
    """Return the help page of the context's command.

    Its main options are those that it requires or that its examples use.
    """
    examples = _examples(ctx)
    options = [_with_its_actions(ctx, option) for option in _options(ctx, main_option(ctx))]
    choice = "ACTION" if actions(ctx)[1:] else "|".join(declared(ctx).action_values)
    return HelpPage(
        usage=_usage(ctx, choice, main_option(ctx)),
        paragraphs=[" ".join(text.split()) for text in inspect.cleandoc(ctx.command.help or "").split("\n\n")],
        examples=examples,
        subcommands=subcommands(ctx),
        options=_with_main_options(options, examples, FEW_OPTIONS),
    )


def action_page(ctx: click.Context, action: str) -> HelpPage:
    """The help of one action of the context's command, with only the examples and options that concern the action."""
    by_spelling = options_by_spelling(ctx)
    main = main_option(ctx, action)
    examples = [example for example in _examples(ctx) if {action, f"--{action}"} & {*example.command.split()}]
    own_help = declared(ctx).actions[action].option_help
    options = [
        option._replace(description=own_help.get(option.name, option.description))
        for option in _options(ctx, main)
        if option.kind is not Kind.ACTION and declared(ctx).takes_option(action, option.name)
    ]
    return HelpPage(
        usage=_usage(ctx, action, main),
        paragraphs=[str(by_spelling[f"--{action}"].help)],
        examples=examples,
        subcommands={},
        options=_with_main_options(options, examples, FEW_OPTIONS_OF_ACTION),
    )


def _with_its_actions(ctx: click.Context, option: OptionHelp) -> OptionHelp:
    """Add to an option's description which actions take it, unless all or none do."""
    owners = [action for action in actions(ctx) if declared(ctx).takes_option(action, option.name)]
    if option.kind is Kind.ACTION or len(owners) in (0, len(actions(ctx))):
        return option
    return option._replace(description=f"{option.description} For {', '.join(owners)}.")


def _with_main_options(options: Iterable[OptionHelp], examples: Iterable[Example], few: int) -> list[OptionHelp]:
    """Mark the options that the short help describes: those used in the examples, or all if there are at most `few`."""
    used = {word for example in examples for word in OPTION_IN_EXAMPLE.findall(example.command)}
    options = [option._replace(kind=Kind.MAIN) if _is_used(option, used) else option for option in options]
    if sum(option.kind in (Kind.MAIN, Kind.RARE) for option in options) > few:
        return options
    return [option._replace(kind=Kind.MAIN) if option.kind is Kind.RARE else option for option in options]


def subcommands(ctx: click.Context) -> Mapping[str, click.Command]:
    """The sub-commands of the context's command by name, in the order of its help."""
    command = ctx.command
    if isinstance(command, click.Group):
        return {name: inner for name in command.list_commands(ctx) if (inner := command.get_command(ctx, name))}
    return declared(ctx).subcommands


def summary(command: click.Command) -> str:
    """The whole first sentence of a command's help."""
    return command.get_short_help_str(limit=1000)


def actions(ctx: click.Context) -> list[str]:
    """Return the actions of the context's command, each of which may be given as a flag or as a positional word."""
    return declared(ctx).action_words


def main_option(ctx: click.Context, action: str | None = None) -> click.Option | None:
    """Return the option whose value may also be typed as a positional argument, such as --topic, or None."""
    command = declared(ctx)
    positional = command.positional_of(action)
    option = command.option(positional.option) if positional else None
    return option if option and (action is None or command.takes_option(action, long_name(option))) else None


def options_by_spelling(ctx: click.Context) -> dict[str, click.Option]:
    """Return the command's visible options by spelling, including the short spellings that `conventions` adds."""
    options = [param for param in ctx.command.get_params(ctx) if isinstance(param, click.Option) and not param.hidden]
    own = {spelling: option for option in options for spelling in option.opts}
    by_spelling = dict(own)
    for short in conventions.SHORT_OPTIONS:
        name = short_forms.short_option(short, own)
        # In a tool that accepts abbreviations, a letter that begins exactly one option's name stands for that option.
        begun = [spelling for spelling in own if spelling.startswith(f"-{short}")]
        if name and not (declared(ctx).abbreviations and len(begun) == 1 and name not in begun):
            by_spelling.setdefault(short, own[name])
    return by_spelling


def _usage(ctx: click.Context, action: str | None, main: click.Option | None) -> str:
    if isinstance(ctx.command, click.Group):
        return f"{ctx.command_path} COMMAND [OPTIONS]"
    words = [piece for param in ctx.command.params for piece in param.get_usage_pieces(ctx)]
    if main and (positional := declared(ctx).positional_of(action)):
        name = positional.name or long_name(main).upper()
        words.append(f"[{name}...]" if main.multiple else f"[{name}]")
    words = ["[OPTIONS]", *words] if declared(ctx).options_first else [*words, "[OPTIONS]"]
    return " ".join([ctx.command_path, *([action] if action else []), *words])


def _examples(ctx: click.Context) -> list[Example]:
    lines = (line.strip().partition("  # ") for line in declared(ctx).examples.strip().splitlines())
    return [Example(command.rstrip(), comment) for command, _, comment in lines]


def _options(ctx: click.Context, main: click.Option | None) -> Iterator[OptionHelp]:
    by_spelling = options_by_spelling(ctx)
    for option in dict.fromkeys(by_spelling.values()):
        spellings = [spelling for spelling, candidate in by_spelling.items() if candidate is option]
        spellings.sort(key=lambda spelling: spelling.startswith("--"))
        sentences = [*(option.help or "").split(), *_limits(option), *(["Required."] if option.required else [])]
        spelled = (*spellings, *option.secondary_opts)
        yield OptionHelp(spelled, _placeholder(option), " ".join(sentences), _kind(option, ctx, is_main=option is main))
        if "--output" in option.opts and short_forms.prints_json(option) and conventions.JSON not in by_spelling:
            yield OptionHelp((conventions.JSON,), "", "The same as --output json.", Kind.MAIN)


def _kind(option: click.Option, ctx: click.Context, *, is_main: bool) -> Kind:
    name = long_name(option)
    if name in actions(ctx):
        return Kind.ACTION
    is_own_wait = name == "wait" and option.expose_value  # the command waits for more than its connection
    # `context set` stores these options, and `schemas` has versions of subjects.
    if name in CONNECTION_OPTIONS and not (option.is_flag or is_own_wait) and declared(ctx).connects:
        return Kind.CONNECTION
    if name in GENERAL_OPTIONS and not option.expose_value:
        return Kind.GENERAL
    return Kind.MAIN if option.required or is_main else Kind.RARE


def _is_used(option: OptionHelp, used: set[str]) -> bool:
    return option.kind is Kind.RARE and not used.isdisjoint(option.spellings)


def _placeholder(option: click.Option) -> str:
    if option.is_flag or option.count:
        return ""
    if option.metavar:
        return option.metavar
    if isinstance(option.type, OptionType):
        return option.type.placeholder
    if isinstance(option.type, click.Choice):
        return "CHOICE" if _has_many_choices(option.type) else "|".join(map(str, option.type.choices))
    return "TEXT" if option.type is click.STRING else "N"


def _has_many_choices(value_type: click.Choice[str]) -> bool:
    return len("|".join(map(str, value_type.choices))) > MAX_CHOICES_WIDTH


def _limits(option: click.Option) -> list[str]:
    """Return help sentences about an option's choices or range, where its placeholder does not show them."""
    value_type = parser_of(option)
    if isinstance(value_type, click.Choice) and not option.metavar and _has_many_choices(value_type):
        return [f"One of {', '.join(map(str, value_type.choices))}."]
    if not isinstance(value_type, click.IntRange | click.FloatRange):
        return []
    lower = f"{'Above' if value_type.min_open else 'At least'} {value_type.min}."
    upper = f"{'Below' if value_type.max_open else 'At most'} {value_type.max}."
    return [sentence for sentence, limit in ((lower, value_type.min), (upper, value_type.max)) if limit is not None]
