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
from kcli_server.background.loop_turns import ROWS_PER_TURN
from tests.support.one_node import OneNode

MANY = 5_000
LEADER_EPOCHS = 23


async def ask_beside_others(world: OneNode, key: int, request: Any) -> tuple[Any, int]:
    """The response, and how often other clients were served before it came."""
    turns = 0

    async def others() -> None:
        nonlocal turns
        while True:
            await asyncio.sleep(0)
            turns += 1

    beside = asyncio.ensure_future(others())
    answer = await world.ask(key, request)
    beside.cancel()
    return answer, turns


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
async def test_others_are_served_while_a_large_request_is(key: int) -> None:
    world = OneNode()
    await world.start()
    _, turns = await ask_beside_others(world, key, REQUESTS[key])
    assert turns >= MANY // ROWS_PER_TURN - 1
    await world.node.stop()


async def test_a_topic_that_was_cut_in_pieces_has_one_row() -> None:
    """Clients that store rows in a map would keep only one row of a topic."""

    world = OneNode()
    await world.start()
    rows = [DeleteRecordsPartition(index) for index in range(MANY)]
    topics = [DeleteRecordsTopic("a", rows[:300]), DeleteRecordsTopic("b", rows), DeleteRecordsTopic("c", rows[:1])]
    answer = await world.ask(ApiKey.DELETE_RECORDS, DeleteRecordsRequest(topics))
    assert [(topic.name, len(topic.partitions)) for topic in answer.topics] == [("a", 300), ("b", MANY), ("c", 1)]
    assert [row.partition_index for row in answer.topics[1].partitions] == list(range(MANY))
    await world.node.stop()


async def test_a_topic_that_is_named_twice_is_answered_once() -> None:
    world = OneNode()
    await world.start()
    request = MetadataRequest([MetadataRequestTopic(name=name) for name in ("a", "b", "a")], False)
    assert [topic.name for topic in (await world.ask(ApiKey.METADATA, request)).topics] == ["a", "b"]
    await world.node.stop()


async def test_topics_behind_one_that_is_named_twice_are_created_on_demand_again() -> None:
    world = OneNode()
    node = await world.start()
    topics = CreatableTopic("a", 1, 1), CreatableTopic("a", 1, 1), CreatableTopic("b", 1, 1)
    await node.broker.topic_creation.create(topics)
    await world.ask(ApiKey.DELETE_TOPICS, DeleteTopicsRequest(topics=[DeleteTopicState("b")], timeout_ms=10_000))
    assert (await node.broker.topic_creation.create([topics[2]]))["b"].error_code == 0
    assert set(node.broker.image.topics) == {"a", "b"}
    await world.node.stop()
