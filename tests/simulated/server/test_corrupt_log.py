"""A voter whose metadata log lost its tail logs the corruption, and votes for no candidate without the lost records."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from tests.sim.loop import simulate
from tests.sim.nodes import DATA, SimNodes
from tests.support.server_parts.simulated_waiting import until
from tests.support.thorough import seeds

LOG = f"{DATA}/__cluster_metadata-0/00000000000000000000.log"


@pytest.mark.parametrize("seed", seeds(2, thorough=5))
def test_voter_that_lost_committed_records_votes_for_no_candidate_that_lacks_them(
    seed: int, caplog: pytest.LogCaptureFixture
) -> None:
    """One voter lags and two have a topic. Of those two, one dies and one loses the topic: no leader is elected."""

    async def create(nodes: SimNodes, via: int, name: str) -> None:
        client = nodes.client(via)
        client.use_newest(ApiKey.CREATE_TOPICS)
        response = await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(name, 1, 1)], 5000))
        assert response.topics[0].error_code == ErrorCode.NONE

    async def main() -> None:
        nodes = SimNodes(Random(seed), controllers=3, brokers=1)
        await nodes.up()
        await create(nodes, 3, "first")
        leader = nodes.leader()
        assert leader is not None
        lagging, caught_up = (leader + 1) % 3, (leader + 2) % 3
        await until(lambda: "first" in nodes[lagging].broker.image.topics, 5)
        nodes.crash(lagging)
        size = nodes.nodes[caught_up].disk.size(LOG)
        await create(nodes, 3, "second")
        for node_id in (leader, caught_up):
            nodes.crash(node_id)
        file = nodes.nodes[caught_up].disk.open(LOG)
        file.truncate(size)
        file.sync()
        file.close()
        nodes.launch(lagging)
        nodes.launch(caught_up)
        await asyncio.sleep(15)
        assert nodes.leader() is None
        nodes.launch(leader)
        await nodes.ready()
        await until(lambda: all("second" in nodes[node_id].broker.image.topics for node_id in range(4)), 20)
        assert nodes.problems == []

    simulate(main(), Random(seed))
    messages = [message for message in caplog.messages if "is corrupt" in message]
    assert len(messages) == 1
    assert "will not stand for election until it has fetched the rest" in messages[0]
