"""kcli sql: query topics and the cluster with the SQL of DuckDB."""

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import SIZE_TEXT
from kcli.records.ranges import options as range_options
from kcli.sql.request import SqlRequest, run_sql

EXAMPLES = """
    kcli sql "SELECT value.status, count(*) FROM orders WHERE timestamp > now() - INTERVAL 1 HOUR GROUP BY 1"
    kcli sql "SELECT * FROM orders WHERE partition = 0 AND offset = 4711" --output json
    kcli sql "COPY (SELECT timestamp, value.* FROM orders) TO 'orders.parquet'"
    kcli sql "SELECT group_id, sum(lag) FROM kcli.lag GROUP BY 1 ORDER BY 2 DESC"
    kcli sql < report.sql
    kcli sql
"""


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
    help="Look for late records after a time range even if the topic uses LogAppendTime. "
    "Other topics are always read to the end.",
)
@click.option(
    "--no-read-to-end",
    is_flag=True,
    help="Stop reading one minute after a time range. This is faster, but misses records that arrived later.",
)
@click.option("--max-size", type=SIZE_TEXT, help="Reject statements that would read more than this, such as 500MB.")
@range_options.limit_rate
@click.option(
    "--memory", type=SIZE_TEXT, help="The memory limit; additional data spills to temporary files. Default: 1GB."
)
@click.option("--max-temp-size", type=SIZE_TEXT, help="The size limit for temporary files, such as 10GB.")
@click.option("--read-only", is_flag=True, help="Allow only queries, and no access to files.")
# The monitor shows standard error to its user, and learns of a lack of memory from the exit code.
@click.option("--for-monitor", is_flag=True, hidden=True)
@click.option("--time-zone", default="UTC", hidden=True)  # the browser's; --read-only allows no SET TimeZone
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
    return run_sql(connection, query, output, request)
