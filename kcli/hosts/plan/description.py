"""Creates and parses the inventory of a multi-host cluster (schemas/hosts.schema.json).

Also checks which of its hosts can be stopped.
"""

import json
import re
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from kcli.client.model.nodes import LocalNode
from kcli.cluster import node_configs
from kcli.errors import Failure, few_of
from kcli.hosts.model import KAFKA, KCLI, Host, HostNode, HostsCluster
from kcli.text.units import count_of

DIRECTORY = "/var/lib/kafka"
PORT = 9092
CONTROLLER_PORT = 9093
VOTERS = "controller.quorum.voters"
LISTENERS, ADVERTISED = "listeners", "advertised.listeners"
CLIENT_LISTENER, CONTROLLER_LISTENER = "PLAINTEXT", "CONTROLLER"
MAX_BROKERS = 64  # per host
PORT_STEP = 10  # between the ports of two brokers on the same host
PLAIN_NAME = re.compile(r"[A-Za-z][A-Za-z0-9._-]*")  # needs no quotes in YAML, unless it is one of these words
YAML_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})


def new_description(names: Sequence[str], cluster_id: str, cores: int = 1) -> str:
    """Return the YAML inventory of a new cluster, with comments on what can be changed. Raises Failure.

    cores  the number of brokers on each host
    """
    if repeated := [name for name in dict.fromkeys(names) if names.count(name) > 1]:
        raise Failure(f"{few_of(repeated)}: listed twice.", "For several brokers on each host: --cores N")
    if not 1 <= cores <= MAX_BROKERS:
        raise Failure(f"--cores {cores}: a host has 1 to {MAX_BROKERS} brokers.")
    controllers = node_configs.MAX_CONTROLLERS if len(names) >= node_configs.MAX_CONTROLLERS else 1
    width = max(len(yaml_name(name)) for name in names) + 1
    lines = [
        "# A Kafka cluster. kcli hosts check; kcli hosts up",
        "version: 1",
        f"cluster_id: {cluster_id}",
        f"directory: {DIRECTORY}  # on each host: program, configs, logs, data",
        f"port: {PORT}" + f"  # of a host's first broker; plus {PORT_STEP} for each further one" * (cores > 1),
        f"controller_port: {CONTROLLER_PORT}",
        "quorum: dynamic  # controllers can be added and removed, so a failed one can be replaced",
        "settings: {}  # broker configs of all nodes: {num.partitions: 3}",
        "hosts:  # each may have: rack, address, ssh, directories, settings",
    ]
    for index, name in enumerate(names):
        roles = [node_configs.BROKER, node_configs.CONTROLLER] if index < controllers else [node_configs.BROKER]
        ids = range(index * cores + 1, (index + 1) * cores + 1)
        lines.append(f"  {f'{yaml_name(name)}:':{width}} {_entry(ids, roles)}")
    return "\n".join(lines) + "\n"


def _entry(ids: Sequence[int], roles: Sequence[str]) -> str:
    """Format a host's ids and roles as a YAML flow mapping."""
    text = str(ids[0]) if len(ids) == 1 else f"[{', '.join(map(str, ids))}]"
    return f"{{id: {text}, roles: [{', '.join(roles)}]}}"


def yaml_name(name: str) -> str:
    """A name as a YAML string: `10` and `no` need quotes."""
    return name if PLAIN_NAME.fullmatch(name) and name.lower() not in YAML_WORDS else json.dumps(name)


def parse_description(document: Any) -> HostsCluster:
    """Build the cluster from an inventory that is valid by the schema. Raises Failure if the cluster could not work."""
    port = document.get("port", PORT)
    controller_port = document.get("controller_port", CONTROLLER_PORT)
    nodes_of = {name: _nodes(name, host, port, controller_port) for name, host in document["hosts"].items()}
    _check(nodes_of)
    cluster = _cluster(document)
    all_nodes = [node for nodes in nodes_of.values() for node in nodes]
    # Brokers on one host fail together, so replicas must be on different hosts.
    broker_hosts = sum(node_configs.BROKER in first.roles for first, *_ in nodes_of.values())
    common = node_configs.replication_defaults(broker_hosts) | _configs("settings", document.get("settings", {}))
    hosts = []
    for name, host in document["hosts"].items():
        configs = common | _configs(f"hosts.{name}.settings", host.get("settings", {}))
        rack = host.get("rack", name if len(all_nodes) > len(nodes_of) else None)
        configs = ({"broker.rack": rack} if rack else {}) | configs
        directories = host.get("directories", [cluster.path("data")])
        host_nodes = [
            _host_node(
                cluster,
                all_nodes,
                node=node,
                directories=directories,
                configs=configs,
                suffix=f"-{node.id}" if index else "",
            )
            for index, node in enumerate(nodes_of[name])
        ]
        hosts.append(Host(name, host.get("ssh", name), tuple(host_nodes)))
    return cluster._replace(hosts=tuple(hosts))


def _host_node(
    cluster: HostsCluster,
    all_nodes: Sequence[LocalNode],
    node: LocalNode,
    directories: Sequence[str],
    configs: Mapping[str, str],
    suffix: str,
) -> HostNode:
    """Build a node of a host. `suffix` is appended to its paths, and is empty for the host's first node."""
    own_directories = tuple(f"{path}{suffix}" for path in directories)
    own_configs = _properties(all_nodes, node, own_directories, configs)
    if cluster.dynamic:
        own_configs = _with_dynamic_quorum(own_configs)
    # Apache Kafka takes the addresses of a static quorum from its voters. Before 3.9, it rejects this listener.
    if node.controller_port is not None and (cluster.dynamic or cluster.server != KAFKA):
        own_configs = _with_advertised_controller(own_configs, node)
    properties = cluster.path(f"server{suffix}.properties")
    log = cluster.path(f"log{suffix}")
    return HostNode(node, properties, own_directories, log, own_configs)


def _cluster(document: Mapping[str, Any]) -> HostsCluster:
    """Build the cluster from an inventory, without its hosts. Raises Failure."""
    server = document.get("server", KCLI)
    program = document.get("program")
    if server == KAFKA and not (program and (program.startswith("/") or is_archive(program))):
        raise Failure(
            "server: kafka needs a program: the path of Apache Kafka.",
            "Set it to a directory on each host, such as program: /opt/kafka_2.13-4.4.0, or to a local archive: "
            "kafka_2.13-4.4.0.tgz",
        )
    return HostsCluster(
        id=document["cluster_id"],
        directory=document.get("directory", DIRECTORY),
        pinned=document.get("pinned", False),
        dynamic=document.get("quorum") == "dynamic",
        server=server,
        program=program,
        environment=document.get("environment", {}),
        user=document.get("user"),
        hosts=(),
    )


def is_archive(program: str) -> bool:
    """Whether a program is an archive to copy, and not a directory on the hosts."""
    return program.endswith((".tgz", ".tar.gz"))


def _nodes(name: str, host: Mapping[str, Any], port: int, controller_port: int) -> list[LocalNode]:
    """The nodes of a host: the first has the host's roles, the others are brokers. Raises Failure: ports conflict."""
    ids = host["id"] if isinstance(host["id"], list) else [host["id"]]
    roles = tuple(
        role
        for role in (node_configs.BROKER, node_configs.CONTROLLER)
        if role in host.get("roles", [node_configs.BROKER])
    )
    has_controller = node_configs.CONTROLLER in roles
    address = host.get("address", name)
    nodes = list[LocalNode]()
    for node_id in ids:
        brokers = sum(node.port is not None for node in nodes)
        own_port = port + brokers * PORT_STEP if node_configs.BROKER in roles else None
        own_controller_port = controller_port if node_configs.CONTROLLER in roles else None
        nodes.append(LocalNode(node_id, roles, own_port, own_controller_port, address))
        if own_port == controller_port and has_controller:
            raise Failure(
                f"{name}: port {own_port} would be used by both a broker and the controller.", "Change controller_port."
            )
        if own_port is not None and own_port > node_configs.LAST_PORT:
            raise Failure(f"{name}: port {own_port} of its last broker is above the maximum, {node_configs.LAST_PORT}.")
        roles = (node_configs.BROKER,)
    return nodes


def _check(nodes_of: Mapping[str, Sequence[LocalNode]]) -> None:
    """Check that no id or address is repeated, and no role is missing. Raises Failure."""
    by_id = dict[int, str]()
    by_address = dict[str, str]()
    for name, nodes in nodes_of.items():
        for node in nodes:
            if node.id in by_id:
                raise Failure(f"{by_id[node.id]} and {name} have the same node.id: {node.id}.")
        by_id |= {node.id: name for node in nodes}
        owner = by_address.setdefault(nodes[0].host, name)
        if owner != name:
            raise Failure(f"{owner} and {name} have the same address: {nodes[0].host}.")
    for role in (node_configs.BROKER, node_configs.CONTROLLER):
        if not any(role in node.roles for nodes in nodes_of.values() for node in nodes):
            raise Failure(f"No host is a {role}.", f"Add it to one of them: roles: [{role}]")


def _configs(place: str, configs: Mapping[str, Any]) -> dict[str, str]:
    """Convert config values from the inventory to strings for server.properties.

    Raises Failure if kcli sets one of the configs itself; `place` is the inventory section to mention in the error.
    """
    for name in configs:
        if name in node_configs.RESERVED:
            raise Failure(f"{place}: kcli hosts sets {name} itself, for each node.")
    return {name: str(value).lower() if isinstance(value, bool) else str(value) for name, value in configs.items()}


def _properties(
    all_nodes: Sequence[LocalNode], node: LocalNode, directories: Sequence[str], extra: Mapping[str, str]
) -> dict[str, str]:
    """Return a node's configs as for a local cluster, but with listeners on all addresses of its host."""
    properties = node_configs.server_properties(all_nodes, node, ",".join(directories), extra)
    ports = {CLIENT_LISTENER: node.port, CONTROLLER_LISTENER: node.controller_port}
    properties[LISTENERS] = ",".join(f"{name}://:{port}" for name, port in ports.items() if port is not None)
    if node.port is not None:
        properties[ADVERTISED] = f"{CLIENT_LISTENER}://{node_configs.bootstrap_servers([node])}"
    return properties


def _with_dynamic_quorum(configs: dict[str, str]) -> dict[str, str]:
    """Replace controller.quorum.voters with controller.quorum.bootstrap.servers; the metadata log has the voters."""
    voters = configs.pop(VOTERS).split(",")
    return configs | {"controller.quorum.bootstrap.servers": ",".join(voter.partition("@")[2] for voter in voters)}


def _with_advertised_controller(configs: dict[str, str], node: LocalNode) -> dict[str, str]:
    """Advertise the controller at its host's address. The default is the machine's own name, which may not resolve."""
    listener = f"{CONTROLLER_LISTENER}://{node_configs.bootstrap_servers([node._replace(port=node.controller_port)])}"
    return configs | {ADVERTISED: ",".join(filter(None, (configs.get(ADVERTISED), listener)))}


def without_advertised_controller(host: Host) -> Host:
    """Return the host with the configs that kcli 1.2.0 and earlier wrote: its controller is not advertised."""
    first, *others = host.members
    configs = dict(first.configs)
    if first.node.port is None:
        configs.pop(ADVERTISED, None)
    else:
        configs[ADVERTISED] = configs[ADVERTISED].partition(",")[0]
    return host._replace(members=(first._replace(configs=configs), *others))


def choose_hosts(cluster: HostsCluster, names: Sequence[str]) -> tuple[Host, ...]:
    """Return the hosts with these names in inventory order, or all hosts if there are no names. Raises Failure."""
    host_names = {host.name for host in cluster.hosts}
    if unknown := [name for name in names if name not in host_names]:
        raise Failure(
            f"The inventory has no host {unknown[0]}: it has {few_of([host.name for host in cluster.hosts])}."
        )
    return tuple(host for host in cluster.hosts if not names or host.name in names)


def check_stop(cluster: HostsCluster, stopping: Collection[str], running: Collection[str]) -> None:
    """Raise Failure if more than one running host would stop, or the controllers would lose their majority."""
    stopping = {name for name in stopping if name in running}
    if len(stopping) > 1:
        raise Failure(
            f"{few_of(sorted(stopping))}: you can stop either one host or all of them.",
            "Stop one at a time, and wait until it is back; or stop all:",
            command=("hosts", "stop"),
        )
    left = {host.name for host in cluster.voters} & {*running} - stopping
    if stopping & {host.name for host in cluster.voters} and len(left) * 2 <= len(cluster.voters):
        raise Failure(
            f"Without {few_of(sorted(stopping))}, only {len(left)} of {len(cluster.voters)} controllers would be "
            "left, which is not a majority.",
            "Start the others first; or stop all:",
            command=("hosts", "stop"),
        )


def restart_command(cluster: HostsCluster) -> tuple[str, ...]:
    """Return the command that restarts all nodes: in turn, if the cluster has enough controllers for that."""
    if len(cluster.voters) < node_configs.MAX_CONTROLLERS:
        return ("hosts", "restart")
    return ("hosts", "restart", "--rolling")


def check_rolling_restart(cluster: HostsCluster, names: Collection[str]) -> None:
    """Check that a majority of the controllers is left while each of these hosts restarts. Raises Failure."""
    if len(cluster.voters) < node_configs.MAX_CONTROLLERS and any(host.name in names for host in cluster.voters):
        raise Failure(
            f"The cluster has {count_of(len(cluster.voters), 'controller')}, so stopping one would lose the majority.",
            "A rolling restart needs three. To stop all nodes, and start them again:",
            command=("hosts", "restart"),
        )
