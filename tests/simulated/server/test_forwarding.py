"""Requests that a broker forwards to the active controller, while that controller is slow, lost or replaced."""

import asyncio
from random import Random

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import create_topics, delete_topics
from kcli_server.broker.membership.repeated_requests import WHY
from tests.sim.nodes import SimNodes

BROKER = 3


async def cluster() -> SimNodes:
    nodes = SimNodes(Random(0), controllers=3, brokers=1)
    await nodes.up()
    await create(nodes, "first")  # establishes the connection to the controller
    return nodes


async def create(nodes: SimNodes, *names: str) -> list[tuple[str, ErrorCode, str | None]]:
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.CREATE_TOPICS)
    topics = [create_topics.CreatableTopic(name, 1, 1) for name in names]
    response = await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(topics, 30_000))
    return [(topic.name, ErrorCode(topic.error_code), topic.error_message) for topic in response.topics]


async def delete(nodes: SimNodes, name: str) -> ErrorCode:
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.DELETE_TOPICS)
    topics = [delete_topics.DeleteTopicState(name)]
    response = await client.call(
        ApiKey.DELETE_TOPICS, delete_topics.DeleteTopicsRequest(topics=topics, timeout_ms=30_000)
    )
    return ErrorCode(response.responses[0].error_code)


async def kill_controller_before_response(
    nodes: SimNodes, request: asyncio.Task[object], topic: str, *, exists: bool
) -> None:
    """Kill the controller once it has applied `request`; neither its response nor the metadata reaches the broker."""
    leader = nodes.leader()
    assert leader is not None
    nodes.network.cut(f"node{leader}", f"node{BROKER}")
    async with asyncio.timeout(10):
        while True:
            await asyncio.sleep(0.001)
            if (topic in nodes[leader].broker.image.topics) == exists:
                break
    assert not request.done()
    nodes.crash(leader, power=True)


async def test_create_topics_times_out_if_the_controller_dies_after_creating_the_topic() -> None:
    nodes = await cluster()
    task = asyncio.create_task(create(nodes, "t"))
    await kill_controller_before_response(nodes, task, "t", exists=True)
    assert await task == [("t", ErrorCode.REQUEST_TIMED_OUT, WHY)]
    assert await create(nodes, "t", "u") == [
        ("t", ErrorCode.TOPIC_ALREADY_EXISTS, "Topic 't' already exists."),
        ("u", ErrorCode.NONE, None),
    ]


async def test_delete_topics_times_out_if_the_controller_dies_after_deleting_the_topic() -> None:
    nodes = await cluster()
    await create(nodes, "t")
    task = asyncio.create_task(delete(nodes, "t"))
    await kill_controller_before_response(nodes, task, "t", exists=False)
    assert await task == ErrorCode.REQUEST_TIMED_OUT
    assert await delete(nodes, "t") == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_create_topics_that_never_arrived_is_retried_on_the_next_controller() -> None:
    nodes = await cluster()
    leader = nodes.leader()
    assert leader is not None
    nodes.network.cut(f"node{BROKER}", f"node{leader}")
    task = asyncio.create_task(create(nodes, "t"))
    await asyncio.sleep(1)
    nodes.crash(leader)
    nodes.network.mend()
    assert await task == [("t", ErrorCode.NONE, None)]


async def test_create_topics_on_a_deposed_controller_is_retried_on_the_next() -> None:
    """The deposed controller's records are never committed, so the client sees no error."""

    nodes = await cluster()
    leader = nodes.leader()
    assert leader is not None
    for voter in nodes.voters:
        if voter != leader:
            nodes.network.cut(f"node{leader}", f"node{voter}")
            nodes.network.cut(f"node{voter}", f"node{leader}")
    assert await create(nodes, "t") == [("t", ErrorCode.NONE, None)]
    nodes.network.mend()
