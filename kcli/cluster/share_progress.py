"""Ask the nodes of a local cluster which records a share group has finished."""

from collections.abc import Iterable

from kcli.client.model import TopicPartition
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import send_command
from kcli_server.model.cluster_folder import FINISHED_OFFSETS


def finished_offsets(
    cluster: LocalCluster, group: str, partitions: Iterable[TopicPartition]
) -> dict[TopicPartition, list[tuple[int, int]]]:
    """The first and last offsets of the ranges that are not delivered again, from the group's start offsets on.

    A partition is missing if no running node can tell that now. Raises Failure.
    """
    replies = send_command(cluster.folders(), FINISHED_OFFSETS, {"group": group, "partitions": [*partitions]})
    return {(topic, index): [*map(tuple, ranges)] for rows in replies.values() for topic, index, ranges in rows}
