"""What `kcli hosts up` would change on each host: the difference between the inventory and the host's state."""

import re
from collections.abc import Mapping

from kcli.client.connection.properties import HIDDEN, is_password
from kcli.client.model.nodes import LocalNode
from kcli.cluster.node_configs import parse_listeners
from kcli.errors import Failure
from kcli.hosts.model import KAFKA, RESTART, START, Host, HostChange, HostNode, HostsCluster, HostState
from kcli.hosts.plan import checks, host_files
from kcli.hosts.plan.data_directories import FORMATTED
from kcli.hosts.plan.description import LISTENERS, without_advertised_controller
from kcli.topics.plan.selection import MIN_ISR
from kcli_protocol.properties import parse_to_dict

VERSION = re.compile(r"(?:^|-)(\d+(?:\.\d+)+)(?:-|$)")  # in kafka_2.13-4.4.0 and 0.2.0-5e1f0a9c


def plan_change(cluster: HostsCluster, host: Host, state: HostState, program: str, keeper: str) -> HostChange:
    """Return the changes that bring a host in line with the inventory. The host must have passed its checks."""
    # A running controller is not restarted only to advertise its listener: its cluster works without that.
    unadvertised = without_advertised_controller(host)
    if host.members[0].properties in state.servers and not _is_outdated(cluster, unadvertised, state, program):
        host = unadvertised
    files = host_files.files(
        cluster, host, program, python=state.interpreter_for(program), keeper=keeper, systemd=state.uses_systemd
    )
    to_format = tuple(path for path, directory in state.directories.items() if directory.holds != "node")
    if not to_format:  # else this file is written after they have been formatted
        files |= formatted_file(cluster, host, state)
    configs = {}
    for member in host.members:
        text = state.files.get(member.properties)
        if text is not None and (changed := config_changes(parse_to_dict(text), member.configs)):
            configs[member.properties] = changed
    is_stopped = any(member.properties not in state.servers for member in host.members)
    return HostChange(
        program=program,
        former=current_program(cluster, state),
        install=not program.startswith("/") and program not in state.programs,
        write={path: file for path, file in files.items() if (state.files.get(path), state.modes.get(path)) != file},
        configs=configs,
        format=to_format,
        serve=(START,) * is_stopped + (RESTART,) * _is_outdated(cluster, host, state, program),
    )


def _is_outdated(cluster: HostsCluster, host: Host, state: HostState, program: str) -> bool:
    """Whether a node of the host runs with another version or other configs."""
    return any(
        member.properties in state.servers
        and state.servers[member.properties].start_digest != host_files.start_digest(cluster, member, program)
        for member in host.members
    )


def has_new_min_isr(cluster: HostsCluster, change: HostChange, state: HostState) -> bool:
    """Whether this run changes a host's min.insync.replicas, or an earlier run has not made its change take effect."""
    is_changed = any(MIN_ISR in configs for configs in change.configs.values())
    return is_changed or bool(state.files.get(cluster.path(host_files.NEW_MIN_ISR)))


def nodes_with_new_port(
    cluster: HostsCluster, states: Mapping[str, HostState], listener: str, *, running: bool = True
) -> list[LocalNode]:
    """Return the running, or stopped, nodes whose file has another port for this listener than the inventory."""
    nodes = []
    for host in (host for host in cluster.hosts if host.name in states):
        state = states[host.name]
        for member in (member for member in host.members if (member.properties in state.servers) == running):
            old = written_listener(state, member, LISTENERS, listener)
            new = parse_listeners(member.configs[LISTENERS]).get(listener)
            if old and new and old[1] != new[1]:
                nodes.append(member.node)
    return nodes


def written_listener(state: HostState, member: HostNode, config: str, name: str) -> tuple[str, int] | None:
    """Return the host and port of a listener in a config of a node's server.properties; None if it has none."""
    try:
        return parse_listeners(parse_to_dict(state.files.get(member.properties) or "").get(config, "")).get(name)
    except ValueError:  # somebody has edited the file
        return None


def config_changes(old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, tuple[str | None, str | None]]:
    """The old and the new value of each config that changes, by its name. Passwords are hidden."""

    def shown(name: str, value: str | None) -> str | None:
        return HIDDEN if value is not None and is_password(name) else value

    return {
        name: (shown(name, old.get(name)), shown(name, new.get(name)))
        for name in sorted({*old, *new})
        if old.get(name) != new.get(name)
    }


def formatted_file(cluster: HostsCluster, host: Host, state: HostState) -> dict[str, tuple[str, int]]:
    """Return {path: (content, mode)} for the file that lists a host's formatted data directories.

    The file includes each directory.id, so that a directory is recognized after it has been moved.
    """
    ids = {path: (directory.meta or {}).get("directory.id", "") for path, directory in state.directories.items()}
    text = "".join(f"{path}\t{ids[path]}\n" for path in host.directories)
    return {cluster.path(FORMATTED): (text, host_files.READABLE)}


def relevant_files(cluster: HostsCluster, host: Host) -> list[str]:
    """The files of a host that must be read for a plan."""
    return [
        *(member.properties for member in host.members),
        *(cluster.path(name) for name in (host_files.LAUNCHER, host_files.KEEPER, host_files.NODES, FORMATTED)),
        cluster.path(host_files.NEW_MIN_ISR),
        host_files.UNIT_PATH,
        *([host_files.start_script(cluster, cluster.program)] if cluster.server == KAFKA and cluster.program else []),
    ]


def current_program(cluster: HostsCluster, state: HostState) -> str | None:
    """Return the host's current program in the form that `--to` accepts; None if it has none for this server type."""
    if cluster.server == KAFKA:
        nodes = state.files.get(cluster.path(host_files.NODES)) or ""
        match = re.search(r'"(/[^"]+)/bin/kafka-server-start\.sh"', nodes)
        return match and match[1].removeprefix(f"{cluster.path(host_files.PROGRAM)}/")
    launcher = state.files.get(cluster.path(host_files.LAUNCHER)) or ""
    return next((name for name in state.programs if host_files.program_directory(cluster, name) in launcher), None)


def parse_version(program: str) -> tuple[int, ...]:
    """The version in the name of a program; empty if it has none."""
    match = VERSION.search(program.rstrip("/").rpartition("/")[2])
    return tuple(map(int, match[1].split("."))) if match else ()


def check_metadata_version(output: str, level: int, program: str) -> None:
    """Check that a program supports the metadata.version of the cluster. Raises Failure.

    output  the output of the program's version-mapping command
    """
    match = re.search(r"metadata\.version=(\d+)", output)
    if match and int(match[1]) < level:
        raise Failure(
            f"The cluster's metadata.version is at level {level}, but {program} only supports up to {match[1]}.",
            "After 'upgrade --finalize', the cluster cannot be downgraded.",
        )


def check_no_downgrade(changes: Mapping[str, HostChange]) -> None:
    """Raise Failure if a host would be downgraded. Only `kcli hosts upgrade --to` may install an older version."""
    for name, change in changes.items():
        new = parse_version(change.program)
        old = parse_version(change.former or "")
        if new and new < old:
            new_version, old_version = (".".join(map(str, version)) for version in (new, old))
            raise Failure(
                f"{name} runs version {old_version}, and would be downgraded to {new_version}: someone has upgraded "
                "the cluster.",
                f"Use version {old_version} on this machine. To roll back to {new_version} deliberately:",
                command=("hosts", "upgrade", "--rolling", "--to", new_version),
            )


def check_disk_space(cluster: HostsCluster, changes: Mapping[str, HostChange], states: Mapping[str, HostState]) -> None:
    """Check that each host that gets the program has enough disk space for it. Raises Failure."""
    checks.require_no_problems(
        {
            name: [checks.too_little_space(cluster, states[name])]
            for name, change in changes.items()
            if change.install and states[name].free_bytes < checks.PROGRAM_BYTES
        }
    )
