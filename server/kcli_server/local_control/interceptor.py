"""Intercepts requests between client connections and their services, to apply fault rules and record requests.

It works on frames, so it treats all requests alike, including authentication, forwarded requests, and requests subject
to quotas or ACLs. While there are neither rules nor recordings, it only passes frames on. The listeners of controllers
have no interceptor.
"""

import asyncio
import logging
import os
from collections.abc import Awaitable
from functools import partial
from typing import TYPE_CHECKING, Protocol

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.codec import Malformed
from kcli_server import apis
from kcli_server.authentication import SaslAuthenticator
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.purgatory import DelayedFetch
from kcli_server.dispatch import ClientSession
from kcli_server.local_control.active_rules import ActiveRule, ActiveRules
from kcli_server.local_control.client_requests import read_client_request
from kcli_server.local_control.earlier_release import EarlierRelease
from kcli_server.local_control.exchange import Exchange
from kcli_server.local_control.fault_work import FaultWork
from kcli_server.local_control.faulty_call import NOT_COUNTED, FaultyCall
from kcli_server.local_control.leader_changes import LeaderChanges
from kcli_server.local_control.recordings import Recording, Recordings, record
from kcli_server.model.cluster_directory import FAULTS, RECORDINGS
from kcli_server.net.service import AfterWrite, Bytes, Disconnect, ServedFrames, Service, ServiceResult, Settled

if TYPE_CHECKING:
    from kcli_server.net.http_server import HttpHandler

log = logging.getLogger(__name__)


class Interceptor:
    """A node's fault rules and request recordings, loaded from the cluster's directory `directory`.

    rules, recordings  the fault rules and recordings that apply to this node
    stops_fast_paths   whether a rule or recording must see every Produce or Fetch request of clients
    """

    def __init__(self, directory: str, broker: Broker, release: str | None = None) -> None:
        """Set up fault injection and request recording for `broker`, controlled by the files in `directory`.

        `release` is an earlier Apache Kafka release whose API versions are advertised to clients.
        """
        self.broker = broker
        self.work = FaultWork()
        self._release = release
        self._all_rules = ActiveRules(os.path.join(directory, FAULTS), broker.node_id)
        self._all_recordings = Recordings(os.path.join(directory, RECORDINGS), broker.node_id, self.update)
        self._leader_changes = LeaderChanges(broker)
        self.rules: list[ActiveRule] = []
        self.recordings: list[Recording] = []
        self.stops_fast_paths = False

    def intercept(self, service: Service) -> Service:
        """Wrap a new connection's service, so that fault rules and recordings apply to its requests."""
        if not isinstance(service, ClientSession | SaslAuthenticator):
            return service
        serve = service if self._release is None else EarlierRelease(self.broker, service, self._release)
        return InterceptedService(self, service, serve)

    def intercept_registry(self, handler: HttpHandler) -> HttpHandler:
        """Wrap the schema registry's HTTP handler, so that fault rules apply to its requests."""
        from kcli_server.local_control.registry_faults import serve_with_faults  # most nodes never import HTTP

        return lambda request: serve_with_faults(self.rules, handler, request)

    def reload(self) -> None:
        """Read the rules and recordings again. Raises OSError, and ValueError if a file is corrupt."""
        new_rules = self._all_rules.reload(self.broker.image.topics)
        self._leader_changes.follow(self._all_rules)
        self.update()
        if any(rule.effect.corrupt or rule.effect.truncate for rule in new_rules):
            self._expire_waiting_fetches()
        self._all_recordings.reload()

    def _expire_waiting_fetches(self) -> None:
        """End consumers' waiting fetches, so that they fetch again.

        Otherwise the next batch would escape a new rule.
        """
        for partition in self.broker.replica_manager:
            partition.wake_idle()  # so that `polls` also has the fetches that skip it as idle
            for fetch in list(partition.polls):
                if isinstance(fetch, DelayedFetch) and not fetch.follows:
                    fetch.expire()

    def update(self) -> None:
        """Refresh the lists of this node's rules and recordings, after any have started or ended."""
        here = None, self.broker.node_id
        self.rules = [active for active in self._all_rules if active.rule.selector.node in here]
        self.recordings = [recording for recording in self._all_recordings if recording.selector.node in here]
        selectors = [active.rule.selector for active in self.rules]
        selectors += [recording.selector for recording in self.recordings if not recording.errors_only]
        self.stops_fast_paths = any(
            selector.selects_api(ApiKey.PRODUCE) or selector.selects_api(ApiKey.FETCH) for selector in selectors
        )

    def close(self) -> None:
        self._leader_changes.follow(())
        self.work.cancel()
        self._all_rules.close()
        self._all_recordings.close()
        self.update()


class InterceptedService:
    """Wraps one connection's request handler, to inject faults into its requests and to record them."""

    def __init__(self, interceptor: Interceptor, service: ClientSession | SaslAuthenticator, serve: Service) -> None:
        """Wrap the request handler `service`. Requests go to `serve`: `service` itself, or a wrapper around it."""
        self._interceptor = interceptor
        self._service = service
        self._serve = serve
        self.reserve_turn = service.reserve_turn
        # Followers keep their fast paths.
        self._is_exempt = False
        self._waiting_responses: set[asyncio.Future[Bytes]] = set()

    def serve_repeated(self, received: memoryview, start: int, end: int) -> ServedFrames | None:
        if self._interceptor.stops_fast_paths and not self._is_exempt:
            return None
        return self._service.serve_repeated(received, start, end)

    def __call__(self, frame: memoryview) -> ServiceResult:
        interceptor = self._interceptor
        exchange = self._exchange(frame) if interceptor.rules or interceptor.recordings else None
        if exchange is None:
            return self._serve(frame)
        try:
            recordings = [recording for recording in interceptor.recordings if exchange.is_selected(recording.selector)]
            call = self._fire_rules(exchange)
        except Malformed:
            # The service closes the connection, and logs why.
            return self._serve(frame)
        on_end = partial(record, exchange, recordings) if recordings else _ignore_end
        if call is not None and call.is_postponed:
            served = _observe(call.serve_later(self._serve, self._waiting_responses), on_end)
            return interceptor.work.keep_request(served, call.holds)
        try:
            response = self._serve(frame) if call is None else call.serve(self._serve, frame, self._waiting_responses)
        except Disconnect:
            on_end(None, is_closed=True)
            raise
        if isinstance(response, AfterWrite):
            return _ObservedAfterWrite(response, on_end, self._waiting_responses)
        if isinstance(response, Awaitable):
            return _observe(response, on_end)
        on_end(response, is_closed=False)
        return response

    def _exchange(self, frame: memoryview) -> Exchange | None:
        """Parse a frame into an Exchange. Return None if it is not a request that this node serves, or is exempt."""
        request = read_client_request(self._service, frame)
        if request is None:
            return None
        self._is_exempt = request.is_exempt
        route = apis.route(apis.BROKER, request.header.api_key, request.header.version)
        if route is None or request.is_exempt:
            return None
        broker = self._interceptor.broker
        client = self._service.client
        return Exchange(broker, client, route, request.header, bytes(frame), request.body_at)

    def _fire_rules(self, exchange: Exchange) -> FaultyCall | None:
        """Try the matching fault rules. Return None if none fired and none may alter the response. Raises Malformed."""
        rules = [active for active in self._interceptor.rules if exchange.is_selected(active.rule.selector)]
        if not rules:
            return None
        call = FaultyCall(exchange, self._interceptor.work)
        for active in rules:
            try:
                call.try_rule(active)
            except OSError as error:
                log.warning(NOT_COUNTED, active.rule.id, error.strerror)
        if any(active.is_spent for active in rules):
            self._interceptor.update()
        return call if exchange.faults or call.may_alter_response else None


class _OnEnd(Protocol):
    def __call__(self, response: Bytes | None, *, is_closed: bool) -> None: ...


def _ignore_end(response: Bytes | None, *, is_closed: bool) -> None:
    """Do nothing at the end of a request that is not being recorded."""


async def _observe(pending: Awaitable[Bytes | None], on_end: _OnEnd) -> Bytes | None:
    try:
        response = await pending
    except Disconnect as disconnect:
        on_end(disconnect.last, is_closed=True)
        raise
    except asyncio.CancelledError:
        on_end(None, is_closed=True)
        raise
    on_end(response, is_closed=False)
    return response


class _ObservedAfterWrite(AfterWrite[Settled]):
    """Wraps a response that waits for a log write or replication, and passes it to `on_end` when it is ready.

    The connection keeps serving further requests meanwhile.
    """

    __slots__ = ("_on_end", "_pending", "_waiting_responses")

    def __init__(
        self, pending: AfterWrite[Settled], on_end: _OnEnd, waiting_responses: set[asyncio.Future[Bytes]]
    ) -> None:
        self._pending = pending
        self._on_end = on_end
        self._waiting_responses = waiting_responses

    def settle(self) -> Settled:
        settled = self._pending.settle()
        if isinstance(settled, asyncio.Future):
            self._waiting_responses.add(settled)
            settled.add_done_callback(self._on_replicated)
        else:
            self._on_end(settled, is_closed=False)
        return settled

    def _on_replicated(self, response: asyncio.Future[Bytes]) -> None:
        self._waiting_responses.discard(response)
        has_failed = response.cancelled() or response.exception() is not None
        self._on_end(None if has_failed else response.result(), is_closed=has_failed)
