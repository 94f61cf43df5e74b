"""Transaction verification (KIP-890): which batches wait for the coordinator, and which may not overtake others."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, build
from kcli_protocol.records.batch import Header, Record
from kcli_server.log.producer_state_manager import COMMIT, AppendOrigin, Marker, ProducerStateManager
from kcli_server.log.transaction_verifications import MAX_PENDING, TransactionVerifications


def head(sequence: int, *, epoch: int = 0, transactional: bool = True) -> Header:
    options = {"producer_id": 7, "producer_epoch": epoch, "base_sequence": sequence, "transactional": transactional}
    return batch.header(build.build([Record(0, 0, None, b"x")], **options))  # type: ignore[arg-type]


def is_out_of_order(states: ProducerStateManager, header: Header) -> bool:
    try:
        states.check_pending_verification(header)
    except Rejected as e:
        return e.code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    return False


def test_batch_may_not_overtake_a_batch_awaiting_verification() -> None:
    states = ProducerStateManager()
    states.verifications.add(7, 0, 5)
    assert [is_out_of_order(states, head(sequence)) for sequence in (4, 5, 6)] == [False, False, True]
    states.verifications.add(7, 0, 3)
    assert [is_out_of_order(states, head(sequence)) for sequence in (3, 4)] == [False, True]
    assert not is_out_of_order(states, head(9, transactional=False))


def test_a_transaction_of_v2_begins_with_sequence_zero() -> None:
    states = ProducerStateManager()
    states.verifications.add(7, 0, 2, starts_at_zero=True)
    assert is_out_of_order(states, head(2))


def test_pending_transaction_verification_ends_when_the_first_batch_is_appended() -> None:
    states = ProducerStateManager()
    verification = states.verifications.add(7, 0, 0)
    assert states.is_verified(7, 0, verification)
    states.update(head(0), 0)
    assert states.verifications.pending(7) is None
    assert states.is_verified(7, 0, None)  # its transaction is open
    with pytest.raises(Rejected):
        states.is_verified(7, -1, None)


def test_response_to_an_earlier_verification_is_ignored() -> None:
    states = ProducerStateManager()
    verification = states.verifications.add(7, 0, 0)
    states.verifications.transaction_ended(7, 0)
    again = states.verifications.add(7, 0, 0)
    assert not states.is_verified(7, 0, verification)
    assert states.is_verified(7, 0, again)


def test_late_marker_of_the_previous_transaction_keeps_the_next_transaction_verified() -> None:
    """KIP-890: a v2 marker carries the producer's next epoch, and may arrive after that epoch's first batch."""
    states = ProducerStateManager()
    states.update(head(0), 0)
    verification = states.verifications.add(7, 1, 0, starts_at_zero=True)
    states.complete_transaction(head(-1, epoch=1), Marker(COMMIT, 0), 1)
    assert states.is_verified(7, 1, verification)
    states.complete_transaction(head(-1, epoch=2), Marker(COMMIT, 0), 2)
    assert states.verifications.pending(7) is None


def test_late_batch_of_an_old_producer_epoch_keeps_the_new_transaction_verified() -> None:
    states = ProducerStateManager()
    states.verifications.add(7, 0, 0, starts_at_zero=True)
    verification = states.verifications.add(7, 1, 0, starts_at_zero=True)
    states.update(head(0), 0)
    assert states.is_verified(7, 1, verification)


def test_the_number_of_verifications_is_limited() -> None:
    verifications = TransactionVerifications()
    for producer_id in range(MAX_PENDING + 1):
        verifications.add(producer_id, 0, 0)
    assert len(verifications.by_producer) == MAX_PENDING
    assert verifications.pending(0) is None


def test_duplicate_batch_is_accepted_during_a_pending_verification() -> None:
    states = ProducerStateManager()
    states.update(head(0), 0)
    states.update(head(1), 1)
    states.verifications.add(7, 0, 0)
    assert not is_out_of_order(states, head(1))
    assert states.check_batch(head(1), AppendOrigin.CLIENT) is not None
