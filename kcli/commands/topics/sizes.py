"""kcli topics --sizes: request the offsets and the bytes of partitions, and when they were last written to."""

from collections.abc import Mapping, Sequence

from kcli.brokers.offered import real_failures
from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.offsets import LogPosition
from kcli.client.model.results import broker_errors, successes
from kcli.command_line import unknown
from kcli.commands.topics.size_cells import PartitionSize
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP


def query_sizes(
    admin: Admin, leaders: Mapping[TopicPartition, int | None]
) -> tuple[dict[TopicPartition, PartitionSize], tuple[str, ...]]:
    """Return the offset range and size of each partition in `leaders`, and error messages for failed lookups.

    A value that the brokers are unable to report is None, and not an error.
    """
    led = [partition for partition, leader in leaders.items() if leader is not None]
    failed: dict[FailedItem, BrokerError] = {
        partition: BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
        for partition, leader in leaders.items()
        if leader is None
    }
    starts, ends, newest = (_positions(admin, led, time, failed) for time in (EARLIEST, LATEST, MAX_TIMESTAMP))
    stored = _leader_bytes(admin, leaders, failed)
    sizes = {
        partition: PartitionSize(
            starts[partition].offset if partition in starts else None,
            ends[partition].offset if partition in ends else None,
            stored.get(partition),
            newest[partition].timestamp_ms if partition in newest else None,
        )
        for partition in leaders
    }
    return sizes, unknown.error_lines(real_failures(admin, failed))


def _positions(
    admin: Admin, partitions: Sequence[TopicPartition], time: int, failed: dict[FailedItem, BrokerError]
) -> dict[TopicPartition, LogPosition]:
    results = admin.list_offsets(dict.fromkeys(partitions, time)) if partitions else {}
    failed.update(broker_errors(results).items())
    return successes(results)


def _leader_bytes(
    admin: Admin, leaders: Mapping[TopicPartition, int | None], failed: dict[FailedItem, BrokerError]
) -> dict[TopicPartition, int]:
    results = admin.describe_log_dirs({leader for leader in leaders.values() if leader is not None})
    failed.update(broker_errors(results).items())
    return {
        replica.topic_partition: replica.size
        for broker, directories in successes(results).items()
        for directory in directories
        for replica in directory.replicas
        if not replica.future and leaders.get(replica.topic_partition) == broker
    }
