"""TLS sessions, with certificates from openssl."""

import socket
import ssl
import struct
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.transport import sockets
from kcli.client.transport.deadlines import Deadline, receive
from kcli.errors import ConfigurationError
from tests.support.machines.systems import need_program
from tests.support.server_parts.sasl_frames import DONE, VERSIONS, WELCOME, broker, plain


def connect(address: tuple[str, int], configs: Mapping[str, str], timeout_s: float) -> socket.socket:
    return sockets.open_session(address, configs, timeout_s).socket


@pytest.fixture(scope="session")
def identity(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """A key and a certificate for localhost, trusted only by these tests."""
    need_program("openssl")
    directory = tmp_path_factory.mktemp("tls")
    key, certificate = directory / "key.pem", directory / "certificate.pem"
    subprocess.run(
        [
            *(
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:P-256",
                "-nodes",
                "-days",
                "2",
            ),
            *("-pkeyopt", "ec_param_enc:named_curve"),  # not the default of the LibreSSL in macOS
            *("-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"),
            *("-keyout", str(key), "-out", str(certificate)),
        ],
        check=True,
        capture_output=True,
    )
    return key, certificate


def test_sasl_ssl_authenticates_over_tls(identity: tuple[Path, Path]) -> None:
    key, certificate = identity
    configs = plain() | {"security.protocol": "SASL_SSL", "ssl.truststore.location": str(certificate)}
    with (
        broker(VERSIONS, WELCOME, DONE, key=key, certificate=certificate) as (port, got),
        connect(("localhost", port), configs, 5) as opened,
    ):
        assert isinstance(opened, ssl.SSLSocket)
    assert len(got) == 3


def test_truststore_certificates_can_be_inline_in_the_config(identity: tuple[Path, Path]) -> None:
    key, certificate = identity
    configs = plain() | {"security.protocol": "SASL_SSL", "ssl.truststore.certificates": certificate.read_text()}
    with broker(VERSIONS, WELCOME, DONE, key=key, certificate=certificate) as (port, _):
        connect(("localhost", port), configs, 5).close()


@pytest.mark.parametrize(
    ("host", "trust", "check", "fails"),
    [
        ("localhost", True, {}, False),
        ("127.0.0.1", True, {}, True),
        ("127.0.0.1", True, {"ssl.endpoint.identification.algorithm": ""}, False),
        ("localhost", False, {}, True),
        ("localhost", False, {"ssl.endpoint.identification.algorithm": ""}, True),
    ],
)
def test_broker_certificate_must_be_trusted_and_match_the_hostname(
    host: str, trust: bool, check: Mapping[str, str], fails: bool, identity: tuple[Path, Path]
) -> None:
    key, certificate = identity
    configs = {"security.protocol": "SSL", **check} | ({"ssl.truststore.location": str(certificate)} if trust else {})
    with broker(b"", key=key, certificate=certificate) as (port, _):
        if fails:
            with pytest.raises(ConfigurationError, match=rf"TLS with {host}:\d+ failed: "):
                connect((host, port), configs, 5)
        else:
            connect((host, port), configs, 5).close()


@pytest.mark.parametrize(
    ("overrides", "version"),
    [({}, "TLSv1.3"), ({"ssl.enabled.protocols": "TLSv1.2"}, "TLSv1.2"), ({"ssl.protocol": "TLSv1.2"}, "TLSv1.2")],
)
def test_tls_version_follows_ssl_protocol_configs(
    overrides: dict[str, str], version: str, identity: tuple[Path, Path]
) -> None:
    key, certificate = identity
    configs = {"security.protocol": "SSL", "ssl.truststore.location": str(certificate)} | overrides
    with (
        broker(key=key, certificate=certificate) as (port, _),
        connect(("localhost", port), configs, 5) as opened,
    ):
        assert isinstance(opened, ssl.SSLSocket)
        assert opened.version() == version


def test_client_presents_its_certificate_for_mutual_tls(identity: tuple[Path, Path], tmp_path: Path) -> None:
    key, certificate = identity
    both = tmp_path / "both.pem"
    both.write_text(key.read_text() + certificate.read_text())
    trust = {"security.protocol": "SSL", "ssl.truststore.location": str(certificate)}
    inline = {"ssl.keystore.key": key.read_text(), "ssl.keystore.certificate.chain": certificate.read_text()}
    for ours in ({"ssl.keystore.location": str(both)}, inline):
        with (
            broker(b"hello", key=key, certificate=certificate, clients=certificate) as (port, _),
            connect(("localhost", port), trust | ours, 5) as opened,
        ):
            opened.sendall(struct.pack(">i", 0))
            assert receive(opened, 13, Deadline(5)).endswith(b"hello")


def test_missing_client_certificate_is_reported_as_certificate_required(identity: tuple[Path, Path]) -> None:
    """With TLS 1.3 the rejection comes after the handshake, when the connection seems to work."""
    key, certificate = identity
    configs = {"security.protocol": "SSL", "ssl.truststore.location": str(certificate)}
    with (
        broker(b"hello", key=key, certificate=certificate, clients=certificate) as (port, _),
        connect(("localhost", port), configs, 5) as opened,
        pytest.raises(ssl.SSLError) as rejected,
    ):
        opened.recv(1)
    failure = sockets.closed_connection(("localhost", port), configs, ClusterPin(), "ApiVersions", rejected.value)
    assert isinstance(failure, ConfigurationError)
    assert failure.message.endswith("rejects this client: certificate required")
