"""kcli server-stop: stop the servers that kcli server-start started (bin/kafka-server-stop.sh)."""

import os
import signal

import click

from kcli.cluster import processes, servers
from kcli.command_line import options
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.report import Report

EXAMPLES = """
    kcli server-stop
    kcli server-stop --node-id=1
    kcli server-stop --process-role=broker
"""
NODE_ID_PRECEDENCE = "When both node-id and process-role are provided, the value for node-id will take precedence"
STOP_TIMEOUT_S = 60.0


@click.command(cls=options.Tool, examples=EXAMPLES)
@click.option("--process-role", metavar="ROLE", help="Stop only servers with these process.roles.")
@click.option("--node-id", metavar="N", help="Stop only the server with this node.id.")
@options.output
def command(process_role: str | None, node_id: str | None) -> Report:
    """Stop this user's servers that were started with kcli server-start, and wait until they have exited.

    Set $SIGNAL to send a signal other than TERM. To stop a local cluster, use kcli cluster down.
    """
    if process_role and node_id:
        print_message(NODE_ID_PRECEDENCE, on_stdout=True)
    signal_number = _signal(os.environ.get("SIGNAL") or "TERM")
    running = servers.recorded_servers()
    selected = [
        server
        for server in running
        if (server.node == node_id if node_id else process_role is None or server.roles == process_role)
    ]
    if not selected:
        others = ", ".join(f"node {server.node} ({server.roles})" for server in running)
        raise Failure("No kafka server to stop", f"There is {others}." if others else None)
    for server in selected:
        processes.send_signal(server.process, signal_number)
        processes.send_signal(server.process, signal.SIGCONT)  # a paused process handles the signal after this
    for server in selected:
        if not processes.wait_for_exit(server.process, STOP_TIMEOUT_S):
            raise Failure(
                f"Server {server.node} (process {server.process.pid}) did not stop within {STOP_TIMEOUT_S:.0f} s.",
                "To force it: SIGNAL=KILL kcli server-stop",
            )
        servers.forget_server(server)
    return Report(
        "",
        {"stopped": [{"node": server.node, "roles": server.roles, "pid": server.process.pid} for server in selected]},
    )


def _signal(name: str) -> signal.Signals:
    name = name.upper().removeprefix("SIG")
    try:
        return signal.Signals(int(name)) if name.isdigit() else signal.Signals[f"SIG{name}"]
    except (KeyError, ValueError) as error:
        raise Failure(f"SIGNAL={name} is not a signal.") from error
