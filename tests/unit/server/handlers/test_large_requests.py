"""Requests about thousands of objects: other clients are served meanwhile, and the response is complete."""

import asyncio
from typing import Any

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.delete_records import DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic
from kcli_protocol.messages.delete_topics import DeleteTopicsRequest, DeleteTopicState
from kcli_protocol.messages.find_coordinator import FindCoordinatorRequest
from kcli_protocol.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.offset_for_leader_epoch import (
    OffsetForLeaderEpochRequest,
    OffsetForLeaderPartition,
    OffsetForLeaderTopic,
)
from kcli_server.background.loop_turns import ENTRIES_PER_TURN
from tests.support.server_parts.one_node import OneNode

MANY = 5_000
LEADER_EPOCHS = 23


async def request_counting_turns(world: OneNode, key: int, request: Any) -> tuple[Any, int]:
    """Return the response, and how many event loop turns other tasks got before it arrived."""
    turns = 0

    async def others() -> None:
        nonlocal turns
        while True:
            await asyncio.sleep(0)
            turns += 1

    beside = asyncio.ensure_future(others())
    response = await world.call(key, request)
    beside.cancel()
    return response, turns


REQUESTS = {
    ApiKey.DELETE_RECORDS: DeleteRecordsRequest(
        [DeleteRecordsTopic("t", [DeleteRecordsPartition(i) for i in range(MANY)])]
    ),
    ApiKey.FIND_COORDINATOR: FindCoordinatorRequest(coordinator_keys=[f"g{i}" for i in range(MANY)]),
    ApiKey.LIST_OFFSETS: ListOffsetsRequest(
        -1, 0, [ListOffsetsTopic("t", [ListOffsetsPartition(i) for i in range(MANY)])]
    ),
    ApiKey.METADATA: MetadataRequest([MetadataRequestTopic(name=f"t{i}") for i in range(MANY)], False),
    LEADER_EPOCHS: OffsetForLeaderEpochRequest(
        -2, [OffsetForLeaderTopic("t", [OffsetForLeaderPartition(i) for i in range(MANY)])]
    ),
    ApiKey.CREATE_TOPICS: CreateTopicsRequest([CreatableTopic(f"t{i}", 1, 1) for i in range(1_000)], 60_000, True),
}


@pytest.mark.parametrize("key", REQUESTS)
async def test_large_request_does_not_block_other_clients(key: int) -> None:
    world = OneNode()
    await world.start()
    _, turns = await request_counting_turns(world, key, REQUESTS[key])
    assert turns >= MANY // ENTRIES_PER_TURN - 1
    await world.node.stop()


async def test_topic_with_many_partitions_appears_once_in_the_delete_records_response() -> None:
    """Clients that store the topics of a response in a map would keep only one entry of each topic."""

    world = OneNode()
    await world.start()
    partitions = [DeleteRecordsPartition(index) for index in range(MANY)]
    topics = [
        DeleteRecordsTopic("a", partitions[:300]),
        DeleteRecordsTopic("b", partitions),
        DeleteRecordsTopic("c", partitions[:1]),
    ]
    response = await world.call(ApiKey.DELETE_RECORDS, DeleteRecordsRequest(topics))
    assert [(topic.name, len(topic.partitions)) for topic in response.topics] == [("a", 300), ("b", MANY), ("c", 1)]
    assert [partition.partition_index for partition in response.topics[1].partitions] == list(range(MANY))
    await world.node.stop()


async def test_topic_listed_twice_in_metadata_request_is_returned_once() -> None:
    world = OneNode()
    await world.start()
    request = MetadataRequest([MetadataRequestTopic(name=name) for name in ("a", "b", "a")], False)
    assert [topic.name for topic in (await world.call(ApiKey.METADATA, request)).topics] == ["a", "b"]
    await world.node.stop()


async def test_duplicate_name_in_auto_creation_does_not_block_recreating_another_topic() -> None:
    world = OneNode()
    node = await world.start()
    topics = CreatableTopic("a", 1, 1), CreatableTopic("a", 1, 1), CreatableTopic("b", 1, 1)
    await node.broker.topic_creation.create(topics)
    await world.call(ApiKey.DELETE_TOPICS, DeleteTopicsRequest(topics=[DeleteTopicState("b")], timeout_ms=10_000))
    assert (await node.broker.topic_creation.create([topics[2]]))["b"].error_code == 0
    assert set(node.broker.image.topics) == {"a", "b"}
    await world.node.stop()
