"""Which arguments of `kcli hosts run` are kcli's options, and which are the words of the remote command."""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

HOST, FILE, YES = "--host", "--file", "--yes"
RUN_OPTIONS = (HOST, FILE, "--output")  # each has a value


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


def doubtful_options(args: Sequence[str]) -> list[tuple[str, str]]:
    """Return each --host or --file among the words of the remote command, with its value.

    There is no doubt after `--`, or if kcli has that option before the command.
    """
    leading, words, _ = _split(args)
    if not words or words[0].startswith("-"):
        return []
    names = {HOST, FILE} - {word.partition("=")[0] for word in leading}
    parts = [part for word in words[1:] for part in word.split("=", 1)]
    return [(name, value) for name, value in pairwise(parts) if name in names]
