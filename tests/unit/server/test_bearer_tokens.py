"""Log-ins by OAUTHBEARER: accepted tokens, the length of sessions, and the responses to refused clients."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import jwt
import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_security import oauthbearer, web_token
from kcli_security.security_error import SecurityError
from kcli_server.security.published_keys import KeySetAddress
from tests.sim.client import Connection
from tests.support.authorization_server import authorization_server
from tests.support.one_node import OneNode

PORT = 9094
PROPERTIES = f"""
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093,SASL_PLAINTEXT://node:{PORT}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
connections.max.reauth.ms=600000
"""


async def log_in(world: OneNode, token: str) -> list[Any]:
    connection = await world.network.host("client").dial(Connection, "node", PORT)
    assert (
        await connection.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("OAUTHBEARER"))
    ).error_code == ErrorCode.NONE
    talk, answers = oauthbearer.client(token, {}), []
    said: bytes | None = next(talk)
    while said is not None:
        answers.append(await connection.send(ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(said)))
        try:
            said = None if answers[-1].error_code else talk.send(answers[-1].auth_bytes)
        except StopIteration:
            said = None
    return answers


async def test_a_log_in_by_token_expires_with_the_token() -> None:
    world = OneNode(properties=PROPERTIES)
    await world.start()
    now_s = world.clock.timestamp_ms() / 1000
    for lasts_s, holds_ms in ((60, 60_000), (3600, 600_000)):
        token = signed_token({"sub": "ann", "iat": now_s, "exp": now_s + lasts_s})
        (answer,) = await log_in(world, token)
        assert answer.error_code == ErrorCode.NONE
        assert answer.session_lifetime_ms == pytest.approx(holds_ms, abs=100)
    await world.node.stop()


async def test_a_refused_client_gets_the_reason_and_then_the_error() -> None:
    world = OneNode(properties=PROPERTIES)
    await world.start()
    first, last = await log_in(world, signed_token({"sub": "ann", "exp": 1}))
    assert (first.error_code, json.loads(first.auth_bytes)) == (ErrorCode.NONE, {"status": "invalid_token"})
    assert (last.error_code, last.error_message) == (
        ErrorCode.SASL_AUTHENTICATION_FAILED,
        '{"status":"invalid_token"}',
    )
    await world.node.stop()


def signed_token(claims: Mapping[str, object]) -> str:
    return jwt.encode(dict(claims), None, "none")


def test_keys_come_from_a_file_or_a_url(tmp_path: Path) -> None:
    with authorization_server() as server:
        path = tmp_path / "keys.json"
        path.write_bytes(server.keys())
        for url in (path.as_uri(), server.url):
            assert KeySetAddress(url, {}).read().has_signed(web_token.read(server.token()))


def test_without_keys_a_node_does_not_start(tmp_path: Path) -> None:
    for url in ("", "ldap://x", "http://[", (tmp_path / "none").as_uri()):
        with pytest.raises(SecurityError, match="jwks"):
            KeySetAddress(url, {}).read()
