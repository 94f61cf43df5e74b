"""Expands the short forms of `conventions` to long options.

The parser uses this only for lines that it would reject.
"""

import re
import shlex
import sys
from collections.abc import Collection, Container, Mapping, Sequence

import click

from kcli.command_line import conventions, guesses, hints
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import UsageError
from kcli.printing import print_message
from kcli.text import quantities, spelling

# As in kcat: -p0 -o-5 -K:
ATTACHED_VALUE = re.compile(r"(-[A-Za-z])([^A-Za-z=].*)")
# Other programs choose the format of their output with these options.
FORMAT_OPTIONS = ("-o", "--format")
FORMATS = ("json", "yaml")
BROKER_IDS = re.compile(r"\d+( *, *\d+)*")


def command_name(ctx: click.Context) -> str:
    """Return the canonical name of the context's command, as the tables list it, whichever alias was typed."""
    _, *words = ctx.command_path.split()
    # `clone` stands for a sub-command, and has separate conventions.
    if words and " " not in (name := conventions.ALIASES.get(words[0], words[0])):
        words[0] = name
    if words[1:] and (nested := conventions.NESTED_COMMANDS.get(words[0], {}).get(words[1])):
        return nested
    return " ".join(words)


def long_form(
    ctx: click.Context, token: str, rest: list[str], by_spelling: Mapping[str, click.Option]
) -> list[str] | None:
    """Return the tokens that an unknown option stands for, or None. An old spelling prints a notice to standard error.

    rest  the tokens that follow; a value is removed from them if the result contains it
    """
    spelled, equals, value = token.partition("=")
    if attached := ATTACHED_VALUE.fullmatch(token):
        spelled = attached[1]
        equals = "="
        value = attached[2]
    output = by_spelling.get("--output")
    if token == conventions.JSON and prints_json(output):
        return ["--output=json"]
    next_value = value if equals else "".join(rest[:1])
    if spelled in FORMAT_OPTIONS and prints_json(output) and next_value in FORMATS:
        return [f"--output{equals}{value}"]
    # For rpk and kcl, --brokers takes addresses.
    is_address = spelled == "--brokers" and not BROKER_IDS.fullmatch(next_value)
    if not is_address and (option := short_option(spelled, by_spelling)):
        return [f"{option}{equals}{value}"]
    translation = None if is_script_call() else guesses.option_translation(command_name(ctx), spelled)
    if translation is not None and all(
        word == "--yes" or word.partition("=")[0] in by_spelling for word in translation.split()
    ):
        if "{" not in translation:
            # With a value, such as -y=false, it may mean the opposite.
            return None if equals else translation.split()
        if not (equals or rest):
            raise UsageError(f"Option {spelled.lstrip('-')} requires an argument")
        return guesses.filled(translation, value if equals else rest.pop(0))
    old_spellings = conventions.OLD_SPELLINGS.get(command_name(ctx), {})
    if spelled not in old_spellings:
        return None
    current = old_spellings[spelled]
    print_message(f"{spelled} is {current} now." if current else f"{spelled} is no longer needed.")
    return [f"{current}{equals}{value}"] if current else []


def is_short_spelling(token: str) -> bool:
    """Return whether an option token is a kcli shorthand, which shows that the command line is not in Kafka's syntax.

    Old option names do not count, since they are Kafka's; nor does -b, which is treated like --context.
    """
    spelled = token.partition("=")[0]
    is_old = any(spelled in spellings for spellings in conventions.OLD_SPELLINGS.values())
    return not is_old and spelled not in guesses.LEADING_OPTIONS


def short_option(spelled: str, options: Container[str]) -> str | None:
    """Return the long option among `options` that a short spelling such as -t stands for, or None."""
    return next((name for name in conventions.SHORT_OPTIONS.get(spelled, ()) if name in options), None)


def prints_json(output: click.Option | None) -> bool:
    """Whether a command's option --output offers JSON."""
    return output is not None and isinstance(output.type, click.Choice) and "json" in output.type.choices


def explain_missing_option(ctx: click.Context, spelled: str, options: Container[str]) -> str | None:
    """Return advice for a conventional option, or an option of other programs, that this command lacks."""
    if hint := hints.OPTION_HINTS.get(command_name(ctx), {}).get(spelled):
        return hint
    if spelled == "--dry-run":
        return f"This command has no dry run. {conventions.NOTHING_CHANGED}"
    if spelled not in conventions.SHORT_OPTIONS:
        return _explain_client_config(ctx, spelled) if "--command-property" in options else None
    name = conventions.SHORT_OPTIONS[spelled][0]
    advice = f"{spelled} is short for {name}, which this command does not have."
    if spelled == "-o" and "--output" in options:
        return f"{advice} For JSON, write {conventions.JSON}."
    return advice


def _explain_client_config(ctx: click.Context, spelled: str) -> str | None:
    """Advice for an option such as --linger-ms of a producer or consumer."""
    from kcli.client.pipeline import known_configs

    configs = {"producer": known_configs.PRODUCERS, "consumer": known_configs.CONSUMERS}
    name = spelled.lstrip("-").replace("-", ".")
    if any(name in configs.get(word, ()) for word in command_name(ctx).split("-")):
        return f"{name} is a client config: --command-property {name}=VALUE"
    return None


def takes_option(ctx: click.Context, action: str, name: str) -> bool:
    """Return whether an option, given without dashes, applies to an action of the context's command."""
    options_by_action = getattr(ctx.command, "options_by_action", {})
    owners = [owner for owner, names in options_by_action.items() if name == owner or name in names]
    return not owners or action in owners


def default_action(ctx: click.Context, typed: Collection[str]) -> str | None:
    """Return the first read-only action (list, describe) that accepts all typed options, or None."""
    actions = [action for action in ("list", "describe") if action in getattr(ctx.command, "options_by_action", ())]
    return next((action for action in actions if all(takes_option(ctx, action, name) for name in typed)), None)


def may_omit_action(ctx: click.Context, *, has_own_syntax: bool) -> bool:
    """Return whether the command may fall back to its default action.

    In a pipe, a line in Kafka's syntax without an action fails as it does in Kafka.
    """
    return command_name(ctx) in guesses.LISTS and not is_script_call() and (has_own_syntax or sys.stdout.isatty())


def older_options(ctx: click.Context, matches: Collection[click.Option]) -> list[click.Option]:
    """Resolve an ambiguous abbreviation in favor of the older options, so that new options do not break scripts."""
    name = command_name(ctx)
    name = conventions.ALIASES.get(name, name)
    newer = {*conventions.NEWER_OPTIONS["*"], *conventions.NEWER_OPTIONS.get(name, ())}
    return [option for option in matches if newer.isdisjoint(option.opts)] or list(matches)


def named_words(ctx: click.Context, words: Sequence[str], typed: Container[str]) -> list[str] | None:
    """Translate positional words into options for the action and main object; None if a word is neither.

    typed  the long names of the options that the line has, without dashes
    """
    command = command_name(ctx)
    flags = conventions.ACTION_FLAGS.get(command, ())
    actions = [*flags, *getattr(ctx.command, "actions", ())]
    action = next((action for action in actions if action in typed), None)
    tokens = []
    if action is None:
        if words[0] in flags:
            tokens = [f"--{words[0]}"]
            words = words[1:]
        elif _is_name_without_action(ctx, words, actions):
            tokens = [f"--{guesses.DEFAULT_ACTIONS[command]}"]
        elif flags[1:] or actions[len(flags) :]:
            # The word is more likely a mistyped action. A tool with only one action does not need it.
            return None
    pairs = [word for word in words if "=" in word]
    if pairs and (pair_option := guesses.PAIR_OPTIONS.get((command, action or ""))) and not is_script_call():
        tokens += _pair_tokens(ctx, pair_option, pairs)
        words = [word for word in words if word not in pairs]
    main_tokens = _main_tokens(ctx, words, action, typed) if words else []
    return None if main_tokens is None else [*tokens, *main_tokens]


def _main_tokens(
    ctx: click.Context, words: Sequence[str], action: str | None, typed: Container[str]
) -> list[str] | None:
    """Convert positional arguments to the command's main option, such as --topic=NAME.

    Return None if the arguments do not fit that option.

    Raises UsageError if there are several and the option takes only one value.
    """
    command = command_name(ctx)
    name = conventions.MAIN_OPTIONS.get(command)
    if names := conventions.MAIN_OPTIONS_OF_ACTIONS.get((command, action or "")):
        name_option, file_option = names
        name = file_option if any(map(_is_path, words)) else name_option
    option = next((param for param in ctx.command.params if name in param.opts), None)
    if option is None or any(spelled.lstrip("-") in typed for spelled in option.opts):
        return None
    if any(not word or ("=" in word and not _is_path(word)) for word in words):
        return None
    if command == "topics" and action in ("list", "describe"):
        words = [",".join(words)]
    if words[1:] and not option.multiple:
        advice = f"'{words[0]}' is the value of {name}, which takes only one."
        if command == "topics" and action != "create":
            advice += f" For several: {name} {shlex.quote(','.join(words))}"
        elif command == "console-consumer":
            advice += f" For several: --include {shlex.quote('|'.join(words))}"
        elif command == "console-producer":
            advice += f" To send a record: --value {shlex.quote(' '.join(words[1:]))}"
        elif command.endswith("-perf-test") and words[1].isdigit():
            advice += f" For the number of records: --num-records {words[1]}"
        raise UsageError(f"'{words[1]}' is not a valid argument here", advice)
    return [f"{name}={word}" for word in words]


def _is_path(word: str) -> bool:
    """Return whether a word looks like a file or standard input rather than a name. The disk is not checked."""
    return word == "-" or word.endswith(".json") or "/" in word.partition("=")[0]


def action_values(ctx: click.Context) -> list[str]:
    """Return the actions of a command that are given as values of an option."""
    name = conventions.ACTION_OPTIONS.get(command_name(ctx))
    choices = (param.type for param in ctx.command.params if name in param.opts)
    return [str(value).lower() for choice in choices if isinstance(choice, click.Choice) for value in choice.choices]


def explain_word(ctx: click.Context, word: str) -> str | None:
    """Return a hint if `word` is a subcommand of other Kafka clients that this command lacks, or else None."""
    return hints.WORD_HINTS.get(command_name(ctx), {}).get(word)


def _is_name_without_action(ctx: click.Context, words: Sequence[str], actions: Sequence[str]) -> bool:
    """Return whether the only positional word is the name of something to describe, and not a possible action."""
    if command_name(ctx) not in guesses.DEFAULT_ACTIONS or words[1:] or is_script_call():
        return False
    known = [*actions, *getattr(ctx.command, "subcommands", ())]
    (word,) = words
    return not (word in (*known, *guesses.VERBS, "help") or explain_word(ctx, word) or spelling.nearest(word, known))


def _pair_tokens(ctx: click.Context, name: str, pairs: Sequence[str]) -> list[str]:
    """Return the option tokens for words like retention.ms=1h.

    An option that cannot be repeated gets them as one list.
    """
    is_repeatable = any(name in param.opts and param.multiple for param in ctx.command.params)
    return [f"{name}={pair}" for pair in (pairs if is_repeatable else [",".join(pairs)])]


def plain_value(option: click.Option, value: str) -> str:
    """Convert a value with a unit to the form that the option expects, usually a bare number.

    A value whose unit does not fit is returned unchanged. Raises UsageError.
    """
    try:
        if option.metavar in conventions.DURATION_METAVARS:
            return _duration(option, value)
        if option.metavar == conventions.ISO_DURATION_METAVAR:
            seconds, ms = divmod(quantities.parse_duration_ms(value), 1000)
            return f"PT{seconds}.{ms:03}S"
        # An option that takes a string parses sizes itself, and echoes them as they were typed.
        if option.metavar == conventions.SIZE_METAVAR and option.type is not click.STRING:
            return str(quantities.parse_rate(value))
        if conventions.SINCE in option.opts:
            quantities.parse_duration_ms(value)
            return f"-{value}"
        if conventions.RECORD_RATE in option.opts:
            return quantities.plain_record_rate(value)
    except ValueError:
        return value
    return value


def explain_units(option: click.Option, value: str) -> str | None:
    """Advice for a number with a unit that an option does not know."""
    if not (value[:1].isdigit() and value[-1:].isalpha()):
        return None
    if "--last" in option.opts:
        return f"--last takes a number of records. For a time: --since {value}"
    if option.metavar in conventions.DURATION_METAVARS:
        return f"Write a duration as {quantities.DURATION_EXAMPLES}."
    if option.metavar == conventions.SIZE_METAVAR:
        return f"Write a size as {quantities.SIZE_EXAMPLES}."
    return None


def _duration(option: click.Option, value: str) -> str:
    unit_ms = conventions.DURATION_METAVARS[str(option.metavar)]
    duration_ms = quantities.parse_duration_ms(value)
    if duration_ms % unit_ms == 0:
        return str(duration_ms // unit_ms)
    if isinstance(option.type, click.types.FloatParamType):
        return str(duration_ms / unit_ms)
    unit = "seconds" if unit_ms == quantities.MILLISECONDS["s"] else "minutes"
    raise UsageError(f"{option.opts[0]} takes whole {unit}, not {value}")
