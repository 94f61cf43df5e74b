"""What a listener requires of clients, according to its prefixed configs and the broker-wide configs."""

import pytest

from kcli_security.security_error import SecurityError
from kcli_server.model.listener_config import Listener
from kcli_server.security.listener_access import listener_access, node_credentials

CLIENTS = Listener("CLIENTS", "", 9094, "SASL_PLAINTEXT")
JAAS = 'PlainLoginModule required username="node" password="np" user_ann="secret";'
HANDLER = "listener.name.clients.oauthbearer.sasl.server.callback.handler.class"
BEARER = "listener.name.clients.oauthbearer"
KAFKAS = "org.apache.kafka.common.security.oauthbearer.OAuthBearer"
SIGNED = {"sasl.enabled.mechanisms": "OAUTHBEARER", HANDLER: f"{KAFKAS}ValidatorCallbackHandler"}
TEXTS = {"sasl.enabled.mechanisms": "PLAIN", "listener.name.clients.plain.sasl.jaas.config": JAAS}


def test_listener_prefixed_configs_take_precedence() -> None:
    access = listener_access(
        {
            **TEXTS,
            "sasl.enabled.mechanisms": "GSSAPI",
            "listener.name.clients.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
            "connections.max.reauth.ms": "1000",
            "listener.name.clients.scram-sha-256.connections.max.reauth.ms": "2000",
            "listener.name.other.sasl.server.max.receive.size": "7",
        },
        CLIENTS,
    )
    assert access.mechanisms == {"PLAIN": 1000, "SCRAM-SHA-256": 2000}
    assert (access.accounts, access.max_receive_bytes, access.tls) == ({"ann": "secret"}, 524_288, None)


def test_repr_of_listener_access_and_node_credentials_hides_passwords() -> None:
    assert "secret" not in repr(listener_access(TEXTS, CLIENTS))
    credentials = node_credentials(
        {**TEXTS, "sasl.mechanism.inter.broker.protocol": "PLAIN"}, CLIENTS, "sasl.mechanism.inter.broker.protocol"
    )
    assert credentials.options["password"] == "np"
    assert "np" not in repr(credentials)


@pytest.mark.parametrize(
    ("changes", "says"),
    [
        ({"sasl.enabled.mechanisms": "GSSAPI"}, "with GSSAPI: no keytab is configured"),
        ({"sasl.enabled.mechanisms": "DIGEST-MD5"}, "DIGEST-MD5 is not supported"),
        ({"listener.name.clients.ssl.client.auth": "maybe"}, "Invalid value maybe for configuration ssl.client.auth"),
        ({"listener.name.clients.plain.sasl.server.callback.handler.class": "x.Y"}, "x.Y cannot be loaded here"),
        ({HANDLER: "com.acme.OAuthBearerValidatorCallbackHandler"}, "com.acme.* cannot be loaded here"),
        ({HANDLER: "org.apache.kafka.StrictOAuthBearerValidatorCallbackHandler"}, "Strict.* cannot be loaded here"),
        (
            {**SIGNED, "sasl.oauthbearer.jwt.validator.class": "com.acme.Tenant"},
            "could accept tokens that it would reject",
        ),
        ({**SIGNED, f"{BEARER}.sasl.oauthbearer.jwt.validator.class": "com.acme.BrokerJwtValidator"}, "com.acme"),
        (
            {"listener.name.clients.plain.sasl.jaas.config": 'com.acme.Ldap required user_a="b";'},
            "com.acme.Ldap cannot",
        ),
        (SIGNED, "jwks.endpoint.url is not set"),
        ({"listener.name.clients.connections.max.reauth.ms": "soon"}, "Invalid value soon for configuration"),
        ({"listener.name.clients.plain.sasl.jaas.config": None}, "plain.sasl.jaas.config is not set"),
    ],
)
def test_invalid_listener_security_configs_are_reported_in_one_line(changes: dict[str, str | None], says: str) -> None:
    texts = {name: text for name, text in {**TEXTS, **changes}.items() if text is not None}
    with pytest.raises(SecurityError, match=says):
        listener_access(texts, CLIENTS)


def test_inter_broker_authentication_uses_mechanism_prefixed_configs() -> None:
    """Apache Kafka reads sasl.login.callback.handler.class only with the mechanism's prefix."""
    configs = {
        "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
        "sasl.oauthbearer.token.endpoint.url": "http://other",
        f"{BEARER}.sasl.oauthbearer.token.endpoint.url": "http://login",
        f"{BEARER}.sasl.login.callback.handler.class": f"{KAFKAS}LoginCallbackHandler",
        f"{BEARER}.sasl.jaas.config": 'OAuthBearerLoginModule required clientId="node" clientSecret="secret";',
    }
    credentials = node_credentials(configs, CLIENTS, "sasl.mechanism.inter.broker.protocol")
    assert credentials.configs["sasl.login.callback.handler.class"] == f"{KAFKAS}LoginCallbackHandler"
    assert credentials.configs["sasl.oauthbearer.token.endpoint.url"] == "http://login"


def test_a_node_without_credentials_for_other_nodes_does_not_start() -> None:
    configs = {"sasl.mechanism.inter.broker.protocol": "OAUTHBEARER"}
    with pytest.raises(SecurityError, match="has no username"):
        node_credentials(configs, CLIENTS, "sasl.mechanism.inter.broker.protocol")


def test_custom_trust_manager_is_rejected_only_on_a_tls_listener() -> None:
    texts = {"ssl.trustmanager.algorithm": "SPIFFE"}
    with pytest.raises(SecurityError, match="could trust certificates that it would reject"):
        listener_access({**TEXTS, **texts}, Listener("CLIENTS", "", 9094, "SASL_SSL"))
    assert listener_access({**TEXTS, **texts}, CLIENTS).tls is None
