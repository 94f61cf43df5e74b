"""Nodes whose configs do not fit the running cluster: they log one line, and the others continue."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.servers.broker import Broker, kcli
from tests.support.servers.described_cluster import DescribedCluster
from tests.support.servers.nodes import HOST, Node
from tests.support.waiting import responds, until


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[DescribedCluster]:
    with DescribedCluster(tmp_path, brokers=3) as running:
        yield running


OTHER_CLUSTER = "AAAAAAAAAAAAAAAAAAAAAQ"


def errors(node: Node) -> list[str]:
    return [line for line in node.log.splitlines() if " ERROR " in line]


def test_mismatched_cluster_id_or_voters_are_logged_as_errors(cluster: DescribedCluster, tmp_path: Path) -> None:
    first, _, third = cluster.nodes
    voters = first.properties["controller.quorum.voters"]
    configs = {"controller.quorum.voters": voters, "process.roles": "broker"}
    stranger = Broker(tmp_path / "stranger", configs, node_id=7)
    stranger.properties["listeners"] = f"PLAINTEXT://{HOST}:{stranger.port}"
    stranger.write_config()
    formatted = kcli("storage", "format", "-t", OTHER_CLUSTER, "-c", str(stranger.config), cwd=stranger.directory)
    assert formatted.returncode == 0
    stranger.launch()
    try:
        until(lambda: len(errors(stranger)) == 3, 60, "a line for each controller")
        assert f"belongs to a different cluster than this node, which was formatted for {OTHER_CLUSTER}" in stranger.log
    finally:
        stranger.kill()

    third.stop()
    third.properties["controller.quorum.voters"] = voters.partition(",")[2]
    third.start()
    until(lambda: errors(third), 30, "a line about the voters")
    # Either of the two other nodes may lead.
    leader = "(not the quorum leader, node 0|the quorum leader, node [01])"
    assert re.search(f"controller.quorum.voters of node 2 lists 1, 2, but {leader}", errors(third)[0])
    cluster.kcli("topics", "--create", "--topic", "still-there", via=0)


def test_node_waiting_for_its_quorum_stops_cleanly_on_a_signal(tmp_path: Path) -> None:
    node = Broker(tmp_path / "alone", node_id=1)
    node.properties["controller.quorum.voters"] = f"1@{HOST}:{node.controller_port},2@{HOST}:1,3@{HOST}:2"
    node.format()
    node.launch()
    until(lambda: responds(HOST, node.controller_port), 30, "the controller's listener")
    assert node.stop() == 0
    assert "node 1 received a stop signal before it was ready" in node.log
    assert "Traceback" not in node.log
