"""The template for a leader's Fetch responses to a busy follower, compared with the codec."""

from dataclasses import replace
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol import api, frames
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.fetch import EpochEndOffset, FetchableTopicResponse, FetchResponse, PartitionData
from kcli_server.fast_paths.fetch_response_template import FetchResponseReader, FetchResponseTemplate

FIRST_VERSION = 15
NEWEST = 18
SESSION, TOPIC, INDEX = 99, UUID(int=7), 3
ROW = PartitionData(INDEX, 0, 1000, 900, 5, aborted_transactions=None, records=b"some batches")
BOTH = pytest.mark.parametrize("version", range(FIRST_VERSION, NEWEST + 1))


def frame(version: int, response: FetchResponse) -> memoryview:
    frame = frames.response_frame(
        4, api.header_versions(ApiKey.FETCH, version)[1], api.encode_response(ApiKey.FETCH, version, response)
    )
    return memoryview(frame)


def make_response(partition: PartitionData = ROW, **changes: Any) -> FetchResponse:
    topic = FetchableTopicResponse("", TOPIC, [partition])
    return replace(FetchResponse(session_id=SESSION, responses=[topic]), **changes)


@BOTH
@pytest.mark.parametrize("size", [0, 1, 126, 127, 20_000])
def test_fetch_response_template_and_reader_agree_with_the_codec(version: int, size: int) -> None:
    partition = replace(ROW, records=bytes(size))
    pieces = FetchResponseTemplate(version, SESSION, TOPIC, INDEX).frame(4, 1000, 900, 5, bytes(size))
    assert b"".join(map(bytes, pieces)) == frame(version, make_response(partition))
    parsed = FetchResponseReader(SESSION, TOPIC, INDEX).read(frame(version, make_response(partition))[4:])
    assert parsed is not None
    assert (*parsed[:2], bytes(parsed[2])) == (1000, 5, bytes(size))


OTHERS = {
    "an error": make_response(replace(ROW, error_code=6)),
    "an error of all": make_response(error_code=70),
    "another session": make_response(session_id=98),
    "another partition": make_response(replace(ROW, partition_index=4)),
    "another topic": FetchResponse(session_id=SESSION, responses=[FetchableTopicResponse("", UUID(int=8), [ROW])]),
    "a log that parts": make_response(replace(ROW, diverging_epoch=EpochEndOffset(3, 10), records=b"")),
    "another replica": make_response(replace(ROW, preferred_read_replica=2)),
    "two partitions": FetchResponse(session_id=SESSION, responses=[FetchableTopicResponse("", TOPIC, [ROW, ROW])]),
    "nothing": FetchResponse(session_id=SESSION),
}


@pytest.mark.parametrize("other", OTHERS)
def test_fetch_response_reader_leaves_unexpected_responses_to_the_codec(other: str) -> None:
    assert FetchResponseReader(SESSION, TOPIC, INDEX).read(frame(NEWEST, OTHERS[other])[4:]) is None
