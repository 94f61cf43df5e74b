"""Dynamic broker configs take effect at once, and also after the next start."""

import logging

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from kcli_server.node import Node
from tests.support.server_parts.one_node import OneNode

BROKER = 4
BROKER_LOGGER = 8


async def alter(world: OneNode, kind: int, **values: str) -> int:
    configs = [AlterableConfig(name.replace("_", "."), 0, value) for name, value in values.items()]
    request = IncrementalAlterConfigsRequest([AlterConfigsResource(kind, "0", configs)])
    (result,) = (await world.call(ApiKey.INCREMENTAL_ALTER_CONFIGS, request)).responses
    code: int = result.error_code
    return code


def effective_limits(node: Node) -> tuple[int, int]:
    """Return the connection limit and the topic retention time that the node is using."""
    (limits, _) = (registry.limits for registry in node._listeners._registries.values())
    return limits.max_connections, node.broker.log_configs("any").retention_ms


async def test_dynamic_broker_configs_apply_at_once_and_after_a_restart() -> None:
    world = OneNode()
    node = await world.start()
    assert await alter(world, BROKER, max_connections="7", log_retention_ms="60000") == 0
    assert effective_limits(node) == (7, 60_000)
    await node.stop()
    assert effective_limits(await world.start()) == (7, 60_000)
    await world.node.stop()


async def test_broker_logger_level_is_set_on_the_node_that_gets_the_request() -> None:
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
