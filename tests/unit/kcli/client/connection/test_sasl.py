"""The principal that a client's configs imply, and what Kerberos needs before it can start."""

import sys

import pytest

from kcli.client.connection import sasl
from kcli_security.security_error import SecurityError
from tests.support.server_parts.sasl_frames import plain


@pytest.mark.parametrize(
    ("configs", "principal"),
    [
        ({}, "User:ANONYMOUS"),
        ({"security.protocol": "SSL"}, "User:ANONYMOUS"),
        ({"security.protocol": "SSL", "ssl.keystore.location": "ann.p12"}, None),
        (plain(), "User:user"),
        (plain() | {"sasl.mechanism": "OAUTHBEARER"}, None),
    ],
)
def test_the_principal_is_unknown_if_the_brokers_derive_it(configs: dict[str, str], principal: str | None) -> None:
    assert sasl.principal(configs) == principal


@pytest.mark.parametrize(
    ("options", "message"),
    [("", "sasl.kerberos.service.name is not set"), ("serviceName=kafka", "GSSAPI needs the package gssapi")],
)
def test_kerberos_needs_a_service_name_and_its_package(options: str, message: str, monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "gssapi", None)
    configs = {"sasl.mechanism": "GSSAPI", "sasl.jaas.config": f"x.Krb5LoginModule required {options};"}
    with pytest.raises(SecurityError, match=message):
        sasl.start_authentication(configs, "localhost")


def test_a_service_name_in_the_jaas_entry_needs_no_mechanism(monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "gssapi", None)
    with pytest.raises(SecurityError, match="GSSAPI needs the package gssapi"):
        sasl.start_authentication({"sasl.jaas.config": "x.Krb5LoginModule required serviceName=kafka;"}, "localhost")
