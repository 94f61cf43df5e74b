"""Finds the options that can choose a client's identity in Amazon's and Strimzi's libraries, but that kcli ignores.

Each function yields warnings. They name options and variables, but never their values, which may be secrets.
Source: aws-msk-iam-auth 2.3.6; JaasClientOauthLoginCallbackHandler and Config of strimzi-kafka-oauth.
"""

import re
from collections.abc import Iterator, Mapping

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
STRIMZI_IDENTITY = (
    "oauth.access.token",
    "oauth.access.token.location",
    "oauth.refresh.token",
    "oauth.token.endpoint.uri",
    "oauth.client.id",
    "oauth.client.secret",
    "oauth.scope",
    "oauth.audience",
    GRANT_TYPE,
    *STRIMZI_UNSUPPORTED,
)


def amazon_warnings(configs: Texts, options: Texts) -> Iterator[str]:
    has_role = bool(options.get("awsRoleArn"))
    has_profile = bool(options.get("awsProfileName"))
    if has_role and has_profile:
        yield "kcli ignores awsProfileName, and assumes awsRoleArn. Kafka's tools do the opposite, so remove one."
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


def strimzi_override_warnings(options: Texts, environment: Texts) -> Iterator[str]:
    """In Strimzi's library, Java's system properties and environment variables override the JAAS entry."""
    system_properties = dict(re.findall(r"""-D(oauth\.[\w.]+)=["']?([^\s"']*)""", environment.get("KAFKA_OPTS", "")))
    extensions = [name for name in options if name.startswith("oauth.sasl.extension.")]
    sources: list[str] = []
    for name in (*STRIMZI_IDENTITY, *extensions):
        variable = name.upper().replace(".", "_")
        overrides = {
            f"-D{name} in KAFKA_OPTS": system_properties.get(name),
            f"the variable {variable}": environment.get(variable),
            f"the variable {name}": environment.get(name),
        }
        sources += (source for source, value in overrides.items() if value and value != options.get(name))
    if sources:
        yield f"Unlike Kafka's tools, kcli ignores {', '.join(sources)}. Put the values in the JAAS entry."
