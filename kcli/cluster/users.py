"""Users of a secured local cluster."""

import hashlib
import secrets

from kcli.client import admin as admin_client
from kcli.client.model.quotas import NewScram
from kcli.cluster import security_configs
from kcli.cluster.cluster_health import connection_to
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.membership import add_registry_to_client_properties
from kcli.cluster.nodes import dir_option, read_node, running_nodes
from kcli.errors import BrokerError, Failure

ITERATIONS = 4096
SALT_BYTES = 20


def add_user(cluster: LocalCluster, user: str, *, renew: bool, dry_run: bool = False) -> str:
    """Create a user with a random password. Returns the path of its client.properties. Raises Failure.

    renew    give an existing user a new password
    dry_run  only check that it can be done
    """
    security_configs.check_user(user)
    directories = cluster.directories()
    if not read_node(directories[0]).credentials:
        raise Failure(
            "The cluster is not secured, so it has no users.",
            "To create a secured one: kcli cluster up --secure --dir NEW_DIR",
        )
    brokers = [node for node in running_nodes(directories) if node.port is not None]
    if not brokers:
        raise Failure(
            "Cannot create a user, because no broker is running.", f"First: kcli cluster up{dir_option(cluster)}"
        )
    password = secrets.token_urlsafe(18)
    salt = secrets.token_bytes(SALT_BYTES)
    salted_password = hashlib.pbkdf2_hmac("sha512", password.encode(), salt, ITERATIONS)
    credential = NewScram(security_configs.MECHANISM, ITERATIONS, salt, salted_password)
    with admin_client.connect(connection_to(brokers)) as admin:
        existing = admin.describe_user_scram_credentials([user]).get(user)
        if isinstance(existing, BrokerError):
            raise existing
        if existing and not renew:
            raise Failure(f"User {user} already exists.", "--renew replaces its password.")
        if dry_run:
            return cluster.client_properties(user)
        admin.alter_user_scram_credentials(user, [credential], [])
    authority = security_configs.authority_of(directories[0].load_configs())
    cluster.write_client_properties(user, security_configs.client_properties(authority, user, password))
    add_registry_to_client_properties(cluster)
    return cluster.client_properties(user)
