"""Planted bugs: a text of a source file, and the wrong text that replaces it."""

from pathlib import Path
from typing import Protocol

ROOT = Path(__file__).parents[2]


class Bug(Protocol):
    name: str
    file: str
    old: str
    new: str


class Unplantable(Exception):
    """The text that the bug replaces is not in the code exactly once."""


def mutated(bug: Bug) -> str:
    """The text of the file with the bug. Raises Unplantable."""
    text = (ROOT / bug.file).read_text()
    if text.count(bug.old) != 1:
        raise Unplantable(f"{bug.name}: {bug.file} holds {bug.old!r} {text.count(bug.old)} times, not once")
    return text.replace(bug.old, bug.new)
