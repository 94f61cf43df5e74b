"""Connections with TLS, PLAIN and SCRAM, and rejected configs."""

import gc
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import threading
from collections.abc import Callable, Mapping
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from kcli.client.admin.blocking_connection import BlockingConnection, Ports
from kcli.client.pipeline.handshake import open_connection
from kcli.client.transport import sockets
from kcli.client.transport.deadlines import Deadline, receive
from kcli.errors import ConfigurationError, HungUp, Unreachable
from tests.support.server_parts.sasl_frames import DONE, VERSIONS, WELCOME, broker, plain


@pytest.mark.parametrize(
    ("configs", "complaint"),
    [
        ({"security.protocol": "TLS"}, "security.protocol: TLS is not one of PLAINTEXT, SSL"),
        ({"security.protocol": "SASL_PLAINTEXT"}, "sasl.mechanism is not set"),
        ({"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "DIGEST-MD5"}, "DIGEST-MD5 is not supported"),
        (
            {
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "OAUTHBEARER",
                "sasl.login.callback.handler.class": "a.OAuthBearerLoginCallbackHandler",
            },
            "sasl.oauthbearer.token.endpoint.url is not set",
        ),
        ({"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN"}, "sasl.jaas.config has no username"),
        ({"security.protocol": "SSL", "ssl.truststore.type": "BCFKS"}, "ssl.truststore.type=BCFKS is not supported"),
        ({"security.protocol": "SSL", "ssl.keystore.key": "x"}, "ssl.keystore.key contains no PEM data"),
        ({"security.protocol": "SSL", "ssl.truststore.certificates": "x"}, "certificates has no certificate"),
        ({"security.protocol": "SSL", "ssl.truststore.location": "/no"}, "Cannot use the TLS files /no: "),
        (
            {"security.protocol": "SSL", "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256"},
            "ssl.cipher.suites lists only some TLS 1.3 cipher suites",
        ),
        ({"security.protocol": "SSL", "ssl.enabled.protocols": "TLSv1"}, "=TLSv1 leaves no TLS version"),
        ({"send.buffer.bytes": "1k"}, "Invalid value 1k for configuration send.buffer.bytes: Not a number of type INT"),
        ({"receive.buffer.bytes": "0"}, "Value must be above 0, or -1"),
        ({"receive.buffer.bytes": "-2"}, "configuration receive.buffer.bytes: Value must be above 0, or -1"),
        (plain() | {"sasl.login.class": "x.Login"}, "sasl.login.class is not supported"),
    ],
)
def test_invalid_security_configs_are_rejected_before_connecting(configs: dict[str, str], complaint: str) -> None:
    with pytest.raises(ConfigurationError) as rejected:
        connect(("localhost", 1), configs, 5)
    assert complaint in rejected.value.message


@pytest.mark.parametrize(
    "connect", [sockets.open_session, open_connection, lambda *args: BlockingConnection(*args, 5, Ports())]
)
def test_client_id_too_long_for_a_request_header_is_rejected(connect: Callable[..., object]) -> None:
    configs = plain() | {"client.id": 40_000 * "x"}
    with broker(VERSIONS) as (port, _), pytest.raises(ConfigurationError, match=r"client\.id has 40000 characters"):
        connect(("127.0.0.1", port), configs, 5)


@pytest.mark.parametrize(("size", "expected"), [("7000", 7000), ("-1", None)])
def test_socket_buffer_sizes_follow_send_and_receive_buffer_bytes(size: str, expected: int | None) -> None:
    """Linux reports twice the requested size, and has a minimum."""
    configs = {"send.buffer.bytes": size, "receive.buffer.bytes": size}
    options = [socket.SO_SNDBUF, socket.SO_RCVBUF]
    with broker() as (port, _), connect(("localhost", port), configs, 5) as opened:
        sizes = [opened.getsockopt(socket.SOL_SOCKET, option) for option in options]
    with broker() as (port, _), connect(("localhost", port), {}, 5) as opened:
        usual = [opened.getsockopt(socket.SOL_SOCKET, option) for option in options]
    assert sizes == (usual if expected is None else [2 * expected] * 2)


def connect(address: tuple[str, int], configs: Mapping[str, str], timeout_s: float) -> socket.socket:
    return sockets.open_session(address, configs, timeout_s).socket


def test_sasl_plain_sends_username_and_password() -> None:
    with broker(VERSIONS, WELCOME, DONE) as (port, got):
        connect(("localhost", port), plain() | {"client.id": "me"}, 5).close()
    assert got == [
        struct.pack(">hhih2s", 18, 0, 0, 2, b"me"),
        struct.pack(">hhih2sh5s", 17, 1, 0, 2, b"me", 5, b"PLAIN"),
        struct.pack(">hhih2si", 36, 1, 0, 2, b"me", 12) + b"\0user\0pencil",
    ]


def test_sasl_authenticate_uses_version_0_with_an_old_broker() -> None:
    """SaslAuthenticate has version 1 since Kafka 2.2; an older broker closes the connection."""
    versions = struct.pack(">hi6h", 0, 2, 17, 0, 1, 36, 0, 0)
    with broker(versions, WELCOME, DONE[:8]) as (port, got):
        session = sockets.open_session(("localhost", port), plain(), 5)
    session.socket.close()
    assert session.lifetime_ms == 0
    assert got[2][:4] == struct.pack(">hh", 36, 0)


def test_sasl_session_has_the_lifetime_that_the_broker_returns() -> None:
    """KIP-368"""
    with broker(VERSIONS, WELCOME, DONE) as (port, _):
        session = sockets.open_session(("localhost", port), plain(), 5)
    session.socket.close()
    assert session.lifetime_ms == 60_000


def test_wrong_password_is_reported_with_the_broker_message() -> None:
    rejection = struct.pack(">hh5siq", 58, 5, b"wrong", 0, 0)
    with (
        broker(VERSIONS, WELCOME, rejection) as (port, _),
        pytest.raises(ConfigurationError, match=r"Authentication at localhost:\d+ failed: wrong"),
    ):
        connect(("localhost", port), plain(), 5)


def test_unsupported_sasl_mechanism_error_lists_the_supported_ones() -> None:
    rejection = struct.pack(">hih5sh4s", 33, 2, 5, b"SCRAM", 4, b"NULL")
    with (
        broker(VERSIONS, rejection) as (port, _),
        pytest.raises(ConfigurationError, match="does not support PLAIN, only SCRAM, NULL"),
    ):
        connect(("localhost", port), plain(), 5)


@pytest.mark.parametrize("responses", [(), (VERSIONS,), (VERSIONS, WELCOME)])
def test_disconnect_during_sasl_handshake_is_a_retriable_error(responses: tuple[bytes, ...]) -> None:
    """As in Kafka's NetworkClient, only an explicit rejection is final."""
    with (
        broker(*responses) as (port, _),
        pytest.raises(HungUp, match="closed the connection during the SASL handshake"),
    ):
        connect(("localhost", port), plain(), 5)


def test_disconnect_during_tls_handshake_raises_hung_up() -> None:
    def hang_up() -> None:
        connection, _ = listener.accept()
        connection.recv(10_000)
        connection.close()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=hang_up)
        thread.start()
        with pytest.raises(HungUp, match="closed the connection during the TLS handshake"):
            connect(("localhost", listener.getsockname()[1]), {"security.protocol": "SSL"}, 5)
        thread.join()


def test_a_connection_that_is_reset_before_the_tls_handshake_leaves_no_socket_open() -> None:
    """A broker that stops resets the connections that it has not accepted yet."""
    with socket.create_server(("127.0.0.1", 0)) as listener:

        def reset_after_connecting(frame: FrameType, event: str, function: Any) -> None:
            if event == "c_return" and function.__name__ == "connect":
                listener.close()

        sys.setprofile(reset_after_connecting)
        try:
            with pytest.raises(Unreachable, match="closed the connection during the TLS handshake"):
                connect(listener.getsockname(), {"security.protocol": "SSL"}, 5)
        finally:
            sys.setprofile(None)
    gc.collect()  # an open socket causes a warning, which fails the test


def test_a_broker_that_is_silent_during_the_handshake_is_reported() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        with pytest.raises(Unreachable, match="did not answer the SASL handshake in time"):
            connect(("localhost", port), plain(), 0.05)
        with pytest.raises(Unreachable, match="did not answer the TLS handshake in time"):
            connect(("localhost", port), {"security.protocol": "SSL"}, 0.05)


@pytest.fixture(scope="session")
def identity(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Path]:
    """A key and a certificate for localhost, trusted only by these tests."""
    if not shutil.which("openssl"):
        pytest.skip("no openssl on this machine to make a certificate with")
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


def test_jaas_config_values_accept_any_quoting_style() -> None:
    for text in ('username="user" password="pen\\"cil"', "password='pen\"cil' username=user"):
        configs = plain() | {"sasl.jaas.config": f"x required {text};"}
        with broker(VERSIONS, WELCOME, DONE) as (port, got):
            connect(("localhost", port), configs, 5).close()
        assert got[2].endswith(b'\0user\0pen"cil')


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
    failure = sockets.early_end(("localhost", port), rejected.value, "ApiVersions")
    assert isinstance(failure, ConfigurationError)
    assert failure.message.endswith("rejects this client: certificate required")


def test_unresponsive_address_of_a_host_is_skipped_after_a_short_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_server(("127.0.0.1", 0)) as free:
        waiting = [socket.socket() for _ in range(3)]  # a full accept queue drops new connections
        for connection in waiting:
            connection.setblocking(False)
            connection.connect_ex(full.getsockname())
        places = [(socket.AF_INET, socket.SOCK_STREAM, 6, "", listener.getsockname()) for listener in (full, free)]
        monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: places)
        monkeypatch.setattr(sockets, "ADDRESS_TIMEOUT_S", 0.05)
        with connect(("brokers", 9092), {}, 100) as opened:
            assert (opened.getpeername(), opened.gettimeout()) == (free.getsockname(), 100)
        for connection in waiting:
            connection.close()
