"""The long form of what was typed in a short form of `conventions`. The parser asks only if it would refuse a line."""

import re
import shlex
import sys
from collections.abc import Collection, Container, Mapping, Sequence

import click

from kcli.command_line import conventions, guesses, hints
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import Usage
from kcli.printing import print_message
from kcli.text import quantities, spelling

# As in kcat: -p0 -o-5 -K:
ATTACHED_VALUE = re.compile(r"(-[A-Za-z])([^A-Za-z=].*)")
# Other programs choose the format of their output with these options.
FORMAT_OPTIONS = ("-o", "--format")
FORMATS = ("json", "yaml")
BROKER_IDS = re.compile(r"\d+( *, *\d+)*")


def command_name(ctx: click.Context) -> str:
    """The name under which the tables list the command of a context, however it was typed."""
    _, *words = ctx.command_path.split()
    # `clone` stands for a sub-command, and has conventions of its own.
    if words and " " not in (name := conventions.ALIASES.get(words[0], words[0])):
        words[0] = name
    if words[1:] and (nested := conventions.NESTED_COMMANDS.get(words[0], {}).get(words[1])):
        return nested
    return " ".join(words)


def long_form(
    ctx: click.Context, token: str, rest: list[str], by_spelling: Mapping[str, click.Option]
) -> list[str] | None:
    """The tokens that an unknown option stands for, or None. An old spelling gets a notice on standard error.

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
            raise Usage(f"Option {spelled.lstrip('-')} requires an argument")
        return guesses.filled(translation, value if equals else rest.pop(0))
    old_spellings = conventions.OLD_SPELLINGS.get(command_name(ctx), {})
    if spelled not in old_spellings:
        return None
    current = old_spellings[spelled]
    print_message(f"{spelled} is {current} now." if current else f"{spelled} is no longer needed.")
    return [f"{current}{equals}{value}"] if current else []


def is_short_spelling(token: str) -> bool:
    """Whether a token with a long form makes its line a short form. Old spellings are Kafka's; -b is like --context."""
    spelled = token.partition("=")[0]
    is_old = any(spelled in spellings for spellings in conventions.OLD_SPELLINGS.values())
    return not is_old and spelled not in guesses.LEADING_OPTIONS


def short_option(spelled: str, options: Container[str]) -> str | None:
    """The one of a command's options that a short spelling stands for."""
    return next((name for name in conventions.SHORT_OPTIONS.get(spelled, ()) if name in options), None)


def prints_json(output: click.Option | None) -> bool:
    """Whether a command's option --output offers JSON."""
    return output is not None and isinstance(output.type, click.Choice) and "json" in output.type.choices


def explain_missing_option(ctx: click.Context, spelled: str, options: Container[str]) -> str | None:
    """Advice for an option of the conventions, or of other programs, that a command lacks."""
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
    from kcli.client.pipeline import known_settings

    configs = {"producer": known_settings.PRODUCERS, "consumer": known_settings.CONSUMERS}
    name = spelled.lstrip("-").replace("-", ".")
    if any(name in configs.get(word, ()) for word in command_name(ctx).split("-")):
        return f"{name} is a client config: --command-property {name}=VALUE"
    return None


def takes_option(ctx: click.Context, action: str, name: str) -> bool:
    """Whether an option, named without dashes, is of use with an action of the context's command."""
    options_by_action = getattr(ctx.command, "options_by_action", {})
    owners = [owner for owner, names in options_by_action.items() if name == owner or name in names]
    return not owners or action in owners


def default_action(ctx: click.Context, typed: Collection[str]) -> str | None:
    """The first action that only reads and that takes all typed options, if there is one."""
    actions = [action for action in ("list", "describe") if action in getattr(ctx.command, "options_by_action", ())]
    return next((action for action in actions if all(takes_option(ctx, action, name) for name in typed)), None)


def may_omit_action(ctx: click.Context, *, has_own_syntax: bool) -> bool:
    """Whether the command's default action counts. In a pipe, a line in Kafka's syntax fails as it does in Kafka."""
    return command_name(ctx) in guesses.LISTS and not is_script_call() and (has_own_syntax or sys.stdout.isatty())


def older_options(ctx: click.Context, matches: Collection[click.Option]) -> list[click.Option]:
    """Those of the options that fit an abbreviation which the command had first."""
    name = command_name(ctx)
    name = conventions.ALIASES.get(name, name)
    newer = {*conventions.NEWER_OPTIONS["*"], *conventions.NEWER_OPTIONS.get(name, ())}
    return [option for option in matches if newer.isdisjoint(option.opts)] or list(matches)


def named_words(ctx: click.Context, words: Sequence[str], typed: Container[str]) -> list[str] | None:
    """The options that plain words stand for: an action, and the main object. None if a word stands for neither.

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
    """The main option for these words; None if they cannot be its values. Raises Usage: there are too many."""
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
        raise Usage(f"'{words[1]}' is not a valid argument here", advice)
    return [f"{name}={word}" for word in words]


def _is_path(word: str) -> bool:
    """Whether a word is meant as a file, or as standard input, rather than as a name. The disk has no say in this."""
    return word == "-" or word.endswith(".json") or "/" in word.partition("=")[0]


def action_values(ctx: click.Context) -> list[str]:
    """The actions of a command that are values of an option."""
    name = conventions.ACTION_OPTIONS.get(command_name(ctx))
    choices = (param.type for param in ctx.command.params if name in param.opts)
    return [str(value).lower() for choice in choices if isinstance(choice, click.Choice) for value in choice.choices]


def explain_word(ctx: click.Context, word: str) -> str | None:
    """Advice for a plain word that is an action in other programs."""
    return hints.WORD_HINTS.get(command_name(ctx), {}).get(word)


def _is_name_without_action(ctx: click.Context, words: Sequence[str], actions: Sequence[str]) -> bool:
    """Whether the line has only the name of something to describe, which cannot be meant as an action."""
    if command_name(ctx) not in guesses.DEFAULT_ACTIONS or words[1:] or is_script_call():
        return False
    known = [*actions, *getattr(ctx.command, "subcommands", ())]
    (word,) = words
    return not (word in (*known, *guesses.VERBS, "help") or explain_word(ctx, word) or spelling.nearest(word, known))


def _pair_tokens(ctx: click.Context, name: str, pairs: Sequence[str]) -> list[str]:
    """The option for plain words like retention.ms=1h. One that cannot be repeated takes them as a list."""
    is_repeatable = any(name in param.opts and param.multiple for param in ctx.command.params)
    return [f"{name}={pair}" for pair in (pairs if is_repeatable else [",".join(pairs)])]


def plain_value(option: click.Option, value: str) -> str:
    """The value as the option itself reads it, mostly a bare number; unchanged if no unit fits. Raises Usage."""
    try:
        if option.metavar in conventions.DURATION_METAVARS:
            return _duration(option, value)
        if option.metavar == conventions.ISO_DURATION_METAVAR:
            seconds, ms = divmod(quantities.parse_duration_ms(value), 1000)
            return f"PT{seconds}.{ms:03}S"
        # An option that takes a text reads sizes itself, and repeats them as they were typed.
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
    raise Usage(f"{option.opts[0]} takes whole {unit}, not {value}")
