"""Brokers in the cluster that are not in its inventory, such as those of a removed host that came back."""

from collections import Counter
from collections.abc import Collection, Sequence

from kcli.client.model import Broker, Topic
from kcli.hosts.model import HostsCluster, UnknownBroker


def find_unknown_brokers(
    cluster: HostsCluster, alive: Sequence[Broker], topics: Sequence[Topic], leaving: Collection[int]
) -> tuple[UnknownBroker, ...]:
    """Return the brokers outside the inventory that are alive or have replicas, except brokers that are `leaving`."""
    known = {*leaving, *(node.id for node in cluster.nodes)}
    addresses = {broker.id: f"{broker.host}:{broker.port}" for broker in alive}
    replicas = Counter(broker for topic in topics for partition in topic.partitions for broker in partition.replicas)
    return tuple(
        UnknownBroker(broker, addresses.get(broker), replicas[broker])
        for broker in sorted({*addresses, *replicas} - known)
    )
