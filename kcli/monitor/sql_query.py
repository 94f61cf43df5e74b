"""Runs a query of the page with kcli sql --read-only, within limits, and reports its rows as a series of events."""

import os
import re
import selectors
import site
import subprocess
import sys
import tempfile
import time
from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import ExitStack
from typing import IO

from kcli.client.connection.kubectl import LOGIN_TIME_FILE
from kcli.client.connection.registry_configs import URL
from kcli.client.connection.routes import Route
from kcli.errors import OUT_OF_MEMORY, Failure, UsageError
from kcli.monitor import limited_process
from kcli.monitor.command_process import kcli_arguments, pinned_variables, unnamed_file
from kcli.monitor.forms.command import Fields, text
from kcli.monitor.json_output import Row
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.text import exact_json, shell_commands
from kcli.text.json_value import JsonValue

TIME_LIMIT_S, EVENT_INTERVAL_S = 30.0, 0.25
MAX_ROWS, MAX_OUTPUT_BYTES, MAX_CELL_CHARACTERS, MAX_MESSAGE_BYTES = 1_000, 16 << 20, 2_000, 10_000
LIMITS = ("--read-only", "--max-size", "1GB", "--memory", "256MB", "--max-temp-size", "2GB")
# A query inherits only the environment variables that Python needs to start, and that authentication needs, if used.
PYTHON_VARIABLES = re.compile(r"PYTHON(PATH|HOME)|(DY)?LD_LIBRARY_PATH")
CREDENTIAL_VARIABLES = re.compile(r"HOME|PATH|KAFKA_OPTS|AWS_\w+|KRB5\w+|SSL_CERT_(FILE|DIR)|(?i:(https?|no)_proxy)")
# Those of kubectl, and of the login plugins of the clouds and of identity providers.
KUBECTL_VARIABLES = re.compile(
    r"KUBE\w+|XDG_\w+|USER|LOGNAME|DBUS_SESSION_BUS_ADDRESS"
    r"|(AAD|ARM|AZURE|CLOUDSDK|DIGITALOCEAN|GOOGLE|OCI|OS|PINNIPED|RANCHER|TELEPORT|VAULT)_\w+"
)
# Libraries would otherwise reserve memory in advance, some of it per CPU.
SMALL_LIBRARIES = {"ARROW_DEFAULT_MEMORY_POOL": "system", "OPENBLAS_NUM_THREADS": "1", "OMP_NUM_THREADS": "2"}
ZONE_NAME = re.compile(r"[\w/+:-]+", re.ASCII)
NARROW_IT = "Narrow it by timestamp, partition or offset, or run it in a terminal."


def query_events(cluster: MonitoredCluster, fields: Fields) -> Generator[Row]:
    """Run a SQL query and yield its events: first `line`, then `columns` and `rows` of strings, and last `notices`.

    `statement` is the number of the statement that the rows belong to, from 0.

    Raises Failure.
    """
    query = text(fields, "query", "Enter a query")
    zone = text(fields, "timeZone") or "UTC"
    if not ZONE_NAME.fullmatch(zone):
        raise UsageError(f"'{zone}' is not the name of a time zone")
    statements = query if zone == "UTC" else f"SET TimeZone = '{zone}'; {query}"
    yield {"line": shell_commands.line(("sql", *cluster.cluster_options, "--", statements))}
    with ExitStack() as resources:
        messages = resources.enter_context(unnamed_file(""))
        login_time = resources.enter_context(tempfile.NamedTemporaryFile(prefix="kcli-login-")).name
        process = _start(cluster, query, zone, messages, login_time, resources)
        assert process.stdout
        count = 0
        for statement, lines in _by_statement(_lines(process.stdout, login_time)):
            rows = [*map(_row, lines[: MAX_ROWS - count])]
            cells = [[*map(_cell, row.values())] for row in rows]
            yield {"statement": statement, "columns": [*rows[0]] if rows else None, "rows": cells}
            count += len(lines)
            if count > MAX_ROWS:
                yield {"notices": [f"Only the first {MAX_ROWS:,} rows are shown. In a terminal there is no limit."]}
                return
        exit_code = process.wait()
        messages.seek(0)
        message = messages.read(MAX_MESSAGE_BYTES).decode(errors="replace").strip()
        if exit_code < 0 or exit_code == OUT_OF_MEMORY:
            raise UsageError("The query needs more memory or temporary files than the monitor allows", NARROW_IT)
        if exit_code:
            raise UsageError(message or f"kcli sql has ended with exit code {exit_code}")
        yield {"notices": message.splitlines()}


def _start(
    cluster: MonitoredCluster, query: str, zone: str, messages: IO[bytes], login_time: str, resources: ExitStack
) -> subprocess.Popen[bytes]:
    arguments, configs = kcli_arguments(
        ("sql", "--for-monitor", *LIMITS, f"--time-zone={zone}", "--output", "json", "-"), cluster.connection, resources
    )
    try:
        stdin = resources.enter_context(unnamed_file(query))
        # The monitor removes the temporary files, which a killed process would leave.
        directory = resources.enter_context(tempfile.TemporaryDirectory(prefix="kcli-query-"))
        process = subprocess.Popen(
            [sys.executable, "-P", "-m", limited_process.__name__, *arguments],
            stdin=stdin,
            stdout=subprocess.PIPE,
            stderr=messages,
            pass_fds=[configs],
            env=query_environment(os.environ, cluster.connection.configs)
            | pinned_variables(cluster.connection)
            | {"TMPDIR": directory, LOGIN_TIME_FILE: login_time},
        )
    except OSError as error:
        raise Failure(f"kcli cannot be started: {error.strerror}") from error
    resources.enter_context(process)
    resources.callback(process.kill)
    return process


def query_environment(environment: Mapping[str, str], configs: Mapping[str, str]) -> dict[str, str]:
    """Return the environment variables for the `kcli sql` subprocess.

    Authentication variables are passed on only if the client `configs` use a security protocol, a schema registry
    or kubectl.
    """
    uses_kubectl = Route(configs).namespace is not None
    is_secured = uses_kubectl or configs.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT" or URL in configs
    # Without HOME, Python might not find what was installed with pip install --user.
    user_packages = {"PYTHONUSERBASE": site.getuserbase()} if site.ENABLE_USER_SITE else {}
    return (
        SMALL_LIBRARIES
        | user_packages
        | {
            name: value
            for name, value in environment.items()
            if PYTHON_VARIABLES.fullmatch(name)
            or (is_secured and CREDENTIAL_VARIABLES.fullmatch(name))
            or (uses_kubectl and KUBECTL_VARIABLES.fullmatch(name))
        }
    )


def _lines(output: IO[bytes], login_time: str) -> Iterator[list[bytes]]:
    """Yield the output lines that have arrived, possibly none, at least every EVENT_INTERVAL_S.

    login_time  the path of the process's LOGIN_TIME_FILE
    raises      UsageError: the time limit or size limit is exceeded
    """
    deadline_s, rest, size = time.monotonic() + TIME_LIMIT_S, b"", 0
    with selectors.DefaultSelector() as selector:
        selector.register(output, selectors.EVENT_READ)
        while time.monotonic() < deadline_s + os.path.getsize(login_time):
            data = os.read(output.fileno(), 1 << 20) if selector.select(EVENT_INTERVAL_S) else None
            if data == b"":
                return
            size += len(data or b"")
            if size > MAX_OUTPUT_BYTES:
                raise UsageError(
                    f"The result is larger than {MAX_OUTPUT_BYTES >> 20} MB", "Select fewer columns or rows."
                )
            *lines, rest = (rest + (data or b"")).split(b"\n")
            yield lines
    raise UsageError(f"The query was stopped after {TIME_LIMIT_S:g} s", NARROW_IT)


def _by_statement(chunks: Iterable[list[bytes]]) -> Iterator[tuple[int | None, list[bytes]]]:
    """Split chunks of lines at the empty line that ends each statement's result. An empty chunk has no statement."""
    statement = 0
    for chunk in chunks:
        lines: list[bytes] = []
        for line in chunk:
            if line:
                lines.append(line)
            else:
                yield statement, lines
                statement += 1
                lines = []
        yield statement if lines else None, lines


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
