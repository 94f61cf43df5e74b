"""Prints the result of a statement page by page, so that it may be larger than the memory."""

import sys
from collections.abc import Iterator

import duckdb

from kcli.printing import print_message, print_stream
from kcli.report import printable_json
from kcli.sql import render
from kcli.sql.database import Database
from kcli.text.units import count_of

PAGE_ROWS = 10_000
NESTED_TYPES = frozenset({"struct", "list", "array", "map", "union"})


class PartlyPrinted(duckdb.Error):
    """An error that occurred after a statement's first rows were printed."""


def run_and_print(database: Database, statement: str, output: str) -> None:
    kinds = {parsed.type for parsed in database.extract_statements(statement)}
    result = database.sql(statement)
    if result is None or kinds == {duckdb.StatementType.CREATE}:
        return
    if kinds == {duckdb.StatementType.COPY}:
        print_message(f"Copied {count_of(result.fetchall()[0][0], 'row')}.")
    elif result.columns == ["explain_key", "explain_value"]:
        print_stream("\n".join(text for _, text in result.fetchall()))
    elif output == "json":
        for page in _pages(result.set_alias("result row").project('to_json("result row")::VARCHAR')):
            text = render.json_page(page)
            print_stream(printable_json(text) if sys.stdout.isatty() else text, nl=False)
    else:
        types = [column_type.id for column_type in result.types]
        columns = [
            render.Column(name, kind in render.NUMBER_TYPES) for name, kind in zip(result.columns, types, strict=True)
        ]
        cells = [f"to_json(#{n})" if kind in NESTED_TYPES else f"#{n}" for n, kind in enumerate(types, start=1)]
        write = render.csv_page if output == "csv" else render.table_page
        for number, page in enumerate(_pages(result.project(", ".join(f"{cell}::VARCHAR" for cell in cells)))):
            print_stream(write(columns, page, with_heading=number == 0), nl=False)


def _pages(result: duckdb.DuckDBPyRelation) -> Iterator[list[tuple[str | None, ...]]]:
    """Yield the rows of a result with string columns in pages: at least one page, which may be empty.

    DuckDB may return a few rows in several batches. They are joined, because a table's columns are aligned per page.
    """
    batches = result.to_arrow_reader(PAGE_ROWS)  # DuckDB's other methods compute all rows at once
    is_first = True
    page: list[tuple[str | None, ...]] = []
    while True:
        try:
            batch = next(batches, None)
        except OSError as error:  # Arrow passes on an error of the query in this form
            raise (duckdb.Error if is_first else PartlyPrinted)(str(error)) from error
        if batch is None:
            break
        page += zip(*(column.to_pylist() for column in batch.columns), strict=True)
        if len(page) >= PAGE_ROWS:
            yield page
            page = []
            is_first = False
    if page or is_first:
        yield page
