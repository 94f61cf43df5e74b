"""kcli server-start: run a server from its server.properties (bin/kafka-server-start.sh)."""

import os
import signal
import sys
from collections.abc import Mapping, Sequence

import click

from kcli import server_files
from kcli.client.connection import properties
from kcli.cluster import container_node, processes, servers
from kcli.cluster.node_directory import NodeDirectory, node_directory_of
from kcli.cluster.processes import Process
from kcli.cluster.servers import StartingServer, StartupEvent
from kcli.command_line import options
from kcli.command_line.option_types import FILE
from kcli.command_line.progress import ProgressLine
from kcli.errors import Failure, UsageError
from kcli.printing import print_message, print_result

EXAMPLES = """
    kcli server-start server.properties
    kcli server-start -daemon server.properties
    kcli server-start server.properties --override log.retention.hours=1
"""


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.argument("config", type=FILE, metavar="server.properties", required=False)
@click.option(
    "--daemon",
    is_flag=True,
    help="Run in the background; return when the server responds or is waiting for other controllers.",
)
@click.option("--override", metavar="NAME=VALUE", multiple=True, help="Override a config from the file; repeatable.")
def command(config: str | None, daemon: bool, override: Sequence[str]) -> None:
    """Start a server and print its log. With -daemon, write the log to a file and print its path.

    With -daemon and LOG_DIR set, the log is $LOG_DIR/kafkaServer.out. Ctrl-C or kcli server-stop stops the server.
    """
    if config is None:
        raise UsageError("USAGE: kcli server-start [-daemon] server.properties [--override property=value]*")
    if directory := node_directory_of(config):
        directory.prepare_data()  # a copy of a local cluster's directory may still refer to the original's data
    overrides = [text if "=" in text else f"{text}=" for text in server_files.without_units_in_pairs(override)]
    configs = properties.resolve_configs(properties.load(config) | properties.parse_pairs(overrides))
    node = configs.get("node.id", configs.get("broker.id", "")).strip()
    roles = configs.get("process.roles", "").strip()
    control_directory = _control_directory(configs)
    arguments = servers.server_command(config, overrides) + (
        ["--local", control_directory.path] if control_directory else []
    )
    if daemon:
        _start_in_background(arguments, config, overrides, node, roles, control_directory)
        return
    signal.pthread_sigmask(signal.SIG_BLOCK, (signal.SIGTERM,))  # the server handles it once it has started
    process = processes.find_process(os.getpid())  # exec keeps this process for the server
    if process:
        _record(process, node, roles, config, control_directory)
    sys.stdout.flush()
    os.execve(arguments[0], arguments, servers.server_environment())


def _control_directory(configs: Mapping[str, str]) -> NodeDirectory | None:
    """Create the directory through which `kcli cluster` controls a containerized node.

    On failure, warn and return None.
    """
    try:
        return container_node.create_directory(configs)
    except Failure as failure:
        print_message(f"{failure.message}\nkcli cluster will not be able to control this node.")
        return None


def _start_in_background(
    arguments: Sequence[str],
    config: str,
    overrides: Sequence[str],
    node: str,
    roles: str,
    control_directory: NodeDirectory | None,
) -> None:
    """Start the server in the background, wait until it responds, and print its state."""
    from kcli.server_files import storage as storage_formats

    # A background server cannot print errors in its config file, so the file is checked here first.
    listener = storage_formats.first_listener(config, properties.parse_pairs(overrides))
    log = _create_log_directory(node)
    starting = servers.launch_server(arguments, log, os.getcwd())
    try:
        stop_command = _record(starting.process, node, roles, config, control_directory)
    except BaseException:
        processes.send_signal(starting.process, signal.SIGKILL)  # an unrecorded server would keep running unnoticed
        raise
    state = _wait_for_start(starting, f"{listener.host}:{listener.port}")
    print_result(f"Server {node} {state}, log {log}. Stop it with: {stop_command}")


def _record(process: Process, node: str, roles: str, config: str, control_directory: NodeDirectory | None) -> str:
    """Record a server for `kcli server-stop`; return the command that stops it.

    If the record cannot be written, this prints a warning and the server starts anyway, as Apache Kafka's does.
    """
    if control_directory:
        control_directory.record_process(process)
    try:
        servers.record_server(process, node, roles, os.path.abspath(config))
    except Failure as failure:
        stop_command = f"kill {process.pid}"
        print_message(f"{failure.message}\nkcli server-stop will not find this server. Stop it with: {stop_command}")
        return stop_command
    return f"kcli server-stop --node-id={node}"


def _wait_for_start(starting: StartingServer, address: str) -> str:
    """Wait until the server responds, waits for other controllers, or times out. Return a description of its state.

    Raises Failure if the server has exited.
    """
    progress = ProgressLine()
    process = f"process {starting.process.pid}"
    progress.describe("Starting the server ")
    try:
        event = servers.next_startup_event([starting], progress.tick)
    finally:
        progress.clear()
        os.close(starting.ready)
    if event is None:
        return f"has started, but does not answer yet: {process}"
    if event[1] is StartupEvent.ENDED:
        raise servers.ended_failure(starting, "The server")
    if event[1] is StartupEvent.WAITS:
        return f"has started, and waits until a majority of the controllers runs: {process}"
    return f"is up: {process}, {address}"


def _create_log_directory(node: str) -> str:
    """Create the directory for a background server's log file, and return the file's path."""
    directory = os.environ.get("LOG_DIR")
    path = (
        os.path.join(directory, "kafkaServer.out")
        if directory
        else os.path.join(servers.state_dir(), "servers", f"node-{node or 'unknown'}.log")
    )
    try:
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
    except OSError as error:
        raise Failure(f"Cannot create the directory of {path}: {error.strerror}") from error
    return os.path.abspath(path)
