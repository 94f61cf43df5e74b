"""The producer's batch queue for one partition, rule by rule.

test_partition_queue_worlds.py has random combinations.
"""

import random

import pytest

from kcli.client.pipeline.decoding import own_records
from kcli.client.producer.partition_queue import IN_THE_LOG, MAX_EPOCH, BufferUse, PartitionQueue, QueuedBatch
from kcli.client.producer.produce_request import NO_RESPONSE
from kcli_protocol.errors import ErrorCode
from tests.support.fake_brokers.partition_queues import AGAIN, CONFIGS, FAILED, ID, INVALID_RECORD, add, outbox


def taken(queue: PartitionQueue, now_ms: float = 0, linger_ms: float = 0) -> list[QueuedBatch]:
    """Take and return all batches that may be sent now."""
    return queue.next_batches(now_ms, 100, linger_ms)


def numbers(batches: list[QueuedBatch]) -> list[tuple[int, int]]:
    """Return the producer epoch and base sequence of each batch."""
    assert all(batch.number and batch.number[0] == ID for batch in batches)
    return [batch.number[1:] for batch in batches if batch.number]


def test_batches_are_sent_in_order_up_to_the_in_flight_limit() -> None:
    queue = outbox(2, 3, 1, 1, 1, 1)
    first, *rest = taken(queue)
    assert numbers([first, *rest]) == [(0, 0), (0, 2), (0, 5), (0, 6), (0, 7)]
    queue.on_delivered([first])
    assert numbers(taken(queue)) == [(0, 8)]


def test_first_batch_of_a_producer_is_sent_alone() -> None:
    queue = outbox(1, 1, 1, known=False)
    (first,) = taken(queue)
    assert queue.on_error(first, ErrorCode.NOT_LEADER_OR_FOLLOWER, 0) is AGAIN
    assert taken(queue, 1000) == [first]
    queue.on_delivered([first])
    assert numbers(taken(queue, 1000)) == [(0, 1), (0, 2)]


def test_a_batch_that_awaits_a_former_leader_stays_among_the_last_five() -> None:
    queue = outbox(1, 1, 1, 1, 1, 1)
    first, *later = taken(queue)
    queue.on_delivered(later)
    assert taken(queue) == []
    queue.on_error(first, NO_RESPONSE.error, 0)
    assert numbers(taken(queue, 1000)) == [(0, 0)]


@pytest.mark.parametrize("error", [ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION])
def test_first_batch_after_an_unknown_topic_is_sent_alone(error: int) -> None:
    queue = outbox(1, 1)
    for batch in taken(queue):
        queue.on_error(batch, error, 0)
    assert numbers(taken(queue, 1000)) == [(0, 0)]


def test_a_late_response_from_a_deleted_topic_says_nothing_about_its_successor() -> None:
    queue = outbox(1, 1, 1)
    first = queue.next_batches(0, 1, 0)
    queue.on_topic_lost()
    assert taken(queue) == []
    queue.on_delivered(first)
    assert numbers(taken(queue)) == [(0, 1)]


def test_a_possibly_written_batch_does_not_overtake_others_in_a_recreated_topic() -> None:
    queue = outbox(1, 1, 1)
    first, second, third = taken(queue)
    queue.on_error(first, INVALID_RECORD, 0)
    queue.on_error(second, ErrorCode.UNKNOWN_TOPIC_ID, 0)
    queue.on_error(third, NO_RESPONSE.error, 0)
    assert taken(queue, 1000) == [second]


def test_open_batch_is_sent_after_linger_ms() -> None:
    queue = outbox(config=CONFIGS._replace(linger_ms=50))
    queue.open_batch(100, 1000).add(None, b"a", (), 1000)
    assert taken(queue, linger_ms=50, now_ms=149) == []
    assert 150 in list(queue.wake_times())
    assert taken(queue, linger_ms=50, now_ms=150)


def test_open_batch_keeps_filling_until_it_can_be_sent() -> None:
    queue = outbox(1, 1, 1, 1, 1)
    in_flight = taken(queue)
    for now_ms in (100, 200, 300):
        queue.open_batch(now_ms, 1000).add(None, b"a", (), 1000)
        assert taken(queue, now_ms + 50, linger_ms=50) == []
    queue.on_delivered(in_flight)
    assert [batch.encoded.count for batch in taken(queue, 400, linger_ms=50)] == [3]


def test_open_batch_is_sent_when_the_backoff_of_a_failed_batch_ends() -> None:
    queue = outbox(1, config=CONFIGS._replace(retries=0))
    (first,) = taken(queue)
    queue.open_batch(0, 1000).add(None, b"a", (), 1000)
    assert queue.on_error(first, ErrorCode.NOT_LEADER_OR_FOLLOWER, 100) is FAILED
    assert taken(queue, 100) == []
    assert min(time_ms for time_ms in queue.wake_times() if time_ms > 100) == 110
    assert len(taken(queue, 110)) == 1


def test_flush_does_not_wait_for_linger_ms() -> None:
    queue = outbox(config=CONFIGS._replace(linger_ms=50))
    queue.open_batch(100, 1000).add(None, b"a", (), 1000)
    assert queue.next_batches(100, 1, linger_ms=0)


def test_batch_without_response_is_retried_with_the_same_sequence() -> None:
    queue = outbox(1, 1)
    first, second = taken(queue)
    assert queue.on_error(first, NO_RESPONSE.error, 0) is AGAIN
    assert taken(queue, 1000) == []  # the second batch is still in flight
    assert queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(queue, 1000) == [first]
    queue.on_delivered([first])
    assert taken(queue, 1000) == [second]
    assert numbers([first, second]) == [(0, 0), (0, 1)]


def test_duplicate_sequence_number_counts_as_delivered() -> None:
    queue = outbox(1)
    (first,) = taken(queue)
    queue.on_error(first, NO_RESPONSE.error, 0)
    taken(queue, 1000)
    assert ErrorCode.DUPLICATE_SEQUENCE_NUMBER in IN_THE_LOG
    queue.on_delivered([first])
    assert queue.is_empty


def test_a_retry_waits_longer_each_time_up_to_retry_backoff_max_ms() -> None:
    queue = outbox(1)
    now = 0.0
    for wait in (10, 20, 40, 40):
        (batch,) = taken(queue, now)
        queue.on_error(batch, ErrorCode.NOT_LEADER_OR_FOLLOWER, now)
        assert taken(queue, now + wait - 1) == []
        now += wait
    assert taken(queue, now) == [batch]


def test_batch_fails_when_retries_are_exhausted() -> None:
    queue = outbox(1, config=CONFIGS._replace(retries=2))
    outcomes = []
    for now in (0, 1000, 2000):
        (batch,) = taken(queue, now)
        outcomes.append(queue.on_error(batch, ErrorCode.NOT_LEADER_OR_FOLLOWER, now))
    assert outcomes == [AGAIN, AGAIN, FAILED]
    assert queue.is_empty


def test_out_of_order_error_caused_by_an_earlier_batch_does_not_count_as_a_retry() -> None:
    queue = outbox(1, 1, config=CONFIGS._replace(retries=3))
    for now in (0, 1000, 2000, 3000):
        first, second = taken(queue, now)
        assert queue.on_error(first, ErrorCode.NOT_ENOUGH_REPLICAS, now) is (AGAIN if now < 3000 else FAILED)
        assert queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, now) is AGAIN


def test_batches_behind_a_rejected_batch_get_a_new_epoch_and_sequence() -> None:
    queue = outbox(3, 1, 1)
    first, second, third = taken(queue)
    assert queue.on_error(first, INVALID_RECORD, 0) is FAILED
    assert queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(queue) == []
    assert queue.on_error(third, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0) is AGAIN
    assert taken(queue) == [second]
    queue.on_delivered([second])
    assert taken(queue) == [third]
    assert numbers([second, third]) == [(1, 0), (1, 1)]


def test_possibly_written_batch_keeps_its_sequence_if_an_earlier_batch_is_rejected() -> None:
    """A broker accepts any sequence number from an unknown producer, so the second batch may be in the log."""
    queue = outbox(1, 1, 1)
    first, second, third = taken(queue)
    queue.on_error(first, INVALID_RECORD, 0)
    queue.on_error(second, NO_RESPONSE.error, 0)
    queue.on_error(third, NO_RESPONSE.error, 0)
    assert taken(queue, 1000) == [second]  # alone
    assert numbers([second]) == [(0, 1)]
    queue.on_delivered([second])
    assert taken(queue, 2000) == [third]
    assert (
        queue.on_error(third, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 2000) is AGAIN
    )  # now it is known not to be in the log
    assert taken(queue, 3000) == [third]
    assert numbers([third]) == [(1, 0)]


def test_no_new_batch_is_sent_while_the_outcome_of_an_earlier_batch_is_unknown() -> None:
    """Brokers remember five batches of a producer; a repeated batch must be among them."""
    queue = outbox(1, 1, 1)
    queue._config = CONFIGS._replace(in_flight=2)
    first, second = taken(queue)
    queue.on_error(first, ErrorCode.REQUEST_TIMED_OUT, 0)
    queue.on_delivered([second])
    assert taken(queue, 1000) == [first]
    queue.on_delivered([first])
    assert numbers(taken(queue, 1000)) == [(0, 2)]


@pytest.mark.parametrize(
    "error",
    [
        ErrorCode.REQUEST_TIMED_OUT,
        ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        ErrorCode.NETWORK_EXCEPTION,
        ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ],
)
def test_errors_with_unknown_outcome_mark_batch_as_possibly_written(error: int) -> None:
    queue = outbox(1)
    (batch,) = taken(queue)
    queue.on_error(batch, error, 0)
    assert batch.may_be_in_log


@pytest.mark.parametrize("error", [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.UNKNOWN_PRODUCER_ID])
def test_epoch_is_bumped_if_the_broker_lost_the_producer_state(error: int) -> None:
    queue = outbox(1, 1)
    first, second = taken(queue)
    queue.on_delivered([first])
    assert queue.on_error(second, error, 0) is AGAIN
    assert numbers(taken(queue)) == [(1, 0)]


def test_fenced_producer_requests_a_new_producer_id() -> None:
    queue = outbox(1)
    (batch,) = taken(queue)
    assert queue.on_error(batch, ErrorCode.INVALID_PRODUCER_EPOCH, 0) is AGAIN
    assert taken(queue, 0) == []
    assert queue.needs_producer_id
    queue.set_producer(8, 0)
    assert taken(queue) == [batch]
    assert batch.number == (8, 0, 0)


def test_possibly_written_batch_fails_when_the_producer_is_fenced() -> None:
    """With another producer id the batch might be written twice."""
    queue = outbox(1)
    (batch,) = taken(queue)
    queue.on_error(batch, NO_RESPONSE.error, 0)
    taken(queue, 1000)
    assert queue.on_error(batch, ErrorCode.INVALID_PRODUCER_EPOCH, 1000) is FAILED


def test_epoch_exhaustion_requires_a_new_producer_id() -> None:
    queue = outbox(1, 1)
    queue.set_producer(ID, MAX_EPOCH)
    queue._epoch_is_known = True
    first, second = taken(queue)
    queue.on_error(first, INVALID_RECORD, 0)
    queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0)
    assert taken(queue, 0) == []
    assert queue.needs_producer_id


def test_too_large_batch_is_split_and_keeps_its_sequence_numbers() -> None:
    queue = outbox(5, 1)
    first, second = taken(queue)
    assert queue.on_error(first, ErrorCode.MESSAGE_TOO_LARGE, 0) is AGAIN
    queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 0)
    parts = taken(queue)
    assert numbers(parts) == [(0, 0), (0, 2), (0, 5)]
    assert [[record.value for record in own_records(part.encoded)] for part in parts] == [
        [b"0.0", b"0.1"],
        [b"0.2", b"0.3", b"0.4"],
        [b"1.0"],
    ]


def test_splitting_a_possibly_written_batch_never_assigns_new_sequence_numbers() -> None:
    queue = outbox(4)
    for now_ms, error in ((0, ErrorCode.NETWORK_EXCEPTION), (100, ErrorCode.MESSAGE_TOO_LARGE)):
        (whole,) = taken(queue, now_ms)
        assert queue.on_error(whole, error, now_ms) is AGAIN
    halves = taken(queue, 200)
    assert numbers(halves) == [(0, 0), (0, 2)]
    assert [queue.on_error(half, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 200) for half in halves] == [FAILED, FAILED]


def test_half_of_a_possibly_written_batch_waits_for_the_other_half_without_using_its_retries() -> None:
    queue = outbox(4, config=CONFIGS._replace(retries=1))
    for now_ms, error in ((0, ErrorCode.NETWORK_EXCEPTION), (100, ErrorCode.MESSAGE_TOO_LARGE)):
        queue.on_error(*taken(queue, now_ms), error, now_ms)
    first, second = taken(queue, 200)
    assert queue.on_error(first, ErrorCode.NOT_ENOUGH_REPLICAS, 200) is AGAIN
    assert queue.on_error(second, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, 200) is AGAIN
    assert taken(queue, 300) == [first, second]
    queue.on_delivered([first])
    assert queue.on_error(second, ErrorCode.NOT_ENOUGH_REPLICAS, 300) is AGAIN


@pytest.mark.parametrize("error", [ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER])
def test_a_transactional_batch_fails_instead_of_getting_another_epoch(error: int) -> None:
    queue = outbox(1, config=CONFIGS._replace(transactional_id="x"))
    (batch,) = taken(queue)
    assert queue.on_error(batch, error, 0) is FAILED


def test_single_record_batch_fails_on_message_too_large() -> None:
    queue = outbox(1)
    (batch,) = taken(queue)
    assert queue.on_error(batch, ErrorCode.MESSAGE_TOO_LARGE, 0) is FAILED


def test_sequence_numbers_wrap() -> None:
    queue = outbox(5, 1)
    queue._sequence = 0x7FFFFFFE
    assert numbers(taken(queue)) == [(0, 0x7FFFFFFE), (0, 3)]


def test_batches_expire_unless_they_are_in_flight() -> None:
    queue = outbox(1, 1, config=CONFIGS._replace(delivery_ms=100, in_flight=1))
    (first,) = taken(queue)
    assert queue.remove_expired(99) == []
    (expired,) = queue.remove_expired(100)
    assert expired is not first
    queue.on_error(first, NO_RESPONSE.error, 100)
    assert queue.remove_expired(100) == [first]
    assert queue.is_empty


def test_batches_have_no_sequence_numbers_without_idempotence() -> None:
    queue = outbox(1, 1, config=CONFIGS._replace(idempotence=False))
    assert [batch.number for batch in taken(queue)] == [(-1, -1, -1)] * 2
    assert not queue.needs_producer_id


def test_the_bytes_of_undelivered_batches_are_counted() -> None:
    buffer_use = BufferUse()
    queue = outbox(3, 2, stock=buffer_use)
    first, second = taken(queue)
    assert buffer_use.held_bytes == first.encoded.size + second.encoded.size
    queue.on_delivered([first])
    assert buffer_use.held_bytes == second.encoded.size


def test_uncompressed_batch_size_limit_grows_when_earlier_batches_compressed_well() -> None:
    """A batch may take more records if the last batches compressed well, within a limit."""
    queue = outbox(config=CONFIGS._replace(codec=4, batch_size=1000))
    rooms = [queue.target_size]
    for value in (b"a" * 300, random.Random(0).randbytes(2000), b"a" * 2_000_000):
        add(queue, [value])
        rooms.append(queue.target_size)
    assert rooms[0] == rooms[2] == 1000
    assert 1000 < rooms[1] < rooms[3] == 16_000
