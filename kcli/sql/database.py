"""A temporary DuckDB database: its limits, its clock, and its errors as messages."""

import os
import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import duckdb
import pyarrow

from kcli.client.pipeline.stop_signals import Stopped, stop_on_signals
from kcli.errors import ConfigurationError, Failure
from kcli.sql.plan import CLUSTER_SCHEMA
from kcli.sql.statements import literal
from kcli.text.libraries import missing_libraries

MIN_MAJOR_VERSION = 2
DEFAULT_MEMORY_BYTES = 1_000_000_000
# Source: "Environment" in DuckDB's guide to performance.
MEMORY_BYTES_PER_THREAD = 125_000_000
_NO_FUNCTION_FOR_JSON = re.compile(r"Binder Error: No function matches .*'.*(\(|, )JSON[,)].*'\.")
CLOCK_FUNCTIONS = ("now", "get_current_timestamp", "transaction_timestamp")
# SQL that casts a constant to the type of the column it is compared with, and then to a number.
AS_NUMBER = {
    "partition": "coalesce({}, NULL::INTEGER)::DOUBLE",
    "offset": "coalesce({}, NULL::BIGINT)::DOUBLE",
    "timestamp": "epoch_us(coalesce({}, NULL::TIMESTAMPTZ)) / 1000",
}
Database = duckdb.DuckDBPyConnection


@contextmanager
def open_database(
    memory_bytes: int | None, *, read_only: bool, temp_bytes: int | None = None, time_zone: str = "UTC"
) -> Iterator[Database]:
    """Open a temporary DuckDB database.

    Data beyond `memory_bytes` spills to a directory private to this user. Raises ConfigurationError.

    temp_bytes  the size limit of the spill directory; None allows most of its disk
    """
    if int(duckdb.__version__.partition(".")[0]) < MIN_MAJOR_VERSION:
        raise missing_libraries("kcli sql", [f"duckdb>={MIN_MAJOR_VERSION}"])
    try:
        directory = tempfile.TemporaryDirectory(prefix="kcli-sql-")
    except OSError as error:
        raise ConfigurationError(
            f"Cannot create a temporary directory: {error.strerror}", "Set TMPDIR to a directory with free space."
        ) from error
    config: dict[str, Any] = {"temp_directory": directory.name}
    if memory_bytes is not None:
        config["threads"] = min(os.process_cpu_count() or 1, max(2, memory_bytes // MEMORY_BYTES_PER_THREAD))
    with directory, duckdb.connect(config=config) as database:
        database.execute(f"""
            SET memory_limit = '{memory_bytes or DEFAULT_MEMORY_BYTES} bytes';
            SET enable_progress_bar = false;
            SET python_enable_replacements = false;
            CREATE SCHEMA {CLUSTER_SCHEMA};
        """)
        try:
            database.execute(f"SET TimeZone = {literal(time_zone)}")
        except duckdb.Error as error:
            raise ConfigurationError(f"DuckDB does not know the time zone {time_zone}") from error
        if temp_bytes is not None:
            database.execute(f"SET max_temp_directory_size = '{temp_bytes} bytes'")
        if read_only:
            # A query can read all configs, and DuckDB fills some from the environment.
            database.execute(f"""
                SET http_proxy = '';
                SET http_proxy_username = '';
                SET http_proxy_password = '';
                SET home_directory = {literal(directory.name)};
                SET secret_directory = {literal(directory.name)};
                SET allow_persistent_secrets = false;
                SET autoinstall_known_extensions = false;
                SET autoload_known_extensions = false;
                SET enable_external_access = false;
                SET lock_configuration = true;
            """)
        yield database


class OutOfMemory(Failure):
    """DuckDB needs more memory or temporary files than it may use."""


@contextmanager
def running_statement(database: Database) -> Iterator[None]:
    """In this block, DuckDB's errors are raised as Failure, and a signal ends its query and raises Stopped."""
    signals: list[int] = []

    def interrupt(number: int) -> None:
        signals.append(number)
        database.interrupt()  # an exception alone would leave its threads running

    try:
        with stop_on_signals(interrupt):
            yield
    except (duckdb.Error, RuntimeError) as error:
        if signals:  # DuckDB replaces the signal handler's exception with its own
            raise Stopped(signals[0]) from None
        if isinstance(error, duckdb.OutOfMemoryException) or "bad_alloc" in str(error):
            advice = "Increase --memory, or set TMPDIR to a directory with more free space."
            raise OutOfMemory(str(error).partition("\n")[0], advice) from error
        if mismatch := _NO_FUNCTION_FOR_JSON.match(str(error)):
            advice = "Cast the JSON value to the type that you need, as in TRY_CAST(value.amount AS DOUBLE)."
            raise Failure(mismatch[0], advice) from error
        if isinstance(error, duckdb.Error):
            raise Failure(re.sub(r"\n+", "\n", str(error)).rstrip()) from error
        raise


def set_clock(database: Database, now_ms: int) -> None:
    """Pin now() to `now_ms`.

    This keeps now() the same when records are selected and when the statement runs, maybe minutes later.
    """
    for function in CLOCK_FUNCTIONS:
        database.execute(f"CREATE OR REPLACE TEMP MACRO {function}() AS make_timestamptz({now_ms * 1000})")


def evaluate(database: Database, expression: str, column: str) -> float | None:
    """Evaluate a constant SQL expression to a number that is comparable with `column`, such as timestamp.

    Return None if the expression is not a constant of the column's type.
    """
    try:
        ((value,),) = database.execute(f"SELECT {AS_NUMBER[column].format(expression)}").fetchall()
    except duckdb.Error, ValueError:  # it has columns or several rows, or an error that the statement will report
        return None
    volatile = "SELECT 1 FROM duckdb_functions() WHERE stability = 'VOLATILE' AND list_contains(?, function_name)"
    functions = re.findall(r"(\w+)\(", expression.lower())
    is_volatile = set(functions) - set(CLOCK_FUNCTIONS) and database.execute(volatile, [functions]).fetchall()
    return None if value is None or is_volatile else float(value)


def is_in_transaction(database: Database) -> bool:
    """Return whether the user has begun a transaction. If not, each statement runs in a separate transaction."""
    first, second = (database.execute("SELECT txid_current()").fetchall() for _ in range(2))
    return first == second


def user_tables(database: Database) -> list[str]:
    """The tables and views that earlier statements have created."""
    names = f"SELECT table_name FROM information_schema.tables WHERE table_schema <> {literal(CLUSTER_SCHEMA)}"
    return [name for (name,) in database.execute(names).fetchall()]


def replace_table(database: Database, name: str, columns: str, rows: Sequence[tuple[object, ...]]) -> None:
    database.execute(f"CREATE OR REPLACE TABLE {name} ({columns})")
    if rows:
        arrays = {str(index): pyarrow.array(values) for index, values in enumerate(zip(*rows, strict=True))}
        database.from_arrow(pyarrow.table(arrays)).insert_into(name)
