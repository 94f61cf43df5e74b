"""The fast path gives a consumer the same Fetch response as the normal path, or falls back to it."""

from typing import Any

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.frames import RequestHeader
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_server.fast_paths.consumer_fetch import ConsumerFetch
from kcli_server.net.service import ServiceResult
from tests.support.server_parts.data_plane import DataPlane, topic_id
from tests.unit.server.handlers.worlds import plane, serve_frame

RECORDS = 90


def _request(offset: int = 0, *, at_most: int = 300, epoch: int = -1, **fields: Any) -> FetchRequest:
    partition = FetchPartition(0, fetch_offset=offset, partition_max_bytes=at_most, current_leader_epoch=epoch)
    return FetchRequest(session_epoch=-1, topics=[FetchTopic("", topic_id("a"), [partition])], **fields)


def _frame(key: int, version: int, request: Any) -> memoryview:
    header = RequestHeader(key, version, 7, "c")
    return memoryview(bytearray(frames.request_frame(header, api.encode_request(key, version, request))))[4:]


def _bytes(response: ServiceResult) -> bytes:
    assert isinstance(response, list)
    return b"".join(map(bytes, response))


def _filled() -> DataPlane:
    """Return a data plane with a topic whose batches have three records each."""
    data_plane = plane(a=1)
    for number in range(RECORDS // 3):
        partitions = [PartitionProduceData(0, data_plane.batch(*[b"%d" % number * 20] * 3))]
        data_plane.connect()(
            _frame(
                ApiKey.PRODUCE, 12, ProduceRequest(None, 1, 1000, [TopicProduceData("a", partition_data=partitions)])
            )
        )
        data_plane.broker.staged_writes.flush()
    return data_plane


@pytest.mark.parametrize("version", [15, 17])
@pytest.mark.parametrize(("at_most", "min_bytes"), [(1, 1), (300, 1), (2000, 400), (1 << 20, 1)])
async def test_fast_and_normal_fetch_paths_return_identical_bytes(version: int, at_most: int, min_bytes: int) -> None:
    data_plane = _filled()
    reading = ConsumerFetch.of(data_plane.broker, version, _request(at_most=at_most, min_bytes=min_bytes, epoch=0))
    assert reading
    reads_on = data_plane.connect()
    for offset in range(RECORDS - 10):
        frame = _frame(ApiKey.FETCH, version, _request(offset, at_most=at_most, min_bytes=min_bytes, epoch=0))
        expected = _bytes(data_plane.connect()(frame))
        assert _bytes(reading.serve(7, -1, offset)) == expected
        assert _bytes(serve_frame(reads_on, frame)) == expected


async def test_fast_path_fetch_includes_records_produced_just_before_it() -> None:
    data_plane = _filled()
    service, partitions = data_plane.connect(), [PartitionProduceData(0, data_plane.batch(b"new"))]
    last = _frame(ApiKey.FETCH, 17, _request(RECORDS - 3, at_most=2000))
    before = [_bytes(serve_frame(service, last)) for _ in range(3)]
    service(
        _frame(ApiKey.PRODUCE, 12, ProduceRequest(None, 1, 1000, [TopicProduceData("a", partition_data=partitions)]))
    )
    after = _bytes(serve_frame(service, last))
    assert before == [before[0]] * 3
    assert len(after) > len(before[0])
    assert after == _bytes(data_plane.connect()(last))


async def test_fetch_fast_path_is_skipped_for_waits_bad_offsets_new_sessions_and_new_epochs() -> None:
    data_plane = _filled()
    reading = ConsumerFetch.of(data_plane.broker, 17, _request())
    assert reading
    assert [reading.serve(7, -1, offset) for offset in (-1, RECORDS, RECORDS + 1)] == [None] * 3
    assert reading.serve(7, 0, 0) is None  # would begin a session
    hungry = ConsumerFetch.of(data_plane.broker, 17, _request(min_bytes=300))
    assert hungry
    assert hungry.serve(7, -1, RECORDS - 1) is None  # waits for more
    assert not reading.closed
    data_plane.publish(data_plane.registration("a", epoch=1, partition_epoch=1))
    assert reading.closed
    assert reading.serve(7, -1, 0) is None


@pytest.mark.parametrize("fields", [{"isolation_level": 1}, {"rack_id": "r"}, {"session_id": 5}, {"epoch": 3}])
async def test_fetch_that_may_need_extra_response_fields_uses_the_normal_path(fields: dict[str, Any]) -> None:
    data_plane = _filled()
    assert ConsumerFetch.of(data_plane.broker, 17, _request(**fields)) is None
