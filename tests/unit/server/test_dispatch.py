"""The dispatch of every request to its handler, and the errors on the way."""

import asyncio
import importlib
import inspect
import logging
from collections.abc import Awaitable
from random import Random
from typing import Any, cast

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.frames import RequestHeader
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsRequest
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_protocol.messages.describe_log_dirs import DescribableLogDirTopic, DescribeLogDirsRequest
from kcli_protocol.messages.describe_producers import DescribeProducersRequest, TopicRequest
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.messages.metadata import MetadataRequest
from kcli_protocol.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from kcli_server import dispatch
from kcli_server.apis import BROKER, CONTROLLER, TABLE, advertised, route
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.handlers.metadata import PORTION
from kcli_server.metadata.image import Image
from kcli_server.net.service import AfterWrite, Disconnect, Service, ServiceResult
from kcli_server.request_context import ClientConnection
from tests.support.server_parts.data_plane import DataPlane
from tests.unit.server.handlers.worlds import plane, run

DATA_PLANE = (0, 1, 2, 18, 21, 23, 35, 61)


def framed(key: int, version: int, request: Any, correlation_id: int = 7) -> memoryview:
    header = RequestHeader(key, version, correlation_id, "a-client")
    return memoryview(bytearray(frames.request_frame(header, api.encode_request(key, version, request)))[4:])


def read(response: ServiceResult, key: int, version: int, correlation_id: int = 7) -> Any:
    """Decode a response that must be available immediately."""
    assert isinstance(response, list)
    whole = b"".join(map(bytes, response))
    assert int.from_bytes(whole[:4], "big") == len(whole) - 4
    got, at = frames.decode_response_header(whole, api.header_versions(key, version)[1], 4)
    assert got == correlation_id
    return api.decode_response(key, version, whole, at)


def send_request(service: Service, key: int, version: int, request: Any) -> Any:
    response = service(framed(key, version, request))
    if isinstance(response, AfterWrite):
        response = response.settle()
    return read(cast(ServiceResult, response), key, version)


def fetch(topic: str, wait_ms: int = 0, **fields: Any) -> FetchRequest:
    fetch_topic = FetchTopic(topic, partitions=[FetchPartition(0, partition_max_bytes=1000)])
    return FetchRequest(topics=[fetch_topic], max_wait_ms=wait_ms, min_bytes=1, **fields)


def produce(topic: str, data: bytes | bytearray, acks: int = 1) -> ProduceRequest:
    return ProduceRequest(None, acks, 1000, [TopicProduceData(topic, partition_data=[PartitionProduceData(0, data)])])


@pytest.mark.parametrize("key", sorted(TABLE))
def test_every_api_in_the_dispatch_table_has_a_handler_and_valid_versions(key: int) -> None:
    assert TABLE[key].key == key
    assert callable(importlib.import_module(f"kcli_server.handlers.{TABLE[key].handler}").handle)
    low, high = TABLE[key].versions
    assert api.served_versions(key)[0] == low <= high <= api.served_versions(key)[1]


@pytest.mark.parametrize("key", DATA_PLANE)
async def test_every_api_version_serves_a_request_with_default_fields(key: int) -> None:
    service = plane(a=1).connect()
    request = getattr(importlib.import_module(f"kcli_protocol.messages.{ALL[key][0]}"), f"{ALL[key][1]}Request")()
    if key == ApiKey.API_VERSIONS:
        request = ApiVersionsRequest("a", "1")
    low, high = TABLE[key].versions
    for version in range(low, high + 1):
        if key == ApiKey.PRODUCE:
            request.acks = 1
        response = service(framed(key, version, request))
        if isinstance(response, AfterWrite):
            response = response.settle()
        read(await response if inspect.isawaitable(response) else cast(ServiceResult, response), key, version)


@pytest.mark.parametrize("version", range(3, 13))
async def test_fetch_pipelined_right_after_a_produce_returns_the_produced_batch(version: int) -> None:
    p = plane(a=1)
    service = p.connect()
    data = p.batch(b"hello")
    staged = service(framed(ApiKey.PRODUCE, version, produce("a", data)))
    fetched = read(service(framed(ApiKey.FETCH, 12, fetch("a"))), ApiKey.FETCH, 12)
    (partition,) = fetched.responses[0].partitions
    assert bytes(partition.records)[61:] == bytes(data)[61:]
    assert isinstance(staged, AfterWrite)
    produced = read(cast(ServiceResult, staged.settle()), ApiKey.PRODUCE, version)
    assert produced.responses[0].partition_responses[0].error_code == 0


async def test_receive_buffer_is_released_after_a_produce_is_written() -> None:
    p = plane(a=1)
    service = p.connect()
    for _ in range(3):
        received = bytearray(framed(ApiKey.PRODUCE, 9, produce("a", p.batch(b"x"))))
        response = service(memoryview(received))
        p.broker.staged_writes.flush()
        received.append(0)  # raises BufferError while there is a view
        assert response is not None


async def test_large_metadata_response_is_the_same_with_an_authorizer() -> None:
    p = plane(a=PORTION, b=2)
    frame = framed(ApiKey.METADATA, 12, MetadataRequest(None))
    plain = await cast(Awaitable[Any], p.connect()(frame))
    p.broker.authorizer = RequestAuthorizer(lambda: p.broker.image, [], otherwise=True, creates_topics=False)
    guarded = await cast(Awaitable[Any], p.connect()(frame))
    assert [len(piece) for piece in guarded if piece] == [len(piece) for piece in plain if piece], "in portions, too"
    assert read(guarded, ApiKey.METADATA, 12) == read(plain, ApiKey.METADATA, 12)


async def test_produce_with_acks_0_gets_no_response() -> None:
    p = plane(a=1)
    assert p.connect()(framed(ApiKey.PRODUCE, 9, produce("a", p.batch(b"x"), acks=0))) is None


async def test_acks_all_response_is_a_future_completed_by_replication() -> None:
    p = plane(a=1)
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    staged = p.connect()(framed(ApiKey.PRODUCE, 9, produce("a", p.batch(b"x"), acks=-1)))
    p.broker.staged_writes.flush()
    assert isinstance(staged, AfterWrite)
    later = staged.settle()
    assert isinstance(later, asyncio.Future)
    p.partition("a").follower_fetched(2, 1)  # type: ignore[arg-type]
    produced = read(await later, ApiKey.PRODUCE, 9)
    assert produced.responses[0].partition_responses[0].error_code == 0


async def test_fetch_without_data_responds_after_max_wait_ms() -> None:
    p = plane(a=1)
    response = p.connect()(framed(ApiKey.FETCH, 12, fetch("a", wait_ms=300)))
    fetched = read(await cast(Awaitable[Any], response), ApiKey.FETCH, 12)
    assert fetched.responses[0].partitions[0].error_code == 0
    assert p.clock.now_ms() == 300


def disconnected(service: Service, frame: bytes | memoryview) -> str:
    with pytest.raises(Disconnect) as caught:
        service(memoryview(bytearray(frame)))
    return str(caught.value)


@pytest.mark.parametrize("size", range(8))
async def test_frame_too_short_for_a_header_closes_the_connection(size: int) -> None:
    assert disconnected(plane().connect(), bytes(size)) == f"a request of {size} bytes"


async def test_huge_produce_is_served_but_huge_list_offsets_closes_the_connection() -> None:
    p = plane()
    p.create("a", max_message_bytes="50000000", segment_bytes="100000000")
    service = p.connect()
    assert (
        send_request(service, 0, 9, produce("a", p.batch(bytes(20_000_000))))
        .responses[0]
        .partition_responses[0]
        .error_code
        == 0
    )
    topics = [ListOffsetsTopic("a" * 30_000, [ListOffsetsPartition(0)])] * 600
    large = framed(ApiKey.LIST_OFFSETS, 5, ListOffsetsRequest(-1, topics=topics))
    assert disconnected(service, large) == f"a list_offsets request of {len(large)} bytes"


async def test_sync_group_may_have_a_huge_assignment_but_not_too_many_assignments() -> None:
    service = plane().connect()
    assignments = [SyncGroupRequestAssignment("m", bytes(20_000_000))]
    response = service(framed(ApiKey.SYNC_GROUP, 5, SyncGroupRequest("g", 1, "m", assignments=assignments)))
    assert read(await cast(Awaitable[Any], response), ApiKey.SYNC_GROUP, 5).error_code
    many = [SyncGroupRequestAssignment("m", bytes(170))] * 100_001
    with pytest.raises(Disconnect, match="in more than 100000 rows"):
        await cast(
            Awaitable[Any], service(framed(ApiKey.SYNC_GROUP, 5, SyncGroupRequest("g", 1, "m", assignments=many)))
        )


@pytest.mark.parametrize(("key", "version"), [(999, 0), (-1, 0), (0, 2), (0, 14), (1, -1), (3, 99), (4, 0), (52, 0)])
async def test_an_unsupported_api_or_version_closes_the_connection(key: int, version: int) -> None:
    frame = key.to_bytes(2, "big", signed=True) + version.to_bytes(2, "big", signed=True) + bytes(8)
    reason = disconnected(plane().connect(), frame)
    assert reason == f"api key {key} version {version} is not served"


@pytest.mark.parametrize(
    ("start", "code"),
    [
        (b"\x70\0\0\0", ErrorCode.UNSUPPORTED_VERSION),  # an API that this server does not have
        (b"\0\x13\0\x63", ErrorCode.UNSUPPORTED_VERSION),  # CreateTopics from the future
        (b"\0\0\0\x0c", ErrorCode.INVALID_REQUEST),  # Produce
        (b"\0\x38\0\x02", ErrorCode.INVALID_REQUEST),  # AlterPartition, which brokers send on their own behalf
        (b"\0", ErrorCode.INVALID_REQUEST),
    ],
)
async def test_invalid_forwarded_request_gets_an_error_code_that_kafkas_brokers_can_handle(
    start: bytes, code: ErrorCode
) -> None:
    broker, client = cast(Any, plane().broker), ClientConnection("127.0.0.1", 0, "CONTROLLER")
    frame = memoryview(start + b"\0\0\0\x07" if len(start) > 1 else start)
    with pytest.raises(Rejected) as rejected:
        await dispatch.handle_forwarded(broker, client, frame)
    assert rejected.value.code is code


@pytest.mark.parametrize("version", [6, 99, 32767, -1])
async def test_unsupported_api_versions_request_returns_the_supported_range(version: int) -> None:
    """KIP-511: the response is in version 0, whatever else the client sent."""

    frame = b"\0\x12" + version.to_bytes(2, "big", signed=True) + (7).to_bytes(4, "big") + b"\xff" * 9
    response = read(plane().connect()(memoryview(frame)), ApiKey.API_VERSIONS, 0)
    assert response.error_code == ErrorCode.UNSUPPORTED_VERSION
    assert response.api_keys == (ApiVersion(18, *advertised(BROKER)[18]),)


@pytest.mark.parametrize("key", DATA_PLANE)
async def test_request_truncated_at_any_byte_closes_the_connection(key: int) -> None:
    p = plane(a=1)
    service = p.connect()
    _, version = TABLE[key].versions
    whole = bytes(framed(key, version, some_request(p, key)))
    for end in range(8, len(whole)):
        reason = disconnected(service, whole[:end])
        assert reason.startswith(f"{TABLE[key].handler} version {version}: "), reason
    assert p.partition("a").log.leo == 0


async def test_rejected_request_gets_the_error_response_of_its_api() -> None:
    service = plane(a=1).connect()
    produced = send_request(service, 0, 9, produce("a", b"", acks=7))
    assert produced.responses[0].partition_responses[0].error_code == ErrorCode.INVALID_REQUIRED_ACKS
    fetched = send_request(service, 1, 12, fetch("a", session_id=5, session_epoch=3))
    assert fetched.error_code == ErrorCode.FETCH_SESSION_ID_NOT_FOUND


class Broken:
    """Stands in for the fetch sessions, and raises as a bug in a handler would."""

    def plan(self, *args: Any, **options: Any) -> Any:
        raise ZeroDivisionError("a bug")


def test_handler_exception_is_logged_and_returns_unknown_server_error(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        p = plane(a=1)
        p.broker.fetch_sessions = Broken()
        service = p.connect()
        assert send_request(service, 1, 12, fetch("a")).error_code == ErrorCode.UNKNOWN_SERVER_ERROR
        assert (
            send_request(service, 1, 4, fetch("a")).responses[0].partitions[0].error_code
            == ErrorCode.UNKNOWN_SERVER_ERROR
        )
        assert send_request(service, ApiKey.API_VERSIONS, 3, ApiVersionsRequest("a", "1")).error_code == 0

    with caplog.at_level(logging.ERROR):
        run(main)
    first = caplog.records[0]
    assert first.message == "fetch from 10.0.0.9 failed"
    assert first.exc_info is not None
    assert first.exc_info[0] is ZeroDivisionError


def test_handler_exception_after_an_await_returns_unknown_server_error(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        p = plane(a=1)
        response = p.connect()(framed(ApiKey.FETCH, 12, fetch("a", wait_ms=300)))
        p.broker.partition("a", 0).close()  # so that the waiting fetch is evaluated again
        p.broker.metadata.image = cast(Image, None)
        fetched = read(await cast(Awaitable[Any], response), ApiKey.FETCH, 12)
        assert fetched.error_code == ErrorCode.UNKNOWN_SERVER_ERROR

    with caplog.at_level(logging.ERROR):
        run(main)
    assert len(caplog.records) == 1


async def test_controller_listener_serves_only_controller_apis() -> None:
    service = plane(a=1).connect(CONTROLLER)
    response = send_request(service, ApiKey.API_VERSIONS, 3, ApiVersionsRequest("a", "1"))
    keys = {api_version.api_key for api_version in response.api_keys}
    assert keys == {key for key, entry in TABLE.items() if entry.planes & CONTROLLER}
    assert 0 not in keys
    assert disconnected(service, framed(ApiKey.PRODUCE, 9, produce("a", b""))) == "api key 0 version 9 is not served"


def test_unstable_init_producer_id_version_is_not_advertised() -> None:
    assert advertised(BROKER)[22] == (0, 5), "version 6 is unstable in Kafka 4.3"


def test_old_versions_of_produce_are_advertised_and_not_served() -> None:
    """KAFKA-18659: librdkafka writes uncompressed batches to a broker without these versions."""
    assert advertised(BROKER)[0] == (0, 13)
    assert [route(BROKER, ApiKey.PRODUCE, version) is None for version in range(4)] == [True, True, True, False]


@pytest.mark.parametrize("key", DATA_PLANE)
def test_corrupt_requests_get_a_response_or_close_the_connection(key: int, caplog: pytest.LogCaptureFixture) -> None:
    """Random bytes from a client cause no exception, disturb no other connection, and leave nothing waiting forever."""

    async def main() -> None:
        rng = Random(key)
        p = plane(a=1)
        service = p.connect()
        low, high = TABLE[key].versions
        for _ in range(400):
            version = rng.randint(low, high)
            frame = bytearray(framed(key, version, some_request(p, key)))
            for _ in range(rng.randint(1, 4)):
                frame[rng.randrange(8, len(frame))] = rng.choice([0, 1, 2, 127, 128, 255, rng.randrange(256)])
            try:
                response = service(memoryview(frame[: rng.choice([len(frame), rng.randrange(8, len(frame))])]))
            except Disconnect:
                continue
            p.broker.staged_writes.flush()
            settled = response.settle() if isinstance(response, AfterWrite) else response
            if settled is not None and not isinstance(settled, list):
                asyncio.get_running_loop().call_soon(asyncio.ensure_future(settled).cancel)
                await asyncio.sleep(0)
        assert send_request(service, ApiKey.API_VERSIONS, 3, ApiVersionsRequest("a", "1")).error_code == 0

    with caplog.at_level(logging.ERROR):
        run(main)
    assert caplog.messages == []


def some_request(p: DataPlane, key: int) -> Any:
    module = importlib.import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    requests = {
        ApiKey.PRODUCE: produce("a", p.batch(b"x")),
        ApiKey.FETCH: fetch("a", wait_ms=1, session_epoch=0),
        ApiKey.LIST_OFFSETS: ListOffsetsRequest(-1, topics=[ListOffsetsTopic("a", [ListOffsetsPartition(0)])]),
        ApiKey.API_VERSIONS: ApiVersionsRequest("name", "1"),
        ApiKey.DELETE_RECORDS: DeleteRecordsRequest([DeleteRecordsTopic("a", [DeleteRecordsPartition(0, -1)])], 1000),
        ApiKey.OFFSET_FOR_LEADER_EPOCH: OffsetForLeaderEpochRequest(
            topics=[OffsetForLeaderTopic("a", [OffsetForLeaderPartition(0)])]
        ),
        ApiKey.DESCRIBE_LOG_DIRS: DescribeLogDirsRequest([DescribableLogDirTopic("a", [0])]),
        ApiKey.DESCRIBE_PRODUCERS: DescribeProducersRequest([TopicRequest("a", [0])]),
    }
    return requests.get(key) or getattr(module, f"{ALL[key][1]}Request")()
