"""Finds the schema registry of a cluster: from the client's configs, or the registry that a local cluster runs.

For reading, a directory may replace the registry: a file:// URL in the configs, or the schemas of a local clone.
"""

import ipaddress
import os
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from kcli import guard
from kcli.client import admin as admin_client
from kcli.client.connection import Connection
from kcli.client.connection.registry_configs import URL, parse_urls
from kcli.client.model import ConfigResource
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS
from kcli.errors import BrokerError, ConfigurationError, Failure
from kcli.files.user_directories import CLONE_SCHEMAS
from kcli.records.registry import SchemaSource
from kcli.system.input_files import path_of_file_url
from kcli.system.support import local_cluster_advice
from kcli.text.shell_commands import quoted

if TYPE_CHECKING:
    from kcli.records.registry.client import RegistryClient
    from kcli.records.registry.directory import DirectoryReader

LISTENER = "schema.registry.listener"  # a config of kcli's brokers
LOG_DIRS = "log.dirs"
DIRECTORY_URL = "file://"
ALL_ADDRESSES = ("", "0.0.0.0", "[::]")
HOW_TO_NAME_ONE = f"Configure one with kcli context set NAME --schema-registry URL, or --command-property {URL}=URL."


def schema_source(connection: Connection) -> SchemaSource | None:
    """Return the registry or directory with this cluster's schemas, or None.

    Raises ConfigurationError if a config is invalid.
    """
    url = connection.configs.get(URL)
    if url is None:
        brokers = _local_brokers(connection)
        path = _directory_of_clone(brokers)
        registry = _local_registry(connection, brokers)
        if path is None:
            return registry
        if registry is not None:
            from kcli.records.registry.directory import DirectoryWithRegistry

            return DirectoryWithRegistry(path, registry)
        url = DIRECTORY_URL + path
    if not url.startswith(DIRECTORY_URL):
        return find_registry(connection)
    from kcli.records.registry.directory import SchemaDirectory

    return SchemaDirectory.existing(path_of_file_url(url))


def find_registry(connection: Connection) -> RegistryClient | None:
    """The registry of the cluster, if one is known. Raises ConfigurationError for an invalid config."""
    url = connection.configs.get(URL)
    if url is None:
        return _local_registry(connection, _local_brokers(connection))
    if url.startswith(DIRECTORY_URL):
        raise ConfigurationError(
            f"{url} is a directory, which can only be used to decode and encode records", HOW_TO_NAME_ONE
        )
    return _client(connection, connection.configs) if url else None  # an empty address turns it off


def _client(connection: Connection, configs: Mapping[str, str]) -> RegistryClient:
    from kcli.records.registry.client import RegistryClient  # HTTP is slow to import

    if connection.route.namespace and connection.pin and connection.pin.cluster_id:
        _check_cluster_id(connection, configs[URL])
    return RegistryClient(configs, partial(guard.approve_change, connection))


def _check_cluster_id(connection: Connection, urls: str) -> None:
    """Under another kubeconfig, a service is another cluster's registry. Only a broker can reveal that."""
    from kcli.client.connection.registry_addresses import address_of  # few commands need it

    if any(connection.route.to_registry(address_of(url)).namespace for url in parse_urls(urls)):
        with admin_client.connect(connection) as admin:
            admin.describe_cluster()


def require_registry(connection: Connection) -> RegistryClient:
    """The client for the cluster's registry.

    Raises ConfigurationError if no registry is known, or Unreachable if the cluster is local and down.
    """
    registry = find_registry(connection)
    if registry is None:
        advice = HOW_TO_NAME_ONE
        if URL not in connection.configs and _is_local(connection):
            with admin_client.connect(connection) as admin:
                admin.describe_cluster()  # raises if the cluster is down, which is the real problem then
            brokers = _local_brokers(connection)
            if directory := _directory_of_clone(brokers):
                raise _only_a_directory(connection, directory)
            restart = _restart_with_registry(_cluster_directory(brokers) or "DIR")
            advice += local_cluster_advice(f" To enable it in a local cluster: {restart}")
        raise ConfigurationError(
            f"No schema registry is configured for the cluster at {connection.description}", advice
        )
    return registry


def readable_registry(connection: Connection) -> RegistryClient | DirectoryReader:
    """Return the cluster's registry for read-only commands, or a schema directory if the cluster has no registry."""
    from kcli.records.registry.directory import DirectoryReader, DirectoryWithRegistry, SchemaDirectory

    source = schema_source(connection)
    if isinstance(source, SchemaDirectory) and not isinstance(source, DirectoryWithRegistry):
        return DirectoryReader(source)
    return require_registry(connection)


def _only_a_directory(connection: Connection, path: str) -> ConfigurationError:
    return ConfigurationError(
        f"The clone at {connection.named} has no schema registry, only a read-only schema directory",
        f"To start a registry with these schemas: {_restart_with_registry(os.path.dirname(path))}",
    )


def _restart_with_registry(cluster_directory: str) -> str:
    option = f"--dir {quoted(cluster_directory)}"
    return f"kcli cluster down {option}; kcli cluster up --schema-registry {option}"


class _LocalBroker(NamedTuple):
    host: str
    configs: Mapping[str, str]


def _local_brokers(connection: Connection) -> list[_LocalBroker]:
    """Return the brokers of a local cluster, with the configs that locate its schemas.

    Remote clusters are not queried.
    """
    if not _is_local(connection):
        return []
    # The registry of a secured cluster requires authentication, and is specified in the client configs.
    is_secured = connection.configs.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT"
    try:
        with admin_client.connect(connection) as admin, admin.within(SILENCE_LIMIT_MS):
            hosts = {ConfigResource("broker", str(node.id)): node.host for node in admin.describe_cluster().brokers}
            configs_by_broker = admin.describe_configs([*hosts], [LOG_DIRS] if is_secured else [LISTENER, LOG_DIRS])
    except Failure:  # the command's own requests report a cluster that does not respond
        return []
    return [
        _LocalBroker(hosts[broker], {config.name: config.value for config in configs if config.value})
        for broker, configs in configs_by_broker.items()
        if not isinstance(configs, BrokerError)
    ]


def _local_registry(connection: Connection, brokers: Sequence[_LocalBroker]) -> RegistryClient | None:
    """Return a client for the registry that local brokers serve, or None.

    The client gets no credentials, since any in the client configs are meant for another registry.
    """
    urls = [_url(broker.configs[LISTENER], broker.host) for broker in brokers if LISTENER in broker.configs]
    return _client(connection, {URL: ",".join(urls), **connection.route.configs}) if urls else None


def _directory_of_clone(brokers: Sequence[_LocalBroker]) -> str | None:
    """Return the directory of schemas saved when this local cluster was cloned from another cluster, or None.

    It is next to the node directories (DIR/node-0/data), and has the schema ids that the cloned records contain.
    """
    cluster_directory = _cluster_directory(brokers)
    directory = cluster_directory and os.path.join(cluster_directory, CLONE_SCHEMAS)
    return directory if directory and os.path.isdir(directory) else None


def _cluster_directory(brokers: Sequence[_LocalBroker]) -> str | None:
    """Return the --dir of these brokers; None if their logs are not where `kcli cluster` puts them."""
    for broker in brokers:
        data = broker.configs.get(LOG_DIRS, "").partition(",")[0]
        directory, node = os.path.split(os.path.dirname(data))
        if os.path.isabs(directory) and node.startswith("node-"):
            return directory
    return None


def _url(listener: str, broker_host: str) -> str:
    host, _, port = listener.removeprefix("http://").rpartition(":")
    if host in ALL_ADDRESSES:
        host = f"[{broker_host}]" if ":" in broker_host else broker_host
    return f"http://{host}:{port}"


def _is_local(connection: Connection) -> bool:
    return not connection.route.namespace and all(_is_loopback(host) for host, _ in connection.bootstrap)


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"
