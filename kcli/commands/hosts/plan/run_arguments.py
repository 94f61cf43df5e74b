"""Which arguments of `kcli hosts run` are kcli's options, and which are the words of the remote command."""

import re
from collections.abc import Sequence
from typing import NamedTuple

HOST, FILE, YES = "--host", "--file", "--yes"
RUN_OPTIONS = (HOST, FILE, "--output")  # each has a value
FLAGS = re.compile(r"-y|--(yes(=\w+)?|json|dry-run|output=(text|json|yaml))")  # what users of kcli append to a line
SHELL_SYNTAX = re.compile(r"[\s;|&<>$`]")  # a word that has it was typed in quotes


class _Arguments(NamedTuple):
    """kcli's options before and after the command, and the words between them."""

    leading: list[str]
    words: list[str]
    trailing: list[str]


def _split(args: Sequence[str]) -> _Arguments:
    leading, words, trailing = list[str](), [*args], list[str]()
    # After the command's first word, --yes belongs to the command.
    while words and words[0].partition("=")[0] in (*RUN_OPTIONS, YES):
        count = 1 if "=" in words[0] or words[0] == YES else 2
        leading += words[:count]
        words = words[count:]
    while len(words) > 2 and words[-2] in RUN_OPTIONS:
        trailing += words[-2:]
        words = words[:-2]
    return _Arguments(leading, words, trailing)


def join_command(args: list[str]) -> list[str]:
    """Join the words of a shell command, so that it can be typed without quotes, as with ssh."""
    leading, words, trailing = _split(args)
    if words[:1] == ["--"]:
        words = words[1:]
    if not words or words[0].startswith("-"):
        return args
    return [*leading, *trailing, " ".join(words)]


def doubtful_option(args: Sequence[str]) -> tuple[str, str] | None:
    """Return the --host or --file that ends the remote command, with its value, if it may have been meant for kcli.

    There is no doubt after `--`, if kcli has that option before the command, or in a line such as `psql --host=h1`.
    """
    leading, words, _ = _split(args)
    if not words or words[0].startswith("-"):
        return None
    command, *arguments = words
    match [word for word in arguments if not FLAGS.fullmatch(word)]:
        case [*_, name, value] if name in (HOST, FILE):
            pass
        case [*_, last] if "=" in last and (SHELL_SYNTAX.search(command) or YES in arguments):
            name, _, value = last.partition("=")
        case _:
            return None
    given = {word.partition("=")[0] for word in leading}
    return (name, value) if name in {HOST, FILE} - given else None
