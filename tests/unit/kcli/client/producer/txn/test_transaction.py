"""The state machine of a transactional producer: its requests after each response."""

import pytest

from kcli.client.model import TopicPartition
from kcli.client.pipeline.client_configs import ProducerConfig
from kcli.client.producer.txn.transaction import (
    AddPartitions,
    EndTransaction,
    FindCoordinator,
    InitProducerId,
    Phase,
    ProducerEpoch,
    Transaction,
)
from kcli.errors import BrokerError, Failure

CONFIGS = ProducerConfig(transactional_id="x")
T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)
ME, NEXT = ProducerEpoch(7, 3), ProducerEpoch(7, 4)
NODE, OTHER = 1, 2


def ready(*, implicit: bool) -> Transaction:
    transaction = Transaction(CONFIGS)
    assert transaction.on_time(0) == [FindCoordinator("x")]
    assert transaction.on_coordinator(0, 0, NODE) == [InitProducerId(ProducerEpoch())]
    assert transaction.on_producer_id(0, 0, ME, implicit=implicit) == []
    assert (transaction.phase, transaction.coordinator, transaction.producer) == (Phase.READY, NODE, ME)
    return transaction


def open_(*, implicit: bool) -> Transaction:
    transaction = ready(implicit=implicit)
    transaction.begin()
    return transaction


def written(*, implicit: bool) -> Transaction:
    """Return a transaction with records in T0."""
    transaction = open_(implicit=implicit)
    if not transaction.may_write(T0):
        assert transaction.on_time(0) == [AddPartitions(ME, (T0,))]
        assert transaction.on_partitions_added(0, {T0: 0}) == []
    assert transaction.may_write(T0)
    return transaction


def test_transaction_v1_sends_add_partitions_to_txn_before_producing() -> None:
    transaction = open_(implicit=False)
    assert (transaction.may_write(T1), transaction.may_write(T0)) == (False, False)
    assert transaction.on_time(0) == [AddPartitions(ME, (T0, T1))]
    assert transaction.on_time(10) == []
    assert not transaction.may_write(T0)
    assert transaction.on_partitions_added(10, {T0: 0, T1: 0}) == []
    assert (transaction.may_write(T1), transaction.may_write(T0)) == (True, True)
    transaction.commit()
    assert transaction.on_time(10) == [EndTransaction(ME, committed=True)]
    assert transaction.on_transaction_ended(20, 0, ProducerEpoch()) == []
    assert (transaction.phase, transaction.producer) == (Phase.READY, ME)
    transaction.begin()
    assert not transaction.may_write(T0), "each transaction announces anew"


def test_transaction_v2_gets_the_next_producer_epoch_from_end_txn() -> None:
    transaction = open_(implicit=True)
    assert transaction.may_write(T0)
    assert transaction.is_settled
    transaction.commit()
    assert transaction.on_time(0) == [EndTransaction(ME, committed=True)]
    assert not transaction.is_settled
    transaction.on_transaction_ended(20, 0, NEXT)
    assert (transaction.phase, transaction.producer) == (Phase.READY, NEXT)


@pytest.mark.parametrize("implicit", [True, False])
def test_committing_an_empty_transaction_sends_no_end_txn(implicit: bool) -> None:
    transaction = open_(implicit=implicit)
    transaction.commit()
    assert (transaction.on_time(0), transaction.phase) == ([], Phase.READY)


def test_end_txn_is_resent_to_the_new_coordinator_after_not_coordinator() -> None:
    transaction = written(implicit=True)
    transaction.commit()
    turn = transaction.request_epoch
    assert transaction.on_time(0) == [EndTransaction(ME, committed=True)]
    assert transaction.on_transaction_ended(0, 16, ProducerEpoch()) == []
    assert transaction.request_epoch > turn
    assert transaction.next_ms == 100
    assert transaction.on_time(100) == [FindCoordinator("x")]
    assert transaction.on_coordinator(100, 15, -1) == []
    assert transaction.on_time(200) == [FindCoordinator("x")]
    assert transaction.on_coordinator(200, 0, OTHER) == [EndTransaction(ME, committed=True)]
    assert transaction.on_no_response(200) == []
    assert transaction.on_time(300) == [FindCoordinator("x")]


def test_first_add_partitions_to_txn_is_retried_quickly_on_concurrent_transactions() -> None:
    transaction = open_(implicit=False)
    transaction.may_write(T0)
    assert transaction.on_time(0) == [AddPartitions(ME, (T0,))]
    assert transaction.on_partitions_added(0, {T0: 51}) == []
    assert transaction.next_ms == 20
    assert transaction.on_time(20) == [AddPartitions(ME, (T0,))]


@pytest.mark.parametrize("implicit", [True, False])
def test_failed_transaction_can_only_be_aborted(implicit: bool) -> None:
    transaction = written(implicit=implicit)
    transaction.fail(Failure("lost"))
    transaction.fail(Failure("another"))
    assert not transaction.may_write(T0)
    transaction.commit()
    assert (transaction.phase, transaction.on_time(0), transaction.is_settled) == (Phase.OPEN, [], True)
    assert transaction.failure
    assert transaction.failure.message == "lost"
    transaction.abort()
    assert transaction.on_time(0) == [EndTransaction(ME, committed=False)]
    if implicit:
        assert transaction.on_transaction_ended(0, 0, NEXT) == []
    else:  # the partition has a gap in its sequence numbers, so the producer needs a new epoch
        assert transaction.on_transaction_ended(0, 0, ProducerEpoch()) == [InitProducerId(ME)]
        assert transaction.on_producer_id(0, 0, NEXT, implicit=False) == []
    assert (transaction.phase, transaction.producer, transaction.is_settled) == (Phase.READY, NEXT, True)


def test_transaction_v1_abort_without_a_failure_keeps_the_producer_epoch() -> None:
    transaction = written(implicit=False)
    transaction.abort()
    assert transaction.on_time(0) == [EndTransaction(ME, committed=False)]
    assert transaction.on_transaction_ended(0, 0, ProducerEpoch()) == []
    assert transaction.phase is Phase.READY


@pytest.mark.parametrize("error", [47, 90])
def test_producer_fenced_on_end_txn_is_fatal(error: int) -> None:
    transaction = written(implicit=True)
    transaction.commit()
    transaction.on_time(0)
    assert transaction.on_transaction_ended(0, error, ProducerEpoch()) == []
    assert (transaction.phase, transaction.is_settled, transaction.on_time(1000)) == (Phase.DEAD, True, [])
    assert isinstance(transaction.failure, BrokerError)
    assert transaction.failure.code == 90
    transaction.abort()
    assert transaction.phase is Phase.DEAD


def test_topic_authorization_failed_makes_the_transaction_abortable() -> None:
    transaction = open_(implicit=False)
    transaction.may_write(T0)
    transaction.may_write(T1)
    transaction.on_time(0)
    assert transaction.on_partitions_added(0, {T0: 55, T1: 29}) == []
    assert transaction.phase is Phase.OPEN
    assert isinstance(transaction.failure, BrokerError)
    assert transaction.failure.code == 29
    transaction.abort()
    assert (transaction.on_time(0), transaction.phase) == ([], Phase.READY)


def test_abort_waits_for_in_flight_add_partitions_to_txn() -> None:
    transaction = open_(implicit=False)
    transaction.may_write(T0)
    assert transaction.on_time(0) == [AddPartitions(ME, (T0,))]
    transaction.abort()
    assert transaction.on_time(0) == []
    assert transaction.on_partitions_added(5, {T0: 0}) == [EndTransaction(ME, committed=False)]


def test_a_transaction_without_added_partitions_needs_no_end_txn() -> None:
    transaction = open_(implicit=False)
    transaction.may_write(T0)
    transaction.on_time(0)
    transaction.abort()
    assert transaction.on_partitions_added(5, {T0: 51}) == []
    assert transaction.phase is Phase.READY


def test_abort_sends_end_txn_if_add_partitions_got_no_response() -> None:
    transaction = open_(implicit=False)
    transaction.may_write(T0)
    transaction.on_time(0)
    transaction.abort()
    transaction.on_no_response(5)
    assert transaction.on_time(105) == [FindCoordinator("x")]
    assert transaction.on_coordinator(105, 0, NODE) == [EndTransaction(ME, committed=False)]


def test_invalid_producer_id_mapping_on_abort_triggers_init_producer_id() -> None:
    transaction = written(implicit=True)
    transaction.abort()
    transaction.on_time(0)
    assert transaction.on_transaction_ended(0, 49, ProducerEpoch()) == [InitProducerId(ME)]
    assert transaction.on_producer_id(0, 0, ProducerEpoch(8, 0), implicit=True) == []
    assert (transaction.phase, transaction.producer) == (Phase.READY, ProducerEpoch(8, 0))


def test_invalid_transaction_timeout_is_fatal() -> None:
    transaction = Transaction(CONFIGS)
    transaction.on_time(0)
    transaction.on_coordinator(0, 0, NODE)
    assert transaction.on_producer_id(0, 50, ProducerEpoch(), implicit=True) == []
    assert transaction.phase is Phase.DEAD
    assert isinstance(transaction.failure, BrokerError)
    assert transaction.failure.code == 50
