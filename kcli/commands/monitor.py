"""kcli monitor: shows the state of a cluster: as web pages, as metrics for Prometheus, or once as text or JSON."""

import sys
import warnings
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import click

from kcli.client.connection import Connection, contexts, target
from kcli.command_line import connecting, options, suggestions
from kcli.command_line.option_types import FILE, Duration, Seconds
from kcli.command_line.options import GivenOptions
from kcli.errors import Failure, UsageError
from kcli.printing import terminal_columns
from kcli.report import Report
from kcli.text import spelling
from kcli.text.tables import on_terminal

if TYPE_CHECKING:
    from kcli.monitor.monitored_cluster import MonitoredCluster

EXAMPLES = """
    kcli monitor --open
    kcli monitor --port 9000 --context production
    kcli monitor --context production --also staging
    kcli monitor --allow-changes
    kcli monitor --alerts alerts.yaml
    kcli monitor --terminal
    kcli monitor --once
    kcli monitor --once --output json
    kcli monitor --hash-password --role viewer > monitor.password
    kcli monitor --hash-password --role editor >> monitor.password
    kcli monitor --host 0.0.0.0 --password-file monitor.password --tls-certificate tls.crt --tls-key tls.key
"""
PORT = 8642
ONCE_INTERVAL_S = 1.0
DEFAULT_INTERVAL_S = 10.0
SERVER_OPTIONS = (
    "port",
    "host",
    "open",
    "also",
    "allow-changes",
    "alerts",
    "password-file",
    "tls-certificate",
    "tls-key",
)


def check_options(given_options: GivenOptions) -> None:
    for action in ("once", "terminal", "hash-password"):
        if given_options.has(action):
            given_options.forbid(action, *SERVER_OPTIONS)
    if given_options.has("terminal") and not (sys.stdin.isatty() and given_options.presentation.is_terminal):  # noqa: TID251
        raise UsageError("--terminal needs a terminal", "kcli monitor --once prints the state once.")
    if given_options.has("role") and not given_options.has("hash-password"):
        raise UsageError("--role requires --hash-password")
    if given_options.has("output") and not given_options.has("once"):
        raise UsageError("--output requires --once")
    if given_options.has("tls-certificate") != given_options.has("tls-key"):
        raise UsageError("--tls-certificate and --tls-key must be used together")


@click.command(cls=options.Tool, check=check_options, examples=EXAMPLES)
@click.option(
    "--port",
    type=click.IntRange(0, 65535),
    default=PORT,
    help=f"The port of the web UI; 0: any free port. Default: {PORT}.",
)
@click.option(
    "--host", default="127.0.0.1", metavar="ADDRESS", help="The address to listen on. Default: the loopback address."
)
@click.option("--open", "open_browser", is_flag=True, help="Open the web UI in a browser.")
@click.option(
    "--allow-changes",
    is_flag=True,
    help="Allow changes in the web UI, for editors or for users who open the printed URL.",
)
@click.option(
    "--alerts", "alert_file", type=FILE, help="Alert rules and their recipients (see docs/guides/monitor.md)."
)
@click.option("--terminal", is_flag=True, help="Show a live, read-only terminal UI instead.")
@click.option("--once", is_flag=True, help="Print the current state and exit.")
@click.option(
    "--interval",
    type=Duration("seconds", Seconds(0, 3600)),
    metavar="SECONDS",
    help=f"The poll interval. Default: {DEFAULT_INTERVAL_S:g}; with --once {ONCE_INTERVAL_S:g}. "
    "With 0, --once omits throughput.",
)
@click.option(
    "--also",
    metavar="CONTEXT",
    multiple=True,
    shell_complete=contexts.complete_name,
    help="Another cluster to show in the web UI; can be repeated.",
)
@click.option("--password-file", type=FILE, help="Require a password; the file has a hash for each role.")
@click.option("--hash-password", is_flag=True, help="Prompt for a password, and print a line for --password-file.")
@click.option("--role", type=click.Choice(["viewer", "editor"]), help="With --hash-password: the password's role.")
@click.option("--tls-certificate", type=FILE, help="Use TLS with this certificate (PEM).")
@click.option("--tls-key", type=FILE, help="The certificate's private key (PEM).")
@options.connection(opened=False)
@options.output
def command(
    connection: Connection,
    port: int,
    host: str,
    open_browser: bool,
    allow_changes: bool,
    alert_file: str | None,
    terminal: bool,
    once: bool,
    interval: float | None,
    also: Sequence[str],
    password_file: str | None,
    hash_password: bool,
    role: str | None,
    tls_certificate: str | None,
    tls_key: str | None,
) -> Report:
    """Monitor a cluster's health, throughput and consumer lag.

    Without --once, this serves a web UI, and Prometheus metrics at /metrics, until you press Ctrl-C. It uses Kafka's
    protocol, and the brokers' metrics if available. It changes nothing without --allow-changes.
    """
    if hash_password:
        from kcli.monitor import passwords

        return Report(f"{passwords.hash_password(_read_password(), role)}\n", None)
    clusters = _monitored_clusters(connection, also)
    if once:
        return _current_state(clusters[0], ONCE_INTERVAL_S if interval is None else interval)
    if terminal:
        from kcli.monitor import terminal as screen  # imports a library for terminals, which is slow

        # The view follows the size of its window, with one line for each row.
        with on_terminal(None):
            screen.show(clusters[0], interval or DEFAULT_INTERVAL_S)
        return Report("", None)
    from kcli.monitor import server  # imports a web framework

    address = server.ListenAddress(host, port, password_file, tls_certificate, tls_key)
    server.serve(
        clusters,
        address,
        interval or DEFAULT_INTERVAL_S,
        alert_file=alert_file,
        open_browser=open_browser,
        allow_changes=allow_changes,
    )
    return Report("", None)


def _read_password() -> str:
    """Prompt for a password twice. Without a terminal, read it from standard input, where once is enough."""
    from getpass import GetPassWarning

    with suppress(GetPassWarning), warnings.catch_warnings(action="error", category=GetPassWarning):
        return str(click.prompt("Password", hide_input=True, confirmation_prompt=True, err=True))
    lines = (line.rstrip("\r\n") for line in sys.stdin)
    password: str | None = next(filter(None, lines), None)
    advice = "Send the password as one line, or run this command on a terminal."
    if password is None:
        raise Failure("Standard input has no password", advice)
    if not spelling.is_text(password):
        raise Failure("The password is not valid UTF-8", advice)
    if next(lines, "") not in ("", password):
        raise Failure("Standard input has two different passwords", advice)
    return password


def _monitored_clusters(connection: Connection, contexts: Sequence[str]) -> list[MonitoredCluster]:
    """Return this command's cluster, followed by the clusters of the other contexts."""
    from kcli.monitor.monitored_cluster import MonitoredCluster  # not needed for --help

    connect = options.admin_factory()
    name = connecting.chosen_context() or (connection.description if connection.route.namespace else connection.named)
    clusters = [MonitoredCluster(name, connection, suggestions.cluster_options(), connect)]
    for context in dict.fromkeys(contexts):
        if context == connection.context:
            clusters[0] = clusters[0]._replace(name=context)
        else:
            other_connection = target.connection(None, None, context=context)
            clusters.append(MonitoredCluster(context, other_connection, ("--context", context), connect))
    return clusters


def _current_state(cluster: MonitoredCluster, interval: float) -> Report:
    from kcli.monitor import doctor_loop, json_output, poll_loop, text

    with cluster.connect() as admin:
        state = poll_loop.poll_once(admin, interval)
    snapshot = cluster.take_snapshot()
    doctor_result = doctor_loop.run_checks(snapshot)
    cluster_options = cluster.with_working_address(snapshot).cluster_options
    return Report(
        text.state_text(state, doctor_result, suggestions.without_implied(cluster_options), terminal_columns()),
        json_output.whole_state(state, doctor_result, cluster_options),
        advice="\n".join((*json_output.error_lines(state.poll), *doctor_result.unknown)) or None,
    )
