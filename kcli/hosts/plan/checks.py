"""Checks of hosts and of the connections between them, before anything is changed."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, NamedTuple

import kcli
from kcli.errors import Failure, few_of
from kcli.hosts.model import (
    KAFKA,
    DataDirectory,
    Host,
    HostFindings,
    HostsCluster,
    HostState,
    NodeProcess,
    OtherPython,
)
from kcli.hosts.plan import data_directories, host_files
from kcli.hosts.plan.description import VOTERS
from kcli.hosts.ssh import host_packages as packages
from kcli.text import shell_commands
from kcli.text.units import format_size
from kcli_protocol.properties import parse_to_dict

PROGRAM_BYTES = 160 << 20  # unpacked; twice as much while an older version is still installed
LOW_SPACE_BYTES = 2 << 30
CLOCK_NOTE_MS = 1_000  # a difference that is reported
MAX_CLOCK_DIFFERENCE_MS = 60_000  # record timestamps, and therefore retention, depend on the clock
MIN_CLOCKS = 3  # of two clocks that differ, either may be wrong


def parse_host_state(response: Mapping[str, Any], sent_ms: int, received_ms: int) -> HostState:
    """Read the agent's response to `describe`. The two times are by the clock of this machine."""
    fields = dict(response)
    now = fields.pop("now_ms")
    ahead = min(now - sent_ms, 0) if now < sent_ms else max(now - received_ms, 0)
    servers = {path: NodeProcess(**server) for path, server in fields.pop("servers").items()}
    for name in ("directories", "former_directories"):
        fields[name] = {path: DataDirectory(**directory) for path, directory in fields[name].items()}
    fields["other_pythons"] = {name: OtherPython(*python) for name, python in fields["other_pythons"].items()}
    return HostState(**fields, ahead_ms=ahead, servers=servers)


def check_host(cluster: HostsCluster, host: Host, state: HostState, file_option: Sequence[str] = ()) -> HostFindings:
    """Check a single host against the inventory, without comparing it with other hosts.

    file_option  selects the inventory in suggested commands
    """
    problems = []
    notes = []
    if not state.writable:
        problems.append(f"{state.user} cannot write to {cluster.directory}: create it, and make {state.user} its owner")
    problems += _server_problems(cluster, state, file_option)
    if not state.programs and state.free_bytes < PROGRAM_BYTES:
        problems.append(too_little_space(cluster, state))
    problems += data_directories.directory_problems(cluster, host, state, file_option)
    for path, directory in state.directories.items():
        if directory.free_bytes < LOW_SPACE_BYTES:
            notes.append(f"{path} has {format_size(directory.free_bytes)} left")
    if state.servers and not state.has_keeper:
        restart = shell_commands.line(("hosts", "restart", host.name), file_option)
        notes.append(f"the process that restarts failed nodes is not running: {restart}")
    problems += [f"it cannot resolve the name {name}" for name, addresses in state.names.items() if not addresses]
    problems += _changed_voters(cluster, host, state)
    unit = state.files.get(host_files.UNIT_PATH)
    own_units = [f"{home}/{host_files.KEEPER}" for home in (cluster.directory.rstrip("/"), state.former_home) if home]
    if unit is not None and not any(path in unit for path in own_units):
        problems.append(f"{host_files.UNIT_PATH} belongs to another cluster, and a host can have only one")
    for path in sorted(state.servers.keys() - {member.properties for member in host.members}):
        problems.append(
            f"a node is running from {path}, which is not in the inventory: add it, or drain and stop it first"
        )
    return HostFindings(tuple(problems), tuple(notes))


def too_little_space(cluster: HostsCluster, state: HostState) -> str:
    """Return the error message for a host with too little disk space to install the server."""
    return (
        f"the disk of {cluster.directory} has {format_size(state.free_bytes)} left, and the program needs "
        f"{format_size(PROGRAM_BYTES)}: free some space, or change `directory`"
    )


def _server_problems(cluster: HostsCluster, state: HostState, file_option: Sequence[str]) -> list[str]:
    """Why a host cannot run the server of its cluster."""
    if cluster.user and cluster.user != state.user and not state.root:
        return [f"the SSH user is {state.user}, but only root can run nodes as {cluster.user}"]
    if not state.has_user:
        creation = shell_commands.line(("hosts", "run", f"useradd --system {cluster.user}"), file_option)
        return [f"there is no user {cluster.user}. Create it: {creation}"]
    if cluster.server != KAFKA:
        return _platform_problems(cluster, state)
    problems = []
    if not state.java and "JAVA_HOME" not in cluster.environment:
        problems.append("there is no java: install it, or set its path: environment: {JAVA_HOME: /opt/java}")
    directory = cluster.program or ""
    if directory.startswith("/") and state.files.get(host_files.start_script(cluster, directory)) is None:
        problems.append(f"there is no Apache Kafka in {directory}")
    return problems


def _platform_problems(cluster: HostsCluster, state: HostState) -> list[str]:
    """Why a host cannot run kcli's broker. An earlier version that the inventory names keeps its own Python."""
    platform = packages.parse_platform(state.platform)
    if platform is None:
        return [f"there are no packages for {state.platform}: hosts need Linux and CPython"]
    if cluster.program and cluster.program != kcli.__version__:
        program = state.find_program(cluster.program)
        python = state.other_pythons.get(program) if program else None
        if python and python.path is None:
            return [f"kcli {program} is compiled for {python.command}: install it for all users, on the PATH"]
    elif platform.python_minor < packages.OLDEST_PYTHON_MINOR:
        oldest = f"3.{packages.OLDEST_PYTHON_MINOR}"
        return [f"kcli's broker needs Python {oldest}: install it for all users, as python{oldest} on the PATH"]
    return []


def _changed_voters(cluster: HostsCluster, host: Host, state: HostState) -> list[str]:
    """Return an error message if the inventory would change controller.quorum.voters of a static KRaft quorum."""
    first = host.members[0]
    present = parse_to_dict(state.files.get(first.properties) or "")
    if not present or cluster.dynamic or present.get(VOTERS) == first.configs[VOTERS]:
        return []
    before = present.get(VOTERS, "those of the metadata log")
    return [
        f"its controllers would change from {before} to {first.configs[VOTERS]}. To allow that, set 'quorum: "
        "dynamic' in the inventory: it raises kraft.version to 1, which cannot be undone"
    ]


def check_clocks(states: Mapping[str, HostState]) -> dict[str, HostFindings]:
    """Compare the clocks of the hosts with one another, since the clock of this machine may be wrong.

    A wrong clock is only a note, not a problem, if the host's nodes are already running.
    """
    differences = sorted(state.ahead_ms for state in states.values())
    median = differences[len(differences) // 2] if len(differences) >= MIN_CLOCKS else 0
    results = {}
    for name, state in states.items():
        difference = state.ahead_ms - median
        if abs(difference) <= CLOCK_NOTE_MS:
            continue
        reference = "most others'" if len(differences) >= MIN_CLOCKS else "this machine's"
        line = f"its clock is {abs(difference) / 1000:.1f} s {'ahead of' if difference > 0 else 'behind'} {reference}"
        if abs(difference) > MAX_CLOCK_DIFFERENCE_MS and len(differences) >= MIN_CLOCKS and not state.servers:
            results[name] = HostFindings(wrong=(f"{line}: set it, e.g. with timedatectl set-ntp true",))
        else:
            results[name] = HostFindings(notes=(line,))
    return results


class RemotePort(NamedTuple):
    """A port of another host."""

    host: str
    address: str
    port: int


def ports_of_others(cluster: HostsCluster, host: Host) -> tuple[RemotePort, ...]:
    """Return all ports of the other hosts, which this host must be able to connect to."""
    return tuple(
        RemotePort(peer.name, peer.address, port) for peer in cluster.hosts if peer is not host for port in ports(peer)
    )


def ports(host: Host) -> list[int]:
    """Return the broker and controller ports of a host's nodes."""
    all_ports = (port for member in host.members for port in (member.node.port, member.node.controller_port))
    return [port for port in all_ports if port is not None]


def occupied_ports(rejected: Sequence[tuple[int, bool]], *, has_servers: bool) -> list[str]:
    """Return an error message for each port on which a host could not listen.

    `rejected` lists (port, whether permission was denied).

    has_servers  whether Kafka nodes run on the host; if so, a port in use is not an error
    """
    return [
        f"no permission to listen on port {port}" if forbidden else f"port {port} is used by another program"
        for port, forbidden in rejected
        if forbidden or not has_servers
    ]


def unreachable(
    tried: Sequence[RemotePort], results: Sequence[Mapping[str, str]], listening: Collection[tuple[str, int]]
) -> list[str]:
    """Return an error message for each port in `tried` that was unreachable, or where the wrong host responded.

    results    for each port, the host name that the listener sent as its greeting, or the connection error
    listening  the hosts and ports that were open; other ports are ignored
    """
    problems: dict[str, None] = {}
    for port, result in zip(tried, results, strict=True):
        if (port.host, port.port) not in listening:
            continue
        if "error" in result:
            problems[f"it cannot connect to {port.address}:{port.port}: {result['error']}"] = None
        elif result["greeting"] and result["greeting"] != port.host:
            problems[f"the name {port.address} resolves to {result['greeting']}"] = None
    return [*problems]


def require_no_problems(problems: Mapping[str, Sequence[str]]) -> None:
    """Raise Failure with the problems of each host, if there are any: then no host may be changed."""
    if hosts := [name for name, lines in problems.items() if lines]:
        lines = [f"{name}: {line}" for name in hosts for line in problems[name]]
        advice = f"Nothing has been changed. Correct this on {few_of(hosts)}, then:"
        raise Failure("\n".join(lines), advice, command=("hosts", "check"))


def check_dynamic(cluster: HostsCluster, states: Mapping[str, HostState]) -> None:
    """Check that the quorum need not be converted from static to dynamic, which requires a running cluster.

    Raises Failure.
    """
    for host in cluster.hosts:
        if VOTERS in parse_to_dict(states[host.name].files.get(host.members[0].properties) or ""):
            raise Failure(
                "The controllers can only be changed while the cluster is running.",
                "First:",
                command=("hosts", "start"),
            )


def check_first_voters(cluster: HostsCluster, states: Mapping[str, HostState], first_voters: Mapping[int, str]) -> None:
    """Raise Failure if a controller's storage was formatted for a different initial voter set than `first_voters`."""
    problems: dict[str, list[str]] = {}
    for host in cluster.voters if first_voters else ():
        controller = host.members[0]
        state = states[host.name]
        path = controller.directories[0]
        meta = state.directories[path].meta
        if meta and meta.get("directory.id") != first_voters[controller.node.id]:
            line = f"{path} was formatted for other controllers, and has no data yet: remove it, and "
            problems[host.name] = [f"{line}{cluster.path(data_directories.FORMATTED)}"]
    require_no_problems(problems)
