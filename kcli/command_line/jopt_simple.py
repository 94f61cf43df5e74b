"""Kafka's command-line syntax for click commands.

It is that of jopt-simple as Kafka's tools use it: a long option may have one dash or two; `--name value` and
`--name=value` are the same; the word after an option that needs a value is the value, even if it begins with a dash;
a flag may be repeated, an option with one value may not. Beyond Kafka: an action may be a plain word (`topics create`),
and the short forms of `conventions` work. Any other stray word is rejected, where Kafka ignores it. Help is printed on
standard output with exit code 0 and shows examples, where most Kafka tools print it on standard error with exit code 1.
"""

import os
import sys
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import click

from kcli import KAFKA_VERSION
from kcli.client.connection import contexts, properties
from kcli.command_line import conventions, suggestions
from kcli.command_line.kafka_scripts import is_script_call
from kcli.command_line.seconds import Seconds
from kcli.errors import ConfigurationError, Failure, UsageError
from kcli.presentation import Presentation
from kcli.printing import print_message, print_result, table_layout
from kcli.text import spelling

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

PAIR_ADVICE = "Pass client configs with --command-property."
# The metavars of options that take a path.
FILE = "FILE"
DIRECTORY = "DIR"
# The metavar of options that take one or more pairs: --command-property acks=1 linger.ms=10
PAIR = "KEY=VALUE"
# The key in click's context for the value of --context.
CONTEXT = "kcli.context"
# The key in click's context for the value of --wait, in seconds.
WAIT = "kcli.wait"
# The keys for whether --dry-run and --yes were given.
DRY_RUN = "kcli.dry_run"
YES = "kcli.yes"
# The key for whether the command line uses a short form.
SHORT_FORM = "kcli.short_form"
PRESENTATION = "kcli.presentation"
# The key for the command line's action, if it has exactly one, as it was typed: create or --create.
ACTION = "kcli.action"
# The options that print information instead of running the command.
PRINTING_OPTIONS = ("help", "help-all", "version")
EXPLAIN_HELP = "If authorization fails, print the commands that add the missing ACLs."


class UnknownWord(UsageError):
    """An option, action or subcommand that a command does not have. `message` is worded as by Kafka's parser.

    what  the unknown word and its kind, for kcli's own message: "option --tail"
    """

    def __init__(self, message: str, advice: str | None, what: str) -> None:
        super().__init__(message, advice)
        self.what = what

    def for_reader(self, ctx: click.Context) -> UsageError:
        """Return this usage error in kcli's wording for a user at a terminal, otherwise in Kafka's wording."""
        if not sys.stderr.isatty() or is_script_call():
            return self
        return UsageError(f"{ctx.command_path} has no {self.what}", self.advice)


class GivenOptions:
    """The options of one command line as they were typed: usage rules check them before any value is converted."""

    def __init__(self) -> None:
        self._values: dict[str, list[str]] = {}
        # The names and values, in the order of the line.
        self.typed: list[tuple[str, str]] = []
        # The actions that were typed without dashes.
        self.action_words: list[str] = []
        # Whether a name was typed as a plain word, or an option in a short spelling.
        self.has_short_form = False
        # The parser sets this before it checks the usage rules.
        self.presentation = Presentation()

    def add(self, name: str, value: str) -> None:
        self._values.setdefault(name, []).append(value)
        self.typed.append((name, value))

    def has(self, name: str) -> bool:
        """Whether --`name` was given."""
        return name in self._values

    def values(self, name: str) -> list[str]:
        """The values of --`name`, in the order in which they were typed."""
        return self._values.get(name, [])

    def forget(self, name: str) -> None:
        """Remove --`name` from the parsed options, as if it had not been given."""
        self._values.pop(name, None)
        self.typed = [option for option in self.typed if option[0] != name]

    def names(self) -> tuple[str, ...]:
        """The options that were given, in the order in which they were first typed."""
        return tuple(self._values)

    def print_deprecation(self, text: str) -> None:
        """Print Kafka's deprecation notice: on standard output as Kafka does, unless --output is JSON or YAML."""
        if self.values("output")[-1:] in ([], ["text"]):
            print_result(text)
        else:
            print_message(text)

    def need(self, *names: str, advice: str | None = None) -> None:
        """Raise UsageError for the first of `names` that was not given."""
        for name in names:
            if not self.has(name):
                raise UsageError(f'Missing required argument "[{name}]"', advice)

    def forbid(self, name: str, *others: str) -> None:
        """Raise UsageError for the first of `others` that was given together with `name`."""
        for conflicting in others:
            if self.has(name) and self.has(conflicting):
                raise UsageError(f'Option "[{name}]" can\'t be used with option "[{conflicting}]"')

    def exclude(self, names: Sequence[str]) -> None:
        """Raise UsageError if two of the mutually exclusive options `names` were given."""
        for index, name in enumerate(names):
            self.forbid(name, *names[index + 1 :])


class PathType(click.types.StringParamType):
    """The path of a file or directory, used as it was typed; shells complete it."""

    def __init__(self, kind: str) -> None:
        self.name = kind

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> "list[CompletionItem]":
        # Only a shell's completion needs this.
        from click.shell_completion import CompletionItem

        return [CompletionItem(incomplete, type=self.name)]


_PATH_TYPES = {DIRECTORY: PathType("dir")} | dict.fromkeys(
    (FILE, f"{FILE},...", f"{FILE}...", "PLAN", "server.properties"), PathType("file")
)


class OptionalValue(click.Option):
    """An option whose value may be left out: `bare` is the value then."""

    def __init__(self, *args: Any, bare: str, **rest: Any) -> None:
        super().__init__(*args, **rest)
        self.bare = bare

    def is_value(self, word: str) -> bool:
        """Whether the word after the option is its value.

        A word with a leading dash counts only as a negative number.
        """
        return not word.startswith("-") or word[1:].isdigit()


def _integer(bits: int) -> Callable[[str | int], int]:
    """Return a parser of signed `bits`-bit integers in Java's syntax: ASCII digits with an optional sign."""
    limit = 1 << (bits - 1)

    def number(value: str | int) -> int:
        # The value may be a number, because click converts defaults, too.
        text = str(value)
        digits = text[1:] if text[:1] in ("+", "-") else text
        if not (digits.isascii() and digits.isdigit() and -limit <= int(text) < limit):
            raise ValueError(text)
        return int(text)

    return number


INT = _integer(32)
LONG = _integer(64)


class KafkaCommand(click.Command):
    """A click command that parses its arguments as Kafka's tools do. The base class of `Tool` and `ToolGroup`.

    actions        flags of which exactly one must be given; the command function receives its name as `action`
    options_by_action
                   the options of each action, without those that all take: for its help, and to find a default action
    joint          the separator before the last action, where Kafka's tool lists the actions
    check          checks the usage rules before values are converted; raises UsageError
    envelope       the prefix of failures in Kafka's tool; such failures are printed on standard output
    examples       example command lines for the help
    purpose        what Kafka's tool prints if it is called without arguments
    abbreviations  options may be abbreviated, as in the tools that use argparse4j
    ignores_pairs  plain words like name=value are ignored with a warning: Kafka's system tests append such words
    version        what --version prints
    connects       whether --bootstrap-server specifies the command's cluster: then --context and --wait are added
    """

    def __init__(
        self,
        *args: Any,
        actions: Mapping[str, str] | None = None,
        options_by_action: Mapping[str, Collection[str]] | None = None,
        joint: str = " or ",
        check: Callable[[GivenOptions], None] | None = None,
        envelope: str | None = None,
        examples: str = "",
        purpose: str | None = None,
        abbreviations: bool = False,
        ignores_pairs: bool = False,
        version: str = KAFKA_VERSION,
        connects: bool = True,
        **rest: Any,
    ) -> None:
        self.actions = dict(actions or {})
        self.options_by_action = options_by_action or {}
        self.check = check
        self.envelope = envelope
        self.joint = joint
        self.examples = examples
        self.purpose = purpose
        self.abbreviations = abbreviations
        self.ignores_pairs = ignores_pairs
        self.connects = connects
        super().__init__(*args, **rest)
        flags = [click.Option([f"--{name}"], is_flag=True, help=text) for name, text in self.actions.items()]
        self.params[:0] = flags
        position = next((i for i, param in enumerate(self.params) if param.name == "bootstrap_server"), None)
        if connects and position is not None:
            self.params.insert(position + 1, _context_option())
            # A few commands wait for something else with an option of this name.
            if all("--wait" not in param.opts for param in self.params):
                self.params.append(_wait_option())
            self.params.append(_explain_option())
        names = [param.opts[0] for param in self.params]
        if "--dry-run" in names and "--yes" not in names:
            self.params.insert(names.index("--dry-run") + 1, click.Option(["--yes"], is_flag=True, expose_value=False))
        for param in self.params:
            if isinstance(param, click.Option) and param.opts[0] in conventions.FLAG_HELP:
                param.help = conventions.FLAG_HELP[param.opts[0]]
            if param.type is click.STRING and param.metavar in _PATH_TYPES:
                param.type = _PATH_TYPES[param.metavar]
        # In `kcli schemas`, --version specifies the version of a subject.
        if all(param.name != "version" for param in self.params):
            self.params.append(_version_option(version))
        self.params += [_debug_option(), _help_all_option()]

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        parsed = GivenOptions()
        try:
            normalized = self._normalize(ctx, args, parsed)
            normalized += self._default_action(ctx, args, parsed)
            if self.purpose and not args and not normalized:
                raise UsageError(self.purpose, self._suggest_list(ctx))
            self._remember_action(ctx, parsed)
            if (
                parsed.action_words
                or parsed.has_short_form
                or (ctx.info_name in conventions.ALIASES and not self.actions)
            ):
                ctx.meta[SHORT_FORM] = True
            parsed.presentation = ctx.meta[PRESENTATION] = Presentation(
                output=(parsed.values("output") or ["text"])[-1],
                is_short_form=SHORT_FORM in ctx.meta,
                is_terminal=sys.stdout.isatty(),
                is_script=is_script_call(),
            )
            if parsed.has("help") or parsed.has("help-all"):
                normalized = ["--help-all" if parsed.has("help-all") else "--help"]
            elif not parsed.has("version"):
                self._check_options(parsed)
            ctx.meta.update({DRY_RUN: parsed.has("dry-run"), YES: parsed.has("yes")})
            try:
                rest = super().parse_args(ctx, normalized)
            except click.BadParameter as error:
                raise self._invalid_value(error, parsed) from error
        except Failure as failure:
            self._remember_action(ctx, parsed)
            if failure.command:
                suggestions.remember_cluster(parsed.values)
            has_kafkas_syntax = self.purpose and args and args[0][:2] == "--" and ctx.info_name == self.name
            if isinstance(failure, UnknownWord) and not failure.advice:
                failure.advice = _example_advice(ctx)
            shown = failure.for_reader(ctx) if isinstance(failure, UnknownWord) and not has_kafkas_syntax else failure
            self._complete_failure(ctx, shown, (parsed.values("output") or ["text"])[-1])
            raise shown from failure.__cause__
        if self.actions:
            chosen = [name for name in self.actions if ctx.params.pop(name.replace("-", "_"), False)]
            ctx.params["action"] = chosen[0] if chosen else None
        return rest

    def invoke(self, ctx: click.Context) -> Any:
        output = ctx.params.get("output", "text")
        try:
            with table_layout(output):
                return super().invoke(ctx)
        except Failure as failure:
            self._complete_failure(ctx, failure, output)
            raise

    def get_help(self, ctx: click.Context) -> str:
        return _help_text(ctx, complete=False)

    def knows_words(self, ctx: click.Context, args: Sequence[str]) -> bool:
        """Whether each argument is an action, an option, an option's value or the main object.

        Usage rules are not checked.
        """
        try:
            with ctx.scope():
                self._normalize(ctx, args, GivenOptions())
        except Failure:
            return False
        return not isinstance(self, click.Group)

    def _remember_action(self, ctx: click.Context, parsed: GivenOptions) -> None:
        if len(actions := [*filter(parsed.has, self.options_by_action)]) == 1:
            ctx.meta[ACTION] = actions[0] if actions[0] in parsed.action_words else f"--{actions[0]}"

    def _default_action(self, ctx: click.Context, args: Sequence[str], parsed: GivenOptions) -> list[str]:
        """Return the flag of the default action, if the command line has no action and may omit it."""
        if not self.options_by_action or any(map(parsed.has, (*self.options_by_action, *PRINTING_OPTIONS))):
            return []
        from kcli.command_line import short_forms

        has_own_syntax = parsed.has_short_form or any(
            word.partition("=")[0] in conventions.OWN_OPTIONS for word in args
        )
        action = short_forms.default_action(ctx, parsed.names())
        if action is None or not short_forms.may_omit_action(ctx, has_own_syntax=has_own_syntax):
            return []
        parsed.add(action, "")
        parsed.action_words.append(action)
        return [f"--{action}"]

    def _suggest_list(self, ctx: click.Context) -> str | None:
        """Return a hint to try `list` or --help, for a command run without arguments; None if it has no --list."""
        if all("--list" not in param.opts for param in self.params):
            return None
        return f"Try '{ctx.command_path} list', or '{ctx.command_path} --help'."

    def _check_options(self, parsed: GivenOptions) -> None:
        if self.actions and sum(parsed.has(name) for name in self.actions) != 1:
            flags = [f"--{name}" for name in self.actions]
            choices = ", ".join(flags[:-1]) + f"{self.joint}{flags[-1]}" if flags[1:] else flags[0]
            raise UsageError(f"Command must include exactly one action: {choices}", self._explain_second_action(parsed))
        if self.check:
            self.check(parsed)

    def _explain_second_action(self, parsed: GivenOptions) -> str | None:
        """Return a hint to use --topic or --group if two actions were typed, as in `topics describe list`.

        The second action may be meant as the name of a topic or group.
        """
        option = conventions.MAIN_OPTIONS.get(str(self.name))
        if option is None or not parsed.action_words or parsed.has(option.lstrip("-")):
            return None
        word = parsed.action_words[-1]
        return f"If '{word}' is a name, write {option} {word}."

    def _complete_failure(self, ctx: click.Context, failure: Failure, output: str) -> None:
        """Add the advice to read --help to a usage error, or the Kafka tool's message prefix to other failures."""
        suggestions.complete_advice(failure)
        if isinstance(failure, UsageError):
            has_action_word = ctx.meta.get(ACTION) in self.options_by_action
            path = f"{ctx.command_path} {ctx.meta[ACTION]}" if has_action_word else ctx.command_path
            failure.advice = failure.advice or f"Try '{path} --help'."
        elif self.envelope and failure.framed and not (SHORT_FORM in ctx.meta and sys.stdout.isatty()):
            failure.message = f"{self.envelope}{failure.message}"
            failure.stdout = output == "text"
            failure.framed = False

    def _normalize(self, ctx: click.Context, args: Sequence[str], parsed: GivenOptions) -> list[str]:
        """Rewrite `args` in click's unambiguous form: `--name=value`, `--flag`, then the plain words."""
        by_spelling = self._options_by_spelling(ctx)
        normalized = list[str]()
        words = list[str]()
        rest = list(args)
        # The option whose value comes before a plain word.
        previous: click.Option | None = None
        while rest:
            token = rest.pop(0)
            if token == "--":
                words += rest
                break
            if token.startswith("-") and token != "-":
                if option := self._option_or_short_form(ctx, by_spelling, token, rest, parsed):
                    normalized.append(self._take_value(option, token, rest, parsed))
                    previous = previous if words else option
            elif isinstance(self, click.Group):
                return [*normalized, token, *rest]
            elif token in self.actions:
                parsed.add(token, "")
                parsed.action_words.append(token)
                normalized.append(f"--{token}")
            elif previous and previous.multiple and previous.metavar == PAIR and "=" in token:
                parsed.add(long_name(previous), token)
                normalized.append(f"--{long_name(previous)}={token}")
            elif self.ignores_pairs and "=" in token:
                print_message(f"'{properties.hide_secrets(token)}' is ignored. {PAIR_ADVICE}")
            else:
                words.append(token)
        if words and not any(isinstance(param, click.Argument) for param in self.params):
            return normalized + self._normalize_words(ctx, words, parsed, previous)
        return [*normalized, "--", *words] if words else normalized

    def _normalize_words(
        self, ctx: click.Context, words: Sequence[str], parsed: GivenOptions, previous: click.Option | None
    ) -> list[str]:
        """Convert positional arguments to the options that they abbreviate, as in `topics list`. Raises UsageError.

        `previous` is the option before the first word.
        """
        from kcli.command_line import short_forms

        action_option = conventions.ACTION_OPTIONS.get(str(self.name), "")
        if words[0].lower() in short_forms.action_values(ctx) and not parsed.has(action_option.lstrip("-")):
            parsed.action_words.append(words[0].lower())
            return self._normalize(ctx, [f"{action_option}={words[0]}", "--", *words[1:]], parsed)
        named = short_forms.named_words(ctx, words, parsed.names())
        if named is not None:
            parsed.has_short_form = True
            return self._normalize(ctx, named, parsed)
        advice = self._explain_second_value(previous, words[0], parsed) if previous else None
        advice = short_forms.explain_word(ctx, words[0]) or advice
        stray = next((word for word in words if "=" in word), words[0])
        message = f"'{properties.hide_secrets(stray)}' is not a valid argument here"
        advice = advice or self._suggest_option(stray, self._options_by_spelling(ctx), parsed)
        if self.actions and not any(map(parsed.has, self.actions)) and "=" not in stray:
            raise UnknownWord(message, advice, f"action '{stray}'")
        raise UsageError(message, advice)

    def _options_by_spelling(self, ctx: click.Context) -> dict[str, click.Option]:
        options = [param for param in self.get_params(ctx) if isinstance(param, click.Option)]
        return {spelled: option for option in options for spelled in _spellings(option)}

    def _option_or_short_form(
        self,
        ctx: click.Context,
        by_spelling: Mapping[str, click.Option],
        token: str,
        rest: list[str],
        parsed: GivenOptions,
    ) -> click.Option | None:
        """Return the option that `token` specifies.

        If it is a kcli shorthand, prepend its expansion to `rest` and return None.
        """
        try:
            return self._find_option(by_spelling, token)
        except UsageError:
            # A protected context needs --yes of any command that writes.
            if token == "--yes" and not isinstance(self, click.Group):
                parsed.add("yes", "")
                return None
            _reject_negated_yes(token)
            # A line in Kafka's own spelling does not need the short forms.
            from kcli.command_line import short_forms

            if (long_form := short_forms.long_form(ctx, token, rest, by_spelling)) is None:
                raise
            parsed.has_short_form |= short_forms.is_short_spelling(token)
            rest[:0] = long_form
            return None

    def _explain_second_value(self, option: click.Option, word: str, parsed: GivenOptions) -> str | None:
        """Return a hint for an extra argument after an option's value, such as to quote * or repeat the option."""
        name = long_name(option)
        value = (parsed.values(name) or [""])[-1]
        if option.is_flag or not value:
            return None
        if option.metavar not in _PATH_TYPES and os.path.lexists(value) and os.path.lexists(word):
            return f"The shell expanded * to file names. Quote it: --{name} '*'"
        if option.multiple and ("=" in word) == ("=" in value):
            return (
                f"--{name} takes one value. Repeat the option for each value: --{name} {properties.hide_secrets(word)}"
            )
        return None

    def _suggest_option(self, word: str, by_spelling: Mapping[str, click.Option], parsed: GivenOptions) -> str | None:
        """Return a hint for an unexpected positional argument: a mistyped action, or a missing option name."""
        if "=" in word and "--add-config" in by_spelling:
            return f"Did you mean --add-config {properties.hide_secrets(word)}?"
        if "=" in word:
            return PAIR_ADVICE if "--command-property" in by_spelling and "--config" not in by_spelling else None
        if not word:
            return "Is a shell variable unset?"
        subcommands = getattr(self, "subcommands", ())
        if word in [*subcommands]:
            return f"{word} must come before all options."
        if self.actions and not any(map(parsed.has, self.actions)):
            actions = [*self.actions, *subcommands]
            return spelling.did_you_mean(word, actions) or f"Specify an action first: {', '.join(actions)}."
        subject = next((name for name in ("topic", "group") if f"--{name}" in by_spelling), None)
        return f"Did you mean --{subject} {word}?" if subject and not parsed.has(subject) else None

    def _find_option(self, by_spelling: Mapping[str, click.Option], token: str) -> click.Option:
        spelled = token.partition("=")[0]
        if spelled in by_spelling:
            return by_spelling[spelled]
        # Most lines spell their options out.
        from kcli.command_line import old_names, short_forms

        if self.abbreviations:
            matches = {id(option): option for name, option in by_spelling.items() if name.startswith(spelled)}
            older = short_forms.older_options(click.get_current_context(), matches.values())
            if len(older) == 1:
                return older[0]
            if older:
                names = ", ".join(sorted(f"--{long_name(option)}" for option in older))
                raise UsageError(f"ambiguous option: {spelled} could match {names}")
        name = spelled.lstrip("-")
        known = [name for name in by_spelling if name.startswith("--")]
        suggested = [option for option in known if option != "--help-all" or name.startswith("h")]  # not for --all
        current = old_names.current_option(name, known)
        advice = short_forms.explain_missing_option(click.get_current_context(), spelled, known)
        advice = advice or (current and f"--{name} is {current} now.")
        raise UnknownWord(
            f"{name} is not a recognized option",
            advice or spelling.did_you_mean(name, suggested) or old_names.REMOVED.get(name),
            f"option {spelled}",
        )

    def _take_value(self, option: click.Option, token: str, rest: list[str], parsed: GivenOptions) -> str:
        return take_value(option, token, rest, parsed)

    def _invalid_value(self, error: click.BadParameter, parsed: GivenOptions) -> Failure:
        if not isinstance(error.param, click.Option) or isinstance(error, click.MissingParameter):
            return UsageError(error.format_message())
        name = long_name(error.param)
        value = parsed.values(name)[-1]
        message = f"Cannot parse argument '{value}' of option {name}"
        from kcli.command_line import short_forms

        if advice := short_forms.explain_units(error.param, value):
            return ConfigurationError(message, advice)
        if isinstance(error.param.type, click.Choice):
            return ConfigurationError(message, f"Choose from {', '.join(map(str, error.param.type.choices))}.")
        if isinstance(error.param.type, click.IntRange | click.FloatRange):
            return ConfigurationError(message, error.message)
        return Failure(message)


class Tool(KafkaCommand):
    """One command with Kafka's syntax."""


class ToolWithSubcommands(Tool):
    """A tool of Kafka with kcli's own sub-commands: `reassign rollback` in addition to `reassign --list`.

    subcommands  by name; the first word of the line selects one
    """

    def __init__(self, *args: Any, subcommands: Mapping[str, click.Command], **rest: Any) -> None:
        super().__init__(*args, **rest)
        # The mapping may import each sub-command when it is used.
        self.subcommands = subcommands

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        aliases = conventions.SUBCOMMAND_ALIASES.get(str(self.name), {})
        subcommand = self.subcommands.get(aliases.get(args[0], args[0])) if args else None
        if subcommand is None:
            return super().make_context(info_name, args, parent, **extra)
        return subcommand.make_context(f"{info_name} {args.pop(0)}", args, parent, **extra)


class ToolGroup(KafkaCommand, click.Group):
    """A command whose actions are subcommands (`storage format`)."""

    command_class = Tool

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if "list" in self.commands and not any(word in self.commands for word in args):
            from kcli.command_line import short_forms

            is_for_list = not args or (args[0].startswith("-") and args[0] not in self._options_by_spelling(ctx))
            if is_for_list and short_forms.may_omit_action(ctx, has_own_syntax=bool(args)):
                args = ["list", *args]
        return super().parse_args(ctx, args)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        if self.get_command(ctx, args[0]) is None:
            from kcli.command_line import short_forms

            known = self.list_commands(ctx)
            advice = short_forms.explain_word(ctx, args[0]) or spelling.did_you_mean(args[0], known)
            raise UsageError(
                f"{ctx.command_path} has no command '{args[0]}'", advice or f"Choose from {', '.join(known)}."
            )
        return super().resolve_command(ctx, args)


def _spellings(option: click.Option) -> list[str]:
    spellings = [*option.opts, *option.secondary_opts]
    return spellings + [name[1:] for name in spellings if name.startswith("--")]


def long_name(option: click.Option) -> str:
    return max(option.opts, key=len).lstrip("-")


def take_value(option: click.Option, token: str, rest: list[str], parsed: GivenOptions) -> str:
    """Take the option's value from `token` or from the front of `rest`; return both in click's form."""
    name = long_name(option)
    (_, equals, value) = token.partition("=")
    if option.is_flag or option.count:
        _reject_negated_yes(token)
        parsed.add(name, "")
        negative = [spelled for spelled in option.secondary_opts if spelled.lstrip("-") == token.lstrip("-")]
        return negative[0] if negative else f"--{name}"
    if isinstance(option, OptionalValue) and not equals:
        value = rest.pop(0) if rest and option.is_value(rest[0]) else option.bare
    elif not equals:
        if not rest:
            raise UsageError(f"Option {name} requires an argument")
        value = rest.pop(0)
    # An empty value comes from a variable that is not set, and must not mean "no file".
    if not value and option.metavar == FILE:
        raise UsageError(f"--{name} requires a file name, but its value is empty")
    if option.metavar not in (FILE, DIRECTORY) and not spelling.is_text(value):
        raise UsageError(f"--{name} {spelling.escaped(value)}: this is not valid UTF-8")
    if parsed.has(name) and not option.multiple:
        raise Failure(f"Found multiple arguments for option {name}, but you asked for only one")
    if value[:1].isdigit() and value[-1:].isalpha():
        # Only a number with a unit needs this.
        from kcli.command_line import short_forms

        value = short_forms.plain_value(option, value)
    parsed.add(name, value)
    return f"--{name}={value}"


def _reject_negated_yes(token: str) -> None:
    """Reject --yes=false and the like. A flag's value is ignored, as in Kafka's tools, so a no would become a yes."""
    if token.lower() in ("--yes=false", "--yes=no", "--yes=0", "--yes="):
        raise UsageError("--yes takes no value", "Omit it to get a confirmation prompt.")


def _context_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: str | None) -> None:
        if value is not None:
            ctx.meta[CONTEXT] = value

    return click.Option(
        ["--context"],
        metavar="NAME",
        expose_value=False,
        callback=keep,
        shell_complete=contexts.complete_name,
        help="Use this context's cluster and credentials (see kcli context --help).",
    )


def _wait_option() -> click.Option:
    def keep(ctx: click.Context, param: click.Parameter, value: float | None) -> None:
        if value is not None:
            ctx.meta[WAIT] = value

    return click.Option(
        ["--wait"],
        type=Seconds(0),
        metavar="S",
        expose_value=False,
        callback=keep,
        help="How long to wait for a broker that is still starting, such as 60s.",
    )


def _version_option(version: str) -> click.Option:
    def show(ctx: click.Context, param: click.Parameter, value: bool) -> None:
        if value and not ctx.resilient_parsing:
            print_result(version)
            ctx.exit()

    return click.Option(
        ["--version"],
        is_flag=True,
        is_eager=True,
        expose_value=False,
        callback=show,
        help="Show the Kafka version that kcli is compatible with, and exit.",
    )


def _help_all_option() -> click.Option:
    def show(ctx: click.Context, param: click.Parameter, value: bool) -> None:
        if value and not ctx.resilient_parsing:
            print_result(_help_text(ctx, complete=True))
            ctx.exit()

    help_text = "Describe all options and exit."
    return click.Option(["--help-all"], is_flag=True, is_eager=True, expose_value=False, callback=show, help=help_text)


def _example_advice(ctx: click.Context) -> str | None:
    """Return advice with the first example of the action or subcommand typed as a plain word; otherwise None."""
    from kcli.command_line import help_page

    action = ctx.meta.get(ACTION)
    if action in help_page.actions(ctx):
        examples = help_page.action_page(ctx, action).examples
        path = f"{ctx.command_path} {action}"
    elif " " in str(ctx.info_name):  # see ToolWithSubcommands.make_context
        examples = help_page.help_page(ctx).examples
        path = ctx.command_path
    else:
        return None
    return f"For example: {examples[0].command}\nTry '{path} --help'." if examples else None


def _help_text(ctx: click.Context, *, complete: bool) -> str:
    # Most calls need no help.
    from kcli.command_line import help_text

    action = ctx.meta[ACTION].removeprefix("--") if ACTION in ctx.meta else None
    return help_text.command_help(ctx, action, complete=complete)


def _explain_option() -> click.Option:
    return click.Option(["--explain"], is_flag=True, expose_value=False, help=EXPLAIN_HELP)


def _debug_option() -> click.Option:
    return click.Option(["--debug"], is_flag=True, expose_value=False, help="Print a traceback on failure.")
