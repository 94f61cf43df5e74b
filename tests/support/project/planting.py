"""Mutations for mutation testing: a snippet of a source file, and the buggy snippet that replaces it."""

from typing import Protocol

from tests.support import ROOT


class Bug(Protocol):
    name: str
    file: str
    old: str
    new: str


class Unplantable(Exception):
    """The text that the bug replaces is not in the code exactly once."""


def mutated(bug: Bug) -> str:
    """Return the source of the bug's file with the bug applied. Raises Unplantable."""
    text = (ROOT / bug.file).read_text()
    if text.count(bug.old) != 1:
        raise Unplantable(f"{bug.name}: {bug.file} holds {bug.old!r} {text.count(bug.old)} times, not once")
    return text.replace(bug.old, bug.new)
