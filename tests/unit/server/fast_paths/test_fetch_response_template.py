"""The responses of a leader to a follower under load, compared with the codec."""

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


def answer(row: PartitionData = ROW, **changes: Any) -> FetchResponse:
    topic = FetchableTopicResponse("", TOPIC, [row])
    return replace(FetchResponse(session_id=SESSION, responses=[topic]), **changes)


@BOTH
@pytest.mark.parametrize("size", [0, 1, 126, 127, 20_000])
def test_it_is_written_and_read_as_the_codec_does(version: int, size: int) -> None:
    row = replace(ROW, records=bytes(size))
    pieces = FetchResponseTemplate(version, SESSION, TOPIC, INDEX).frame(4, 1000, 900, 5, bytes(size))
    assert b"".join(map(bytes, pieces)) == frame(version, answer(row))
    parsed = FetchResponseReader(SESSION, TOPIC, INDEX).read(frame(version, answer(row))[4:])
    assert parsed is not None
    assert (*parsed[:2], bytes(parsed[2])) == (1000, 5, bytes(size))


OTHERS = {
    "an error": answer(replace(ROW, error_code=6)),
    "an error of all": answer(error_code=70),
    "another session": answer(session_id=98),
    "another partition": answer(replace(ROW, partition_index=4)),
    "another topic": FetchResponse(session_id=SESSION, responses=[FetchableTopicResponse("", UUID(int=8), [ROW])]),
    "a log that parts": answer(replace(ROW, diverging_epoch=EpochEndOffset(3, 10), records=b"")),
    "another replica": answer(replace(ROW, preferred_read_replica=2)),
    "two partitions": FetchResponse(session_id=SESSION, responses=[FetchableTopicResponse("", TOPIC, [ROW, ROW])]),
    "nothing": FetchResponse(session_id=SESSION),
}


@pytest.mark.parametrize("other", OTHERS)
def test_what_says_anything_else_is_for_the_codec(other: str) -> None:
    assert FetchResponseReader(SESSION, TOPIC, INDEX).read(frame(NEWEST, OTHERS[other])[4:]) is None
