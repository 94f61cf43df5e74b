"""Finds the options that advice must repeat in a command line that was rejected.

The parser cannot tell them: it stops at the first mistake, and an unknown command has no parser.
"""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from itertools import takewhile

from kcli.client.connection import contexts, target
from kcli.command_line import conventions, guesses, old_names
from kcli.text import spelling

_SELECTORS = ("--bootstrap-server", "--bootstrap-controller", "--context")
_CLUSTER_OPTIONS = (*_SELECTORS, "--command-config", "--proxy", "--connect-to", "--command-property")
_SCOPE_OPTIONS = ("--topic", "--partition", "--path-to-json-file")
_SECOND_CLUSTER = ("--to-", "--from-", "--other-")
_LONG_NAMES = {
    **{f"--{old}": f"--{new[0]}" for old, new in old_names.RENAMED.items() if old not in ("config", "topics")},
    **{short: names[0] for short, names in conventions.SHORT_OPTIONS.items() if short != "--brokers"},
    **dict.fromkeys(("-F", "--config-file"), "--command-config"),
    "-X": "--command-property",
    "--partitions": "--partition",
}
# Advice can omit these options without changing its cluster or widening its effect.
_DISPENSABLE = ("--yes", "--force", "--execute", "--all", "--help", "-h", "-G", conventions.JSON, *guesses.OPTIONS)
# Fewer digits are more likely a partition or a time of day.
_ADDRESS_OR_PROPERTIES = r"\S+:\d{4,5}|.*\.properties"


def cluster_options(words: Sequence[str]) -> tuple[str, ...]:
    """Return the options that select a cluster, by their long names; a placeholder if it is unclear which is meant.

    Nothing is validated: a missing file, or two clusters, make the suggested command fail too.
    """
    typed = [*_options(words)]
    is_selected = has_selector(words)
    is_unclear = not is_selected and any(_may_select_cluster(name) for name, _ in typed)
    options = [*conventions.UNKNOWN_CLUSTER] if is_unclear else []
    for option in _CLUSTER_OPTIONS:
        for value in (value for name, value in typed if name == option):
            if option == "--command-config" and value and not is_selected:
                options += [option, os.path.abspath(value)]  # see target.options
            elif option != "--command-property" or target.affects_connection(value):
                options += [option, value]
    return tuple(options)


def has_selector(words: Sequence[str]) -> bool:
    return value_of(words, *_SELECTORS) is not None


def value_of(words: Sequence[str], *names: str) -> str | None:
    """Return the value of the first option with one of these long names, or None."""
    return next((value for name, value in _options(words) if name in names), None)


def scope_options(words: Sequence[str]) -> list[tuple[str, str]]:
    """Return the options that limit the line to some topics or partitions. All partitions are in one list."""
    scope = [(name, value) for name, value in _options(words) if name in _SCOPE_OPTIONS and value]
    partitions = ",".join(value for name, value in scope if name == "--partition")
    return [*dict.fromkeys((name, partitions if name == "--partition" else value) for name, value in scope)]


def is_dry_run(words: Sequence[str]) -> bool:
    return any(name.startswith("--dry") for name, _ in _options(words))


def has_unexplained_word(words: Sequence[str], known_options: Iterable[str]) -> bool:
    """Whether the line has an unknown option, or an address, context or properties file that advice does not repeat.

    Such a word may be meant to select a cluster, to limit the change, or to ask for a preview.
    """
    repeated = (*_CLUSTER_OPTIONS, *_SCOPE_OPTIONS)
    known = {_LONG_NAMES.get(name, name) for name in (*known_options, *_DISPENSABLE, *repeated)}
    typed = [*_options(words)]
    if not all(name in known or is_dry_run([name]) or _may_select_cluster(name) for name, _ in typed):
        return True
    values = [value for name, value in typed if name in repeated or _may_select_cluster(name)]
    if not has_selector(words) and {*words}.intersection(contexts.saved_names()).difference(values):
        return True
    explained_values = tuple(filter(looks_like_cluster, values))
    return any(looks_like_cluster(word) and not word.endswith(explained_values) for word in words)


def looks_like_cluster(word: str) -> bool:
    return bool(re.fullmatch(_ADDRESS_OR_PROPERTIES, word))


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
