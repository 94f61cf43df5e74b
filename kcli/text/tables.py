"""The tables that no tool of Kafka defines."""

from collections.abc import Container, Iterable, Sequence
from itertools import zip_longest

# This marks the active controller in a table of nodes.
ACTIVE = "*"
GAP = "  "


def table_lines(
    headings: Sequence[str] | None, rows: Iterable[Sequence[str]], *, right: Container[int] = (), spacious: bool = False
) -> list[str]:
    """The lines of a table without borders. Each column is as wide as its widest cell.

    right     the numbers of the columns that are aligned to the right, counted from 0
    spacious  each column is wider than its heading, by at least a gap
    """
    table = [*rows] if headings is None else [headings, *rows]
    widths = column_widths(table)
    if spacious and headings:
        widths = [max(width, _width(heading + GAP)) for width, heading in zip(widths, headings, strict=True)]
    return [
        GAP.join(_pad(cell, widths[column], to_right=column in right) for column, cell in enumerate(row)).rstrip(" ")
        for row in table
    ]


def table_text(
    headings: Sequence[str] | None, rows: Iterable[Sequence[str]], *, right: Container[int] = (), spacious: bool = False
) -> str:
    """The same table as one text, with a line break after each line."""
    return "".join(f"{line}\n" for line in table_lines(headings, rows, right=right, spacious=spacious))


def column_widths(rows: Iterable[Sequence[str]]) -> list[int]:
    return [max(map(_width, column)) for column in zip_longest(*rows, fillvalue="")]


def _pad(cell: str, width: int, *, to_right: bool) -> str:
    padding = " " * (width - _width(cell))
    return padding + cell if to_right else cell + padding


def _width(text: str) -> int:
    """The columns that a text takes on a terminal: two for a Chinese character, none for a combining accent."""
    if text.isascii():
        return len(text)
    from unicodedata import category, east_asian_width

    return sum(
        2 if east_asian_width(character) in ("W", "F") else 1
        for character in text
        if category(character) not in ("Mn", "Me", "Cf")
    )
