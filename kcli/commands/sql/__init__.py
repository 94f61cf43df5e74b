"""kcli sql: query topics and the cluster with the SQL of DuckDB.

For each statement, `plan` finds the topics, columns and records that it needs, `topic_reading` reads them into a
temporary database, and `results` prints what DuckDB returns.
"""

import importlib.util
import sys
from typing import NamedTuple

import click

from kcli.client.connection import Connection
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import options
from kcli.errors import FAILED, OUT_OF_MEMORY, SUCCESS, ConfigurationError, UsageError
from kcli.files import documents
from kcli.records.ranges import options as range_options
from kcli.text import libraries, spelling
from kcli_protocol.lazy_packages import import_without
from kcli_protocol.records import fast_reader

EXAMPLES = """
    kcli sql "SELECT value.status, count(*) FROM orders WHERE timestamp > now() - INTERVAL 1 HOUR GROUP BY 1"
    kcli sql "SELECT * FROM orders WHERE partition = 0 AND offset = 4711" --output json
    kcli sql "COPY (SELECT timestamp, value.* FROM orders) TO 'orders.parquet'"
    kcli sql "SELECT group_id, sum(lag) FROM kcli.lag GROUP BY 1 ORDER BY 2 DESC"
    kcli sql < report.sql
    kcli sql
"""
LIBRARIES = ("duckdb", "pyarrow", "sqlglot")
MAX_QUERY_BYTES = 1 << 20


class SqlRequest(NamedTuple):
    """The options of `kcli sql`. Sizes and rates are as they were typed."""

    isolation_level: str
    read_to_end: bool
    max_size: str | None
    limit_rate: str | None
    memory: str | None
    max_temp_size: str | None
    read_only: bool
    for_monitor: bool
    yes: bool


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("query", required=False)
@click.option(
    "--output",
    type=click.Choice(["text", "json", "csv"]),
    default="text",
    help="The output format: a table, one JSON object per line, or CSV. Default: text.",
)
@click.option(
    "--isolation-level",
    type=click.Choice(["read_committed", "read_uncommitted"]),
    default="read_committed",
    help="read_uncommitted includes aborted and open transactions. Default: read_committed.",
)
@click.option(
    "--read-to-end",
    is_flag=True,
    help="Keep reading after the end of a time range, to find records with out-of-order timestamps.",
)
@click.option("--max-size", metavar="SIZE", help="Reject statements that would read more than this, such as 500MB.")
@range_options.limit_rate
@click.option(
    "--memory", metavar="SIZE", help="The memory limit; additional data spills to temporary files. Default: 1GB."
)
@click.option("--max-temp-size", metavar="SIZE", help="The size limit for temporary files, such as 10GB.")
@click.option("--read-only", is_flag=True, help="Allow only queries, and no access to files.")
# The monitor shows standard error to its user, and learns of a lack of memory from the exit code.
@click.option("--for-monitor", is_flag=True, hidden=True)
@options.yes
@options.connection(opened=False)
@options.gathered(request=SqlRequest)
def command(connection: Connection, query: str | None, output: str, request: SqlRequest) -> int:
    """Query topics with SQL. Without QUERY, read statements from standard input, or start a shell on a terminal.

    Each topic is a table with the columns partition, offset, timestamp, key, value and headers. JSON and records with a
    schema are nested columns: value.customer.name. Conditions on partition, offset and timestamp limit what is read.

    Cluster metadata is in kcli.topics, kcli.partitions, kcli.groups, kcli.lag, kcli.brokers, kcli.configs and
    kcli.acls.
    """
    if not all(map(importlib.util.find_spec, LIBRARIES)):
        raise libraries.missing_libraries("kcli sql", LIBRARIES)
    _import_libraries()
    # These modules need the libraries.
    from kcli.commands.sql import database, statements
    from kcli.commands.sql.session import Session
    from kcli.commands.sql.topic_reading import ReadOptions

    read_options = ReadOptions(
        committed=request.isolation_level == "read_committed",
        read_to_end=request.read_to_end,
        max_bytes=range_options.parse_bytes("--max-size", request.max_size),
        rate=range_options.parse_bytes("--limit-rate", request.limit_rate),
        yes=request.yes,
        announces=not request.for_monitor,
    )
    memory_bytes = range_options.parse_bytes("--memory", request.memory)
    temp_bytes = range_options.parse_bytes("--max-temp-size", request.max_temp_size)
    is_interactive = query is None and sys.stdin.isatty()
    script = [] if is_interactive else statements.split(_query_text(query))
    if not script and not is_interactive:
        raise UsageError("The query is empty.")
    try:
        with (
            stop_on_signals(),
            options.open_admin(connection) as admin,
            database.open_database(memory_bytes, read_only=request.read_only, temp_bytes=temp_bytes) as tables,
        ):
            session = Session(tables, connection, admin, read_options, output)
            if is_interactive:
                # The prompt is slow to import.
                from kcli.commands.sql import prompt

                prompt.run(session, read_only=request.read_only)
            are_complete = [session.run(statement, read_only=request.read_only) for statement in script]
    except Stopped as stopped:
        return stopped.exit_code
    except (database.OutOfMemory, MemoryError):
        if not request.for_monitor:
            raise
        return OUT_OF_MEMORY
    return SUCCESS if all(are_complete) else FAILED


def _import_libraries() -> None:
    """Import the libraries without the modules that kcli sql does not use.

    Those modules would take a quarter of the command's startup time.
    """
    fast_reader.postpone_rest_of_aiokafka()
    import_without("pyarrow", optional="numpy")


def _query_text(query: str | None) -> str:
    if query not in (None, "-"):
        if not spelling.is_text(query):
            raise UsageError("The query is not valid UTF-8.")
        return query
    data = sys.stdin.buffer.read(MAX_QUERY_BYTES + 1)
    if len(data) > MAX_QUERY_BYTES:
        raise ConfigurationError("The query on standard input is longer than 1 MB.")
    try:
        return documents.decode_text(data)[0].removeprefix("\ufeff")
    except ValueError as error:
        raise ConfigurationError(f"The query on standard input cannot be read: {error}.") from error
