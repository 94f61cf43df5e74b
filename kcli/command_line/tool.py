"""The classes of kcli's commands. They parse a line, check it, run the body, and word failures as Kafka's tool does.

Help is printed on standard output with exit code 0, where most Kafka tools print it on standard error with exit code 1.
"""

import sys
from collections.abc import Callable
from typing import Any

import click

from kcli.client.connection import contexts
from kcli.command_line import conventions, invocation, jopt_simple, prompts, suggestions
from kcli.command_line.declaration import Action, DeclaredCommand, declared
from kcli.command_line.given_options import GivenOptions
from kcli.command_line.jopt_simple import UnknownWord
from kcli.command_line.kafka_scripts import is_script_call  # noqa: TID251
from kcli.command_line.option_types import Duration, Seconds
from kcli.errors import Failure, UsageError
from kcli.presentation import Presentation, Syntax
from kcli.printing import presenting, print_result
from kcli.text import spelling

EXPLAIN_HELP = "If authorization fails, print the commands that add the missing ACLs."


class Tool(DeclaredCommand):
    """A command with the syntax of Kafka's tools."""

    parser_class = jopt_simple.Parser

    def __init__(self, *args: Any, **rest: Any) -> None:
        super().__init__(*args, **rest)
        _add_common_options(self)

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        if self.spellings.rewrite:
            args = self.spellings.rewrite(args)
        if args and self.subcommands and (subcommand := self.subcommand(args[0])):
            return subcommand.make_context(f"{info_name} {args[0]}", args[1:], parent, **extra)
        return super().make_context(info_name, args, parent, **extra)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        parser = self.parser_class(ctx, args)
        given = parser.given
        try:
            normalized = parser.parse()
            _begin(ctx, given)
            if given.has("help") or given.has("help-all"):
                normalized = ["--help-all" if given.has("help-all") else "--help"]
            elif not given.has("version"):
                self.check_usage(given)
            try:
                rest = super().parse_args(ctx, normalized)
            except click.BadParameter as error:
                raise parser.invalid_value(error) from error
        except Failure as failure:
            raise self.rejection(ctx, failure, given) from failure.__cause__
        if self.actions:
            ctx.params["action"] = given.action(self.actions)
        given.presentation = given.presentation._replace(output=str(ctx.params.get("output", "text")))
        return rest

    def check_usage(self, given: GivenOptions) -> None:
        """Check the usage rules. Raises UsageError."""
        if self.actions and not self.kafka.checks_action and given.action(self.actions) is None:
            from kcli.command_line import hints

            *flags, last = (f"--{name}" for name in self.actions)
            choices = self.kafka.action_list or (f"{', '.join(flags)} or {last}" if flags else last)
            raise UsageError(
                f"Command must include exactly one action: {choices}", hints.for_second_action(self, given)
            )
        given.foreign = self.foreign_options(given)
        if self.check:
            self.check(given)
        if any(map(given.has, self.actions)):
            given.reject_foreign()

    def invoke(self, ctx: click.Context) -> Any:
        given = invocation.of(ctx).given
        try:
            with presenting(given.presentation), prompts.enabled_for(given.presentation):
                return super().invoke(ctx)
        except Failure as failure:
            self._complete_failure(ctx, failure, given)
            if self.kafka.reword:
                self.kafka.reword(failure, given)
            raise

    def get_help(self, ctx: click.Context) -> str:
        return _help_of(ctx, complete=False)

    def rejection(self, ctx: click.Context, failure: Failure, given: GivenOptions) -> Failure:
        """Return the failure to report for a command line that was not accepted."""
        from kcli.command_line import hints

        _begin(ctx, given)
        for value in given.values("wait"):  # `--wait -b HOST:PORT` fails only at the address
            failure.advice = hints.for_option_as_value(self, value, given) or failure.advice
        if isinstance(failure, UnknownWord):
            failure.advice = failure.advice or hints.first_example(ctx, given)
            has_kafkas_syntax = self.kafka.purpose and given.arguments[0][:2] == "--" and ctx.info_name == self.name
            failure = failure if has_kafkas_syntax else failure.for_reader(ctx)
        self._complete_failure(ctx, failure, given)
        if self.kafka.reword_usage:
            self.kafka.reword_usage(failure, given)
        return failure

    def _complete_failure(self, ctx: click.Context, failure: Failure, given: GivenOptions) -> None:
        """Add the advice to read --help to a usage error, or the Kafka tool's message prefix to other failures."""
        suggestions.complete_advice(failure)
        if isinstance(failure, UsageError):
            action = given.action(self.actions)
            path = f"{ctx.command_path} {action}" if action in given.action_words else ctx.command_path
            failure.advice = failure.advice or f"Try '{path} --help'."
        self.kafka.add_envelope(failure, given.presentation)


class ToolGroup(Tool, click.Group):
    """A command whose actions are subcommands (`storage format`).

    name_subcommand  the subcommand of a line that begins with a name: `schemas orders-value`. A pattern or a list
                     option selects `list` instead, if there is one
    """

    command_class = Tool

    def __init__(self, *args: Any, name_subcommand: str | None = None, **rest: Any) -> None:
        self.name_subcommand = name_subcommand
        super().__init__(*args, **rest)

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        if self.name_subcommand and args and self._is_name(args[0]) and not extra.get("resilient_parsing"):
            from kcli.command_line.list_options import has_list_option  # few lines begin with a name
            from kcli.text.patterns import may_be_pattern

            is_list = "list" in self.commands and (may_be_pattern(args[0]) or has_list_option(args))
            args = ["list" if is_list else self.name_subcommand, *args]
        return super().make_context(info_name, args, parent, **extra)

    def _is_name(self, word: str) -> bool:
        """Whether a word is no option, and no subcommand that is abbreviated, misspelled or that of another program."""
        if word.startswith(("-", "@")) or is_script_call() or any(name.startswith(word) for name in self.commands):
            return False
        from kcli.command_line.guesses import VERBS

        return word not in (*VERBS, *self.spellings.hints, "help") and not spelling.nearest(word, [*self.commands])

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if self.spellings.lists_by_default and not any(word in self.commands for word in args):
            is_for_list = not args or (args[0].startswith("-") and args[0] not in jopt_simple.options_by_spelling(ctx))
            if is_for_list and jopt_simple.may_omit_action(Syntax.ADDED_OPTION if args else Syntax.KAFKA):
                args = ["list", *args]
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if self.get_command(ctx, args[0]) is None:
            known = self.list_commands(ctx)
            advice = suggestions.hint_text(self.spellings.hints.get(args[0])) or spelling.did_you_mean(args[0], known)
            raise UsageError(
                f"{ctx.command_path} has no command '{args[0]}'", advice or f"Choose from {', '.join(known)}."
            )
        return super().resolve_command(ctx, args)


def _begin(ctx: click.Context, given: GivenOptions) -> None:
    """Decide how the line's result is presented, and make `given` the options of the running command."""
    call = invocation.of(ctx)
    # With actions, their spelling decides: `reassign --generate` is in Kafka's syntax.
    is_renamed = ctx.info_name in conventions.ALIASES and not declared(ctx).actions
    given.add_syntax(Syntax.KCLI if is_renamed else call.given.syntax)
    is_terminal = sys.stdout.isatty()
    given.presentation = Presentation(
        output=(given.values("output") or ["text"])[-1],
        is_short_form=given.syntax >= (Syntax.SHORT_SPELLING if is_terminal else Syntax.KCLI),
        is_terminal=is_terminal,
        is_script=is_script_call(),
    )
    call.given = given
    call.is_dry_run = given.has("dry-run")


def _add_common_options(command: DeclaredCommand) -> None:
    """Add the options that a command gets without declaring them: its actions, --context, --yes and others."""
    params = command.params
    params[:0] = [_action_option(name, action) for name, action in command.actions.items()]
    if command.connects and (bootstrap := next((param for param in params if param.name == "bootstrap_server"), None)):
        params.insert(params.index(bootstrap) + 1, _context_option())
        params += _route_options()
        # A few commands wait for something else with an option of this name.
        if not command.option("--wait"):
            params.append(_wait_option())
        params.append(_flag("--explain", EXPLAIN_HELP))
    if (dry_run := command.option("--dry-run")) and not command.option("--yes"):
        params.insert(params.index(dry_run) + 1, _flag("--yes", conventions.FLAG_HELP["--yes"]))
    for param in params:
        if isinstance(param, click.Option) and param.opts[0] in conventions.FLAG_HELP:
            param.help = conventions.FLAG_HELP[param.opts[0]]
    # In `kcli schemas`, --version specifies the version of a subject.
    if all(param.name != "version" for param in params):
        help_text = "Show the Kafka version that kcli is compatible with, and exit."
        params.append(_printing_flag("--version", help_text, lambda _: command.kafka.version))
    params.append(_flag("--debug", "Print a traceback on failure."))
    params.append(
        _printing_flag("--help-all", "Describe all options and exit.", lambda ctx: _help_of(ctx, complete=True))
    )


def _help_of(ctx: click.Context, *, complete: bool) -> str:
    """Return the help of the context's command, or of its action if the line has one."""
    # Most calls need no help.
    from kcli.command_line import help_text

    return help_text.command_help(ctx, invocation.of(ctx).given.action(declared(ctx).actions), complete=complete)


def _flag(name: str, help_text: str, **rest: Any) -> click.Option:
    return click.Option([name], is_flag=True, expose_value=False, help=help_text, **rest)


def _printing_flag(name: str, help_text: str, text_of: Callable[[click.Context], str]) -> click.Option:
    def show(ctx: click.Context, param: click.Parameter, value: bool) -> None:
        if value and not ctx.resilient_parsing:
            print_result(text_of(ctx))
            ctx.exit()

    return _flag(name, help_text, is_eager=True, callback=show)


def _action_option(name: str, action: Action) -> click.Option:
    if action.value_type:
        return click.Option([f"--{name}"], type=action.value_type, help=action.help)
    return _flag(f"--{name}", action.help)


def _context_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: str | None) -> None:
        if value is not None:
            invocation.of(ctx).context_name = value

    return click.Option(
        ["--context"],
        metavar="NAME",
        expose_value=False,
        callback=keep,
        shell_complete=contexts.complete_name,
        help="Use this context's cluster and credentials (see kcli context --help).",
    )


def _route_options() -> list[click.Option]:
    def keep_proxy(ctx: click.Context, param: click.Parameter, value: str | None) -> None:
        if value is not None:
            invocation.of(ctx).proxy = value

    def keep_rules(ctx: click.Context, param: click.Parameter, values: tuple[str, ...]) -> None:
        line = invocation.of(ctx)
        line.connect_to = tuple(dict.fromkeys((*line.connect_to, *values)))

    return [
        click.Option(
            ["--proxy"],
            metavar="URL",
            expose_value=False,
            callback=keep_proxy,
            shell_complete=contexts.complete_proxy,
            help="Connect through socks5://HOST:PORT (ssh -D) or kubernetes://CONTEXT/NAMESPACE (kubectl).",
        ),
        click.Option(
            ["--connect-to"],
            metavar="ADVERTISED=ACTUAL",
            multiple=True,
            expose_value=False,
            callback=keep_rules,
            help="Reach one HOST:PORT at another: kafka:9092=localhost:19092; can be repeated.",
        ),
    ]


def _wait_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: float | None) -> None:
        if value is not None:
            invocation.of(ctx).wait_s = value

    return click.Option(
        ["--wait"],
        type=Duration("seconds", Seconds(0)),
        expose_value=False,
        callback=keep,
        help="How long to wait for a broker that is still starting, such as 60s.",
    )
