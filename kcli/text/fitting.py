"""Draws the table of a list. In a pipe, each row is one line. On a terminal that is too narrow for that:

1. Text is wrapped between words, and the few names that are too long get a line of their own.
2. Columns are dropped, the lowest priority first.
3. If the columns that must stay still do not fit, each row becomes a block with a line for each cell.

A name is never cut.
"""

import re
from collections.abc import Sequence
from itertools import zip_longest
from typing import NamedTuple

from kcli.report import printable
from kcli.text.columns import KEEP, Column, Kind
from kcli.text.tables import GAP, READABLE_WIDTH, SHORT_CELL, table_lines, terminal_width, text_width

# Columns are dropped until this share of the names fits, unless the names would then take more than NAME_SHARE.
FITTING_SHARE = 0.9
NAME_SHARE = 2 / 3
# Text is wrapped after a space or a comma.
WORD = re.compile(r"[^ ,]*[ ,]+|[^ ,]+")


class _Cells(NamedTuple):
    """A column with the cells of all rows."""

    heading: str
    cells: Sequence[str]
    priority: int
    kind: Kind

    @property
    def is_number(self) -> bool:
        return self.kind.parse is not None and not self.kind.is_name

    @property
    def is_name(self) -> bool:
        return self.kind.is_name and not self.kind.is_list

    def full_width(self) -> int:
        return max(map(text_width, (self.heading, *self.cells)))

    def good_width(self, terminal: int) -> int:
        """The width below which it is better to drop another column."""
        if self.is_number or not self.cells:
            return self.full_width()
        longest_words = sorted(max(map(text_width, self.words(cell)), default=0) for cell in self.cells)
        usual = min(longest_words[int(len(longest_words) * FITTING_SHARE)], int(terminal * NAME_SHARE))
        return min(self.full_width(), max(usual, len(self.heading), 0 if self.is_name else READABLE_WIDTH))

    def least_width(self) -> int:
        return self.full_width() if self.is_number else min(self.full_width(), max(len(self.heading), SHORT_CELL))

    def words(self, cell: str) -> list[str]:
        return [cell] if self.is_name or self.is_number else WORD.findall(cell)

    def wrapped(self, cell: str, width: int) -> list[str]:
        lines = [""]
        for word in self.words(cell):
            if lines[-1] and text_width((lines[-1] + word).rstrip(" ")) > width:
                lines.append("")
            lines[-1] += word
        return [line.rstrip(" ") for line in lines]


def draw[Row](columns: Sequence[Column[Row]], rows: Sequence[Row]) -> list[str]:
    """Return the lines of a table with a heading."""
    terminal = terminal_width()
    table = []
    for column in columns:
        cells = [column.cell(row) if terminal is None else printable(column.cell(row)) for row in rows]
        if not column.hides_if_empty or any(cell != column.empty_cell for cell in cells):
            table.append(_Cells(column.heading or column.name.upper(), cells, column.priority, column.kind))
    if terminal is None:
        # As a row, the heading needs no tabulate, whose import would add a quarter to the CPU time of a script's call.
        lines = zip(*([column.heading, *column.cells] for column in table), strict=True)
        return table_lines(None, lines, right=_right_aligned(table))
    good_widths = [column.good_width(terminal) for column in table]
    while _total(good_widths) > terminal and any(column.priority < KEEP for column in table):
        dropped = min(reversed(range(len(table))), key=lambda index: table[index].priority)
        del table[dropped], good_widths[dropped]
    widths = _widths(table, good_widths, terminal)
    return _blocks(table, terminal) if widths is None else _fitted(table, widths, terminal)


def _total(widths: Sequence[int]) -> int:
    return sum(widths) + len(GAP) * (len(widths) - 1)


def _widths(table: Sequence[_Cells], good_widths: Sequence[int], terminal: int) -> list[int] | None:
    """Share out the terminal: names get the spare room before text does. Return None if the columns do not fit."""
    widths = [*good_widths]
    least = [min(column.least_width(), width) for column, width in zip(table, widths, strict=True)]
    if _total(least) > terminal:
        return None
    while _total(widths) > terminal:
        widths[max(range(len(table)), key=lambda index: widths[index] - least[index])] -= 1
    for index in sorted(range(len(table)), key=lambda index: not table[index].is_name):
        column = table[index]
        room = widths[index] + terminal - _total(widths)
        if column.is_name:  # room that no name fills is left to the next column
            room = max(width for width in (widths[index], *map(text_width, column.cells)) if width <= room)
        widths[index] = min(room, column.full_width())
    return widths


def _fitted(table: Sequence[_Cells], widths: Sequence[int], terminal: int) -> list[str]:
    """A word that is wider than its column ends its line, and the cells after it continue on the next line."""
    rows = list[list[str]]()
    long_words = dict[int, tuple[int, str]]()  # by the number of the row: the column, and the word
    for cells in zip(*(column.cells for column in table), strict=True):
        wrapped = map(_Cells.wrapped, table, cells, widths, strict=True)
        for parts in zip_longest(*wrapped, fillvalue=""):
            row = [""] * len(table)
            for index, part in enumerate(parts):
                if text_width(part) <= widths[index]:
                    row[index] = part
                else:
                    long_words[len(rows)] = index, part
                    rows.append(row)
                    row = [""] * len(table)
            rows += [row] if any(row) else []
    heading, *body = table_lines([column.heading for column in table], rows, right=_right_aligned(table))
    drawn = [
        max(len(column.heading), *(text_width(row[index]) for row in rows), 0) for index, column in enumerate(table)
    ]
    lines = [heading]
    for number, line in enumerate(body):
        if number in long_words:
            index, word = long_words[number]
            lines += _with_word(line, word, sum(drawn[:index]) + len(GAP) * index, terminal)
        else:
            lines.append(line)
    return lines


def _with_word(line: str, word: str, start: int, terminal: int) -> list[str]:
    """Continue a line with a word at the position `start`; if it does not fit there, put it on the next line."""
    if start + text_width(word) <= terminal:
        return [line + " " * (start - text_width(line)) + word]
    return [*filter(None, [line]), " " * max(terminal - text_width(word), 0) + word]


def _right_aligned(table: Sequence[_Cells]) -> set[int]:
    return {index for index, column in enumerate(table) if column.is_number and not column.kind.is_left_aligned}


def _blocks(table: Sequence[_Cells], terminal: int) -> list[str]:
    indent = max(len(column.heading) for column in table) + len(GAP)
    lines = list[str]()
    for cells in zip(*(column.cells for column in table), strict=True):
        lines += [""] if lines else []
        for column, cell in zip(table, cells, strict=True):
            for number, part in enumerate(column.wrapped(cell, terminal - indent) if cell else ()):
                lines += _with_word("" if number else column.heading, part, indent, terminal)
    return lines
