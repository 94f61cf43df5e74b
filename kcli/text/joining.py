"""Joins lines and numbers into text."""

from collections.abc import Iterable


def join_lines(lines: Iterable[str]) -> str:
    """Return the lines as one string, with a line break after each."""
    return "".join(f"{line}\n" for line in lines)


def join_ids(ids: Iterable[int]) -> str:
    """Return ids as Kafka's tools list them: 1,2,3."""
    return ",".join(map(str, ids))
