"""Finds the copies on this machine that have written to a copy's targets, but with other topics or options."""

from collections.abc import Iterable, Mapping
from typing import Any

from kcli.text import shell_commands

# The subject of a journal: the clusters, the pairs of topics, and the selection.
Subject = Mapping[str, Any]
DEFAULT_SELECTION = {"isolation_level": "read_committed"}
MAX_SHOWN = 3


def advice(subject: Subject, saved_subjects: Iterable[Subject]) -> list[str]:
    """Return the lines that say how to continue the related copies; none if there are no such copies."""
    related = [saved for saved in saved_subjects if _is_related(subject, saved)]
    if not related:
        return []
    heading = "To continue an earlier copy from this machine instead, use its topics and options:"
    return [heading, *(f"  {_arguments(saved)}" for saved in related[:MAX_SHOWN])]


def _is_related(subject: Subject, saved: Subject) -> bool:
    if saved.get("clusters") != subject["clusters"]:
        return False
    return any(pair in saved.get("topics", ()) for pair in subject["topics"])


def _arguments(subject: Subject) -> str:
    """Return the source topics and the selection of a copy, as they are typed."""
    words = [source for source, *_ in subject["topics"]]
    for name, value in subject["selection"].items():
        option = f"--{name.replace('_', '-')}"
        if value is True:
            words.append(option)
        elif value is not False and value not in (None, DEFAULT_SELECTION.get(name)):
            for item in value if isinstance(value, list) else [value]:
                words += [option, str(item)]
    return " ".join(map(shell_commands.quoted, words))
