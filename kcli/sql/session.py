"""Runs statements: fetches what each needs from the cluster, and prints its result."""

import re
from contextlib import ExitStack
from functools import partial

import duckdb

from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.model import item_errors
from kcli.clock import wall_clock_ms
from kcli.errors import Failure
from kcli.groups.lookup import Failed
from kcli.printing import print_message
from kcli.sql import database, json_order, plan, results, statements
from kcli.sql.cluster_tables import TABLES
from kcli.sql.database import Database
from kcli.sql.plan import CLUSTER_SCHEMA
from kcli.sql.topic_reading import ReadOptions, TopicReading
from kcli.text.spelling import did_you_mean

CLUSTER_TABLES = [f"{CLUSTER_SCHEMA}.{name}" for name in TABLES]
MISSING_TABLE = re.compile(r'Table with name "?(.+?)"? does not exist')
DECIMAL_OVERFLOW = re.compile(r".*(Out of Range|Conversion) Error: .*DECIMAL")
# DuckDB's own list would be empty: topics are tables only while a statement uses them.
SHOW_TABLES = ["show", "tables"]


class Session:
    """A `kcli sql` session, which runs SQL statements in DuckDB on data fetched from the cluster.

    `table_names` has the topics, the user's tables and the cluster tables, as of the last statement.
    """

    def __init__(
        self, tables: Database, connection: Connection, admin: Admin, read_options: ReadOptions, output: str
    ) -> None:
        self._database = tables
        self._connection = connection
        self._admin = admin
        self._read_options = read_options
        self._output = output
        self.table_names: list[str] = []

    def refresh_tables(self) -> frozenset[str]:
        """Update `table_names`, and return the topics that no other table shadows. Raises Failure."""
        others = [*database.user_tables(self._database), *CLUSTER_TABLES]
        other_names = {name.lower() for name in others}
        topics = [topic.name for topic in self._admin.list_topics() if topic.name.lower() not in other_names]
        self.table_names = [*topics, *others]
        return frozenset(topics)

    def run(self, typed: str, *, read_only: bool = False) -> bool:
        """Run a SQL statement and print its result. Raises Failure.

        Return False if a `kcli.*` metadata table could not be loaded completely, or a record's schema is missing.
        """
        with database.running_statement(self._database), ExitStack() as cleanup:
            topics = self.refresh_tables()
            if [word.lower() for word in statements.words(typed)] == SHOW_TABLES:
                typed = f"SELECT unnest([{', '.join(map(statements.literal, self.table_names))}]) AS name"
            statement = statements.quote_names(typed, topics)
            kinds = {parsed.type for parsed in self._database.extract_statements(statement)}
            if read_only and kinds != {duckdb.StatementType.SELECT}:
                raise Failure("Only queries are allowed here: SELECT, DESCRIBE and SUMMARIZE.")
            database.set_clock(self._database, wall_clock_ms())
            needs = plan.analyse(statement, topics, partial(database.evaluate, self._database))
            is_complete = self._read_cluster_tables(needs.cluster_tables)
            try:
                reading = None
                if needs.topics:
                    reading = TopicReading(self._database, self._connection, statement, needs, self._read_options)
                    cleanup.callback(reading.drop)
                    reading.read(self._admin)
                    is_complete &= reading.is_complete
                if not plan.EXPLAIN.match(statement) and (tree := plan.parse(statement)):
                    json_order.check_order(self._database, tree, [*self.table_names, *TABLES])
                self._print_result(statement, reading)
            except duckdb.CatalogException as error:
                if missing := MISSING_TABLE.search(str(error)):
                    advice = did_you_mean(missing[1], self.table_names) or "SHOW TABLES lists all tables."
                    raise Failure(f"There is no visible topic or table '{missing[1]}'.", advice) from error
                raise
        return is_complete

    def _print_result(self, statement: str, reading: TopicReading | None) -> None:
        try:
            results.run_and_print(self._database, statement, self._output)
        except duckdb.Error as error:
            may_repeat = DECIMAL_OVERFLOW.match(str(error)) and not isinstance(error, results.PartlyPrinted)
            if not (may_repeat and reading and reading.use_doubles()):
                raise
            print_message(
                "A result has too many digits for DECIMAL, so decimals are rounded to DOUBLE in this statement."
            )
            results.run_and_print(self._database, statement, self._output)

    def _read_cluster_tables(self, names: frozenset[str]) -> bool:
        """Load the named `kcli.*` tables from the cluster, and return whether they are complete."""
        failed: Failed = {}
        for name in sorted(names & TABLES.keys()):
            rows = list(TABLES[name].read(self._admin, failed))
            database.replace_table(self._database, f"{CLUSTER_SCHEMA}.{name}", TABLES[name].columns, rows)
        for line in item_errors.error_lines(failed):
            print_message(line)
        return not failed
