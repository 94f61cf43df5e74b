"""Query all hosts of a cluster before a change, and check them and the connections between them."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kcli.command_line.suggestions import cluster_options
from kcli.errors import Failure
from kcli.hosts.model import KAFKA, Host, HostFindings, HostsCluster, HostState
from kcli.hosts.plan import checks
from kcli.hosts.sessions import Sessions
from kcli.hosts.ssh import parallel
from kcli.printing import print_message
from kcli_protocol.properties import format_properties


class Survey(NamedTuple):
    """The result of querying all hosts. Each mapping is keyed by host name.

    states    the state of each host that responded
    silent    the error of each host that did not respond
    findings  the problems and notes of every host; not responding counts as a problem
    """

    states: Mapping[str, HostState]
    silent: Mapping[str, Failure]
    findings: Mapping[str, HostFindings]


def survey(sessions: Sessions) -> Survey:
    """Collect the state and the problems of each host. Raises Failure if a node would not start with its configs."""
    cluster = sessions.cluster
    _check_configs(cluster)
    states, unreachable = sessions.states(cluster.hosts)
    hosts = [host for host in cluster.hosts if host.name in states]
    problems: dict[str, list[str]] = {host.name: [] for host in hosts}
    notes: dict[str, list[str]] = {host.name: [] for host in hosts}
    clocks = checks.check_clocks(states)
    for host in hosts:
        for findings in (
            checks.check_host(cluster, host, states[host.name], cluster_options()),
            clocks.get(host.name, HostFindings()),
        ):
            problems[host.name] += findings.wrong
            notes[host.name] += findings.notes
    for name, lines in connection_problems(sessions, hosts, states).items():
        problems[name] += lines
    by_host = {name: HostFindings((". ".join(failure.lines),)) for name, failure in unreachable.items()}
    by_host |= {name: HostFindings(tuple(problems[name]), tuple(notes[name])) for name in states}
    return Survey(states, unreachable, {host.name: by_host[host.name] for host in cluster.hosts})


def connection_problems(
    sessions: Sessions, hosts: Sequence[Host], states: Mapping[str, HostState]
) -> dict[str, list[str]]:
    """Return each host's problems with its own ports and with its connections to the other hosts.

    Each host briefly opens the cluster's ports, and tries to connect to the other hosts.
    """
    cluster = sessions.cluster
    problems: dict[str, list[str]] = {host.name: [] for host in hosts}
    listening = {(host.name, port) for host in hosts for port in checks.ports(host)}

    def open_ports(host: Host) -> Any:
        ports = checks.ports(host)
        has_servers = bool(states[host.name].servers)
        return sessions.on(host).request(
            "open-ports", home=cluster.directory, ports=ports, greeting=host.name, serves=has_servers
        )

    def connect_to_others(host: Host) -> Any:
        places = checks.ports_of_others(cluster, host)
        response = sessions.on(host).request("reach", places=[(place.address, place.port) for place in places])
        return checks.unreachable(places, response["results"], listening)

    opened, open_failures = parallel.split_failures(sessions.each(hosts, open_ports, "Opening ports"))
    for name, response in opened.items():
        has_servers = bool(states[name].servers)
        problems[name] += checks.occupied_ports(response["taken"], has_servers=has_servers)
        listening -= {(name, port) for port in response["closed"]}
        if not has_servers:
            listening -= {(name, port) for port, _ in response["taken"]}
    connected, connect_failures = parallel.split_failures(
        sessions.each(hosts, connect_to_others, "Testing connections between hosts")
    )
    for name, lines in connected.items():
        problems[name] += lines
    _, close_failures = parallel.split_failures(
        sessions.each(hosts, lambda host: sessions.on(host).request("close-ports"), "Closing ports")
    )
    for failures in (open_failures, connect_failures, close_failures):
        for name, failure in failures.items():
            problems[name].append(failure.message)
    return problems


def _check_configs(cluster: HostsCluster) -> None:
    """Warn about unknown node configs, which have no effect. Raises Failure: a value is invalid."""
    from kcli.server_files import storage, unknown_node_configs

    members = [member for host in cluster.hosts for member in host.members]
    for line in unknown_node_configs({name: value for member in members for name, value in member.configs.items()}):
        print_message(line.removeprefix("--config "))
    for member in members if cluster.server != KAFKA else ():
        storage.parse_node(format_properties(member.configs), f"the configs of node {member.node.id}")
