"""Query the nodes of a local cluster for log end offsets, and for the offsets that a share group has finished."""

from collections.abc import Iterable

from kcli.client.model import TopicPartition
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import send_command
from kcli_server.model.cluster_directory import END_OFFSETS, FINISHED_OFFSETS


def end_offsets(cluster: LocalCluster, topics: Iterable[str]) -> dict[TopicPartition, int]:
    """The log end offsets of the partitions that running nodes lead. Raises Failure.

    Clients see only the high watermark, which may still lack records that a producer with acks=1 has written.
    """
    replies = send_command(cluster.directories(), END_OFFSETS, {"topics": [*topics]})
    # A node that is cut off may believe that it still leads, but its leader epoch is lower.
    return {
        TopicPartition(topic, index): end
        for topic, index, _, end in sorted(partition for reply in replies.values() for partition in reply)
    }


def finished_offsets(
    cluster: LocalCluster, group: str, partitions: Iterable[TopicPartition]
) -> dict[TopicPartition, list[tuple[int, int]]]:
    """Return, by partition, the (first, last) offset ranges that a share group will not receive again.

    Only ranges past the share-partition start offset are included. Clients see only a count of these offsets. A
    partition is omitted if no running node reports it. Raises Failure.
    """
    replies = send_command(cluster.directories(), FINISHED_OFFSETS, {"group": group, "partitions": [*partitions]})
    return {
        TopicPartition(topic, index): [*map(tuple, ranges)]
        for reply in replies.values()
        for topic, index, ranges in reply
    }
