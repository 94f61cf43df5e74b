"""The health of a cluster, and whether it can do without one of its nodes."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model import Partition, Topic
from kcli.client.model.nodes import LocalNode, Quorum


class ClusterHealth(NamedTuple):
    """What a cluster reports about its nodes and partitions.

    active            the active controller; None: there is none, or it is not known
    leaders           node -> how many partitions it leads; None if no broker responds
    under_replicated  node -> how many of the partitions that it leads are under-replicated, as Kafka counts them
    """

    active: int | None = None
    leaders: Mapping[int, int] | None = None
    under_replicated: Mapping[int, int] | None = None
    partitions: int = 0
    without_leader: int = 0


def health(quorum: Quorum | None, topics: Sequence[Topic] | None, responding: Collection[int]) -> ClusterHealth:
    """Return the active controller, and the counts of led, under-replicated and offline partitions.

    quorum, topics  None if no node could describe them
    responding      the nodes that respond. A partition led by any other node counts as offline
    """
    active = quorum.leader if quorum and quorum.leader >= 0 else None
    if topics is None:
        return ClusterHealth(active)
    partitions = [partition for topic in topics for partition in topic.partitions]
    with_leader = [partition for partition in partitions if partition.leader in responding]
    return ClusterHealth(
        active,
        Counter(p.leader for p in with_leader if p.leader is not None),
        Counter(p.leader for p in with_leader if p.leader is not None and len(p.isr) < len(p.replicas)),
        len(partitions),
        len(partitions) - len(with_leader),
    )


class BrokerReport(NamedTuple):
    """What one broker reports: which brokers are alive, and the topics."""

    node: int
    alive: Collection[int]
    topics: Sequence[Topic]


def reason_to_keep_all(
    nodes: Sequence[LocalNode], quorum: Quorum, committed: int, reports: Sequence[BrokerReport]
) -> str | None:
    """Return why it is unsafe to stop any node now, e.g. under-replicated partitions; None if it is safe.

    committed  the metadata log offset that every node must have reached
    """
    ids = {node.id for node in nodes}  # the quorum remembers removed nodes for minutes
    log_ends: dict[int, int] = {}
    for replica in (*quorum.voters, *quorum.observers):  # a node with a new disk is listed for both disks
        if replica.id in ids:
            log_ends[replica.id] = max(replica.log_end_offset, log_ends.get(replica.id, -1))
    lagging = [node for node, log_end in log_ends.items() if log_end < committed]
    if quorum.leader < 0:
        return "there is no active controller"
    if lagging:
        return f"node {lagging[0]} lags behind the metadata log"
    for report in reports:
        missing = [node.id for node in nodes if node.port is not None and node.id not in report.alive]
        if missing:
            return f"node {missing[0]} is not alive according to node {report.node}"
        under_replicated = sum(
            _will_recover(partition, ids) for topic in report.topics for partition in topic.partitions
        )
        if under_replicated:
            return f"{under_replicated} partitions are under-replicated"
    return None


def _will_recover(partition: Partition, nodes: Collection[int]) -> bool:
    """Return whether the partition is offline or under-replicated, and one of `nodes` can repair that.

    A node can if its replica can be elected leader, or can rejoin the ISR. Replicas on other nodes, such as a lost
    host, are not worth waiting for.
    """
    if partition.leader is None:
        electable = {*partition.isr, *(partition.elr or ()), *(partition.last_known_elr or ())}
        return not (electable or {*partition.replicas}).isdisjoint(nodes)
    return not ({*partition.replicas} - {*partition.isr}).isdisjoint(nodes)


def partitions_on(topics: Sequence[Topic], nodes: Collection[int]) -> tuple[int, int]:
    """Return how many partitions have a replica on these nodes, and how many have all their replicas on them."""
    partitions = [{*partition.replicas} for topic in topics for partition in topic.partitions]
    return sum(not replicas.isdisjoint(nodes) for replicas in partitions), sum(
        replicas <= {*nodes} for replicas in partitions
    )
