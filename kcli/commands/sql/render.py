"""Rows of a result as a table, or as CSV. Their cells are texts; None is NULL."""

import re
from collections.abc import Sequence
from typing import NamedTuple

import tabulate

from kcli.report import printable

INTEGER_TYPES = ("tinyint", "smallint", "integer", "bigint", "hugeint")
NUMBER_TYPES = frozenset({*INTEGER_TYPES, *(f"u{name}" for name in INTEGER_TYPES), "float", "double", "decimal"})
FORMULA = re.compile(r"[=@\t\r]|[+-](?![\d.]*\Z)")  # how a cell begins that a spreadsheet would run
NEEDS_QUOTES = re.compile(r'[,;"\r\n]|\A\Z')
Rows = Sequence[Sequence[str | None]]


class Column(NamedTuple):
    name: str
    is_number: bool


def table_page(columns: Sequence[Column], rows: Rows, *, with_heading: bool) -> str:
    """One line for each row: line breaks and other control characters are escaped."""
    cells = [
        ["NULL" if cell is None else cell if cell.isprintable() else printable(cell) for cell in row] for row in rows
    ]
    text = tabulate.tabulate(
        cells,
        [printable(column.name) for column in columns],
        "plain",
        disable_numparse=True,
        colalign=["right" if column.is_number else "left" for column in columns] if rows else None,
    )
    return f"{text}\n" if with_heading else text.partition("\n")[2] + "\n"


def csv_page(columns: Sequence[Column], rows: Rows, *, with_heading: bool) -> str:
    """NULL is an empty cell, an empty text is quoted. A text that looks like a formula gets an apostrophe before it."""
    lines = [",".join(_csv_text(column.name) for column in columns)] if with_heading else []
    lines += [
        ",".join(
            "" if cell is None else cell if column.is_number else _csv_text(cell)
            for column, cell in zip(columns, row, strict=True)
        )
        for row in rows
    ]
    return "".join(f"{line}\n" for line in lines)


def _csv_text(text: str) -> str:
    text = f"'{text}" if FORMULA.match(text) else text
    return '"' + text.replace('"', '""') + '"' if NEEDS_QUOTES.search(text) else text
