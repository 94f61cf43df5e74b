"""Sentences in which the monitor's page highlights resource names. Does no I/O."""

from kcli.report import printable

MARK = "\0"  # a name cannot contain it once it is printable


def marked(name: str) -> str:
    """Enclose a name in marks, so that `parts` can split it from the rest of its sentence."""
    return f"{MARK}{printable(name)}{MARK}"


def count(number: int) -> str:
    """Format a count with thousands separators, such as 2,085."""
    return f"{number:,}"


def parts(sentence: str) -> list[str]:
    """Split a sentence into plain text and names, alternating. The first item is plain text, which may be empty."""
    return sentence.split(MARK)
