"""Settings that change while a node runs: what keeps them goes by them at once, and after the next start, too."""

import logging

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_server.node import Node
from tests.support.one_node import OneNode

BROKER = 4
BROKER_LOGGER = 8


async def alter(world: OneNode, kind: int, **values: str) -> int:
    rows = [AlterableConfig(name.replace("_", "."), 0, value) for name, value in values.items()]
    request = IncrementalAlterConfigsRequest([AlterConfigsResource(kind, "0", rows)])
    (answer,) = (await world.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)).responses
    code: int = answer.error_code
    return code


def kept(node: Node) -> tuple[int, int]:
    """How many connections clients may have, and how old records of a topic may get."""
    (limits, _) = (registry.limits for registry in node._listeners._registries.values())
    return limits.max_connections, node.broker.log_settings("any").retention_ms


async def test_they_hold_at_once_and_after_the_next_start() -> None:
    world = OneNode()
    node = await world.start()
    assert await alter(world, BROKER, max_connections="7", log_retention_ms="60000") == 0
    assert kept(node) == (7, 60_000)
    await node.stop()
    assert kept(await world.start()) == (7, 60_000)
    await world.node.stop()


async def test_a_logger_is_set_on_the_node_that_is_asked() -> None:
    world = OneNode()
    await world.start()
    logger = logging.getLogger("kcli_server.log.log_cleaner")
    try:
        assert await alter(world, BROKER_LOGGER, kafka_log_LogCleaner="DEBUG") == 0
        assert logger.level == logging.DEBUG
        assert await alter(world, BROKER_LOGGER, kafka_log_LogCleaner="LOUD") == ErrorCode.INVALID_CONFIG
    finally:
        logger.setLevel(logging.NOTSET)
    await world.node.stop()
