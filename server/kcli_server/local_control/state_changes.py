"""Causes the cluster state that an injected error reports (`interception/true_errors`), so that the error is real."""

import asyncio
import logging
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, cast

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import OFFSETS_TOPIC, TRANSACTIONS_TOPIC
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest
from kcli_server.broker.broker import Broker
from kcli_server.groups.classic.classic_group import ClassicGroup
from kcli_server.interception.subjects import GROUP, PARTITION, TOPIC, TRANSACTIONAL_ID, Subject
from kcli_server.interception.true_errors import TO_TRANSACTION_COORDINATOR, TRUE_ERRORS, StateChange
from kcli_server.local_control import leader_moves
from kcli_server.local_control.active_rules import ActiveRule
from kcli_server.local_control.deadline import POLL_S, Deadline
from kcli_server.local_control.exchange import Exchange
from kcli_server.local_control.fault_work import Change
from kcli_server.txn.init_producer_id import ProducerInit

TIMEOUT_S = 10
RETRIABLE = (ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NOT_COORDINATOR)

log = logging.getLogger(__name__)


def plan(exchange: Exchange, active: ActiveRule) -> list[Change] | None:
    """Return the state changes that make a rule's error real.

    If that is impossible, return None: the rule must not fire.
    """
    rule = active.rule
    change = TRUE_ERRORS[str(rule.effect.error)].change
    # A request that joins a group for the first time has no member that could be removed.
    if change is StateChange.REMOVE_MEMBER and not exchange.request.member_id:
        return None
    try:
        return list(_changes(exchange, change, [*filter(rule.selector.selects_subject, exchange.subjects)]))
    except Rejected as obstacle:
        if not active.has_warned:
            active.has_warned = True
            log.warning(
                "Fault %d does not fire, because the condition of its error is impossible: %s",
                rule.id,
                obstacle.message or obstacle,
            )
        return None


def _changes(exchange: Exchange, change: StateChange, subjects: Sequence[Subject]) -> Iterator[Change]:
    """Yield the actions that cause a state change for a request's subjects. Raises Rejected if that is impossible."""
    broker = exchange.broker
    match change:
        case StateChange.REMOVE_MEMBER:
            group = exchange.request.group_id
            member = exchange.request.member_id
            shard = broker.group_coordinator.shard_for(group)
            yield partial(shard.decide, lambda core, now: core.evict_member(group, member, now))
        case StateChange.REBALANCE:
            group = exchange.request.group_id
            shard = broker.group_coordinator.shard_for(group)
            if not isinstance(classic := shard.core.groups.get(group), ClassicGroup) or not classic.members:
                raise Rejected(ErrorCode.GROUP_ID_NOT_FOUND, f"{group} is not a classic group with members")
            yield partial(shard.decide, lambda core, now: core.begin_rebalance(group, now))
        case StateChange.FENCE_PRODUCER:
            for transactional_id in _values(subjects, TRANSACTIONAL_ID):
                yield partial(_fence_producer, broker, transactional_id)
        case StateChange.MOVE_COORDINATOR:
            is_transaction = exchange.name in TO_TRANSACTION_COORDINATOR
            topic, kind = (TRANSACTIONS_TOPIC, TRANSACTIONAL_ID) if is_transaction else (OFFSETS_TOPIC, GROUP)
            for index in set(map(broker.coordinators[topic].partition_for, _values(subjects, kind))):
                yield from _move_away(broker, topic, index)
        case StateChange.MOVE_LEADER:
            for name, number in {(subject.get(TOPIC), subject.get(PARTITION)) for subject in subjects}:
                yield from _move_away(broker, cast(str, name), cast(int, number))
        case StateChange.APPEND:
            # The request itself does it.
            return


def _values(subjects: Sequence[Subject], kind: str) -> set[str]:
    """Return the values of one `kind`, such as group ids, that a request refers to.

    Raises Rejected if one is missing.
    """
    if any(kind not in subject for subject in subjects):
        raise Rejected(ErrorCode.INVALID_REQUEST, f"the request has no {kind.replace('_', ' ')}")
    return {str(subject[kind]) for subject in subjects}


def _move_away(broker: Broker, topic: str, index: int) -> Iterator[Change]:
    """Yield a change that moves leadership to the next ISR replica, if this broker is the leader. Raises Rejected."""
    partition = leader_moves.require_partition(broker, topic, index)
    if partition.leader != broker.node_id:
        return
    others = sorted(node for node in partition.isr if node != broker.node_id and broker.image.is_active(node))
    if not others or leader_moves.is_reassigning(partition):
        reason = "is being reassigned" if others else "has no other replica in its ISR"
        raise Rejected(ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE, f"{topic}-{index} {reason}")
    successor = next((node for node in others if node > broker.node_id), others[0])
    yield partial(leader_moves.move, broker, topic, index, successor, TIMEOUT_S)


async def _fence_producer(broker: Broker, transactional_id: str) -> None:
    """Bump the producer epoch, as a new producer with this transactional id would. This aborts an open transaction."""
    deadline = Deadline(TIMEOUT_S)
    while True:
        try:
            await _init_producer_id(broker, transactional_id)
            return
        except Rejected as error:
            if error.code not in RETRIABLE:
                raise
            deadline.check(f"the coordinator of {transactional_id} returned {error.code.name}")
        await asyncio.sleep(POLL_S)


async def _init_producer_id(broker: Broker, transactional_id: str) -> None:
    timeout_ms = broker.config.number("transaction.max.timeout.ms")
    index = broker.txn_coordinator.shards.partition_for(transactional_id)
    coordinator = leader_moves.require_partition(broker, TRANSACTIONS_TOPIC, index).leader
    if coordinator == broker.node_id:
        await broker.txn_coordinator.init_producer_id(ProducerInit(transactional_id, timeout_ms))
        return
    request = InitProducerIdRequest(transactional_id, timeout_ms)
    response: Any = await broker.broker_connections.request(
        coordinator, ApiKey.INIT_PRODUCER_ID, request, TIMEOUT_S * 1000
    )
    if response.error_code:
        raise Rejected(ErrorCode(response.error_code))
