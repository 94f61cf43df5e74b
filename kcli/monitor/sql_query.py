"""Runs a query of the page with kcli sql --read-only, within limits, and reports its rows as a series of events."""

import os
import selectors
import subprocess
import time
from collections.abc import Generator, Iterator
from contextlib import ExitStack
from typing import IO

from kcli.errors import Failure, Usage
from kcli.model import exact_json
from kcli.model.json_value import JsonValue
from kcli.monitor.command_process import kcli_arguments, unnamed_file
from kcli.monitor.forms.command import Fields, text
from kcli.monitor.json_output import Row
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.render import shell_commands

TIME_LIMIT_S, STOP_TIMEOUT_S, EVENT_INTERVAL_S = 30.0, 2.0, 0.25
MAX_ROWS, MAX_OUTPUT_BYTES, MAX_CELL_CHARACTERS, MAX_MESSAGE_BYTES = 1_000, 16 << 20, 2_000, 10_000
LIMITS = ("--read-only", "--max-size", "1GB", "--memory", "256MB")


def query_events(cluster: MonitoredCluster, fields: Fields) -> Generator[Row, None, None]:
    """The first event has `line`, later ones `columns` and `rows` of texts, and the last `notices`. Raises Failure."""
    query = text(fields, "query", "Enter a query")
    yield {"line": shell_commands.line(("sql", *cluster.cluster_options, "--", query))}
    with ExitStack() as resources:
        messages = resources.enter_context(unnamed_file(""))
        process = _start(cluster, query, messages, resources)
        assert process.stdout
        count = 0
        for lines in _lines(process.stdout):
            rows = [*map(_row, lines[: MAX_ROWS - count])]
            yield {"columns": [*rows[0]] if rows else None, "rows": [[*map(_cell, row.values())] for row in rows]}
            count += len(lines)
            if count > MAX_ROWS:
                yield {"notices": [f"Only the first {MAX_ROWS:,} rows are shown. In a terminal there is no limit."]}
                return
        exit_code = process.wait()
        messages.seek(0)
        message = messages.read(MAX_MESSAGE_BYTES).decode(errors="replace").strip()
        if exit_code:
            raise Usage(message or f"kcli sql has ended with exit code {exit_code}")
        yield {"notices": message.splitlines()}


def _start(cluster: MonitoredCluster, query: str, messages: IO[bytes], resources: ExitStack) -> subprocess.Popen[bytes]:
    arguments, settings = kcli_arguments(("sql", *LIMITS, "--output", "json", "-"), cluster.connection, resources)
    try:
        stdin = resources.enter_context(unnamed_file(query))
        process = subprocess.Popen(arguments, stdin=stdin, stdout=subprocess.PIPE, stderr=messages, pass_fds=[settings])
    except OSError as error:
        raise Failure(f"kcli cannot be started: {error.strerror}") from error
    resources.enter_context(process)
    resources.callback(_stop, process)
    return process


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()  # first, so that it removes its temporary files
    try:
        process.wait(STOP_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        process.kill()


def _lines(output: IO[bytes]) -> Iterator[list[bytes]]:
    """The lines that have arrived, possibly none, at least every EVENT_INTERVAL_S. Raises Usage at a limit."""
    deadline_s, rest, size = time.monotonic() + TIME_LIMIT_S, b"", 0
    with selectors.DefaultSelector() as selector:
        selector.register(output, selectors.EVENT_READ)
        while time.monotonic() < deadline_s:
            data = os.read(output.fileno(), 1 << 20) if selector.select(EVENT_INTERVAL_S) else None
            if data == b"":
                return
            size += len(data or b"")
            if size > MAX_OUTPUT_BYTES:
                raise Usage(f"The result is larger than {MAX_OUTPUT_BYTES >> 20} MB", "Select fewer columns or rows.")
            *lines, rest = (rest + (data or b"")).split(b"\n")
            yield lines
    raise Usage(
        f"The query was stopped after {TIME_LIMIT_S:g} s",
        "Narrow it by timestamp, partition or offset, or run it in a terminal.",
    )


def _row(line: bytes) -> dict[str, JsonValue]:
    try:
        row = exact_json.loads(line)
    except ValueError as error:
        raise Failure(f"A row of the result cannot be shown: {error}") from error
    assert isinstance(row, dict)
    return row


def _cell(value: JsonValue) -> str | None:
    if value is None:
        return None
    content = value if isinstance(value, str) else exact_json.dumps(value).decode()
    return content if len(content) <= MAX_CELL_CHARACTERS else f"{content[:MAX_CELL_CHARACTERS]}…"
