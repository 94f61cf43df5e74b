"""Keystores and truststores as Java's keytool writes them, and PEM in config values."""

import base64
from datetime import UTC, datetime
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12

from kcli_security import stores
from kcli_security.security_error import SecurityError
from tests.support.apache_kafka.java_key_stores import KEY_JCEKS, KEY_JKS, RSA_KEY_JKS, TRUST_JKS

# The same certificate as in KEY_JKS, trusted: keytool -importcert -storetype PKCS12 -storepass pencil1
TRUST_P12 = """\
MIICwgIBAzCCAmwGCSqGSIb3DQEHAaCCAl0EggJZMIICVTCCAlEGCSqGSIb3DQEHBqCCAkIwggI+AgEAMIICNwYJKoZIhvcNAQcBMGYGCSqGSI
b3DQEFDTBZMDgGCSqGSIb3DQEFDDArBBSXchmQyRnydiQzAWtgMVm5Dp44EAICJxACASAwDAYIKoZIhvcNAgkFADAdBglghkgBZQMEASoEEJaf
FlUfFX8qAmtPOwP9GNaAggHAP6u8o4H0AIJVNmDAtdycMFW4pPFAsMv87p6sLcdcKN9PUBheQo8H5zWMXPA0+Is+jXHn0oJQ8bm9hI82FlPMjx
QhW2eS+dzsxFYNCuuPo5a+jMmkqUNFFllKyF79ZZYtQCN4swFOie3VTqkYg99iJjbKLL/2Mh7tVZcgYejk6Lz3tABBKSPkHx2d8E/3j3ubH5Id
jd2Vp+c3At2mpqYozneY67sjQTLjTTCkzFXAM1K36PGmWajjlcv/AAB137R/VWgPuxrpsdpwCGXAZXLkdFCdzJltPaaMEnMhsN1te8g2PQQBlA
Njq84RKzavfKM3/enUj1dMywoMquFuRqCTlb1rjq2Zsk+clPqb59QOs4nj/KZkdiSIrMCEaOsLzqPDoscvtSu/d6LZFOEfE+yLQwPJdb+wlqmw
xGxbIkLT55MHfD+NrlUnKIS7sklkJDUFVtYqsMPCdrdhk/B34E0mnQ2qy3w5oawAndb+FNK0DZo2QeVZE6TSS8xzraHJto/w5K1bYcF+hAznYb
fVwDTD++1CExfUeGbhpI5zgXLrzxp1NIl1fV/5uKw7vCG8yzBtNw2b9yCRlX8HhwCwMydCDjBNMDEwDQYJYIZIAWUDBAIBBQAEIGXomZqdMLh7
KJS7Q5zA+XmdBoBHrDuIri+VYvjLroJzBBQ0gA5qi1l7yZFSR3iXQB5dpW/NxQICJxA=
"""
CERTIFICATE = """\
-----BEGIN CERTIFICATE-----
MIIBVjCB/qADAgECAgkA4XYW8rY4nDowCgYIKoZIzj0EAwIwFDESMBAGA1UEAxMJ
bG9jYWxob3N0MCAXDTI2MTIyMjA5MzYxN1oYDzIxMjYxMTI4MDkzNjE3WjAUMRIw
EAYDVQQDEwlsb2NhbGhvc3QwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAAQou+Rj
gaH2w+Hr4X9TwIb2T7fYoptZdXnmhxJtN2F55rwv25QEKtY6c61ZLxdkisjIL+Hb
E6TYZSqsplt2QVnrozcwNTAdBgNVHQ4EFgQU5/ei7xIaqLr6bc+efzvLtlsfUnQw
FAYDVR0RBA0wC4IJbG9jYWxob3N0MAoGCCqGSM49BAMCA0cAMEQCIEiZKvecR1oN
H5NCvPJsoh7DeoIofOL1qn7RgpkiSWQuAiACpQ8lkscI9pS7KCoId+xpo3aAiBue
6DP1njxeyxag2A==
-----END CERTIFICATE-----
"""


@pytest.fixture
def key_jks(tmp_path: Path) -> str:
    return write_file(tmp_path / "key.jks", base64.b64decode(KEY_JKS))


@pytest.fixture
def trust_p12(tmp_path: Path) -> str:
    return write_file(tmp_path / "trust.p12", base64.b64decode(TRUST_P12))


def write_file(path: Path, data: bytes) -> str:
    path.write_bytes(data)
    return str(path)


def test_the_format_of_a_store_is_determined_by_its_content(tmp_path: Path, key_jks: str, trust_p12: str) -> None:
    pem = write_file(
        tmp_path / "truststore.jks", b"# G\xfcltig bis 2126\r\n" + CERTIFICATE.replace("\n", "\r\n").encode()
    )
    assert [stores.trusted_certificates(path, "pencil1") for path in (pem, key_jks, trust_p12)] == [CERTIFICATE] * 3


def test_jks_private_key_can_have_a_separate_password(key_jks: str) -> None:
    identity = stores.identity(key_jks, "pencil1", "pencil2")
    assert identity.chain == CERTIFICATE
    assert identity.key.startswith("-----BEGIN PRIVATE KEY-----\nMEECAQAwEwYHKoZIzj0CAQYIKoZIzj0DAQcEJzAl")


@pytest.mark.slow
def test_jceks_private_key_is_decrypted_with_its_key_password(tmp_path: Path) -> None:
    path = write_file(tmp_path / "key.jceks", base64.b64decode(KEY_JCEKS))
    identity = stores.identity(path, "pencil1", "pencil2")
    signed = x509.load_pem_x509_certificate(identity.chain.encode()).public_key()
    assert load_pem_private_key(identity.key.encode(), None).public_key() == signed
    with pytest.raises(SecurityError, match="cannot be opened with this password"):
        stores.identity(path, "pencil1", None)


def test_a_trust_store_of_jks_opens_without_a_password(key_jks: str) -> None:
    """As in Java, the integrity digest is not checked without a password."""
    assert stores.trusted_certificates(key_jks, None) == CERTIFICATE


@pytest.mark.parametrize(
    ("password", "key_password", "config"),
    [("wrong", None, "ssl.keystore.password"), ("pencil1", None, "ssl.key.password"), (None, "x", "ssl.key.password")],
)
def test_wrong_store_or_key_password_error_names_the_config(
    key_jks: str, password: str | None, key_password: str | None, config: str
) -> None:
    with pytest.raises(SecurityError, match=r"key\.jks cannot be opened with this password") as rejected:
        stores.identity(key_jks, password, key_password)
    assert rejected.value.advice == f"Check {config}."


def test_pem_config_value_is_accepted_without_line_breaks() -> None:
    """Kafka's documentation ends the lines of such a config with backslashes, which leaves one long line."""
    assert stores.certificates(CERTIFICATE.replace("\n", " ")) == CERTIFICATE
    for too_often in (r"\n", r"\\n", r"\r\n"):
        assert stores.certificates(CERTIFICATE.replace("\n", too_often)) == CERTIFICATE


@pytest.mark.parametrize(
    ("data", "complaint"),
    [
        (b"", "is neither PEM, PKCS #12 nor JKS"),
        (b"password=secret\n", "is neither PEM, PKCS #12 nor JKS"),
        (b"\xfe\xed\xfe\xed\0\0\0\x02\0\0\0\x05" + bytes(30), "it has entries other"),
        (base64.b64decode(KEY_JKS)[:300], "the file is truncated"),
        (b"\x30\x03\x02\x01\x03", "cannot be opened with this password"),
        (b"-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", "has no certificate"),
    ],
)
def test_an_invalid_store_is_reported_in_one_line(tmp_path: Path, data: bytes, complaint: str) -> None:
    path = write_file(tmp_path / "store", data)
    with pytest.raises(SecurityError) as rejected:
        stores.trusted_certificates(path, None)
    assert path in rejected.value.message
    assert complaint in rejected.value.message


def test_a_jks_truststore_needs_no_password(tmp_path: Path) -> None:
    path = write_file(tmp_path / "trust.jks", base64.b64decode(TRUST_JKS))
    assert [stores.trusted_certificates(path, password) for password in ("pencil1", None)] == [CERTIFICATE] * 2


def test_an_rsa_key_is_opened_with_the_password_of_its_jks_keystore(tmp_path: Path) -> None:
    identity = stores.identity(write_file(tmp_path / "key.jks", base64.b64decode(RSA_KEY_JKS)), "pencil1", None)
    certificate = x509.load_pem_x509_certificate(identity.chain.encode())
    assert load_pem_private_key(identity.key.encode(), None).public_key() == certificate.public_key()


@pytest.mark.parametrize("authorities", [("root", "team"), ("team", "unrelated", "root")])
def test_the_chain_of_a_pkcs12_keystore_leads_from_its_key_to_the_root(authorities, tmp_path: Path) -> None:
    issuers = {"ann": "team", "team": "root", "root": "root", "unrelated": "unrelated"}
    keys = {name: ec.generate_private_key(ec.SECP256R1()) for name in issuers}
    names = {name: x509.Name.from_rfc4514_string(f"CN={name}") for name in issuers}
    validity = datetime(2020, 1, 1, tzinfo=UTC), datetime(2120, 1, 1, tzinfo=UTC)

    def certificate(name: str) -> x509.Certificate:
        builder = x509.CertificateBuilder(names[issuers[name]], names[name], keys[name].public_key(), 7, *validity)
        return builder.sign(keys[issuers[name]], hashes.SHA256())

    data = pkcs12.serialize_key_and_certificates(
        b"ann", keys["ann"], certificate("ann"), [*map(certificate, authorities)], BestAvailableEncryption(b"pencil")
    )
    identity = stores.identity(write_file(tmp_path / "ann.p12", data), "pencil", None)
    chain = x509.load_pem_x509_certificates(identity.chain.encode())
    assert [link.subject for link in chain] == [names["ann"], names["team"], names["root"]]
    assert load_pem_private_key(identity.key.encode(), None).public_key() == keys["ann"].public_key()


def test_a_pkcs12_keystore_needs_a_certificate(tmp_path: Path) -> None:
    key = ec.generate_private_key(ec.SECP256R1())
    data = pkcs12.serialize_key_and_certificates(b"ann", key, None, None, BestAvailableEncryption(b"pencil"))
    with pytest.raises(SecurityError, match="has no certificate"):
        stores.identity(write_file(tmp_path / "ann.p12", data), "pencil", None)


@pytest.mark.parametrize(
    ("data", "password", "message"),
    [
        pytest.param(CERTIFICATE.encode(), None, "has no private key", id="PEM truststore"),
        pytest.param(base64.b64decode(TRUST_P12), "pencil1", "has no private key", id="PKCS12 truststore"),
        pytest.param(base64.b64decode(TRUST_JKS), "pencil1", "has no private key", id="JKS truststore"),
        pytest.param(base64.b64decode(KEY_JKS), None, "cannot be opened with this password", id="no password"),
        pytest.param(b"Not found", None, "is neither PEM, PKCS #12 nor JKS", id="text"),
    ],
)
def test_a_keystore_without_a_usable_key_is_rejected(data, password, message, tmp_path: Path) -> None:
    with pytest.raises(SecurityError, match=message):
        stores.identity(write_file(tmp_path / "keystore", data), password, None)


def test_an_endless_file_is_not_a_keystore() -> None:
    with pytest.raises(SecurityError, match="larger than 64 MiB"):
        stores.identity("/dev/zero", None, None)


def test_version_1_of_jks_has_no_certificate_types(tmp_path: Path) -> None:
    data = bytearray(base64.b64decode(TRUST_JKS).replace(b"\0\5X.509", b""))
    data[4:8] = (1).to_bytes(4)
    assert stores.trusted_certificates(write_file(tmp_path / "trust.jks", bytes(data)), None) == CERTIFICATE


def test_a_jceks_key_with_too_many_iterations_is_corrupt(tmp_path: Path) -> None:
    data = base64.b64decode(KEY_JCEKS).replace((200_000).to_bytes(3), (8_000_000).to_bytes(3))
    with pytest.raises(SecurityError, match="it contains a corrupt key"):
        stores.identity(write_file(tmp_path / "key.jceks", data), None, "pencil2")
