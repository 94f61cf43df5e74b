"""AlterPartitionReassignments with many partitions: processed in parts, with a single response."""

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartition,
    ReassignableTopic,
)
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_server.active_controller.partition_reassignment import PARTITIONS_PER_PIECE
from tests.support.server_parts.one_node import OneNode

MANY = 2 * PARTITIONS_PER_PIECE + 1
HERE, NOWHERE = (0,), (9,)


def topic(name: str, *replicas: tuple[int, ...]) -> ReassignableTopic:
    return ReassignableTopic(name, [ReassignablePartition(index, brokers) for index, brokers in enumerate(replicas)])


async def test_reassignment_results_keep_the_order_of_the_request() -> None:
    world = OneNode()
    await world.start()
    await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic("one", 1, 1)], timeout_ms=60_000))
    topics = [topic("one", HERE), topic("none", *[HERE] * MANY), topic("empty"), topic("one", NOWHERE)]
    response = await world.call(ApiKey.ALTER_PARTITION_REASSIGNMENTS, AlterPartitionReassignmentsRequest(topics=topics))
    unknown, rejected = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_REPLICA_ASSIGNMENT
    assert [
        (
            topic_result.name,
            [(partition.partition_index, partition.error_code) for partition in topic_result.partitions],
        )
        for topic_result in response.responses
    ] == [
        ("one", [(0, ErrorCode.NONE)]),
        ("none", [(index, unknown) for index in range(MANY)]),
        ("empty", []),
        ("one", [(0, rejected)]),
    ]
    await world.node.stop()
