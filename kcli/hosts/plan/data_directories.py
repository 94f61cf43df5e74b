"""Checks of data directories: kcli never formats a directory that may contain data, or drops one that does."""

from collections.abc import Sequence

from kcli.hosts.model import DataDirectory, Host, HostNode, HostsCluster, HostState
from kcli.text import shell_commands
from kcli.text.shell_commands import quoted
from kcli.text.units import format_size

MIN_FREE_BYTES = 256 << 20  # for the first segments of a node
FORMATTED = "formatted"  # a file that lists the formatted directories of a host


def directory_problems(cluster: HostsCluster, host: Host, state: HostState, file_option: Sequence[str]) -> list[str]:
    text = state.files.get(cluster.path(FORMATTED)) or ""
    formatted = {path: directory_id for path, _, directory_id in (line.partition("\t") for line in text.splitlines())}
    present_ids = {directory.meta.get("directory.id") for directory in state.directories.values() if directory.meta}
    problems = []
    for member in host.members:
        for path in member.directories:
            directory = state.directories[path]
            problems += _unusable(cluster, member.node.id, path, directory, formatted=path in formatted)
            if member.node.port is None and directory.partitions:
                problems.append(
                    f"{path} holds {directory.partitions} partitions, and node {member.node.id} would no longer be a "
                    f"broker. First: {shell_commands.line(('hosts', 'drain', host.name), file_option)}"
                )
    for path, directory in state.former_directories.items():
        if directory.holds == "node":
            problems += _dropped(cluster, host, path, directory)
        elif formatted.get(path) and formatted[path] not in present_ids:  # otherwise the directory was moved
            problems.append(_not_mounted(cluster, path))
    return problems + _misplaced_metadata_log(host.members[0], state) * host.is_voter


def _unusable(cluster: HostsCluster, node: int, path: str, directory: DataDirectory, *, formatted: bool) -> list[str]:
    """Why a node cannot use a directory."""
    if directory.holds == "file":
        return [f"{path} is a file"]
    if directory.holds == "files":
        return [f"{path} contains files but no meta.properties, so kcli will not use it"]
    if directory.holds != "node" and formatted:
        return [_not_mounted(cluster, path)]
    problems = []
    meta = directory.meta or {}
    advice = f"If its data is not needed, move it away: mv {quoted(path)} {quoted(f'{path}.old')}"
    if meta and meta.get("cluster.id") != cluster.id:
        problems.append(f"{path} belongs to another cluster: {meta.get('cluster.id')}. {advice}")
    elif meta and meta.get("node.id") != str(node):
        problems.append(f"{path} belongs to node {meta.get('node.id')}, and this one is node {node}. {advice}")
    if not directory.writable:
        problems.append(f"no permission to write to {path}")
    if directory.free_bytes < MIN_FREE_BYTES and not meta:
        problems.append(
            f"{path} has {format_size(directory.free_bytes)} left, and a new node needs {format_size(MIN_FREE_BYTES)}"
        )
    return problems


def _not_mounted(cluster: HostsCluster, path: str) -> str:
    return (
        f"{path} was formatted, but is now empty: is its disk mounted? If its data is permanently lost, remove its "
        f"line from {cluster.path(FORMATTED)}"
    )


def _dropped(cluster: HostsCluster, host: Host, path: str, directory: DataDirectory) -> list[str]:
    """Return an error message if a data directory removed from the inventory still holds cluster data."""
    if (directory.meta or {}).get("cluster.id") != cluster.id:
        return []
    if directory.partitions:
        data = f"{directory.partitions} partitions"
    elif directory.metadata and host.is_voter:
        data = "the metadata log of a controller"
    else:
        return []
    return [
        f"{path} holds {data} of node {(directory.meta or {}).get('node.id')}, but is not in the inventory: the "
        "cluster would lose that data. See docs/guides/hosts.md, 'Move data to another disk'"
    ]


def _misplaced_metadata_log(controller: HostNode, state: HostState) -> list[str]:
    """Return a problem if a controller's metadata log is not in its first data directory."""
    first, *others = controller.directories
    logs = [path for path in others if state.directories[path].metadata]
    if not logs or state.directories[first].metadata:
        return []
    return [f"the metadata log of the controller is in {logs[0]}: list that directory first"]
