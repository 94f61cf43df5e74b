"""DescribeProducers (key 61): the producers known to a replica, with epochs, sequence numbers and open transactions.

Followers respond, too, so that administrators can find hanging transactions in their logs.
Errors: INVALID_TOPIC_EXCEPTION, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER (this broker has no replica),
UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-664.
"""

from kcli_protocol.errors import Rejected
from kcli_protocol.messages.describe_producers import (
    DescribeProducersRequest,
    DescribeProducersResponse,
    PartitionResponse,
    ProducerState,
    TopicResponse,
)
from kcli_server.background.loop_turns import ENTRIES_PER_TURN
from kcli_server.broker.broker import Broker
from kcli_server.model import topic_names
from kcli_server.request_context import RequestContext

A_TURN = 500  # partitions per turn of the event loop


async def handle(broker: Broker, ctx: RequestContext, request: DescribeProducersRequest) -> DescribeProducersResponse:
    response = DescribeProducersResponse(topics=(topics := []))
    for topic in request.topics:
        topics.append(TopicResponse(topic.name, partitions := []))
        for index in topic.partition_indexes:
            await broker.loop_turns.next_turn(ENTRIES_PER_TURN // A_TURN)
            partitions.append(_describe(broker, topic.name, index))
    return response


def _describe(broker: Broker, topic: str, index: int) -> PartitionResponse:
    try:
        topic_names.check(topic)
        partition = broker.partition(topic, index)
        partition.require_replica()
    except Rejected as e:
        words = None if topic in broker.image.topics else e.code.words
        return PartitionResponse(index, e.code, e.message or words)
    return PartitionResponse(
        index, active_producers=[ProducerState(*producer) for producer in partition.log.producers.describe()]
    )
