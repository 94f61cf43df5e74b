"""A simulated node with a listener that requires SASL authentication."""

from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_security import sasl_client
from tests.sim.client import Connection
from tests.support.server_parts.one_node import OneNode

PORT = 9094
PROPERTIES = f"""
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093,SASL_PLAINTEXT://node:{PORT}
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_ann="secret" user_bob="too";
listener.name.sasl_plaintext.plain.connections.max.reauth.ms=60000
"""


class World(OneNode):
    def __init__(self) -> None:
        super().__init__(properties=PROPERTIES)

    async def connect(self) -> Connection:
        return await self.network.host("client").dial(Connection, "node", PORT)

    async def authenticate(
        self, user: str, password: str, mechanism: str = "PLAIN", connection: Connection | None = None
    ) -> Any:
        """Run a complete SASL authentication, and return the last response."""
        there = connection or await self.connect()
        begun = await there.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest(mechanism))
        assert begun.error_code == ErrorCode.NONE
        conversation = sasl_client.conversation(mechanism, {"username": user, "password": password}, {}, "broker")
        response, message = None, next(conversation)
        while True:
            response = await there.send(ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(message))
            if response.error_code:
                return response
            try:
                message = conversation.send(response.auth_bytes)
            except StopIteration:
                return response
