"""Log messages about partitions without a leader: which partitions, why, and what an operator can do.

Partitions with the same reason share a line.
"""

from collections.abc import Iterable, Mapping, Sequence

from kcli_protocol.ids import NO_LEADER, NodeId
from kcli_server.metadata.controller.leader_election import leadership_check
from kcli_server.metadata.controller.unclean_recovery import PartitionKey
from kcli_server.metadata.image import Image, Partition
from kcli_server.model.name_summary import summarize_names


def explain_leaderless(image: Image, partitions: Iterable[PartitionKey]) -> list[str]:
    """Return log lines that explain why partitions have no leader.

    Deleted partitions, and any with a leader, are skipped.
    """
    names_by_reason: dict[str, list[str]] = {}
    for topic_id, index in partitions:
        partition = image.partition(topic_id, index)
        if partition is not None and partition.leader == NO_LEADER:
            names_by_reason.setdefault(_reason(image, partition), []).append(f"{image.topic_names[topic_id]}-{index}")
    return [f"no leader for {summarize_names(names)}: {reason}" for reason, names in names_by_reason.items()]


def describe_chosen_leaders(image: Image, leaders: Mapping[PartitionKey, NodeId]) -> str:
    """Return a log line with the leaders that an unclean recovery elected."""
    names = [
        f"{image.topic_names[partition[0]]}-{partition[1]} (broker {leader})" for partition, leader in leaders.items()
    ]
    return (
        "elected the replica with the longest log, since none was guaranteed to have all records, for "
        f"{summarize_names(names)}"
    )


def _reason(image: Image, partition: Partition) -> str:
    candidates = {*partition.isr, *partition.elr} or {*partition.replicas}
    have_all_records = bool(partition.isr or partition.elr) or len(partition.replicas) == 1
    can_lead = leadership_check(image, partition)
    unavailable = sorted(replica for replica in candidates if not can_lead(replica))
    with_failed_directory = [replica for replica in unavailable if image.is_active(replica)]
    if not unavailable:
        return "an election is under way"
    if with_failed_directory:
        return (
            f"its log directory on {_brokers(with_failed_directory)} has failed or is missing; bring it back, and "
            "restart the broker"
        )
    if not have_all_records:
        return (
            "all replicas shut down uncleanly, and the one with the longest log will be elected; start "
            f"{_brokers(unavailable)}"
        )
    if len(unavailable) > 1:
        return f"only {_brokers(unavailable)} are guaranteed to have all records, and they are down; start one of them"
    broker = image.brokers.get(unavailable[0])
    if broker is not None and broker.in_controlled_shutdown and not broker.fenced:
        return f"only broker {unavailable[0]} is guaranteed to have all records, and it is stopping"
    return f"only broker {unavailable[0]} is guaranteed to have all records, and it is down; start it"


def _brokers(ids: Sequence[NodeId]) -> str:
    return f"broker{'s' if len(ids) > 1 else ''} {', '.join(map(str, ids))}"
