"""Let the nodes of a local cluster compact a topic, or apply its retention, now instead of at their next check."""

from collections.abc import Sequence
from typing import NamedTuple

from kcli.client.model import ConfigResource, TopicPartition
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.metadata_sync import send_waiting_command, sync_metadata
from kcli.cluster.node_commands import TIMEOUT_S
from kcli.cluster.nodes import dir_option
from kcli.cluster.own_client import connect_to_running
from kcli.errors import BrokerError, Failure, few_of
from kcli.polling import Polling
from kcli.topics.lookup import suggest_topic
from kcli_server.model.cluster_directory import APPLY_RETENTION, COMPACT, LED_PARTITIONS

POLL_S = 0.05
COMPACT_POLICY = "compact"
DELETE_POLICY = "delete"
COMMANDS = {COMPACT_POLICY: COMPACT, DELETE_POLICY: APPLY_RETENTION}


class OffsetRange(NamedTuple):
    """The log start offset of a partition, and the offset after its last record."""

    start: int
    end: int


def clean_up(
    cluster: LocalCluster, topics: Sequence[str], policy: str, timeout_s: float = TIMEOUT_S
) -> dict[TopicPartition, OffsetRange]:
    """Apply a cleanup policy to topics now, on all running nodes. Return each partition's offset range.

    Raises Failure if `check_topics` fails (before any change), or if a step takes longer than `timeout_s`.
    """
    results: dict[TopicPartition, OffsetRange] = {}
    for topic, partition_count in check_topics(cluster, topics, policy, timeout_s).items():
        offsets = _offsets_of_leaders(cluster, topic, partition_count, policy, timeout_s)
        send_waiting_command(cluster, COMMANDS[policy], {"topic": topic, "offsets": offsets}, timeout_s)
        results |= {TopicPartition(topic, index): offsets[index] for index in sorted(offsets)}
    return results


def check_topics(cluster: LocalCluster, topics: Sequence[str], policy: str, timeout_s: float) -> dict[str, int]:
    """Return each topic's partition count. Raises Failure if a topic does not exist, or lacks this cleanup policy."""
    if not topics:
        raise Failure("Specify at least one topic.")
    sync_metadata(cluster, timeout_s)
    with connect_to_running(cluster) as admin:
        partition_counts = {topic.name: len(topic.partitions) for topic in admin.describe_topics(topics)}
        for topic in topics:
            if topic not in partition_counts:
                raise Failure(f"The cluster in {cluster.path} has no topic '{topic}'.", suggest_topic(admin, topic))
        resources = [ConfigResource("topic", topic) for topic in partition_counts]
        for resource, configs in admin.describe_configs(resources, ["cleanup.policy"]).items():
            if isinstance(configs, BrokerError):
                raise configs
            _check_policy(resource.name, configs[0].value or "", policy)
    return partition_counts


def _check_policy(topic: str, policies: str, policy: str) -> None:
    if policy not in map(str.strip, policies.split(",")):
        problem = "is not compacted" if policy == COMPACT_POLICY else "has no retention"
        raise Failure(
            f"Topic '{topic}' {problem}: its cleanup.policy is {policies or 'empty'}.",
            f"Create it with cleanup.policy={policy}, or change that with kcli configs.",
        )


def _offsets_of_leaders(
    cluster: LocalCluster, topic: str, partition_count: int, policy: str, timeout_s: float
) -> dict[int, OffsetRange]:
    """Return each partition's log start and end offsets, as its leader reports them.

    Waits until every partition has a running leader, since a leader may just have been killed.
    """
    arguments = {"topic": topic, "deletes_expired": policy == DELETE_POLICY}
    polling = Polling(timeout_s, POLL_S)
    while True:
        replies = send_waiting_command(cluster, LED_PARTITIONS, arguments, timeout_s).values()
        offsets = {int(index): OffsetRange(*pair) for reply in replies for index, pair in reply.items()}
        leaderless = [f"{topic}-{index}" for index in range(partition_count) if index not in offsets]
        if not leaderless:
            return offsets
        if not polling.pause():
            raise Failure(
                f"After {timeout_s:g} s, no running node leads {few_of(leaderless)}.",
                f"See: kcli cluster status{dir_option(cluster)}",
            )
