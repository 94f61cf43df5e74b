"""Start, stop and restart the nodes of hosts: all at once, or one host after the other."""

import time
from collections.abc import Mapping, Sequence
from typing import Any

from kcli.client.model.nodes import LocalNode
from kcli.cluster.cluster_health import connection_to, describe_quorum, wait_until_healthy
from kcli.cluster.rolling_restarts import restart_in_turn
from kcli.command_line.progress import ProgressLine
from kcli.command_line.suggestions import suggest_command
from kcli.doctor.stopping import wait_for_restart
from kcli.errors import Failure
from kcli.hosts.model import KAFKA, Host, HostState
from kcli.hosts.plan import host_files
from kcli.hosts.plan.changes import written_listener
from kcli.hosts.plan.description import ADVERTISED, CONTROLLER_LISTENER, restart_command
from kcli.hosts.sessions import Sessions
from kcli.hosts.voter_changes import wait_for_address
from kcli.printing import print_message
from kcli_protocol.kernels import COMPILER_OPTIONS

SERVE_S = 330.0  # for nodes to stop, and to start again
CHECK_INTERVAL_S = 2.0  # between two checks whether started nodes have ended
WAITING = "Waiting until the cluster is healthy "


def serve(
    sessions: Sessions, hosts: Sequence[Host], steps: Sequence[str], states: Mapping[str, HostState]
) -> dict[str, Any]:
    """Run `steps` ("stop", "start" or both) for the Kafka nodes on each host; return None or a Failure per host."""
    cluster = sessions.cluster
    compiler_problems: dict[str, str] = {}

    def serve_host(host: Host) -> None:
        session = sessions.on(host)
        if "start" in steps and cluster.server != KAFKA:
            launcher = cluster.path(host_files.LAUNCHER)
            response = session.request(
                "compile-kernels",
                timeout_s=SERVE_S,
                home=cluster.directory,
                launcher=launcher,
                options=COMPILER_OPTIONS,
            )
            if response["problem"]:
                compiler_problems[host.name] = response["problem"]
        unit = host_files.UNIT if states[host.name].uses_systemd else None
        session.request("serve", timeout_s=SERVE_S, home=cluster.directory, cluster=cluster.id, unit=unit, steps=steps)

    results = sessions.each(hosts, serve_host, "Stopping" if "stop" in steps else "Starting")
    for name, problem in sorted(compiler_problems.items()):
        print_message(
            f"Warning: the broker on {name} has interpreted kernels, and needs more CPU time: {problem}.\n"
            "To compile them, install a C compiler and Python's headers there, and run: "
            + suggest_command(*restart_command(cluster))
        )
    return results


def wait_for_cluster(
    sessions: Sessions, nodes: Sequence[LocalNode], timeout_s: int, text: str, started: Sequence[Host] = ()
) -> None:
    """Wait until all these nodes are alive and have caught up.

    text     for the progress line
    started  hosts whose nodes have just been started; the wait ends if one of these nodes exits
    Raises Failure: a node has ended, or it takes too long.
    """
    progress = ProgressLine()
    next_check = time.monotonic() + CHECK_INTERVAL_S

    def tick() -> None:
        nonlocal next_check
        progress.tick()
        if time.monotonic() >= next_check:
            for host in started:
                if reason := sessions.on(host).request("failure")["reason"]:
                    raise Failure(f"{host.name}: {reason}", "See:", command=("hosts", "logs", host.name))
            next_check = time.monotonic() + CHECK_INTERVAL_S

    progress.describe(text)
    try:
        wait_until_healthy(nodes, timeout_s, tick, suggest_command("hosts", "status"))
    finally:
        progress.clear()


def restart_hosts(
    sessions: Sessions, hosts: Sequence[Host], states: Mapping[str, HostState], timeout_s: int
) -> dict[str, str]:
    """Restart the nodes of one host after the other, the active controller last. Returns how long each host took.

    Before each restart, wait until the cluster can do without the host's nodes. An interrupt leaves no node stopped,
    since each host completes its restart by itself. Raises Failure.
    """
    nodes = sessions.cluster.nodes
    if hosts:
        wait_for_cluster(sessions, nodes, timeout_s, "waiting until all nodes have caught up ")
    quorum = describe_quorum(nodes)

    def restart(host: Host, progress_text: str) -> None:
        stopped = {member.node.id for member in host.members}
        wait_for_restart(connection_to(nodes), stopped, {node.id for node in nodes}, timeout_s)
        (failure,) = serve(sessions, [host], ["stop", "start"], states).values()
        if failure is not None:
            raise Failure(f"{host.name}: {failure.message}", "See:", command=("hosts", "logs", host.name))
        wait_for_cluster(sessions, nodes, timeout_s, f"{progress_text}waiting for {host.name} to catch up ", [host])
        if sessions.cluster.dynamic and host.is_voter:
            # The node runs with its own file, which may differ from the inventory.
            controller = host.members[0]
            if address := written_listener(sessions.state(host), controller, ADVERTISED, CONTROLLER_LISTENER):
                wait_for_address(nodes, controller.node.id, address, timeout_s)

    order = sorted(hosts, key=lambda host: quorum is not None and host.members[0].node.id == quorum.leader)
    return restart_in_turn(order, lambda host: host.name, restart, suggest_command("hosts", "status"))
