"""Handles a request from frame to response: header, table of APIs (`apis`), decoding, authorization, handler.

If a frame cannot be decoded, or its API or version is unknown, the connection is closed. Only ApiVersions then responds
with version 0, so that a client that is too new learns the supported versions. `Rejected` becomes the API's error
response. Any other exception is a bug: it is logged with its traceback, and returned as UNKNOWN_SERVER_ERROR.

A handler is `handle(broker, context, message)`. It returns the response, None (nothing is sent), an awaitable of
either, or an AfterWrite, whose response is made after the appends of this socket read are written.

Source: KIP-511 (client names, version fallback), KIP-482 (flexible versions).
"""

import logging
from asyncio import Future, ensure_future, get_running_loop
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from struct import Struct
from typing import Any, cast

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import Malformed
from kcli_protocol.error_response import rejection, response_of
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import SIZE_BYTES, decode_request_header, decode_response_header, response_head
from kcli_protocol.long_messages import Portions
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_server.apis import BROKER, CONTROLLER, TABLE, Api, Route, advertised, route
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.background.loop_turns import SHORT_REQUEST_ENTRIES
from kcli_server.broker.broker import Broker
from kcli_server.broker.membership.repeated_requests import lost_controller
from kcli_server.broker.request_metrics import FETCH_CONSUMER, FETCH_FOLLOWER, ApiMetrics
from kcli_server.fast_paths.connection_fast_paths import ConnectionFastPaths
from kcli_server.net.service import AfterWrite, Bytes, Disconnect, ServedFrames, ServiceResult, Settled
from kcli_server.quotas.processing_time import ProcessingTime
from kcli_server.quotas.quota_meters import ClientQuotaMeter
from kcli_server.request_context import ClientConnection, RequestContext

log = logging.getLogger(__name__)
# Logs each request at DEBUG, except those that a fast path serves.
requests = logging.getLogger("kcli_server.requests")

START = Struct(">hhi")  # api key, api version, correlation id: the same in every header version
# Decoded list entries take about fifteen times their encoded size. So only requests with few entries and opaque bytes
# may be as large as a frame: records, data of group members, and forwarded requests.
MAX_STRUCTURED_BYTES = 16 * 1024 * 1024
# API key -> the list field whose length is limited
OPAQUE = {ApiKey.PRODUCE: "", ApiKey.JOIN_GROUP: "protocols", ApiKey.SYNC_GROUP: "assignments", ApiKey.ENVELOPE: ""}
MAX_OPAQUE_ENTRIES = 100_000
LONG_REQUEST_BYTES = 64 * 1024  # longer requests are decoded in several turns of the event loop


def client_session(broker: Broker, client: ClientConnection, plane: int) -> ClientSession:
    """The session of one client, with authorization if an authorizer is configured."""
    return (
        ClientSession(broker, client, plane)
        if broker.authorizer is None
        else AuthorizedClientSession(broker, client, plane)
    )


async def handle_forwarded(broker: Broker, client: ClientConnection, frame: memoryview) -> bytes:
    """Handle a request that a broker has forwarded for `client`. `frame` and the result are each a header and a body.

    Raises Rejected: INVALID_REQUEST (the request is malformed, or its API is never forwarded), UNSUPPORTED_VERSION (an
    Apache Kafka broker then closes the connection, so that its client fetches the supported versions again),
    NOT_CONTROLLER (this node stopped being the active controller meanwhile, and may have applied the request).
    """
    key, version, _ = START.unpack_from(frame) if len(frame) >= START.size else (-1, -1, 0)
    if key in TABLE and not TABLE[key].forwarded:
        raise Rejected(ErrorCode.INVALID_REQUEST, f"api key {key} is not forwarded")
    if key >= 0 and route(CONTROLLER, key, version) is None:
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION, f"api key {key} version {version} is not served")
    try:
        response = client_session(broker, replace(client, connected=False, forwarded=True), CONTROLLER)(frame)
        pieces = await response if isinstance(response, Awaitable) else response
    except Disconnect as e:
        raise Rejected(ErrorCode.INVALID_REQUEST, str(e)) from e
    assert isinstance(pieces, list), "what is forwarded is answered, and appends to no partition"
    data = b"".join(cast(list[Buffer], pieces))[SIZE_BYTES:]  # Fetch is never forwarded, so everything is in memory
    _, at = decode_response_header(data, wire.header_versions(key, version)[1])
    if lost_controller(wire.decode_response(key, version, data, at)):
        raise Rejected(ErrorCode.NOT_CONTROLLER)
    return data


class ClientSession:
    """The requests of one connection."""

    def __init__(self, broker: Broker, client: ClientConnection, plane: int) -> None:
        self._broker = broker
        self.client = client
        self._plane = plane
        self._advertised = advertised(plane)
        self.forget()
        broker.quotas.watch(self)

    def forget(self) -> None:
        """Discard the connection's cached request context and fast paths after its quotas or principal have changed."""
        self._context = self._make_context(-1, None)
        self._fast_paths = ConnectionFastPaths(self._broker) if self._plane == BROKER else None

    def serve_repeated(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        """Serve requests that repeat an earlier Produce or Fetch without fully decoding them.

        Return None if there are none.
        """
        return None if self._fast_paths is None else self._fast_paths.serve(received, start, end)

    def reserve_turn(self, frame: memoryview) -> Future[None] | None:
        """Return a future that the request must await before it runs, or None if it may run now.

        This spreads a burst of requests, as from thousands of group members, over several event loop iterations.
        Produce, Fetch and requests whose handler is not a coroutine never wait.
        """
        if len(frame) < START.size:
            return None
        key, version, _ = START.unpack_from(frame)
        api_route = route(self._plane, key, version)
        return (
            self._broker.request_turns.reserve(SHORT_REQUEST_ENTRIES) if api_route and api_route.takes_turns else None
        )

    def __call__(self, frame: memoryview) -> ServiceResult:
        """Handle one request frame, and return its response. Raises Disconnect."""
        if len(frame) < START.size:
            raise Disconnect(f"a request of {len(frame)} bytes")
        key, version, correlation_id = START.unpack_from(frame)
        api_route = route(self._plane, key, version)
        if api_route is None:
            if key != ApiKey.API_VERSIONS:
                raise Disconnect(f"api key {key} version {version} is not served")
            return self._fall_back(correlation_id)
        if not api_route.api.stages:
            self._broker.staged_writes.flush()  # its handler reads what was staged
        if key not in OPAQUE and len(frame) > MAX_STRUCTURED_BYTES:
            raise Disconnect(f"a {api_route.api.handler} request of {len(frame)} bytes")
        if len(frame) > LONG_REQUEST_BYTES and key not in (ApiKey.PRODUCE, ApiKey.FETCH):
            return self._serve_long(api_route, bytes(frame), correlation_id)
        try:
            header, at = decode_request_header(frame, 0)
            request = wire.decode_request(key, version, frame, at)
        except Malformed as e:
            raise Disconnect(f"{api_route.api.handler} version {version}: {e.message}") from e
        context = self._context_of(version, header.client_id)
        if self._fast_paths is not None and key in (ApiKey.PRODUCE, ApiKey.FETCH):
            passes = partial(self._is_authorized, api_route, request)
            metered = context.meter is not None
            self._fast_paths.learn(version, frame, at, request, passes, metered=metered)
        return self._dispatch(api_route, context, correlation_id, request, len(frame))

    async def _serve_long(self, api_route: Route, frame: bytes, correlation_id: int) -> Bytes | None:
        """Decode and handle a long request, letting other requests run meanwhile. Raises Disconnect."""
        key = api_route.api.key
        version = api_route.version
        try:
            header, at = decode_request_header(frame, 0)
            reading = wire.read_request(key, version, frame, at)
            while True:
                next(reading)
                await self._broker.loop_turns.next_turn()
        except StopIteration as end:
            request = end.value
        except Malformed as e:
            raise Disconnect(f"{api_route.api.handler} version {version}: {e.message}") from e
        if len(frame) > MAX_STRUCTURED_BYTES and len(getattr(request, OPAQUE[key], ())) > MAX_OPAQUE_ENTRIES:
            raise Disconnect(
                f"a {api_route.api.handler} request of {len(frame)} bytes in more than {MAX_OPAQUE_ENTRIES} rows"
            )
        response = self._dispatch(
            api_route, self._context_of(version, header.client_id), correlation_id, request, len(frame)
        )
        if isinstance(response, AfterWrite):
            self._broker.staged_writes.flush()
            response = response.settle()
        return await response if isinstance(response, Awaitable) else response

    def _dispatch(
        self, api_route: Route, context: RequestContext, correlation_id: int, request: Any, size: int
    ) -> ServiceResult:
        """Pass a decoded request to its handler. `size` is the size of the whole request in bytes."""
        if requests.isEnabledFor(logging.DEBUG):
            who = f"{self.client.host}:{self.client.port}, client id {context.client_id}, {self.client.principal}"
            requests.debug("%s version %d from %s", api_route.api.handler, api_route.version, who)
        if context.meter is None or _is_from_node(api_route.api, request):
            return Call(self._broker, api_route, context, correlation_id, request).run()
        return MeteredCall(self._broker, api_route, context, correlation_id, request, context.meter, size).run()

    def _is_authorized(self, api_route: Route, request: Any) -> bool:
        """Return whether the client is authorized for every resource in the request; True without an authorizer."""
        return True

    def _context_of(self, version: int, client_id: str | None) -> RequestContext:
        context = self._context
        if context.api_version != version or context.client_id != client_id:
            context = self._context = self._make_context(version, client_id)
        return context

    def _make_context(self, version: int, client_id: str | None) -> RequestContext:
        meter = self._broker.quotas.meter(self.client.principal, client_id)
        return RequestContext(version, client_id, self.client, self._plane == CONTROLLER, self._advertised, meter)

    def _fall_back(self, correlation_id: int) -> Bytes:
        """Respond to an unsupported ApiVersions version with the supported range.

        The response is in version 0, which all clients decode.
        """
        oldest = route(self._plane, ApiKey.API_VERSIONS, 0)
        assert oldest is not None
        keys = [ApiVersion(ApiKey.API_VERSIONS, *self._advertised[ApiKey.API_VERSIONS])]
        return oldest.encode(correlation_id, ApiVersionsResponse(ErrorCode.UNSUPPORTED_VERSION, keys))


class AuthorizedClientSession(ClientSession):
    """A client connection's request handler on a broker that enforces ACLs.

    Repeats of a fully authorized request may skip decoding and authorization, until an ACL changes.
    """

    def __init__(self, broker: Broker, client: ClientConnection, plane: int) -> None:
        super().__init__(broker, client, plane)
        self._acls = broker.image.acls

    def serve_repeated(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        acls = self._broker.image.acls
        if acls is not self._acls:
            self._acls = acls
            self.forget()
        return super().serve_repeated(received, start, end)

    def _is_authorized(self, api_route: Route, request: Any) -> bool:
        guard = self._broker.authorizer
        client = self.client
        assert guard is not None
        return guard.passes_unchanged(
            api_route.permissions,
            client.principal,
            client.host,
            api_route.api.key,
            api_route.version,
            api_route.name,
            request,
        )


class Call(AfterWrite[Settled]):
    """A Kafka request that is being handled, from authorization to the encoded response.

    If the response must wait until buffered batches are written to the log, this object is also its `AfterWrite`
    placeholder.
    """

    __slots__ = (
        "began_ms",
        "broker",
        "context",
        "correlation_id",
        "finish",
        "portion",
        "request",
        "response",
        "route",
        "waits_ms",
    )

    def __init__(
        self, broker: Broker, route: Route, context: RequestContext, correlation_id: int, request: Any
    ) -> None:
        self.broker = broker
        self.route = route
        self.context = context
        self.correlation_id = correlation_id
        self.request = request
        self.response: AfterWrite[Any]
        self.finish: Callable[[Any], Any] | None = None  # removes what the client may not see from the response
        self.portion: Callable[[Any], Any] | None = None  # the same for a part of the response
        self.began_ms = broker.clock.now_ms()
        self.waits_ms: int | None = None  # when it began to wait for other nodes

    def run(self) -> ServiceResult:
        try:
            if self.route.api.timed and self.request.timeout_ms <= 0:
                raise Rejected(ErrorCode.REQUEST_TIMED_OUT)
            if self.route.forwarded and not self.broker.controller.active:  # the active controller authorizes it
                key = self.route.api.key
                return self._later(self.broker.controller_channel.forward(self.context, key, self.request))
            if self.broker.authorizer is not None and not self._allowed(self.broker.authorizer):
                return self._encode(response_of(self.route.api.key))
            response = self.route.handle(self.broker, self.context, self.request)
            if isinstance(response, AfterWrite):
                self.response = response
                return self
            if hasattr(response, "__await__") or type(response) is Portions:
                return self._later(response)
            if response is None:
                self._count(None)
                return None
            long = self._in_parts(response)
            return self._encode(response) if long is None else self._later(long)
        except Exception as e:
            return self._rejection(e)

    def _in_parts(self, response: Any) -> Portions | None:
        """Split a response that takes long to encode into portions, or return None.

        Produce and Fetch are never split.
        """
        key = self.route.api.key
        return (
            None
            if key in (ApiKey.PRODUCE, ApiKey.FETCH)
            else wire.split_long_response(key, self.route.version, response)
        )

    def _allowed(self, guard: RequestAuthorizer) -> bool:
        """Remove unauthorized parts from the request; return whether anything is left. Raises Rejected, Disconnect."""
        api = self.route.api
        context = self.context
        ruling = guard.filter_request(
            self.route.permissions,
            context.principal,
            context.client_host,
            api.key,
            self.route.version,
            self.route.name,
            self.request,
        )
        if ruling is None:
            return True
        if api.key == ApiKey.PRODUCE and not self.request.acks:
            raise Disconnect(f"{context.principal} is not authorized to produce, and acks=0 allows no error response")
        left, self.finish, self.portion = ruling
        if left is not None:
            self.request = left
        return left is not None

    def _encode(self, response: Any) -> Bytes:
        shown = response if self.finish is None else self.finish(response)
        encoded = self.route.encode(self.correlation_id, shown)
        self._count(shown)
        return encoded

    @property
    def served(self) -> ApiMetrics:
        """Return the ApiMetrics in which this request is counted, selected by its API and version."""
        name = self.route.api.handler
        if self.route.api.key == ApiKey.FETCH:
            name = FETCH_FOLLOWER if _is_from_node(self.route.api, self.request) else FETCH_CONSUMER
        return self.broker.request_metrics.of_api(name, self.route.version)

    def _count(self, response: Any) -> None:
        """Count this request, which is finished, and its response if it has one."""
        served = self.served
        now_ms = self.broker.clock.now_ms()
        waits_ms = now_ms if self.waits_ms is None else self.waits_ms
        served.count_requests(1, waits_ms - self.began_ms, now_ms - waits_ms)
        if response is not None:
            served.count_errors(response)

    async def _in_portions(self, response: Portions) -> Bytes:
        """Encode a long response, and serve other requests between its portions."""
        async with self.broker.loop_turns.long_responses:
            return await self._written(response)

    async def _written(self, response: Portions) -> Bytes:
        if self.finish is not None:
            if self.portion is None:
                shown = self.finish(response.whole())
                self.finish = None
                long = self._in_parts(shown)
                return self._encode(shown) if long is None else await self._written(long)
            response = await self._visible(response, self.finish, self.portion)
        api_route = self.route
        pieces = Bytes()
        chunks = wire.write_response(api_route.api.key, api_route.version, response)
        async for piece in self.broker.loop_turns.one_per_turn(chunks):
            pieces.append(piece)
        self._count(response.message)
        size = sum(map(len, pieces))
        return [response_head(self.correlation_id, api_route.response_header_version, size), *pieces]

    async def _visible(self, long: Portions, finish: Callable[[Any], Any], portion: Callable[[Any], Any]) -> Portions:
        """Remove the entries that the client is not authorized to see from a long response.

        This happens before encoding starts, because the entry count is encoded first.
        """
        seen = [
            getattr(portion(replace(long.message, **{long.field: entries})), long.field)
            async for entries in self.broker.loop_turns.one_per_turn(long.portions)
        ]
        message = finish(replace(long.message, **{long.field: []}))
        seen.append(getattr(message, long.field))
        return Portions(message, long.field, sum(map(len, seen)), iter(seen))

    def settle(self) -> Settled:
        try:
            response = self.response.settle()
            if hasattr(response, "__await__"):
                return ensure_future(self._later(response))
            return self._encode(response)
        except Exception as e:
            return self._rejection(e)

    async def _later(self, response: Awaitable[Any] | Portions) -> Bytes:
        self.waits_ms = self.broker.clock.now_ms()
        try:
            result: Any = response
            if not isinstance(response, Portions):
                result = await response
                if self.route.api.key not in (ApiKey.PRODUCE, ApiKey.FETCH):
                    # Thousands of group members may get their responses at once.
                    await self.broker.request_turns.next_turn(SHORT_REQUEST_ENTRIES)
            if isinstance(result, AfterWrite):
                self.broker.staged_writes.flush()
                result = result.settle()
                if hasattr(result, "__await__"):
                    result = await result
            if type(result) is Portions:
                return await self._in_portions(result)
            if result is None:
                self._count(None)
                return []
            long = self._in_parts(result)
            return self._encode(result) if long is None else await self._in_portions(long)
        except Exception as e:
            if self.route.forwarded and isinstance(e, Rejected) and e.code == ErrorCode.NOT_CONTROLLER:
                return await self._forward_to_new_controller()
            return self._rejection(e)

    async def _forward_to_new_controller(self) -> Bytes:
        """Forward the request after this node lost the controller role, although it may already have been applied."""
        forward = self.broker.controller_channel.forward
        try:
            response = await forward(self.context, self.route.api.key, self.request, repeated=True)
            return self._encode(response)
        except Exception as e:
            return self._rejection(e)

    def _rejection(self, error: Exception) -> Bytes:
        """Build the response to a request that failed as a whole. Raises Disconnect if the API has no error field."""
        if isinstance(error, Disconnect):
            raise error
        key = self.route.api.key
        name = self.route.api.handler
        finish = self.finish
        self.finish = None
        if not isinstance(error, Rejected):
            log.error("%s from %s failed", name, self.context.client_host, exc_info=error)
            error = Rejected(ErrorCode.UNKNOWN_SERVER_ERROR)
            finish = None
        response = rejection(key, self.route.version, self.request, error.code, error.message)
        if response is None:
            raise Disconnect(f"{name}: {error}")
        if not getattr(response, "error_code", 0):
            self.finish = finish  # add the entries for the unauthorized parts
        return self._encode(response)


def _is_from_node(api: Api, request: Any) -> bool:
    """Whether a node has sent this request. Nodes have no quotas."""
    if api.key == ApiKey.FETCH:
        return bool(request.replica_id >= 0 or request.replica_state.replica_id >= 0)
    return api.planes == CONTROLLER or api.key == ApiKey.WRITE_TXN_MARKERS


class MeteredCall(Call):
    """A request that counts against its client's quotas.

    If a quota is exceeded, the response carries a throttle time, and the connection is muted for that long.
    """

    __slots__ = ("meter", "wait_ms", "work")

    def __init__(
        self,
        broker: Broker,
        route: Route,
        context: RequestContext,
        correlation_id: int,
        request: Any,
        meter: ClientQuotaMeter,
        size: int,
    ) -> None:
        super().__init__(broker, route, context, correlation_id, request)
        self.meter = meter
        self.work = ProcessingTime(get_running_loop().time)
        self.wait_ms = meter.record_produced(size, broker.clock.now_ms()) if route.api.key == ApiKey.PRODUCE else 0

    def run(self) -> ServiceResult:
        with self.work:
            response = super().run()
        at_once = type(response) is list or isinstance(response, AfterWrite)
        return response if at_once and not self.wait_ms else self._respond_separately(response)

    async def _respond_separately(self, response: ServiceResult) -> Bytes | None:
        with self.work:
            settled = response.settle() if isinstance(response, AfterWrite) else response
        pieces = await settled if isinstance(settled, Awaitable) else settled
        if pieces is None:
            self._mute()
        return pieces

    def _mute(self) -> None:
        if self.wait_ms:
            self.context.client.mute(self.wait_ms / 1000)
            self.served.throttled.add(self.wait_ms)

    async def _later(self, response: Awaitable[Any] | Portions) -> Bytes:
        return await self.work.measure(super()._later(response))

    async def _written(self, response: Portions) -> Bytes:
        if self.finish is not None and self.portion is None:
            return await super()._written(response)
        worked = self._throttle(response.message)
        pieces = await super()._written(response)
        self.meter.record_processing_time(self.work.seconds - worked, self.broker.clock.now_ms())
        return pieces

    def _encode(self, response: Any) -> Bytes:
        worked = self._throttle(response)
        encoded = super()._encode(response)
        # The next request is throttled for this time.
        self.meter.record_processing_time(self.work.seconds - worked, self.broker.clock.now_ms())
        return encoded

    def _throttle(self, response: Any) -> float:
        """Charge the request's processing time to the client's quota, and set the response's throttle time.

        Returns the processing time so far, in seconds.
        """
        now_ms = self.broker.clock.now_ms()
        worked = self.work.seconds
        has_throttle_time = hasattr(response, "throttle_time_ms")
        self.wait_ms = max(
            self.wait_ms,
            self.meter.record_processing_time(worked, now_ms),
            response.throttle_time_ms if has_throttle_time else 0,
        )
        if has_throttle_time:
            response.throttle_time_ms = self.wait_ms
        self._mute()
        return worked
