"""Rows of a result as a table, as CSV or as JSON. Their cells are texts; None is NULL."""

import re
from collections.abc import Sequence
from itertools import zip_longest
from typing import NamedTuple

from kcli.report import printable
from kcli.text.tables import table_text

INTEGER_TYPES = ("tinyint", "smallint", "integer", "bigint", "hugeint")
NUMBER_TYPES = frozenset({*INTEGER_TYPES, *(f"u{name}" for name in INTEGER_TYPES), "float", "double", "decimal"})
# How a cell begins that a spreadsheet would run.
FORMULA = re.compile(r"[\t\r]|\s*(?:[=@]|[+-](?![\d.]*\Z))")
NEEDS_QUOTES = re.compile(r'[,;"\t\r\n]|\A\Z')
STRING_OR_NOT_FINITE = re.compile(r'"(?:[^"\\]|\\.)*+"|(NaN|-?Infinity)')
# Columns are this far apart, and each is this much wider than its heading.
GAP = 2
# A column is not wrapped to fewer characters.
MIN_WRAPPED_WIDTH = 24
Rows = Sequence[Sequence[str | None]]


class Column(NamedTuple):
    name: str
    is_number: bool


def table_page(columns: Sequence[Column], rows: Rows, *, with_heading: bool, width: int | None = None) -> str:
    """Line breaks and other control characters are escaped.

    width  of the terminal. Long cells are wrapped; if that is not enough, each cell gets lines of its own.
           None: each row is one line
    """
    names = [printable(column.name) for column in columns]
    cells = [
        ["NULL" if cell is None else cell if cell.isprintable() else printable(cell) for cell in row] for row in rows
    ]
    if width is not None and cells:
        cell_width = _widest_cell(names, cells, width)
        if cell_width is None:
            return _cells_below_each_other(names, cells, width)
        wrapped_rows = ([_wrap(cell, cell_width) for cell in row] for row in cells)
        cells = [[*line] for row in wrapped_rows for line in zip_longest(*row, fillvalue="")]
    numbers = {index for index, column in enumerate(columns) if column.is_number and rows}
    text = table_text(names, cells, right=numbers, spacious=True)
    return text if with_heading else text.partition("\n")[2]


def _widest_cell(names: Sequence[str], cells: Sequence[Sequence[str]], width: int) -> int | None:
    """The most characters that a line of a cell may have, so that the table fits; None if too few to read."""
    longest = [max(map(len, column)) for column in zip(*cells, strict=True)]
    for limit in range(max(width, MIN_WRAPPED_WIDTH), MIN_WRAPPED_WIDTH - 1, -1):
        widths = [max(len(name) + GAP, min(length, limit)) for name, length in zip(names, longest, strict=True)]
        if sum(widths) + GAP * (len(widths) - 1) <= width:
            return limit
    return None


def _cells_below_each_other(names: Sequence[str], cells: Sequence[Sequence[str]], width: int) -> str:
    indent = min(max(map(len, names)), width // 3) + GAP
    lines: list[str] = []
    for row in cells:
        for name, cell in zip(names, row, strict=True):
            *own_lines, label = [name, ""] if len(name) + GAP > indent else [name]
            first, *others = _wrap(cell, max(width - indent, 1))
            lines += [*own_lines, label.ljust(indent) + first, *(" " * indent + line for line in others)]
        lines.append("")
    return "".join(f"{line}\n" for line in lines)


def _wrap(text: str, width: int) -> list[str]:
    """Lines end after a blank or a comma where there is one."""
    if len(text) <= width:
        return [text]
    lines: list[str] = re.findall(rf".{{1,{width}}}\Z|.{{{width // 3},{width - 1}}}[ ,]|.{{{width}}}", text)
    return lines


def json_page(rows: Rows) -> str:
    """Each row has one cell, with the JSON of DuckDB. NaN and the infinities become texts, which JSON allows."""
    text = "".join(f"{line}\n" for (line,) in rows)
    if "NaN" not in text and "Infinity" not in text:
        return text
    return STRING_OR_NOT_FINITE.sub(lambda match: f'"{match[1]}"' if match[1] else match[0], text)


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
