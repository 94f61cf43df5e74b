"""Delegation tokens: creation, use and expiry."""

import asyncio
import base64
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_delegation_token import CreatableRenewers, CreateDelegationTokenRequest
from kcli_protocol.messages.describe_delegation_token import (
    DescribeDelegationTokenOwner,
    DescribeDelegationTokenRequest,
)
from kcli_protocol.messages.expire_delegation_token import ExpireDelegationTokenRequest
from kcli_protocol.messages.renew_delegation_token import RenewDelegationTokenRequest
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_security import sasl_client
from tests.sim.client import Connection
from tests.support.server_parts.one_node import OneNode

PORT = 9094
HOUR_MS, CHECK_MS = 3_600_000, 300_000
PROPERTIES = f"""
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093,SASL_PLAINTEXT://node:{PORT}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_ann="a" user_bob="b" user_eve="e";
delegation.token.secret.key=key
delegation.token.expiry.time.ms={2 * HOUR_MS}
delegation.token.max.lifetime.ms={5 * HOUR_MS}
delegation.token.expiry.check.interval.ms={CHECK_MS}
"""


class World(OneNode):
    def __init__(self) -> None:
        super().__init__(properties=PROPERTIES)

    async def by(self, user: str, password: str, token: bool = False) -> tuple[Connection, Any]:
        """Authenticate on a new connection. Return the connection and the last SaslAuthenticate response."""
        connection = await self.network.host("client").dial(Connection, "node", PORT)
        mechanism = "SCRAM-SHA-256" if token else "PLAIN"
        await connection.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest(mechanism))
        options = {"username": user, "password": password} | ({"tokenauth": "true"} if token else {})
        exchange = sasl_client.conversation(mechanism, options, {}, "node")
        message = next(exchange)
        while True:
            response = await connection.send(ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(message))
            if response.error_code:
                return connection, response
            try:
                message = exchange.send(response.auth_bytes)
            except StopIteration:
                return connection, response


async def test_delegation_token_authenticates_until_expired_and_cannot_create_tokens() -> None:
    world = World()
    await world.start()
    ann, _ = await world.by("ann", "a")
    token = await ann.send(ApiKey.CREATE_DELEGATION_TOKEN, 3, CreateDelegationTokenRequest(None, None, [], -1))
    assert (token.error_code, token.principal_name, token.token_requester_principal_name) == (0, "ann", "ann")
    assert token.max_timestamp_ms - token.issue_timestamp_ms == 5 * HOUR_MS
    password = base64.b64encode(token.hmac).decode()
    holder, response = await world.by(token.token_id, password, token=True)
    assert response.error_code == ErrorCode.NONE
    assert 0 < response.session_lifetime_ms <= 2 * HOUR_MS
    rejected = await holder.send(ApiKey.CREATE_DELEGATION_TOKEN, 3, CreateDelegationTokenRequest(None, None, [], -1))
    assert rejected.error_code == ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
    gone = await ann.send(ApiKey.EXPIRE_DELEGATION_TOKEN, 2, ExpireDelegationTokenRequest(token.hmac, -1))
    assert gone.error_code == ErrorCode.NONE
    _, response = await world.by(token.token_id, password, token=True)
    assert response.error_code == ErrorCode.SASL_AUTHENTICATION_FAILED
    await world.node.stop()


async def test_only_owner_and_renewers_can_renew_a_delegation_token() -> None:
    world = World()
    await world.start()
    people = {name: (await world.by(name, name[0]))[0] for name in ("ann", "bob", "eve")}
    request = CreateDelegationTokenRequest(None, None, [CreatableRenewers("User", "bob")], 3 * HOUR_MS)
    token = await people["ann"].send(ApiKey.CREATE_DELEGATION_TOKEN, 3, request)
    again = await people["bob"].send(ApiKey.RENEW_DELEGATION_TOKEN, 2, RenewDelegationTokenRequest(token.hmac, HOUR_MS))
    assert again.error_code == ErrorCode.NONE
    assert again.expiry_timestamp_ms < token.expiry_timestamp_ms
    mine = await people["eve"].send(ApiKey.RENEW_DELEGATION_TOKEN, 2, RenewDelegationTokenRequest(token.hmac, HOUR_MS))
    assert mine.error_code == ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH
    none = await people["ann"].send(ApiKey.RENEW_DELEGATION_TOKEN, 2, RenewDelegationTokenRequest(b"x", HOUR_MS))
    assert none.error_code == ErrorCode.DELEGATION_TOKEN_NOT_FOUND
    strange = CreateDelegationTokenRequest(None, None, [CreatableRenewers("Group", "x")], -1)
    assert (
        await people["ann"].send(ApiKey.CREATE_DELEGATION_TOKEN, 3, strange)
    ).error_code == ErrorCode.INVALID_PRINCIPAL_TYPE
    await world.node.stop()


async def test_delegation_tokens_are_described_by_owner_and_removed_after_expiry() -> None:
    world = World()
    await world.start()
    ann, _ = await world.by("ann", "a")
    created = await ann.send(ApiKey.CREATE_DELEGATION_TOKEN, 3, CreateDelegationTokenRequest(None, None, [], 60_000))

    async def ids(owners: list[str] | None) -> list[str]:
        named = None if owners is None else [DescribeDelegationTokenOwner("User", name) for name in owners]
        there, _ = await world.by("eve", "e")
        response = await there.send(ApiKey.DESCRIBE_DELEGATION_TOKEN, 3, DescribeDelegationTokenRequest(named))
        return [token.token_id for token in response.tokens]

    assert await ids(None) == await ids(["ann"]) == [created.token_id]
    assert await ids([]) == await ids(["eve"]) == []
    await asyncio.sleep(2 * CHECK_MS / 1000)
    assert await ids(None) == []
    await world.node.stop()


async def test_anonymous_client_cannot_create_a_delegation_token() -> None:
    world = World()
    await world.start()
    connection = await world.network.host("client").dial(Connection, "node", 9092)
    response = await connection.send(
        ApiKey.CREATE_DELEGATION_TOKEN, 3, CreateDelegationTokenRequest(None, None, [], -1)
    )
    assert response.error_code == ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
    await world.node.stop()
