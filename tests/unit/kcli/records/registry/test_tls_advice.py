"""The advice for a rejected certificate of a schema registry, or of its OAuth endpoint."""

import time
from datetime import UTC, datetime
from pathlib import Path

import pytest

from kcli.cluster import certificate_authority
from kcli.errors import ConfigurationError
from kcli.records.registry import RegistryUnreachable
from kcli.records.registry.client import RegistryClient
from kcli.records.registry.connection import RegistryConnection
from tests.support.servers.authorization_server import CLIENT, SECRET, authorization_server

TRUSTSTORE = "schema.registry.ssl.truststore.location"


def write_stores(directory: Path, host: str = "127.0.0.1", issued: datetime | None = None) -> tuple[str, str]:
    """Return the paths of a server's keystore, and of a truststore with its private CA."""
    authority = certificate_authority.create("tests")
    (directory / "key.pem").write_text(certificate_authority.issue(authority, "server", [host], issued))
    (directory / "ca.pem").write_text(authority.certificate)
    return str(directory / "key.pem"), str(directory / "ca.pem")


def test_the_advised_truststore_applies_to_the_oauth_endpoint(tmp_path, monkeypatch):
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    keystore, truststore = write_stores(tmp_path)
    with authorization_server(keystore) as server:
        configs = {
            "schema.registry.url": server.url,
            "bearer.auth.issuer.endpoint.url": server.url,
            "bearer.auth.client.id": CLIENT,
            "bearer.auth.client.secret": SECRET,
        }
        with pytest.raises(ConfigurationError) as raised:
            RegistryConnection(configs).headers()
        assert TRUSTSTORE in raised.value.advice
        assert RegistryConnection(configs | {TRUSTSTORE: truststore}).headers()["Authorization"].startswith("Bearer ")


@pytest.mark.parametrize(
    ("certificate", "is_trusted", "advice"),
    [
        ({}, False, TRUSTSTORE),
        ({"host": "other.example"}, True, "use a host name"),
        ({"issued": datetime(1990, 1, 1, tzinfo=UTC)}, True, "Check the dates"),
    ],
)
def test_a_truststore_is_advised_only_for_an_unknown_ca(tmp_path, monkeypatch, certificate, is_trusted, advice):
    monkeypatch.setattr(time, "sleep", lambda seconds: None)
    keystore, truststore = write_stores(tmp_path, **certificate)
    trust = {TRUSTSTORE: truststore} if is_trusted else {}
    with authorization_server(keystore) as server, pytest.raises(RegistryUnreachable) as raised:
        RegistryClient({"schema.registry.url": server.url} | trust).subjects()
    assert advice in raised.value.advice
