"""Formats result rows as a table, CSV or JSON. Cells are strings; None is NULL."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from kcli.report import printable
from kcli.text.joining import join_lines
from kcli.text.tables import table_text

INTEGER_TYPES = ("tinyint", "smallint", "integer", "bigint", "hugeint")
NUMBER_TYPES = frozenset({*INTEGER_TYPES, *(f"u{name}" for name in INTEGER_TYPES), "float", "double", "decimal"})
# The start of a cell that a spreadsheet would run as a formula.
FORMULA = re.compile(r"[\t\r]|\s*(?:[=@]|[+-](?![\d.]*\Z))")
NEEDS_QUOTES = re.compile(r'[,;"\t\r\n]|\A\Z')
STRING_OR_NOT_FINITE = re.compile(r'"(?:[^"\\]|\\.)*+"|(NaN|-?Infinity)')
# A page is aligned in parts if a cell is large, and padding would make the page many times its data. In characters:
LARGE_CELL = 2000
HARMLESS_PADDING = 2_000_000
MAX_INFLATION = 10
Rows = Sequence[Sequence[str | None]]


class Column(NamedTuple):
    name: str
    is_number: bool


def table_page(columns: Sequence[Column], rows: Rows, *, with_heading: bool) -> str:
    """Format rows as a table, with line breaks and other control characters escaped."""
    names = [printable(column.name) for column in columns]
    cells = [
        ["NULL" if cell is None else cell if cell.isprintable() else printable(cell) for cell in row] for row in rows
    ]
    numbers = {index for index, column in enumerate(columns) if column.is_number and rows}
    return "".join(
        table_text(names, part, right=numbers, spacious=True, continued=index > 0 or not with_heading)
        for index, part in enumerate(_parts_to_align(cells))
    )


def _parts_to_align(rows: list[list[str]]) -> list[list[list[str]]]:
    """Halve a page until only a few rows are padded to the width of a large cell. An ordinary page is one part."""
    lengths = [[*map(len, column)] for column in zip(*rows, strict=True)]
    widths = [*map(max, lengths)]
    max_size = HARMLESS_PADDING + MAX_INFLATION * sum(map(sum, lengths))
    if len(rows) * sum(widths) <= max_size or max(widths) <= LARGE_CELL:
        return [rows]
    middle = len(rows) // 2
    return _parts_to_align(rows[:middle]) + _parts_to_align(rows[middle:])


def json_page(rows: Rows) -> str:
    """Format rows of one JSON cell each as JSON lines. NaN and the infinities become strings, which JSON allows."""
    text = "".join(f"{line}\n" for (line,) in rows)
    if "NaN" not in text and "Infinity" not in text:
        return text
    return STRING_OR_NOT_FINITE.sub(lambda match: f'"{match[1]}"' if match[1] else match[0], text)


def csv_page(columns: Sequence[Column], rows: Rows, *, with_heading: bool) -> str:
    """Format rows as CSV. NULL is an empty cell, an empty string is quoted, and a formula gets a leading apostrophe."""
    lines = [",".join(_csv_text(column.name) for column in columns)] if with_heading else []
    lines += [
        ",".join(
            "" if cell is None else cell if column.is_number else _csv_text(cell)
            for column, cell in zip(columns, row, strict=True)
        )
        for row in rows
    ]
    return join_lines(lines)


def _csv_text(text: str) -> str:
    text = f"'{text}" if FORMULA.match(text) else text
    return '"' + text.replace('"', '""') + '"' if NEEDS_QUOTES.search(text) else text
