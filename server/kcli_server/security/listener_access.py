"""How clients authenticate to a listener, and this node to other nodes, from the ssl.* and sasl.* configs.

`listener.name.external.ssl.client.auth` applies to one listener, and takes precedence over `ssl.client.auth`. Configs
of a mechanism have its name as well: `listener.name.external.plain.sasl.jaas.config`.
Source: KIP-103, KIP-285, KIP-368, KIP-684 (client certificates together with SASL).
"""

import os
import ssl
from collections.abc import Mapping
from dataclasses import field

from kcli_protocol.errors import Rejected
from kcli_protocol.values import value_class
from kcli_security import jaas, kerberos, oauthbearer, sasl_client, tls
from kcli_security.security_error import SecurityError
from kcli_server.model.configs.broker import BROKER
from kcli_server.model.configs.definition import Value, parse
from kcli_server.model.configs.effective import default_of
from kcli_server.model.listener_config import Listener
from kcli_server.security import bearer_tokens
from kcli_server.security.certificate_names import PrincipalRules
from kcli_server.security.kerberos_names import KerberosNames
from kcli_server.security.sasl_mechanisms import KerberosAccess

Texts = Mapping[str, str]
PREFIX = "listener.name."
SECTION = "KafkaServer"
MECHANISMS = "sasl.enabled.mechanisms"
FILE_REFRESH_S = 1.0
USER = "user_"  # before the names of accounts in PLAIN's JAAS entry
# Java classes that decide which clients may authenticate. They cannot be loaded here, so a listener that has one must
# not start: it could accept clients that the class would reject.
VALIDATOR = "sasl.server.callback.handler.class"
# Kafka's own classes, which are implemented here. Their package differs by version; other classes with these names may
# do more.
SIGNED = "OAuthBearerValidatorCallbackHandler"
KAFKAS = "org.apache.kafka."
KNOWN = (SIGNED, "OAuthBearerLoginCallbackHandler", "OAuthBearerUnsecuredValidatorCallbackHandler",
         "OAuthBearerUnsecuredLoginCallbackHandler")  # fmt: skip
JWT_VALIDATOR = "sasl.oauthbearer.jwt.validator.class"
JWT_VALIDATORS = ("DefaultJwtValidator", "BrokerJwtValidator")
AUDIENCE = "sasl.oauthbearer.expected.audience"
ANY_AUDIENCE = "sasl.oauthbearer.allow.unverified.audience"
ISSUER = "sasl.oauthbearer.expected.issuer"
ANY_ISSUER = "sasl.oauthbearer.allow.unverified.issuer"
TRUST_MANAGER = "ssl.trustmanager.algorithm"
STANDARD_TRUST = ("pkix", "sunpkix", "sunx509", "x509", "x.509")
PLUGINS = ("principal.builder.class", "sasl.server.callback.handler.class", "sasl.login.callback.handler.class",
           "sasl.login.class")  # fmt: skip


@value_class
class ListenerAccess:
    """The TLS and SASL configuration with which clients authenticate to one listener.

    tls          None: connections are not encrypted
    mechanisms   the SASL mechanisms, each with its session lifetime in ms (0: unlimited). Empty: no SASL
    accounts     for PLAIN: passwords by user name
    tokens       for OAUTHBEARER: checks tokens; None: this mechanism is off
    tickets      for GSSAPI: how tickets are checked; None: this mechanism is off
    """

    listener: str
    tls: tls.ServerContext | None
    rules: PrincipalRules
    mechanisms: Mapping[str, int]
    accounts: Mapping[str, str] = field(repr=False)
    tokens: bearer_tokens.TokenValidator | None
    tickets: KerberosAccess | None
    max_receive_bytes: int
    failure_delay_ms: int


@value_class
class NodeCredentials:
    """How this node connects to a listener of other nodes.

    mechanism  the SASL mechanism; None if the listener does not use SASL
    options    the options of the JAAS entry
    configs    the configs of the listener, such as those for bearer tokens
    """

    tls: ssl.SSLContext | None
    mechanism: str | None
    options: Mapping[str, str] = field(repr=False)
    configs: Mapping[str, str] = field(repr=False)


def listener_access(texts: Texts, listener: Listener) -> ListenerAccess:
    """Build a listener's TLS and SASL configuration. Raises SecurityError if a config or a keystore is unusable."""
    configs = configs_of(texts, listener)
    _reject_plugins(configs, listener)
    for name in configs.keys() & BROKER.keys():  # configs with the listener's prefix have not been validated yet
        _value(configs, name)
    has_sasl = listener.protocol.startswith("SASL")
    context = tls.server_context(configs) if listener.protocol.endswith("SSL") else None
    mechanisms = _words(configs, MECHANISMS) if has_sasl else ()
    for mechanism in mechanisms:
        _check_mechanism(mechanism, f"sasl.enabled.mechanisms of listener {listener.name}")
    accounts = {}
    if "PLAIN" in mechanisms:
        entry = _entry(configs, listener, "PLAIN")
        if entry is None:
            name = f"{PREFIX}{listener.name.lower()}.plain.sasl.jaas.config"
            raise SecurityError(
                f"No client can authenticate to listener {listener.name} with PLAIN: {name} is not set",
                "Set it to the KafkaServer entry of your JAAS file: org.apache.kafka.common.security.plain."
                'PlainLoginModule required user_ann="her password";',
            )
        options = jaas.options(entry)
        accounts = {name.removeprefix(USER): word for name, word in options.items() if name.startswith(USER)}
    return ListenerAccess(
        listener=listener.name,
        tls=context,
        rules=PrincipalRules(configs.get("ssl.principal.mapping.rules", "DEFAULT")),
        mechanisms={mechanism: _number(configs, "connections.max.reauth.ms", mechanism) for mechanism in mechanisms},
        accounts=accounts,
        tokens=_tokens(configs, listener) if oauthbearer.MECHANISM in mechanisms else None,
        tickets=_tickets(configs, listener) if kerberos.MECHANISM in mechanisms else None,
        max_receive_bytes=_number(configs, "sasl.server.max.receive.size"),
        failure_delay_ms=_number(configs, "connection.failed.authentication.delay.ms"),
    )


def _tokens(configs: Texts, listener: Listener) -> bearer_tokens.TokenValidator:
    from kcli_server.security import published_keys, token_validators

    mechanism_configs = _for_mechanism(configs, oauthbearer.MECHANISM)
    options = jaas.options(_entry(configs, listener, oauthbearer.MECHANISM) or "")
    if not _has_signed_tokens(mechanism_configs):
        return token_validators.UnsecuredTokenValidator(options)
    validator_class = mechanism_configs.get(JWT_VALIDATOR, "")
    if validator_class and not (
        validator_class.startswith(KAFKAS) and validator_class.rpartition(".")[2] in JWT_VALIDATORS
    ):
        raise SecurityError(
            f"{JWT_VALIDATOR}={validator_class} cannot be loaded here. Without it, listener {listener.name} could "
            "accept tokens that it would reject",
            "Remove it if it is enough to check the signature, issuer, audience and times of a token.",
        )
    address = published_keys.KeySetAddress(
        mechanism_configs.get("sasl.oauthbearer.jwks.endpoint.url", ""),
        {name: text for name, text in options.items() if name.startswith("ssl.")},
    )
    refresh_s, backoff_s, backoff_max_s = (
        _number(mechanism_configs, name) / 1000
        for name in (
            "sasl.oauthbearer.jwks.endpoint.refresh.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        )
    )
    if is_file := address.file is not None:  # so that a key that is removed from the file soon becomes invalid
        refresh_s = min(refresh_s, FILE_REFRESH_S)
    audience = _words(mechanism_configs, AUDIENCE)
    accepts_any_audience = not audience and _value(mechanism_configs, ANY_AUDIENCE)
    return token_validators.SignedTokenValidator(
        keys=published_keys.PublishedKeys(address.read, refresh_s, backoff_s, backoff_max_s, now=is_file),
        audience=None if accepts_any_audience else audience,
        issuer=mechanism_configs.get(ISSUER) or None,
        skew_s=_number(mechanism_configs, "sasl.oauthbearer.clock.skew.seconds"),
        subject=mechanism_configs.get("sasl.oauthbearer.sub.claim.name", "sub"),
        scope=mechanism_configs.get("sasl.oauthbearer.scope.claim.name", "scope"),
    )


def unverified_claims(texts: Texts, listener: Listener) -> list[str]:
    """Return an error message for each JWT claim (aud, iss) whose expected value is not configured.

    The messages are Kafka's. A claim is skipped if the configs explicitly allow any value.
    """
    configs: Texts = configs_of(texts, listener)
    if not listener.protocol.startswith("SASL") or oauthbearer.MECHANISM not in _words(configs, MECHANISMS):
        return []
    configs = _for_mechanism(configs, oauthbearer.MECHANISM)
    if not _has_signed_tokens(configs):
        return []
    claims = (
        ("audience", "aud", AUDIENCE, ANY_AUDIENCE, "the audience(s) that identify this cluster"),
        ("issuer", "iss", ISSUER, ANY_ISSUER, "the issuer URL of the OAuth/OIDC provider that signs the tokens"),
    )
    return [
        f'The OAuth validator for the broker requires "{expected}" to be configured so that the token\'s {name} '
        f'("{claim}") claim can be verified, but it was not set. Set "{expected}" to {value}, or set "{waiver}" to '
        f"true to accept tokens regardless of their {name}."
        for name, claim, expected, waiver, value in claims
        if not _value(configs, expected) and not _value(configs, waiver)
    ]


def _has_signed_tokens(mechanism_configs: Texts) -> bool:
    return mechanism_configs.get(VALIDATOR, "").rpartition(".")[2] == SIGNED


def _tickets(configs: Texts, listener: Listener) -> KerberosAccess:
    options = jaas.options(_entry(configs, listener, kerberos.MECHANISM) or "")
    key_file = options.get("keyTab")
    principal = options.get("principal")
    if not key_file or not principal:
        raise SecurityError(
            f"No client can authenticate to listener {listener.name} with GSSAPI: no keytab is configured",
            f"Set {PREFIX}{listener.name.lower()}.gssapi.sasl.jaas.config to com.sun.security.auth.module."
            'Krb5LoginModule required useKeyTab=true storeKey=true keyTab="..." principal="kafka/HOST@REALM";',
        )
    kerberos.Server(key_file, principal)  # raises now if the key is missing, not at the first authentication
    rules = _words(configs, "sasl.kerberos.principal.to.local.rules")
    return KerberosAccess(
        key_file, principal, KerberosNames(rules, kerberos.default_realm() or principal.rpartition("@")[2])
    )


def node_credentials(texts: Texts, listener: Listener, mechanism_config: str) -> NodeCredentials:
    """Build the TLS and SASL configuration for connecting to this listener on other nodes. Raises SecurityError."""
    configs = configs_of(texts, listener)
    context = tls.client_context(configs) if listener.protocol.endswith("SSL") else None
    if not listener.protocol.startswith("SASL"):
        return NodeCredentials(context, None, {}, {})
    mechanism = configs.get(mechanism_config, str(BROKER[mechanism_config].default))
    _check_mechanism(mechanism, mechanism_config)
    entry = _entry(configs, listener, mechanism)
    options = jaas.options(entry or "")
    if mechanism not in (oauthbearer.MECHANISM, kerberos.MECHANISM) and (
        "username" not in options or "password" not in options
    ):
        name = f"{PREFIX}{listener.name.lower()}.{mechanism.lower()}.sasl.jaas.config"
        raise SecurityError(
            f"This node cannot authenticate to listener {listener.name} of other nodes: {name} has no username and "
            "password",
            f"Add them, as for a client, or change {mechanism_config}.",
        )
    mechanism_configs = _for_mechanism(configs, mechanism)
    if mechanism == oauthbearer.MECHANISM:
        from kcli_security import token_sources

        token_sources.token_source(mechanism_configs, options)  # raises now if no token can be obtained
    return NodeCredentials(context, mechanism, options, mechanism_configs)


def configs_of(texts: Texts, listener: Listener) -> dict[str, str]:
    """Return a listener's effective configs, in which `listener.name.<name>.` overrides lose that prefix."""
    prefix = f"{PREFIX}{listener.name.lower()}."
    common = {name: text for name, text in texts.items() if not name.startswith(PREFIX)}
    common.pop("sasl.jaas.config", None)  # a node uses only the mechanism-prefixed variants
    # With SASL, certificates are only requested if the listener's own config says so.
    if listener.protocol.startswith("SASL"):
        common.pop("ssl.client.auth", None)
    return common | {name.removeprefix(prefix): text for name, text in texts.items() if name.startswith(prefix)}


def _reject_plugins(configs: Texts, listener: Listener) -> None:
    trust_manager = configs.get(TRUST_MANAGER, "")
    if (
        listener.protocol.endswith("SSL")
        and trust_manager
        and trust_manager.lower().removeprefix("ibm") not in STANDARD_TRUST
    ):
        raise SecurityError(
            f"{TRUST_MANAGER}={trust_manager} cannot be loaded here. Without it, listener {listener.name} could trust "
            "certificates that it would reject",
            "Remove it: certificates are checked by PKIX.",
        )
    for name, text in configs.items():
        plugin_config = next((config for config in PLUGINS if name.endswith(config)), None)
        is_supported = text.startswith(KAFKAS) and text.rpartition(".")[2] in KNOWN
        if plugin_config is not None and text and text != BROKER[plugin_config].default and not is_supported:
            raise SecurityError(
                f"{name}={text} cannot be loaded here. Without it, listener {listener.name} could accept clients that "
                "it would reject",
                "Remove it, and define users by sasl.jaas.config or SCRAM.",
            )


def _check_mechanism(mechanism: str, config: str) -> None:
    if mechanism not in sasl_client.MECHANISMS:
        raise SecurityError(
            f"{config}: {mechanism} is not supported", f"Choose from {', '.join(sasl_client.MECHANISMS)}."
        )


def _entry(configs: Texts, listener: Listener, mechanism: str) -> str | None:
    """Return a listener's JAAS entry for a SASL mechanism, from sasl.jaas.config or else the JAAS file."""
    entry = _of_mechanism(configs, mechanism, "sasl.jaas.config")
    if not entry:
        return jaas.entry_in_file(os.environ, mechanism, f"{listener.name.lower()}.{SECTION}", SECTION)
    module = next(iter(entry.split()), "")
    if "." in module and module.rpartition(".")[2] not in (*jaas.MODULES.values(), jaas.SCRAM_MODULE):
        raise SecurityError(
            f"sasl.jaas.config of listener {listener.name}: {module} cannot be loaded here. Without it, clients that "
            "it would reject could authenticate",
            "Supported are PlainLoginModule, ScramLoginModule, OAuthBearerLoginModule and Krb5LoginModule.",
        )
    return entry


def _of_mechanism(configs: Texts, mechanism: str, name: str) -> str | None:
    return configs.get(f"{mechanism.lower()}.{name}", configs.get(name))


def _for_mechanism(configs: Texts, mechanism: str) -> Texts:
    """A listener's configs for a mechanism. Those with the mechanism's name as a prefix take precedence."""
    prefix = f"{mechanism.lower()}."
    return {
        **configs,
        **{name.removeprefix(prefix): text for name, text in configs.items() if name.startswith(prefix)},
    }


def _value(configs: Texts, name: str, mechanism: str = "") -> Value:
    text = _of_mechanism(configs, mechanism, name)
    try:
        return default_of(BROKER[name]) if text is None else parse(BROKER[name], text)
    except Rejected as error:
        raise SecurityError(str(error.message)) from None


def _number(configs: Texts, name: str, mechanism: str = "") -> int:
    value = _value(configs, name, mechanism)
    assert isinstance(value, int), name
    return value


def _words(configs: Texts, name: str) -> tuple[str, ...]:
    value = _value(configs, name)
    assert isinstance(value, tuple), name
    return value
