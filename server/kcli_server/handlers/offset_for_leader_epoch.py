"""OffsetForLeaderEpoch (key 23): the end offset of a leader epoch, by which a client finds where two logs diverge.

The response has the largest epoch up to the requested one, and the offset after its last record; -1 for both if this
log does not have that epoch yet.

Errors: FENCED_LEADER_EPOCH, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, UNKNOWN_LEADER_EPOCH,
UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-101, KIP-279, KIP-320.
"""

from kcli_protocol.errors import Rejected
from kcli_protocol.messages.offset_for_leader_epoch import (
    EpochEndOffset,
    OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition,
    OffsetForLeaderTopicResult,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests.request_slices import in_slices
from kcli_server.request_context import RequestContext


@in_slices("topics", within="partitions")
def handle(broker: Broker, ctx: RequestContext, request: OffsetForLeaderEpochRequest) -> OffsetForLeaderEpochResponse:
    return OffsetForLeaderEpochResponse(
        topics=[
            OffsetForLeaderTopicResult(
                topic.topic, [_find(broker, topic.topic, requested) for requested in topic.partitions]
            )
            for topic in request.topics
        ]
    )


def _find(broker: Broker, topic: str, requested: OffsetForLeaderPartition) -> EpochEndOffset:
    try:
        partition = broker.partition(topic, requested.partition)
        partition.require_leader(requested.current_leader_epoch)
    except Rejected as e:
        return EpochEndOffset(e.code, requested.partition)
    log = partition.log
    return EpochEndOffset(0, requested.partition, *log.epochs.end_offset_for(requested.leader_epoch, log.leo))
