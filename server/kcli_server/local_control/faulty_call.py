"""A request for which fault rules have fired: which part of it is processed, and what the client gets instead.

All delays and throttle times apply. Each entry of a request (such as a partition) can fail only once, so a rule does
not count a request whose entries an older rule has already failed. The order is: hold the request, cause the state
behind an error, do the work, alter the response, delay the response.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import response_of
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicIdPartition
from kcli_protocol.messages.fetch import FetchResponse
from kcli_protocol.messages.share_fetch import ShareFetchRequest, ShareFetchResponse
from kcli_server.broker.requests.share_acknowledgements import acknowledgements_of
from kcli_server.interception.altered_responses import alter
from kcli_server.interception.injected_errors import FIRST_FETCH_WITH_IDS, inject_error, is_not_selected, merge
from kcli_server.interception.rules import Effect
from kcli_server.interception.selector import Selector
from kcli_server.interception.subjects import Subject, keep_entries, without_entries
from kcli_server.interception.true_errors import TRUE_ERRORS, StateChange
from kcli_server.local_control.active_rules import ActiveRule
from kcli_server.local_control.exchange import Exchange
from kcli_server.local_control.fault_work import Change, FaultWork
from kcli_server.net.service import AfterWrite, Bytes, Disconnect, Service, ServiceResult

# These are served even if no entry is left: Metadata lists the brokers, and a share session counts its requests.
SERVED_WITHOUT_ENTRIES = (ApiKey.METADATA, ApiKey.SHARE_ACKNOWLEDGE)
# A rule that always fires would fill the log. A random rule gets a higher limit, as the log is its only record.
MAX_LOGGED = 100
MAX_LOGGED_RANDOM = 100_000
NOT_COUNTED = "Fault %d cannot be counted, and does not fire: %s"

log = logging.getLogger(__name__)


class FaultyCall:
    """Serves one client request with the effects of fault injection rules applied.

    Call `try_rule` for each rule, oldest first, then `serve` or `serve_later`.

    holds  the request is served once all these events are set
    """

    def __init__(self, exchange: Exchange, work: FaultWork) -> None:
        """Wrap a request, initially without any fault. Raises Malformed."""
        self._exchange = exchange
        self._work = work
        self.holds: list[asyncio.Event] = []
        self._state_changes: list[asyncio.Future[None]] = []
        self._altering_rules: list[ActiveRule] = []
        # The request reduced to the entries that have not failed, and to the entries to process; None if none are left.
        self._intact: Any | None = exchange.full_request
        self._carried_out: Any | None = exchange.full_request
        # A response for each error of individual entries; the response if the remaining entries fail as a whole.
        self._entry_errors: list[Any] = []
        self._whole_error: Any | None = None
        self._is_served = True
        self._close_reason: str | None = None
        self._delays: list[tuple[ActiveRule, int]] = []
        self._throttle_ms = 0

    @property
    def is_postponed(self) -> bool:
        return bool(self.holds or self._state_changes)

    @property
    def may_alter_response(self) -> bool:
        return bool(self._altering_rules)

    def try_rule(self, active: ActiveRule) -> None:
        """Count the request for a matching fault rule, and apply the rule's effect if it fires. Raises OSError."""
        exchange = self._exchange
        rule = active.rule
        if exchange.name not in rule.effect.possible_requests:
            return
        if rule.effect.alters_response:
            self._altering_rules.append(active)
            return
        if (rule.random or rule.effect.is_failure) and self._keep(self._intact, rule.selector.selects_subject) is None:
            return
        changes = _state_changes(exchange, active) if rule.effect.for_real else []
        if changes is None or (effect := self._fire(active)) is None:
            return
        if effect.hold:
            self.holds.append(active.removed)
        if changes:
            self._state_changes.append(self._work.change_state(rule.id, changes, self.holds))
        self._throttle_ms = max(self._throttle_ms, effect.throttle_ms)
        if effect.error is not None:
            self._add_error(rule.selector, ErrorCode[effect.error], effect)
        elif effect.is_failure:
            self._intact = None
            self._is_served = effect.lose_response
        # A producer that expects no response learns of an error by the end of its connection.
        if effect.is_failure and (
            effect.error is None or (exchange.api_key == ApiKey.PRODUCE and not exchange.request.acks)
        ):
            self._close_reason = f"fault {rule.id} has fired for {exchange.name}: {effect}"

    def _fire(self, active: ActiveRule) -> Effect | None:
        """Count the request for a fault rule. If the rule fires, record that, and return its effect. Raises OSError."""
        exchange = self._exchange
        rule = active.rule
        effect = active.fire(exchange.name)
        if effect is None:
            return None
        exchange.faults.append(rule.id)
        if active.fired_here <= (MAX_LOGGED_RANDOM if rule.random else MAX_LOGGED):
            log.info("Fault %d: %s of client %r: %s", rule.id, exchange.name, exchange.header.client_id, effect)
        if effect.delay_ms:
            self._delays.append((active, effect.delay_ms))
        return effect

    def _add_error(self, selector: Selector, code: ErrorCode, effect: Effect) -> None:
        exchange = self._exchange
        is_carried_out = effect.after_work or (effect.for_real and TRUE_ERRORS[code.name].change is StateChange.APPEND)
        error = inject_error(
            exchange.api_key,
            exchange.version,
            request=self._intact,
            selector=selector,
            code=code,
            topic_names=exchange.topic_names,
        )
        if error.is_whole:
            self._intact = None
            self._whole_error = error.response
            self._is_served = is_carried_out
            return
        self._entry_errors.append(error.response)
        self._intact = self._keep(self._intact, is_not_selected(selector))
        if not is_carried_out:
            self._carried_out = self._keep(self._carried_out, is_not_selected(selector))

    def _keep(self, request: Any | None, is_kept: Callable[[Subject], bool]) -> Any | None:
        exchange = self._exchange
        return (
            None if request is None else keep_entries(exchange.request_struct, request, exchange.topic_names, is_kept)
        )

    def serve(
        self, service: Service, frame: memoryview, earlier: Collection[asyncio.Future[Bytes]]
    ) -> Awaitable[Bytes | None]:
        """Pass the part of the request that has not failed to the service. Raises Disconnect.

        earlier  the responses of this connection that still wait for replicas; it is not closed before they are sent
        """
        exchange = self._exchange
        response: ServiceResult = None
        if exchange.api_key == ApiKey.PRODUCE:
            self._note_rejected_batches()
        if self._is_served and self._throttle_ms and exchange.api_key == ApiKey.FETCH:
            response = self._empty_fetch()
        elif self._is_served and self._throttle_ms and exchange.api_key == ApiKey.SHARE_FETCH:
            response = service(
                exchange.frame_with(replace(self._remaining_share_fetch(exchange.request), max_records=0))
            )
        elif self._is_served and not self._entry_errors:
            response = service(frame)
        elif self._is_served and (request := self._remaining_request()) is not None:
            response = service(exchange.frame_with(request))
        return self._respond(response, earlier)

    async def serve_later(self, service: Service, earlier: Collection[asyncio.Future[Bytes]]) -> Bytes | None:
        """Like `serve`, but first wait until fault rules release the request and finish their cluster changes."""
        for hold in self.holds:
            await hold.wait()
        await asyncio.gather(*self._state_changes)
        response = self.serve(service, self._exchange.frame, earlier)
        self._exchange.broker.staged_writes.flush()
        return await response

    def _empty_fetch(self) -> Bytes:
        """Encode the response to a throttled Fetch: no partitions, but the fetch session continues (KIP-219)."""
        exchange = self._exchange
        broker = self._exchange.broker
        try:
            plan = broker.fetch_sessions.plan(
                exchange.request,
                by_id=exchange.version >= FIRST_FETCH_WITH_IDS,
                is_follower=False,
                now_ms=broker.clock.now_ms(),
                draw=broker.rng.below,
            )
            response = FetchResponse(session_id=broker.fetch_sessions.withhold(plan))
        except Rejected as error:
            response = FetchResponse(error_code=error.code)
        return exchange.encode_response(response, self._throttle_ms)

    def _note_rejected_batches(self) -> None:
        """Keep a later batch of an idempotent producer from overtaking one that is rejected here."""
        topics = self._carried_out.topic_data if self._is_served and self._carried_out is not None else ()
        appended = {
            (topic.name or topic.topic_id, partition.index) for topic in topics for partition in topic.partition_data
        }
        for topic in self._exchange.request.topic_data:
            for partition in topic.partition_data:
                if (topic.name or topic.topic_id, partition.index) not in appended:
                    self._exchange.broker.rejected_batches.note(
                        topic.name or topic.topic_id, partition.index, partition.records or b""
                    )

    def _remaining_request(self) -> Any | None:
        """Return the request to pass to the service when some entries fail, or None if nothing is left to process."""
        exchange = self._exchange
        # A session must keep its failed partitions, so both fetch APIs keep their entries. Errors return without a
        # wait.
        if exchange.api_key == ApiKey.FETCH:
            return replace(exchange.request, max_wait_ms=0)
        if exchange.api_key == ApiKey.SHARE_FETCH:
            return self._remaining_share_fetch(exchange.request)
        if self._carried_out is None and exchange.api_key in SERVED_WITHOUT_ENTRIES:
            return without_entries(exchange.request_struct, exchange.request)
        return self._carried_out

    def _remaining_share_fetch(self, request: ShareFetchRequest) -> ShareFetchRequest:
        """Change a ShareFetch so that it neither acknowledges nor acquires records of the failed partitions."""
        withheld = _share_partitions(self._exchange.full_request) - _share_partitions(self._carried_out)
        self._exchange.client.withheld_partitions = withheld
        topics = [
            replace(
                topic,
                partitions=[
                    replace(partition, acknowledgement_batches=())
                    if (topic.topic_id, partition.partition_index) in withheld
                    else partition
                    for partition in topic.partitions
                ],
            )
            for topic in request.topics
        ]
        return replace(request, topics=topics, max_wait_ms=0)

    async def _respond(self, result: ServiceResult, earlier: Collection[asyncio.Future[Bytes]]) -> Bytes | None:
        """Await the service's response, and apply the faults. Runs after the connection has written staged records."""
        settled = result.settle() if isinstance(result, AfterWrite) else result
        try:
            pieces = await settled if isinstance(settled, Awaitable) else settled
        finally:
            self._exchange.client.withheld_partitions = frozenset()
        if self._close_reason is None:
            pieces = self._response(pieces)
        for active, delay_ms in self._delays:
            await active.delay(delay_ms)
        if self._close_reason is not None:
            if earlier:
                await asyncio.wait(earlier)
            raise Disconnect(self._close_reason)
        if self._throttle_ms:
            self._exchange.client.mute(self._throttle_ms / 1000)
        return pieces

    def _response(self, served: Bytes | None) -> Bytes | None:
        """Apply the injected errors, alterations and throttle time to the response `served`. Raises Disconnect."""
        exchange = self._exchange
        response = self._whole_error
        if response is None and not self._entry_errors and not (served and (self._throttle_ms or self._altering_rules)):
            return served
        if response is None:
            try:
                response = (
                    exchange.decode_response(served, with_records=True) if served else response_of(exchange.api_key)
                )
            except Rejected as error:
                raise Disconnect(f"its answer cannot be read: {error}") from error
        for errors in self._entry_errors:
            if exchange.api_key == ApiKey.SHARE_FETCH:
                _fail_acknowledgements(exchange.request, errors)
            response = merge(exchange.response_struct, response, errors)
        for active in self._altering_rules:
            response = self._altered(response, active)
        return exchange.encode_response(response, self._throttle_ms)

    def _altered(self, response: Any, active: ActiveRule) -> Any:
        # The rule may have ended while a Fetch waited for records.
        if active.removed.is_set():
            return response
        altered = alter(response, active.rule, self._exchange.broker.image.topic_names, active.previous_topics)
        try:
            return response if altered is None or self._fire(active) is None else altered
        except OSError as error:
            log.warning(NOT_COUNTED, active.rule.id, error.strerror)
            return response


def _state_changes(exchange: Exchange, active: ActiveRule) -> list[Change] | None:
    # Imported late, as a node does not need this module to start.
    from kcli_server.local_control import state_changes

    return state_changes.plan(exchange, active)


def _share_partitions(request: ShareFetchRequest | None) -> frozenset[TopicIdPartition]:
    topics = () if request is None else request.topics
    return frozenset((topic.topic_id, partition.partition_index) for topic in topics for partition in topic.partitions)


def _fail_acknowledgements(request: ShareFetchRequest, errors: ShareFetchResponse) -> None:
    """Copy each partition's error to its separate acknowledgement error fields, if it has acknowledgements."""
    acknowledged = acknowledgements_of(request.topics)
    for topic in errors.responses:
        for partition in topic.partitions:
            if (topic.topic_id, partition.partition_index) in acknowledged:
                partition.acknowledge_error_code = partition.error_code
                partition.acknowledge_error_message = partition.error_message
