"""The classes of kcli's commands. They parse a line, check it, run the body, and word failures as Kafka's tool does.

Help is printed on standard output with exit code 0, where most Kafka tools print it on standard error with exit code 1.
"""

import sys
from typing import Any

import click

from kcli.command_line import common_options, conventions, invocation, jopt_simple, suggestions
from kcli.command_line.declaration import DeclaredCommand, declared
from kcli.command_line.given_options import GivenOptions
from kcli.command_line.jopt_simple import UnknownWord
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import Failure, UsageError
from kcli.presentation import Presentation
from kcli.printing import presenting
from kcli.text import spelling


class Tool(DeclaredCommand):
    """A command with the syntax of Kafka's tools."""

    parser_class = jopt_simple.Parser

    def __init__(self, *args: Any, **rest: Any) -> None:
        super().__init__(*args, **rest)
        common_options.add_to(self)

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
            with presenting(given.presentation):
                return super().invoke(ctx)
        except Failure as failure:
            self._complete_failure(ctx, failure, given)
            if self.kafka.reword:
                self.kafka.reword(failure, given)
            raise

    def get_help(self, ctx: click.Context) -> str:
        return common_options.help_of(ctx, complete=False)

    def rejection(self, ctx: click.Context, failure: Failure, given: GivenOptions) -> Failure:
        """Return the failure to report for a command line that was not accepted."""
        from kcli.command_line import hints

        _begin(ctx, given)
        if failure.command:
            suggestions.remember_cluster(given.values)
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
    """A command whose actions are subcommands (`storage format`)."""

    command_class = Tool

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if self.spellings.lists_by_default and not any(word in self.commands for word in args):
            is_for_list = not args or (args[0].startswith("-") and args[0] not in jopt_simple.options_by_spelling(ctx))
            if is_for_list and jopt_simple.may_omit_action(is_kafka_line=not args):
                args = ["list", *args]
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if self.get_command(ctx, args[0]) is None:
            known = self.list_commands(ctx)
            advice = self.spellings.hints.get(args[0]) or spelling.did_you_mean(args[0], known)
            raise UsageError(
                f"{ctx.command_path} has no command '{args[0]}'", advice or f"Choose from {', '.join(known)}."
            )
        return super().resolve_command(ctx, args)


def _begin(ctx: click.Context, given: GivenOptions) -> None:
    """Decide how the line's result is presented, and make `given` the options of the running command."""
    call = invocation.of(ctx)
    # With actions, their spelling decides: `reassign --generate` is in Kafka's syntax.
    is_renamed = ctx.info_name in conventions.ALIASES and not declared(ctx).actions
    given.is_own_syntax |= is_renamed or call.given.is_own_syntax
    given.has_short_spelling |= call.given.has_short_spelling
    given.presentation = Presentation(
        output=(given.values("output") or ["text"])[-1],
        is_short_form=given.is_own_syntax or (given.has_short_spelling and sys.stdout.isatty()),
        is_terminal=sys.stdout.isatty(),
        is_script=is_script_call(),
    )
    call.given = given
    call.is_dry_run = given.has("dry-run")
