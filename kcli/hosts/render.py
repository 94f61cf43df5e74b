"""The messages of `kcli hosts`, and its data for --output json."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kcli.errors import few_of
from kcli.hosts.model import (
    Host,
    HostChange,
    HostFindings,
    HostNode,
    HostState,
    NodeProcess,
    UnknownBroker,
    VoterChanges,
)
from kcli.text import shell_commands
from kcli.text.joining import join_lines
from kcli.text.tables import ACTIVE, labelled_lines, table_text
from kcli.text.units import format_duration, format_size

HEADINGS = ("HOST", "NODE", "ROLES", "STATE", "LEADERS", "UNDER-REPL", "UPTIME", "FREE", "PID")
RUNNING = "running"
STOPPED = "stopped"
UNKNOWN = "unknown"
MAX_VALUE_CHARS = 60  # of a config in the list of changes


def checked(states: Mapping[str, HostState], findings: Mapping[str, HostFindings]) -> str:
    """A line for each host, and below it its problems and notes."""
    width = max(map(len, findings))
    lines = []
    for name, host_findings in findings.items():
        summary = _summary(states[name]) if name in states else ""
        result = "wrong" if host_findings.wrong else "ok"
        lines += [line.rstrip() for line in labelled_lines(f"{name:{width}}  {result:5}  ", summary)]
        for finding in (*host_findings.wrong, *host_findings.notes):
            lines += labelled_lines(f"{'':{width}}  - ", finding)
    return "\n".join(lines) + "\n"


def _summary(state: HostState) -> str:
    free = min((directory.free_bytes for directory in state.directories.values()), default=0)
    service = "systemd" if state.uses_systemd else "daemon"
    count = len(state.servers)
    running = "" if not count else ", its node runs" if count == 1 else f", {count} nodes run"
    return f"Python {state.python}, user {state.user}, {service}, {format_size(free)} free{running}"


def checked_data(states: Mapping[str, HostState], findings: Mapping[str, HostFindings]) -> object:
    return {
        "hosts": [
            {
                "name": name,
                "python": states[name].python if name in states else None,
                "user": states[name].user if name in states else None,
                "clockAheadMs": states[name].ahead_ms if name in states else None,
                "wrong": list(host_findings.wrong),
                "notes": list(host_findings.notes),
            }
            for name, host_findings in findings.items()
        ]
    }


def planned(changes: Mapping[str, HostChange], votes: VoterChanges) -> str:
    """Format the planned steps for each host, followed by the changes to the controller quorum."""
    width = max(map(len, changes))
    lines = []
    for name, change in changes.items():
        for index, step in enumerate(_steps(change) or ["nothing to change"]):
            lines += labelled_lines(f"{'' if index else name:{width}}  ", step)
    lines += [f"node {node} becomes a controller" for node in votes.joining]
    lines += [f"node {node} is no longer a controller" for node in votes.leaving]
    lines += [f"node {node} gets back its vote, which belongs to its old disk" for node in votes.replaced]
    return "\n".join(lines) + "\n"


def left_out(silent: Sequence[str]) -> str:
    """Format a line for each host that is skipped because it does not respond."""
    return "".join(f"{name} does not answer, and is left out\n" for name in silent)


def unknown_brokers(brokers: Sequence[UnknownBroker], bootstrap: str) -> str:
    """Format a line for each broker that is not in the inventory."""
    lines = []
    for broker in brokers:
        state = "is not alive" if broker.address is None else f"({broker.address}) is alive"
        line = f"broker {broker.id} {state}, and the description does not name it"
        if broker.partitions:
            drain = shell_commands.line(("reassign", "drain", str(broker.id), "--bootstrap-server", bootstrap))
            line += f": {broker.partitions} partitions have replicas there; to move them: {drain}"
        lines.append(f"{line}\n")
    return "".join(lines)


def _steps(change: HostChange) -> list[str]:
    steps = []
    if change.install:
        before = f" to replace {change.former}" if change.former else ""
        steps.append(f"copy {change.program}{before}")
    for path in change.write:
        steps.append(f"write {path}")
        changed = change.configs.get(path, {})
        steps += [f"  {name}: {_value(old)} -> {_value(new)}" for name, (old, new) in changed.items()]
    steps += [f"format {path}" for path in change.format]
    return [*steps, *(f"{step} node" for step in change.serve)]


def _value(text: str | None) -> str:
    if text is None:
        return "not set"
    return text if len(text) <= MAX_VALUE_CHARS else f"{text[:MAX_VALUE_CHARS]}..."


def removal(host: Host, successor: str | None, failure: str | None, lost: Sequence[str]) -> str:
    """The steps to remove a host.

    successor  the host that becomes a controller in its place
    failure    why the host does not respond
    lost       partitions whose records are lost with it
    """
    nodes = ", ".join(str(member.node.id) for member in host.members)
    lines = [f"{successor} becomes a controller in place of {host.name}"] if successor else []
    stop = f"stop node {nodes} for good" if failure is None else f"it does not answer, and counts as lost: {failure}"
    lines += [f"{host.name}  {stop}", f"{host.name}  unregister node {nodes}"]
    if lost:
        lines.append(f"the records of {few_of(lost)} are lost: these partitions become empty")
    return join_lines(lines)


def removed(host: Host, directory: str, *, is_reachable: bool) -> str:
    """The result of a removal, with the files that stay on the host."""
    remaining = ", ".join((directory, *(path for path in host.directories if not path.startswith(f"{directory}/"))))
    if is_reachable:
        return f"{host.name} has left the cluster. On its disks remain: {remaining}\n"
    return f"{host.name} has left the cluster. If it comes back, see docs/guides/hosts.md, 'Replace a failed host'.\n"


def planned_data(changes: Mapping[str, HostChange], votes: VoterChanges) -> object:
    return {
        "votes": {name: list(nodes) for name, nodes in votes._asdict().items()},
        "hosts": [
            {
                "name": name,
                "program": change.program,
                "install": change.install,
                "write": list(change.write),
                "settings": {
                    path: {key: {"from": old, "to": new} for key, (old, new) in changed.items()}
                    for path, changed in change.configs.items()
                },
                "format": list(change.format),
                "serve": list(change.serve),
            }
            for name, change in changes.items()
        ],
    }


class HostNodeRow(NamedTuple):
    """A node in the status table. A field is None if there is no such value, or it is unknown.

    host_state        None if the host does not respond
    failure           why the host does not respond
    leaders           how many partitions the node leads
    under_replicated  how many of the partitions that it leads are under-replicated
    active            whether it is the active controller
    """

    host: Host
    member: HostNode
    host_state: HostState | None
    failure: str | None = None
    leaders: int | None = None
    under_replicated: int | None = None
    active: bool = False

    @property
    def state(self) -> str:
        return UNKNOWN if self.host_state is None else RUNNING if self.server else STOPPED

    @property
    def server(self) -> NodeProcess | None:
        return self.host_state.servers.get(self.member.properties) if self.host_state else None

    @property
    def free(self) -> dict[str, int]:
        """Return the free disk space, in bytes, for each of the node's data directories."""
        if self.host_state is None:
            return {}
        return {path: self.host_state.directories[path].free_bytes for path in self.member.directories}


def status(rows: Sequence[HostNodeRow], bootstrap: str, summary: str) -> str:
    """Format the status table, the errors of unreachable hosts, and a summary of the cluster."""
    table = []
    for row in rows:
        server = row.server
        free = min(row.free.values(), default=None)
        table.append(
            (
                row.host.name,
                f"{row.member.node.id}{ACTIVE if row.active else ''}",
                ",".join(row.member.node.roles),
                row.state,
                *("-" if value is None else str(value) for value in (row.leaders, row.under_replicated)),
                "-" if server is None else format_duration(server.uptime_ms // 1000, 1),
                "-" if free is None else format_size(free),
                "-" if server is None else str(server.pid),
            )
        )
    silent = "".join(dict.fromkeys(f"{row.host.name}: {row.failure}\n" for row in rows if row.failure))
    nodes = table_text(HEADINGS, table, optional={HEADINGS.index("PID")})
    return f"{nodes}\n{silent}{summary}brokers  {bootstrap}\n"


def status_data(rows: Sequence[HostNodeRow], bootstrap: str, unknown: Sequence[UnknownBroker]) -> object:
    return {
        "bootstrapServers": bootstrap,
        "hosts": [_row_data(row) for row in rows],
        "strangers": [broker._asdict() for broker in unknown],
    }


def _row_data(row: HostNodeRow) -> dict[str, Any]:
    server = row.server
    return {
        "name": row.host.name,
        "id": row.member.node.id,
        "roles": list(row.member.node.roles),
        "state": row.state,
        "pid": server.pid if server else None,
        "uptimeMs": server.uptime_ms if server else None,
        "leaders": row.leaders,
        "underReplicated": row.under_replicated,
        "activeController": row.active,
        "directories": [{"path": path, "freeBytes": free} for path, free in row.free.items()],
        "error": row.failure,
    }


def results(by_host: Mapping[str, str]) -> str:
    """Format each host's name and result message as aligned lines."""
    width = max(map(len, by_host), default=0)
    lines = (line for name, result in by_host.items() for line in labelled_lines(f"{name:{width}}  ", result))
    return join_lines(lines)
