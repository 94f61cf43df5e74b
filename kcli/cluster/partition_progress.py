"""Ask the nodes of a local cluster how far partitions are written, and how far a share group has finished them."""

from collections.abc import Iterable

from kcli.client.model import TopicPartition
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import send_command
from kcli_server.model.cluster_folder import END_OFFSETS, FINISHED_OFFSETS


def end_offsets(cluster: LocalCluster, topics: Iterable[str]) -> dict[TopicPartition, int]:
    """The log end offsets of the partitions that running nodes lead. Raises Failure.

    Clients see only the high watermark, which may still lack records that a producer with acks=1 has written.
    """
    replies = send_command(cluster.folders(), END_OFFSETS, {"topics": [*topics]})
    # A node that is cut off may believe that it still leads, but its leader epoch is lower.
    return {
        TopicPartition(topic, index): end
        for topic, index, _, end in sorted(row for rows in replies.values() for row in rows)
    }


def finished_offsets(
    cluster: LocalCluster, group: str, partitions: Iterable[TopicPartition]
) -> dict[TopicPartition, list[tuple[int, int]]]:
    """The first and last offsets of the ranges that are not delivered again, from the group's start offsets on.

    Clients see only a count of them. A partition is missing if no running node can tell now. Raises Failure.
    """
    replies = send_command(cluster.folders(), FINISHED_OFFSETS, {"group": group, "partitions": [*partitions]})
    return {
        TopicPartition(topic, index): [*map(tuple, ranges)]
        for rows in replies.values()
        for topic, index, ranges in rows
    }
