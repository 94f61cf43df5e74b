"""Every API has an error response, read off its schema."""

from importlib import import_module

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import refusal
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import delete_topics, describe_producers, fetch, list_offsets, metadata, produce
from kcli_protocol.messages.index import APIS

CODE = ErrorCode.INVALID_REQUEST


@pytest.mark.parametrize("key", APIS)
def test_every_version_has_an_error_response(key: int) -> None:
    module = import_module(f"kcli_protocol.messages.{APIS[key][0]}")
    request = getattr(module, f"{APIS[key][1]}Request")()
    for version in range(APIS[key][2], APIS[key][3] + 1):
        response = refusal(key, version, request, CODE, "what is wrong")
        assert response is not None
        api.encode_response(key, version, response)


def test_the_error_code_is_at_the_top_of_the_response() -> None:
    request = fetch.FetchRequest(topics=[fetch.FetchTopic("a")])
    assert refusal(ApiKey.FETCH, 7, request, CODE, None) == fetch.FetchResponse(error_code=CODE)


def test_rows_are_repeated_if_only_they_have_an_error_code() -> None:
    request = produce.ProduceRequest(
        topic_data=[
            produce.TopicProduceData("a", partition_data=[produce.PartitionProduceData(i, b"xyz") for i in (3, 4)]),
            produce.TopicProduceData("b", partition_data=[produce.PartitionProduceData(0)]),
        ]
    )
    response = refusal(ApiKey.PRODUCE, 9, request, CODE, "why")
    assert response is not None
    assert [
        (topic.name, row.index, row.error_code, row.error_message)
        for topic in response.responses
        for row in topic.partition_responses
    ] == [("a", 3, CODE, "why"), ("a", 4, CODE, "why"), ("b", 0, CODE, "why")]


def test_only_fields_that_identify_a_row_are_repeated() -> None:
    request = list_offsets.ListOffsetsRequest(
        topics=[list_offsets.ListOffsetsTopic("a", [list_offsets.ListOffsetsPartition(1, 5, 77)])]
    )
    assert refusal(ApiKey.LIST_OFFSETS, 6, request, CODE, None) == list_offsets.ListOffsetsResponse(
        topics=[
            list_offsets.ListOffsetsTopicResponse("a", [list_offsets.ListOffsetsPartitionResponse(1, CODE, -1, -1, -1)])
        ]
    )


def test_rows_may_be_names_or_numbers() -> None:
    deletion = delete_topics.DeleteTopicsRequest(topic_names=["a", "b"])
    assert refusal(ApiKey.DELETE_TOPICS, 5, deletion, CODE, None) == delete_topics.DeleteTopicsResponse(
        responses=[delete_topics.DeletableTopicResult(name, error_code=CODE) for name in "ab"]
    )
    producers = describe_producers.DescribeProducersRequest([describe_producers.TopicRequest("a", [1, 2])])
    assert refusal(ApiKey.DESCRIBE_PRODUCERS, 0, producers, CODE, None) == describe_producers.DescribeProducersResponse(
        topics=[describe_producers.TopicResponse("a", [describe_producers.PartitionResponse(i, CODE) for i in (1, 2)])]
    )


def test_a_request_without_rows_has_a_response_without_rows() -> None:
    request = metadata.MetadataRequest(topics=None)
    assert refusal(ApiKey.METADATA, 12, request, CODE, None) == metadata.MetadataResponse(topics=[])
