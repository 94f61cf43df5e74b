"""Produce requests that repeat earlier ones, compared with the normal path."""

import asyncio
from struct import pack
from typing import Any, cast

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.frames import RequestHeader
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_server.fast_paths.repeated_produce import RepeatedProduce
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.net.service import AfterWrite, Bytes, Service, ServiceResult
from tests.support.sample_data.produced_batches import CONFIGS, Producers, log_state
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.support.server_parts.logs import content
from tests.support.thorough import seeds
from tests.unit.server.handlers.worlds import memory, plane

ALL = -1
TWO = NodeId(2)
TIMEOUT_MS = 1000
WITHOUT_FAST_PATH = {"fast.paths.off": "produce"}


def produce(data: bytes, version: int = 9, acks: int = 1, correlation_id: int = 7) -> memoryview:
    return produce_to_all([data], version, acks, correlation_id)


def produce_to_all(batches: list[bytes], version: int, acks: int, correlation_id: int) -> memoryview:
    """A request with a batch for each partition."""
    partitions = [PartitionProduceData(index, data) for index, data in enumerate(batches)]
    request = ProduceRequest(None, acks, TIMEOUT_MS, [TopicProduceData("a", topic_id("a"), partitions)])
    header = RequestHeader(ApiKey.PRODUCE, version, correlation_id, "a-client")
    return memoryview(bytearray(frames.request_frame(header, api.encode_request(ApiKey.PRODUCE, version, request))[4:]))


def send(p: DataPlane, service: Service, *frames: memoryview) -> Any:
    """Pass frames to a connection together; return the bytes of the responses, or the Future of them."""
    received = memoryview(bytearray(b"".join(pack(">i", len(frame)) + frame for frame in frames)))
    start, responses = 0, list[ServiceResult]()
    while start < len(received):
        served = service.serve_repeated(received, start, len(received))
        if served is None:
            stop = start + 4 + int.from_bytes(received[start : start + 4])
            served = service(received[start + 4 : stop]), stop
        responses.append(served[0])
        start = served[1]
    p.broker.staged_writes.flush()
    settled = [response.settle() if isinstance(response, AfterWrite) else response for response in responses]
    if all(isinstance(response, list) for response in settled):
        return b"".join(bytes(piece) for response in settled for piece in cast(Bytes, response))
    assert len(settled) == 1, "only what waits is one answer"
    return settled[0]


def replicated(p: DataPlane) -> None:
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))


def error(response: list[bytes], version: int = 9) -> ErrorCode:
    whole = b"".join(response)
    _, at = frames.decode_response_header(whole, 1, 4)
    return ErrorCode(
        api.decode_response(ApiKey.PRODUCE, version, whole, at).responses[0].partition_responses[0].error_code
    )


@pytest.mark.parametrize("version", range(3, 14))
@pytest.mark.parametrize("acks", [1, ALL])
async def test_produce_fast_path_responds_with_the_same_bytes_as_the_normal_path(version: int, acks: int) -> None:
    p, oracle = plane(a=1), plane(a=1, properties=WITHOUT_FAST_PATH)
    service = p.connect()
    corrupt = p.batch(b"x")
    corrupt[-1] ^= 1
    for number, data in enumerate((p.batch(b"1"), p.batch(b"2", b"3"), p.batch(b"4"), corrupt, p.batch(b"5"))):
        frame = produce(bytes(data), version, acks, number)
        got, expected = (
            send(p, service, memoryview(bytearray(frame))),
            send(oracle, oracle.connect(), memoryview(bytearray(frame))),
        )
        assert got == expected
    assert p.partition("a").leo == 5


@pytest.mark.parametrize("acks", [1, ALL])
async def test_pipelined_produce_requests_get_the_same_responses_as_single_ones(acks: int) -> None:
    p, oracle = plane(a=1), plane(a=1, properties=WITHOUT_FAST_PATH)
    service = p.connect()
    corrupt = p.batch(b"x")
    corrupt[-1] ^= 1
    batches = [p.batch(b"1"), p.batch(b"2", b"3"), p.batch(b"4"), corrupt, p.batch(b"5"), p.batch(b"6")]
    sent = [produce(bytes(data), 9, acks, number) for number, data in enumerate(batches)]
    expected = b"".join(send(oracle, oracle.connect(), frame) for frame in sent)
    assert send(p, service, sent[0]) + send(p, service, *sent[1:]) == expected


@pytest.mark.parametrize("configs", CONFIGS)
@pytest.mark.parametrize("seed", seeds(2, thorough=24))
async def test_valid_and_invalid_batches_lead_to_the_same_responses_log_and_metrics(configs: str, seed: int) -> None:
    fast, oracle = plane(), plane(properties=WITHOUT_FAST_PATH)
    for p in (fast, oracle):
        p.create("a", **CONFIGS[configs])
    services = {p: p.connect() for p in (fast, oracle)}
    producers = Producers(seed, fast.clock.timestamp_ms())
    for number in range(25):
        requests = [produce(producers.next(), correlation_id=number) for _ in range(3)]
        results = []
        for p, service in services.items():
            responses, partition = send(p, service, *requests), p.partition("a")
            counts = partition.metrics.produces, partition.metrics.failed_produces, partition.metrics.bytes_in
            results.append((responses, log_state(partition.log), content(partition.log), counts))
        assert results[0] == results[1]


async def test_pipelined_acks_all_requests_succeed_only_if_replicated_in_time() -> None:
    p = plane(a=1)
    replicated(p)
    service = p.connect()
    for _ in range(2):
        send(p, service, produce(bytes(p.batch(b"x")), acks=ALL))
    waiting = send(p, service, *(produce(bytes(p.batch(b"x", b"y")), acks=ALL, correlation_id=n) for n in range(3)))
    p.partition("a").follower_fetched(TWO, 5)
    responses = b"".join(await waiting)
    size = 4 + int.from_bytes(responses[:4])
    codes = [error([responses[at : at + size]]) for at in range(0, len(responses), size)]
    assert codes == [ErrorCode.NONE, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.REQUEST_TIMED_OUT]


async def test_acks_all_produce_requests_complete_once_replicated() -> None:
    p = plane(a=1)
    replicated(p)
    service = p.connect()
    waiting = [send(p, service, produce(bytes(p.batch(b"x")), acks=ALL, correlation_id=n)) for n in range(4)]
    p.partition("a").follower_fetched(TWO, 3)
    await asyncio.sleep(0)
    await asyncio.sleep(0.001)
    assert [future.done() for future in waiting] == [True, True, True, False]
    p.partition("a").follower_fetched(TWO, 4)
    responses = [b"".join(await future) for future in waiting]
    assert [(response[4:8], error([response])) for response in responses] == [
        (bytes((0, 0, 0, n)), 0) for n in range(4)
    ]


async def test_waiting_acks_all_produce_requests_time_out_in_order() -> None:
    p = plane(a=1)
    replicated(p)
    service = p.connect()
    send(p, service, produce(bytes(p.batch(b"x")), acks=ALL))
    for _ in range(2):
        waiting = [send(p, service, produce(bytes(p.batch(b"x")), acks=ALL))]
        await asyncio.sleep(0.5)
        waiting.append(send(p, service, produce(bytes(p.batch(b"x")), acks=ALL)))
        started = p.clock.now_ms()
        assert error(await waiting[0]) == ErrorCode.REQUEST_TIMED_OUT
        assert (p.clock.now_ms() - started, waiting[1].done()) == (500, False)
        assert error(await waiting[1]) == ErrorCode.REQUEST_TIMED_OUT
        assert p.clock.now_ms() - started == 1000
    assert len(p.partition("a").high_watermark_waiters) == 0


@pytest.mark.parametrize("isr", [(1,), (1, 2)])
async def test_waiting_produce_fails_with_not_leader_after_leadership_is_lost(isr: tuple[int, ...]) -> None:
    p = plane(a=1)
    replicated(p)
    service = p.connect()
    _, waiting = (send(p, service, produce(bytes(p.batch(b"x")), acks=ALL)) for _ in range(2))
    p.publish(p.registration("a", leader=2, epoch=2, replicas=(1, 2), isr=(2,), partition_epoch=2))
    p.publish(p.registration("a", leader=1, epoch=3, replicas=(1, 2), isr=isr, partition_epoch=3))
    assert error(await waiting) == ErrorCode.NOT_LEADER_OR_FOLLOWER
    again = send(p, service, produce(bytes(p.batch(b"x")), acks=1))
    assert error([again]) == ErrorCode.NONE, "the fast path serves the new epoch"


async def test_failed_write_on_produce_fast_path_returns_kafka_storage_error() -> None:
    p = plane(a=1)
    service = p.connect()
    send(p, service, produce(bytes(p.batch(b"x"))))

    def fail(operation: str, path: str) -> None:
        if operation == "write" and path.endswith(".log"):
            raise OSError(5, "no disk")

    send(p, service, produce(bytes(p.batch(b"x"))))
    memory(p).before = fail
    assert error([send(p, service, produce(bytes(p.batch(b"x"))))]) == ErrorCode.KAFKA_STORAGE_ERROR
    assert error([send(p, service, produce(bytes(p.batch(b"x"))))]) == ErrorCode.KAFKA_STORAGE_ERROR


async def test_produce_fast_path_exists_only_for_eligible_requests() -> None:
    p = plane(a=1, __consumer_offsets=1)

    def again(topic: str = "a", acks: int = 1, txn: str | None = None, version: int = 9) -> RepeatedProduce | None:
        topics = [TopicProduceData(topic, partition_data=[PartitionProduceData(0)])]
        return RepeatedProduce.of(p.broker, version, ProduceRequest(txn, acks, 1, topics))

    assert again() is not None
    for fast_path in (again("b"), again("__consumer_offsets"), again(acks=0), again(txn="t"), again(version=6)):
        assert fast_path is None
    first = cast(RepeatedProduce, again())
    assert not first.closed
    p.partition("a").close()
    assert first.closed


async def test_produce_below_min_isr_falls_back_and_gets_not_enough_replicas() -> None:
    p = plane()
    p.create("a", min_insync_replicas="2")
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    service = p.connect()
    send(p, service, produce(bytes(p.batch(b"x")), acks=ALL))
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1,), partition_epoch=2))
    rejected = send(p, service, produce(bytes(p.batch(b"x")), acks=ALL))
    assert error([rejected]) == ErrorCode.NOT_ENOUGH_REPLICAS
    assert p.partition("a").log.append(p.batch(b"y"), 1, 0, origin=AppendOrigin.COORDINATOR).base_offset == 1


async def test_fast_path_produce_response_waits_until_the_batch_is_written_to_the_log() -> None:
    p = plane(a=1)
    service = p.connect()
    responses: list[ServiceResult] = [service(produce(bytes(p.batch(b"x")))) for _ in range(3)]
    assert [isinstance(response, AfterWrite) for response in responses] == [True] * 3
    assert p.partition("a").leo == 0
    p.broker.staged_writes.flush()
    assert p.partition("a").leo == 3
