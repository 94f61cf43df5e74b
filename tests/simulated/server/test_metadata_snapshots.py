"""A node that returns after the quorum has deleted the metadata that it lacks, and a change of kraft.version."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_server.quorum.metadata_log_loader import METADATA_DIRECTORY
from tests.sim.inodes import Temper
from tests.sim.nodes import DATA, SimNodes
from tests.sim.quorum_world import SMALL_LOGS
from tests.support.server_parts.simulated_waiting import until


async def send(nodes: SimNodes, node_id: int, key: int, request):
    client = nodes.client(node_id)
    client.use_newest(key)
    response = await client.call(key, request)
    client.disconnect()
    return response


async def cut_power_and_restart(nodes: SimNodes) -> None:
    for node in nodes.nodes:
        nodes.crash(node.id, power=True, temper=Temper.LOSE)
    await nodes.up()


@pytest.mark.parametrize("shape", [{"combined": 3}, {"combined": 1, "brokers": 1}], ids=["voter", "observer"])
async def test_a_node_behind_the_log_start_installs_the_leaders_snapshot_durably(shape: dict[str, int]) -> None:
    small_pieces = {"controller.quorum.fetch.snapshot.max.bytes": "500"}
    nodes = SimNodes(Random(0), **shape, properties=SMALL_LOGS | small_pieces)
    await nodes.up()
    absent = len(nodes.nodes) - 1
    old_end = nodes[absent].quorum.log.leo
    await nodes.stop(absent)
    for number in range(12):
        topics = [CreatableTopic(f"topic-{number}-{'x' * 200}-{index}", 1, 1) for index in range(3)]
        response = await send(nodes, 0, ApiKey.CREATE_TOPICS, CreateTopicsRequest(topics, 5000))
        assert not any(topic.error_code for topic in response.topics)
        await asyncio.sleep(0.6)
    leader = nodes[nodes.leader()]
    await until(lambda: leader.quorum.log.log_start_offset > old_end + 20, 120)
    expected = {name: topic.topic_id for name, topic in leader.broker.image.topics.items()}
    assert len(expected) == 36

    nodes.launch(absent)
    await nodes.ready(absent)

    def topic_ids():
        return {name: topic.topic_id for name, topic in nodes[absent].broker.image.topics.items()}

    assert topic_ids() == expected
    start = nodes[absent].quorum.log.log_start_offset
    assert start > old_end
    nodes.crash(absent, power=True, temper=Temper.LOSE)
    files = nodes.nodes[absent].disk.list(f"{DATA}/{METADATA_DIRECTORY}")
    assert [name for name in files if name.startswith(f"{start:020}-") and name.endswith(".checkpoint")]
    assert not [name for name in files if name.endswith(".part")]
    nodes.launch(absent)
    await nodes.ready(absent)
    assert topic_ids() == expected


async def test_an_acknowledged_upgrade_of_kraft_version_survives_a_power_cut() -> None:
    nodes = SimNodes(Random(0), combined=3)
    await nodes.up()
    await asyncio.sleep(1)  # each voter tells the leader which versions it supports
    assert nodes[nodes.leader()].controller.kraft_version == 0

    upgrade = UpdateFeaturesRequest(5000, [FeatureUpdateKey("kraft.version", 1)])
    assert not (await send(nodes, 0, ApiKey.UPDATE_FEATURES, upgrade)).error_code
    await cut_power_and_restart(nodes)

    controller = nodes[nodes.leader()].controller
    assert controller.kraft_version == 1
    assert sorted(voter.key.id for voter in controller.voters) == [0, 1, 2]
