"""Start and stop the nodes of a local cluster, and find free ports for them.

Call functions that change something inside `LocalCluster.locked()`.
"""

import os
import shlex
import time
from collections.abc import Callable, Sequence

from kcli.client.model import LocalNode
from kcli.cluster import network_partition, node_commands, node_configs, ports, processes, servers
from kcli.cluster.local_cluster import LocalCluster, default_path
from kcli.cluster.node_folder import CRASHED, RUNNING, STOPPING, NodeFolder
from kcli.cluster.offline import pending_snapshot
from kcli.cluster.servers import StartingServer, StartupEvent
from kcli.cluster.status_text import NodeRow
from kcli.command_line.progress import ProgressLine
from kcli.errors import Failure
from kcli.polling import Polling

POLL_S = 0.05
PORT_RELEASE_S = 2.0  # how long the system may keep a port of a node that has just ended
# Nodes started by earlier releases confirm nothing, but read their blocked addresses ten times a second.
BLOCKED_ADDRESSES_S = 0.25


class PortTaken(Failure):
    """Another process uses a port that a node needs."""


def start_nodes(folders: Sequence[NodeFolder]) -> set[int]:
    """Start the nodes that do not run, and wait until all serve clients. Returns the ids of those that were started.

    If interrupted, stops the nodes that it started. Raises Failure if a node does not start; the others keep running.
    """
    for folder in folders:
        if folder.state().status == STOPPING:
            folder.wait_stopped()
    if folders:
        _cluster_of(folders[0]).protect()
        pending_snapshot.install(_cluster_of(folders[0]))
    stopped = [folder for folder in folders if not folder.is_alive]
    if stopped:
        check_ports([read_node(folder) for folder in stopped], _cluster_of(stopped[0]), PORT_RELEASE_S)
    waiting: dict[StartingServer, NodeFolder] = {}
    progress = ProgressLine()
    try:
        for folder in stopped:
            waiting[folder.start()] = folder
        while waiting:
            ids = ", ".join(str(folder.node) for folder in waiting.values())
            progress.describe(f"{len(stopped) - len(waiting)} of {len(stopped)} nodes are up; waiting for {ids} ")
            _handle_startup_event(waiting, progress)
        for folder in folders:
            if folder not in stopped:
                _wait_until_responding(folder, progress)
    except KeyboardInterrupt:
        progress.clear()
        stop_nodes([folder for folder in stopped if folder.is_alive])
        raise
    finally:
        progress.clear()
        for starting in waiting:
            os.close(starting.ready)
    return {folder.node for folder in stopped}


def _handle_startup_event(waiting: dict[StartingServer, NodeFolder], progress: ProgressLine) -> None:
    """Wait for the next startup event, and remove a ready node from `waiting`.

    Raises Failure if a node cannot start.
    """
    event = servers.next_startup_event(list(waiting), progress.tick)
    if event is None:
        starting, folder = next(iter(waiting.items()))
        raise servers.not_ready_failure(starting, f"Node {folder.node}")
    starting, kind = event
    folder = waiting[starting]
    if kind is StartupEvent.WAITS:
        _check_majority(folder)
    elif kind is StartupEvent.ENDED:
        failure = servers.ended_failure(starting, f"Node {folder.node}")
        check_ports([read_node(folder)], _cluster_of(folder))  # a port that was taken meanwhile explains it better
        raise failure
    else:
        _check_identity(folder)
        del waiting[starting]
        os.close(starting.ready)


def _wait_until_responding(folder: NodeFolder, progress: ProgressLine) -> None:
    """Wait for a node that an earlier command has started: it may have had no quorum until now. Raises Failure."""
    polling = Polling(servers.START_TIMEOUT_S, POLL_S, tick=progress.tick)
    node = read_node(folder)
    progress.describe(f"Waiting for node {folder.node} ")
    # A node without a pid runs in another container, where its address may mean something else.
    while (state := folder.state()).status == RUNNING and state.pid is not None and not _responds(folder, node):
        _check_majority(folder)
        if not polling.pause():
            raise Failure(f"Node {folder.node} is running, but is not serving clients.", f"Its log: {folder.log}")


def _check_majority(folder: NodeFolder) -> None:
    """Raise Failure unless a majority of the controllers is running, which a starting node needs."""
    cluster = _cluster_of(folder)
    controllers = [
        node_folder for node_folder in cluster.folders() if node_configs.CONTROLLER in read_node(node_folder).roles
    ]
    missing = [
        str(node_folder.node) for node_folder in controllers if node_folder.state().status not in (RUNNING, STOPPING)
    ]
    if len(missing) * 2 >= len(controllers):
        raise Failure(
            f"Node {folder.node} has started and is waiting for a majority of the controllers. Not running: "
            f"{', '.join(missing)} (of {', '.join(str(node_folder.node) for node_folder in controllers)}).",
            f"See: kcli cluster start {' '.join(missing)}{dir_option(cluster)}",
        )


def _check_identity(folder: NodeFolder) -> None:
    """Check that no other server responds at the node's port. Raises PortTaken."""
    node = read_node(folder)
    if node.port is None:
        return
    if ports.broker_identity(*node_configs.address(node), node.login) not in (None, (folder.cluster_id, node.id)):
        raise PortTaken(
            f"Node {node.id} is up, but another server responds at {node_configs.bootstrap_servers([node])}.",
            "Something else is receiving connections on that port, such as a container that publishes it.",
        )


def stop_nodes(folders: Sequence[NodeFolder]) -> None:
    """Stop nodes cleanly. Controllers stop last: brokers need them for a controlled shutdown."""
    controllers = [folder for folder in folders if node_configs.CONTROLLER in read_node(folder).roles]
    progress = ProgressLine()
    for group in ([folder for folder in folders if folder not in controllers], controllers):
        for folder in group:
            folder.request_stop()
        try:
            for folder in group:
                progress.describe(f"Node {folder.node} stops ")
                folder.wait_stopped(progress.tick)
        finally:
            progress.clear()


def kill_nodes(folders: Sequence[NodeFolder]) -> None:
    for folder in folders:
        folder.kill()
    processes.reap_children()


def check_ports(nodes: Sequence[LocalNode], cluster: LocalCluster, timeout_s: float = 0) -> None:
    """Wait up to `timeout_s` until the ports that the nodes need are free. Raises PortTaken."""
    polling = Polling(timeout_s, POLL_S)
    for node in nodes:
        while problem := port_conflict(node):
            if not polling.pause():
                option = "--port" if port_conflict(node._replace(registry_port=None)) else "--schema-registry"
                raise PortTaken(
                    problem, f"Free it, or choose other ports: kcli cluster up {option} P{dir_option(cluster)}"
                )


def _cluster_of(folder: NodeFolder) -> LocalCluster:
    return LocalCluster(os.path.dirname(folder.path))


def check_names(nodes: Sequence[LocalNode]) -> None:
    """Check that the advertised host names resolve, so that brokers can connect to one another. Raises Failure."""
    if sum(node.port is not None for node in nodes) > 1:
        for name in {node.advertised for node in nodes if node.advertised}:
            ports.resolve_host(name)


def port_conflict(node: LocalNode) -> str | None:
    """Why a node could not listen at its ports; None if it could."""
    listeners = (
        (node.host, node.port),
        (node_configs.connect_host(node.host), node.controller_port),
        (node.host, node.registry_port),
    )
    return next((problem for host, port in listeners if port and (problem := ports.port_problem(host, port))), None)


def port_allocator(host: str) -> Callable[[int], int]:
    """Return a port allocator, which returns the requested port if free, else (or for 0) another; no port twice."""
    allocated: set[int] = set()

    def allocate(requested: int) -> int:
        port = requested
        if not requested or requested in allocated or ports.port_problem(host, requested) is not None:
            port = ports.find_free_port(host, frozenset(allocated))
        allocated.add(port)
        return port

    return allocate


def dir_option(cluster: LocalCluster) -> str:
    """The --dir option that a suggested command needs to refer to this cluster; empty for the default one."""
    return "" if cluster.path == os.path.abspath(default_path()) else f" --dir {shlex.quote(cluster.path)}"


def read_node(folder: NodeFolder) -> LocalNode:
    """Read a node from its configs. Raises Failure if they are not in the form that kcli cluster writes."""
    try:
        return node_configs.node_of(folder.load_configs())
    except (KeyError, ValueError) as error:
        problem = f"{error.args[0]} is missing" if isinstance(error, KeyError) else error
        raise Failure(
            f"{folder.configs} has unexpected contents: {problem}",
            "Correct the file, or delete the cluster's directory and recreate the cluster.",
        ) from error


def node_rows(cluster: LocalCluster) -> list[NodeRow]:
    """The nodes and their processes, for a table."""
    rows = []
    for folder in cluster.folders():
        state = folder.state()
        why = folder.exit_reason() if state.status == CRASHED else None
        row = NodeRow(
            node=read_node(folder),
            state=state.status,
            folder=folder.path,
            pid=state.pid,
            rss_bytes=state.rss_bytes,
            uptime_ms=state.uptime_ms,
            why=why,
        )
        rows.append(row)
    return rows


def responding_nodes(folders: Sequence[NodeFolder]) -> list[LocalNode]:
    """Return the nodes that are running and respond. Another server on a node's port does not count."""
    running = [(folder, read_node(folder)) for folder in folders if folder.state().status == RUNNING]
    return [node for folder, node in running if _responds(folder, node)]


def _responds(folder: NodeFolder, node: LocalNode) -> bool:
    if node.port is None:
        return ports.responds_to_api_versions(*node_configs.address(node), node.login)
    return ports.broker_identity(*node_configs.address(node), node.login) == (folder.cluster_id, node.id)


def set_partition(cluster: LocalCluster, sides: Sequence[Sequence[int]], nodes: Sequence[LocalNode]) -> None:
    """Partition the network into `sides`, or heal it if there are none. Returns once the change is in effect."""
    cluster.set_partition_text(network_partition.format_sides(sides))
    folders = cluster.folders()
    for folder in folders:
        folder.set_blocked_addresses(network_partition.blocked_addresses(folder.node, sides, nodes))
    node_commands.reload_nodes([folder for folder in folders if folder.has_channel])
    if any(folder.is_alive for folder in folders if not folder.has_channel):
        time.sleep(BLOCKED_ADDRESSES_S)
