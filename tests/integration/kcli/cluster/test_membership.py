"""Creating and changing local clusters. tests/unit/kcli/commands/cluster has more."""

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from kcli.cluster import membership, node_configs
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_configs import NodeAddresses
from kcli.errors import Failure


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    """A cluster of one node that has not been started."""
    new_cluster = LocalCluster(str(tmp_path / "c"))
    membership.create_cluster(
        new_cluster, node_configs.plan_nodes(1, None, NodeAddresses(port=0), local.port_allocator("localhost")), {}
    )
    yield new_cluster
    local.kill_nodes(new_cluster.directories())


def test_with_port_0_a_cluster_gets_other_ports_if_one_is_taken(
    cluster: LocalCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Parallel tests look for free ports at the same moment."""
    monkeypatch.setattr(local, "PORT_RELEASE_S", 0.0)
    (directory,) = cluster.directories()
    before = local.read_node(directory)
    assert before.port is not None
    with socket.create_server(("127.0.0.1", before.port)):
        with pytest.raises(local.PortTaken, match=f"^Port {before.port} is in use"):
            local.start_nodes([directory])
        assert membership.start_on_free_ports(cluster) == {0}
    after = local.read_node(directory)
    assert after.port != before.port
    assert after.controller_port == before.controller_port
    assert local.responding_nodes([directory]) == [after]


def test_with_port_0_a_running_cluster_keeps_its_ports(cluster: LocalCluster) -> None:
    (directory,) = cluster.directories()
    before = local.read_node(directory)
    assert membership.start_on_free_ports(cluster) == {0}
    membership.change_addresses(cluster, NodeAddresses(port=0))
    assert membership.start_on_free_ports(cluster) == set()
    assert local.read_node(directory) == before
    with pytest.raises(Failure, match=r"^Node 0 is running, but addresses can only be changed"):
        membership.change_addresses(cluster, NodeAddresses(port=0, host="127.0.0.1"))


def test_the_advertised_name_must_resolve_if_there_are_several_brokers(cluster: LocalCluster) -> None:
    membership.change_addresses(cluster, NodeAddresses(advertised="nobody.invalid"))
    with pytest.raises(Failure, match=r"^Cannot resolve nobody\.invalid"):
        membership.add_brokers(cluster, 1, 0, {})
    membership.change_addresses(cluster, NodeAddresses(advertised="localhost"))
    assert len(membership.add_brokers(cluster, 1, 0, {})) == 1


def test_node_does_not_count_as_responding_if_its_port_reports_another_cluster_id(cluster: LocalCluster) -> None:
    """Ports of containers may be published without a listener; on a Mac, one server may hide another."""
    (directory,) = cluster.directories()
    assert local.start_nodes([directory]) == {0}
    meta = Path(directory.data, "meta.properties")
    meta.write_text(meta.read_text().replace("cluster.id=", "cluster.id=another-"))
    assert local.responding_nodes([directory]) == []


def test_adding_brokers_fails_if_the_cluster_id_is_unknown_or_the_count_is_zero(cluster: LocalCluster) -> None:
    Path(cluster.directory(0).data, "meta.properties").unlink()
    with pytest.raises(Failure, match=r"The cluster id of .* is unknown"):
        membership.add_brokers(cluster, 1, 0, {})
    with pytest.raises(Failure, match="--count 0: the count must be at least 1"):
        membership.add_brokers(cluster, 0, 0, {})
    assert len(cluster.directories()) == 1


def test_without_another_running_broker_a_broker_is_only_removed_by_force(cluster: LocalCluster) -> None:
    (added,) = membership.add_brokers(cluster, 1, 0, {"broker.rack": "b"})
    assert added.load_configs()["broker.rack"] == "b"
    with pytest.raises(Failure, match=r"^Node 1: cannot check for replicas, because no other broker is running"):
        membership.remove_brokers(cluster, [added], force=False)
    assert "kcli cluster unregister --id 1 --bootstrap-server" in membership.remove_brokers(
        cluster, [added], force=True
    )
    assert (cluster.missing_configs_file(), cluster.next_node_id()) == (None, 2)
