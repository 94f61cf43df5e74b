"""Topics that are there since somebody asked for them, and what clients are told while no controller makes any."""

import asyncio
import logging
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import find_coordinator, metadata
from tests.sim.loop import simulate
from tests.sim.nodes import SimNode, SimNodes
from tests.support.one_node import OneNode

BROKER = 3
NOTHING_THERE = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def described(nodes: SimNodes, *names: str) -> tuple[dict[str | None, tuple[int, int]], int]:
    """Each topic's error and number of partitions, and how many brokers there are."""
    client = nodes.client(BROKER)
    client.use_newest(ApiKey.METADATA)
    answer = await client.call(
        ApiKey.METADATA, metadata.MetadataRequest([metadata.MetadataRequestTopic(name=n) for n in names])
    )
    return {row.name: (row.error_code, len(row.partitions)) for row in answer.topics}, len(answer.brokers)


async def created(nodes: SimNodes, name: str) -> None:
    """Ask until it is there, as clients do."""
    async with asyncio.timeout(10):
        while True:
            if (await described(nodes, name))[0][name][0] == ErrorCode.NONE:
                break
            await asyncio.sleep(0.1)


@pytest.mark.parametrize("way", ["dead", "cut off"])
async def test_metadata_waits_for_no_controller(way: str) -> None:
    """Java's consumers ask for topics to be created, whoever is there to do so."""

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


def test_why_there_is_no_coordinator_is_reported_and_logged_once(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        world = OneNode(properties="offsets.topic.replication.factor=3\n")
        await world.start()
        request = find_coordinator.FindCoordinatorRequest(coordinator_keys=["g"])
        answers = [await world.ask(ApiKey.FIND_COORDINATOR, request) for _ in range(3)]
        errors = {(row.error_code, row.error_message) for answer in answers for row in answer.coordinators}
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


async def test_a_topic_that_was_asked_for_is_as_the_asked_brokers_file_has_it() -> None:
    nodes = SixPartitions(Random(0), controllers=3, brokers=1)
    await nodes.up()
    await created(nodes, "t")
    assert (await described(nodes, "t"))[0] == {"t": (0, 6)}
