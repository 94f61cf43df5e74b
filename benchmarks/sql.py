"""`kcli sql` over a topic of JSON records, beside DuckDB with the same records in a file."""

import sys
from collections.abc import Iterator

from benchmarks.bench import Bench, Row, Table, in_turn, processes
from benchmarks.measures import process
from tests.support.workloads.clients import create_topic

RECORD = b'{"id":%d,"status":"s%d","amount":%d.5,"customer":{"name":"customer-%d","country":"DE"}}\n'
COUNT = "SELECT {value}status, count(*) FROM {table} GROUP BY 1"
EXPORT = "COPY (SELECT {value}* FROM {table}) TO '{directory}/orders.parquet'"
DUCKDB = "import duckdb, sys; duckdb.execute(sys.argv[1]).fetchall()"


def counting(bench: Bench) -> Iterator[Row]:
    yield _compare(bench, "`count(*)` grouped by one field", COUNT)


def exporting(bench: Bench) -> Iterator[Row]:
    yield _compare(bench, "all fields to Parquet", EXPORT)


def _compare(bench: Bench, name: str, query: str) -> Row:
    bootstrap, count, path = bench.ours.bootstrap, bench.records(3_000_000), bench.directory / "orders.json"
    with path.open("wb") as file:
        file.writelines(RECORD % (number, number % 5, number % 1000, number % 999) for number in range(count))
    kcli, topic = [sys.executable, "-m", "kcli"], create_topic(bootstrap)
    source = ("--bootstrap-server", bootstrap)
    process(["sh", "-c", '"$@" < "$0"', str(path), *kcli, "console-producer", "--topic", topic, *source])
    ours = [*kcli, "sql", query.format(value="value.", table=topic, directory=bench.directory), *source]
    theirs = [sys.executable, "-c", DUCKDB, query.format(value="", table=f"'{path}'", directory=bench.directory)]
    runs = in_turn(bench.rounds, lambda: process(ours), lambda: process(theirs))
    return processes(f"{count:,} JSON records, {name}", runs)._replace(table=Table.SQL)
