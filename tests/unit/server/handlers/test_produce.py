"""Produce: one batch for each partition, each with a separate result."""

import asyncio
import errno
from typing import Any

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import ZERO_UUID, NodeId
from kcli_protocol.messages.produce import (
    LeaderIdAndEpoch,
    NodeEndpoint,
    PartitionProduceData,
    PartitionProduceResponse,
    ProduceRequest,
    ProduceResponse,
    TopicProduceData,
)
from kcli_protocol.records import batch
from kcli_protocol.records.batch import LZ4, ZSTD, Record
from kcli_protocol.records.build import build
from kcli_protocol.records.record_validation import MAX_ERRORS
from kcli_server.broker.partitions.delayed_produce import RECORDS_PER_TURN
from kcli_server.log.batch_validator import MAX_RECODED_BYTES, MAX_RECORDS
from kcli_server.metadata import metadata_records as r
from kcli_server.net.service import AfterWrite, Disconnect
from tests.support.sample_data.corruption import corrupt
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.support.server_parts.logs import idempotent
from tests.unit.server.handlers.worlds import memory, plane

ALL = -1
TWO = NodeId(2)
Batches = dict[tuple[str, int], bytes | bytearray | None]


def request(batches: Batches, acks: int = 1, timeout_ms: int = 1000, txn: str | None = None) -> ProduceRequest:
    return ProduceRequest(
        txn,
        acks,
        timeout_ms,
        [
            TopicProduceData(topic, topic_id(topic), [PartitionProduceData(i, data)])
            for (topic, i), data in batches.items()
        ],
    )


def results_of(response: ProduceResponse) -> list[PartitionProduceResponse]:
    return [partition for topic in response.responses for partition in topic.partition_responses]


def only_result(response: ProduceResponse) -> PartitionProduceResponse:
    (only,) = results_of(response)
    return only


async def produce(p: DataPlane, data: Any, version: int = 9, **options: Any) -> PartitionProduceResponse:
    return only_result(await p.call(request({("a", 0): data}, **options), version))


async def test_produce_returns_a_separate_offset_and_error_for_each_partition() -> None:
    p = plane(a=2)
    await produce(p, p.batch(b"x", b"y"))
    corrupt = p.batch(b"z")
    corrupt[-1] ^= 1
    response = await p.call(
        request({("a", 0): p.batch(b"z"), ("a", 1): p.batch(b"z"), ("a", 2): p.batch(b"z"), ("b", 0): corrupt}), 9
    )
    assert [(result.error_code, result.base_offset) for result in results_of(response)] == [
        (0, 2),
        (0, 0),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, -1),
    ]
    assert only_result(await p.call(request({("a", 1): corrupt}), 9)).error_code == ErrorCode.CORRUPT_MESSAGE
    assert p.partition("a", 1).leo == 1, "of a corrupt batch, nothing is written"


@pytest.mark.parametrize("acks", [2, -2, 32767])
async def test_invalid_acks_value_gets_invalid_required_acks(acks: int) -> None:
    p = plane(a=1)
    rejected = PartitionProduceResponse(0, ErrorCode.INVALID_REQUIRED_ACKS, -1)
    assert await produce(p, p.batch(b"x"), acks=acks) == rejected
    assert p.partition("a").leo == 0


async def test_produce_with_acks_0_gets_no_response() -> None:
    p = plane(a=1)
    assert await p.call(request({("a", 0): p.batch(b"x")}, acks=0), 9) is None
    p.broker.staged_writes.flush()
    assert p.partition("a").leo == 1


async def test_produce_error_with_acks_0_closes_the_connection() -> None:
    p = plane(a=1)
    with pytest.raises(Disconnect, match="UNKNOWN_TOPIC_OR_PARTITION"):
        await p.call(request({("b", 0): p.batch(b"x")}, acks=0), 9)


async def test_acks_all_waits_for_the_replicas_of_the_slowest_partition() -> None:
    p = plane(a=2)
    for index in range(2):
        p.publish(p.registration("a", index, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = p.start(request({("a", 0): p.batch(b"x"), ("a", 1): p.batch(b"y")}, acks=ALL), 9)
    p.partition("a", 0).follower_fetched(TWO, 1)
    await asyncio.sleep(0.5)
    assert not response.done()
    p.partition("a", 1).follower_fetched(TWO, 1)
    assert [result.error_code for result in results_of(await response)] == [0, 0]
    assert p.clock.now_ms() == 500


async def test_acks_all_that_takes_too_long_times_out_and_stays_in_the_log() -> None:
    p = plane(a=2)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = await p.call(request({("a", 0): p.batch(b"x"), ("a", 1): p.batch(b"y")}, acks=ALL, timeout_ms=700), 9)
    assert [(result.error_code, result.base_offset) for result in results_of(response)] == [
        (ErrorCode.REQUEST_TIMED_OUT, -1),
        (0, 0),
    ]
    assert (p.clock.now_ms(), p.partition("a").leo) == (700, 1)


async def test_acks_all_whose_leader_steps_down_is_not_acknowledged() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = p.start(request({("a", 0): p.batch(b"x")}, acks=ALL, timeout_ms=9_000), 9)
    p.publish(p.registration("a", 0, leader=2, epoch=2, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    assert only_result(await response).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert p.clock.now_ms() == 0


async def test_reelected_leader_does_not_acknowledge_writes_of_an_earlier_epoch() -> None:
    """In between, another leader may have caused the pending records to be truncated."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = p.start(request({("a", 0): p.batch(b"x")}, acks=ALL, timeout_ms=9_000), 9)
    for epoch, leader in ((2, 2), (3, 1)):
        p.publish(
            p.registration("a", 0, leader=leader, epoch=epoch, replicas=(1, 2), isr=(1, 2), partition_epoch=epoch)
        )
    p.partition("a").follower_fetched(TWO, 1)
    assert only_result(await response).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER


async def test_acks_all_below_min_isr_gets_not_enough_replicas() -> None:
    p = plane()
    p.create("a", 0, min_insync_replicas="2")
    p.publish(p.registration("a", 0, replicas=(1, 2), isr=(1,)))
    assert (await produce(p, p.batch(b"x"), acks=ALL)).error_code == ErrorCode.NOT_ENOUGH_REPLICAS
    assert (await produce(p, p.batch(b"x"), acks=1)).base_offset == 0


async def test_failed_disk_write_gets_kafka_storage_error() -> None:
    p = plane(a=1)
    memory(p).fail(errno.ENOSPC, "write", "*.log")
    result = await produce(p, p.batch(b"x"))
    assert (result.error_code, result.base_offset) == (ErrorCode.KAFKA_STORAGE_ERROR, -1)
    assert (await produce(p, p.batch(b"x"))).error_code == ErrorCode.KAFKA_STORAGE_ERROR


async def test_not_leader_or_follower_response_has_the_current_leader() -> None:
    """KIP-951."""

    p = plane(a=1)
    p.publish(p.registration("a", 0, leader=2, epoch=5, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = await p.call(request({("a", 0): p.batch(b"x")}), 10)
    assert only_result(response).error_code == ErrorCode.NOT_LEADER_OR_FOLLOWER
    assert only_result(response).current_leader == LeaderIdAndEpoch(2, 5)
    assert response.node_endpoints == ()
    p.publish(p.registration("a", 0, leader=1, epoch=6, replicas=(1, 2), isr=(1, 2), partition_epoch=2))
    p.partition("a").close()
    response = await p.call(request({("a", 0): p.batch(b"x")}), 10)
    assert response.node_endpoints == [NodeEndpoint(1, "host1", 9092, "")]


async def test_produce_by_unknown_topic_id_gets_unknown_topic_id() -> None:
    """KIP-516: version 13 identifies topics by id."""

    p = plane(a=1)
    message = request({("a", 0): p.batch(b"x"), ("b", 0): p.batch(b"x")})
    for topic in message.topic_data:
        topic.name = ""
    response = await p.call(message, 13)
    assert [(topic.topic_id, topic.partition_responses[0].error_code) for topic in response.responses] == [
        (topic_id("a"), 0),
        (topic_id("b"), ErrorCode.UNKNOWN_TOPIC_ID),
    ]
    message.topic_data[0].topic_id = ZERO_UUID
    assert results_of(await p.call(message, 13))[0].error_code == ErrorCode.UNKNOWN_TOPIC_ID


async def test_a_repeated_batch_of_an_idempotent_producer_gets_its_old_offset() -> None:
    """KIP-98."""

    p = plane(a=1)
    sent = [p.batch(b"x", producer_id=7, producer_epoch=0, base_sequence=n) for n in range(3)]
    again = bytearray(sent[1])
    assert [(await produce(p, data)).base_offset for data in sent] == [0, 1, 2]
    assert (await produce(p, again)).base_offset == 1
    gap = p.batch(b"x", producer_id=7, producer_epoch=0, base_sequence=9)
    assert (await produce(p, gap)).error_code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert p.partition("a").leo == 3


async def test_a_repeated_batch_waits_for_replication_like_the_first() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", 0, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    first, second = (p.batch(b"x", producer_id=7, producer_epoch=0, base_sequence=n) for n in range(2))
    again = bytearray(first)
    responses = [p.start(request({("a", 0): data}, acks=ALL, timeout_ms=9_000), 9) for data in (first, second, again)]
    p.partition("a").follower_fetched(TWO, 1)
    assert only_result(await responses[0]).base_offset == only_result(await responses[2]).base_offset == 0
    assert not responses[1].done()
    p.partition("a").follower_fetched(TWO, 2)
    assert only_result(await responses[1]).base_offset == 1


async def test_transactional_batch_without_transactional_id_is_rejected() -> None:
    p = plane(a=1)
    batch_of_txn = p.batch(b"x", producer_id=7, producer_epoch=0, base_sequence=0, transactional=True)
    assert (await produce(p, batch_of_txn)).error_code == ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED


async def test_client_produce_to_consumer_offsets_is_rejected() -> None:
    p = plane(__consumer_offsets=1)
    response = await p.call(request({("__consumer_offsets", 0): p.batch(b"x")}), 9)
    assert only_result(response).error_code == ErrorCode.INVALID_TOPIC_EXCEPTION


@pytest.mark.parametrize(("version", "code"), [(6, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE), (7, 0)])
async def test_zstd_batch_requires_produce_v7(version: int, code: int) -> None:
    """KIP-110."""

    p = plane(a=1)
    assert (await produce(p, p.batch(b"x", codec=batch.ZSTD), version)).error_code == code


@pytest.mark.parametrize("data", [None, b"", b"x" * 10, b"\0" * 61])
async def test_data_that_is_not_a_batch_is_rejected(data: bytes | None) -> None:
    p = plane(a=1)
    assert (await produce(p, data)).error_code in (ErrorCode.CORRUPT_MESSAGE, ErrorCode.INVALID_RECORD)
    assert p.partition("a").leo == 0


async def test_batch_over_max_message_bytes_gets_message_too_large() -> None:
    p = plane()
    p.create("a", max_message_bytes="1000")
    assert (await produce(p, p.batch(b"x" * 1000))).error_code == ErrorCode.MESSAGE_TOO_LARGE
    assert (await produce(p, p.batch(b"x" * 900))).error_code == 0


async def test_produce_response_lists_the_indexes_of_invalid_records() -> None:
    """KIP-467."""

    p = plane()
    p.create("a", cleanup_policy="compact")
    result = await produce(p, p.batch(b"x", b"y"))
    assert result.error_code == ErrorCode.INVALID_RECORD
    assert [error.batch_index for error in result.record_errors] == [0, 1]
    assert result.error_message


def many(p: DataPlane, key: bytes | None = b"k", **options: Any) -> bytes:
    """Return a batch with so many records that a worker process validates it."""
    now = p.clock.timestamp_ms()
    return build([Record(0, now, key, b"")] * (MAX_RECORDS + 1), codec=ZSTD, **options)


async def test_large_batch_is_validated_off_the_event_loop() -> None:
    p = plane()
    p.create("a", cleanup_policy="compact")
    large = p.start(request({("a", 0): many(p)}), 9)
    assert p.partition("a").leo == 0
    await p.call(request({("a", 0): build([Record(0, p.clock.timestamp_ms(), b"k", b"")])}), 9)
    assert only_result((await large).response).base_offset == 1, "of another client came something meanwhile"
    assert p.partition("a").leo == MAX_RECORDS + 2
    rejected = await produce(p, many(p, None))
    assert rejected.error_code == ErrorCode.INVALID_RECORD
    assert f"{MAX_RECORDS + 1} record errors in total" in rejected.error_message
    assert len(rejected.record_errors) == MAX_ERRORS


async def test_produce_with_many_records_is_validated_over_several_loop_turns() -> None:
    p = plane(b=6)
    full = build([Record(0, p.clock.timestamp_ms(), None, b"")] * (RECORDS_PER_TURN // 2))
    batches: Batches = {("b", index): full for index in range(5)} | {("b", 5): corrupt(full, cut=1)}
    pending = p.start(request(batches), 9)
    p.broker.staged_writes.flush()
    assert [p.partition("b", index).leo > 0 for index in range(6)] == [True] * 2 + [False] * 4
    assert [result.error_code for result in results_of((await pending).response)] == [0] * 5 + [
        ErrorCode.INVALID_RECORD
    ]
    assert [p.partition("b", index).leo for index in range(6)] == [RECORDS_PER_TURN // 2] * 5 + [0]


async def test_leadership_lost_while_a_large_batch_is_validated_fails_produce() -> None:
    p = plane(b=1)
    p.create("a", cleanup_policy="compact")
    both = {("b", 0): p.batch(b"x"), ("a", 0): many(p)}
    pending = p.start(request(both, acks=ALL), 9)
    p.broker.staged_writes.flush()
    assert p.partition("b").leo == 1
    for topic in "ab":
        p.publish(p.registration(topic, leader=TWO, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    response = await pending
    if isinstance(response, AfterWrite):
        response = response.settle()
    assert [result.error_code for result in results_of(response)] == [ErrorCode.NOT_LEADER_OR_FOLLOWER] * 2
    assert p.partition("a").leo == 0


async def test_compacted_topic_is_synced_off_the_event_loop_before_it_rolls() -> None:
    p = plane()
    p.create("a", cleanup_policy="compact", segment_bytes=str(1 << 20))
    data = build([Record(0, p.clock.timestamp_ms(), b"k", bytes(600_000))])
    log = p.partition("a").log
    await p.call(request({("a", 0): data}), 9)
    first = p.start(request({("a", 0): data}), 9)
    second = p.start(request({("a", 0): data}), 9)
    assert (log.leo, len(log.segments)) == (1, 1)
    assert [only_result((await pending).response).base_offset for pending in (first, second)] == [1, 2]
    assert [segment.base for segment in log.segments] == [0, 1, 2]
    assert log.recovery_point == 2, "what is in closed segments is on disk"


async def test_failed_sync_before_a_compacted_roll_gets_kafka_storage_error() -> None:
    p = plane()
    p.create("a", cleanup_policy="compact", segment_bytes=str(1 << 20))
    data = build([Record(0, p.clock.timestamp_ms(), b"k", bytes(600_000))])
    await p.call(request({("a", 0): data}), 9)
    memory(p).fail(errno.EIO, "sync", "/data/a-0/*")
    assert (await produce(p, data)).error_code == ErrorCode.KAFKA_STORAGE_ERROR


async def test_topic_config_changed_during_large_batch_validation_is_applied() -> None:
    p = plane()
    p.create("a", compression_type="lz4")
    data = p.batch(bytes(MAX_RECODED_BYTES))
    stored = p.start(request({("a", 0): data}), 9)
    assert only_result((await stored).response).error_code == 0
    assert batch.header(p.partition("a").read(0, 1 << 20, 1, minimum_one=True).data).codec == LZ4
    late = p.start(request({("a", 0): data}), 9)
    p.publish(r.ConfigRecord(2, "a", "cleanup.policy", "compact"))
    assert only_result(await late).error_code == ErrorCode.INVALID_RECORD, "now each record needs a key"


async def test_produce_returns_log_append_time_only_for_log_append_time_topics() -> None:
    p = plane(a=1)
    p.create("b", message_timestamp_type="LogAppendTime")
    assert (await produce(p, p.batch(b"x", timestamp_ms=12345))).log_append_time_ms == -1
    result = only_result(await p.call(request({("b", 0): p.batch(b"x", timestamp_ms=12345)}), 9))
    assert result.log_append_time_ms == p.clock.timestamp_ms()


async def test_idempotent_producer_continues_its_sequence_in_a_recreated_topic() -> None:
    """KIP-360. librdkafka clients would treat a rejection as fatal."""

    p = plane(a=1)
    assert (await produce(p, idempotent(7, 1000))).base_offset == 0
    assert (await produce(p, idempotent(7, 1001))).base_offset == 1


async def test_later_sequence_cannot_overtake_a_batch_with_a_retriable_error() -> None:
    """KAFKA-15591: the first producer would be fenced permanently."""

    p = plane()
    assert (await produce(p, idempotent(7, 40))).error_code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    p.create("a")
    assert (await produce(p, idempotent(7, 41))).error_code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
    assert (await produce(p, idempotent(8, 41))).error_code == 0, "another producer"
    assert [(await produce(p, idempotent(7, n))).error_code for n in (40, 41)] == [0, 0]


async def test_producer_may_eventually_skip_the_sequence_number_of_a_rejected_batch() -> None:
    p = plane()
    await produce(p, idempotent(7, 40))
    p.create("a")
    for _ in range(3):
        assert (await produce(p, idempotent(7, 41))).error_code == ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER
        await asyncio.sleep(40)
    assert (await produce(p, idempotent(7, 41))).error_code == 0


@pytest.mark.parametrize("codec", range(5))
async def test_malformed_record_gets_invalid_record_and_is_not_stored(codec: int) -> None:
    """The response has the index of the record, so that the client can find it."""

    p = plane(a=1)
    data = bytearray(corrupt(bytes(p.batch(b"x", b"y")), {8: 32}, codec=codec))
    rejected = await produce(p, data)
    assert (rejected.error_code, rejected.base_offset) == (ErrorCode.INVALID_RECORD, -1)
    assert [error.batch_index for error in rejected.record_errors] == [1]
    assert p.partition("a").leo == 0


async def test_a_batch_that_cannot_be_decompressed_is_rejected() -> None:
    p = plane(a=1)
    data = corrupt(bytes(p.batch(b"x")), attributes=batch.ZSTD)
    assert (await produce(p, bytearray(data))).error_code == ErrorCode.INVALID_RECORD
