"""Java's cipher suite names, and the ciphers and TLS versions that they enable."""

import ssl

import pytest

from kcli_security import ciphers
from kcli_security.security_error import SecurityError


@pytest.mark.parametrize(
    ("java", "openssl"),
    [
        ("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"),
        ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"),
        ("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"),
        ("TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"),
    ],
)
def test_listing_only_tls_1_2_ciphers_disables_tls_1_3(java: str, openssl: str) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.set_ciphers("ALL:@SECLEVEL=0")
    ciphers.choose(context, f" {java} ,")
    assert openssl in {cipher["name"] for cipher in context.get_ciphers()}
    assert context.maximum_version == ssl.TLSVersion.TLSv1_2


def test_listing_only_tls_1_3_ciphers_disables_tls_1_2() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    ciphers.choose(context, ",".join(ciphers.OF_TLS_1_3))
    assert context.minimum_version == ssl.TLSVersion.TLSv1_3


def test_empty_cipher_list_keeps_the_defaults_and_an_unknown_cipher_is_an_error() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    before = context.get_ciphers()
    ciphers.choose(context, "")
    assert context.get_ciphers() == before
    with pytest.raises(SecurityError, match="TLS_NONE_WITH_NONE"):
        ciphers.choose(context, "TLS_NONE_WITH_NONE")
