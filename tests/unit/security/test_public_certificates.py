"""Certificates and keys as the usual recipes make them, with openssl as the other side."""

import ssl
import subprocess
from datetime import UTC, datetime
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.transport import sockets
from kcli_security import tls
from kcli_security.security_error import SecurityError
from kcli_server.security import handshake_errors
from tests.support.machines.systems import need_program
from tests.support.server_parts.handshakes import shake_hands

NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
NODE = {"ssl.keystore.location": "node.pem"}


def openssl(arguments):
    subprocess.run([need_program("openssl"), *arguments.split()], capture_output=True, check=True)


def join(target, *names):
    Path(target).write_text("".join(Path(name).read_text() for name in names))


@pytest.fixture(autouse=True)
def certificates(tmp_path, monkeypatch):
    """A CA, and its certificate for localhost."""
    monkeypatch.chdir(tmp_path)
    openssl(f"req -x509 {NEW_KEY} -subj /CN=ca -keyout ca.key -out ca.crt -days 9")
    openssl(f"req {NEW_KEY} -subj /CN=localhost -keyout node.key -out node.csr")
    openssl("x509 -req -in node.csr -CA ca.crt -CAkey ca.key -set_serial 2 -days 9999 -out node.crt")
    join("node.pem", "node.key", "node.crt")


def expire_ca():
    key = load_pem_private_key(Path("ca.key").read_bytes(), None)
    ca = x509.load_pem_x509_certificate(Path("ca.crt").read_bytes())
    builder = x509.CertificateBuilder(
        ca.issuer,
        ca.subject,
        ca.public_key(),
        1,
        datetime(2020, 1, 1, tzinfo=UTC),
        datetime(2021, 1, 1, tzinfo=UTC),
        [*ca.extensions],
    )
    Path("expired.crt").write_bytes(builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM))


def test_both_sides_blame_an_expired_ca_and_accept_it_once_it_is_renewed():
    expire_ca()
    expired, valid = ({"ssl.truststore.location": name} for name in ("expired.crt", "ca.crt"))
    with pytest.raises(ssl.SSLCertVerificationError) as by_client:
        shake_hands(tls.client_context(expired), tls.server_context(NODE))
    assert "CA in the truststore. If only that has expired, renew it" in tls.certificate_advice(by_client.value)
    mutual = NODE | {"ssl.client.auth": "required"}
    with pytest.raises(ssl.SSLCertVerificationError) as by_broker:
        shake_hands(tls.client_context(NODE | valid), tls.server_context(mutual | expired))
    assert "CN=localhost is rejected: the certificate of its CA has expired" in handshake_errors.reason(by_broker.value)

    openssl("x509 -in expired.crt -signkey ca.key -days 3650 -out new.crt")
    join("both.crt", "expired.crt", "new.crt")
    renewed = {"ssl.truststore.location": "both.crt"}
    shake_hands(tls.client_context(NODE | renewed), tls.server_context(mutual | renewed))


@pytest.mark.parametrize(
    ("alert", "advice"),
    [
        ("SSLV3_ALERT_CERTIFICATE_EXPIRED", "If only the CA has expired, renew it"),
        ("TLSV13_ALERT_CERTIFICATE_REQUIRED", "set ssl.keystore.location"),
    ],
)
def test_a_rejected_client_gets_the_advice_for_the_brokers_alert(alert, advice):
    error = ssl.SSLError()
    error.reason = alert
    assert advice in sockets.closed_connection(("localhost", 9093), NODE, ClusterPin(), "ApiVersions", error).advice


def test_a_truststore_with_the_serial_number_0_causes_no_warning():
    openssl(f"req -x509 {NEW_KEY} -subj /CN=public -keyout public.key -out public.crt -set_serial 0")
    join("both.crt", "public.crt", "ca.crt")
    openssl("pkcs12 -export -nokeys -in both.crt -passout pass:changeit -out cacerts")
    client = tls.client_context({"ssl.truststore.location": "cacerts", "ssl.truststore.password": "changeit"})
    shake_hands(client, tls.server_context(NODE))
    assert len(client.get_ca_certs()) == 2


@pytest.mark.parametrize("cipher", ["PBE-SHA1-RC4-128", "PBE-MD5-DES"])
def test_a_pem_key_with_an_old_cipher_is_read_with_its_password(cipher):
    encrypt = f"pkcs8 -topk8 -in node.key -v1 {cipher} -passout pass:secret -out old.key"
    try:
        openssl(f"{encrypt} -provider legacy -provider default")
    except subprocess.CalledProcessError:  # before OpenSSL 3, and in LibreSSL
        openssl(encrypt)
    join("node.pem", "old.key", "node.crt")
    server = tls.server_context(NODE | {"ssl.key.password": "secret"})
    shake_hands(tls.client_context({"ssl.truststore.location": "ca.crt"}), server)
    with pytest.raises(SecurityError, match="Cannot use the TLS files"):
        tls.server_context(NODE | {"ssl.key.password": "wrong"})


def test_a_plain_key_of_another_certificate_is_rejected():
    join("node.pem", "ca.key", "node.crt")
    with pytest.raises(SecurityError, match="Cannot use the TLS files"):
        tls.server_context(NODE)
