"""The batches of one partition, rule by rule; test_partition_queue_worlds.py has random combinations."""

import random

import pytest

from kcli.client.pipeline.decoding import own_records
from kcli.client.producer.partition_queue import IN_THE_LOG, MAX_EPOCH, BufferUse, PartitionQueue, QueuedBatch
from kcli.client.producer.produce_request import NO_RESPONSE
from kcli_protocol.errors import ErrorCode
from tests.support.partition_queues import AGAIN, FAILED, ID, INVALID_RECORD, SETTINGS, add, outbox


def taken(box: PartitionQueue, now_ms: float = 0, linger_ms: float = 0) -> list[QueuedBatch]:
    """All batches that may be sent now."""
    return box.next_batches(now_ms, 100, linger_ms)


def numbers(parcels: list[QueuedBatch]) -> list[tuple[int, int]]:
    """Epoch and sequence number of each."""
    assert all(parcel.number and parcel.number[0] == ID for parcel in parcels)
    return [parcel.number[1:] for parcel in parcels if parcel.number]


def test_batches_go_out_in_order_up_to_the_window() -> None:
    box = outbox(2, 3, 1, 1, 1, 1)
    first, *rest = taken(box)
    assert numbers([first, *rest]) == [(0, 0), (0, 2), (0, 5), (0, 6), (0, 7)]
    box.on_delivered([first])
    assert numbers(taken(box)) == [(0, 8)]


def test_the_first_batch_of_a_producer_goes_alone() -> None:
    box = outbox(1, 1, 1, known=False)
    (first,) = taken(box)
    assert box.on_error(first, ErrorCode.NOT_LEADER_OR_FOLLOWER, 0) is AGAIN
    assert taken(box, 1000) == [first]
    box.on_delivered([first])
    assert numbers(taken(box, 1000)) == [(0, 1), (0, 2)]


def test_an_open_batch_goes_out_when_it_has_lingered() -> None:
    box = outbox(settings=SETTINGS._replace(linger_ms=50))
    box.open_batch(100, 1000).add(None, b"a", (), 1000)
    assert taken(box, linger_ms=50, now_ms=149) == []
    assert 150 in list(box.wake_times())
    assert taken(box, linger_ms=50, now_ms=150)


def test_a_flush_does_not_wait_for_that() -> None:
    box = outbox(settings=SETTINGS._replace(linger_ms=50))
    box.open_batch(100, 1000).add(None, b"a", (), 1000)
    assert box.next_batches(100, 1, linger_ms=0)


def test_a_lost_answer_is_asked_for_again_under_the_same_number() -> None:
    box = outbox(1, 1)
    first, second = taken(box)
    assert box.on_error(first, NO_RESPONSE.error, 0) is AGAIN
    assert taken(box, 1000) == []  # the second is still under way
    assert box.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(box, 1000) == [first]
    box.on_delivered([first])
    assert taken(box, 1000) == [second]
    assert numbers([first, second]) == [(0, 0), (0, 1)]


def test_a_duplicate_is_delivered() -> None:
    box = outbox(1)
    (first,) = taken(box)
    box.on_error(first, NO_RESPONSE.error, 0)
    taken(box, 1000)
    assert ErrorCode.DUPLICATE_SEQUENCE_NUMBER in IN_THE_LOG
    box.on_delivered([first])
    assert box.is_empty


def test_a_retry_waits_longer_each_time() -> None:
    box = outbox(1)
    now = 0.0
    for wait in (10, 20, 40, 40):
        (parcel,) = taken(box, now)
        box.on_error(parcel, ErrorCode.NOT_LEADER_OR_FOLLOWER, now)
        assert taken(box, now + wait - 1) == []
        now += wait


def test_a_batch_is_given_up_after_its_retries() -> None:
    box = outbox(1, settings=SETTINGS._replace(retries=2))
    outcomes = []
    for now in (0, 1000, 2000):
        (parcel,) = taken(box, now)
        outcomes.append(box.on_error(parcel, ErrorCode.NOT_LEADER_OR_FOLLOWER, now))
    assert outcomes == [AGAIN, AGAIN, FAILED]
    assert box.is_empty


def test_waiting_for_a_predecessor_is_no_try() -> None:
    box = outbox(1, 1, settings=SETTINGS._replace(retries=3))
    for now in (0, 1000, 2000, 3000):
        first, second = taken(box, now)
        assert box.on_error(first, ErrorCode.NOT_ENOUGH_REPLICAS, now) is (AGAIN if now < 3000 else FAILED)
        assert box.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, now) is AGAIN


def test_behind_a_refused_batch_numbers_begin_anew() -> None:
    box = outbox(3, 1, 1)
    first, second, third = taken(box)
    assert box.on_error(first, INVALID_RECORD, 0) is FAILED
    assert box.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(box) == []
    assert box.on_error(third, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(box) == [second]
    box.on_delivered([second])
    assert taken(box) == [third]
    assert numbers([second, third]) == [(1, 0), (1, 1)]


def test_a_batch_in_doubt_keeps_its_sequence_behind_a_rejected_batch() -> None:
    """A broker that knows nothing of a producer takes any number, so the second may well be in the log."""
    box = outbox(1, 1, 1)
    first, second, third = taken(box)
    box.on_error(first, INVALID_RECORD, 0)
    box.on_error(second, NO_RESPONSE.error, 0)
    box.on_error(third, NO_RESPONSE.error, 0)
    assert taken(box, 1000) == [second]  # alone
    assert numbers([second]) == [(0, 1)]
    box.on_delivered([second])
    assert taken(box, 2000) == [third]
    assert (
        box.on_error(third, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 2000) is AGAIN
    )  # now it is known not to be in the log
    assert taken(box, 3000) == [third]
    assert numbers([third]) == [(1, 0)]


def test_nothing_new_is_sent_behind_a_batch_in_doubt() -> None:
    """Brokers remember five batches of a producer; a repeated batch must be among them."""
    box = outbox(1, 1, 1)
    box._settings = SETTINGS._replace(in_flight=2)
    first, second = taken(box)
    box.on_error(first, ErrorCode.REQUEST_TIMED_OUT, 0)
    box.on_delivered([second])
    assert taken(box, 1000) == [first]
    box.on_delivered([first])
    assert numbers(taken(box, 1000)) == [(0, 2)]


@pytest.mark.parametrize(
    "error",
    [
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ],
)
def test_these_errors_leave_a_batch_in_doubt(error: int) -> None:
    box = outbox(1)
    (parcel,) = taken(box)
    box.on_error(parcel, error, 0)
    assert parcel.may_be_in_log


@pytest.mark.parametrize("error", [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID])
def test_a_broker_that_forgot_the_producer_gets_a_new_epoch(error: int) -> None:
    box = outbox(1, 1)
    first, second = taken(box)
    box.on_delivered([first])
    assert box.on_error(second, error, 0) is AGAIN
    assert numbers(taken(box)) == [(1, 0)]


def test_a_fenced_producer_asks_for_a_new_id() -> None:
    box = outbox(1)
    (parcel,) = taken(box)
    assert box.on_error(parcel, ErrorCode.INVALID_PRODUCER_EPOCH, 0) is AGAIN
    assert taken(box, 0) == []
    assert box.needs_producer_id
    box.set_producer(8, 0)
    assert taken(box) == [parcel]
    assert parcel.number == (8, 0, 0)


def test_a_fenced_batch_in_doubt_is_given_up() -> None:
    """With another producer id the batch might be written twice."""
    box = outbox(1)
    (parcel,) = taken(box)
    box.on_error(parcel, NO_RESPONSE.error, 0)
    taken(box, 1000)
    assert box.on_error(parcel, ErrorCode.INVALID_PRODUCER_EPOCH, 1000) is FAILED


def test_epochs_run_out() -> None:
    box = outbox(1, 1)
    box.set_producer(ID, MAX_EPOCH)
    box._epoch_is_known = True
    first, second = taken(box)
    box.on_error(first, INVALID_RECORD, 0)
    box.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0)
    assert taken(box, 0) == []
    assert box.needs_producer_id


def test_a_batch_that_is_too_large_is_halved_and_keeps_its_numbers() -> None:
    box = outbox(5, 1)
    first, second = taken(box)
    assert box.on_error(first, ErrorCode.MESSAGE_TOO_LARGE, 0) is AGAIN
    box.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0)
    parts = taken(box)
    assert numbers(parts) == [(0, 0), (0, 2), (0, 5)]
    assert [[record.value for record in own_records(part.encoded)] for part in parts] == [
        [b"0.0", b"0.1"],
        [b"0.2", b"0.3", b"0.4"],
        [b"1.0"],
    ]


def test_an_uncertain_batch_is_split_and_its_halves_never_get_new_numbers() -> None:
    queue = outbox(4)
    for now_ms, error in ((0, ErrorCode.NETWORK_EXCEPTION), (100, ErrorCode.MESSAGE_TOO_LARGE)):
        (whole,) = taken(queue, now_ms)
        assert queue.on_error(whole, error, now_ms) is AGAIN
    halves = taken(queue, 200)
    assert numbers(halves) == [(0, 0), (0, 2)]
    assert [queue.on_error(half, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 200) for half in halves] == [FAILED, FAILED]


def test_a_single_record_that_is_too_large_is_given_up() -> None:
    box = outbox(1)
    (parcel,) = taken(box)
    assert box.on_error(parcel, ErrorCode.MESSAGE_TOO_LARGE, 0) is FAILED


def test_sequence_numbers_wrap() -> None:
    box = outbox(5, 1)
    box._sequence = 0x7FFFFFFE
    assert numbers(taken(box)) == [(0, 0x7FFFFFFE), (0, 3)]


def test_batches_expire_unless_they_are_under_way() -> None:
    box = outbox(1, 1, settings=SETTINGS._replace(delivery_ms=100, in_flight=1))
    (first,) = taken(box)
    assert box.remove_expired(99) == []
    (expired,) = box.remove_expired(100)
    assert expired is not first
    box.on_error(first, NO_RESPONSE.error, 100)
    assert box.remove_expired(100) == [first]
    assert box.is_empty


def test_without_idempotence_there_are_no_numbers() -> None:
    box = outbox(1, 1, settings=SETTINGS._replace(idempotence=False))
    assert [parcel.number for parcel in taken(box)] == [(-1, -1, -1)] * 2
    assert not box.needs_producer_id


def test_the_bytes_of_undelivered_batches_are_counted() -> None:
    stock = BufferUse()
    box = outbox(3, 2, stock=stock)
    first, second = taken(box)
    assert stock.held_bytes == first.encoded.size + second.encoded.size
    box.on_delivered([first])
    assert stock.held_bytes == second.encoded.size


def test_batches_have_their_full_size_after_compression() -> None:
    """A batch may take more records if the last batches compressed well, within a limit."""
    box = outbox(settings=SETTINGS._replace(codec=4, batch_size=1000))
    rooms = [box.target_size]
    for value in (b"a" * 300, random.Random(0).randbytes(2000), b"a" * 2_000_000):
        add(box, [value])
        rooms.append(box.target_size)
    assert rooms[0] == rooms[2] == 1000
    assert 1000 < rooms[1] < rooms[3] == 16_000
