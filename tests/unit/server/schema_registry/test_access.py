"""Who may use the schema registry of a cluster whose listeners require authentication."""

import base64
import hashlib

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.alter_user_scram_credentials import (
    AlterUserScramCredentialsRequest,
    ScramCredentialUpsertion,
)
from kcli_server.node import CannotStart
from tests.sim.monitor import get
from tests.support.server_parts.one_node import OneNode

PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret:1" user_bob="other";'
PROPERTIES = f"""
listeners=PLAINTEXT://node:9092,USERS://node:9094,CONTROLLER://node:9093
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
listener.name.users.plain.sasl.jaas.config={PLAIN}
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS;User:ann
offsets.topic.replication.factor=1
schema.registry.listener=node:8081
"""


def basic(credentials: str) -> str:
    return f"Basic {base64.b64encode(credentials.encode()).decode()}"


def bearer(user: str) -> str:
    parts = ('{"alg":"none"}', f'{{"sub":"{user}","exp":4000000000}}', "")
    return "Bearer " + ".".join(base64.urlsafe_b64encode(part.encode()).decode().rstrip("=") for part in parts)


async def status(world: OneNode, authorization: str | None = None) -> int:
    headers = {} if authorization is None else {"Authorization": authorization}
    return (await get(world.network.host("client"), "node", "/subjects", port=8081, headers=headers)).status


async def test_registry_uses_the_credentials_of_the_first_authenticating_listener() -> None:
    world = OneNode(properties=PROPERTIES)
    await world.start()
    assert [await status(world, authorization) for authorization in (basic("ann:secret:1"), bearer("ann"))] == [
        200,
        200,
    ]
    assert [await status(world, authorization) for authorization in (basic("bob:other"), bearer("bob"))] == [403, 403]
    for authorization in (
        None,
        basic("ann:other"),
        basic("ann:"),
        basic("nobody:other"),
        "Basic ?",
        "Bearer x",
        "Digest",
    ):
        assert await status(world, authorization) == 401


@pytest.mark.parametrize(("password", "expected_status"), [("pencil", 200), ("", 401)])
async def test_a_scram_password_is_accepted_unless_it_is_empty(password: str, expected_status: int) -> None:
    world = OneNode(properties=PROPERTIES.replace("OAUTHBEARER", "SCRAM-SHA-256"))
    await world.start()
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), b"salt", 4096)
    upsertion = ScramCredentialUpsertion("ann", 1, 4096, b"salt", salted)
    await world.call(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, AlterUserScramCredentialsRequest([], [upsertion]))
    assert await status(world, basic(f"ann:{password}")) == expected_status


async def test_security_listener_name_config_selects_the_registrys_listener() -> None:
    world = OneNode(properties=f"{PROPERTIES}schema.registry.security.listener.name=plaintext\n")
    await world.start()
    assert await status(world) == 200
    with pytest.raises(CannotStart, match="no such listener\nIt has PLAINTEXT, USERS"):
        await OneNode(properties=f"{PROPERTIES}schema.registry.security.listener.name=CONTROLLER\n").start()


async def test_unauthenticated_loopback_registry_accepts_only_local_host_headers() -> None:
    world = OneNode(properties="offsets.topic.replication.factor=1\nschema.registry.listener=127.0.0.1:8081\n")
    await world.start()

    async def status_for(host: str) -> int:
        return (await get(world.network.host("node"), "127.0.0.1", "/", port=8081, headers={"Host": host})).status

    for host in ("localhost:8081", "LOCALHOST.", "127.0.0.1:8081", "[::1]:8081", "host.docker.internal:8081"):
        assert await status_for(host) == 200
    for host in ("pages.example:8081", "localhost.example", "127.0.0.1.example"):
        assert await status_for(host) == 403
