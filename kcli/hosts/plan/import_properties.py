"""Builds a cluster's inventory from the server.properties files of its nodes, with KRaft or ZooKeeper.

Source: Apache Kafka 3.9, "ZooKeeper to KRaft Migration"; KIP-866.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from kcli.cluster import node_configs
from kcli.errors import Failure, few_of
from kcli.hosts.plan import description
from kcli_protocol.properties import Property, trim_value

DEFAULT_LOG_DIR = "/tmp/kafka-logs"  # Apache Kafka's default
UNUSABLE_NAMES = {"", "0.0.0.0", "::", "localhost"}  # listener hosts that other machines cannot connect to
PLAINTEXT = "PLAINTEXT"
WAY_TO_KRAFT = """\
These nodes need ZooKeeper, which is supported up to Apache Kafka 3.9. There are two ways to move to KRaft:
1. Migrate the cluster with its data, while clients continue to work:
   - upgrade all nodes to Apache Kafka 3.9, with inter.broker.protocol.version=3.9
   - add three controllers as separate nodes, with ids that no broker has; format them with the id of the cluster;
     set zookeeper.metadata.migration.enable=true and the addresses of the controllers on them and on all brokers
   - when the log of the controllers reports that the migration is complete, restart each broker with
     process.roles=broker and node.id instead of broker.id and zookeeper.*; then remove the migration configs from the
     controllers
   - import the files again, with those of the controllers: that describes the migrated cluster
2. Create a new cluster from this inventory, on other hosts or in other directories. MirrorMaker 2 copies topics."""

NEW_ID = (
    "cluster_id is newly generated, for a new cluster with the same layout. To adopt the existing cluster, add "
    "--cluster-id ID, which kcli cluster cluster-id --bootstrap-server {} prints. Then stop its nodes as usual, and "
    "run kcli hosts up."
)


APACHE_KAFKA = (
    "kcli hosts up will run kcli's own server on the data of these nodes. To keep Apache Kafka, set server: kafka in "
    "the inventory, and set program to its directory on each host."
)


class File(NamedTuple):
    """A server.properties, and the host of its node if the user has given it."""

    path: str
    host: str | None
    properties: Sequence[Property]


class _Node(NamedTuple):
    path: str
    id: int
    roles: tuple[str, ...]
    host: str
    ports: Mapping[str, int]
    directories: tuple[str, ...]
    configs: Mapping[str, str]


def describe_nodes(
    files: Sequence[File], cluster_id: str, is_known: Callable[[str], bool], *, is_new: bool
) -> tuple[dict[str, Any], tuple[str, ...]]:
    """Return an inventory and notes for the user. Raises Failure if the files do not describe a cluster.

    is_known  whether a config of this name still exists in current Kafka
    is_new    whether the cluster id is newly generated
    """
    notes = [note for file in files for note in _repeated(file)]
    configs = {file.path: {entry.name: trim_value(entry.value) for entry in file.properties} for file in files}
    nodes = [_node(file, configs[file.path], notes) for file in files]
    _check_ids(nodes)
    needs_zookeeper = any("process.roles" not in values for values in configs.values())
    if needs_zookeeper:  # omit the configs for ZooKeeper, and others that have since been removed
        removed = sorted({name for node in nodes for name in node.configs if not is_known(name)})
        notes += [f"Omitted these configs, which no longer exist: {', '.join(removed)}"] if removed else []
        nodes = [
            node._replace(configs={name: value for name, value in node.configs.items() if name not in removed})
            for node in nodes
        ]
    document: dict[str, Any] = {"version": 1, "cluster_id": cluster_id, "directory": description.DIRECTORY}
    for role, name, default in (
        (node_configs.BROKER, "port", description.PORT),
        (node_configs.CONTROLLER, "controller_port", description.CONTROLLER_PORT),
    ):
        ports = Counter(node.ports[role] for node in nodes if role in node.ports)
        document[name] = ports.most_common(1)[0][0] if ports else default
    # A new cluster has a dynamic quorum. An existing cluster keeps its kind of quorum until its controllers change.
    if is_new or needs_zookeeper or any("controller.quorum.bootstrap.servers" in values for values in configs.values()):
        document["quorum"] = "dynamic"
    first, *others = nodes
    common = {
        name: value for name, value in first.configs.items() if all(node.configs.get(name) == value for node in others)
    }
    document["settings"] = _plain(common)
    document["hosts"] = _hosts(nodes, common, needs_zookeeper=needs_zookeeper)
    notes += _changed_places(nodes, document, has_data=not is_new and not needs_zookeeper)
    if needs_zookeeper:
        notes.append(WAY_TO_KRAFT)
    elif is_new:
        bootstrap = node_configs.bootstrap_servers(description.parse_description(document).nodes)
        notes.append(NEW_ID.format(bootstrap))
    else:
        notes.append(APACHE_KAFKA)
    return document, tuple(notes)


def _check_ids(nodes: Sequence[_Node]) -> None:
    """Check that no two files have the same node id. Raises Failure."""
    by_id: dict[int, _Node] = {}
    for node in nodes:
        first = by_id.setdefault(node.id, node)
        if first is not node:
            raise Failure(f"{first.path} and {node.path} are both for node {node.id}.", "Specify one file per node.")


def _repeated(file: File) -> list[str]:
    """Return a note for each config that a file sets twice with different values."""
    last = {entry.name: entry for entry in file.properties}
    return [
        f"{file.path}, line {entry.line}: {entry.name} is repeated in line {last[entry.name].line}, which is used."
        for entry in file.properties
        if entry is not last[entry.name] and entry.value != last[entry.name].value
    ]


def _node(file: File, configs: Mapping[str, str], notes: list[str]) -> _Node:
    """Return the node that a properties file configures. Raises Failure if an inventory cannot express that node."""
    node_id = configs.get("node.id") or configs.get("broker.id") or ""
    if not (node_id.isascii() and node_id.isdigit()):
        problem = (
            f"the node id '{node_id}', which is not a number of 0 or more" if node_id else "no node.id or broker.id"
        )
        raise Failure(
            f"{file.path} has {problem}.",
            "If the id was generated, copy it into the file from meta.properties in the node's log.dirs.",
        )
    if configs.get("metadata.log.dir", "") not in ("", configs.get("log.dirs", "").partition(",")[0]):
        raise Failure(
            f"{file.path}: metadata.log.dir is not the first of log.dirs, where kcli hosts expects the metadata."
        )
    roles = configs.get("process.roles", "broker")
    own_roles = tuple(role for role in (node_configs.BROKER, node_configs.CONTROLLER) if role in roles)
    listeners = _listeners(file.path, configs)
    ports = dict[str, int]()
    for_controllers = {name.strip() for name in configs.get("controller.listener.names", "").split(",")}
    if node_configs.BROKER in own_roles and (
        for_brokers := [name for name in listeners if name not in for_controllers]
    ):
        chosen = _client_listener(file.path, for_brokers, configs, listeners, notes)
        ports[node_configs.BROKER] = listeners[chosen][1]
        listeners = {chosen: listeners[chosen], **listeners}
    if node_configs.CONTROLLER in own_roles:
        ports[node_configs.CONTROLLER] = next(
            (port for name, (_, port) in listeners.items() if name in for_controllers), 0
        )
    own = {"broker.rack", "host.name", "port", "advertised.host.name", "advertised.port", *node_configs.RESERVED}
    directories = (configs.get("log.dirs") or configs.get("log.dir") or DEFAULT_LOG_DIR).split(",")
    rack = {"broker.rack": configs["broker.rack"]} if configs.get("broker.rack") else {}
    return _Node(
        path=file.path,
        id=int(node_id),
        roles=own_roles,
        host=file.host or _host(file.path, configs, listeners, node_id),
        ports=ports,
        directories=tuple(path.strip().rstrip("/") for path in directories if path.strip()),
        configs={name: value for name, value in configs.items() if name not in own} | rack,
    )


def _client_listener(
    path: str,
    names: Sequence[str],
    configs: Mapping[str, str],
    listeners: Mapping[str, tuple[str, int]],
    notes: list[str],
) -> str:
    """Choose which of an imported broker's listeners to keep, since an inventory has only one for each broker.

    It prefers one that clients use, because they depend on its port. The dropped listeners are added to `notes`.
    """
    between_brokers = configs.get("inter.broker.listener.name")
    chosen = next((name for name in names if name != between_brokers), names[0])
    if others := [f"{name} ({listeners[name][1]})" for name in names if name != chosen]:
        notes.append(
            f"{path}: its nodes will use one listener for clients and brokers, {chosen} ({listeners[chosen][1]}), and "
            f"drop {', '.join(others)}."
        )
    return chosen


def _listeners(path: str, configs: Mapping[str, str]) -> dict[str, tuple[str, int]]:
    """Each listener's advertised host and port, by name. Raises Failure if one requires TLS or authentication."""
    old = f"{PLAINTEXT}://{configs.get('host.name', '')}:{configs.get('port') or description.PORT}"
    try:
        listeners = node_configs.parse_listeners(configs.get("listeners") or old)
        advertised = node_configs.parse_listeners(configs.get("advertised.listeners", ""))
    except ValueError:
        raise Failure(f"{path}: listeners or advertised.listeners is invalid: {configs.get('listeners')}") from None
    if configs.get("advertised.host.name"):
        advertised |= {name: (configs["advertised.host.name"], port) for name, (_, port) in listeners.items()}
    protocols = dict(
        pair.strip().partition(":")[::2] for pair in configs.get("listener.security.protocol.map", "").split(",")
    )
    if secured := [name for name in listeners if protocols.get(name, name) not in (PLAINTEXT, "CONTROLLER")]:
        raise Failure(
            f"{path}: its listener {secured[0]} requires TLS or authentication, which kcli hosts does not set up.",
            "A cluster deployed from an inventory accepts every client that can connect to it. See "
            "docs/guides/security.md",
        )
    return {name: (advertised.get(name, address)[0], address[1]) for name, address in listeners.items()}


def _host(path: str, configs: Mapping[str, str], listeners: Mapping[str, tuple[str, int]], node_id: str) -> str:
    """The name of a node's host. Raises Failure: the configs do not contain it."""
    voters = dict(voter.strip().partition("@")[::2] for voter in configs.get("controller.quorum.voters", "").split(","))
    names = [host for host, _ in listeners.values()] + [voters.get(node_id, "").rpartition(":")[0].strip("[]")]
    for name in names:
        if name not in UNUSABLE_NAMES:
            return name
    raise Failure(f"{path} does not specify its host.", "Add the host:", command=("hosts", "import", f"h1={path}"))


def _hosts(nodes: Sequence[_Node], common: Mapping[str, str], *, needs_zookeeper: bool) -> dict[str, Any]:
    """Build the inventory's `hosts` section from the imported nodes. Raises Failure.

    If the imported cluster uses ZooKeeper, up to three hosts are given the KRaft controller role.
    """
    by_host: dict[str, list[_Node]] = {}
    for node in nodes:
        by_host.setdefault(node.host, []).append(node)
    controllers = node_configs.MAX_CONTROLLERS if len(by_host) >= node_configs.MAX_CONTROLLERS else 1
    hosts: dict[str, Any] = {}
    for name, own_nodes in by_host.items():
        if sum(node_configs.CONTROLLER in node.roles for node in own_nodes) > 1:
            raise Failure(
                f"{name} has more than one controller: {few_of([node.path for node in own_nodes])}",
                "A host can have only one. For a cluster on one machine: kcli cluster up --brokers 3",
            )
        first, *more = sorted(own_nodes, key=lambda node: (node_configs.CONTROLLER not in node.roles, node.id))
        becomes_controller = needs_zookeeper and len(hosts) < controllers
        own = {key: value for key, value in first.configs.items() if key != "broker.rack" and key not in common}
        hosts[name] = {
            "id": [first.id, *(node.id for node in more)] if more else first.id,
            "roles": [*first.roles, *([node_configs.CONTROLLER] if becomes_controller else [])],
            "directories": list(first.directories),
        }
        hosts[name] |= {"rack": first.configs["broker.rack"]} if "broker.rack" in first.configs else {}
        hosts[name] |= {"settings": _plain(own)} if own else {}
    return hosts


def _plain(configs: Mapping[str, str]) -> dict[str, Any]:
    """Convert config values to YAML types, so that numbers and booleans are written without quotes."""
    words = {"true": True, "false": False}
    return {
        name: int(value) if value.isdigit() and str(int(value)) == value else words.get(value, value)
        for name, value in configs.items()
    }


def _changed_places(nodes: Sequence[_Node], document: Mapping[str, Any], *, has_data: bool) -> list[str]:
    """Return a note for each port or data directory that differs between the imported files and the new inventory.

    has_data  whether the cluster already has data; if so, a changed data directory raises Failure
    """
    cluster = description.parse_description(document)
    notes = []
    nodes_by_id = {node.id: node for node in nodes}
    for member in (member for host in cluster.hosts for member in host.members):
        node = nodes_by_id[member.node.id]
        for role, port in (
            (node_configs.BROKER, member.node.port),
            (node_configs.CONTROLLER, member.node.controller_port),
        ):
            if port != node.ports.get(role, port):
                notes.append(f"Node {node.id}, {role}: the port changes from {node.ports[role]} to {port}.")
        if node.directories != member.directories:
            before = ", ".join(node.directories)
            after = ", ".join(member.directories)
            place = f"Node {node.id}: its data is in {before}; kcli hosts expects it in {after}"
            if has_data:
                raise Failure(f"{place}.", f"Stop the node, move its data there, and change log.dirs in {node.path}.")
            notes.append(f"{place}.")
    return notes


def format_description(document: Mapping[str, Any], flow: Callable[[Any], str]) -> str:
    """Format an inventory as YAML, for editing. `flow` writes a value on one line."""
    lines = ["# A Kafka cluster, imported from the configs of its nodes. kcli hosts check; kcli hosts up"]
    lines += [f"{name}: {flow(value)}" for name, value in document.items() if name != "hosts"]
    lines += ["hosts:", *(f"  {description.yaml_name(name)}: {flow(host)}" for name, host in document["hosts"].items())]
    return "\n".join(lines) + "\n"
