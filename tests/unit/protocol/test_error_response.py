"""Every API has an error response, derived from its schema."""

from importlib import import_module

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import rejection
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import delete_topics, describe_producers, fetch, list_offsets, metadata, produce
from kcli_protocol.messages.index import APIS

CODE = ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("key", APIS)
def test_every_version_has_an_error_response(key: int) -> None:
    module = import_module(f"kcli_protocol.messages.{APIS[key][0]}")
    request = getattr(module, f"{APIS[key][1]}Request")()
    for version in range(APIS[key][2], APIS[key][3] + 1):
        response = rejection(key, version, request, CODE, "what is wrong")
        assert response is not None
        api.encode_response(key, version, response)


def test_error_response_to_fetch_v7_uses_the_top_level_error_code() -> None:
    request = fetch.FetchRequest(topics=[fetch.FetchTopic("a")])
    assert rejection(ApiKey.FETCH, 7, request, CODE, None) == fetch.FetchResponse(error_code=CODE)


def test_error_is_set_per_partition_without_a_top_level_error_code() -> None:
    request = produce.ProduceRequest(
        topic_data=[
            produce.TopicProduceData("a", partition_data=[produce.PartitionProduceData(i, b"xyz") for i in (3, 4)]),
            produce.TopicProduceData("b", partition_data=[produce.PartitionProduceData(0)]),
        ]
    )
    response = rejection(ApiKey.PRODUCE, 9, request, CODE, "why")
    assert response is not None
    assert [
        (topic.name, partition.index, partition.error_code, partition.error_message)
        for topic in response.responses
        for partition in topic.partition_responses
    ] == [("a", 3, CODE, "why"), ("a", 4, CODE, "why"), ("b", 0, CODE, "why")]


def test_error_response_copies_only_identifying_fields_from_the_request() -> None:
    request = list_offsets.ListOffsetsRequest(
        topics=[list_offsets.ListOffsetsTopic("a", [list_offsets.ListOffsetsPartition(1, 5, 77)])]
    )
    assert rejection(ApiKey.LIST_OFFSETS, 6, request, CODE, None) == list_offsets.ListOffsetsResponse(
        topics=[
            list_offsets.ListOffsetsTopicResponse("a", [list_offsets.ListOffsetsPartitionResponse(1, CODE, -1, -1, -1)])
        ]
    )


def test_error_response_has_an_entry_for_each_requested_topic_name_or_partition() -> None:
    deletion = delete_topics.DeleteTopicsRequest(topic_names=["a", "b"])
    assert rejection(ApiKey.DELETE_TOPICS, 5, deletion, CODE, None) == delete_topics.DeleteTopicsResponse(
        responses=[delete_topics.DeletableTopicResult(name, error_code=CODE) for name in "ab"]
    )
    producers = describe_producers.DescribeProducersRequest([describe_producers.TopicRequest("a", [1, 2])])
    assert rejection(
        ApiKey.DESCRIBE_PRODUCERS, 0, producers, CODE, None
    ) == describe_producers.DescribeProducersResponse(
        topics=[describe_producers.TopicResponse("a", [describe_producers.PartitionResponse(i, CODE) for i in (1, 2)])]
    )


def test_request_without_topics_gets_an_error_response_without_topics() -> None:
    request = metadata.MetadataRequest(topics=None)
    assert rejection(ApiKey.METADATA, 12, request, CODE, None) == metadata.MetadataResponse(topics=[])
