"""Fetch requests that are recognized by their bytes, compared with the codec."""

from dataclasses import replace
from random import Random
from struct import pack
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.frames import RequestHeader
from kcli_protocol.messages.fetch import FetchPartition, FetchRequest, FetchTopic, ForgottenTopic, ReplicaState
from kcli_server.fast_paths.fetch_request_pattern import FIRST_VERSION, FetchRequestPattern, FetchRequestTemplate

NEWEST = 18
WANT = FetchPartition(3, 5, 1000, 5, 7, 1 << 20)
LAST = FetchRequest(
    replica_state=ReplicaState(2, 77),
    max_wait_ms=500,
    min_bytes=1,
    session_id=99,
    session_epoch=5,
    topics=[FetchTopic("", UUID(int=1), [WANT])],
)


def frame(request: FetchRequest, version: int, client_id: str = "a-client", correlation_id: int = 1) -> memoryview:
    header = RequestHeader(ApiKey.FETCH, version, correlation_id, client_id)
    return memoryview(frames.request_frame(header, api.encode_request(ApiKey.FETCH, version, request))[4:])


def decoded(data: memoryview, version: int) -> tuple[RequestHeader, int, Any]:
    header, at = frames.decode_request_header(data, 0)
    return header, at, api.decode_request(ApiKey.FETCH, version, data, at)


def learn(
    requests: FetchRequestPattern[str], request: FetchRequest, version: int = NEWEST, client: str = "a-client"
) -> bool:
    data = frame(request, version, client)
    _, at, message = decoded(data, version)
    return requests.learn(version, data, at, message)


def learned(request: FetchRequest, version: int = NEWEST) -> FetchRequestPattern[str]:
    requests = FetchRequestPattern[str]()
    assert not learn(requests, request, version)
    return requests


def found(requests: FetchRequestPattern[str], data: memoryview) -> tuple[int, int, int] | None:
    """Return the correlation id, session epoch and offset of a single frame if the pattern matches it, else None."""
    received = memoryview(pack(">i", len(data)) + data)
    read = requests.next(received, 0, len(received))
    assert read is None or read[3] == len(received)
    return None if read is None else read[:3]


def with_partition_fields(**changes: Any) -> FetchRequest:
    return replace(LAST, topics=[FetchTopic("", UUID(int=1), [replace(WANT, **changes)])])


@pytest.mark.parametrize("version", range(FIRST_VERSION, NEWEST + 1))
def test_recognized_fetch_request_yields_the_same_values_as_the_codec(version: int) -> None:
    requests, rng = learned(LAST, version), Random(version)
    for number in range(50):
        epoch, offset = rng.randrange(1, 2**31), rng.randrange(2**63)
        request = replace(with_partition_fields(fetch_offset=offset), session_epoch=epoch)
        assert found(requests, frame(request, version, correlation_id=number)) == (number, epoch, offset)
        assert learn(requests, request, version)


def test_fetch_pattern_matches_only_complete_frames() -> None:
    requests, data = learned(LAST), frame(with_partition_fields(fetch_offset=1234), NEWEST, correlation_id=9)
    whole = pack(">i", len(data)) + data
    received = memoryview(b"x" + whole + whole)
    stop = 1 + len(whole)
    assert requests.next(received, 1, len(received)) == requests.next(received, 1, stop) == (9, 5, 1234, stop)
    assert requests.next(received, 1, stop - 1) is None
    assert requests.next(memoryview(pack(">i", len(data) + 1) + data + b"x"), 0, len(whole) + 1) is None


OTHERS = {
    "a new epoch": with_partition_fields(last_fetched_epoch=6),
    "a new log start": with_partition_fields(log_start_offset=8),
    "another partition": with_partition_fields(partition=4),
    "another session": replace(LAST, session_id=98),
    "another registration": replace(LAST, replica_state=ReplicaState(2, 78)),
    "a forgotten one": replace(LAST, forgotten_topics_data=[ForgottenTopic("", UUID(int=1), [3])]),
    "nothing": replace(LAST, topics=[]),
    "two topics": replace(LAST, topics=[*LAST.topics, FetchTopic("", UUID(int=2), [WANT])]),
    "two partitions": replace(LAST, topics=[FetchTopic("", UUID(int=1), [WANT, replace(WANT, partition=4)])]),
}


@pytest.mark.parametrize("other", OTHERS)
def test_fetch_request_that_differs_from_the_cached_byte_pattern_resets_the_cache(other: str) -> None:
    requests = learned(LAST)
    requests.handler = "somebody"
    assert found(requests, frame(OTHERS[other], NEWEST)) is None
    assert (learn(requests, OTHERS[other]), requests.handler) == (False, None)


@pytest.mark.parametrize("first", [OTHERS["nothing"], OTHERS["two topics"], replace(LAST, session_epoch=0)])
def test_empty_multi_topic_and_full_fetch_requests_are_not_cached_for_the_fast_path(first: FetchRequest) -> None:
    requests = learned(first)
    assert found(requests, frame(first, NEWEST)) is None
    assert not learn(requests, first)


def test_fetch_with_another_version_or_client_id_is_not_matched() -> None:
    assert found(learned(LAST), frame(LAST, NEWEST - 1)) is None
    assert found(learned(LAST), frame(LAST, NEWEST, "b-client")) is None


@pytest.mark.parametrize("version", range(FIRST_VERSION, NEWEST + 1))
@pytest.mark.parametrize("client_id", [None, "", "broker-1-fetcher-0"])
def test_fetch_request_template_writes_the_same_bytes_as_the_codec(version: int, client_id: str | None) -> None:
    def whole(request: FetchRequest, correlation_id: int) -> bytes:
        header = RequestHeader(ApiKey.FETCH, version, correlation_id, client_id)
        return frames.request_frame(header, api.encode_request(ApiKey.FETCH, version, request))

    again, rng = FetchRequestTemplate.of(whole(LAST, 1)), Random(version)
    assert again is not None
    for _ in range(20):
        correlation_id, epoch, offset = rng.randrange(2**31), rng.randrange(1, 2**31), rng.randrange(2**63)
        expected = replace(with_partition_fields(fetch_offset=offset), session_epoch=epoch)
        assert again.frame(correlation_id, epoch, offset) == whole(expected, correlation_id)


def test_no_fetch_request_template_for_versions_without_replica_state() -> None:
    header = RequestHeader(ApiKey.FETCH, FIRST_VERSION - 1, 1, "a-client")
    assert (
        FetchRequestTemplate.of(frames.request_frame(header, api.encode_request(ApiKey.FETCH, FIRST_VERSION - 1, LAST)))
        is None
    )
