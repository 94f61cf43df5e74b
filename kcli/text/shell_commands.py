"""kcli commands to paste into a shell.

Names of topics, groups and clients may contain any characters. Words are quoted, and control characters are escaped,
because on a terminal these could hide a command, or add another one.
"""

import shlex
from collections.abc import Iterable

SPECIAL = "\\'!"  # in $'...' these end the string, begin an escape, or expand the history


def line(words: Iterable[str], cluster_options: Iterable[str] = ()) -> str:
    """Return a quoted kcli command line for a shell, followed by the options that specify the cluster."""
    return " ".join(["kcli", *(quoted(word) for word in (*words, *cluster_options))])


def quoted(word: str) -> str:
    """A word, quoted for bash, zsh and ksh."""
    may_expand = "!" in word and "'" in word  # an interactive shell may replace `!x` by an earlier command
    if word.isprintable() and not may_expand:
        return f"'{word}'" if word.startswith("=") else shlex.quote(word)  # zsh replaces =NAME by the path of a program
    return f"$'{''.join(char if char.isprintable() and char not in SPECIAL else _escape(char) for char in word)}'"


def _escape(character: str) -> str:
    """An escape within $'...' that works in any locale."""
    if character in "\\'":
        return f"\\{character}"
    return "".join(f"\\x{byte:02x}" for byte in character.encode(errors="surrogateescape"))
