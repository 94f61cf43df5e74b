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
    if headings is None:
        return _padded_lines([*rows], right)
    import tabulate  # takes 15 ms

    alignment = ["right" if column in right else "left" for column in range(len(headings))]
    table = [*rows]
    # The room after a heading is a setting of the whole process.
    default_padding, tabulate.MIN_PADDING = tabulate.MIN_PADDING, len(GAP) if spacious else 0
    try:
        text = tabulate.tabulate(table, headings, "plain", disable_numparse=True, colalign=alignment if table else None)
    finally:
        tabulate.MIN_PADDING = default_padding
    return [line.rstrip(" ") for line in text.split("\n")]


def _padded_lines(rows: Sequence[Sequence[str]], right: Container[int]) -> list[str]:
    """Bare rows may be those of all partitions of a cluster, for which tabulate would take six times as long."""
    widths = column_widths(rows)
    return [
        GAP.join(_pad(cell, widths[column], to_right=column in right) for column, cell in enumerate(row)).rstrip(" ")
        for row in rows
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
