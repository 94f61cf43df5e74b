"""Which batches producers may append, and the producer state of a log."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch
from kcli_protocol.records.batch import MAX_SEQUENCE, Header
from kcli_server.log import producer_snapshot_format
from kcli_server.log.producer_snapshot_format import SnapshotEntry
from kcli_server.log.producer_state_entry import BatchMetadata
from kcli_server.log.producer_state_manager import AppendOrigin, Marker, ProducerStateManager, read_marker
from kcli_server.log.txn_index import AbortedTxn
from tests.support.server_parts.logs import ABORT, COMMIT, NOW, idempotent, marker, records

PID = 7


def head_of(sequence: int, count: int = 1, epoch: int = 0, producer_id: int = PID, *, txn: bool = False) -> Header:
    return batch.header(idempotent(producer_id, sequence, count, epoch, transactional=txn))


class Appender:
    """Appends valid batches at the next offset."""

    def __init__(self) -> None:
        self.states, self.offset = ProducerStateManager(), 0

    def append(self, head: Header, origin: AppendOrigin = AppendOrigin.CLIENT) -> BatchMetadata | None:
        duplicate = self.states.check_batch(head, origin)
        if duplicate is None:
            self.states.update(head, self.offset)
            self.offset += head.last_offset_delta + 1
        return duplicate

    def end(self, kind: int, epoch: int = 0, coordinator_epoch: int = 0, producer_id: int = PID) -> AbortedTxn | None:
        head, ending = batch.header(marker(producer_id, kind, epoch)), Marker(kind, coordinator_epoch)
        self.states.check_marker(head, ending)
        self.offset += 1
        return self.states.complete_transaction(head, ending, self.offset - 1)


def appended(*heads: Header) -> Appender:
    appender = Appender()
    for head in heads:
        assert appender.append(head) is None
    return appender


def rejection_code(appender: Appender, head: Header, origin: AppendOrigin = AppendOrigin.CLIENT) -> ErrorCode:
    before = appender.states.snapshot_entries()
    with pytest.raises(Rejected) as rejection:
        appender.append(head, origin)
    assert appender.states.snapshot_entries() == before
    return rejection.value.code


def test_sequences_must_be_consecutive() -> None:
    appender = appended(head_of(0, 3), head_of(3, 2))
    assert rejection_code(appender, head_of(6)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert rejection_code(appender, head_of(4)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert appender.append(head_of(5)) is None


def test_retry_of_any_of_a_producers_last_five_batches_is_recognized_as_a_duplicate() -> None:
    appender = appended(*(head_of(2 * n, 2) for n in range(6)))
    for n in range(1, 6):
        duplicate = appender.append(head_of(2 * n, 2))
        assert duplicate is not None
        assert (duplicate.base_offset, duplicate.last_offset) == (2 * n, 2 * n + 1)
    assert rejection_code(appender, head_of(0, 2)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_a_batch_with_another_last_sequence_is_not_a_duplicate() -> None:
    appender = appended(head_of(0, 2))
    assert rejection_code(appender, head_of(0, 3)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER


def test_sequences_wrap_to_zero() -> None:
    appender = Appender()
    appender.offset = 1
    assert appender.append(head_of(MAX_SEQUENCE - 1, 3)) is None
    assert appender.states.describe()[0].last_sequence == 0
    assert appender.append(head_of(1)) is None
    assert appender.append(head_of(MAX_SEQUENCE - 1, 3)) is not None


def test_new_producer_epoch_must_start_at_sequence_zero() -> None:
    appender = appended(head_of(0, 3))
    assert rejection_code(appender, head_of(3, epoch=1)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert appender.append(head_of(0, epoch=1)) is None
    assert rejection_code(appender, head_of(3, epoch=0)) is ErrorCode.INVALID_PRODUCER_EPOCH


def test_an_unknown_producer_may_continue_its_sequence() -> None:
    """The producer's earlier batches may have been deleted, expired, or written to a deleted topic of the same name.

    See KIP-360.
    """
    assert Appender().append(head_of(5)) is None
    appender = appended(batch.header(idempotent(1, 0)))
    assert appender.append(head_of(5)) is None


def test_a_coordinators_batches_have_epochs_but_no_sequences() -> None:
    appender = appended(head_of(0, epoch=2))
    assert appender.append(head_of(-1, epoch=2), AppendOrigin.COORDINATOR) is None
    assert rejection_code(appender, head_of(-1, epoch=1), AppendOrigin.COORDINATOR) is ErrorCode.INVALID_PRODUCER_EPOCH


def test_the_lso_moves_once_the_marker_is_below_the_high_watermark() -> None:
    appender = appended(head_of(0, 2), head_of(2, txn=True))
    assert appender.states.lso(3) == 2
    assert appender.end(COMMIT) is None
    assert appender.states.lso(3) == 2
    assert appender.states.lso(4) == 4


def test_a_producer_cannot_write_outside_its_open_transaction() -> None:
    appender = appended(head_of(0, txn=True))
    assert rejection_code(appender, head_of(1)) is ErrorCode.INVALID_TXN_STATE


def test_an_aborted_transaction_is_recorded_with_the_lso() -> None:
    appender = appended(head_of(0, 2, txn=True), head_of(0, 2, producer_id=9, txn=True))
    assert appender.end(ABORT, producer_id=9) == AbortedTxn(9, 2, 4, 0)
    assert appender.end(ABORT) == AbortedTxn(PID, 0, 5, 6)


def test_abort_marker_without_data_needs_no_transaction_index_entry() -> None:
    appender = appended(head_of(0))
    assert appender.end(ABORT) is None
    assert appender.states.describe()[0].coordinator_epoch == 0


def test_a_marker_with_a_new_epoch_restarts_the_sequence() -> None:
    """KIP-890: the coordinator bumps the epoch with each transaction."""
    appender = appended(head_of(0, 3, txn=True))
    appender.end(COMMIT, epoch=1)
    assert rejection_code(appender, head_of(3, epoch=1)) is ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert appender.append(head_of(0, epoch=1)) is None


def test_markers_with_stale_coordinator_or_producer_epoch_are_rejected() -> None:
    appender = appended(head_of(0, epoch=3, txn=True))
    appender.end(ABORT, epoch=3, coordinator_epoch=5)
    with pytest.raises(Rejected) as rejection:
        appender.end(ABORT, epoch=3, coordinator_epoch=4)
    assert rejection.value.code is ErrorCode.TRANSACTION_COORDINATOR_FENCED
    with pytest.raises(Rejected) as rejection:
        appender.end(ABORT, epoch=2, coordinator_epoch=5)
    assert rejection.value.code is ErrorCode.INVALID_PRODUCER_EPOCH


def test_an_idle_producer_expires_unless_it_has_an_open_transaction() -> None:
    appender = appended(head_of(0), head_of(0, producer_id=9, txn=True))
    appender.states.expire(NOW + 999, 1000)
    assert len(appender.states) == 2
    appender.states.expire(NOW + 1000, 1000)
    assert (PID in appender.states, 9 in appender.states) == (False, True)


def test_a_snapshot_restores_the_last_batch_and_the_open_transaction() -> None:
    appender = appended(head_of(0, 2), head_of(2, 3, txn=True))
    other = Appender()
    other.states.load_snapshot(
        producer_snapshot_format.parse(producer_snapshot_format.format(appender.states.snapshot_entries()))
    )
    other.offset = appender.offset
    assert other.states.snapshot_entries() == appender.states.snapshot_entries()
    assert other.states.lso(100) == 2
    assert other.append(head_of(2, 3, txn=True)) is not None
    assert other.append(head_of(5, txn=True)) is None


def test_a_snapshot_restores_a_wrapped_sequence() -> None:
    states = ProducerStateManager()
    states.load_snapshot([SnapshotEntry(PID, 0, 0, 2, 2, NOW, -1, -1)])
    assert states.check_batch(head_of(MAX_SEQUENCE - 1, 3), AppendOrigin.CLIENT) is not None


@pytest.mark.parametrize("at", [0, 3, 9, 20, 55])
def test_corrupt_producer_snapshot_is_rejected(at: int) -> None:
    data = bytearray(producer_snapshot_format.format([SnapshotEntry(PID, 0, 0, 2, 2, NOW, -1, -1)]))
    assert producer_snapshot_format.parse(bytes(data)) == [SnapshotEntry(PID, 0, 0, 2, 2, NOW, -1, -1)]
    with pytest.raises(ValueError, match="snapshot"):
        producer_snapshot_format.parse(bytes(data)[:at])
    data[at] ^= 1
    with pytest.raises(ValueError, match="snapshot"):
        producer_snapshot_format.parse(bytes(data))


def test_a_marker_is_read_from_its_batch() -> None:
    data = marker(PID, ABORT, coordinator_epoch=3)
    assert read_marker(data, 0, batch.header(data)) == Marker(ABORT, 3)
    plain = records()
    with pytest.raises(Rejected):
        read_marker(plain, 0, batch.header(plain))
