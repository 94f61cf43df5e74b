"""The published results of the benchmarks, and the Markdown that shows them."""

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from statistics import median
from typing import NamedTuple, Self

from benchmarks.support.rounds import Row, Table

# A generated block begins with a comment that gives its name.
BLOCK = re.compile(r"(<!-- bench-page: (?!end )(\w+) -->\n).*?(<!-- bench-page: end -->)", re.DOTALL)
# The rows that the README repeats. Each compares kcli with Apache Kafka.
HEADLINE_ROWS = (
    (Table.TOOLS, "Run time of `topics --describe`, 1 topic"),
    (Table.PERF_TESTS, "Throughput of `producer-perf-test`; Kafka's in a warm JVM"),
    (Table.BROKER, "Time from an empty directory to the first consumed record"),
    (Table.BROKER, "Memory of a broker after the throughput tests"),
)


class Run(NamedTuple):
    """One call of `make bench-page`."""

    date: str
    machine: str
    software: str
    command: str


class Line(NamedTuple):
    """A Row as it is published: the median of each side, and the ratio with its range if there are two sides."""

    table: str
    what: str
    unit: str
    medians: Sequence[float]
    ratio: float | None = None
    spread: Sequence[float] = ()
    note: str = ""

    @classmethod
    def of(cls, row: Row) -> Self:
        ours, theirs = row.figures
        return cls(
            str(row.table),
            row.what,
            row.unit,
            medians=[_stored(median(side)) for side in row.figures if side],
            ratio=_stored(row.ratio) if theirs else None,
            spread=[*map(_stored, row.spread)] if theirs and len(ours) > 1 else [],
            note=row.note,
        )

    @property
    def is_behind(self) -> bool:
        return self.ratio is not None and round(self.ratio, 2) < 1


class PartResult(NamedTuple):
    run: Run
    lines: Sequence[Line]


# By the name of the part; None if it was never measured.
Results = dict[str, PartResult | None]


def _stored(figure: float) -> float:
    return float(f"{figure:.5g}")


def to_json(results: Results) -> str:
    """Format the results with a line of text for each row, so that a diff shows which rows have changed."""
    texts = []
    for name, part in results.items():
        if part:
            lines = ",\n".join(f"    {json.dumps(line._asdict(), ensure_ascii=False)}" for line in part.lines)
            texts.append(f'  "{name}": {{"run": {json.dumps(part.run._asdict())}, "lines": [\n{lines}\n  ]}}')
    return "{\n" + ",\n".join(texts) + "\n}\n"


def from_json(text: str) -> Results:
    return {
        name: PartResult(Run(**part["run"]), [Line(**line) for line in part["lines"]])
        for name, part in json.loads(text).items()
    }


def fill(page: str, texts: Mapping[str, str]) -> str:
    """Replace each generated block of a page with the entry of `texts` that has the block's name."""
    filled, count = BLOCK.subn(lambda block: f"{block[1]}\n{texts[block[2]]}\n\n{block[3]}", page)
    assert count, "the page has no <!-- bench-page: NAME --> with its <!-- bench-page: end -->"
    return filled


def blocks(results: Results) -> dict[str, str]:
    """The text of each generated block, by its name."""
    parts = [part for part in results.values() if part]
    runs = [*dict.fromkeys(part.run for part in parts)]
    rows = [(str(number), *run[:-1], f"`{run.command}`") for number, run in enumerate(runs, 1)]
    return {table.value: _table(table, parts, runs) for table in Table} | {
        "run": _markdown(("Run", "Date", "Machine", "Software", "Command"), rows)
    }


def readme_blocks(results: Results) -> dict[str, str]:
    """The README's generated block: the headline rows that have been measured, without their ranges."""
    lines = {(line.table, line.what): line for part in results.values() if part for line in part.lines}
    rows = [_cells(lines[row]._replace(spread=())) for row in HEADLINE_ROWS if row in lines]
    return {"headline": _markdown(("Benchmark", "kcli", "Apache Kafka", "Ratio"), rows)}


def _lines_of(table: Table, parts: Sequence[PartResult]) -> list[tuple[Run, Line]]:
    return [(part.run, line) for part in parts for line in part.lines if line.table == table]


def _table(table: Table, parts: Sequence[PartResult], runs: Sequence[Run]) -> str:
    """Render a table. If the page has rows of several runs, say which of them this table is from."""
    if not (measured := _lines_of(table, parts)):
        return "Not measured yet."
    if table is Table.PLANNER:
        text = _markdown(
            ("Cluster", "CPU time", "Plan"), ((line.what, *_figures(line), line.note) for _, line in measured)
        )
    elif table is Table.KCAT:  # the table of the tools already has the run time of topics --describe
        cells = (_cells(line) for _, line in measured)
        text = _markdown(("Benchmark", "kcat", "Ratio"), ((what, kcat, ratio) for what, _, kcat, ratio in cells))
    else:
        text = _markdown(("Benchmark", *table.columns, "Ratio"), (_cells(line) for _, line in measured))
    numbers = dict.fromkeys(f"run {runs.index(run) + 1}" for run, _ in measured)
    return f"{text}\n\nFrom {' and '.join(numbers)}." if len(runs) > 1 else text


def _cells(line: Line) -> list[str]:
    cells = [f"{line.what} ({line.note})" if line.note else line.what, *_figures(line)]
    if line.ratio is None:
        return [*cells, "-", "-"]
    ratio = f"**{_number(line.ratio)}x**" if line.is_behind else f"{_number(line.ratio)}x"
    return [*cells, f"{ratio} ({' to '.join(map(_number, line.spread))})" if line.spread else ratio]


def _figures(line: Line) -> list[str]:
    return [f"{_number(figure)} {line.unit}" for figure in line.medians]


def _number(value: float) -> str:
    """Format a number with two significant digits, or with all digits before the decimal point."""
    return f"{value:,.0f}" if round(value, 1) >= 10 else f"{value:#.2g}"


def _markdown(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(cells)} |" for cells in (titles, *rows)]
    return "\n".join([lines[0], "|" + "---|" * len(titles), *lines[1:]])
