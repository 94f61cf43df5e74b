"""Feature levels: those of later releases, and an upgrade while the cluster serves clients."""

import asyncio
from random import Random

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_server.log.meta_properties import UnusableDirectory
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.metadata_records import FeatureLevelRecord
from kcli_server.model.features import LEVELS, METADATA_VERSION, SHARE_VERSION, defaults
from kcli_server.node import CannotStart
from tests.sim.doors import BIRTH_MS
from tests.sim.loop import simulate
from tests.sim.new_cluster import write_first_snapshot
from tests.sim.nodes import DATA, SimNodes
from tests.sim.one_partition import BROKERS, Three
from tests.support.server_parts.one_node import OneNode

AFTER_4_4 = "It needs a release of Apache Kafka after 4.4, or a kcli that mirrors it."
NEEDS_4_5 = (
    "metadata.version is 4.5-IV0 (34), and this node supports up to 4.4-IV2 (33). "
    "It needs Apache Kafka 4.5 or later, or a kcli that mirrors it."
)


async def test_node_too_old_for_its_log_directory_reports_the_required_version() -> None:
    with pytest.raises(UnusableDirectory) as rejected:
        await OneNode(metadata_version=LEVELS["4.5-IV0"]).start()
    assert str(rejected.value) == f"This node is too old for /data: its {NEEDS_4_5}"


@pytest.mark.parametrize(
    ("feature", "level", "reason"),
    [
        (METADATA_VERSION, 34, NEEDS_4_5),
        (METADATA_VERSION, 40, f"metadata.version is 40, and this node supports up to 4.4-IV2 (33). {AFTER_4_4}"),
        (SHARE_VERSION, 3, f"share.version is 3, and this node supports up to 2. {AFTER_4_4}"),
        ("future.version", 1, f"future.version is 1, and this node does not have that feature. {AFTER_4_4}"),
    ],
)
async def test_node_too_old_for_its_cluster_reports_the_required_version(feature: str, level: int, reason: str) -> None:
    world = OneNode()
    node = await world.start()
    await node.controller.decide(lambda image: ControllerResult((FeatureLevelRecord(feature, level),), None))
    await node.stop()
    with pytest.raises((CannotStart, Rejected)) as rejected:
        await world.start()
    assert str(rejected.value).endswith(f"This node is too old for its cluster, whose {reason}")


def test_feature_levels_survive_restarts_and_can_be_upgraded_online() -> None:
    previous, latest = defaults(LEVELS["4.3-IV0"]), defaults(LEVELS["4.4-IV2"])

    async def restart_all(nodes: SimNodes) -> None:
        for node in nodes.nodes:
            await nodes.stop(node.id)
            nodes.launch(node.id)
            await nodes.ready(node.id)

    async def main() -> None:
        three = Three()
        nodes = three.nodes
        write_first_snapshot(nodes.nodes[0].disk, DATA, BIRTH_MS, LEVELS["4.3-IV0"])
        await three.up()
        await three.write("a")
        await restart_all(nodes)
        assert [nodes[broker].broker.image.features for broker in BROKERS] == [previous] * 3

        client = nodes.client(1)
        client.use_newest(ApiKey.UPDATE_FEATURES)
        request = UpdateFeaturesRequest(5000, [FeatureUpdateKey(*feature) for feature in latest.items()])
        response, _ = await asyncio.gather(client.call(ApiKey.UPDATE_FEATURES, request), three.write("b"))
        assert not response.error_code, response
        await three.whole("a", "b")
        assert [nodes[broker].broker.image.features for broker in BROKERS] == [latest] * 3

    simulate(main(), Random(0))
