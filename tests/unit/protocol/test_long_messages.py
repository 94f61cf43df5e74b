"""Encoding and decoding long messages incrementally gives the same result as doing it in one pass."""

from uuid import UUID

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.codec import Malformed
from kcli_protocol.long_messages import ENTRIES_PER_PAUSE, Portions
from kcli_protocol.messages import metadata, offset_commit
from kcli_protocol.messages.describe_groups import DescribeGroupsRequest
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponse

NAMES = [f"name-{number}" for number in range(2 * ENTRIES_PER_PAUSE + 1)]
TOPICS = [offset_commit.OffsetCommitRequestTopic(name) for name in NAMES]
VERSIONS = range(api.served_versions(ApiKey.METADATA)[0], api.served_versions(ApiKey.METADATA)[1] + 1)


@pytest.mark.parametrize("version", VERSIONS)
def test_a_response_written_in_pieces_has_the_same_bytes(version: int) -> None:
    partitions = [metadata.MetadataResponsePartition(partition_index=index) for index in range(3)]
    topics = [
        metadata.MetadataResponseTopic(0, f"t{n}", UUID(int=n + 1 << 64), partitions=partitions) for n in range(9)
    ]
    response = MetadataResponse(brokers=[metadata.MetadataResponseBroker(1, "host", 9092)], cluster_id="c")
    pieces = list(
        api.write_response(ApiKey.METADATA, version, Portions(response, "topics", 9, iter([topics[:5], topics[5:]])))
    )
    assert len(pieces) == 5, "one before each portion is made, one with each, and the rest"
    response.topics = topics
    assert b"".join(pieces) == api.encode_response(ApiKey.METADATA, version, response)
    assert Portions(response, "topics", 9, iter([topics[:5], topics[5:]])).whole() == response


def read(api_key: int, version: int, data: bytes) -> tuple[object, int]:
    """Decode a request incrementally. Return the message and the number of pauses."""
    reading, pauses = api.read_request(api_key, version, b"before" + data, 6), 0
    while True:
        try:
            next(reading)
            pauses += 1
        except StopIteration as end:
            return end.value, pauses


@pytest.mark.parametrize("version", VERSIONS)
def test_a_request_read_with_pauses_is_the_same_message(version: int) -> None:
    for count in (0, 1, ENTRIES_PER_PAUSE, 2 * ENTRIES_PER_PAUSE + 1):
        request = MetadataRequest([MetadataRequestTopic(name=f"t{n}") for n in range(count)])
        data = bytes(api.encode_request(ApiKey.METADATA, version, request))
        assert read(ApiKey.METADATA, version, data) == (
            api.decode_request(ApiKey.METADATA, version, data),
            2 * (count > ENTRIES_PER_PAUSE),
        )
    with pytest.raises(Malformed):
        read(ApiKey.METADATA, version, data[: len(data) // 2])
    all_topics = bytes(api.encode_request(ApiKey.METADATA, version, MetadataRequest(None)))
    assert read(ApiKey.METADATA, version, all_topics)[0] == api.decode_request(ApiKey.METADATA, version, all_topics)


@pytest.mark.parametrize(
    ("api_key", "version", "message"),
    [
        (ApiKey.FIND_COORDINATOR, 4, FindCoordinatorRequest(key_type=1, coordinator_keys=NAMES)),
        (ApiKey.DESCRIBE_GROUPS, 3, DescribeGroupsRequest(NAMES, include_authorized_operations=True)),
        (ApiKey.DESCRIBE_GROUPS, 5, DescribeGroupsRequest(NAMES, include_authorized_operations=True)),
        (ApiKey.OFFSET_COMMIT, 7, offset_commit.OffsetCommitRequest("group", 3, "member", None, topics=TOPICS)),
        (ApiKey.OFFSET_COMMIT, 8, offset_commit.OffsetCommitRequest("group", 3, "member", "instance", topics=TOPICS)),
    ],
)
def test_incremental_decoding_also_pauses_in_name_lists_and_later_fields(api_key, version, message) -> None:
    data = bytes(api.encode_request(api_key, version, message))
    assert read(api_key, version, data) == (api.decode_request(api_key, version, data), 2)
    for size in (0, 1, 9, len(data) // 2, len(data) - 1):
        with pytest.raises(Malformed):
            read(api_key, version, data[:size])


def test_a_request_with_a_short_list_is_read_without_pauses() -> None:
    request = offset_commit.OffsetCommitRequest("group")
    assert read(ApiKey.OFFSET_COMMIT, 8, bytes(api.encode_request(ApiKey.OFFSET_COMMIT, 8, request))) == (request, 0)
