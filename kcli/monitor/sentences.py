"""Sentences in which the page marks names as names. Pure."""

from kcli.report import printable

MARK = "\0"  # a name cannot contain it once it is printable


def marked(name: str) -> str:
    """A name for a sentence that `parts` splits."""
    return f"{MARK}{printable(name)}{MARK}"


def count(number: int) -> str:
    """A number of things as the page's tables show it: 2,085."""
    return f"{number:,}"


def parts(sentence: str) -> list[str]:
    """The texts of a sentence and its names, in turn; it begins with a text, which may be empty."""
    return sentence.split(MARK)
