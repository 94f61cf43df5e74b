"""A cluster of three processes: elections, registration, descriptions, and the death of one node."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.servers.described_cluster import DescribedCluster
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.waiting import SLOW_STEP_S, until

NODES = 3


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[DescribedCluster]:
    with DescribedCluster(tmp_path, brokers=NODES, properties=SLOW_FENCING) as running:
        yield running


def test_three_nodes_agree_on_the_controller_and_topics(cluster: DescribedCluster) -> None:
    assert {cluster.leader(via) for via in range(NODES)} <= set(range(NODES))
    assert len({cluster.leader(via) for via in range(NODES)}) == 1
    for via in range(NODES):  # two nodes are not the active controller, and forward the request
        cluster.kcli(
            "topics", "--create", "--topic", f"t{via}", "--partitions", "3", "--replication-factor", "3", via=via
        )
    for via in range(NODES):
        until(lambda via=via: cluster.leaders("t2", via) != [], 10, "the topic on all nodes")  # type: ignore[misc]
        assert sorted(cluster.leaders("t0", via)) == [0, 1, 2]


def test_cluster_survives_the_loss_of_any_one_node(cluster: DescribedCluster) -> None:
    cluster.kcli("topics", "--create", "--topic", "first", "--partitions", "3", "--replication-factor", "3")
    active = cluster.leader(0)
    for victim in (active, (active + 1) % NODES):
        via = (victim + 1) % NODES
        cluster.nodes[victim].kill()
        cluster.kcli("topics", "--create", "--topic", f"without-{victim}", "--replication-factor", "2", via=via)
        until(lambda v=victim, a=via: v not in cluster.leaders("first", a), 20, "new leaders", SLOW_STEP_S)  # type: ignore[misc]
        assert -1 not in cluster.leaders("first", via)
        cluster.nodes[victim].start()
        names = set(cluster.kcli("topics", "--list", via=victim).split())
        assert {"first", f"without-{victim}"} <= names
