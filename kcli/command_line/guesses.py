"""Translates what users may guess, or know from kcat, kcl, kafkactl or rpk, into kcli's own commands and options.

A guess applies only where the line would otherwise be rejected. It is accepted if its meaning is clear. If not, or if
it would delete something, the error names the right words (see `hints`). Help and completion offer only kcli's own
spellings. Prefer a new hint to a new translation.

In a translation, {} or {0} is a value as it was typed, and {:TYPE} a value that one of VALUE_TYPES converts.
"""

import re
from collections.abc import Callable, Container, Mapping, Sequence

from kcli.errors import UsageError

# Other names of commands. kcat has a flag for each mode.
COMMANDS = {
    "topic": "topics",
    "group": "groups",
    "consumer-group": "consumer-groups",
    "consumergroups": "consumer-groups",
    "share-group": "share-groups",
    "config": "configs",
    "broker": "brokers",
    "acl": "acls",
    "schema": "schemas",
    "contexts": "context",
    "offsets": "get-offsets",
    "consumers": "groups",
    "query": "sql",
    "count": "topics list --sizes",
    "partitions": "topics describe",
    **dict.fromkeys(("quotas", "quota"), "configs describe --quotas"),
    **dict.fromkeys(("users", "user"), "configs describe --entity-type=users"),
    "-V": "--version",
    **dict.fromkeys(("health", "check"), "doctor"),
    **dict.fromkeys(("nodes", "ping", "info"), "brokers"),
    **dict.fromkeys(("consumer", "subscribe", "read", "cat"), "consume"),
    "-C": "consume --command-property=isolation.level=read_committed",  # kcat's default
    **dict.fromkeys(("producer", "publish", "write", "send", "-P"), "produce"),
    **dict.fromkeys(("list", "ls"), "topics list"),
    **dict.fromkeys(("describe", "metadata", "-L"), "topics describe"),
    "create": "topics create",
}
# kcat accepts these anywhere, but they select a command only as the first word.
KCAT_MODES = {"-C": "consume", "-P": "produce", "-L": "topics describe"}
# Other words for actions. Each also works before the command, as in kafkactl's "describe topic".
VERBS = {
    **dict.fromkeys(("list", "ls"), "list"),
    **dict.fromkeys(("describe", "desc", "show", "info", "get", "inspect"), "describe"),
    **dict.fromkeys(("create", "add", "new"), "create"),
    **dict.fromkeys(("alter", "set", "edit", "update"), "alter"),
    **dict.fromkeys(("delete", "del", "rm", "remove", "drop"), "delete"),
    **dict.fromkeys(("reset", "seek", "rewind"), "reset"),
}
_GROUP_PHRASES = {"lag": "lag", "reset": "groups reset", "members": "groups describe --members"}
# For a command and the next word, the words that take their place. That word may also be one of VERBS,
# and {} repeats it.
PHRASES: Mapping[str, Mapping[str, str]] = {
    "topics": {
        **{action: f"topics {action}" for action in ("list", "describe", "create", "alter", "delete")},
        **dict.fromkeys(("size", "sizes", "count", "stats"), "topics list --sizes"),
        **dict.fromkeys(("config", "configs"), "configs describe"),
        **dict.fromkeys(("partitions", "exists"), "topics describe"),
        **dict.fromkeys(("tail", "head", "search", "grep"), "{}"),
        "add-partitions": "topics alter",
        "alter-config": "configs alter",
        "offsets": "get-offsets",
        "consume": "consume",
        "produce": "produce",
    },
    "configs": {
        "list": "configs describe",
        "describe": "configs describe",
        "alter": "configs alter",
        **dict.fromkeys(("delete", "reset"), "configs unset"),
    },
    "groups": {
        **_GROUP_PHRASES,
        **{action: f"groups {action}" for action in ("list", "describe", "delete")},
        **{action: f"consumer-groups {action}" for action in ("reset-offsets", "delete-offsets", "copy", "undo")},
        **dict.fromkeys(("offsets", "status"), "groups describe"),
        "--describe": "groups describe",
        "--delete": "groups delete",
    },
    "consumer-groups": {
        **_GROUP_PHRASES,
        **{action: f"consumer-groups {action}" for action in ("list", "describe", "delete")},
    },
    "brokers": {"list": "brokers", "describe": "brokers"},
    "cluster": {**dict.fromkeys(("describe", "metadata", "brokers", "nodes"), "brokers"), "health": "doctor"},
    "features": {"list": "features describe --sort=name"},
    "acls": {"list": "acls list", "create": "acls add"},
    "schemas": {"list": "schemas list", "describe": "schemas show"},
    "context": {"list": "context list", "current": "context list", "create": "context set", "delete": "context delete"},
}
NOUNS = {*PHRASES, *(name for name, command in COMMANDS.items() if command in PHRASES)}
_ENTITIES = ("topic", "broker", "group", "user", "client")
_TAIL = "consume {0} --newest={1}"
# Line prefixes and their replacements, applied after the tables above. The first match is used. _ matches a name, which
# becomes {0}, {1} and so on. No further name may follow, and after $ nothing at all.
LINES = {
    **{
        f"configs {action} {entity} _": f"configs {action} --{entity}={{0}}"
        for action in ("describe", "alter")
        for entity in _ENTITIES
    },
    **{
        f"configs describe {entities}{verb}{name}": f"configs describe {selection if name else entities}"
        for entities, selection in (("--quotas", "--quotas --where=name={0}"), ("--entity-type=users", "--user={0}"))
        for verb in (" list", " describe", "")
        for name in (" _", "")
        if verb or name
    },
    "configs alter _ _ -1": "configs alter {0} --add-config={1}=-1",
    "configs unset _ _": "configs alter {0} --delete-config={1}",
    **{f"topics alter _ {option}": "configs alter {0} --add-config" for option in ("--config", "--set", "-c")},
    "topics alter _ --retention _": "configs alter {0} --add-config=retention.ms={1:retention}",
    # These are not in OPTIONS, where they would also select topics to delete.
    **{f"topics list {option} _": "topics list .*(?:{0}).*" for option in ("--filter", "--grep", "--search")},
    "topics list --prefix _": "topics list {0:prefix}.*",
    **{
        f"topics describe _ {option}": "topics describe {0}"
        for option in ("--partitions", "-p", "--config", "--configs", "-c")
    },
    "groups reset _ _": "groups reset {0} --to={1}",
    "consume _ -f $": "consume {0} --follow",
    **{f"consume _ {option} _ -f $": "consume {0} --last={1} --follow" for option in ("--last", "--tail")},
    **dict.fromkeys(("tail _ -n 0 -f", "tail _ -f -n 0"), "consume {0} --last=0 --follow"),
    **dict.fromkeys(("tail _ -n _ -f", "tail _ -f -n _"), f"{_TAIL} --follow"),
    **dict.fromkeys(("tail -f _", "tail _ -f"), "consume {0} --last=10 --follow"),
    "tail -n _ _": "consume {1} --newest={0}",
    "tail _ -n _": _TAIL,
    "tail _": "consume {0} --last=10 --follow",
    "head -n _ _": "consume {1} --head={0}",
    "head _ -n _": "consume {0} --head={1}",
    "head _": "consume {0} --head=10",
    **dict.fromkeys(("search _ _", "grep _ _"), "consume {0} --grep={1} --until=latest"),
}
# Other programs take these before the command.
LEADING_OPTIONS = ("-b", "--bootstrap-server", "--brokers", "--context", "--proxy", "--connect-to")

KEY_SEPARATORS = ("-K", "--key-separator", "--key-delimiter", "--separator")
# The options that all commands accept, with the words that take their place; a command declares further ones. A guess
# applies only if the command has the options in the replacement.
OPTIONS = {
    "--brokers": "--bootstrap-server={}",
    "-X": "--command-property={}",
    "-J": "--output=json",
    "--yaml": "--output=yaml",
    **dict.fromkeys(("-y", "--no-confirm"), "--yes"),
}

# With one of these options, the second word of `groups reset` is not the target.
_RESET_TARGET = r"--(to\b|shift|offset|earliest|latest|oldest|newest|since|by-duration)"
_PLACEHOLDER = r"\{(\d?)(?::(\w+))?\}"
_ESCAPE = r"\\([nrt]|x[0-7][0-9a-fA-F])"
_ESCAPED_LETTERS = {"n": "\n", "r": "\r", "t": "\t"}


def expand_escapes(text: str) -> str:
    r"""Expand the escapes \t, \n, \r and \xNN in a separator, as kcat does."""
    return re.sub(_ESCAPE, lambda match: _ESCAPED_LETTERS.get(match[1]) or chr(int(match[1][1:], 16)), text)


def _retention(text: str) -> str:
    """Validate a --retention duration. Raises UsageError for a bare number, since a wrong unit would lose records."""
    if text.strip().lstrip("+").isdigit():
        raise UsageError(f"--retention {text} has no unit", "Add one, as in 500ms, 12h or 7d. For no limit, write -1.")
    return text


VALUE_TYPES: Mapping[str, Callable[[str], str]] = {
    "separator": expand_escapes,
    "retention": _retention,
    "prefix": lambda text: re.sub(r"(?<!\\)\.(?![*+])", r"\\.", text),
}


def translate_guesses(
    args: Sequence[str], commands: Container[str], is_declared: Callable[[Sequence[str]], bool]
) -> list[str]:
    """Translate a command typed in another tool's style (`get topics`) into kcli's syntax. Raises UsageError.

    commands     the names of the existing commands
    is_declared  whether a line has an action or a subcommand of its command, and needs no translation
    """
    words = [*args]
    leading: list[str] = []
    while words[1:] and words[0].partition("=")[0] in LEADING_OPTIONS:
        count = 1 if "=" in words[0] else 2
        leading = [*leading, *words[:count]]
        words = words[count:]
    if not words or "--" in words:
        return [*args]
    if words[0] not in commands and words[0].partition("-")[0] in VERBS and words[0].partition("-")[2] in NOUNS:
        words[:1] = words[0].split("-", 1)
    if words[1:] and words[0] in VERBS and words[1] in NOUNS:
        # kafkactl lists with `get topics`, and describes with `get topic NAME`.
        is_list = words[0] in ("get", "show") and words[1].endswith("s") and not _has_name(words[2:])
        words[:2] = words[1], "list" if is_list else words[0]
    if words[0] not in commands and words[0] in COMMANDS:
        words[:1] = COMMANDS[words[0]].split()
    phrases = PHRASES.get(words[0], {})
    if words[1:] and (phrase := phrases.get(words[1]) or phrases.get(VERBS.get(words[1], ""))):
        beginning = filled(phrase, words[1])
        # `topics consume --describe` is about a topic named consume. Only the parser can tell an action from a value.
        if beginning != words[:2] and not is_declared(words):
            words[:2] = beginning
    if words[:2] in (["reset", "offset"], ["reset", "offsets"]) and _has_name(words[2:]):
        words = _reset_offsets(words[2], words[3:])
    if words[0] == "groups" and _has_name(words[1:]) and not _has_name(words[2:]) and not is_declared(words[:2]):
        from kcli.command_line.list_options import has_list_option  # not for --help

        words.insert(1, "list" if has_list_option(words) else "describe")
    words = next(filter(None, (_rewritten(words, line) for line in LINES if line.startswith(words[0]))), words)
    return [*words, *leading] if words[0] in commands or not leading else [*args]


def filled(translation: str, *values: str) -> list[str]:
    """Split a command-line template into words, and fill its placeholders with `values`. Raises UsageError."""

    def convert(placeholder: re.Match[str]) -> str:
        value = values[int(placeholder[1] or 0)]
        return VALUE_TYPES[placeholder[2]](value) if placeholder[2] else value

    return [re.sub(_PLACEHOLDER, convert, word) for word in translation.split()]


def _reset_offsets(name: str, options: Sequence[str]) -> list[str]:
    """Translate kafkactl's `reset offset GROUP`, where only --execute commits.

    With a group option, `name` is a topic.
    """
    if any(word.partition("=")[0] in ("-g", "--group", "-group") for word in options):
        return ["groups", "reset", f"--topic={name}", *options]
    return ["groups", "reset", f"--group={name}", *options, *([] if "--execute" in options else ["--dry-run"])]


def _rewritten(words: Sequence[str], line: str) -> list[str] | None:
    """Translate a guessed command line to kcli's syntax.

    Return None unless the command line starts with the pattern `line` (a key of LINES).
    """
    pattern = line.removesuffix(" $").split()
    beginning = words[: len(pattern)]
    rest = words[len(pattern) :]
    if len(beginning) < len(pattern) or _has_name(rest) or (rest and line.endswith("$")):
        return None
    pairs = [*zip(pattern, beginning, strict=True)]
    if not all(_has_name([word]) if expected == "_" else word == expected for expected, word in pairs):
        return None
    names = [word for expected, word in pairs if expected == "_"]
    if line == "groups reset _ _" and any(re.match(_RESET_TARGET, word) for word in rest):
        return None
    return [*filled(LINES[line], *names), *rest]


def _has_name(words: Sequence[str]) -> bool:
    """Return whether `words` starts with a resource name, rather than an option or a key=value pair."""
    return bool(words) and not words[0].startswith("-") and "=" not in words[0]
