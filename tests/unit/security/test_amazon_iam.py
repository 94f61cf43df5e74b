"""Whom STS and a broker see for each JAAS option of aws-msk-iam-auth 2.3.6, with Amazon's real signer."""

import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from kcli.errors import ConfigurationError
from tests.support import ROOT
from tests.support.server_parts.sasl_logins import authenticate, bearer_token, jaas_entry, start_command
from tests.support.servers import aws
from tests.support.servers.aws import RoleRequest, Signer

IAM = "software.amazon.msk.auth.iam.IAM"
HOST = "b-1.c.kafka.eu-west-1.amazonaws.com"
PROFILE = {"awsProfileName": "viewer"}
ROLE = {"awsRoleArn": f"{aws.ROLES}/reader"}
KEYS = {"awsRoleAccessKeyId": "own", "awsRoleSecretAccessKey": "made-up"}
KEY_VARIABLES = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "made-up"}
SESSION = "aws-msk-iam-auth"
ADMIN = Signer("admin", "eu-south-1")


class Row(NamedTuple):
    """An option, set beside other options; whom the broker then sees, what STS is asked, and whether kcli warns."""

    option: str
    value: str
    beside: dict[str, str]
    identity: str
    role_request: RoleRequest | None = None
    warns: bool = False


USED = [
    Row("awsProfileName", "viewer", {}, "viewer"),
    Row("awsRoleArn", f"{aws.ROLES}/writer", {}, "writer", RoleRequest(ADMIN, SESSION)),
    Row("awsRoleSessionName", "ann", ROLE, "reader", RoleRequest(ADMIN, "ann")),
    Row("awsRoleExternalId", "partner", ROLE, "reader", RoleRequest(ADMIN, SESSION, "partner")),
    Row("awsRoleAccessKeyId", "other", ROLE | KEYS, "reader", RoleRequest(Signer("other", "eu-south-1"), SESSION)),
    Row("awsRoleSecretAccessKey", "x", ROLE | KEYS, "reader", RoleRequest(Signer("own", "eu-south-1"), SESSION)),
    Row("awsRoleSessionToken", "t", ROLE | KEYS, "reader", RoleRequest(Signer("own", "eu-south-1", "t"), SESSION)),
    Row("awsStsRegion", "us-west-2", ROLE, "reader", RoleRequest(Signer("admin", "us-west-2"), SESSION)),
]
MENTIONED = [
    Row("awsRoleAccessKeyId", "own", ROLE, "reader", RoleRequest(ADMIN, SESSION), warns=True),
    Row("awsRoleSecretAccessKey", "made-up", KEYS, "admin", warns=True),
    Row("awsAddDefaultProviders", "false", {}, "admin", warns=True),
    Row("awsMskRegionProvider", "com.example.Regions", {}, "admin", warns=True),
]
HARMLESS = [
    Row("awsAddDefaultProviders", "false", PROFILE, "viewer"),
    Row("awsDebugCreds", "true", PROFILE, "viewer"),
    Row("awsMaxRetries", "7", PROFILE, "viewer"),
    Row("awsMaxBackOffTimeMs", "500", PROFILE, "viewer"),
    Row("awsShouldUseFips", "true", ROLE, "reader", RoleRequest(ADMIN, SESSION)),
]


@pytest.fixture(autouse=True)
def sts(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[aws.Sts]:
    start_command(monkeypatch)
    with aws.sts_server() as server:
        aws.isolate(monkeypatch, tmp_path, server)
        yield server


def iam_configs(options: dict[str, str]) -> dict[str, str]:
    return {
        "sasl.mechanism": "AWS_MSK_IAM",
        "sasl.client.callback.handler.class": f"{IAM}ClientCallbackHandler",
        "sasl.jaas.config": jaas_entry(options),
    }


def seen_by_broker(configs: dict[str, str], host: str = HOST) -> Signer:
    return aws.token_signer(bearer_token(authenticate(configs, host)))


def set_variables(monkeypatch: pytest.MonkeyPatch, variables: dict[str, str]) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(name, value)


@pytest.mark.parametrize("row", USED + MENTIONED + HARMLESS, ids=lambda row: row.option)
def test_each_option_is_used_or_mentioned_once_or_harmless(row: Row, sts, capsys) -> None:
    configs = iam_configs(row.beside | {row.option: row.value})
    signers = {seen_by_broker(configs, host) for host in (HOST, HOST.replace("b-1", "b-2"))}
    assert signers == {Signer(row.identity, "eu-west-1", f"of-{row.identity}" if row.role_request else None)}
    assert sts.requests == ([row.role_request] if row.role_request else [])
    output, warnings = capsys.readouterr()
    assert (output, warnings.count("Warning: "), row.option in warnings) == ("", row.warns, row.warns)
    assert row.value not in warnings


def test_a_profile_beside_a_role_is_rejected_and_the_variable_can_replace_it(sts, monkeypatch) -> None:
    with pytest.raises(ConfigurationError, match="has both awsProfileName and awsRoleArn") as rejected:
        seen_by_broker(iam_configs(PROFILE | ROLE))
    assert ("AWS_PROFILE" in rejected.value.advice, sts.requests) == (True, [])
    monkeypatch.setenv("AWS_PROFILE", "viewer")
    assert seen_by_broker(iam_configs(ROLE)).key_id == "reader"
    assert [request[0].key_id for request in sts.requests] == ["viewer"]


def test_the_manual_lists_each_option() -> None:
    page = (ROOT / "docs" / "reference" / "connections.md").read_text()
    assert [row.option for row in USED + MENTIONED + HARMLESS if f"`{row.option}`" not in page] == []


@pytest.mark.parametrize(
    ("options", "variables", "identity"),
    [
        ({}, {}, "admin"),
        ({"awsProfileName": "", "awsRoleArn": ""}, {}, "admin"),
        ({}, KEY_VARIABLES, "variable"),
        ({}, {"AWS_PROFILE": "viewer"}, "viewer"),
        (PROFILE, KEY_VARIABLES | {"AWS_PROFILE": "regionless"}, "viewer"),
        ({"awsProfileName": "chained"}, {}, "chained"),
        ({}, {"AWS_ROLE_ARN": f"{aws.ROLES}/pod", "AWS_WEB_IDENTITY_TOKEN_FILE": __file__}, "pod"),
    ],
)
def test_credentials_are_found_as_by_the_aws_command(options, variables, identity, monkeypatch) -> None:
    set_variables(monkeypatch, variables)
    assert seen_by_broker(iam_configs(options)).key_id == identity


def test_the_iam_entry_of_a_jaas_file_is_used_unless_the_configs_have_one(tmp_path, monkeypatch) -> None:
    path = tmp_path / "jaas.conf"
    path.write_text(f"KafkaClient {{ x.ScramLoginModule required; {IAM}LoginModule required awsProfileName=viewer; }};")
    monkeypatch.setenv("KAFKA_OPTS", f'-Djava.security.auth.login.config="{path}"')
    assert seen_by_broker({"sasl.mechanism": "AWS_MSK_IAM"}).key_id == "viewer"
    assert seen_by_broker(iam_configs({})).key_id == "admin"


def test_amazons_handler_for_oauthbearer_takes_the_same_options(capsys) -> None:
    handler = f"{IAM}OAuthBearerLoginCallbackHandler"
    handlers = {"sasl.login.callback.handler.class": handler, "sasl.client.callback.handler.class": handler}
    configs = iam_configs(PROFILE | {"awsMskRegionProvider": "x"}) | handlers | {"sasl.mechanism": "OAUTHBEARER"}
    assert seen_by_broker(configs) == Signer("viewer", "eu-west-1")
    (warning,) = capsys.readouterr().err.splitlines()
    assert warning.startswith("Warning: kcli ignores awsMskRegionProvider.")


@pytest.mark.parametrize(
    ("config", "java_class", "warns"),
    [
        ("sasl.client.callback.handler.class", "com.example.Vault", True),
        ("sasl.client.callback.handler.class", f"shaded.{IAM}ClientCallbackHandler", False),
        ("sasl.login.class", "com.example.Vault", True),
        ("sasl.login.class", "org.apache.kafka.common.security.authenticator.DefaultLogin", False),
    ],
)
def test_a_custom_java_class_is_mentioned(config, java_class, warns, capsys) -> None:
    assert seen_by_broker(iam_configs({}) | {config: java_class}).key_id == "admin"
    assert (config in capsys.readouterr().err) == warns


@pytest.mark.parametrize(
    ("host", "options", "variables", "region"),
    [
        ("b.kafka-serverless.us-east-2.amazonaws.com", {}, {"AWS_REGION": "eu-north-1"}, "us-east-2"),
        ("b.kafka.cn-north-1.amazonaws.com.cn", {}, {}, "cn-north-1"),
        ("b.kafka.us-gov-west-1.amazonaws.com", {}, {}, "us-gov-west-1"),
        ("kafka.test", PROFILE, {"AWS_REGION": "eu-north-1", "AWS_DEFAULT_REGION": "eu-west-3"}, "eu-north-1"),
        ("kafka.test", PROFILE, {"AWS_DEFAULT_REGION": "eu-west-3"}, "eu-west-3"),
        ("kafka.test", PROFILE, {}, "eu-south-2"),
        ("kafka.test", {"awsProfileName": "regionless"}, {}, "eu-south-1"),
        ("kafka.test", {}, {}, "eu-south-1"),
    ],
)
def test_the_region_comes_from_the_host_or_a_variable_or_a_profile(host, options, variables, region, monkeypatch):
    set_variables(monkeypatch, variables)
    assert seen_by_broker(iam_configs(options), host).region == region


def test_one_token_serves_all_brokers_and_clients_of_a_region(sts) -> None:
    for number in (1, 2):
        for region in ("eu-west-1", "us-east-2"):
            configs = iam_configs(ROLE) | {"client.id": f"client-{number}"}
            assert seen_by_broker(configs, f"b-{number}.kafka.{region}.amazonaws.com").region == region
    assert len(sts.requests) == 2


@pytest.mark.parametrize(
    ("options", "variables", "message"),
    [
        ({}, {"AWS_SHARED_CREDENTIALS_FILE": "/none"}, "^No AWS credentials were found"),
        (ROLE, {"AWS_SHARED_CREDENTIALS_FILE": "/none"}, "^No AWS credentials were found"),
        ({}, {"AWS_CONFIG_FILE": "/none"}, "^The region of the cluster is unknown"),
        ({"awsProfileName": "nobody"}, {}, "cannot be used: .*nobody"),
        ({"awsProfileName": "missing-program"}, {}, "cannot be used: .*/none/credentials"),
        ({}, KEY_VARIABLES | {"AWS_CREDENTIAL_EXPIRATION": "2001-01-01T00:00:00Z"}, "cannot be used: .*expired"),
        ({"awsRoleArn": "reader"}, {}, "cannot be used: .*RoleArn"),
        ({"awsRoleArn": f"{aws.ROLES}/forbidden"}, {}, "cannot be used: .*AccessDenied"),
        ({"awsRoleArn": f"{aws.ROLES}/garbled"}, {}, "cannot be used: .*Sign in"),
    ],
)
def test_unusable_credentials_are_an_error_and_no_others_replace_them(options, variables, message, monkeypatch) -> None:
    set_variables(monkeypatch, variables)
    with pytest.raises(ConfigurationError, match=message):
        authenticate(iam_configs(options))


def test_a_missing_signer_is_reported(monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "aws_msk_iam_sasl_signer", None)
    with pytest.raises(ConfigurationError, match="needs the package aws-msk-iam-sasl-signer-python"):
        authenticate(iam_configs({}))
