"""Finds the options that select the cluster in a command line that was rejected.

The parser cannot tell them: it stops at the first mistake, and an unknown command has no parser.
"""

import os
import re
from collections.abc import Iterator, Sequence
from itertools import takewhile

from kcli.client.connection import target
from kcli.command_line import conventions, old_names
from kcli.text import spelling

_SELECTORS = ("--bootstrap-server", "--bootstrap-controller", "--context")
_CLUSTER_OPTIONS = (*_SELECTORS, "--command-config", "--proxy", "--connect-to", "--command-property")
_SECOND_CLUSTER = ("--to-", "--from-", "--other-")
_LONG_NAMES = {
    **{f"--{old}": f"--{new[0]}" for old, new in old_names.RENAMED.items() if old != "config"},
    "-b": "--bootstrap-server",
    **dict.fromkeys(("-F", "--config-file"), "--command-config"),
    "-X": "--command-property",
}


def cluster_options(words: Sequence[str]) -> tuple[str, ...]:
    """Return the options that select a cluster, by their long names; a placeholder if it is unclear which is meant.

    Nothing is validated: a missing file, or two clusters, make the suggested command fail too.
    """
    typed = [*_options(words)]
    is_selected = any(name in _SELECTORS for name, _ in typed)
    is_unclear = not is_selected and any(_may_select_cluster(name) for name, _ in typed)
    options = [*conventions.UNKNOWN_CLUSTER] if is_unclear else []
    for option in _CLUSTER_OPTIONS:
        for value in (value for name, value in typed if name == option):
            if option == "--command-config" and value and not is_selected:
                options += [option, os.path.abspath(value)]  # see target.options
            elif option != "--command-property" or target.affects_connection(value):
                options += [option, value]
    return tuple(options)


def _options(words: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the long name of each word that looks like an option, with what would be its value."""
    for index, word in enumerate(takewhile(lambda word: word != "--", words)):
        if not re.match("-+[A-Za-z]", word):
            continue
        spelled, equals, value = word.partition("=")
        following = [*words[index + 1 :]]
        if re.fullmatch(conventions.ATTACHED_VALUE, word) or (word.startswith("-b") and ":" in spelled):
            spelled = word[:2]
            value = word[2:]
        elif not equals and following and not re.match("--|-[A-Za-z]$", following[0]):
            value = following.pop(0)
        spelled = f"--{spelled.lstrip('-')}" if spelled[2:] else spelled
        if spelled in ("--brokers", "--broker-list") and re.fullmatch(r"[\d, ]*", value):  # these are broker ids
            continue
        name = _LONG_NAMES.get(spelled, spelled)
        yield name, value
        if name == "--command-property":  # the producer's benchmark takes several pairs
            yield from ((name, pair) for pair in takewhile(lambda pair: "=" in pair and pair[0] != "-", following))


def _may_select_cluster(name: str) -> bool:
    """Whether an unknown option is probably meant to select the cluster."""
    if name.startswith(("--zookeeper", "--bootstrap")):
        return True
    if name in _CLUSTER_OPTIONS or name.startswith(_SECOND_CLUSTER):
        return False
    # --add-config and --config resemble --command-config too.
    candidates = ["--command-config"] if name.startswith("--com") else ["--bootstrap-server", "--context"]
    return spelling.nearest(name, candidates) is not None
