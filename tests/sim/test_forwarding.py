"""What a broker hands on to the active controller, while that one is slow, is lost, or gives its place to another."""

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
    await create(nodes, "first")  # the connection is there
    return nodes


async def create(nodes: SimNodes, *names: str) -> list[tuple[str, ErrorCode, str | None]]:
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.CREATE_TOPICS)
    rows = [create_topics.CreatableTopic(name, 1, 1) for name in names]
    answer = await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(rows, 30_000))
    return [(row.name, ErrorCode(row.error_code), row.error_message) for row in answer.topics]


async def delete(nodes: SimNodes, name: str) -> ErrorCode:
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.DELETE_TOPICS)
    rows = [delete_topics.DeleteTopicState(name)]
    answer = await client.call(ApiKey.DELETE_TOPICS, delete_topics.DeleteTopicsRequest(topics=rows, timeout_ms=30_000))
    return ErrorCode(answer.responses[0].error_code)


async def without_its_answer(nodes: SimNodes, asked: "asyncio.Task[object]", done: str, *, there: bool) -> None:
    """Kill the controller when it has done what `asked` asks; its answer, and the news of it, never get through."""
    leader = nodes.leader()
    assert leader is not None
    nodes.network.cut(f"node{leader}", f"node{BROKER}")
    async with asyncio.timeout(10):
        while True:
            await asyncio.sleep(0.001)
            if (done in nodes[leader].broker.image.topics) == there:
                break
    assert not asked.done()
    nodes.crash(leader, power=True)


async def test_a_create_that_was_carried_out_by_a_controller_now_dead_is_not_called_a_repetition() -> None:
    nodes = await cluster()
    task = asyncio.create_task(create(nodes, "t"))
    await without_its_answer(nodes, task, "t", there=True)
    assert await task == [("t", ErrorCode.REQUEST_TIMED_OUT, WHY)]
    assert await create(nodes, "t", "u") == [
        ("t", ErrorCode.TOPIC_ALREADY_EXISTS, "Topic 't' already exists."),
        ("u", ErrorCode.NONE, None),
    ]


async def test_a_delete_that_was_carried_out_by_a_controller_now_dead_does_not_fail_with_an_unknown_topic() -> None:
    nodes = await cluster()
    await create(nodes, "t")
    task = asyncio.create_task(delete(nodes, "t"))
    await without_its_answer(nodes, task, "t", there=False)
    assert await task == ErrorCode.REQUEST_TIMED_OUT
    assert await delete(nodes, "t") == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_a_create_that_never_reached_the_controller_is_just_made_by_the_next_one() -> None:
    nodes = await cluster()
    leader = nodes.leader()
    assert leader is not None
    nodes.network.cut(f"node{BROKER}", f"node{leader}")
    task = asyncio.create_task(create(nodes, "t"))
    await asyncio.sleep(1)
    nodes.crash(leader)
    nodes.network.mend()
    assert await task == [("t", ErrorCode.NONE, None)]


async def test_a_controller_that_is_deposed_while_it_creates_leaves_it_to_the_next() -> None:
    """Its own half is never committed, so that the client hears nothing of it."""

    nodes = await cluster()
    leader = nodes.leader()
    assert leader is not None
    for voter in nodes.voters:
        if voter != leader:
            nodes.network.cut(f"node{leader}", f"node{voter}")
            nodes.network.cut(f"node{voter}", f"node{leader}")
    assert await create(nodes, "t") == [("t", ErrorCode.NONE, None)]
    nodes.network.mend()
