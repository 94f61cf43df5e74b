"""GetReplicaLogInfo (key 10966): the log ends of replicas on this broker, for a controller that needs a leader.

Leaders and followers respond alike. `current_leader_epoch` is the latest epoch that this broker knows: while it is
older than the controller's, the log may still change.

Errors, per partition: KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION.
Source: KIP-966, part 2.
"""

from uuid import UUID

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.get_replica_log_info import (
    GetReplicaLogInfoRequest,
    GetReplicaLogInfoResponse,
    PartitionLogInfo,
    TopicPartitionLogInfo,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.partitions.partition import Partition
from kcli_server.request_context import RequestContext

MAX_PARTITIONS = 1000  # in one response, as KIP-966 has it
UNKNOWN = -1


def handle(broker: Broker, ctx: RequestContext, request: GetReplicaLogInfoRequest) -> GetReplicaLogInfoResponse:
    response = GetReplicaLogInfoResponse(broker_epoch=broker.broker_epoch)
    room, topics = MAX_PARTITIONS, []
    for topic in request.topic_partitions or ():
        indexes = topic.partitions[:room]
        response.truncated |= len(indexes) < len(topic.partitions)
        room -= len(indexes)
        if indexes:
            infos = [_log_info_or_error(broker, topic.topic_id, index) for index in indexes]
            topics.append(TopicPartitionLogInfo(topic.topic_id, infos))
    response.topic_partition_log_info_list = topics
    return response


def _log_info_or_error(broker: Broker, topic_id: UUID, index: int) -> PartitionLogInfo:
    try:
        partition = broker.partition(topic_id, index)
        if partition.log.failed:
            raise Rejected(ErrorCode.KAFKA_STORAGE_ERROR)
    except Rejected as e:
        return PartitionLogInfo(index, UNKNOWN, UNKNOWN, UNKNOWN, e.code)
    return log_info(partition)


def log_info(partition: Partition) -> PartitionLogInfo:
    end, epochs = partition.leo, partition.log.epochs
    # A leader that has written nothing has no record of its own epoch.
    last = epochs.epoch_of(end - 1) if end > partition.log_start_offset else epochs.latest
    return PartitionLogInfo(partition.index, UNKNOWN if last is None else last, partition.leader_epoch, end)
