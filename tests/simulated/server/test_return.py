"""How soon replicas rejoin the ISR once their broker is back."""

import asyncio
from random import Random

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import create_topics
from tests.sim.loop import simulate
from tests.sim.nodes import SimNodes

TOPICS = 30


def test_replicas_rejoin_the_isr_promptly_after_their_broker_restarts() -> None:
    """The replicas fetch before their broker is eligible for the ISR, and a leader holds an idle fetch for 500 ms."""

    async def main() -> None:
        nodes = SimNodes(Random(5), combined=3)
        await nodes.up()
        client = nodes.client(0)
        client.use_newest(ApiKey.CREATE_TOPICS)
        topics = [create_topics.CreatableTopic(f"t-{number}", 10, 3) for number in range(TOPICS)]
        response = await client.call(ApiKey.CREATE_TOPICS, create_topics.CreateTopicsRequest(topics, 5000))
        assert {topic.error_code for topic in response.topics} == {ErrorCode.NONE}
        await nodes.stop(2)
        nodes.launch(2)
        await nodes.ready(2)
        async with asyncio.timeout(0.25):
            while True:
                await asyncio.sleep(0.01)
                if all(len(partition.isr) == 3 for _, _, partition in nodes[2].broker.image.all_partitions()):
                    return

    simulate(main(), Random(0))
