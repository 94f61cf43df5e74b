"""A Network whose connections to other nodes use TLS and SASL, as the listeners of those nodes require.

Source: KIP-103 (a protocol for each listener), KIP-368.
"""

import asyncio
from collections.abc import Callable
from typing import cast

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest, SaslAuthenticateResponse
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest, SaslHandshakeResponse
from kcli_security import sasl_client
from kcli_security.scram import Conversation
from kcli_security.security_error import SecurityError
from kcli_server.net.node_client import NodeConnection, Unreachable
from kcli_server.ports import Listening, Network, Tls
from kcli_server.security.listener_access import NodeCredentials

# Supported since Kafka 2.2.
HANDSHAKE_VERSION = 1
AUTHENTICATE_VERSION = 1

USED_LIFETIME = 0.85  # of a SASL session; then the connection is closed, and the next request opens a new one


class AuthenticatedNetwork:
    """Wraps a `Network` to add TLS and SASL to outgoing connections, each of which is a `NodeConnection`."""

    def __init__(self, network: Network, credentials: NodeCredentials) -> None:
        self._network = network
        self._way = credentials

    async def listen(
        self, make: Callable[[], asyncio.BaseProtocol], host: str, port: int, tls: Tls | None = None
    ) -> Listening:
        return await self._network.listen(make, host, port, tls)

    def machine(self) -> str:
        return self._network.machine()

    async def dial[P: asyncio.BaseProtocol](self, make: Callable[[], P], host: str, port: int, tls: object = None) -> P:
        """Connect to another node and authenticate.

        Raises OSError, or Unreachable if the node rejects the credentials.
        """
        protocol = await self._network.dial(make, host, port, self._way.tls)
        if self._way.mechanism is not None:
            connection = cast(NodeConnection, protocol)
            try:
                await self._authenticate(connection, self._way.mechanism, host)
            except BaseException as e:
                connection.close("it is not authenticated")
                if isinstance(e, SecurityError):
                    raise Unreachable(f"{host}:{port} rejected this node's authentication: {e.message}") from e
                raise
        return protocol

    async def _authenticate(self, connection: NodeConnection, mechanism: str, host: str) -> None:
        handshake = await connection.send_request(
            ApiKey.SASL_HANDSHAKE, HANDSHAKE_VERSION, SaslHandshakeRequest(mechanism)
        )
        assert isinstance(handshake, SaslHandshakeResponse)
        if handshake.error_code != ErrorCode.NONE:
            raise SecurityError(f"it supports {', '.join(handshake.mechanisms) or 'no mechanism'}, but not {mechanism}")
        conversation = sasl_client.conversation(mechanism, self._way.options, self._way.configs, host)
        challenge = b""
        while True:
            # In a thread, as salting a password is deliberately slow.
            message = await connection.loop.run_in_executor(None, _next_message, conversation, challenge)
            if message is None:
                return
            response = await connection.send_request(
                ApiKey.SASL_AUTHENTICATE, AUTHENTICATE_VERSION, SaslAuthenticateRequest(message)
            )
            assert isinstance(response, SaslAuthenticateResponse)
            if response.error_code != ErrorCode.NONE:
                raise SecurityError(response.error_message or f"error {response.error_code}")
            challenge = response.auth_bytes
            if response.session_lifetime_ms:
                end_s = response.session_lifetime_ms / 1000 * USED_LIFETIME
                connection.loop.call_later(end_s, connection.close, "its SASL session was about to expire")


def _next_message(conversation: Conversation, challenge: bytes) -> bytes | None:
    """Return the next SASL message to send, or None if authentication is complete."""
    try:
        return conversation.send(challenge) if challenge else next(conversation)
    except StopIteration:
        return None
