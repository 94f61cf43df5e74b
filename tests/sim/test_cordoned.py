"""A directory that is cordoned while its broker runs."""

import asyncio

from kcli_protocol.messages.create_topics import CreatableReplicaAssignment, CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsRequest
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)
from tests.support.one_node import OneNode

CREATE_TOPICS, DESCRIBE_LOG_DIRS, ALTER = 19, 35, 44


async def test_the_controller_hears_of_it() -> None:
    world = OneNode()
    node = await world.start()
    change = AlterableConfig("cordoned.log.dirs", 0, "*")
    await world.ask(ALTER, IncrementalAlterConfigsRequest([AlterConfigsResource(4, "0", [change])]))
    await asyncio.sleep(5)
    (broker,) = node.broker.image.brokers.values()
    assert broker.cordoned_directories == broker.directories
    (described,) = (await world.ask(DESCRIBE_LOG_DIRS, DescribeLogDirsRequest())).results
    assert described.is_cordoned
    assigned = CreatableTopic("orders", -1, -1, [CreatableReplicaAssignment(0, [0])])
    (refusal,) = (await world.ask(CREATE_TOPICS, CreateTopicsRequest([assigned]))).topics
    assert (
        refusal.error_message
        == "The manual partition assignment includes broker 0, but all its log directories are cordoned."
    )
    await world.node.stop()
