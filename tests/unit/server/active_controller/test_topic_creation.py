"""Requests for many topics: decided in parts, answered as one."""

from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.active_controller.topic_creation import TOPICS_A_PIECE
from kcli_server.metadata.controller.topics import MAX_PARTITIONS_A_REQUEST
from tests.support.one_node import OneNode

MANY = 2 * TOPICS_A_PIECE + 1


def wanted(count: int = MANY) -> list[CreatableTopic]:
    return [CreatableTopic(f"t{number:04}", 1, 1) for number in range(count)]


async def create(world: OneNode, topics: list[CreatableTopic], **options: Any) -> dict[str, int]:
    response = await world.ask(ApiKey.CREATE_TOPICS, CreateTopicsRequest(topics, timeout_ms=60_000, **options))
    return {row.name: row.error_code for row in response.topics}


async def test_all_topics_are_created_and_answered_in_the_order_of_the_request() -> None:
    world = OneNode()
    node = await world.start()
    assert list((await create(world, wanted())).items()) == [(topic.name, 0) for topic in wanted()]
    assert set(node.broker.image.topics) == {topic.name for topic in wanted()}
    await world.node.stop()


async def test_the_limit_of_partitions_is_that_of_the_whole_request() -> None:
    world = OneNode()
    await world.start()
    last = CreatableTopic("last", MAX_PARTITIONS_A_REQUEST - MANY + 1, 1)
    assert (await create(world, [*wanted(), last]))["last"] == ErrorCode.POLICY_VIOLATION
    await world.node.stop()


async def test_a_repeated_name_is_refused_anywhere_in_the_request() -> None:
    world = OneNode()
    await world.start()
    answers = await create(world, [*wanted(), wanted(1)[0]])
    assert answers["t0000"] == ErrorCode.INVALID_REQUEST
    assert sum(answers.values()) == ErrorCode.INVALID_REQUEST
    await world.node.stop()


async def test_colliding_names_are_refused_anywhere_in_the_request() -> None:
    """Even if nothing is created, and the controller decides on some topics at a time."""

    world = OneNode()
    await world.start()
    colliding = [CreatableTopic("a.b", 1, 1), *wanted(), CreatableTopic("a_b", 1, 1)]
    assert (await create(world, colliding, validate_only=True))["a_b"] == ErrorCode.INVALID_TOPIC_EXCEPTION
    await world.node.stop()


async def test_topics_are_not_created_if_only_validated() -> None:
    world = OneNode()
    node = await world.start()
    assert set((await create(world, wanted(), validate_only=True)).values()) == {0}
    assert not node.broker.image.topics
    await world.node.stop()
