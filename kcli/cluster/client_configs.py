"""The configs with which an application's Kafka clients connect to a local cluster."""

import os

from kcli.client.connection import properties
from kcli.cluster import node_configs, security_configs
from kcli.cluster.local_cluster import CERTIFICATE, LocalCluster
from kcli.cluster.nodes import read_node
from kcli.errors import Failure


def librdkafka_config(
    cluster: LocalCluster, user: str = security_configs.ADMIN, password: str | None = None
) -> dict[str, str]:
    """Return a librdkafka config with bootstrap.servers and, if needed, credentials. Raises Failure.

    password  None means the password in the user's client.properties
    """
    nodes = [read_node(directory) for directory in cluster.directories()]
    config = {"bootstrap.servers": node_configs.bootstrap_servers(nodes)}
    if not nodes[0].credentials:
        return config
    if password is None:
        password = security_configs.password_of(properties.load(stored_properties(cluster, user)))
    return config | {
        "security.protocol": security_configs.CLIENTS,
        "ssl.ca.location": os.path.join(cluster.path, CERTIFICATE),
        "sasl.mechanism": security_configs.MECHANISM,
        "sasl.username": user,
        "sasl.password": password,
    }


def stored_properties(cluster: LocalCluster, user: str) -> str:
    """Return the path of the client properties of a secured cluster's user. Raises Failure if there are none."""
    if user not in (users := cluster.users()):
        raise Failure(f"The cluster has no stored password for '{user}', only for {' and '.join(users)}.")
    return cluster.client_properties(user)
