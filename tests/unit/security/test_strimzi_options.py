"""Whom the token endpoint and a broker see for each client option of strimzi-kafka-oauth (ClientConfig and Config)."""

import base64
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.errors import ConfigurationError, Failure
from kcli.records.registry.connection import RegistryConnection
from kcli_security import stores, web_token
from tests.support import ROOT
from tests.support.apache_kafka.java_key_stores import KEY_JKS
from tests.support.server_parts.sasl_logins import authenticate, bearer_token, jaas_entry, start_command
from tests.support.servers.authorization_server import CLIENT, SECRET, AuthorizationServer, authorization_server

APPLICATION = "ann"  # the subject of the tokens for the client's secret
BY_SECRET = {"grant_type": "client_credentials"}
BY_REFRESH = {"grant_type": "refresh_token", "refresh_token": "bob", "client_id": CLIENT}
REFRESH = {"oauth.refresh.token": "bob"}
NO_SECRET = {"oauth.client.secret": ""}

# The options are set beside the endpoint and the client's id and secret. The options for TLS have their own table.
USED = [
    ({"oauth.client.id": CLIENT, "oauth.client.secret": SECRET}, APPLICATION, [BY_SECRET]),
    ({"oauth.scope": "read"}, APPLICATION, [BY_SECRET | {"scope": "read"}]),
    ({"oauth.audience": "kafka"}, APPLICATION, [BY_SECRET | {"audience": "kafka"}]),
    (REFRESH, "bob", [BY_REFRESH]),
    (REFRESH | NO_SECRET, "bob", [BY_REFRESH]),
    (REFRESH | {"oauth.scope": "read"}, "bob", [BY_REFRESH | {"scope": "read"}]),
    (REFRESH | {"oauth.audience": "kafka"}, "bob", [BY_REFRESH | {"audience": "kafka"}]),
    (REFRESH | {"oauth.access.token": "carol"}, "carol", []),
    ({"oauth.access.token.location": "token"}, "dave", []),
    ({"oauth.access.token.location": "token", "oauth.access.token": "carol"}, "dave", []),
    ({"oauth.access.token.location": "token", "oauth.token.endpoint.uri": ""}, "dave", []),
]
REJECTED = [
    ("oauth.refresh.token.location", {}),
    ("oauth.password.grant.username", {"oauth.password.grant.password": "pencil"}),
    ("oauth.password.grant.username", NO_SECRET),
    ("oauth.client.assertion", NO_SECRET),
    ("oauth.client.assertion.location", NO_SECRET),
]
MENTIONED = [
    ("oauth.refresh.token.location", REFRESH, "bob"),
    ("oauth.password.grant.username", REFRESH, "bob"),
    ("oauth.password.grant.username", {"oauth.access.token": "carol"}, "carol"),
    ("oauth.password.grant.password", {}, APPLICATION),
    ("oauth.client.assertion", {}, APPLICATION),
    ("oauth.client.assertion.location", {}, APPLICATION),
    ("oauth.client.assertion.type", {}, APPLICATION),
    ("oauth.client.credentials.grant.type", {}, APPLICATION),
]
HARMLESS = {
    # How Java's client reads its own token. The broker derives the principal itself.
    "oauth.username.claim": "email",
    "oauth.username.prefix": "user-",
    "oauth.fallback.username.claim": "client_id",
    "oauth.fallback.username.prefix": "client-",
    "oauth.force.jsonpath.username.extraction": "true",
    "oauth.access.token.is.jwt": "false",
    "oauth.tokens.not.jwt": "true",
    "oauth.max.token.expiry.seconds": "60",
    # HTTP and metrics.
    "oauth.connect.timeout.seconds": "20",
    "oauth.read.timeout.seconds": "20",
    "oauth.http.retries": "3",
    "oauth.http.retry.pause.millis": "100",
    "oauth.include.accept.header": "false",
    "oauth.ssl.secure.random.implementation": "SHA1PRNG",
    "oauth.config.id": "mine",
    "oauth.enable.metrics": "true",
    # A default, and an option that a template has left empty.
    "oauth.client.credentials.grant.type": "client_credentials",
    "oauth.password.grant.username": "",
}


@pytest.fixture(autouse=True)
def new_command(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    start_command(monkeypatch)
    monkeypatch.chdir(tmp_path)
    Path("token").write_text("dave\n")


@pytest.fixture
def server() -> Iterator[AuthorizationServer]:
    with authorization_server() as running:
        yield running


def strimzi_configs(server: AuthorizationServer, options: dict[str, str]) -> dict[str, str]:
    application = {"oauth.token.endpoint.uri": server.url, "oauth.client.id": CLIENT, "oauth.client.secret": SECRET}
    return {
        "sasl.mechanism": "OAUTHBEARER",
        "sasl.login.callback.handler.class": "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler",
        "sasl.login.retry.backoff.max.ms": "1",
        "sasl.jaas.config": jaas_entry(application | options),
    }


def seen_by_broker(server: AuthorizationServer, options: dict[str, str]) -> str:
    """The subject of the token that a broker receives. An opaque token is its user's name."""
    token = bearer_token(authenticate(strimzi_configs(server, options)))
    return web_token.read(token).claims["sub"] if "." in token else token


@pytest.mark.parametrize(("options", "identity", "token_requests"), USED)
def test_a_supported_option_reaches_the_servers(server, options, identity, token_requests, capsys) -> None:
    assert (seen_by_broker(server, options), server.requests) == (identity, token_requests)
    assert capsys.readouterr() == ("", "")


def test_extensions_reach_the_broker(server) -> None:
    extensions = {"oauth.sasl.extension.cluster": "a", "oauth.sasl.extension.pool": "b"}
    assert authenticate(strimzi_configs(server, extensions)).endswith(b"\x01cluster=a\x01pool=b\x01\x01")


@pytest.mark.parametrize(("option", "beside"), REJECTED)
def test_an_unsupported_grant_is_rejected_by_name(server, option, beside, capsys) -> None:
    with pytest.raises(ConfigurationError, match=f"^{option} in sasl.jaas.config is not supported"):
        seen_by_broker(server, beside | {option: "eve"})
    assert (server.requests, capsys.readouterr().err) == ([], "")


@pytest.mark.parametrize(("option", "beside", "identity"), MENTIONED)
def test_an_ignored_option_is_mentioned_once_without_its_value(server, option, beside, identity, capsys) -> None:
    assert [seen_by_broker(server, beside | {option: "pencil"}) for _ in range(2)] == [identity] * 2
    (warning,) = capsys.readouterr().err.splitlines()
    assert warning.startswith(f"Warning: kcli ignores {option}")
    assert "pencil" not in warning


@pytest.mark.parametrize("option", HARMLESS)
def test_a_harmless_option_changes_nothing(server, option, capsys) -> None:
    assert (seen_by_broker(server, {option: HARMLESS[option]}), server.requests) == (APPLICATION, [BY_SECRET])
    assert capsys.readouterr() == ("", "")


def test_the_manual_lists_each_option_that_is_not_harmless() -> None:
    page = (ROOT / "docs" / "reference" / "connections.md").read_text()
    options = {option for row in USED for option in row[0]} | {row[0] for row in (*REJECTED, *MENTIONED)}
    assert [option for option in options if f"`{option}`" not in page] == []


@pytest.mark.parametrize(
    ("variable", "value", "mention"),
    [
        ("OAUTH_CLIENT_ID", "eve", "the variable OAUTH_CLIENT_ID"),
        ("OAUTH_ACCESS_TOKEN", "eve", "the variable OAUTH_ACCESS_TOKEN"),
        ("OAUTH_SASL_EXTENSION_POOL", "b", "the variable OAUTH_SASL_EXTENSION_POOL"),
        ("oauth.refresh.token", "eve", "the variable oauth.refresh.token"),
        ("KAFKA_OPTS", "-Xmx1g -Doauth.client.id=eve", "-Doauth.client.id in KAFKA_OPTS"),
    ],
)
def test_a_variable_that_would_change_the_identity_is_rejected(server, variable, value, mention, monkeypatch) -> None:
    monkeypatch.setenv(variable, value)
    configs = strimzi_configs(server, {"oauth.sasl.extension.pool": "a"})
    registry = {"schema.registry.url": server.url, "bearer.auth.credentials.source": "SASL_OAUTHBEARER_INHERIT"}
    for connect in (lambda: authenticate(configs), lambda: RegistryConnection(configs | registry).headers()):
        with pytest.raises(ConfigurationError, match=f"^In Kafka's tools, {mention} would override the JAAS entry"):
            connect()
    assert server.requests == []


@pytest.mark.parametrize(
    ("variables", "options", "identity"),
    [
        ({"KAFKA_OPTS": f'-Doauth.client.id="{CLIENT}"'}, {}, APPLICATION),
        ({"KAFKA_OPTS": f"-Doauth.client.id={CLIENT}", "OAUTH_CLIENT_ID": "eve"}, {}, APPLICATION),
        ({"OAUTH_CLIENT_ID": CLIENT}, {}, APPLICATION),
        ({"OAUTH_HTTP_RETRIES": "3"}, {}, APPLICATION),
        ({"OAUTH_CLIENT_ID": "eve"}, {"oauth.access.token.location": "token"}, "dave"),
    ],
)
def test_a_variable_that_keeps_the_identity_is_harmless(server, variables, options, identity, monkeypatch, capsys):
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert (seen_by_broker(server, options), capsys.readouterr().err) == (identity, "")


def test_other_handlers_get_no_warning_about_strimzis_variables(monkeypatch, capsys) -> None:
    monkeypatch.setenv("OAUTH_CLIENT_ID", "eve")
    entry = jaas_entry({"unsecuredLoginStringClaim_sub": "ann"})
    authenticate({"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": entry})
    assert capsys.readouterr().err == ""


def test_a_registry_that_inherits_the_credentials_gets_the_same_token_and_warning(server, capsys) -> None:
    configs = strimzi_configs(server, {"oauth.access.token.location": "token", "oauth.client.assertion": "eve"})
    registry = {"schema.registry.url": server.url, "bearer.auth.credentials.source": "SASL_OAUTHBEARER_INHERIT"}
    assert RegistryConnection(configs | registry).headers() == {"Authorization": "Bearer dave"}
    assert "kcli ignores oauth.client.assertion" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"oauth.access.token.location": "none"}, "oauth.access.token.location: cannot read none"),
        ({"oauth.token.endpoint.uri": ""}, "has neither oauth.token.endpoint.uri nor oauth.access.token"),
        (NO_SECRET, "No client id and secret are configured"),
    ],
)
def test_incomplete_credentials_are_an_error_and_no_others_replace_them(server, options, message) -> None:
    with pytest.raises(ConfigurationError, match=message):
        seen_by_broker(server, options)
    assert server.requests == []


@pytest.mark.parametrize(
    ("option", "wrong_value", "message"),
    [
        ("oauth.ssl.truststore.location", "none", "Cannot use the TLS files none"),
        ("oauth.ssl.truststore.password", "wrong", "cannot be opened with this password"),
        ("oauth.ssl.truststore.type", "BCFKS", "BCFKS is not supported"),
        ("oauth.ssl.truststore.certificates", "x", "has no certificate"),
        ("oauth.ssl.endpoint.identification.algorithm", "https", "not valid for '127.0.0.1'"),
    ],
)
def test_tls_options_apply_to_the_token_endpoint(option, wrong_value, message) -> None:
    Path("localhost.jks").write_bytes(base64.b64decode(KEY_JKS))
    Path("localhost.pem").write_text("".join(stores.identity("localhost.jks", "pencil1", "pencil2")))
    options = {
        "oauth.ssl.truststore.location": "localhost.jks",
        "oauth.ssl.truststore.password": "pencil1",
        "oauth.ssl.endpoint.identification.algorithm": "",
    }
    with authorization_server("localhost.pem") as server:
        assert seen_by_broker(server, options) == APPLICATION
        with pytest.raises(Failure, match=message):
            seen_by_broker(server, options | {option: wrong_value})
