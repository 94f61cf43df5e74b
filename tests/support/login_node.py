"""A simulated node with a listener that requires a login."""

from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_security import login
from tests.sim.client import Connection
from tests.support.one_node import OneNode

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

    async def log_in(
        self, user: str, password: str, mechanism: str = "PLAIN", connection: Connection | None = None
    ) -> Any:
        """The last answer to a whole log-in."""
        there = connection or await self.connect()
        begun = await there.send(ApiKey.SASL_HANDSHAKE, 1, SaslHandshakeRequest(mechanism))
        assert begun.error_code == ErrorCode.NONE
        talk = login.conversation(mechanism, {"username": user, "password": password}, {}, "broker")
        answer, said = None, next(talk)
        while True:
            answer = await there.send(ApiKey.SASL_AUTHENTICATE, 2, SaslAuthenticateRequest(said))
            if answer.error_code:
                return answer
            try:
                said = talk.send(answer.auth_bytes)
            except StopIteration:
                return answer
