"""A cluster of three processes: elections, registration, descriptions, and the death of one node."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.described_cluster import DescribedCluster
from tests.support.waiting import SLOW_STEP_S, until

NODES = 3


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[DescribedCluster]:
    with DescribedCluster(tmp_path, brokers=NODES) as running:
        yield running


def test_three_nodes_are_one_cluster(cluster: DescribedCluster) -> None:
    assert {cluster.leader(ask) for ask in range(NODES)} <= set(range(NODES))
    assert len({cluster.leader(ask) for ask in range(NODES)}) == 1
    for ask in range(NODES):  # two of them are not the active controller, and hand it on
        cluster.kcli(
            "topics", "--create", "--topic", f"t{ask}", "--partitions", "3", "--replication-factor", "3", ask=ask
        )
    for ask in range(NODES):
        until(lambda ask=ask: cluster.leaders("t2", ask) != [], 10, "the topic on all nodes")  # type: ignore[misc]
        assert sorted(cluster.leaders("t0", ask)) == [0, 1, 2]


def test_the_cluster_goes_on_without_any_one_node(cluster: DescribedCluster) -> None:
    cluster.kcli("topics", "--create", "--topic", "first", "--partitions", "3", "--replication-factor", "3")
    active = cluster.leader(0)
    for victim in (active, (active + 1) % NODES):
        ask = (victim + 1) % NODES
        cluster.nodes[victim].kill()
        cluster.kcli("topics", "--create", "--topic", f"without-{victim}", "--replication-factor", "2", ask=ask)
        until(lambda v=victim, a=ask: v not in cluster.leaders("first", a), 20, "new leaders", SLOW_STEP_S)  # type: ignore[misc]
        assert -1 not in cluster.leaders("first", ask)
        cluster.nodes[victim].start()
        names = set(cluster.kcli("topics", "--list", ask=victim).split())
        assert {"first", f"without-{victim}"} <= names
