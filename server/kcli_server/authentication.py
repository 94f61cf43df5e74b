"""Serves a connection whose client must authenticate, by a certificate or by SASL.

Before authenticating, a client may send ApiVersions once, then SaslHandshake, then as many SaslAuthenticate requests as
its mechanism needs. After version 0 of the handshake it sends the mechanism's messages without a header instead. Any
other request closes the connection, and so does an authentication that is not completed in time. A failure is reported
after a delay, with the same message for unknown users and wrong passwords. If the SASL session has a lifetime, the
client must re-authenticate on the same connection before it expires.

Source: KIP-43, KIP-152 (SaslAuthenticate), KIP-255 (OAUTHBEARER), KIP-368 (re-authentication).
"""

import asyncio
from collections.abc import Awaitable, Callable
from struct import Struct

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.codec import Malformed
from kcli_protocol.error_response import rejection
from kcli_protocol.errors import ErrorCode
from kcli_protocol.frames import decode_request_header
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest, SaslAuthenticateResponse
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest, SaslHandshakeResponse
from kcli_security import kerberos, oauthbearer, scram
from kcli_server import apis, dispatch
from kcli_server.broker.broker import Broker
from kcli_server.broker.request_metrics import AuthenticationOutcome as Outcome
from kcli_server.model.client_addresses import java_address
from kcli_server.net.service import Bytes, ConnectionPeer, Disconnect, ServedFrames, Service, ServiceResult
from kcli_server.request_context import ClientConnection
from kcli_server.scram_credentials import ScramCredentials
from kcli_server.security import certificate_names
from kcli_server.security.listener_access import ListenerAccess
from kcli_server.security.sasl_mechanisms import AuthenticatedUser, Bearer, Gssapi, Mechanism, Plain, Reply, Scram

LOG_IN_SECONDS = 60  # from connecting to completing authentication
MIN_REPEAT_MS = 1_000  # between two re-authentications of a connection
# Parts of messages to clients.
FIRST_TIME = "during authentication"
REPEATED = "during re-authentication"

SIZE = Struct(">i")
# Encodes a response: the mechanism's message, an error message, and the SASL session's lifetime in ms.
EncodeResponse = Callable[[bytes, str | None, int], Bytes]


def service(
    broker: Broker, peer: ConnectionPeer, listener: str, plane: int, access: ListenerAccess | None = None
) -> Service:
    """Return the request handler for a new connection.

    The handler authenticates the client first if the listener requires authentication.

    plane   which APIs the listener serves: apis.BROKER or apis.CONTROLLER
    access  how clients authenticate; None: all clients are served anonymously
    """
    client = ClientConnection(
        java_address(peer.host), peer.port, listener, on_disconnect=peer.on_lost, mute=peer.mute, connected=True
    )
    client.on_disconnect.append(client.disconnected)
    session = dispatch.client_session(broker, client, plane)
    if access is None:
        return session
    if access.mechanisms:
        return SaslAuthenticator(broker, access, peer, client, session)
    if peer.certificate is None:
        return session
    name = certificate_names.name(peer.certificate)
    principal = access.rules.principal(name)
    if principal is None:
        peer.hang_up(f"no rule of ssl.principal.mapping.rules matches {name}")
        return _reject_all
    client.principal = f"User:{principal}"
    session.forget()
    return session


def _reject_all(_: memoryview) -> None:
    raise Disconnect


class SaslAuthenticator:
    """Runs SASL authentication and re-authentication on a connection, and passes other requests to the session."""

    def __init__(
        self,
        broker: Broker,
        access: ListenerAccess,
        peer: ConnectionPeer,
        client: ClientConnection,
        session: dispatch.ClientSession,
    ) -> None:
        self._broker = broker
        self._access = access
        self._peer = peer
        self.client = client
        self._session = session
        self._clock = broker.clock
        self._rng = broker.rng
        self._has_requested_versions = self.without_headers = False
        self._current: tuple[str, Mechanism] | None = None
        self._authenticated_as: tuple[str, str] | None = None  # mechanism and principal, once authenticated
        self._expires_ms = 0  # when the SASL session expires; 0: never
        self._last_start_ms = -MIN_REPEAT_MS  # when the client last started to re-authenticate
        peer.limit_frames(access.max_receive_bytes)
        timer = asyncio.get_running_loop().call_later(LOG_IN_SECONDS, self._on_timeout)
        peer.on_lost.append(timer.cancel)
        self._timer = timer

    def serve_repeated(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        if self._authenticated_as is None or self._current is not None:
            return None
        if self._expires_ms and self._clock.now_ms() >= self._expires_ms:
            return None
        return self._session.serve_repeated(received, start, end)

    def reserve_turn(self, frame: memoryview) -> asyncio.Future[None] | None:
        is_served = self._authenticated_as is not None and self._current is None
        return self._session.reserve_turn(frame) if is_served else None

    def __call__(self, frame: memoryview) -> ServiceResult:
        """Handle a frame as an authentication step, or pass it on if the client is authenticated. Raises Disconnect."""
        if self._authenticated_as is not None and self._current is None and not self._starts_reauthentication(frame):
            if self._expires_ms and self._clock.now_ms() >= self._expires_ms:
                raise Disconnect(f"the SASL session of {self.client.principal} expired without re-authentication")
            return self._session(frame)
        if self.without_headers:
            return self._receive(bytes(frame), _encode_without_header)
        return self._negotiate(frame)

    def _starts_reauthentication(self, frame: memoryview) -> bool:
        if (
            not self._expires_ms
            or len(frame) < dispatch.START.size
            or dispatch.START.unpack_from(frame)[0] != ApiKey.SASL_HANDSHAKE
        ):
            return False
        now_ms = self._clock.now_ms()
        if now_ms - self._last_start_ms < MIN_REPEAT_MS:
            return False
        self._last_start_ms = now_ms
        return True

    def _on_timeout(self) -> None:
        self._peer.hang_up(f"it did not authenticate within {LOG_IN_SECONDS} s")

    def _negotiate(self, frame: memoryview) -> ServiceResult:
        key = dispatch.START.unpack_from(frame)[0] if len(frame) >= dispatch.START.size else -1
        is_new = self._current is None and self._authenticated_as is None
        if key == ApiKey.API_VERSIONS and is_new and not self._has_requested_versions:
            self._has_requested_versions = dispatch.START.unpack_from(frame)[1] <= apis.TABLE[key].versions[1]
            return self._session(frame)
        try:
            header, at = decode_request_header(frame, 0)
            version = header.version
            correlation_id = header.correlation_id
            route = apis.route(apis.BROKER, key, version)
            if route is None or (key != ApiKey.SASL_HANDSHAKE and self._current is None):
                raise Disconnect(f"a request with api key {key} before authentication")
            request = wire.decode_request(key, version, frame, at)
        except Malformed as e:
            raise Disconnect(f"authentication failed: {e.message}") from e

        def encode(response: object) -> Bytes:
            return route.encode(correlation_id, response)

        if self._current is not None and isinstance(request, SaslAuthenticateRequest):

            def encode_reply(auth: bytes, error: str | None, lifetime_ms: int) -> Bytes:
                code = ErrorCode.NONE if error is None else ErrorCode.SASL_AUTHENTICATION_FAILED
                return encode(SaslAuthenticateResponse(code, error, auth, lifetime_ms))

            return self._receive(request.auth_bytes, encode_reply)
        if self._current is None and isinstance(request, SaslHandshakeRequest):
            return self._start(request.mechanism, version, encode)
        response = rejection(key, version, request, ErrorCode.ILLEGAL_SASL_STATE, None)
        return self._fail(f"api key {key} during authentication", [] if response is None else encode(response))

    def _start(self, mechanism: str, version: int, encode: Callable[[object], Bytes]) -> ServiceResult:
        enabled = list(self._access.mechanisms)
        if mechanism not in enabled:
            response = encode(SaslHandshakeResponse(ErrorCode.UNSUPPORTED_SASL_MECHANISM, enabled))
            return self._fail(f"it requested the SASL mechanism {mechanism[:32]!r}", response)
        self._current = mechanism, self._new_mechanism(mechanism)
        self.without_headers = version == 0
        return encode(SaslHandshakeResponse(ErrorCode.NONE, enabled))

    @property
    def _mechanism(self) -> tuple[str, Mechanism]:
        assert self._current is not None
        return self._current

    def _receive(self, message: bytes, encode: EncodeResponse) -> ServiceResult:
        """Pass a client's SASL message to the negotiated mechanism, and respond or fail the authentication."""
        name, mechanism = self._mechanism
        if self._authenticated_as is not None and self._authenticated_as[0] != name:
            return self._fail(f"{self.client.principal} re-authenticates with a different mechanism, {name}", [])
        try:
            reply = mechanism.respond(message)
        except scram.AuthenticationFailed as e:
            return self._reject(str(e), e.client_message or mechanism.rejection, encode)
        if isinstance(reply, (bytes, AuthenticatedUser)):
            return self._reply(reply, encode)
        return self._receive_later(reply, encode)

    async def _receive_later(self, awaitable: Awaitable[Reply], encode: EncodeResponse) -> Bytes | None:
        try:
            reply = await awaitable
        except scram.AuthenticationFailed as e:
            return await self._reject(str(e), e.client_message or self._mechanism[1].rejection, encode)
        response = self._reply(reply, encode)
        return response if isinstance(response, list) else await response

    def _reply(self, reply: Reply, encode: EncodeResponse) -> Bytes | Awaitable[Bytes]:
        if isinstance(reply, bytes):
            return encode(reply, None, 0)
        name, _ = self._mechanism
        if self._authenticated_as is not None and self._authenticated_as[1] != reply.name:
            previous = self._authenticated_as[1]
            message = f"Cannot change principals during re-authentication from User.{previous}: User.{reply.name}"
            return self._reject(message, message, encode)
        return encode(reply.last_message, None, self._complete_authentication(name, reply))

    def _reject(self, reason: str, message: str, encode: EncodeResponse) -> Awaitable[Bytes]:
        """Fail the authentication, with a reason for the log and a message for the client."""
        if self._authenticated_as is not None:
            message = message.replace(FIRST_TIME, REPEATED)
        last_response = [] if self.without_headers else encode(b"", message, 0)
        return self._fail(f"{self._mechanism[0]} authentication failed: {reason}", last_response)

    def _new_mechanism(self, name: str) -> Mechanism:
        """Create the server side of a SASL mechanism for a new authentication."""
        if name == "PLAIN":
            return Plain(self._access.accounts)
        if name == oauthbearer.MECHANISM:
            assert self._access.tokens is not None
            return Bearer(self._access.tokens, self._clock.timestamp_ms)
        if name == kerberos.MECHANISM:
            assert self._access.tickets is not None
            return Gssapi(self._access.tickets)
        return Scram(name, ScramCredentials(self._broker), f"{self._rng.uuid().hex}{self._rng.uuid().hex}")

    def _complete_authentication(self, mechanism: str, user: AuthenticatedUser) -> int:
        """Mark the client as authenticated. Return the SASL session's lifetime in ms, or 0 if it does not expire."""
        self._count(Outcome.SUCCEEDED if self._authenticated_as is None else Outcome.REPEATED)
        self._timer.cancel()
        self._peer.limit_frames(None)
        self.client.principal = f"User:{user.name}"
        self.client.authenticated_by_token = user.by_token
        self._session.forget()
        self._authenticated_as = (mechanism, user.name)
        self._current = None
        self.without_headers = False
        remaining_ms = max(user.expires_ms - self._clock.timestamp_ms(), 1) if user.expires_ms else 0
        lifetime_ms = min(filter(None, (self._access.mechanisms[mechanism], remaining_ms)), default=0)
        self._expires_ms = self._clock.now_ms() + lifetime_ms if lifetime_ms else 0
        return lifetime_ms

    def _count(self, outcome: Outcome) -> None:
        self._broker.request_metrics.authentications[self.client.listener, outcome] += 1

    def _fail(self, reason: str, last_response: Bytes) -> Awaitable[Bytes]:
        """Send the last response after a delay, which makes guessing passwords slow, and close the connection."""
        self._count(Outcome.FAILED if self._authenticated_as is None else Outcome.FAILED_AGAIN)

        async def later() -> Bytes:
            await asyncio.sleep(self._access.failure_delay_ms / 1000)
            raise Disconnect(reason, last_response)

        return later()


def _encode_without_header(auth: bytes, error: str | None, lifetime_ms: int) -> Bytes:
    return [SIZE.pack(len(auth)) + auth]
