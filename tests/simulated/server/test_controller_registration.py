"""Controllers that are unregistered, or cannot register yet (KIP-919)."""

import asyncio
from random import Random

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.unregister_controller import UnregisterControllerRequest
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_server.model.features import LEVELS, METADATA_VERSION
from tests.sim.doors import BIRTH_MS
from tests.sim.loop import simulate
from tests.sim.new_cluster import write_first_snapshot
from tests.sim.nodes import DATA, SimNodes

BROKER = 3


async def request(nodes: SimNodes, key: int, message: object) -> ErrorCode:
    """Send a request through the broker, wait for the metadata to propagate, and return the error code."""
    client = nodes.client(BROKER)
    client.use_newest(key)
    response = await client.call(key, message)
    await asyncio.sleep(2)
    return ErrorCode(response.error_code)


def test_unregistered_controller_registers_again_only_if_running() -> None:
    async def main() -> None:
        nodes = SimNodes(Random(0), controllers=3, brokers=1)
        await nodes.up()
        follower = next(voter for voter in nodes.voters if voter != nodes.leader())
        unregistration = UnregisterControllerRequest(follower)
        assert await request(nodes, ApiKey.UNREGISTER_CONTROLLER, unregistration) == ErrorCode.NONE
        assert follower in nodes[BROKER].broker.image.controllers

        await nodes.stop(follower)
        assert await request(nodes, ApiKey.UNREGISTER_CONTROLLER, unregistration) == ErrorCode.NONE
        assert follower not in nodes[BROKER].broker.image.controllers
        assert (
            await request(nodes, ApiKey.UNREGISTER_CONTROLLER, unregistration) == ErrorCode.CONTROLLER_ID_NOT_REGISTERED
        )

    simulate(main(), Random(0))


def test_controllers_of_an_old_metadata_version_register_after_its_upgrade() -> None:
    async def main() -> None:
        nodes = SimNodes(Random(0), controllers=3, brokers=1)
        for node in nodes.nodes:
            write_first_snapshot(node.disk, DATA, BIRTH_MS, LEVELS["3.6-IV2"])
        await nodes.up()
        assert not nodes[BROKER].broker.image.controllers

        upgrade = UpdateFeaturesRequest(5000, [FeatureUpdateKey(METADATA_VERSION, LEVELS["3.7-IV0"])])
        assert await request(nodes, ApiKey.UPDATE_FEATURES, upgrade) == ErrorCode.NONE
        assert set(nodes[BROKER].broker.image.controllers) == {0, 1, 2}

    simulate(main(), Random(0))
