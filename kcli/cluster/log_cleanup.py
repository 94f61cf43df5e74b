"""Let the nodes of a local cluster compact a topic, or apply its retention, now instead of at their next check."""

import time
from typing import NamedTuple

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.metadata_sync import send_waiting_command, sync_metadata
from kcli.cluster.node_commands import TIMEOUT_S
from kcli.cluster.nodes import dir_option
from kcli.cluster.own_client import connect_to_running
from kcli.errors import Failure, few_of
from kcli.text.spelling import did_you_mean
from kcli_server.model.cluster_folder import APPLY_RETENTION, COMPACT, LED_PARTITIONS

POLL_S = 0.05
COMPACT_POLICY, DELETE_POLICY = "compact", "delete"
COMMANDS = {COMPACT_POLICY: COMPACT, DELETE_POLICY: APPLY_RETENTION}


class OffsetRange(NamedTuple):
    """The log start offset of a partition, and the offset after its last record."""

    start: int
    end: int


def clean_up(cluster: LocalCluster, topic: str, policy: str, timeout_s: float = TIMEOUT_S) -> dict[int, OffsetRange]:
    """Apply a cleanup policy to all records of a topic, on all running nodes. Returns the offsets of its partitions.

    Raises Failure: there is no such topic, it does not have this policy, or a step takes longer than `timeout_s`.
    """
    deadline = time.monotonic() + timeout_s
    while True:
        partition_count, offsets = _ask_leaders(cluster, topic, policy, timeout_s)
        leaderless = [f"{topic}-{index}" for index in range(partition_count) if index not in offsets]
        if not leaderless:
            break
        if time.monotonic() >= deadline:
            raise Failure(
                f"After {timeout_s:g} s, no running node leads {few_of(leaderless)}.",
                f"See: kcli cluster status{dir_option(cluster)}",
            )
        time.sleep(POLL_S)
    send_waiting_command(cluster, COMMANDS[policy], {"topic": topic, "offsets": offsets}, timeout_s)
    return dict(sorted(offsets.items()))


def _ask_leaders(
    cluster: LocalCluster, topic: str, policy: str, timeout_s: float
) -> tuple[int, dict[int, OffsetRange]]:
    """The number of partitions, and the offsets of those that running nodes lead."""
    sync_metadata(cluster, timeout_s)
    replies = send_waiting_command(cluster, LED_PARTITIONS, {"topic": topic, "policy": policy}, timeout_s)
    descriptions = [description for description in replies.values() if description is not None]
    if not descriptions:
        with connect_to_running(cluster) as admin:
            suggestion = did_you_mean(topic, [listing.name for listing in admin.list_topics()])
        raise Failure(f"The cluster in {cluster.path} has no topic '{topic}'.", suggestion)
    policies = descriptions[0]["policies"]
    if policy not in policies:
        action = "is not compacted" if policy == COMPACT_POLICY else "has no retention"
        raise Failure(
            f"Topic '{topic}' {action}: its cleanup.policy is {','.join(policies) or 'empty'}.",
            f"Create it with cleanup.policy={policy}, or change that with kcli configs.",
        )
    offsets = {
        int(index): OffsetRange(*offset_range)
        for description in descriptions
        for index, offset_range in description["offsets"].items()
    }
    return descriptions[0]["partitions"], offsets
