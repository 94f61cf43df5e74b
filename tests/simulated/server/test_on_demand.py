"""Auto-created topics, and the responses that clients get while no controller can create a topic."""

import asyncio
import logging
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import find_coordinator, metadata
from tests.sim.loop import simulate
from tests.sim.nodes import SimNode, SimNodes
from tests.support.server_parts.one_node import OneNode

BROKER = 3
NOTHING_THERE = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def described(nodes: SimNodes, *names: str) -> tuple[dict[str | None, tuple[int, int]], int]:
    """Send a Metadata request. Return each topic's (error code, partition count), and the number of brokers."""
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.METADATA)
    response = await client.call(
        ApiKey.METADATA, metadata.MetadataRequest([metadata.MetadataRequestTopic(name=n) for n in names])
    )
    return {topic.name: (topic.error_code, len(topic.partitions)) for topic in response.topics}, len(response.brokers)


async def created(nodes: SimNodes, name: str) -> None:
    """Repeat Metadata requests until the topic has been auto-created, as clients do."""
    async with asyncio.timeout(10):
        while True:
            if (await described(nodes, name))[0][name][0] == ErrorCode.NONE:
                break
            await asyncio.sleep(0.1)


@pytest.mark.parametrize("way", ["dead", "cut off"])
async def test_metadata_responds_quickly_while_no_controller_is_reachable(way: str) -> None:
    """Java consumers request topic auto-creation, whether or not a controller is available."""

    nodes = SimNodes(Random(0), controllers=3, brokers=1)
    await nodes.up()
    await created(nodes, "known")
    for controller in range(3):
        if way == "dead":
            nodes.crash(controller, power=True)
        else:
            nodes.network.cut(f"node{BROKER}", f"node{controller}")
    loop = asyncio.get_running_loop()
    for _ in range(3):
        began = loop.time()
        assert await described(nodes, "known", "unknown") == ({"known": (0, 1), "unknown": (NOTHING_THERE, 0)}, 1)
        assert loop.time() - began < 0.6


def test_reason_for_coordinator_not_available_is_in_every_response_but_logged_once(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main() -> None:
        world = OneNode(properties="offsets.topic.replication.factor=3\n")
        await world.start()
        request = find_coordinator.FindCoordinatorRequest(coordinator_keys=["g"])
        responses = [await world.call(ApiKey.FIND_COORDINATOR, request) for _ in range(3)]
        errors = {
            (coordinator.error_code, coordinator.error_message)
            for response in responses
            for coordinator in response.coordinators
        }
        assert errors == {(ErrorCode.COORDINATOR_NOT_AVAILABLE, WHY)}
        await world.node.stop()

    logger = "kcli_server.broker.topics.internal_topics"
    with caplog.at_level(logging.WARNING, logger):
        simulate(main())
    messages = [record.getMessage() for record in caplog.records if record.name == logger]
    assert messages == [f"Groups have no coordinator: {WHY}"]


WHY = "__consumer_offsets cannot be created: offsets.topic.replication.factor is 3, and 1 broker is alive"


class SixPartitions(SimNodes):
    def config(self, node: SimNode) -> str:
        return super().config(node) + ("num.partitions=6\n" if node.id == BROKER else "")


async def test_auto_created_topic_uses_num_partitions_of_the_requested_broker() -> None:
    nodes = SixPartitions(Random(0), controllers=3, brokers=1)
    await nodes.up()
    await created(nodes, "t")
    assert (await described(nodes, "t"))[0] == {"t": (0, 6)}
