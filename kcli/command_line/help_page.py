"""What the help and the reference say about a command, read from its declaration. `help_text` lays it out."""

import inspect
import re
from collections.abc import Mapping
from enum import Enum
from typing import NamedTuple, Protocol, runtime_checkable

import click

CONNECTION_OPTIONS = ("bootstrap-server", "bootstrap-controller", "context", "command-config", "command-property")
GENERAL_OPTIONS = ("explain", "debug", "version", "help", "help-all")
# A command with no more options of its own than this has only main options.
FEW_OPTIONS = 10
OPTION_IN_EXAMPLE = re.compile(r"(?<!\S)--?[A-Za-z][\w.-]*")


@runtime_checkable
class Declaration(Protocol):
    """What the commands of `jopt_simple` declare beyond those of click."""

    actions: dict[str, str]
    examples: str
    connects: bool


class Kind(Enum):
    """The sections in which the help shows options."""

    ACTION = "Actions"
    MAIN = "Options"
    RARE = "More options"
    CONNECTION = "Connection"
    GENERAL = "General options"


class OptionHelp(NamedTuple):
    """An option with its spellings, the short one first, and the placeholder of its value, which a flag lacks."""

    spellings: tuple[str, ...]
    placeholder: str
    description: str
    kind: Kind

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
    """The help of the context's command. Its main options are those that it requires or that its examples use."""
    command = ctx.command
    assert isinstance(command, Declaration), ctx.command_path
    examples = [_example(line) for line in command.examples.strip().splitlines()]
    declared = [param for param in command.get_params(ctx) if isinstance(param, click.Option) and not param.hidden]
    used = {word for example in examples for word in OPTION_IN_EXAMPLE.findall(example.command)}
    kinds = [_kind(option, command, used) for option in declared]
    if kinds.count(Kind.MAIN) + kinds.count(Kind.RARE) <= FEW_OPTIONS:
        kinds = [Kind.MAIN if kind is Kind.RARE else kind for kind in kinds]
    return HelpPage(
        usage=_usage(command, ctx),
        paragraphs=[" ".join(text.split()) for text in inspect.cleandoc(command.help or "").split("\n\n")],
        examples=examples,
        subcommands=subcommands(ctx),
        options=[_option_help(option, kind) for option, kind in zip(declared, kinds, strict=True)],
    )


def subcommands(ctx: click.Context) -> Mapping[str, click.Command]:
    """The sub-commands of the context's command by name, in the order of its help."""
    command = ctx.command
    if isinstance(command, click.Group):
        return {name: inner for name in command.list_commands(ctx) if (inner := command.get_command(ctx, name))}
    return getattr(command, "subcommands", {})


def summary(command: click.Command) -> str:
    """The whole first sentence of a command's help."""
    return command.get_short_help_str(limit=1000)


def _usage(command: Declaration, ctx: click.Context) -> str:
    arguments = [piece for param in ctx.command.params for piece in param.get_usage_pieces(ctx)]
    if isinstance(ctx.command, click.Group):
        return f"{ctx.command_path} COMMAND [OPTIONS]"
    return " ".join([ctx.command_path, *(["ACTION"] if command.actions else []), *arguments, "[OPTIONS]"])


def _example(line: str) -> Example:
    command, _, comment = line.strip().partition("  # ")
    return Example(command.rstrip(), comment)


def _kind(option: click.Option, command: Declaration, used: set[str]) -> Kind:
    name = max(option.opts, key=len).lstrip("-")
    if name in command.actions:
        return Kind.ACTION
    # `context set` stores these options, and `schemas` has versions of subjects.
    if name in CONNECTION_OPTIONS and command.connects:
        return Kind.CONNECTION
    if name in GENERAL_OPTIONS and not option.expose_value:
        return Kind.GENERAL
    return Kind.MAIN if option.required or used & {*option.opts, *option.secondary_opts} else Kind.RARE


def _option_help(option: click.Option, kind: Kind) -> OptionHelp:
    spellings = sorted([*option.opts, *option.secondary_opts], key=lambda spelling: spelling.startswith("--"))
    sentences = [*(option.help or "").split(), *_limits(option.type), *(["Required."] if option.required else [])]
    return OptionHelp(tuple(spellings), _placeholder(option), " ".join(sentences), kind)


def _placeholder(option: click.Option) -> str:
    if option.is_flag or option.count:
        return ""
    if option.metavar:
        return option.metavar
    if isinstance(option.type, click.Choice):
        return "|".join(map(str, option.type.choices))
    return "TEXT" if option.type is click.STRING else "N"


def _limits(value_type: object) -> list[str]:
    if not isinstance(value_type, click.IntRange | click.FloatRange):
        return []
    lower = f"{'Above' if value_type.min_open else 'At least'} {value_type.min}."
    upper = f"{'Below' if value_type.max_open else 'At most'} {value_type.max}."
    return [sentence for sentence, limit in ((lower, value_type.min), (upper, value_type.max)) if limit is not None]
