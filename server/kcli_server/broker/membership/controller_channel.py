"""ControllerChannel: sends this node's requests to the active controller, on whichever node it is.

    response = await broker.controller_channel.request(BROKER_HEARTBEAT, message)
    response = await broker.controller_channel.forward(context, api_key, message)

`request` sends this node's own requests; `forward` sends a client's, in an Envelope that identifies the client
(KIP-590). If this node's controller is active, it handles them directly. While no controller is known, or the known
controller does not respond, both methods retry until their timeout, since an election takes a moment. A request whose
connection broke may have taken effect, but is resent anyway, as in Kafka; `repeated_requests` keeps a client from being
rejected because of its own first attempt.

Heartbeats have a dedicated connection, this node's other requests share one, and forwarded requests have several: a
large CreateTopics is slow, and a broker whose heartbeats had to wait for it would be fenced.
"""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from ipaddress import ip_address
from typing import Any

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected, known_error
from kcli_protocol.frames import RequestHeader, decode_response_header, request_frame
from kcli_protocol.messages.envelope import EnvelopeRequest, EnvelopeResponse
from kcli_server.active_controller.controller import ActiveController
from kcli_server.broker.membership.principal_serde import encode as encode_principal
from kcli_server.broker.membership.repeated_requests import mark_uncertain
from kcli_server.net.node_client import NodeClient, Unreachable
from kcli_server.ports import Clock, Network
from kcli_server.request_context import ClientConnection, RequestContext

logger = logging.getLogger(__name__)

RETRY_MS = 50
ATTEMPT_MS = 5_000  # timeout of one attempt of this node
FORWARDED_MS = 30_000  # timeout of a forwarded request, unless the client allows more
RETRY_FOR_MS = 15_000  # how long attempts are repeated, unless the caller says otherwise
HEARTBEATS = (ApiKey.BROKER_REGISTRATION, ApiKey.BROKER_HEARTBEAT, ApiKey.CONTROLLER_REGISTRATION)
LONG_REQUESTS = (ApiKey.ENVELOPE, ApiKey.CREATE_TOPICS)
# The connections for requests that may take long.
FORWARD_CONNECTIONS = tuple(f"forwarding-{number}" for number in range(4))
NO_CONTROLLER = (ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.BROKER_NOT_AVAILABLE)

Local = Mapping[int, Callable[[Any], Any]]
HandleForwarded = Callable[[ClientConnection, memoryview], Awaitable[bytes]]


class ControllerChannel:
    def __init__(
        self,
        controller: ActiveController,
        local: Local,
        handle_forwarded: HandleForwarded,
        network: Network,
        clock: Clock,
        node_id: int,
    ) -> None:
        """Create the channel to the active controller, which may be on this node.

        local             the handlers of this node's controller, by API key
        handle_forwarded  handles a client's request, given as header and body, with this node's controller
        """
        self._controller = controller
        self._local = local
        self._handle_forwarded = handle_forwarded
        self._network = network
        self._clock = clock
        self._node_id = node_id
        self._connections: dict[str, NodeClient] = {}
        self._in_flight: Counter[str] = Counter()  # requests in flight, by connection
        self._changed = asyncio.Event()
        self._closed = False

    def leader_changed(self) -> None:
        """Close connections to the previous controller, and wake requests that wait for a new active controller."""
        leader = self._controller.leader_peer
        for name, connection in list(self._connections.items()):
            if leader is None or (leader.host, leader.port) != (connection.host, connection.port):
                self._connections.pop(name).close()
        self._changed.set()
        self._changed = asyncio.Event()

    def close(self) -> None:
        self._closed = True
        for connection in self._connections.values():
            connection.close()

    async def request(
        self,
        api_key: int,
        message: Any,
        *,
        timeout_ms: int = RETRY_FOR_MS,
        response_ms: int | None = None,
        local: Callable[[Any], Any] | None = None,
    ) -> Any:
        """Send a request to the active controller.

        timeout_ms  how long to retry, the response included
        response_ms  how long a controller may take to respond, even beyond `timeout_ms`
        local       the handler of this node's controller, for an API that nodes do not usually send
        raises      Rejected: the controller's rejection, or NOT_CONTROLLER: none was active in time
        """

        async def attempt(left_ms: int) -> Any:
            if self._controller.active:
                return await (local or self._local[api_key])(message)
            response = await self._send(api_key, message, response_ms or min(left_ms, ATTEMPT_MS))
            if response.error_code if hasattr(response, "error_code") else ErrorCode.NONE:
                raise Rejected(known_error(response.error_code), getattr(response, "error_message", None))
            return response

        return await self._retry_until_response(attempt, timeout_ms)

    async def forward(self, ctx: RequestContext, api_key: int, message: Any, *, repeated: bool = False) -> Any:
        """Forward a client's request to the active controller, which may be this node's own by then.

        The controller may take as long as the client's request allows. `repeated` says that an earlier attempt may have
        been carried out. Raises Rejected if the controller rejects the envelope, as with CLUSTER_AUTHORIZATION_FAILED,
        or with NOT_CONTROLLER if none was active in time.
        """
        version = ctx.api_version
        body = wire.encode_request(api_key, version, message)
        client_request = request_frame(RequestHeader(api_key, version, 0, ctx.client_id), body)[4:]
        envelope = EnvelopeRequest(client_request, encode_principal(ctx.principal), _address(ctx.client_host))

        timeout_ms = max(FORWARDED_MS, getattr(message, "timeout_ms", 0))

        async def attempt(_: int) -> Any:
            nonlocal repeated
            if self._controller.active:
                try:
                    data = await self._handle_forwarded(ctx.client, memoryview(client_request))
                except Rejected as e:
                    repeated |= e.code == ErrorCode.NOT_CONTROLLER  # this node was the controller until then
                    raise
            else:
                try:
                    response: EnvelopeResponse = await self._send(ApiKey.ENVELOPE, envelope, timeout_ms)
                except Unreachable as e:
                    repeated |= e.sent
                    raise
                if response.error_code:
                    raise Rejected(known_error(response.error_code))
                data = response.response_data or b""
            _, position = decode_response_header(data, wire.header_versions(api_key, version)[1])
            return wire.decode_response(api_key, version, data, position)

        response = await self._retry_until_response(attempt, RETRY_FOR_MS)
        return mark_uncertain(api_key, response) if repeated else response

    async def _send(self, api_key: int, message: Any, timeout_ms: int) -> Any:
        """Send a request to the active controller once, without retrying. Raises Unreachable, Rejected."""
        leader = self._controller.leader_peer
        if leader is None or leader.id == self._node_id:
            raise Unreachable("this node knows of no active controller")
        if api_key in LONG_REQUESTS:
            name = min(FORWARD_CONNECTIONS, key=self._in_flight.__getitem__)
        else:
            name = "heartbeat" if api_key in HEARTBEATS else "requests"
        if name not in self._connections:
            client_id = f"controller-channel-{self._node_id}-{name}"
            self._connections[name] = NodeClient(self._network, leader.host, leader.port, client_id)
        self._in_flight[name] += 1
        try:
            return await self._connections[name].request(api_key, message, timeout_ms)
        finally:
            self._in_flight[name] -= 1

    async def _retry_until_response(self, attempt: Callable[[int], Any], timeout_ms: int) -> Any:
        deadline = self._clock.now_ms() + timeout_ms
        reason = ""
        while True:
            changed = self._changed
            left_ms = max(deadline - self._clock.now_ms(), 1)
            try:
                return await attempt(left_ms)
            except Unreachable as e:
                if left_ms > RETRY_MS or not reason:  # keep the earlier reason if this attempt had almost no time
                    reason = str(e)
            except Rejected as e:
                if e.code not in NO_CONTROLLER:
                    raise
                reason = str(e)
            if self._closed:  # even a caller without a timeout must end
                raise Rejected(ErrorCode.BROKER_NOT_AVAILABLE, "This node is stopping.")
            if self._clock.now_ms() + RETRY_MS >= deadline:
                raise Rejected(ErrorCode.NOT_CONTROLLER, f"No controller answered in time: {reason}")
            with suppress(TimeoutError):
                async with asyncio.timeout(RETRY_MS / 1000):
                    await changed.wait()


def _address(host: str) -> bytes:
    """A client's address as bytes; 0.0.0.0 for a host name."""
    try:
        return ip_address(host).packed
    except ValueError:
        return bytes(4)
