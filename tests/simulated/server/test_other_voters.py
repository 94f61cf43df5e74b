"""A controller whose controller.quorum.voters differs from the others' is reported, and the others keep working."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from tests.sim.loop import simulate
from tests.sim.nodes import CONTROLLER_PORT, SimNode, SimNodes

ALONE = 2


class Divided(SimNodes):
    """A cluster in which node 2 is configured as the only voter."""

    def config(self, node: SimNode) -> str:
        text = super().config(node)
        if node.id != ALONE:
            return text
        lines = [line for line in text.splitlines() if not line.startswith("controller.quorum.voters=")]
        return "\n".join([*lines, f"controller.quorum.voters={ALONE}@{node.host}:{CONTROLLER_PORT}", ""])


@pytest.mark.parametrize("seed", range(4))
def test_controller_configured_as_sole_voter_does_not_depose_the_leader(
    seed: int, caplog: pytest.LogCaptureFixture
) -> None:
    async def create(nodes: SimNodes, name: str) -> None:
        client = nodes.client(3)
        client.use_newest(ApiKey.CREATE_TOPICS)
        response = await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(name, 1, 1)], 5000))
        assert response.topics[0].error_code == ErrorCode.NONE

    async def main() -> None:
        nodes = Divided(Random(seed), controllers=3, brokers=1)
        for node_id in (0, 1, 3):
            nodes.launch(node_id)
        await nodes.ready(0, 1, 3)
        leader = nodes.leader()
        assert leader is not None
        epoch = nodes[leader].quorum.core.epoch
        for number in range(3):  # each restart raises its epoch
            nodes.launch(ALONE)
            await asyncio.sleep(6)
            await create(nodes, f"topic-{number}")
            assert (nodes[leader].controller.active, nodes[leader].quorum.core.epoch) == (True, epoch)
            nodes.crash(ALONE)

    simulate(main(), Random(seed))
    messages = {message for message in caplog.messages if "controller.quorum.voters of node 2 lists 2" in message}
    assert len(messages) == 1
