"""The command channel through a node's directory, with a real node at its other end."""

import os

import pytest

from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_commands import reload_nodes, send_command
from kcli.errors import Failure
from kcli.testing import Cluster
from tests.support.waiting import until


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("commands")) as running:
        yield running


@pytest.fixture
def node(cluster):
    return LocalCluster(str(cluster.dir)).directory(0)


def test_changed_control_file_is_in_effect_once_the_node_confirms_reload(cluster, node) -> None:
    node.set_blocked_addresses([("127.0.0.1", 1)])
    assert send_command([node], "reload") == {0: None}
    assert "Cut off from 127.0.0.1:1 " in cluster.log(0)
    assert os.listdir(node.commands) == []


def test_a_paused_node_is_not_waited_for_and_reads_the_files_when_it_continues(cluster, node) -> None:
    cluster.pause(0)
    node.set_blocked_addresses([("127.0.0.1", 2)])
    assert send_command([node], "reload") == {}
    cluster.resume(0)
    until(lambda: "Cut off from 127.0.0.1:2 " in cluster.log(0), 10, "the node reads the file")


def test_node_rejects_an_unknown_control_command(node) -> None:
    with pytest.raises(Failure, match="Node 0 cannot do this: it runs a release of kcli without the command dance"):
        send_command([node], "dance")


def test_a_node_of_an_earlier_release_is_not_waited_for(node) -> None:
    os.rmdir(node.commands)
    try:
        with pytest.raises(Failure, match="Node 0 was started by an earlier version of kcli") as rejection:
            reload_nodes([node])
        assert f"kcli cluster down --dir {os.path.dirname(node.path)} && " in rejection.value.advice
    finally:
        os.mkdir(node.commands)
