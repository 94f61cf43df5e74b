"""Delivery and acknowledgement of the records of one partition in a share group."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.shares.in_flight_batches import DeadRecords
from kcli_server.shares.record_deliveries import (
    ACCEPT,
    GAP,
    MAX_ARCHIVING_BATCHES,
    REJECT,
    RELEASE,
    RENEW,
    Acknowledgement,
    AcquiredRecords,
    AcquireLimits,
    RecordDeliveries,
    ShareGroupLimits,
)
from kcli_server.shares.state_batches import RecordState, StateBatch

LIMITS = ShareGroupLimits()
ALL = AcquireLimits(500)


def acquire(deliveries, member, first, last, acquire_limits=ALL, limits=LIMITS, now_ms=0, **more):
    """Let a member acquire records from one fetched batch with these offsets."""
    return deliveries.acquire(member, deliveries.next_offset(), [(first, last)], acquire_limits, limits, now_ms, **more)


def acknowledge(deliveries, member, first, last, *types, limits=LIMITS, now_ms=0):
    """Let a member acknowledge records, and complete the write of the resulting state change."""
    change = deliveries.acknowledge(member, [Acknowledgement(first, last, types)], limits, now_ms)
    if change is not None:
        deliveries.complete_change(change)
    return change


def test_each_record_goes_to_one_member():
    deliveries = RecordDeliveries(0)
    assert acquire(deliveries, "a", 0, 9) == [AcquiredRecords(0, 9, 1)]
    assert acquire(deliveries, "b", 0, 9) == []
    assert deliveries.next_offset() == 10
    assert acquire(deliveries, "b", 10, 14) == [AcquiredRecords(10, 14, 1)]


def test_accepting_the_oldest_records_advances_the_share_partition_start_offset():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 9)
    change = acknowledge(deliveries, "a", 0, 4, ACCEPT)
    assert (change.start_offset, change.complete_count) == (0, 5)
    assert change.state_batches == [StateBatch(0, 4, RecordState.ACKNOWLEDGED, 1)]
    assert (deliveries.start_offset, deliveries.end_offset) == (5, 10)
    acknowledge(deliveries, "a", 5, 9, ACCEPT)
    assert (deliveries.start_offset, deliveries.end_offset, list(deliveries.state_batches())) == (10, 10, [])


def test_released_records_of_a_batch_go_to_other_members():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    acknowledge(deliveries, "a", 0, 4, ACCEPT, RELEASE, RELEASE, REJECT, GAP)
    assert deliveries.next_offset() == 1
    assert acquire(deliveries, "b", 0, 4) == [AcquiredRecords(1, 2, 2)]
    acknowledge(deliveries, "b", 1, 2, ACCEPT)
    assert deliveries.start_offset == 5


def test_records_are_not_delivered_while_their_state_is_being_written():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    change = deliveries.acknowledge("a", [Acknowledgement(0, 4, [RELEASE])], LIMITS, 0)
    assert acquire(deliveries, "b", 0, 4) == []
    with pytest.raises(Rejected) as rejected:
        deliveries.acknowledge("a", [Acknowledgement(0, 4, [ACCEPT])], LIMITS, 0)
    assert rejected.value.code == ErrorCode.INVALID_RECORD_STATE
    deliveries.complete_change(change)
    assert acquire(deliveries, "b", 0, 4) == [AcquiredRecords(0, 4, 2)]


def test_acknowledgement_after_lock_expiry_is_rejected_even_if_record_is_done():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    deliveries.expire_locks(LIMITS, LIMITS.lock_duration_ms)
    acquire(deliveries, "b", 0, 4, now_ms=LIMITS.lock_duration_ms)
    acknowledge(deliveries, "b", 0, 4, ACCEPT)
    with pytest.raises(Rejected) as rejected:
        acknowledge(deliveries, "a", 0, 4, ACCEPT)
    assert rejected.value.code == ErrorCode.INVALID_RECORD_STATE


def test_a_failed_write_leaves_the_records_acquired_until_their_lock_expires():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    deliveries.roll_back_change(deliveries.acknowledge("a", [Acknowledgement(0, 4, [ACCEPT])], LIMITS, 0), LIMITS, 1)
    assert acquire(deliveries, "b", 0, 4) == []
    late = deliveries.acknowledge("a", [Acknowledgement(0, 4, [ACCEPT])], LIMITS, 0)
    deliveries.roll_back_change(late, LIMITS, LIMITS.lock_duration_ms)
    assert acquire(deliveries, "b", 0, 4) == [AcquiredRecords(0, 4, 2)]


def test_an_acquisition_lock_expires_and_can_be_renewed():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    assert deliveries.next_lock_expiry() == 30_000
    assert acknowledge(deliveries, "a", 0, 1, RENEW, now_ms=20_000) is None
    assert deliveries.expire_locks(LIMITS, 29_999) is None
    change = deliveries.expire_locks(LIMITS, 30_000)
    assert change.state_batches == [StateBatch(2, 4, RecordState.AVAILABLE, 1)]
    assert deliveries.next_lock_expiry() == 50_000
    with pytest.raises(Rejected, match="not enabled"):
        acknowledge(deliveries, "a", 0, 1, RENEW, limits=ShareGroupLimits(renewal_enabled=False))


def test_a_record_is_archived_at_the_delivery_limit():
    deliveries, limits = RecordDeliveries(0), ShareGroupLimits(max_deliveries=2)
    for count in (1, 2):
        assert acquire(deliveries, "a", 0, 0, limits=limits) == [AcquiredRecords(0, 0, count)]
        acknowledge(deliveries, "a", 0, 0, RELEASE, limits=limits)
    assert (deliveries.start_offset, deliveries.end_offset) == (1, 1)


def test_a_record_that_fails_repeatedly_is_delivered_alone():
    deliveries = RecordDeliveries(0)
    portions = []
    for _ in range(40):
        acquired = acquire(deliveries, "a", 0, 7)
        if not acquired:
            break
        portions.append([(first, last) for first, last, _ in acquired])
        for first, last, _ in acquired:
            kinds = [RELEASE if offset == 5 else ACCEPT for offset in range(first, last + 1)]
            if any(kind == RELEASE for kind in kinds) and last > first:
                kinds = [RELEASE] * len(kinds)  # the member fails, and releases all its records
            acknowledge(deliveries, "a", first, last, *kinds)
    assert portions[:3] == [[(0, 7)], [(0, 7)], [(0, 7)]]
    assert [(5, 5)] in portions
    assert deliveries.start_offset == 8


def test_the_number_of_records_in_flight_is_limited():
    deliveries, limits = RecordDeliveries(0), ShareGroupLimits(max_in_flight=10)
    assert acquire(deliveries, "a", 0, 9, limits=limits) == [AcquiredRecords(0, 9, 1)]
    assert not deliveries.can_acquire(limits)
    acknowledge(deliveries, "a", 9, 9, RELEASE)
    assert deliveries.can_acquire(limits)
    assert acquire(deliveries, "b", 0, 20, limits=limits) == [AcquiredRecords(9, 9, 2)]
    assert acquire(deliveries, "b", 10, 20, limits=limits) == []


def test_whole_batches_are_delivered_unless_the_limit_is_strict():
    fetched = [(0, 3), (4, 7), (8, 11)]
    assert RecordDeliveries(0).acquire("a", 0, fetched, AcquireLimits(6), LIMITS, 0) == [AcquiredRecords(0, 7, 1)]
    assert RecordDeliveries(0).acquire("a", 0, fetched, AcquireLimits(6, strict=True), LIMITS, 0) == [
        AcquiredRecords(0, 5, 1)
    ]
    ranges = RecordDeliveries(0).acquire("a", 0, fetched, AcquireLimits(100, batch_size=4), LIMITS, 0)
    assert ranges == [AcquiredRecords(0, 3, 1), AcquiredRecords(4, 7, 1), AcquiredRecords(8, 11, 1)]


def test_share_partition_start_offset_skips_released_records_removed_by_compaction():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 9)
    acknowledge(deliveries, "a", 0, 9, RELEASE)
    assert deliveries.acquire("b", 0, [(6, 9)], ALL, LIMITS, 0) == [AcquiredRecords(6, 9, 2)]
    assert deliveries.start_offset == 6


def test_records_of_aborted_transactions_are_not_delivered():
    deliveries = RecordDeliveries(0)
    acquired = deliveries.acquire("a", 0, [(0, 3), (4, 5), (6, 9)], ALL, LIMITS, 0, aborted=[(4, 5)])
    assert acquired == [AcquiredRecords(0, 3, 1), AcquiredRecords(6, 9, 1)]
    acknowledge(deliveries, "a", 0, 3, ACCEPT)
    assert deliveries.start_offset == 6
    assert RecordDeliveries(0).acquire("a", 0, [(0, 3)], ALL, LIMITS, 0, aborted=[(0, 3)]) == []


def test_new_share_partition_leader_keeps_acknowledgements_and_delivers_the_rest():
    batches = [StateBatch(2, 3, RecordState.ACKNOWLEDGED, 1), StateBatch(6, 7, RecordState.AVAILABLE, 2)]
    deliveries = RecordDeliveries(0, batches)
    assert deliveries.next_offset() == 0
    acquired = acquire(deliveries, "a", 0, 9)
    assert acquired == [
        AcquiredRecords(0, 1, 1),
        AcquiredRecords(4, 5, 1),
        AcquiredRecords(6, 7, 3),
        AcquiredRecords(8, 9, 1),
    ]


def test_share_partition_start_offset_advances_with_the_log_start_offset():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 9)
    deliveries.on_log_start_moved(5)
    assert (deliveries.start_offset, deliveries.end_offset) == (5, 10)
    acknowledge(deliveries, "a", 0, 9, ACCEPT)
    assert deliveries.start_offset == 10
    deliveries.on_log_start_moved(20)
    assert (deliveries.start_offset, deliveries.end_offset, deliveries.next_offset()) == (20, 20, 20)


def test_acknowledging_the_records_of_another_member_is_rejected():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    acquire(deliveries, "b", 5, 9)
    before = list(deliveries.state_batches())
    for acknowledgement, code in (
        ((0, 9, ACCEPT), ErrorCode.INVALID_RECORD_STATE),
        ((10, 11, ACCEPT), ErrorCode.INVALID_REQUEST),
        ((4, 10, ACCEPT), ErrorCode.INVALID_REQUEST),
    ):
        with pytest.raises(Rejected) as rejected:
            acknowledge(deliveries, "a", *acknowledgement)
        assert rejected.value.code == code
        assert list(deliveries.state_batches()) == before
    assert acknowledge(deliveries, "a", 0, 4, ACCEPT) is not None


WITH_DEAD_LETTERS = ShareGroupLimits(max_deliveries=2, dead_letters=True)


def test_rejected_records_are_archived_only_after_being_dead_lettered():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    change = acknowledge(deliveries, "a", 0, 4, ACCEPT, REJECT, REJECT, GAP, ACCEPT, limits=WITH_DEAD_LETTERS)
    assert change.state_batches[1] == StateBatch(1, 2, RecordState.ARCHIVING, 1)
    assert change.dead_records == [DeadRecords(1, 2, delivery_count=1, rejected=True)]
    assert (deliveries.start_offset, deliveries.next_offset()) == (1, 5), "the records wait, and members get others"

    archived = deliveries.archive(change.dead_records)
    assert (archived.start_offset, archived.complete_count) == (1, 4)
    assert archived.state_batches == [StateBatch(1, 2, RecordState.ARCHIVED, 1)]
    assert deliveries.start_offset == 5


def test_delivery_continues_while_a_dead_letter_write_is_pending():
    deliveries, limits = RecordDeliveries(0), WITH_DEAD_LETTERS._replace(max_in_flight=10)
    acquire(deliveries, "a", 0, 0, limits=limits)
    rejection = acknowledge(deliveries, "a", 0, 0, REJECT, limits=limits)
    for first in range(1, 20_001, 10):
        assert acquire(deliveries, "a", first, first + 9, limits=limits) == [AcquiredRecords(first, first + 9, 1)]
        assert not deliveries.can_acquire(limits), "the limit holds for the records that members have"
        acknowledge(deliveries, "a", first, first + 9, ACCEPT, limits=limits)
    state = [StateBatch(0, 0, RecordState.ARCHIVING, 1), StateBatch(1, 20_000, RecordState.ACKNOWLEDGED, 1)]
    assert list(deliveries.state_batches()) == state
    assert RecordDeliveries(0, state).can_acquire(limits), "they also go on under the next leader"

    deliveries.archive(rejection.dead_records)
    assert deliveries.start_offset == 20_001


def test_pending_dead_letter_writes_are_limited_by_pausing_delivery():
    deliveries, limits = RecordDeliveries(0), WITH_DEAD_LETTERS._replace(max_in_flight=100)
    dead_records = []
    while deliveries.can_acquire(limits):
        first = deliveries.end_offset
        acquire(deliveries, "a", first, first + 99, limits=limits)
        change = acknowledge(deliveries, "a", first, first + 99, *[REJECT, ACCEPT] * 50, limits=limits)
        dead_records += change.dead_records
    assert deliveries.end_offset == MAX_ARCHIVING_BATCHES + 100
    deliveries.archive(dead_records)
    assert deliveries.can_acquire(limits)


def test_records_over_the_delivery_limit_are_dead_lettered():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 0, limits=WITH_DEAD_LETTERS)
    assert acknowledge(deliveries, "a", 0, 0, RELEASE, limits=WITH_DEAD_LETTERS).dead_records == []
    acquire(deliveries, "a", 0, 0, limits=WITH_DEAD_LETTERS)
    change = deliveries.expire_locks(WITH_DEAD_LETTERS, now_ms=30_000)
    assert change.dead_records == [DeadRecords(0, 0, delivery_count=2, rejected=False)]


def test_rolled_back_rejection_produces_no_dead_letter_record():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 0)
    change = deliveries.acknowledge("a", [Acknowledgement(0, 0, [REJECT])], WITH_DEAD_LETTERS, 0)
    deliveries.roll_back_change(change, WITH_DEAD_LETTERS, now_ms=1)
    assert change.dead_records == []


def test_new_share_partition_leader_finds_the_records_still_to_be_dead_lettered():
    state = [StateBatch(0, 1, RecordState.ARCHIVING, 1), StateBatch(2, 2, RecordState.ARCHIVING, 2)]
    deliveries = RecordDeliveries(0, state)
    expected = [DeadRecords(0, 1, 1, rejected=True), DeadRecords(2, 2, 2, rejected=False)]
    assert deliveries.unfinished_dead_records(WITH_DEAD_LETTERS) == expected


def test_records_deleted_from_the_log_need_no_archiving():
    deliveries = RecordDeliveries(0)
    acquire(deliveries, "a", 0, 4)
    change = acknowledge(deliveries, "a", 0, 4, REJECT, limits=WITH_DEAD_LETTERS)
    deliveries.on_log_start_moved(3)
    assert deliveries.archive(change.dead_records).state_batches == [StateBatch(3, 4, RecordState.ARCHIVED, 1)]
    assert deliveries.archive(change.dead_records) is None
