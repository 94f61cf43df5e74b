"""kcli commands to paste into a shell.

Names of topics, groups and clients may contain any characters. Words are quoted, and control characters are escaped,
because on a terminal these could hide a command, or add another one.
"""

from collections.abc import Iterable, Sequence

from kcli.system.shell import SHELL


def line(words: Iterable[str], cluster_options: Iterable[str] = ()) -> str:
    """Return a quoted kcli command line for a shell, followed by the options that specify the cluster."""
    *beginning, last = map(quoted, ("kcli", *words, *cluster_options))
    # With a final period, the command would be wrapped as a sentence, and a name could begin a line.
    return " ".join([*beginning, f'"{last}"' if last.endswith(".") else last])


def topic_arguments(topics: Sequence[str]) -> tuple[str, ...]:
    """The words for a command that takes one topic with --topic, where any name is safe, and several as plain words."""
    return ("--topic", *topics) if len(topics) == 1 else tuple(topics)


def path_argument(path: str) -> str:
    """A path as a plain word that does not look like an option."""
    return f"./{path}" if path.startswith("-") and path != "-" else path


def quoted(word: str) -> str:
    """A word, quoted for the user's shell."""
    return SHELL.quote(word)
