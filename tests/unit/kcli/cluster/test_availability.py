"""The health of a cluster, and simulated network partitions."""

import pytest

from kcli.client.model import Partition, Topic
from kcli.client.model.nodes import LocalNode, Quorum, QuorumReplica
from kcli.cluster import availability, network_partition
from kcli.cluster.node_configs import NodeAddresses, plan_nodes
from kcli.errors import Failure

BOTH = ("broker", "controller")
ALONE = LocalNode(0, BOTH, 9092, 19092)


def partition(leader: int | None, replicas: tuple[int, ...], isr: tuple[int, ...]) -> Partition:
    return Partition(0, leader, replicas, isr)


def test_cluster_health_counts_under_replicated_partitions_per_leader() -> None:
    partitions = [partition(0, (0, 1), (0, 1)), partition(0, (0, 1), (0,)), partition(None, (1,), ())]
    quorum = Quorum(2, 1, 0, (), (), ())
    assert availability.health(quorum, [Topic("t", "x", tuple(partitions))], {0, 1, 2}) == availability.ClusterHealth(
        2, {0: 2}, {0: 1}, 3, 1
    )


def test_cluster_health_counts_partitions_with_a_dead_leader_as_leaderless() -> None:
    topic = Topic("t", "x", (partition(0, (0, 1), (0, 1)), partition(1, (0, 1), (0, 1))))
    assert availability.health(None, [topic], {0}) == availability.ClusterHealth(None, {0: 1}, {}, 2, 1)


def test_values_that_no_node_reports_are_unknown() -> None:
    assert availability.health(None, None, ()) == availability.ClusterHealth()
    assert availability.health(Quorum(-1, 0, 0, (), (), ()), (), ()) == availability.ClusterHealth(None, {}, {}, 0, 0)


FOUR = plan_nodes(4, None, NodeAddresses(), lambda port: port)


@pytest.mark.parametrize(
    ("words", "sides"),
    [
        (["0,1 | 2,3"], ((0, 1), (2, 3))),
        (["0,1", "2,3"], ((0, 1), (2, 3))),
        (["0", "|", "1", "2"], ((0,), (1,), (2,))),
    ],
)
def test_bars_or_spaces_separate_the_sides_of_a_network_partition(words: list[str], sides: object) -> None:
    assert network_partition.parse_sides(words, range(4)) == sides
    text = network_partition.format_sides(network_partition.parse_sides(words, range(4)))
    assert network_partition.parse_sides([text], range(4)) == sides


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("0,1", "A network partition needs at least two sides."),
        ("0 |", "A network partition needs at least two sides."),
        ("0,1 1", "Node 1 is on two sides."),
        ("0 a", "'a' is not a node id."),
        ("0 4", "The cluster has no node 4: it has 0, 1, 2, 3."),
    ],
)
def test_invalid_network_partition_sides_are_rejected(words: str, message: str) -> None:
    with pytest.raises(Failure) as rejected:
        network_partition.parse_sides([words], range(4))
    assert rejected.value.message == message


def test_network_partition_blocks_all_listeners_of_the_other_sides() -> None:
    sides = ((0,), (1, 3))
    assert network_partition.blocked_addresses(0, sides, FOUR) == [
        ("localhost", 9093),
        ("localhost", 19093),
        ("localhost", 9095),
    ]
    assert network_partition.blocked_addresses(3, sides, FOUR) == [("localhost", 9092), ("localhost", 19092)]
    assert network_partition.blocked_addresses(2, sides, FOUR) == []


def replica(node: int, end: int) -> QuorumReplica:
    return QuorumReplica(node, "x", end, -1, -1)


HEALTHY = Topic("t", "x", (partition(0, (0, 1), (0, 1)),))
UNDER_REPLICATED = Topic("t", "x", (partition(0, (0, 1), (0,)),))
# Node 7 is lost, so there is no use in waiting for its replicas.
WITHOUT_7 = Topic("t", "x", (partition(0, (0, 1, 7), (0, 1)), partition(1, (7,), (7,))._replace(leader=None)))
LEADERLESS = Topic("t", "x", (partition(0, (0, 1), (1,))._replace(leader=None),))
TWO = (ALONE, LocalNode(1, ("broker",), 9093, None))


@pytest.mark.parametrize(
    ("leader", "ends", "alive", "topic", "reason"),
    [
        (0, (9, 9), {0, 1}, HEALTHY, None),
        (-1, (9, 9), {0, 1}, HEALTHY, "there is no active controller"),
        (0, (9, 8), {0, 1}, HEALTHY, "node 1 lags behind the metadata log"),
        (0, (8, 9), {0, 1}, HEALTHY, "node 0 lags behind the metadata log"),
        (0, (9, 9), {0}, HEALTHY, "node 1 is not alive according to node 1"),
        (0, (9, 9), {0, 1}, UNDER_REPLICATED, "1 partitions are under-replicated"),
        (0, (9, 9), {0, 1}, LEADERLESS, "1 partitions are under-replicated"),
        (0, (9, 9), {0, 1}, WITHOUT_7, None),
    ],
)
def test_node_is_safe_to_stop_only_if_all_other_nodes_have_caught_up(
    leader: int, ends: tuple[int, int], alive: set[int], topic: Topic, reason: str | None
) -> None:
    quorum = Quorum(leader, 1, 9, (replica(0, ends[0]),), (replica(1, ends[1]),), ())
    reports = [availability.BrokerReport(0, {0, 1}, [HEALTHY]), availability.BrokerReport(1, alive, [topic])]
    assert availability.reason_to_keep_all(TWO, quorum, 9, reports) == reason


def test_partitions_with_replicas_on_the_given_nodes_are_counted() -> None:
    partitions = (partition(0, (0, 1), (0,)), partition(1, (1,), (1,)), partition(0, (0,), (0,)))
    assert availability.partitions_on([Topic("t", "x", partitions)], {1}) == (2, 1)
    assert availability.partitions_on([Topic("t", "x", partitions)], {2}) == (0, 0)
