"""OAUTHBEARER authentication: accepted tokens, session lifetimes, and the responses to rejected clients."""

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
from tests.support.server_parts.one_node import OneNode
from tests.support.servers.authorization_server import authorization_server

PORT = 9094
PROPERTIES = f"""
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093,SASL_PLAINTEXT://node:{PORT}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=OAUTHBEARER
connections.max.reauth.ms=600000
"""


async def authenticate(world: OneNode, token: str) -> list[Any]:
    connection = await world.network.host("client").dial(Connection, "node", PORT)
    assert (
        await connection.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest("OAUTHBEARER"))
    ).error_code == ErrorCode.NONE
    exchange, responses = oauthbearer.client(token, {}), []
    message: bytes | None = next(exchange)
    while message is not None:
        responses.append(await connection.send(ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(message)))
        try:
            message = None if responses[-1].error_code else exchange.send(responses[-1].auth_bytes)
        except StopIteration:
            message = None
    return responses


async def test_oauthbearer_session_ends_at_token_expiry_or_the_reauth_limit() -> None:
    world = OneNode(properties=PROPERTIES)
    await world.start()
    now_s = world.clock.timestamp_ms() / 1000
    for lasts_s, holds_ms in ((60, 60_000), (3600, 600_000)):
        token = signed_token({"sub": "ann", "iat": now_s, "exp": now_s + lasts_s})
        (response,) = await authenticate(world, token)
        assert response.error_code == ErrorCode.NONE
        assert response.session_lifetime_ms == pytest.approx(holds_ms, abs=100)
    await world.node.stop()


async def test_invalid_oauthbearer_token_gets_a_challenge_and_then_the_error() -> None:
    world = OneNode(properties=PROPERTIES)
    await world.start()
    first, last = await authenticate(world, signed_token({"sub": "ann", "exp": 1}))
    assert (first.error_code, json.loads(first.auth_bytes)) == (ErrorCode.NONE, {"status": "invalid_token"})
    assert (last.error_code, last.error_message) == (
        ErrorCode.SASL_AUTHENTICATION_FAILED,
        '{"status":"invalid_token"}',
    )
    await world.node.stop()


def signed_token(claims: Mapping[str, object]) -> str:
    return jwt.encode(dict(claims), None, "none")


def test_jwks_keys_are_read_from_a_file_or_a_url(tmp_path: Path) -> None:
    with authorization_server() as server:
        path = tmp_path / "keys.json"
        path.write_bytes(server.keys())
        for url in (path.as_uri(), server.url):
            assert KeySetAddress(url, {}).read().has_signed(web_token.read(server.token()))


def test_unreadable_jwks_url_raises_a_security_error(tmp_path: Path) -> None:
    for url in ("", "ldap://x", "http://[", (tmp_path / "none").as_uri()):
        with pytest.raises(SecurityError, match="jwks"):
            KeySetAddress(url, {}).read()
