"""DescribeLogDirs (key 35): the log directories of this broker, how full they are, and the size of each log.

An offline directory has KAFKA_STORAGE_ERROR and nothing else. The lag of a log is its distance to the leader's high
watermark, 0 for a leader. A future replica has a separate entry, with its distance to the current log. The metadata log
is left out. No directory counts as cordoned while the metadata.version is too low for that.

Errors: KAFKA_STORAGE_ERROR, for a directory.
Source: KIP-113, KIP-827 (v4), KIP-1066 (v5).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import METADATA_TOPIC
from kcli_protocol.messages.describe_log_dirs import (
    DescribeLogDirsPartition,
    DescribeLogDirsRequest,
    DescribeLogDirsResponse,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from kcli_server.background.loop_turns import ENTRIES_PER_TURN
from kcli_server.broker.broker import Broker
from kcli_server.log.log_manager import DirDescription
from kcli_server.model.features import CORDONED_SINCE
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: DescribeLogDirsRequest) -> DescribeLogDirsResponse:
    requested = None
    if request.topics is not None:
        requested = {(topic.topic, index) for topic in request.topics for index in topic.partitions}
    cordoned = broker.logs.cordoned if broker.image.metadata_version >= CORDONED_SINCE else frozenset()
    results = [
        await _described(broker, directory, requested, is_cordoned=directory.path in cordoned)
        for directory in broker.logs.describe()
    ]
    return DescribeLogDirsResponse(results=results)


async def _described(
    broker: Broker, directory: DirDescription, requested: set[tuple[str, int]] | None, *, is_cordoned: bool
) -> DescribeLogDirsResult:
    if directory.error is not None:
        return DescribeLogDirsResult(ErrorCode.KAFKA_STORAGE_ERROR, directory.path)
    by_topic: dict[str, list[DescribeLogDirsPartition]] = {}
    for start in range(0, len(directory.logs), ENTRIES_PER_TURN):
        await broker.loop_turns.next_turn()
        for log in directory.logs[start : start + ENTRIES_PER_TURN]:
            if log.topic != METADATA_TOPIC and (requested is None or (log.topic, log.partition) in requested):
                partition = DescribeLogDirsPartition(log.partition, log.size, log.lag, log.is_future)
                by_topic.setdefault(log.topic, []).append(partition)
    topics = [DescribeLogDirsTopic(name, partitions) for name, partitions in by_topic.items()]
    return DescribeLogDirsResult(
        error_code=0,
        log_dir=directory.path,
        topics=topics,
        total_bytes=directory.total_bytes,
        usable_bytes=directory.usable_bytes,
        is_cordoned=is_cordoned,
    )
