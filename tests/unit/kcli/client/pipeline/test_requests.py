"""The messages of the pipeline: versions, requests, and how responses are read."""

import dataclasses
import socket
from typing import Any
from uuid import UUID

import pytest

from kcli.client.consumer import fetch_request
from kcli.client.consumer.fetch_request import FetchedPartition, FetchLimits, FetchPosition
from kcli.client.pipeline import api_versions
from kcli.client.pipeline.api_versions import TOPIC_IDS, VERSIONS
from kcli.client.pipeline.broker_connection import BrokerConnection, BrokerVersions, Malformed
from kcli.client.pipeline.topology import Topic
from kcli.client.producer import produce_request
from kcli.client.producer.produce_request import ProduceResult, SingleBatchRequest
from kcli.errors import BrokerError
from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import fetch as fetch_messages
from kcli_protocol.messages.fetch import FetchableTopicResponse, FetchPartition, FetchRequest, FetchResponse, FetchTopic
from kcli_protocol.messages.list_offsets import (
    ListOffsetsPartitionResponse,
    ListOffsetsRequest,
    ListOffsetsResponse,
    ListOffsetsTopicResponse,
)
from kcli_protocol.messages.metadata import (
    MetadataResponse,
    MetadataResponseBroker,
    MetadataResponsePartition,
    MetadataResponseTopic,
)
from kcli_protocol.messages.produce import (
    BatchIndexAndErrorMessage,
    PartitionProduceData,
    PartitionProduceResponse,
    ProduceRequest,
    ProduceResponse,
    TopicProduceData,
    TopicProduceResponse,
)

ID, OTHER_ID = UUID(int=7), UUID(int=9)


def versions(key: int) -> range:
    low, high = VERSIONS[key]
    return range(low, high + 1)


@pytest.mark.parametrize("key", VERSIONS)
def test_every_supported_api_version_has_message_classes(key: int) -> None:
    for version in versions(key):
        assert api.request_struct(key, version).make.__name__ == f"{api_versions.api_name(key)}Request"
        assert "throttle_time_ms" in api.response_struct(key, api_versions.THROTTLED_FROM[key]).make.__slots__


@pytest.mark.parametrize("version", versions(ApiKey.PRODUCE))
def test_single_batch_request_matches_the_general_produce_encoding(version: int) -> None:
    alone = SingleBatchRequest(version, 1, 900, Topic("a", ID), 300)
    for size in (40, 40, 0, 20_000, 40):
        batch = b"h" * 61, bytes([size % 251]) * size
        among_many = produce_request.encode_request(version, 1, 900, {Topic("a", ID): [(300, batch)]})
        assert b"".join(alone.encode(batch)) == b"".join(among_many)


@pytest.mark.parametrize("version", versions(ApiKey.PRODUCE))
@pytest.mark.parametrize(
    "partition",
    [
        PartitionProduceResponse(3, 0, 77, -1, 5),
        PartitionProduceResponse(3, 6, -1, -1, -1),
        PartitionProduceResponse(4, 0, 77, -1, 5),
        PartitionProduceResponse(3, 0, 77, -1, 5, (), "words"),
        PartitionProduceResponse(3, 0, 77, -1, 5, (BatchIndexAndErrorMessage(0, "why"),)),
    ],
)
def test_produce_fast_path_recognizes_only_successful_responses(
    version: int, partition: PartitionProduceResponse
) -> None:
    """Responses that the fast path does not recognize are fully parsed."""
    message = ProduceResponse((TopicProduceResponse("a", ID, (partition,)),), 0)
    response = api.encode_response(ApiKey.PRODUCE, version, message)
    offsets = SingleBatchRequest(version, 1, 900, Topic("a", ID), 3).success_offsets([response, None, response])
    if offsets:
        (offset,) = offsets  # responses after a missing one are ignored
        assert produce_request.read_results(message, {}) == {("a", 3): ProduceResult(0, offset, None, ())}
    if api.header_versions(ApiKey.PRODUCE, version)[0] > 1:
        assert bool(offsets) == (partition == PartitionProduceResponse(3, 0, 77, -1, 5))


@pytest.mark.parametrize("version", versions(ApiKey.PRODUCE))
def test_produce_request_encoding_matches_the_generated_codec(version: int) -> None:
    payload: dict[Topic, list[tuple[int, produce_request.BatchPieces]]] = {
        Topic("a", ID): [(0, (b"head", b"body" * 100)), (5, (b"x",))],
        Topic("b", OTHER_ID): [(1, (b"", b"y"))],
    }
    expected = ProduceRequest(
        acks=-1,
        timeout_ms=1500,
        topic_data=(
            TopicProduceData(
                "a", ID, (PartitionProduceData(0, b"head" + b"body" * 100), PartitionProduceData(5, b"x"))
            ),
            TopicProduceData("b", OTHER_ID, (PartitionProduceData(1, b"y"),)),
        ),
    )
    assert b"".join(produce_request.encode_request(version, -1, 1500, payload)) == api.encode_request(
        ApiKey.PRODUCE, version, expected
    )


def test_batches_are_sent_without_a_copy() -> None:
    batch = bytes(10_000)
    assert any(
        part is batch for part in produce_request.encode_request(13, 1, 0, {Topic("a", ID): [(0, (b"h", batch))]})
    )


@pytest.mark.parametrize("names", [("a", ID), ("", ID)], ids=["by name", "by id"])
def test_produce_response_is_parsed_into_partition_results(names: tuple[str, UUID]) -> None:
    error = BatchIndexAndErrorMessage(2, "no key")
    partitions = PartitionProduceResponse(0, 0, 42, -1, 7), PartitionProduceResponse(3, 87, -1, -1, -1, (error,), "no")
    read = produce_request.read_results(ProduceResponse((TopicProduceResponse(*names, partitions),)), {ID: "a"})
    assert read == {("a", 0): ProduceResult(0, 42, None, ()), ("a", 3): ProduceResult(87, -1, "no", ((2, "no key"),))}


def test_fetch_request_is_built_from_positions_and_limits() -> None:
    positions = [
        FetchPosition(Topic("a", ID), 0, 5, 1 << 40),
        FetchPosition(Topic("a", ID), 3, 6, 0),
        FetchPosition(Topic("b", OTHER_ID), 1, 7, 9),
    ]
    topics = [
        FetchTopic("a", ID, [FetchPartition(0, 5, 1 << 40, -1, -1, 400), FetchPartition(3, 6, 0, -1, -1, 400)]),
        FetchTopic("b", OTHER_ID, [FetchPartition(1, 7, 9, -1, -1, 400)]),
    ]
    expected = FetchRequest(
        max_wait_ms=500, min_bytes=2, max_bytes=300, isolation_level=1, topics=topics, rack_id="here"
    )
    assert fetch_request.build_request(FetchLimits(500, 2, 300, 400, "here"), True, positions) == expected


@pytest.mark.parametrize("version", versions(ApiKey.FETCH))
def test_fetch_response_is_parsed_into_fetched_partitions(version: int) -> None:
    partition_data = (
        fetch_messages.PartitionData(
            0, 0, 50, 40, 30,
            current_leader=fetch_messages.LeaderIdAndEpoch(3, 4),
            aborted_transactions=(fetch_messages.AbortedTransaction(8, 35),),
            preferred_read_replica=2,
            records=b"records",
        ),
        fetch_messages.PartitionData(3, 6, aborted_transactions=None, records=None),
    )  # fmt: skip
    body = api.encode_response(
        ApiKey.FETCH, version, FetchResponse(responses=(FetchableTopicResponse("a", ID, partition_data),))
    )
    partitions = list(fetch_request.fetched_partitions(api.decode_response(ApiKey.FETCH, version, body), {ID: "a"}))
    start, near = 30 if version >= 5 else -1, 2 if version >= 11 else fetch_request.NO_REPLICA
    assert partitions == [
        FetchedPartition("a", 0, 0, 50, 40, start, ((8, 35),), memoryview(b"records"), near),
        FetchedPartition("a", 3, 6, 0, -1, -1, (), memoryview(b"")),
    ]


RESPONSES: dict[int, Any] = {
    ApiKey.METADATA: MetadataResponse(
        brokers=(MetadataResponseBroker(1, "one", 9092),),
        topics=(MetadataResponseTopic(0, "a", ID, False, (MetadataResponsePartition(0, 0, 1, 5, (1,), (1,)),)),),
    ),
    ApiKey.LIST_OFFSETS: ListOffsetsResponse(
        topics=(ListOffsetsTopicResponse("a", (ListOffsetsPartitionResponse(),)),)
    ),
    ApiKey.PRODUCE: ProduceResponse(
        (TopicProduceResponse("a", ID, (PartitionProduceResponse(3, 87, -1, -1, -1, (), "no"),)),)
    ),
    ApiKey.FETCH: FetchResponse(
        responses=(FetchableTopicResponse("a", ID, (fetch_messages.PartitionData(0, records=b"abc"),)),)
    ),
}


@pytest.mark.parametrize("key", RESPONSES)
def test_truncated_response_always_raises_malformed(key: int) -> None:
    ours, theirs = socket.socketpair()
    with ours, theirs:
        link = BrokerConnection(ours, ("h", 1), "me", BrokerVersions({}, {}))
        for version in versions(key):
            whole = bytes(api.encode_response(key, version, RESPONSES[key]))
            assert link.decode_response(key, version, whole)
            for size in range(len(whole)):
                with pytest.raises(
                    Malformed, match=f"The broker at h:1 sent an invalid response to {api_versions.api_name(key)}: "
                ):
                    link.decode_response(key, version, whole[:size])


def test_common_version_is_the_newest_that_both_sides_support() -> None:
    chosen = [api_versions.common_version(ApiKey.FETCH, *theirs) for theirs in ((0, 11), (4, 99), (18, 20))]
    assert chosen == [11, 17, None]
    assert TOPIC_IDS in versions(ApiKey.FETCH)


def test_a_broker_without_a_common_version_is_reported() -> None:
    link = object.__new__(BrokerConnection)
    link.address, link._versions, link._common_versions = ("h", 1), {ApiKey.FETCH: (0, 3)}, {}
    for key in (ApiKey.FETCH, ApiKey.PRODUCE):
        with pytest.raises(
            BrokerError, match=r"The broker at h:1 and kcli support no common version of (Fetch|Produce)"
        ):
            link.version(key)


def test_produce_fetch_and_list_offsets_schemas_have_no_unhandled_new_fields() -> None:
    """New fields in a newer schema must be handled in the code."""
    counts = {kind: len(dataclasses.fields(kind)) for kind in (ProduceRequest, FetchRequest, ListOffsetsRequest)}
    assert counts == {ProduceRequest: 4, FetchRequest: 12, ListOffsetsRequest: 4}
