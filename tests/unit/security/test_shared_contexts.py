"""Connections with the same TLS configs share one context."""

import os

from kcli.cluster import certificate_authority
from kcli_security import tls


def test_a_context_is_shared_until_its_truststore_is_replaced(tmp_path):
    truststore = tmp_path / "ca.pem"
    configs = {"ssl.truststore.type": "PEM", "ssl.truststore.location": str(truststore)}
    truststore.write_text(certificate_authority.create("old").certificate)
    os.utime(truststore, (0, 0))
    context = tls.shared_client_context(configs)
    assert tls.shared_client_context(configs | {"client.id": "other"}) is context
    assert not tls.shared_client_context(configs | {tls.IDENTIFICATION: ""}).check_hostname
    truststore.write_text(certificate_authority.create("new").certificate)
    assert tls.shared_client_context(configs).get_ca_certs() != context.get_ca_certs()
