"""Turns the options of `kcli sql` into a session, and runs its statements."""

import importlib.util
import sys
from typing import NamedTuple

from kcli.client.connection import Connection
from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.command_line import options
from kcli.errors import FAILED, OUT_OF_MEMORY, SUCCESS, ConfigurationError, UsageError
from kcli.printing import print_stream
from kcli.records.ranges import options as range_options
from kcli.text import libraries, spelling
from kcli_protocol import text_files
from kcli_protocol.lazy_packages import import_without

LIBRARIES = ("duckdb", "pyarrow", "sqlglot")
MAX_QUERY_BYTES = 1 << 20


class SqlRequest(NamedTuple):
    """The options of `kcli sql`. Sizes and rates are as they were typed."""

    isolation_level: str
    read_to_end: bool
    no_read_to_end: bool
    max_size: str | None
    limit_rate: str | None
    memory: str | None
    max_temp_size: str | None
    read_only: bool
    for_monitor: bool
    time_zone: str
    yes: bool


def run_sql(connection: Connection, query: str | None, output: str, request: SqlRequest) -> int:
    read_to_end = range_options.parse_read_to_end(
        read_to_end=request.read_to_end, no_read_to_end=request.no_read_to_end
    )
    if not all(map(importlib.util.find_spec, LIBRARIES)):
        raise libraries.missing_libraries("kcli sql", LIBRARIES)
    _import_libraries()
    # These modules need the libraries.
    from kcli.sql import database, statements
    from kcli.sql.session import Session
    from kcli.sql.topic_reading import ReadOptions

    read_options = ReadOptions(
        committed=request.isolation_level == "read_committed",
        read_to_end=read_to_end,
        max_bytes=range_options.parse_bytes("--max-size", request.max_size),
        rate=range_options.parse_bytes("--limit-rate", request.limit_rate),
        yes=request.yes,
        has_command_line=not request.for_monitor,
    )
    memory_bytes = range_options.parse_bytes("--memory", request.memory)
    temp_bytes = range_options.parse_bytes("--max-temp-size", request.max_temp_size)
    is_interactive = query is None and sys.stdin.isatty()  # noqa: TID251
    script = [] if is_interactive else statements.split(_query_text(query))
    if not script and not is_interactive:
        raise UsageError("The query is empty.")
    try:
        with (
            stop_on_signals(),
            options.open_admin(connection) as admin,
            database.open_database(
                memory_bytes, read_only=request.read_only, temp_bytes=temp_bytes, time_zone=request.time_zone
            ) as tables,
        ):
            session = Session(tables, connection, admin, read_options, output)
            if is_interactive:
                # The prompt is slow to import.
                from kcli.sql import prompt

                prompt.run(session, read_only=request.read_only)
            are_complete = []
            for statement in script:
                are_complete.append(session.run(statement, read_only=request.read_only))
                if request.for_monitor:
                    print_stream("")  # ends the statement's table
    except Stopped as stopped:
        return stopped.exit_code
    except database.OutOfMemory, MemoryError:
        if not request.for_monitor:
            raise
        return OUT_OF_MEMORY
    return SUCCESS if all(are_complete) else FAILED


def _import_libraries() -> None:
    """Import the libraries without the modules that kcli sql does not use.

    Those modules would take a quarter of the command's startup time.
    """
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
        return text_files.decode(data)[0]
    except ValueError as error:
        raise ConfigurationError(f"The query on standard input cannot be read: {error}.") from error
