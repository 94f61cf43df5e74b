"""Create a local cluster, add and remove brokers, and change the addresses of nodes.

Call these functions inside `LocalCluster.locked()`.
"""

import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.connection import properties
from kcli.client.model.nodes import DirectoryMeta, LocalNode, ScramCredential
from kcli.clock import wall_clock_ms
from kcli.cluster import availability, node_configs
from kcli.cluster import nodes as local
from kcli.cluster.atomic_files import writing
from kcli.cluster.cluster_health import connect, describe_topics
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_configs import NodeAddresses
from kcli.cluster.node_directory import NodeDirectory
from kcli.cluster.nodes import PortTaken, dir_option, read_node
from kcli.cluster.security_configs import ADMIN, NODE, USER, client_properties, node_security, registry_properties
from kcli.errors import BrokerError, Failure, Unreachable
from kcli.printing import print_message
from kcli.text.units import count_of
from kcli_protocol.errors import ErrorCode
from kcli_protocol.properties import format_properties

START_ATTEMPTS = 5  # each with new ports: another process may take a port between the check and the start


def create_cluster(
    cluster: LocalCluster, nodes: Sequence[LocalNode], config: Mapping[str, str], *, secure: bool = False
) -> None:
    """Write and format the directories of a new cluster. Raises Failure; no directory is left then.

    config  configs for all nodes
    secure  with TLS, authentication and an authorizer; each user gets a client.properties in the cluster's directory
    """
    from kcli.server_files import new_id

    local.check_names(nodes)
    credentials = list[ScramCredential]()
    common_configs = {**node_configs.NO_GROUP_DELAYS, **config}
    if secure:
        from kcli.cluster import cluster_secrets

        secrets = cluster_secrets.create_secrets(
            {name for node in nodes for name in (node.host, node.advertised) if name}
        )
        common_configs = {**node_security(secrets), **common_configs}
        credentials = cluster_secrets.scram_credentials(secrets)
        auth_properties = client_properties(secrets.authority, NODE, secrets.passwords[NODE])
        nodes = [node._replace(credentials=auth_properties) for node in nodes]
    configs = [
        node_configs.server_properties(nodes, node, cluster.directory(node.id).data, common_configs) for node in nodes
    ]
    _create_nodes(cluster, nodes, configs=configs, cluster_id=new_id(), config=config, credentials=credentials)
    if secure:
        for user in (ADMIN, USER):
            cluster.write_client_properties(user, client_properties(secrets.authority, user, secrets.passwords[user]))
        add_registry_to_client_properties(cluster)


def add_registry_to_client_properties(cluster: LocalCluster) -> None:
    """Add the schema registry of a secured cluster to the client.properties of its users. Raises Failure."""
    nodes = [read_node(directory) for directory in cluster.directories()]
    if nodes[0].credentials and (urls := node_configs.registry_urls(nodes).values()):
        for user in cluster.users():
            if os.path.exists(path := cluster.client_properties(user)):
                configs = properties.load(path)
                cluster.write_client_properties(user, configs | registry_properties(configs, urls))


def check_count(count: int) -> None:
    """Raise Failure unless `count`, the number of brokers to add, is at least 1."""
    if count < 1:
        raise Failure(f"--count {count}: the count must be at least 1.")


def add_brokers(cluster: LocalCluster, count: int, port: int | None, config: Mapping[str, str]) -> list[NodeDirectory]:
    """Write and format the directories of new brokers, with the configs of an existing one, and `config`.

    port  the port of the first new broker; None means the port after the last broker's
    Raises Failure.
    """
    check_count(count)
    directories = cluster.directories()
    nodes = [read_node(directory) for directory in directories]
    model = next(directory for directory, node in zip(directories, nodes, strict=True) if node.port is not None)
    first_id = cluster.next_node_id()
    new_nodes = node_configs.plan_new_brokers(
        nodes, range(first_id, first_id + count), port, local.port_allocator(nodes[0].host)
    )
    configs = [
        node_configs.configs_of_new_broker(model.load_configs(), node, cluster.directory(node.id).data, config)
        for node in new_nodes
    ]
    local.check_names([*nodes, *new_nodes])
    if (cluster_id := model.cluster_id) is None:
        raise Failure(f"The cluster id of {model.data} is unknown.", "Restore its meta.properties.")
    _create_nodes(cluster, new_nodes, configs, cluster_id, config)
    return [cluster.directory(node.id) for node in new_nodes]


def change_addresses(cluster: LocalCluster, addresses: NodeAddresses) -> None:
    """Move the nodes of a stopped cluster to the requested addresses, unless they already have them. Raises Failure."""
    directories = cluster.directories()
    before = tuple(map(read_node, directories))
    running = next((directory for directory in directories if directory.is_alive), None)
    if addresses.port == 0 and running:
        addresses = addresses._replace(port=None)  # any port is fine, so the nodes keep theirs
    if not _is_change(before, addresses):
        return
    if before[0].credentials and {addresses.host, addresses.advertised} - {None, before[0].host, before[0].advertised}:
        raise Failure(
            "The certificate of a secured cluster is only valid for the host names that it was created with.",
            "Wipe and recreate the cluster, or configure a keystore for the new name in each node's ssl.keystore.*.",
        )
    after = node_configs.assign_addresses(before, addresses, local.port_allocator(addresses.host or before[0].host))
    if after == before:
        return
    if running:
        raise Failure(
            f"Node {running.node} is {running.state().status}, but addresses can only be changed while the cluster is "
            "down.",
            f"First: kcli cluster down{dir_option(cluster)}",
        )
    local.check_names(after)
    local.check_ports(after, cluster)
    for directory, node in zip(directories, after, strict=True):
        directory.change_configs(node_configs.listener_configs(after, node))
    add_registry_to_client_properties(cluster)


def start_on_free_ports(cluster: LocalCluster) -> set[int]:
    """Start all nodes, retrying with new ports if another process takes a port meanwhile. Raises Failure."""
    directories = cluster.directories()
    if any(directory.is_alive for directory in directories):
        return local.start_nodes(directories)
    for _ in range(START_ATTEMPTS - 1):
        try:
            return local.start_nodes(directories)
        except PortTaken:
            local.kill_nodes(directories)
            change_addresses(cluster, NodeAddresses(port=0))
    return local.start_nodes(directories)


def remove_brokers(cluster: LocalCluster, directories: Sequence[NodeDirectory], *, force: bool) -> str:
    """Stop brokers, unregister them, and remove their directories. Returns remarks for the user.

    Unless `force`, raises Failure if the brokers hold replicas, or no other broker is running to check that.
    """
    others, bootstrap, with_replicas, only_there = _check_removal(cluster, directories, force=force)
    local.stop_nodes([directory for directory in directories if directory.is_alive])
    still_registered = [
        node for node in sorted(directory.node for directory in directories) if not _unregister(others, node)
    ]
    cluster.remove_nodes(directories)
    remarks = f"Replicas of {count_of(with_replicas, 'partition')} were removed, too.\n" if with_replicas else ""
    if only_there:
        remarks += f"{count_of(only_there, 'partition')} had no other replica: the records are lost.\n"
    return remarks + "".join(
        f"Node {node} is still registered. When the cluster runs: kcli cluster unregister --id {node}{bootstrap}\n"
        for node in still_registered
    )


def planned_removal(cluster: LocalCluster, directories: Sequence[NodeDirectory], *, force: bool) -> list[str]:
    """Return the changes that `remove_brokers` would make, for a dry run. Raises the same Failures."""
    removal = _check_removal(cluster, directories, force=force)
    changes = [f"remove node {directory.node} and its files" for directory in directories]
    if removal.with_replicas:
        changes.append(f"remove replicas of {count_of(removal.with_replicas, 'partition')}")
    if removal.only_there:
        changes.append(f"lose the records of {count_of(removal.only_there, 'partition')} without another replica")
    return changes


class _Removal(NamedTuple):
    """The impact of removing brokers from a cluster.

    `others` are the remaining nodes that run, and `bootstrap` is their --bootstrap-server option. `with_replicas`
    counts the partitions with a replica on the removed brokers, and `only_there` those with no other replica.
    """

    others: Sequence[LocalNode]
    bootstrap: str
    with_replicas: int
    only_there: int


def _check_removal(cluster: LocalCluster, directories: Sequence[NodeDirectory], *, force: bool) -> _Removal:
    ids = {directory.node for directory in directories}
    nodes = [read_node(directory) for directory in cluster.directories()]
    node_configs.check_removable(nodes, ids, dir_option(cluster))
    others = local.running_nodes([directory for directory in cluster.directories() if directory.node not in ids])
    topics = describe_topics(others)
    label = f"Node {min(ids)}" if len(ids) == 1 else f"Nodes {', '.join(map(str, sorted(ids)))}"
    if topics is None and not force:
        raise Failure(
            f"{label}: cannot check for replicas, because no other broker is running.",
            f"First: kcli cluster up{dir_option(cluster)}; or remove it with its data: --force",
        )
    bootstrap = f" --bootstrap-server {node_configs.bootstrap_servers([node for node in nodes if node.id not in ids])}"
    with_replicas, only_there = availability.partitions_on(topics or (), ids)
    if with_replicas and not force:
        drain = f"kcli reassign drain {' '.join(map(str, sorted(ids)))} --execute{bootstrap}"
        raise Failure(
            f"{label}: still holding replicas of {count_of(with_replicas, 'partition')}.",
            f"First: {drain}; or delete the replicas as well: --force",
        )
    return _Removal(others, bootstrap, with_replicas, only_there)


def _unregister(nodes: Sequence[LocalNode], broker: int) -> bool:
    """Unregister a broker, unless it is unregistered already. Returns False if no node could do that."""
    for node in nodes:
        try:
            with connect([node]) as admin:
                admin.unregister_broker(broker)
        except Unreachable:
            continue
        except BrokerError as error:
            if error.code != ErrorCode.BROKER_ID_NOT_REGISTERED:
                continue
        return True
    return False


def _is_change(nodes: Sequence[LocalNode], addresses: NodeAddresses) -> bool:
    """Whether the requested addresses differ from those that the nodes have now."""
    if addresses.port == 0 and any(local.port_conflict(node) for node in nodes):
        return True
    broker_port = min((node.port for node in nodes if node.port is not None), default=None)
    controller_port = min((node.controller_port for node in nodes if node.controller_port is not None), default=None)
    registry_port = next((node.registry_port for node in nodes if node.registry_port is not None), None)
    if addresses.registry_port == 0 and registry_port is None:
        return True
    current = NodeAddresses(broker_port, controller_port, nodes[0].host, nodes[0].advertised, registry_port)
    return any(requested not in (None, 0, value) for requested, value in zip(addresses, current, strict=True))


def check_configs(configs_by_file: Mapping[str, Mapping[str, str]], given: Mapping[str, str]) -> None:
    """Validate the nodes' configs, overridden by those that the user has `given`. Raises Failure.

    It warns once about each given config that is unknown, or that has no effect on kcli's server.
    """
    from kcli.server_files import storage, unknown_node_configs

    for line in unknown_node_configs(given):
        print_message(line)
    nodes = [storage.parse_node(format_properties(configs), path, given) for path, configs in configs_by_file.items()]
    for notice in dict.fromkeys(notice for node in nodes for notice in node.notices):
        print_message(notice)


def _create_nodes(
    cluster: LocalCluster,
    nodes: Sequence[LocalNode],
    configs: Sequence[Mapping[str, str]],
    cluster_id: str,
    config: Mapping[str, str],
    credentials: Sequence[ScramCredential] = (),
) -> None:
    """Write the directories of nodes, all or none. Raises Failure.

    configs   one mapping for each node
    config    the configs that the user specified, for messages
    """
    from kcli.server_files import features, new_id, storage

    local.check_ports(nodes, cluster)
    directories = [cluster.directory(node.id) for node in nodes]
    check_configs(dict(zip((directory.configs for directory in directories), configs, strict=True)), config)
    levels = features.new_cluster_levels(None, {}, unstable=False, dynamic_quorum=False)
    first_metadata = storage.FirstMetadata(levels, credentials)
    secret = bool(nodes[0].credentials)
    try:
        # The highest id first: after a crash, the missing ids show that the cluster is incomplete.
        for directory, own_configs in reversed([*zip(directories, configs, strict=True)]):
            meta = DirectoryMeta(cluster_id, directory.node, new_id())
            with writing(directory.data):
                os.makedirs(directory.path, mode=0o700 if secret else 0o777, exist_ok=True)
                storage.write_directory(directory.data, meta, first_metadata, wall_clock_ms())
            directory.write_configs(own_configs, secret=secret)  # last: a directory with configs counts as a node
    except BaseException:
        cluster.delete_directories(directories)
        raise
