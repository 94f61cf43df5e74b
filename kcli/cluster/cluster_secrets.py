"""The certificates and passwords of a new secured cluster."""

import os
import socket
from collections.abc import Collection
from secrets import token_urlsafe

from kcli.client.connection.routes import LOOPBACK
from kcli.client.model.nodes import ScramCredential
from kcli.cluster import certificate_authority
from kcli.cluster.security_configs import ADMIN, MECHANISM, NODE, USER, Secrets
from kcli.server_files import plan as storage

CERTIFICATE_BEGIN = "-----BEGIN CERTIFICATE-----"


def create_secrets(hosts: Collection[str]) -> Secrets:
    """Generate the certificates and user passwords of a new secured cluster.

    `hosts` has the names and addresses that clients use for the nodes. This machine's own names are added.
    """
    authority = certificate_authority.create("kcli cluster")
    names = {*LOOPBACK, socket.gethostname(), *hosts} - {"", "0.0.0.0", "::"}
    key, certificate = certificate_authority.issue(authority, NODE, sorted(names)).split(CERTIFICATE_BEGIN, 1)
    passwords = {user: token_urlsafe(18) for user in (NODE, ADMIN, USER)}
    return Secrets(authority.certificate, key, f"{CERTIFICATE_BEGIN}{certificate}", passwords)


def scram_credentials(secrets: Secrets) -> list[ScramCredential]:
    """Return the users' SCRAM credentials, for the bootstrap records of the cluster's metadata log."""
    texts = [f"{MECHANISM}=[name={user},password={password}]" for user, password in secrets.passwords.items()]
    return [storage.parse_credential(text, lambda: os.urandom(20)) for text in texts]
