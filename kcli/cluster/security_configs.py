"""The configs of a secured local cluster and of its clients.

Clients use TLS and SCRAM. So do brokers among themselves, as the user `node`; controllers recognize nodes by their
certificates. Keys and certificates are in the configs themselves, so that the cluster's directory can be moved.
"""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli.errors import Failure
from kcli_security import jaas

CLIENTS = "SASL_SSL"  # the client listener of a secured cluster
PLAIN = "PLAINTEXT"  # the client listener of an unsecured cluster
MECHANISM = "SCRAM-SHA-512"
NODE = "node"
ADMIN = "admin"
USER = "user"
JAAS = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="{}" password="{}";'
NODE_JAAS_CONFIG = f"listener.name.sasl_ssl.{MECHANISM.lower()}.sasl.jaas.config"


class Secrets(NamedTuple):
    """A cluster's CA certificate, key and certificate as PEM strings, and the password of each user."""

    authority: str
    key: str
    certificate: str
    passwords: Mapping[str, str]


def node_security(secrets: Secrets) -> dict[str, str]:
    """The security configs that all nodes share."""
    return {
        "listener.security.protocol.map": f"{CLIENTS}:{CLIENTS},CONTROLLER:SSL",
        "ssl.keystore.type": "PEM",
        "ssl.keystore.key": secrets.key,
        "ssl.keystore.certificate.chain": secrets.certificate,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.certificates": secrets.authority,
        "listener.name.controller.ssl.client.auth": "required",
        "listener.name.controller.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
        "security.inter.broker.protocol": CLIENTS,
        "sasl.enabled.mechanisms": MECHANISM,
        "sasl.mechanism.inter.broker.protocol": MECHANISM,
        NODE_JAAS_CONFIG: JAAS.format(NODE, secrets.passwords[NODE]),
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": f"User:{NODE};User:{ADMIN}",
    }


def client_properties(authority: str, user: str, password: str) -> dict[str, str]:
    """The client.properties of a user, for kcli and Java clients. `authority` is a certificate in PEM."""
    return _client_configs(authority, JAAS.format(user, password))


def registry_properties(client_configs: Mapping[str, str], urls: Iterable[str]) -> dict[str, str]:
    """Return schema registry client configs with the user name, password and truststore in `client_configs`."""
    credentials = jaas.options(client_configs.get("sasl.jaas.config", ""))
    return {
        "schema.registry.url": ",".join(urls),
        "basic.auth.credentials.source": "USER_INFO",
        "basic.auth.user.info": f"{credentials.get('username', '')}:{credentials.get('password', '')}",
        **{f"schema.registry.{name}": text for name, text in client_configs.items() if name.startswith("ssl.trust")},
    }


def password_of(client_configs: Mapping[str, str]) -> str:
    """The password in a user's client.properties; empty if it has none."""
    return jaas.options(client_configs.get("sasl.jaas.config", "")).get("password", "")


def authority_of(configs: Mapping[str, str]) -> str:
    """Return the CA certificate, in PEM, from a node's configs."""
    return configs["ssl.truststore.certificates"]


def check_user(name: str) -> None:
    """Check that a new user can have this name. Raises Failure."""
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._@-]*", name):
        raise Failure(f"'{name}' is not a valid username.", "Use only letters, digits, and . _ @ -")
    if name in (NODE, ADMIN):
        raise Failure(f"The username {name} is reserved for the cluster.", "Choose another name.")


def node_credentials(configs: Mapping[str, str]) -> Mapping[str, str]:
    """Return the client configs for authenticating to a node, from that node's configs; empty if it is not secured."""
    if NODE_JAAS_CONFIG not in configs:
        return {}
    if f"{CLIENTS}://" in configs["listeners"]:
        return _client_configs(configs["ssl.truststore.certificates"], configs[NODE_JAAS_CONFIG])
    return {"security.protocol": "SSL"} | {name: text for name, text in configs.items() if name.startswith("ssl.")}


def _client_configs(authority: str, jaas_entry: str) -> dict[str, str]:
    return {
        "security.protocol": CLIENTS,
        "sasl.mechanism": MECHANISM,
        "sasl.jaas.config": jaas_entry,
        "ssl.truststore.type": "PEM",
        "ssl.truststore.certificates": authority,
    }
