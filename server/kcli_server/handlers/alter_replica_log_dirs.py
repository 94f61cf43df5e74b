"""AlterReplicaLogDirs (key 34): move replicas to other log directories of this broker.

A response without an error means that a move has begun, or was cancelled because the replica is in that directory.
DescribeLogDirs returns its progress. The directory for a replica that does not exist yet is remembered until it is
created.

Errors per partition: INVALID_REPLICA_ASSIGNMENT (a cordoned directory), INVALID_TOPIC_EXCEPTION (the name is too long),
KAFKA_STORAGE_ERROR, LOG_DIR_NOT_FOUND, REPLICA_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION (for replicas that do not
exist yet).
Source: KIP-113, KIP-1066.
"""

from itertools import count

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.alter_replica_log_dirs import (
    AlterReplicaLogDirPartitionResult,
    AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
    AlterReplicaLogDirTopicResult,
)
from kcli_server.background.loop_turns import ENTRIES_PER_TURN
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(
    broker: Broker, ctx: RequestContext, request: AlterReplicaLogDirsRequest
) -> AlterReplicaLogDirsResponse:
    results_by_topic: dict[str, list[AlterReplicaLogDirPartitionResult]] = {}
    number = count(1)
    for directory in request.dirs:
        for topic in directory.topics:
            for index in topic.partitions:
                if next(number) % ENTRIES_PER_TURN == 0:
                    await broker.loop_turns.next_turn()
                code = _move(broker, topic.name, index, directory.path)
                results_by_topic.setdefault(topic.name, []).append(AlterReplicaLogDirPartitionResult(index, code))
    return AlterReplicaLogDirsResponse(
        results=[AlterReplicaLogDirTopicResult(name, results) for name, results in results_by_topic.items()]
    )


def _move(broker: Broker, topic: str, index: int, path: str) -> ErrorCode:
    try:
        try:
            partition = broker.partition(topic, index)
        except Rejected as error:
            if error.code == ErrorCode.KAFKA_STORAGE_ERROR:
                raise
            broker.moves.set_preferred_directory(topic, index, path)
            missing = error.code == ErrorCode.NOT_LEADER_OR_FOLLOWER
            return ErrorCode.REPLICA_NOT_AVAILABLE if missing else error.code
        broker.moves.move(partition, path)
    except Rejected as error:
        return error.code
    return ErrorCode.NONE
