"""SASL authentication in virtual time, and the requests that a client may send before authenticating."""

import asyncio
import hashlib
from typing import Any

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    ScramCredentialDeletion,
    ScramCredentialUpsertion,
)
from kcli_protocol.messages.api_versions import ApiVersionsRequest
from kcli_protocol.messages.describe_cluster import DescribeClusterRequest
from kcli_protocol.messages.describe_user_scram_credentials import DescribeUserScramCredentialsRequest
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_security import jaas, scram
from kcli_server.security.sasl_mechanisms import Plain
from tests.sim.client import Broken
from tests.sim.loop import simulate
from tests.support.server_parts.sasl_node import World


def credential(name: str, password: str, mechanism: str, iterations: int = 4096) -> ScramCredentialUpsertion:
    salted = hashlib.pbkdf2_hmac(scram.MECHANISMS[mechanism], password.encode(), b"salt", iterations)
    return ScramCredentialUpsertion(name, scram.NUMBERS[mechanism], iterations, b"salt", salted)


async def test_client_is_served_after_sasl_plain_authentication() -> None:
    world = World()
    await world.start()
    connection = await world.connect()
    assert (await connection.send(ApiKey.API_VERSIONS, 3, ApiVersionsRequest("sim", "1"))).error_code == ErrorCode.NONE
    response = await world.authenticate("ann", "secret", connection=connection)
    assert (response.error_code, response.session_lifetime_ms) == (ErrorCode.NONE, 60_000)
    assert (await connection.send(ApiKey.DESCRIBE_CLUSTER, 1, DescribeClusterRequest())).error_code == ErrorCode.NONE
    await world.node.stop()


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", "SCRAM-SHA-512"])
async def test_scram_credential_set_at_runtime_works_only_for_its_mechanism(mechanism: str) -> None:
    world = World()
    await world.start()
    response = await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([], [credential("eve", "pw", mechanism)])
    )
    assert [result.error_code for result in response.results] == [ErrorCode.NONE]
    assert (await world.authenticate("eve", "pw", mechanism)).error_code == ErrorCode.NONE
    other_mechanism = next(name for name in scram.MECHANISMS if name != mechanism)
    assert (await world.authenticate("eve", "pw", other_mechanism)).error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
    described = await world.call(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, DescribeUserScramCredentialsRequest(None))
    assert [(result.user, result.credential_infos[0].mechanism) for result in described.results] == [
        ("eve", scram.NUMBERS[mechanism])
    ]
    await world.node.stop()


@pytest.mark.parametrize("mechanism", ["PLAIN", "SCRAM-SHA-256"])
async def test_unknown_users_get_the_same_error_as_wrong_passwords(mechanism: str) -> None:
    """A wrong password and an unknown user get the same responses after the same time."""

    world = World()
    await world.start()
    await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
        AlterUserScramCredentialsRequest([], [credential("ann", "secret", "SCRAM-SHA-256")]),
    )
    loop, failures = asyncio.get_running_loop(), []
    world.network.delay_range = (0.0, 0.0)
    for user in ("ann", "nobody"):
        connection = await world.connect()
        began = loop.time()
        response = await world.authenticate(user, "wrong", mechanism, connection)
        failures.append((response.error_code, response.error_message, round(loop.time() - began, 6)))
        await asyncio.sleep(1)
        assert connection.lost
    assert failures[0] == failures[1]
    assert failures[0][0] == ErrorCode.SASL_AUTHENTICATION_FAILED
    assert failures[0][2] >= 0.1, "connection.failed.authentication.delay.ms"
    await world.node.stop()


@pytest.mark.parametrize(
    ("key", "version", "request_"),
    [
        (ApiKey.DESCRIBE_CLUSTER, 1, DescribeClusterRequest()),
        (ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(b"\0ann\0secret")),
    ],
)
async def test_request_before_authentication_closes_the_connection(key: int, version: int, request_: Any) -> None:
    world = World()
    await world.start()
    connection = await world.connect()
    with pytest.raises(Broken):
        await connection.send(key, version, request_)
    await world.node.stop()


async def test_unsupported_sasl_mechanism_gets_the_list_of_enabled_ones() -> None:
    world = World()
    await world.start()
    connection = await world.connect()
    response = await connection.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("GSSAPI"))
    assert response.error_code == ErrorCode.UNSUPPORTED_SASL_MECHANISM
    assert list(response.mechanisms) == ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
    await asyncio.sleep(1)
    assert connection.lost
    await world.node.stop()


def test_oversized_frame_before_authentication_closes_the_connection(caplog: pytest.LogCaptureFixture) -> None:
    """sasl.server.max.receive.size limits the memory for clients that have not authenticated.

    Afterwards, frames may be larger.
    """
    huge = SaslAuthenticateRequest(b"x" * 600_000)

    async def main() -> None:
        world = World()
        await world.start()
        for stranger in (await world.connect(), await world.connect()):
            with pytest.raises(Broken):
                await stranger.send(ApiKey.SASL_AUTHENTICATE, 2, huge)
        half = await world.connect()
        await half.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("PLAIN"))
        with pytest.raises(Broken):
            await half.send(ApiKey.SASL_AUTHENTICATE, 2, huge)
        connection = await world.connect()
        await world.authenticate("ann", "secret", connection=connection)
        assert (await connection.send(ApiKey.SASL_AUTHENTICATE, 2, huge)).error_code == ErrorCode.ILLEGAL_SASL_STATE
        await world.node.stop()

    simulate(main())
    message = "closed the connection of client: a frame of 600018 bytes, but the largest allowed has 524288"
    assert caplog.messages.count(message) == 3, "a line for each"


async def test_incomplete_sasl_authentication_times_out() -> None:
    world = World()
    await world.start()
    silent, half = await world.connect(), await world.connect()
    await half.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("PLAIN"))
    await asyncio.sleep(59)
    assert not silent.lost
    await asyncio.sleep(2)
    assert silent.lost
    assert half.lost
    await world.node.stop()


async def test_expiring_sasl_session_requires_reauthentication() -> None:
    """KIP-368"""

    world = World()
    await world.start()
    renewed, expiring = await world.connect(), await world.connect()
    await world.authenticate("ann", "secret", connection=renewed)
    await world.authenticate("ann", "secret", connection=expiring)
    assert (await world.authenticate("ann", "secret", connection=renewed)).error_code == ErrorCode.NONE, "at once, too"
    await asyncio.sleep(50)
    assert (await world.authenticate("ann", "secret", connection=renewed)).session_lifetime_ms == 60_000
    too_soon = await renewed.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("PLAIN"))
    assert too_soon.error_code == ErrorCode.ILLEGAL_SASL_STATE
    await asyncio.sleep(20)
    assert (await renewed.send(ApiKey.DESCRIBE_CLUSTER, 1, DescribeClusterRequest())).error_code == ErrorCode.NONE
    with pytest.raises(Broken):
        await expiring.send(ApiKey.DESCRIBE_CLUSTER, 1, DescribeClusterRequest())
    await world.node.stop()


async def test_reauthentication_as_a_different_user_fails() -> None:
    world = World()
    await world.start()
    connection = await world.connect()
    await world.authenticate("ann", "secret", connection=connection)
    response = await world.authenticate("bob", "too", connection=connection)
    assert (response.error_code, response.error_message) == (
        ErrorCode.SASL_AUTHENTICATION_FAILED,
        "Cannot change principals during re-authentication from User.ann: User.bob",
    )
    await asyncio.sleep(1)
    assert connection.lost
    await world.node.stop()


@pytest.mark.parametrize(
    ("message", "response"),
    [
        (b"\0ann\0", "Authentication failed: password not specified"),
        (b"\0\0x", "Authentication failed: username not specified"),
        (
            b"bob\0ann\0secret",
            "Authentication failed: Client requested an authorization id that is different from username",
        ),
        (b"\0ann\0wrong", None),
        (b"\0bob\0", "Authentication failed: password not specified"),
    ],
)
def test_sasl_plain_rejects_empty_passwords(message: bytes, response: str | None) -> None:
    """An empty password is rejected even if it is the user's, as in Apache Kafka: it suggests an unset variable."""
    with pytest.raises(scram.AuthenticationFailed) as rejected:
        Plain({"ann": "secret", "bob": ""}).respond(message)
    assert rejected.value.client_message == response


@pytest.mark.parametrize("mechanism", ["SCRAM-SHA-256", "SCRAM-SHA-512"])
@pytest.mark.parametrize("password", ["", "\0"])
async def test_scram_authentication_with_an_empty_password_fails(mechanism: str, password: str) -> None:
    """The credential is stored, as in Apache Kafka. HMAC pads its key with zeros, so zeros are an empty key, too."""
    world = World()
    await world.start()
    stored = await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([], [credential("eve", "", mechanism)])
    )
    assert [result.error_code for result in stored.results] == [ErrorCode.NONE]
    assert (await world.authenticate("eve", password, mechanism)).error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
    await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([], [credential("eve", "pw", mechanism)])
    )
    assert (await world.authenticate("eve", "pw", mechanism)).error_code == ErrorCode.NONE
    await world.node.stop()


async def test_alter_user_scram_credentials_reports_errors_per_user() -> None:
    world = World()
    await world.start()
    few, many = credential("few", "x", "SCRAM-SHA-256"), credential("many", "x", "SCRAM-SHA-256")
    few.iterations, many.iterations = 4095, 16385
    changes = [few, many, credential("two", "x", "SCRAM-SHA-256"), credential("two", "x", "SCRAM-SHA-512"),
               credential("", "x", "SCRAM-SHA-256"),
               ScramCredentialUpsertion("odd", 9, 4096, b"s", b"p"),
               credential("good", "x", "SCRAM-SHA-256")]  # fmt: skip
    deletion = ScramCredentialDeletion("gone", 1)
    response = await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([deletion], changes)
    )
    assert {result.user: result.error_code for result in response.results} == {
        "gone": ErrorCode.RESOURCE_NOT_FOUND,
        "few": ErrorCode.UNACCEPTABLE_CREDENTIAL,
        "many": ErrorCode.UNACCEPTABLE_CREDENTIAL,
        "two": ErrorCode.DUPLICATE_RESOURCE,
        "": ErrorCode.UNACCEPTABLE_CREDENTIAL,
        "odd": ErrorCode.UNSUPPORTED_SASL_MECHANISM,
        "good": ErrorCode.NONE,
    }
    removed = await world.call(
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([ScramCredentialDeletion("good", 1)])
    )
    assert [result.error_code for result in removed.results] == [ErrorCode.NONE]
    assert not world.node.broker.image.scram
    await world.node.stop()


def test_jaas_options_are_parsed_with_javas_quoting_rules() -> None:
    entry = r'org.apache.X required user_my-app="a\"b" user_c.d=\'x\' username=e;'.replace("\\'", "'")
    assert jaas.options(entry) == {"user_my-app": 'a"b', "user_c.d": "x", "username": "e"}
