"""ElectLeaders with many partitions: processed in parts, with a single response."""

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.elect_leaders import ElectLeadersRequest, ElectLeadersResponse, TopicPartitions
from kcli_server.active_controller.requested_elections import PARTITIONS_PER_PIECE
from tests.support.server_parts.one_node import OneNode

MANY = 2 * PARTITIONS_PER_PIECE + 1
PREFERRED, NONSENSE = 0, 7
NEEDLESS, UNKNOWN = ErrorCode.ELECTION_NOT_NEEDED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


def errors_by_topic(response: ElectLeadersResponse) -> dict[str, list[tuple[int, int]]]:
    return {
        topic.topic: [(partition.partition_id, partition.error_code) for partition in topic.partition_result]
        for topic in response.replica_election_results
    }


async def test_elect_leaders_results_keep_the_order_of_the_request() -> None:
    world = OneNode()
    await world.start()
    topics = [CreatableTopic("large", MANY, 1), CreatableTopic("small", 1, 1)]
    await world.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest(topics))
    named = [
        TopicPartitions("large", list(range(MANY + 1))),
        TopicPartitions("none", [0]),
        TopicPartitions("small", [0]),
    ]
    response = await world.call(ApiKey.ELECT_LEADERS, ElectLeadersRequest(PREFERRED, named))
    assert errors_by_topic(response) == {
        "large": [*((index, NEEDLESS) for index in range(MANY)), (MANY, UNKNOWN)],
        "none": [(0, UNKNOWN)],
        "small": [(0, NEEDLESS)],
    }
    assert errors_by_topic(await world.call(ApiKey.ELECT_LEADERS, ElectLeadersRequest(PREFERRED, None))) == {
        "large": [],
        "small": [],
    }
    with pytest.raises(Rejected, match="Unknown election type"):
        await world.call(ApiKey.ELECT_LEADERS, ElectLeadersRequest(NONSENSE, None))
    await world.node.stop()
