"""`kcli sql` over a topic of JSON records, beside DuckDB with the same records in a file."""

import sys
from collections.abc import Iterator

from benchmarks.support.measures import run_time_s
from benchmarks.support.rounds import Bench, Row, Table, in_turn
from tests.support.workloads.clients import create_topic

RECORD = b'{"id":%d,"status":"s%d","amount":%d.5,"customer":{"name":"customer-%d","country":"DE"}}\n'
COUNT = "SELECT {value}status, count(*) FROM {table} GROUP BY 1"
DUCKDB = "import duckdb, sys; duckdb.execute(sys.argv[1]).fetchall()"


def counting(bench: Bench) -> Iterator[Row]:
    bootstrap, count, path = bench.ours.bootstrap, bench.records(3_000_000), bench.directory / "orders.json"
    with path.open("wb") as file:
        file.writelines(RECORD % (number, number % 5, number % 1000, number % 999) for number in range(count))
    kcli, topic = [sys.executable, "-m", "kcli"], create_topic(bootstrap)
    source = ("--bootstrap-server", bootstrap)
    run_time_s(["sh", "-c", '"$@" < "$0"', str(path), *kcli, "console-producer", "--topic", topic, *source])
    ours = [*kcli, "sql", COUNT.format(value="value.", table=topic), *source]
    theirs = [sys.executable, "-c", DUCKDB, COUNT.format(value="", table=f"'{path}'")]
    runs = in_turn(bench.rounds, lambda: run_time_s(ours), lambda: run_time_s(theirs))
    yield Row(f"{count:,} JSON records, `count(*)` grouped by one field", "s", runs, table=Table.SQL)
