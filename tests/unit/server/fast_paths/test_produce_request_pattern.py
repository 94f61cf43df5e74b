"""Produce requests that are recognized by their bytes, compared with the decoder."""

from uuid import UUID

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.codec import Malformed
from kcli_protocol.frames import RequestHeader
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_server.fast_paths.produce_request_pattern import LONGEST_RUN, MAX_KNOWN, KnownRequest, ProduceRequestPatterns

VERSIONS = range(3, 14)


def framed(
    version: int = 9,
    records: bytes = b"r" * 100,
    *,
    topic: str = "orders",
    index: int = 0,
    client: str | None = "c",
    acks: int = -1,
    timeout_ms: int = 30_000,
    partitions: int = 1,
    correlation_id: int = 5,
) -> bytearray:
    partition_data = [PartitionProduceData(index + n, records) for n in range(partitions)]
    request = ProduceRequest(None, acks, timeout_ms, [TopicProduceData(topic, UUID(int=len(topic)), partition_data)])
    header = RequestHeader(ApiKey.PRODUCE, version, correlation_id, client)
    return bytearray(frames.request_frame(header, api.encode_request(ApiKey.PRODUCE, version, request))[4:])


def decoded(frame: bytearray) -> ProduceRequest:
    header, at = frames.decode_request_header(frame)
    request = api.decode_request(ApiKey.PRODUCE, header.version, memoryview(frame), at)
    assert isinstance(request, ProduceRequest)
    return request


def learn(requests: ProduceRequestPatterns[str], frame: bytearray) -> KnownRequest[str] | None:
    return requests.learn(frame[3], memoryview(frame), decoded(frame))


def learned(*frames: bytearray) -> ProduceRequestPatterns[str]:
    """Return patterns that have seen each frame twice, so that the fast path handles further requests like it."""
    requests = ProduceRequestPatterns[str]()
    for frame in frames:
        learn(requests, frame)
        pattern = learn(requests, frame)
        if pattern is not None:
            pattern.handler = "somebody"
    return requests


def records(frame: bytearray) -> bytes | None:
    """Return a frame's record bytes as the decoder reads them, or None if it is malformed or has none."""
    try:
        data = decoded(frame).topic_data[0].partition_data[0].records
    except Malformed:
        return None
    return None if data is None else bytes(data)


@pytest.mark.parametrize("version", VERSIONS)
def test_produce_request_layout_is_cached_when_it_is_seen_for_the_second_time(version: int) -> None:
    requests = ProduceRequestPatterns[str]()
    first = learn(requests, framed(version))
    second = learn(requests, framed(version, b"x" * 200, correlation_id=99))
    assert (first, second is None) == (None, False)
    assert learn(requests, framed(version)) is second


OTHERS = [
    framed(topic="orderz"),
    framed(topic="order"),
    framed(index=1),
    framed(client="d"),
    framed(client=None),
    framed(acks=1),
    framed(timeout_ms=1),
    framed(ApiKey.FIND_COORDINATOR),
    framed(ApiKey.OFFSET_COMMIT),
    framed(partitions=2),
]


@pytest.mark.parametrize("other", OTHERS)
def test_produce_that_differs_in_more_than_its_records_is_not_matched(other: bytearray) -> None:
    requests = learned(framed())
    assert runs(requests, received(other)) == []
    assert learn(requests, other) is None


@pytest.mark.parametrize("version", VERSIONS)
def test_produce_fast_path_skips_requests_without_records_or_with_several_partitions(version: int) -> None:
    for frame in (framed(version, b""), framed(version, partitions=2), framed(version, partitions=0)):
        assert runs(learned(frame), received(frame)) == []


@pytest.mark.parametrize("version", VERSIONS)
def test_produce_with_trailing_bytes_is_not_learned(version: int) -> None:
    assert runs(learned(framed(version) + b"\1\2\3"), received(framed(version))) == []


def test_produce_patterns_are_kept_per_partition_up_to_a_limit() -> None:
    requests = learned(*(framed(index=index) for index in range(3)))
    assert all(runs(requests, received(framed(index=index))) for index in range(3))
    for index in range(3, MAX_KNOWN + 1):
        learn(requests, framed(index=index))
    assert learn(requests, framed(index=0)) is None
    assert learn(requests, framed(index=MAX_KNOWN)) is not None


def received(*frames: bytearray) -> memoryview:
    return memoryview(b"".join(len(frame).to_bytes(4) + frame for frame in frames))


def runs(
    requests: ProduceRequestPatterns[str], data: memoryview, longest: int = LONGEST_RUN
) -> list[tuple[int, bytes]]:
    """Return (correlation id, record data) for each leading request in `data` that the fast path recognizes."""
    match = requests.run(data, 0, len(data), longest)
    return [] if match is None else [(number, bytes(data[begin:end])) for number, begin, end in match[2]]


@pytest.mark.parametrize("version", VERSIONS)
def test_fast_path_parses_consecutive_produce_requests_for_one_partition_together(version: int) -> None:
    sizes = [1, 61, 126, 127, 128, 16_382, 16_383, 16_384, 100_000]
    frames = [framed(version, b"x" * size, correlation_id=size) for size in sizes]
    whole = [(size, b"x" * size) for size in sizes]
    requests, data = learned(framed(version)), received(*frames)
    assert runs(requests, data) == whole
    assert runs(requests, data[:-1]) == whole[:-1]
    assert runs(requests, data, 3) == whole[:3]
    assert runs(requests, received(*frames[:2], framed(version, index=1), frames[2])) == whole[:2]
    assert runs(requests, received(framed(version, index=1), *frames)) == []


def test_produce_fast_path_skips_a_cached_request_layout_that_has_no_handler() -> None:
    requests = ProduceRequestPatterns[str]()
    for _ in range(2):
        assert runs(requests, received(framed())) == []
        learn(requests, framed())
    assert runs(requests, received(framed())) == []


@given(st.sampled_from([3, 8, 9, 12, 13]), st.binary(min_size=1, max_size=300), st.data())
def test_corrupt_produce_frames_match_the_decoder_or_are_not_recognized(
    version: int, data: bytes, draw: st.DataObject
) -> None:
    frames = [framed(version, data) for _ in range(3)]
    for _ in range(draw.draw(st.integers(0, 3))):
        frame = draw.draw(st.sampled_from(frames))
        match draw.draw(st.sampled_from(["set", "set", "cut", "add"])):
            case "set":
                frame[draw.draw(st.integers(0, len(frame) - 1))] = draw.draw(st.integers(0, 255))
            case "cut":
                del frame[draw.draw(st.integers(9, len(frame))) :]
            case "add":
                frame += draw.draw(st.binary(max_size=5))
    matches = runs(learned(framed(version)), received(*frames))
    assert matches == [(int.from_bytes(frame[4:8], signed=True), records(frame)) for frame in frames[: len(matches)]]
