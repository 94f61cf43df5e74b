"""Sentences in which the monitor's page highlights resource names. Does no I/O."""

import sys
from contextlib import AbstractContextManager

from kcli.report import printable
from kcli.text.tables import on_terminal

MARK = "\0"  # a name cannot contain it once it is printable


def for_people() -> AbstractContextManager[None]:
    """Write figures as on a terminal within the block: "1d", where a pipe gets "1d 0h". No line is wrapped."""
    return on_terminal(sys.maxsize)


def marked(name: str) -> str:
    """Wrap a resource name in delimiter characters, so that the web page can highlight it in a sentence."""
    return f"{MARK}{printable(name)}{MARK}"


def count(number: int) -> str:
    """Format a count with thousands separators, such as 2,085."""
    return f"{number:,}"


def parts(sentence: str) -> list[str]:
    """Split a sentence at the delimiters that `marked` put around resource names.

    The items alternate between plain text and names. The first is plain text, which may be empty.
    """
    return sentence.split(MARK)
