"""CreateTopics with many topics: processed in parts, with a single response."""

from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.active_controller.topic_creation import TOPICS_PER_PIECE
from kcli_server.metadata.controller.topics import MAX_PARTITIONS_PER_REQUEST
from tests.support.server_parts.one_node import OneNode

MANY = 2 * TOPICS_PER_PIECE + 1


def new_topics(count: int = MANY) -> list[CreatableTopic]:
    return [CreatableTopic(f"t{number:04}", 1, 1) for number in range(count)]


async def create(world: OneNode, topics: list[CreatableTopic], **options: Any) -> dict[str, int]:
    response = await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest(topics, timeout_ms=60_000, **options))
    return {topic.name: topic.error_code for topic in response.topics}


async def test_create_topics_creates_all_and_responds_in_request_order() -> None:
    world = OneNode()
    node = await world.start()
    assert list((await create(world, new_topics())).items()) == [(topic.name, 0) for topic in new_topics()]
    assert set(node.broker.image.topics) == {topic.name for topic in new_topics()}
    await world.node.stop()


async def test_create_topics_partition_limit_applies_to_the_whole_request() -> None:
    world = OneNode()
    await world.start()
    last = CreatableTopic("last", MAX_PARTITIONS_PER_REQUEST - MANY + 1, 1)
    assert (await create(world, [*new_topics(), last]))["last"] == ErrorCode.POLICY_VIOLATION
    await world.node.stop()


async def test_duplicate_topic_name_is_rejected_anywhere_in_the_request() -> None:
    world = OneNode()
    await world.start()
    errors = await create(world, [*new_topics(), new_topics(1)[0]])
    assert errors["t0000"] == ErrorCode.INVALID_REQUEST
    assert sum(errors.values()) == ErrorCode.INVALID_REQUEST
    await world.node.stop()


async def test_colliding_topic_names_are_rejected_anywhere_in_the_request() -> None:
    """The collision is found even with validate_only, though the controller processes only some topics at a time."""

    world = OneNode()
    await world.start()
    colliding = [CreatableTopic("a.b", 1, 1), *new_topics(), CreatableTopic("a_b", 1, 1)]
    assert (await create(world, colliding, validate_only=True))["a_b"] == ErrorCode.INVALID_TOPIC_EXCEPTION
    await world.node.stop()


async def test_create_topics_with_validate_only_creates_nothing() -> None:
    world = OneNode()
    node = await world.start()
    assert set((await create(world, new_topics(), validate_only=True)).values()) == {0}
    assert not node.broker.image.topics
    await world.node.stop()
