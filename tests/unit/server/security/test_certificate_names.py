"""How a certificate's subject is formatted. The expected strings are from Java's X500Principal."""

from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509 import NameAttribute, RelativeDistinguishedName
from cryptography.x509.name import _ASN1Type
from cryptography.x509.oid import NameOID

from kcli_security.security_error import SecurityError
from kcli_server.security import certificate_names

CN, OU, C = NameOID.COMMON_NAME, NameOID.ORGANIZATIONAL_UNIT_NAME, NameOID.COUNTRY_NAME


def certificate(*parts: list[tuple[x509.ObjectIdentifier, str]]) -> bytes:
    return signed(
        x509.Name([RelativeDistinguishedName(NameAttribute(*attribute) for attribute in part) for part in parts])
    )


def signed(name: x509.Name) -> bytes:
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime(2026, 1, 1, tzinfo=UTC)
    begun = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key())
    dated = begun.serial_number(1).not_valid_before(now).not_valid_after(now + timedelta(days=1))
    return dated.sign(key, hashes.SHA256()).public_bytes(Encoding.DER)


@pytest.mark.parametrize(
    ("parts", "text"),
    [
        ([[(CN, "ann")], [(OU, "a,b")], [(C, "DE")]], r"C=DE,OU=a\,b,CN=ann"),
        (
            [[(NameOID.EMAIL_ADDRESS, "a@b.c")], [(CN, " lead #x ")], [(NameOID.USER_ID, "u7")]],
            r"UID=u7,CN=\ lead \#x\ ,1.2.840.113549.1.9.1=#1605" "6140622e63",
        ),
        ([[(CN, "Jürgen")], [(NameOID.SERIAL_NUMBER, "12")]], "2.5.4.5=#13023132,CN=Jürgen"),
        ([[(CN, "a"), (NameOID.USER_ID, "b")]], "CN=a+UID=b"),
    ],
)
def test_subjects_are_formatted_as_in_java(parts: list[list[tuple[x509.ObjectIdentifier, str]]], text: str) -> None:
    assert certificate_names.name(certificate(*parts)) == text


@pytest.mark.parametrize(
    ("kind", "name", "text"),
    [
        (_ASN1Type.BMPString, "ann", r"\00a\00n\00n"),
        (_ASN1Type.BMPString, "Jü, x", "\\00J\\00\ufffd\\00\\,\\00 \\00x"),
        (_ASN1Type.BMPString, "Вася", "\x04\x12\x040\x04A\x04O"),
        (_ASN1Type.UniversalString, "ann", "#1c0c000000610000006e0000006e"),
        (_ASN1Type.T61String, "Jürgen", "Jürgen"),
    ],
)
def test_old_string_types_are_formatted_as_in_java(kind: _ASN1Type, name: str, text: str) -> None:
    assert certificate_names.name(signed(x509.Name([NameAttribute(CN, name, kind)]))) == f"CN={text}"


@pytest.mark.parametrize(
    ("rules", "name", "principal"),
    [
        ("DEFAULT", "CN=ann,OU=x", "CN=ann,OU=x"),
        ("", "CN=ann", "CN=ann"),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", "CN=ann,OU=ServiceUsers,O=x", "ann"),
        ("RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/", "CN=ann", None),
        ("RULE:^CN=(.*?),OU=(.*?)$/$1@$2/L, DEFAULT", "CN=Ann,OU=Sales", "ann@sales"),
        ("RULE:^CN=(.*?),OU=(.*?)$/$1@$2/L, DEFAULT", "CN=Ann", "CN=Ann"),
        (r"RULE:^CN=(.*)$/a\/$1/U", "CN=ann", "A/ANN"),
        (r"RULE:^CN=(?<name>\p{Alpha}+),.*$/${name}/", "CN=ann,OU=x", "ann"),
        (r"RULE:(.*)/x-$1/", "CN=ann", "x-CN=annx-"),
        (r"RULE:^CN=(\w+)$/$1/", "CN=Jürgen", None),
        (r"RULE:^CN=(\p{L}+)$/$1/", "CN=Jürgen", "Jürgen"),
        (r"RULE:^CN=([a-z&&[^x]]+)$/$12/", "CN=ann", "ann2"),
        (r"RULE:^CN=(a)(b)(c)(d)(e)(f)(g)(h)(i)(j)(k)$/$11-$12-$3/", "CN=abcdefghijk", "k-a2-c"),
        (r"RULE:^CN=(.*)$/$2@$1/", "CN=ann", "$2@ann"),
        (r"RULE:^CN=(.*)$/\$1$1/", "CN=ann", "$1ann"),
        (r"RULE:^CN=(?i)ANN$/x/", "CN=ann", "x"),
        (r"RULE:^CN=\Qa.b\E$/x/", "CN=a.b", "x"),
        (r"RULE:^CN=[^\W_]+$/x/", "CN=ab", "x"),
        (r"RULE:^CN=(?:(a)|b)$/<$1>/", "CN=b", "<>"),
    ],
)
def test_first_matching_ssl_principal_mapping_rule_determines_the_principal(
    rules: str, name: str, principal: str | None
) -> None:
    """KIP-371; Apache Kafka's SslPrincipalMapper gave the same results."""
    assert certificate_names.PrincipalRules(rules).principal(name) == principal


@pytest.mark.parametrize("rules", ["RULE:abc", "DEFAULT/g", "RULE:(/x/", "RULE:a/b/X"])
def test_invalid_ssl_principal_mapping_rule_is_rejected(rules: str) -> None:
    with pytest.raises(SecurityError, match=r"ssl\.principal\.mapping\.rules"):
        certificate_names.PrincipalRules(rules)
