"""Finds the options that can choose a client's identity in Amazon's and Strimzi's libraries, but that kcli ignores.

An option with which Java's clients authenticate as somebody else is an error, and any other gets a warning. Both name
options and variables, but never their values, which may be secrets.
Source: aws-msk-iam-auth 2.3.6; JaasClientOauthLoginCallbackHandler and Config of strimzi-kafka-oauth.
"""

import re
from collections.abc import Iterator, Mapping

from kcli.errors import ConfigurationError

Texts = Mapping[str, str]
ROLE_KEYS = ("awsRoleAccessKeyId", "awsRoleSecretAccessKey")
GRANT_TYPE = "oauth.client.credentials.grant.type"
STRIMZI_UNSUPPORTED = (
    "oauth.refresh.token.location",
    "oauth.password.grant.username",
    "oauth.password.grant.password",
    "oauth.client.assertion",
    "oauth.client.assertion.location",
    "oauth.client.assertion.type",
)
STRIMZI_TOKENS = ("oauth.access.token", "oauth.access.token.location")
STRIMZI_IDENTITY = (
    *STRIMZI_TOKENS,
    "oauth.refresh.token",
    "oauth.token.endpoint.uri",
    "oauth.client.id",
    "oauth.client.secret",
    "oauth.scope",
    "oauth.audience",
    GRANT_TYPE,
    *STRIMZI_UNSUPPORTED,
)


def check_amazon_identity(options: Texts) -> None:
    """Raise ConfigurationError if the options choose two identities."""
    if options.get("awsRoleArn") and options.get("awsProfileName"):
        raise ConfigurationError(
            "The JAAS entry has both awsProfileName and awsRoleArn, and Kafka's tools would ignore the role",
            "Remove one. To assume the role with a profile's credentials, put the profile in AWS_PROFILE.",
        )


def amazon_warnings(configs: Texts, options: Texts) -> Iterator[str]:
    has_role = bool(options.get("awsRoleArn"))
    has_profile = bool(options.get("awsProfileName"))
    keys = [name for name in (*ROLE_KEYS, "awsRoleSessionToken") if options.get(name)]
    missing_options = [name for name in ("awsRoleArn", *ROLE_KEYS) if not options.get(name)]
    if keys and missing_options:
        yield f"kcli ignores {', '.join(keys)}, because the JAAS entry lacks {', '.join(missing_options)}."
    if options.get("awsAddDefaultProviders", "true") != "true" and not (has_role or has_profile):
        yield "kcli ignores awsAddDefaultProviders, and uses the default credentials. Set awsProfileName or awsRoleArn."
    if options.get("awsMskRegionProvider"):
        yield "kcli ignores awsMskRegionProvider. If the brokers' host names have no region, set AWS_REGION."
    for name in ("sasl.client.callback.handler.class", "sasl.login.class"):
        # Some platforms put a prefix before the packages of Amazon and Kafka.
        if configs.get(name) and not re.search(r"software\.amazon\.msk\.|org\.apache\.kafka\.", configs[name]):
            yield f"kcli ignores {name}, and finds AWS credentials as the aws command does."


def strimzi_warnings(options: Texts) -> Iterator[str]:
    if names := [name for name in STRIMZI_UNSUPPORTED if options.get(name)]:
        yield f"kcli ignores {', '.join(names)}, and uses the other credentials of the JAAS entry."
    if options.get(GRANT_TYPE, "") not in ("", "client_credentials"):
        yield f"kcli ignores {GRANT_TYPE}: with a client secret, it requests the grant client_credentials."


def check_strimzi_identity(options: Texts, environment: Texts) -> None:
    """Raise ConfigurationError if the environment would give Java's clients another identity than the JAAS entry.

    In Strimzi's library, Java's system properties and then environment variables override the entry.
    """
    system_properties = dict(re.findall(r"""-D(oauth\.[\w.]+)=["']?([^\s"']*)""", environment.get("KAFKA_OPTS", "")))
    extensions = [name for name in options if name.startswith("oauth.sasl.extension.")]
    sources: list[str] = []
    has_token = any(map(options.get, STRIMZI_TOKENS))  # then no token is requested
    for name in (*(STRIMZI_TOKENS if has_token else STRIMZI_IDENTITY), *extensions):
        variable = name.upper().replace(".", "_")
        overrides = {
            f"-D{name} in KAFKA_OPTS": system_properties.get(name),
            f"the variable {variable}": environment.get(variable),
            f"the variable {name}": environment.get(name),
        }
        source = next(filter(overrides.get, overrides), None)
        if source and overrides[source] != options.get(name):
            sources.append(source)
    if sources:
        raise ConfigurationError(
            f"In Kafka's tools, {', '.join(sources)} would override the JAAS entry, but kcli reads only the entry",
            "Put the values that you want in the JAAS entry, and unset the others.",
        )
