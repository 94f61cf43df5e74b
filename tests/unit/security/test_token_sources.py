"""How a client obtains its OAuth bearer token, and what it sends along with it."""

import base64
import json
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey, generate_private_key
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from kcli.client.connection import sasl
from kcli.errors import ConfigurationError
from kcli.records.registry.connection import RegistryConnection
from kcli_security import oauthbearer, token_sources
from kcli_security.scram import AuthenticationFailed
from kcli_security.security_error import ProviderUnavailable, SecurityError
from kcli_security.token_sources import TokenCache, extensions
from tests.support.servers.authorization_server import CLIENT, SECRET, AuthorizationServer, authorization_server

HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler"
BY_CLIENT = {"clientId": CLIENT, "clientSecret": SECRET}


@pytest.fixture(scope="module")
def server() -> Iterator[AuthorizationServer]:
    with authorization_server() as running:
        yield running


def endpoint_configs(url: str, **more: str) -> dict[str, str]:
    endpoint = {"sasl.login.callback.handler.class": HANDLER, "sasl.oauthbearer.token.endpoint.url": url}
    return endpoint | {"sasl.login.retry.backoff.ms": "1", "sasl.login.retry.backoff.max.ms": "1"} | more


def claims(token: str) -> dict[str, object]:
    return jwt.decode(token, options={"verify_signature": False})


def test_an_unsigned_token_has_the_claims_of_the_jaas_entry() -> None:
    options = {"unsecuredLoginStringClaim_sub": "ann", "unsecuredLoginListClaim_scope": "|a|b",
               "unsecuredLoginNumberClaim_level": "3", "unsecuredLoginLifetimeSeconds": "60"}  # fmt: skip
    token_claims = claims(TokenCache().get({}, options))
    assert (token_claims["sub"], token_claims["scope"], token_claims["level"]) == ("ann", ["a", "b"], 3)
    assert token_claims["exp"] == pytest.approx(float(str(token_claims["iat"])) + 60)
    assert round(float(str(token_claims["iat"])), 3) == token_claims["iat"]  # brokers know whole milliseconds


@pytest.mark.parametrize(
    "options", [{}, {"unsecuredLoginStringClaim_exp": "1", "unsecuredLoginStringClaim_sub": "ann"}]
)
def test_invalid_claims_in_the_jaas_entry_are_reported(options: dict[str, str]) -> None:
    with pytest.raises(SecurityError):
        TokenCache().get({}, options)


@pytest.mark.parametrize("text", ["many", "inf"])
def test_a_number_claim_must_be_a_number(text: str) -> None:
    with pytest.raises(SecurityError, match=f"unsecuredLoginNumberClaim_level is not a number: {text}"):
        TokenCache().get({}, {"unsecuredLoginStringClaim_sub": "ann", "unsecuredLoginNumberClaim_level": text})


@pytest.mark.parametrize(
    ("configs", "message"),
    [
        ({token_sources.ENDPOINT: "localhost/token"}, "is neither http nor https"),
        ({token_sources.ENDPOINT: "http://[::1/token"}, "is neither http nor https"),
        ({token_sources.RETRIEVER: "com.example.Vault"}, "com.example.Vault cannot be loaded"),
    ],
)
def test_an_invalid_endpoint_or_a_custom_retriever_is_rejected(server, configs, message) -> None:
    with pytest.raises(SecurityError, match=message):
        TokenCache().get(endpoint_configs(server.url) | configs, BY_CLIENT)


@pytest.mark.parametrize(("urlencode", "credentials"), [("false", b"a/b:c+d"), ("true", b"a%2Fb:c%2Bd")])
def test_the_client_id_and_secret_are_url_encoded_on_request(server, urlencode, credentials) -> None:
    configs = endpoint_configs(server.url) | {"sasl.oauthbearer.header.urlencode": urlencode}
    with pytest.raises(SecurityError, match="wrong secret"):
        TokenCache().get(configs, {"clientId": "a/b", "clientSecret": "c+d"})
    assert base64.b64decode(server.last_authorization.removeprefix("Basic ")) == credentials


def test_a_token_is_not_reused_for_another_client(server: AuthorizationServer) -> None:
    tokens = TokenCache()
    assert tokens.get(endpoint_configs(server.url), BY_CLIENT)
    with pytest.raises(SecurityError, match="invalid_client"):
        tokens.get(endpoint_configs(server.url) | {token_sources.CLIENT_ID: "other"}, BY_CLIENT)


def test_a_token_is_reused_for_further_connections(server: AuthorizationServer) -> None:
    tokens, before = TokenCache(), len(server.requests)
    first = tokens.get(endpoint_configs(server.url), BY_CLIENT | {"scope": "kafka"})
    assert claims(first)["sub"] == "ann"
    assert tokens.get(endpoint_configs(server.url), BY_CLIENT | {"scope": "kafka"}) == first
    assert server.requests[before:] == [{"grant_type": "client_credentials", "scope": "kafka"}]


def test_token_request_is_retried_on_transient_http_errors(server: AuthorizationServer) -> None:
    """408 and 429 are retried too, since many clients may start at the same time."""
    server.troubles = [503, 429, 408]
    patient = {"sasl.login.retry.backoff.max.ms": "60000"}
    assert TokenCache().get(endpoint_configs(server.url) | patient, BY_CLIENT)
    assert not server.troubles
    server.troubles = [503] * 9
    with pytest.raises(SecurityError, match="returned a server error: HTTP status 503") as rejected:
        TokenCache().get(endpoint_configs(server.url), BY_CLIENT)
    server.troubles = []
    assert rejected.value.advice == "Try again later, or contact its administrators."


@pytest.mark.parametrize("lasts", ["soon", "3600", None, -1, "1e400", [], "9" * 5000])
def test_token_is_accepted_with_any_expires_in_value(server: AuthorizationServer, lasts: object) -> None:
    """Apache Kafka ignores expires_in; the expiry comes from the token itself."""
    server.lasts = lasts
    assert claims(TokenCache().get(endpoint_configs(server.url), BY_CLIENT))["sub"] == "ann"
    server.lasts = 3600


@pytest.mark.parametrize("lasts", [3600, 1])
def test_a_token_that_is_still_valid_is_used_while_its_renewal_fails(server, lasts, monkeypatch) -> None:
    monkeypatch.setattr(token_sources, "USED_LIFETIME", 0)
    monkeypatch.setattr(server, "lasts", lasts)
    tokens = TokenCache()
    first = tokens.get(endpoint_configs(server.url), BY_CLIENT)
    monkeypatch.setattr(server, "troubles", [503] * 9)
    if lasts > 1:
        assert tokens.get(endpoint_configs(server.url), BY_CLIENT) == first
    else:
        with pytest.raises(ProviderUnavailable):
            tokens.get(endpoint_configs(server.url), BY_CLIENT)


def test_a_wrong_secret_is_reported_with_the_servers_message(server: AuthorizationServer) -> None:
    with pytest.raises(SecurityError, match="rejected the request: invalid_client: wrong secret"):
        TokenCache().get(endpoint_configs(server.url), {"clientId": CLIENT, "clientSecret": "no"})


@pytest.mark.parametrize(("secret", "is_blamed"), [('"ab"cd"', True), ("ab/**/", True), ('"abcd"', False)])
def test_a_rejected_token_request_points_to_an_entry_that_java_reads_differently(server, secret, is_blamed) -> None:
    entry = f"x.OAuthBearerLoginModule required clientId={CLIENT} clientSecret={secret};"
    configs = endpoint_configs(server.url) | {"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": entry}
    registry = {"schema.registry.url": server.url, "bearer.auth.credentials.source": "SASL_OAUTHBEARER_INHERIT"}
    with pytest.raises(SecurityError, match="wrong secret") as for_broker:
        next(sasl.start_authentication(configs, "broker").talk)
    with pytest.raises(ConfigurationError, match="wrong secret") as for_registry:
        RegistryConnection(configs | registry).headers()
    assert (for_broker.value.advice or "").endswith(sasl.MALFORMED_ENTRY) == is_blamed
    assert for_registry.value.advice == for_broker.value.advice


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        (SecurityError("Rejected"), sasl.MALFORMED_ENTRY),
        (SecurityError("Rejected", "Check it."), f"Check it. {sasl.MALFORMED_ENTRY}"),
        (ProviderUnavailable("No response", "Try again."), "Try again."),
    ],
)
def test_advice_on_the_syntax_follows_other_advice_unless_the_endpoint_is_down(error, advice) -> None:
    with pytest.raises(SecurityError), sasl.pointing_to_syntax("x.OAuthBearerLoginModule required"):
        raise error
    assert error.advice == advice


def test_a_token_file_is_read_again_when_the_token_has_expired(tmp_path: Path, server: AuthorizationServer) -> None:
    path, tokens = tmp_path / "token", TokenCache()
    path.write_text(server.token(exp=time.time_ns() // 10**9 - 1) + "\n")
    first = tokens.get(endpoint_configs(path.as_uri()), {})
    path.write_text(server.token(sub="bob"))
    second = tokens.get(endpoint_configs(path.as_uri()), {})
    assert (claims(first)["sub"], claims(second)["sub"]) == ("ann", "bob")


ASSERTION = "sasl.oauthbearer.assertion."


@pytest.fixture(scope="module")
def signing(tmp_path_factory: pytest.TempPathFactory) -> tuple[RSAPrivateKey, dict[str, str]]:
    """Return a private key, and the configs for an assertion signed with it."""
    key, path = generate_private_key(65537, 2048), tmp_path_factory.mktemp("keys") / "key.pem"
    path.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    configs = {"private.key.file": str(path), "claim.sub": "service", "claim.aud": "tests", "claim.iss": "service"}
    return key, {f"{ASSERTION}{name}": text for name, text in configs.items()}


def last_request(server: AuthorizationServer, name: str, key: RSAPrivateKey) -> tuple[dict[str, str], dict[str, Any]]:
    """Return the last token request's form without its assertion, and the assertion's claims."""
    form = dict(server.requests[-1])
    return form, jwt.decode(form.pop(name), jwt.Key.load(key.public_key(), "RS256"), audience="tests")


def test_jwt_bearer_token_request_contains_a_signed_assertion_and_the_scope(
    server: AuthorizationServer, signing: tuple[RSAPrivateKey, dict[str, str]]
) -> None:
    retriever = "org.apache.kafka.common.security.oauthbearer.JwtBearerJwtRetriever"
    configs = {"sasl.oauthbearer.jwt.retriever.class": retriever, "sasl.oauthbearer.scope": "kafka"}
    assert TokenCache().get(endpoint_configs(server.url) | signing[1] | configs, {})
    form, token_claims = last_request(server, "assertion", signing[0])
    assert form == {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "scope": "kafka"}
    assert token_claims["sub"] == "service"


def test_oauth_client_can_authenticate_with_a_signed_assertion_instead_of_a_secret(
    server: AuthorizationServer, signing: tuple[RSAPrivateKey, dict[str, str]], tmp_path: Path
) -> None:
    """KIP-1258. Template claims override config claims, except for timestamps."""
    template = tmp_path / "template.json"
    template.write_text('{"header": {"kid": "7", "alg": "none"}, "payload": {"sub": "other", "exp": 1, "x": true}}')
    configs = {f"{ASSERTION}template.file": str(template), "sasl.oauthbearer.client.credentials.client.id": "kcli"}
    assert TokenCache().get(endpoint_configs(server.url) | signing[1] | configs, {})
    header = jwt.get_unverified_header(server.requests[-1]["client_assertion"])
    form, token_claims = last_request(server, "client_assertion", signing[0])
    assert form == {
        "grant_type": "client_credentials",
        "client_id": "kcli",
        "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    }
    assert (header["kid"], token_claims["sub"], token_claims["iss"], token_claims["x"]) == (
        "7",
        "other",
        "service",
        True,
    )


def test_an_assertion_file_replaces_the_secret_and_the_private_key(server, signing, tmp_path: Path) -> None:
    path = tmp_path / "assertion"
    path.write_text("of-bob\n")
    TokenCache().get(endpoint_configs(server.url) | signing[1] | {f"{ASSERTION}file": str(path)}, BY_CLIENT)
    assert (server.requests[-1]["client_assertion"], server.last_authorization) == ("of-bob", "")


def test_each_assertion_can_have_its_own_id(server, signing) -> None:
    for _ in range(2):
        TokenCache().get(endpoint_configs(server.url) | signing[1] | {f"{ASSERTION}claim.jti.include": "true"}, {})
    assert len({claims(form["client_assertion"])["jti"] for form in server.requests[-2:]}) == 2


def test_the_parts_of_an_assertion_template_must_be_objects(server, signing, tmp_path: Path) -> None:
    path = tmp_path / "template.json"
    path.write_text('{"payload": []}')
    with pytest.raises(SecurityError, match="must be JSON objects"):
        TokenCache().get(endpoint_configs(server.url) | signing[1] | {f"{ASSERTION}template.file": str(path)}, {})


@pytest.mark.parametrize(
    ("changes", "complaint"),
    [
        ({"private.key.file": ""}, "private.key.file is not set"),
        ({"private.key.passphrase": "unneeded"}, "private.key.file has no usable key"),
        ({"file": "/dev/zero"}, "has more than 1 MiB"),
        ({"algorithm": "ES256"}, "this key cannot sign with ES256"),
        ({"template.file": __file__}, "test_token_sources.py cannot be used"),
        ({"claim.exp.seconds": "soon"}, "is not an integer: soon"),
    ],
)
def test_assertion_errors_mention_the_offending_config(
    server: AuthorizationServer,
    signing: tuple[RSAPrivateKey, dict[str, str]],
    changes: dict[str, str],
    complaint: str,
) -> None:
    own = {f"{ASSERTION}{name}": text for name, text in changes.items()}
    with pytest.raises(SecurityError, match=complaint):
        TokenCache().get(endpoint_configs(server.url) | signing[1] | own, {})


@pytest.mark.parametrize(
    ("given", "said"),
    [
        (
            {"sasl.mechanism": "OAUTHBEARER", "sasl.login.callback.handler.class": "com.acme.Mine"},
            "com.acme.Mine cannot",
        ),
        ({"sasl.mechanism": "OAUTHBEARER", "sasl.login.callback.handler.class": HANDLER}, "endpoint.url is not set"),
        ({"sasl.mechanism": "PLAIN", "sasl.login.callback.handler.class": HANDLER}, "is not supported"),
        ({"sasl.mechanism": "OAUTHBEARER", token_sources.HANDLER: "x.GcpLoginCallbackHandler"}, "Gcp.* cannot"),
        ({"sasl.mechanism": "DIGEST-MD5"}, "DIGEST-MD5 is not supported"),
    ],
)
def test_unsupported_sasl_classes_are_rejected(given: dict[str, str], said: str) -> None:
    with pytest.raises((ConfigurationError, SecurityError), match=said):
        next(sasl.start_authentication(given, "broker").talk)


def test_extensions_are_sent_with_the_token() -> None:
    configs = {"sasl.login.callback.handler.class": HANDLER}
    beside = extensions(configs, {"extension_logicalCluster": "lkc-1", "clientId": "x"})
    talk = oauthbearer.client("abc", beside)
    assert next(talk) == b"n,,\x01auth=Bearer abc\x01logicalCluster=lkc-1\x01\x01"
    assert talk.send(json.dumps({"status": "invalid_token"}).encode()) == b"\x01"


@pytest.mark.parametrize("name", ["auth", "with space", "1"])
def test_an_invalid_extension_is_reported(name: str) -> None:
    with pytest.raises(SecurityError, match=name):
        next(oauthbearer.client("abc", {name: "x"}))


def test_server_parses_the_oauthbearer_client_message() -> None:
    assert oauthbearer.parse_credentials(b"n,a=an=2Cn,\x01auth=Bearer abc.d\x01x=y\x01\x01") == ("abc.d", "an,n")


@pytest.mark.parametrize("token", ["a.b.c", "aB0-_~+/.", "YWJj==", "a" * 100_000])
def test_a_token_may_be_opaque(token: str) -> None:
    """As in Apache Kafka 4.3 and later: RFC 6750, section 2.1."""
    assert oauthbearer.parse_credentials(next(oauthbearer.client(token, {"x": "y"}))).token == token


@pytest.mark.parametrize("token", ["", "a b", "a=b", '"abc"', "ä", "a\x01b", "==", "abc\n"])
def test_an_invalid_token_is_not_sent(token: str) -> None:
    with pytest.raises(SecurityError, match="is not valid for Kafka"):
        next(oauthbearer.client(token, {}))


@pytest.mark.parametrize(
    "message",
    [
        b"",
        b"\xff",
        b"\x01",
        b"n,,\x01\x01",
        b"y,,\x01auth=Bearer a\x01\x01",
        b"n,,\x01auth=Basic a\x01\x01",
        b"n,,\x01auth=Bearer a\x01",
        b"n,,auth=Bearer a",
        b"n,,\x01auth=Bearer a b\x01\x01",
        b"n,,\x01auth=Bearer a\x011=2\x01\x01",
        b"n,a=b=c,\x01auth=Bearer a\x01\x01",
    ],
)
def test_invalid_oauthbearer_client_message_is_rejected(message: bytes) -> None:
    with pytest.raises(AuthenticationFailed):
        oauthbearer.parse_credentials(message)
