"""Directories that are cordoned while their broker runs (KIP-1066)."""

import asyncio

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_configs
from kcli_protocol.messages.alter_replica_log_dirs import (
    AlterReplicaLogDir,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirTopic,
)
from kcli_protocol.messages.create_topics import CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest
from kcli_server.model.features import CORDONED_SINCE
from tests.support.server_parts.one_node import OneNode

BROKER, SET = 4, 0
ACCEPTED = (ErrorCode.NONE, None)


async def start_with_two_directories() -> OneNode:
    world = OneNode(properties="log.dirs=/data,/more")
    world.format_directory("/more")
    await world.start()
    return world


async def cordon(world: OneNode, paths: str, *, controller: bool = False) -> tuple[int, str | None]:
    resource = AlterConfigsResource(BROKER, "0", [AlterableConfig("cordoned.log.dirs", SET, paths)])
    (result,) = (
        await world.call(
            ApiKey.INCREMENTAL_ALTER_CONFIGS, IncrementalAlterConfigsRequest([resource]), controller=controller
        )
    ).responses
    return result.error_code, result.error_message


async def create(world: OneNode, name: str) -> int:
    (result,) = (await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic(name, 1, 1)]))).topics
    return result.error_code


async def move(world: OneNode, topic: str, path: str) -> int:
    request = AlterReplicaLogDirsRequest([AlterReplicaLogDir(path, [AlterReplicaLogDirTopic(topic, [0])])])
    return (await world.call(ApiKey.ALTER_REPLICA_LOG_DIRS, request)).results[0].partitions[0].error_code


async def test_cordon_is_in_effect_when_the_config_change_returns() -> None:
    world = OneNode()
    node = await world.start()
    began_ms = world.clock.now_ms()
    assert await cordon(world, "*") == ACCEPTED
    assert world.clock.now_ms() - began_ms < 500, "it does not wait for the next regular heartbeat"
    (broker,) = node.broker.image.brokers.values()
    assert broker.cordoned_directories == broker.directories
    (described,) = (await world.call(ApiKey.DESCRIBE_LOG_DIRS, DescribeLogDirsRequest())).results
    assert described.is_cordoned
    assigned = CreatableTopic("orders", -1, -1, [CreatableReplicaAssignment(0, [0])])
    (rejection,) = (await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([assigned]))).topics
    assert (
        rejection.error_message
        == "The manual partition assignment includes broker 0, but all its log directories are cordoned."
    )

    await world.call(
        ApiKey.ALTER_CONFIGS, alter_configs.AlterConfigsRequest([alter_configs.AlterConfigsResource(BROKER, "0", [])])
    )
    assert await create(world, "orders") == ErrorCode.NONE
    await world.node.stop()


async def test_no_replica_is_moved_into_a_cordoned_directory() -> None:
    world = await start_with_two_directories()
    await cordon(world, "/more")
    await create(world, "orders")
    assert await move(world, "orders", "/more") == ErrorCode.INVALID_REPLICA_ASSIGNMENT
    assert await move(world, "not-there-yet", "/more") == ErrorCode.INVALID_REPLICA_ASSIGNMENT
    await cordon(world, "/data")
    assert await move(world, "orders", "/more") == ErrorCode.NONE
    await world.node.stop()


async def test_cordoned_log_dirs_can_only_be_reduced_through_a_controller() -> None:
    world = await start_with_two_directories()
    rejection = (
        ErrorCode.INVALID_CONFIG,
        "When updating cordoned.log.dirs via controllers,  the new value must be a subset of the current "
        "configuration value.",
    )
    assert await cordon(world, "/more", controller=True) == rejection
    assert await cordon(world, "/data, /more") == ACCEPTED
    assert await cordon(world, "/more", controller=True) == ACCEPTED
    assert await cordon(world, "/data,/more", controller=True) == rejection
    assert await cordon(world, "", controller=True) == ACCEPTED
    await world.node.stop()


async def test_cordoned_log_dirs_requires_metadata_version_4_3() -> None:
    world = OneNode(properties="cordoned.log.dirs=*", metadata_version=CORDONED_SINCE - 1)
    await world.start()
    assert await cordon(world, "*") == (
        ErrorCode.INVALID_CONFIG,
        "The cordoned.log.dirs configuration value cannot be set because it requires metadata.version >= 4.3-IV0",
    )
    assert await create(world, "before") == ErrorCode.NONE

    upgrade = UpdateFeaturesRequest(10_000, [FeatureUpdateKey("metadata.version", CORDONED_SINCE)])
    assert not (await world.call(ApiKey.UPDATE_FEATURES, upgrade)).error_code
    await asyncio.sleep(0.2)
    assert await create(world, "after") == ErrorCode.INVALID_REPLICATION_FACTOR
    await world.node.stop()
