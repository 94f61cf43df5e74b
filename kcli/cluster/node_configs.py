"""The nodes of a local cluster: their ids, roles and ports, and the server.properties that follow from them.

Nodes 0 to N-1 are brokers. By default the first three of them are controllers, too; with `--controllers` the
controllers are separate nodes with the next ids. Broker i listens at port P + i; the controller of node i listens at
P + i + 10000 if that is free, else at any free port. Brokers can be added and removed; controllers stay the same, since
the configs of every node list them.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model.nodes import LocalNode as Node
from kcli.cluster import security_configs
from kcli.errors import Failure

HOST = "localhost"
EVERY_ADDRESS = ("", "0.0.0.0", "::")
DEFAULT_PORT = 9092
CONTROLLER_OFFSET = 10_000
FIRST_CONNECTION_PORT = 32_768  # outgoing connections may use ports from here on while the cluster is down
LAST_PORT = 65_535
MAX_CONTROLLERS = 3
MAX_NODES = 32  # of one machine
BROKER = "broker"
CONTROLLER = "controller"
METRICS = "metrics.listener"
REGISTRY = "schema.registry.listener"
DEFAULT_REGISTRY_PORT = 8081

# Apache Kafka lets a new group wait 3 s for further members. On one machine, that only makes each test slower.
NO_GROUP_DELAYS = {"group.initial.rebalance.delay.ms": "0", "group.streams.initial.rebalance.delay.ms": "0"}

# Configs that kcli cluster sets itself; users cannot change them with --config.
RESERVED = frozenset(
    {
        "process.roles", "node.id", "broker.id", "controller.quorum.voters", "controller.quorum.bootstrap.servers",
        "listeners", "advertised.listeners", "controller.listener.names", "inter.broker.listener.name",
        "listener.security.protocol.map", "log.dir", "log.dirs", "metadata.log.dir",
    }
)  # fmt: skip

# Configs that differ from node to node. A new broker gets all others from an existing one.
PER_NODE = frozenset(
    {
        "process.roles", "node.id", "broker.id", "broker.rack", "listeners", "advertised.listeners",
        "log.dir", "log.dirs", "metadata.log.dir", REGISTRY,
    }
)  # fmt: skip


def connect_host(host: str) -> str:
    """The host to connect to from this machine, for a server that listens at `host`."""
    return HOST if host in EVERY_ADDRESS else host


def address(node: Node) -> tuple[str, int]:
    """Return the host and port of the node's broker, or of its controller if the node is not a broker."""
    port = node.port or node.controller_port
    assert port is not None
    return connect_host(node.host), port


def parse_config(texts: Sequence[str]) -> dict[str, str]:
    """Parse the NAME=VALUE arguments of --config.

    Raises Failure if an argument is malformed or sets a reserved config.
    """
    configs = {}
    for text in texts:
        name, equals, value = (part.strip() for part in text.partition("="))
        if not equals or not name:
            raise Failure(f"--config {text}: invalid config", "Use the format NAME=VALUE.")
        if name == REGISTRY:
            raise Failure(f"--config {text}: each broker needs its own port", "Use: --schema-registry PORT")
        if name in RESERVED:
            raise Failure(f"--config {text}: kcli cluster sets {name} itself, for each node")
        configs[name] = value
    return configs


class NodeAddresses(NamedTuple):
    """The requested listen addresses of a cluster's nodes. A field that is None keeps the current or default value.

    port             the first of the brokers' consecutive ports; 0: any free ports
    controller_port  the first of the controllers' consecutive ports; None: `port` + node id + 10000, or any free port
    host             the address to listen at
    advertised       the host name for clients, if it differs
    registry_port    the first of the schema registries' consecutive ports; 0: any free ports
    """

    port: int | None = None
    controller_port: int | None = None
    host: str | None = None
    advertised: str | None = None
    registry_port: int | None = None


def plan_nodes(
    brokers: int, controllers: int | None, addresses: NodeAddresses, allocate_port: Callable[[int], int]
) -> tuple[Node, ...]:
    """The nodes of a new cluster.

    controllers    None: the first three brokers are controllers, too; else the number of separate controllers
    allocate_port  returns the requested port if it is free, else (and for 0) another one
    Raises Failure: a cluster cannot have these numbers of nodes.
    """
    for count, option in ((brokers, "--brokers"), (controllers, "--controllers")):
        if count is not None and count < 1:
            raise Failure(f"{option} {count}: must be at least 1.")
    count = brokers + (controllers or 0)
    _check_size(count)
    nodes = []
    for node in range(count):
        is_broker = node < brokers
        is_controller = node < MAX_CONTROLLERS if controllers is None else not is_broker
        roles = tuple(role for role, has_role in ((BROKER, is_broker), (CONTROLLER, is_controller)) if has_role)
        nodes.append(Node(node, roles, 0 if is_broker else None, 0 if is_controller else None))
    return assign_addresses(
        nodes, addresses._replace(port=DEFAULT_PORT if addresses.port is None else addresses.port), allocate_port
    )


def assign_addresses(
    nodes: Sequence[Node], addresses: NodeAddresses, allocate_port: Callable[[int], int]
) -> tuple[Node, ...]:
    """Return copies of the nodes with the ports and hosts in `addresses`.

    Raises Failure if ports conflict or are invalid.
    """
    broker_ports = {node.id: node.port for node in nodes if node.port is not None}
    if addresses.port is not None:
        requested = _consecutive_ports("--port", addresses.port, [*broker_ports])
        broker_ports = requested or {node: allocate_port(port) for node, port in broker_ports.items()}
    controller_ports = {node.id: node.controller_port for node in nodes if node.controller_port is not None}
    if addresses.controller_port:
        controller_ports = _consecutive_ports("--controller-port", addresses.controller_port, [*controller_ports])
    elif addresses.port is not None:
        if addresses.port:
            controller_ports = {node: addresses.port + node + CONTROLLER_OFFSET for node in controller_ports}
        allocate = _allocator_avoiding(broker_ports.values(), allocate_port)
        controller_ports = {
            node: allocate(port if port < FIRST_CONNECTION_PORT else 0) for node, port in controller_ports.items()
        }
    if shared := {*broker_ports.values()} & {*controller_ports.values()}:
        raise Failure(
            f"Port {min(shared)} would be used by both a broker and a controller.", "See: --port, --controller-port"
        )
    registry_ports = _registry_ports(
        nodes, addresses, {*broker_ports.values(), *controller_ports.values()}, allocate_port
    )
    return tuple(
        node._replace(
            port=broker_ports.get(node.id),
            controller_port=controller_ports.get(node.id),
            registry_port=registry_ports.get(node.id),
            host=node.host if addresses.host is None else addresses.host,
            advertised=node.advertised if addresses.advertised is None else addresses.advertised,
        )
        for node in nodes
    )


def _registry_ports(
    nodes: Sequence[Node], addresses: NodeAddresses, other_ports: set[int], allocate_port: Callable[[int], int]
) -> dict[int, int]:
    """Return the schema registry port by broker id. Raises Failure if a port is invalid or in `other_ports`."""
    brokers = [node for node in nodes if node.port is not None]
    ports = {node.id: node.registry_port for node in brokers if node.registry_port is not None}
    if addresses.registry_port:
        ports = _consecutive_ports("--schema-registry", addresses.registry_port, [node.id for node in brokers])
    elif addresses.registry_port == 0 or (ports and addresses.port == 0):
        allocate = _allocator_avoiding(other_ports, allocate_port)
        ports = {node.id: allocate(node.registry_port or 0) for node in brokers}
    if shared := other_ports & {*ports.values()}:
        raise Failure(
            f"Port {min(shared)} would be used by both a node and the schema registry.", "See: --schema-registry PORT"
        )
    return ports


def _allocator_avoiding(ports: Collection[int], allocate_port: Callable[[int], int]) -> Callable[[int], int]:
    """Wrap `allocate_port` to never return any of `ports`, which are reserved for nodes that have not started."""

    def allocate(requested: int) -> int:
        while (port := allocate_port(requested)) in ports:
            requested = 0
        return port

    return allocate


def _consecutive_ports(option: str, first: int | None, nodes: Sequence[int]) -> dict[int, int]:
    """Map the node ids to consecutive ports starting at `first`; return {} if `first` is 0 or None. Raises Failure."""
    if not first:
        return {}
    last = first + len(nodes) - 1
    if not 0 < first <= last <= LAST_PORT:
        raise Failure(f"{option} {first}: the ports would be {first} to {last}, and the highest port is {LAST_PORT}.")
    return {node: first + index for index, node in enumerate(nodes)}


def plan_new_brokers(
    nodes: Sequence[Node], ids: Sequence[int], port: int | None, allocate_port: Callable[[int], int]
) -> tuple[Node, ...]:
    """Brokers to add to a cluster. They listen at the same host as the others, at `port` and the next ones.

    port  None: the ports after that of the last broker, where they are free
    Raises Failure: there would be too many nodes, or another node uses a port.
    """
    _check_size(len(nodes) + len(ids))
    brokers = [node for node in nodes if node.port is not None]
    used_ports = {port for node in nodes for port in (node.port, node.controller_port, node.registry_port) if port}
    last = max(node.port or 0 for node in brokers)
    allocate = _allocator_avoiding(used_ports, allocate_port)
    requested = _consecutive_ports("--port", port, ids)
    if conflicts := used_ports & {*requested.values()}:
        raise Failure(f"--port {port}: port {min(conflicts)} is used by another node.")
    next_ports = {id_: last + 1 + index if last + index < LAST_PORT else 0 for index, id_ in enumerate(ids)}
    last_registry_port = max(node.registry_port or 0 for node in brokers)
    allocate_other = _allocator_avoiding({*used_ports, *requested.values(), *next_ports.values()}, allocate_port)
    return tuple(
        brokers[0]._replace(
            id=id_,
            roles=(BROKER,),
            port=requested.get(id_) or allocate(next_ports[id_] if port is None else 0),
            controller_port=None,
            registry_port=allocate_other(min(last_registry_port + 1 + index, LAST_PORT))
            if last_registry_port
            else None,
        )
        for index, id_ in enumerate(ids)
    )


def _check_size(nodes: int) -> None:
    if nodes > MAX_NODES:
        raise Failure(f"A cluster of {nodes} nodes is too large for one machine: the maximum is {MAX_NODES}.")


def server_properties(nodes: Sequence[Node], node: Node, data: str, config: Mapping[str, str]) -> dict[str, str]:
    """Return one node's server.properties. The user's cluster-wide `config` overrides the defaults."""
    configs = {
        "process.roles": ",".join(node.roles),
        "node.id": str(node.id),
        **listener_configs(nodes, node),
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "log.dirs": data,
        **replication_defaults(sum(BROKER in peer.roles for peer in nodes)),
    }
    return configs | config_of_node(config, node.id)


def config_of_node(config: Mapping[str, str], node: int) -> dict[str, str]:
    """Adapt the cluster-wide configs to one node: node N serves metrics at the configured port plus N."""
    host, colon, port = config.get(METRICS, "").rpartition(":")
    if not (port.isdigit() and int(port)):
        return dict(config)
    return {**config, METRICS: f"{host}{colon}{int(port) + node}"}


def replication_defaults(failure_domains: int) -> dict[str, str]:
    """Return the replication factors and minimum ISRs for `failure_domains` independently failing brokers or hosts."""
    replicas = str(min(3, failure_domains))
    in_sync = str(min(2, failure_domains))
    return {
        "default.replication.factor": replicas,
        "offsets.topic.replication.factor": replicas,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": in_sync,
        "share.coordinator.state.topic.replication.factor": replicas,
        "share.coordinator.state.topic.min.isr": in_sync,
    }


def listener_configs(nodes: Sequence[Node], node: Node) -> dict[str, str]:
    """Return the node's listener configs and controller.quorum.voters."""
    voters = [peer for peer in nodes if peer.controller_port is not None]
    client_listener = security_configs.CLIENTS if node.credentials else security_configs.PLAIN
    listeners = [listener(client_listener, node.host, node.port)] if node.port is not None else []
    if node.controller_port is not None:
        listeners.append(listener("CONTROLLER", connect_host(node.host), node.controller_port))
    configs = {
        "controller.quorum.voters": ",".join(
            f"{voter.id}@{_host_and_port(voter.host, voter.controller_port)}" for voter in voters
        ),
        "listeners": ",".join(listeners),
    }
    if node.port is not None and (node.advertised or node.host in EVERY_ADDRESS):
        configs["advertised.listeners"] = listener(client_listener, node.advertised or HOST, node.port)
    if node.registry_port is not None:
        configs[REGISTRY] = listener("", node.host or "0.0.0.0", node.registry_port).removeprefix("://")
    return configs


def configs_of_new_broker(model: Mapping[str, str], node: Node, data: str, config: Mapping[str, str]) -> dict[str, str]:
    """Return the configs of a new broker: those of the existing broker `model`, except for the per-node configs."""
    shared = {name: value for name, value in model.items() if name not in PER_NODE}
    addresses = {
        name: value for name, value in listener_configs((), node).items() if name != "controller.quorum.voters"
    }
    own = {"process.roles": ",".join(node.roles), "node.id": str(node.id), **addresses, "log.dirs": data}
    return own | config_of_node(shared, node.id - int(model["node.id"])) | config_of_node(config, node.id)


def _host_and_port(host: str, port: int | None) -> str:
    host = connect_host(host)
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def listener(name: str, host: str, port: int | None) -> str:
    return f"{name}://{f'[{host}]' if ':' in host else host}:{port}"


def node_of(configs: Mapping[str, str]) -> Node:
    """Return the node that these configs describe. Raises ValueError or KeyError if kcli did not generate them."""
    listeners = parse_listeners(configs["listeners"])
    advertised_listeners = parse_listeners(configs.get("advertised.listeners", ""))
    auth_properties = security_configs.node_credentials(configs)
    client_listener = security_configs.CLIENTS if auth_properties else security_configs.PLAIN
    host, port = listeners.get(client_listener, (None, None))
    controller_host, controller_port = listeners.get("CONTROLLER", (HOST, None))
    return Node(
        id=int(configs["node.id"]),
        roles=tuple(configs["process.roles"].split(",")),
        port=port,
        controller_port=controller_port,
        host=controller_host if host is None else host,
        advertised=advertised_listeners.get(client_listener, (None, None))[0],
        credentials=auth_properties,
        registry_port=int(configs[REGISTRY].rpartition(":")[2]) if configs.get(REGISTRY) else None,
    )


def parse_listeners(text: str) -> dict[str, tuple[str, int]]:
    """The host and the port of each listener, by its name. Raises ValueError."""
    listeners = {}
    for entry in filter(None, text.split(",")):
        name, _, rest = entry.strip().partition("://")
        host, _, port = rest.rpartition(":")
        listeners[name] = (host.strip("[]"), int(port))
    return listeners


def bootstrap_servers(nodes: Sequence[Node]) -> str:
    """The addresses of the brokers, for clients."""
    return ",".join(_host_and_port(node.advertised or node.host, node.port) for node in nodes if node.port is not None)


def registry_urls(nodes: Sequence[Node]) -> dict[int, str]:
    """The address of each broker's schema registry, for clients. They all have the same schemas."""
    return {
        node.id: ("https://" if node.credentials else "http://")
        + _host_and_port(node.advertised or node.host, node.registry_port)
        for node in nodes
        if node.registry_port is not None
    }


def check_counts(nodes: Sequence[Node], brokers: int | None, controllers: int | None, dir_option: str = "") -> None:
    """Raise Failure if the requested counts would remove brokers or change the number of controllers."""
    current_brokers = sum(BROKER in node.roles for node in nodes)
    if brokers is not None and brokers < current_brokers:
        raise Failure(
            f"--brokers {brokers}: the existing cluster has {current_brokers}.",
            f"To remove a broker: kcli cluster remove NODE{dir_option}",
        )
    current_controllers = sum(CONTROLLER in node.roles for node in nodes)
    if controllers is not None and controllers != current_controllers:
        raise Failure(
            f"--controllers {controllers}: the existing cluster has {current_controllers}.",
            f"Create another one with --dir, or remove it first: {_removal(dir_option)}",
        )


def _removal(dir_option: str) -> str:
    return f"kcli cluster down{dir_option}; kcli cluster wipe{dir_option}"


def check_removable(nodes: Sequence[Node], ids: Collection[int], dir_option: str = "") -> None:
    """Check that the cluster can do without these nodes. Raises Failure."""
    for node in nodes:
        if node.id in ids and CONTROLLER in node.roles:
            raise Failure(
                f"Node {node.id} is a controller, and the controllers of a local cluster cannot be removed.",
                f"To stop it temporarily: kcli cluster stop {node.id}{dir_option}",
            )
    if not any(BROKER in node.roles for node in nodes if node.id not in ids):
        raise Failure("A cluster needs at least one broker.", f"To remove the whole cluster: {_removal(dir_option)}")
