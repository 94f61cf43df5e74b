"""Finds the schema registry of a cluster: the one in the client's settings, or the one that a local cluster runs."""

import ipaddress
from typing import TYPE_CHECKING

from kcli import client
from kcli.connection import Connection
from kcli.connection.registry_settings import URL
from kcli.errors import Failure, Refused, Setup
from kcli.model import ConfigResource
from kcli.registry import SchemaSource

if TYPE_CHECKING:
    from kcli.registry.client import RegistryClient

LISTENER = "schema.registry.listener"  # a setting of kcli's brokers
LOOKUP_TIMEOUT_MS = 3_000
ALL_ADDRESSES = ("", "0.0.0.0", "[::]")
HOW_TO_NAME_ONE = f"Name one: kcli context set NAME --schema-registry URL, or --command-property {URL}=URL."


def schema_source(connection: Connection) -> SchemaSource | None:
    """Where the schemas of this cluster's records are; None: nowhere. Raises Setup: a setting is invalid."""
    return find_registry(connection)


def find_registry(connection: Connection) -> "RegistryClient | None":
    """None: the cluster has no known registry. Raises Setup: a setting is invalid."""
    if URL in connection.settings:
        settings = connection.settings if connection.settings[URL] else None  # an empty address turns it off
    else:
        urls = _local_urls(connection)
        settings = {URL: ",".join(urls)} if urls else None  # without the login, which was meant for another registry
    if settings is None:
        return None
    from kcli.registry.client import RegistryClient  # HTTP is slow to import

    return RegistryClient(settings)


def require_registry(connection: Connection) -> "RegistryClient":
    """Raises Setup: the cluster has no known registry."""
    registry = find_registry(connection)
    if registry is None:
        raise Setup(f"No schema registry is known for the cluster at {connection.named}", HOW_TO_NAME_ONE)
    return registry


def _local_urls(connection: Connection) -> list[str]:
    """The registries that the brokers of a cluster on this machine run. Other clusters are not asked.

    Nor are secured ones: their registry needs a login, and is named in their client settings.
    """
    is_secured = connection.settings.get("security.protocol", "PLAINTEXT").upper() != "PLAINTEXT"
    if is_secured or not all(_is_loopback(host) for host, _ in connection.bootstrap):
        return []
    try:
        with client.connect(connection) as admin, admin.within(LOOKUP_TIMEOUT_MS):
            hosts = {ConfigResource("broker", str(node.id)): node.host for node in admin.describe_cluster().brokers}
            answers = admin.describe_configs([*hosts], [LISTENER])
    except Failure:  # the command's own requests report a cluster that does not answer
        return []
    return [
        _url(setting.value, hosts[broker])
        for broker, settings in answers.items()
        if not isinstance(settings, Refused)
        for setting in settings
        if setting.name == LISTENER and setting.value
    ]


def _url(listener: str, broker_host: str) -> str:
    host, _, port = listener.removeprefix("http://").rpartition(":")
    if host in ALL_ADDRESSES:
        host = f"[{broker_host}]" if ":" in broker_host else broker_host
    return f"http://{host}:{port}"


def _is_loopback(host: str) -> bool:
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"
