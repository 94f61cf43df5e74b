"""kcli cluster up, down, wipe: a local cluster as a whole."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

import click

from kcli.client.connection import contexts
from kcli.cluster import api_versions as offered_versions
from kcli.cluster import membership, node_settings, status_text
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_folder import PAUSED
from kcli.cluster.node_settings import CONTROLLER_OFFSET, HOST, NodeAddresses
from kcli.cluster.security_settings import ADMIN
from kcli.command_line import argparse4j, dry_runs, options
from kcli.command_line.confirmation import ask
from kcli.command_line.prompts import can_prompt
from kcli.commands.cluster import clone, cluster_folder
from kcli.commands.cluster.cluster_folder import cluster_at, dir_option, existing_cluster
from kcli.commands.cluster.foreground import foreground_option
from kcli.errors import Failure
from kcli.manifests.option import manifest_option
from kcli.printing import terminal_columns
from kcli.report import Report
from kcli.text.units import count_of
from kcli_protocol.properties import format_properties

if TYPE_CHECKING:
    from kcli.manifests.initial_manifest import InitialManifest

EXAMPLES = """
    kcli cluster up --brokers 4
    kcli cluster up --port 19092 --dir /tmp/other
    kcli cluster up --manifest kafka.yaml
    kcli cluster up --api-versions 2.8
    kcli cluster up --from prod --topic orders --since -2h --group billing
    kcli clone prod -t orders --last 1000 --dir /tmp/clone
"""

USUAL_PORT = -1  # --schema-registry without a value


@click.command(cls=argparse4j.Tool, examples=EXAMPLES)
@click.option(
    "--brokers",
    type=options.INT,
    metavar="N",
    help="Number of brokers. Default: 1, or as many as --manifest needs. Brokers are added to an existing cluster "
    "that has fewer.",
)
@cluster_folder.controllers_option
@click.option(
    "--port",
    type=options.INT,
    metavar="P",
    help=f"Port of the first broker; the others use P+1, P+2 and so on. Default: {node_settings.DEFAULT_PORT}; 0: any "
    "free ports. Changes the ports of an existing, stopped cluster.",
)
@click.option(
    "--controller-port",
    type=options.INT,
    metavar="P",
    help="Port of the first controller; the others use P+1, P+2 and so on. Default: the broker's port plus "
    f"{CONTROLLER_OFFSET}, or any free port.",
)
@click.option(
    "--host",
    metavar="HOST",
    help=f"The address to listen on; 0.0.0.0: all interfaces. Default: {HOST}.",
)
@click.option(
    "--advertised-host",
    metavar="HOST",
    help="The host name that brokers advertise to clients. Default: --host, or localhost.",
)
@click.option(
    "--secure",
    is_flag=True,
    help="Create the cluster with TLS, SASL and ACLs. The client properties are in DIR/admin.properties and "
    "DIR/user.properties.",
)
@click.option(
    "--schema-registry",
    "registry_port",
    type=options.INT,
    cls=options.OptionalValue,
    bare=str(USUAL_PORT),
    metavar="[PORT]",
    help="Serve a schema registry on each broker, at PORT, PORT+1 and so on. Default: "
    f"{node_settings.DEFAULT_REGISTRY_PORT}; 0: any free ports. An existing cluster must be stopped first.",
)
@cluster_folder.api_versions_option
@dir_option
@cluster_folder.config_option
@clone.clone_options
@manifest_option
@foreground_option
@options.output
def up(
    brokers: int | None,
    controllers: int | None,
    port: int | None,
    controller_port: int | None,
    host: str | None,
    advertised_host: str | None,
    secure: bool,
    registry_port: int | None,
    api_versions: str | None,
    path: str | None,
    config: Sequence[str],
    clone_request: clone.Request | None,
    initial_manifest: "InitialManifest | None",
) -> Report:
    """Start the local cluster, creating it if needed, and wait until all nodes serve clients.

    Ctrl-C during startup stops the nodes that this command started. With --from, it first clones topics from another
    cluster; kcli cluster pull updates them later.
    """
    cluster = cluster_at(path)
    settings = node_settings.parse_config(config)
    release = None if api_versions is None else offered_versions.parse_release(api_versions)
    with cluster.locked():
        if clone_request:  # it is repeated after an interruption at any moment
            cluster.remove_unfinished()
        if missing := cluster.missing_settings_file():
            raise Failure(
                f"{missing} is missing: the cluster is incomplete.",
                f"Restore it, or delete {cluster.path} and recreate the cluster.",
            )
        is_new = not cluster.folders()
        places = NodeAddresses(
            port, controller_port, host, advertised_host, _registry_port(cluster, registry_port, port)
        )
        if not is_new:
            changes_release = api_versions is not None and release != offered_versions.offered_release(cluster)
            if clone_request or settings or changes_release or (brokers or 0) > _count_brokers(cluster):
                cluster_folder.approve_change(cluster)
            if secure and not local.read_node(cluster.folders()[0]).login:
                raise Failure(
                    "--secure: the existing cluster is not secured.", "Create another one with --dir, or wipe this one."
                )
            if changes_release:
                offered_versions.offer_release(cluster, release)
            _change(cluster, brokers, controllers, places, settings)
        else:
            free_port = local.port_allocator(host or node_settings.HOST)
            needed = initial_manifest.brokers if initial_manifest else 1
            nodes = node_settings.plan_nodes(needed if brokers is None else brokers, controllers, places, free_port)
            # Metrics need no password, so a secured cluster has them only if the user asks for them.
            metrics = {} if secure else {node_settings.METRICS: f"{node_settings.HOST}:0"}
            membership.create_cluster(cluster, nodes, metrics | settings, secure=secure)
            offered_versions.offer_release(cluster, release)
        cloned = clone_request and clone.fill(cluster, clone_request, is_new=is_new)
        has_started = membership.start_on_free_ports(cluster) if port == 0 else local.start_nodes(cluster.folders())
        cluster.set_nodes_to_restart(())
        folders = cluster.folders()
        nodes = tuple(map(local.read_node, folders))
    bootstrap = node_settings.bootstrap_servers(nodes)
    text = f"The cluster is up{'' if has_started else ' already'}: {count_of(len(nodes), 'node')}."
    paused = [str(folder.node) for folder in folders if folder.state().status == PAUSED]
    if paused:
        text += f" Paused: {', '.join(paused)} (kcli cluster resume NODE)."
    admin_properties = cluster.client_properties(ADMIN) if nodes[0].login else None
    text = status_text.up(
        cluster.path,
        bootstrap,
        text,
        dir_option=local.dir_option(cluster),
        is_default=contexts.leads_to(bootstrap) and admin_properties is None,
        admin_properties=admin_properties,
        registry_urls=[*node_settings.registry_urls(nodes).values()],
        columns=terminal_columns(),
    )
    text += offered_versions.status_line(cluster)
    if cloned:  # the commands that follow would otherwise go to the source, unnoticed
        text += cluster_folder.other_target(bootstrap)
    report = clone.report(cluster, cloned, text)
    return initial_manifest.apply_to_local(report, nodes, admin_properties) if initial_manifest else report


def _registry_port(cluster: LocalCluster, requested: int | None, broker_port: int | None) -> int | None:
    """Without a PORT, a registry stays where it is; a new one takes any free port if the brokers do."""
    if requested != USUAL_PORT:
        return requested
    if any(local.read_node(folder).registry_port for folder in cluster.folders()):
        return None
    return 0 if broker_port == 0 else node_settings.DEFAULT_REGISTRY_PORT


def _count_brokers(cluster: LocalCluster) -> int:
    return sum(local.read_node(folder).port is not None for folder in cluster.folders())


def _change(
    cluster: LocalCluster, brokers: int | None, controllers: int | None, places: NodeAddresses, settings: dict[str, str]
) -> None:
    """Apply the options to an existing cluster. Raises Failure: that is not possible."""
    nodes = [local.read_node(folder) for folder in cluster.folders()]
    node_settings.check_counts(nodes, brokers, controllers)
    _change_settings(cluster, settings)
    membership.change_addresses(cluster, places)
    missing_brokers = 0 if brokers is None else brokers - _count_brokers(cluster)
    if missing_brokers > 0:
        membership.add_brokers(cluster, missing_brokers, None, settings)


def _change_settings(cluster: LocalCluster, settings: dict[str, str]) -> None:
    """Change settings of all nodes. Raises Failure: a value is invalid, or a node runs with other settings."""
    from kcli.server_files import storage

    membership.warn_unknown_settings(settings)
    for folder in cluster.folders():
        current = folder.load_settings()
        changes = node_settings.config_of_node(settings, folder.node)
        if current | changes == current:
            continue
        if folder.is_alive:
            raise Failure(
                f"--config: node {folder.node} is {folder.state().status}, and configs are only read at startup.",
                f"First: kcli cluster down{local.dir_option(cluster)}",
            )
        storage.parse_node(format_properties(current | changes), folder.settings, changes)
        folder.change_settings(changes)


@click.command(cls=argparse4j.Tool, examples="kcli cluster down")
@dir_option
@options.output
def down(path: str | None) -> Report:
    """Stop all nodes with a controlled shutdown, and keep their data."""
    cluster = existing_cluster(path)
    with cluster.locked():
        running = [folder for folder in cluster.folders() if folder.is_alive]
        cluster.set_nodes_to_restart(())
        local.stop_nodes(running)
    text = "".join(f"Node {folder.node} stopped.\n" for folder in running) or "Nothing is running.\n"
    return cluster_folder.report(cluster, text)


@click.command(cls=argparse4j.Tool, examples="kcli cluster wipe --yes")
@options.dry_run
@options.yes
@dir_option
@options.output
def wipe(dry_run: bool, yes: bool, path: str | None) -> Report:
    """Delete a stopped cluster and all its data."""
    cluster = cluster_folder.existing_cluster(path) if dry_run else cluster_folder.cluster_to_change(path)
    with cluster.locked():
        running = next((folder for folder in cluster.folders() if folder.is_alive), None)
        if running:
            raise Failure(
                f"Node {running.node} is {running.state().status}.",
                f"First: kcli cluster down{local.dir_option(cluster)}",
            )
        if dry_run:
            return dry_runs.report([f"remove {cluster.path} with all its data"])
        if not yes and can_prompt() and not ask("Remove the cluster and all its data?", where=cluster.path):
            raise click.Abort
        external_directories = cluster.external_directories()
        cluster.remove()
    text = f"Removed {cluster.path}.\n"
    text += "".join(f"Not removed, as it is outside the cluster's directory: {path}\n" for path in external_directories)
    return Report(text, {"removed": cluster.path})
