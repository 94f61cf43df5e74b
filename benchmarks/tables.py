"""The results of one run of the benchmarks, and the Markdown that shows them."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from operator import attrgetter
from statistics import median
from typing import Self

from benchmarks.bench import Row, Table

# A generated block begins with a comment that gives its name. The README has only one block, named "begin".
BLOCK = re.compile(r"(<!-- bench-page: (?!end )(\w+) -->\n).*?(<!-- bench-page: end -->)", re.DOTALL)
HEADLINES = "begin"
CPU_TABLES = (Table.BROKER_CPU, Table.TOOL_CPU)


@dataclass
class Run:
    """One run of the benchmarks. `rows` has each part's results, which are complete for the `finished` parts."""

    date: str
    machine: str
    software: str
    rounds: int | None
    scale: float
    rows: dict[str, list[Row]]
    finished: list[str]

    @property
    def missing(self) -> list[str]:
        return [name for name in self.rows if name not in self.finished]

    def rows_of(self, table: Table) -> list[Row]:
        return [row for rows in self.rows.values() for row in rows if row.table == table]

    def to_json(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def from_json(cls, text: str) -> Self:
        run = cls(**json.loads(text))
        run.rows = {name: [Row(*row) for row in rows] for name, rows in run.rows.items()}
        return run


def fill(page: str, texts: Mapping[str, str]) -> str:
    """Replace each generated block of a page with the entry of `texts` that has the block's name."""
    filled, count = BLOCK.subn(lambda block: f"{block[1]}\n{texts[block[2]]}\n\n{block[3]}", page)
    assert count, "the page has no <!-- bench-page: NAME --> with its <!-- bench-page: end -->"
    return filled


def blocks(run: Run) -> dict[str, str]:
    """The text of each generated block, by its name."""
    tables = {table.value: _table(table, run.rows_of(table)) for table in Table}
    return tables | {"run": _description(run), HEADLINES: _headlines(run)}


def _description(run: Run) -> str:
    options = (f" --rounds {run.rounds}" if run.rounds else "") + (f" --scale {run.scale:g}" if run.scale != 1 else "")
    lines = [
        f"- Date: {run.date}",
        f"- Machine: {run.machine}",
        f"- Software: {run.software}",
        f'- Command: `make bench-page BENCH="{options.strip()}"`' if options else "- Command: `make bench-page`",
    ]
    if run.missing:
        lines.append(f"- **Not finished, so rows are missing: {', '.join(run.missing)}**")
    return "\n".join(lines)


def _table(table: Table, rows: Sequence[Row]) -> str:
    if not rows:
        return "Not measured in this run."
    if table is Table.PLANNER:
        return _markdown(("Cluster", "CPU time", "Plan"), ((row.what, *_figures(row), row.note) for row in rows))
    cells = (
        (f"{row.what} ({row.note})" if row.note else row.what, *_figures(row), _ratio_and_spread(row)) for row in rows
    )
    return _markdown(("Benchmark", *table.columns, "Ratio"), cells)


def _headlines(run: Run) -> str:
    """Render the headline rows, and the row of each CPU table in which kcli is furthest behind."""
    rows = []
    for table in Table:
        rows += [row for row in run.rows_of(table) if row.headline]
        worst = min(filter(_is_behind, run.rows_of(table)), key=attrgetter("ratio"), default=None)
        if worst and table in CPU_TABLES:
            rows.append(worst._replace(headline=f"{table.subject}: {worst.what}"))
    titles = ("Benchmark", "kcli", "Apache Kafka", "Ratio (above 1: kcli is better)")
    warning = f"\n\nNot measured: {', '.join(run.missing)}." if run.missing else ""
    markdown = _markdown(titles, ((row.headline, *_figures(row), _ratio_and_spread(row)) for row in rows))
    return f"{markdown}\n\nMachine: {run.machine}.{warning}"


def _is_behind(row: Row) -> bool:
    return bool(row.figures[1]) and round(row.ratio, 2) < 1


def _figures(row: Row) -> list[str]:
    return [f"{_number(median(side))} {row.unit}" for side in row.figures if side]


def _ratio(row: Row) -> str:
    return f"**{_number(row.ratio)}x**" if _is_behind(row) else f"{_number(row.ratio)}x"


def _ratio_and_spread(row: Row) -> str:
    has_rounds = len(row.figures[0]) > 1
    return f"{_ratio(row)} ({' to '.join(map(_number, row.spread))})" if has_rounds else _ratio(row)


def _number(value: float) -> str:
    """Format a number with two significant digits, or with all digits before the decimal point."""
    return f"{value:,.0f}" if round(value, 1) >= 10 else f"{value:#.2g}"


def _markdown(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(cells)} |" for cells in (titles, *rows)]
    return "\n".join([lines[0], "|" + "---|" * len(titles), *lines[1:]])
