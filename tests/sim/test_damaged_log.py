"""A metadata log that was cut in the middle: its node elects nobody who lacks what it had, and says so."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from tests.sim.loop import simulate
from tests.sim.nodes import DATA, SimNodes
from tests.support.simulated_waiting import until
from tests.support.thorough import seeds

LOG = f"{DATA}/__cluster_metadata-0/00000000000000000000.log"


@pytest.mark.parametrize("seed", seeds(2, thorough=5))
def test_a_voter_with_a_damaged_log_leaves_nobody_without_what_was_acknowledged(
    seed: int, caplog: pytest.LogCaptureFixture
) -> None:
    """One voter lags, two have a topic. Of those one dies, and one loses the topic: the two that are left must wait."""

    async def create(nodes: SimNodes, ask: int, name: str) -> None:
        client = nodes.client(ask)
        client.use_newest(ApiKey.CREATE_TOPICS)
        answer = await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(name, 1, 1)], 5000))
        assert answer.topics[0].error_code == ErrorCode.NONE

    async def main() -> None:
        nodes = SimNodes(Random(seed), controllers=3, brokers=1)
        await nodes.up()
        await create(nodes, 3, "first")
        leader = nodes.leader()
        assert leader is not None
        lags, has = (leader + 1) % 3, (leader + 2) % 3
        await until(lambda: "first" in nodes[lags].broker.image.topics, 5)
        nodes.crash(lags)
        size = nodes.nodes[has].disk.size(LOG)
        await create(nodes, 3, "second")
        for each in (leader, has):
            nodes.crash(each)
        file = nodes.nodes[has].disk.open(LOG)
        file.truncate(size)
        file.sync()
        file.close()
        nodes.launch(lags)
        nodes.launch(has)
        await asyncio.sleep(15)
        assert nodes.leader() is None
        nodes.launch(leader)
        await nodes.ready()
        await until(lambda: all("second" in nodes[each].broker.image.topics for each in range(4)), 20)
        assert nodes.problems == []

    simulate(main(), Random(seed))
    messages = [message for message in caplog.messages if "is corrupt" in message]
    assert len(messages) == 1
    assert "will not stand for election until it has fetched the rest" in messages[0]
