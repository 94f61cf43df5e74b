"""A wait of under 10 s for a response never fails a job or limits a change. A view does not guess a cause."""

import subprocess
import sys
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest

from kcli.cluster import membership, nodes, users
from kcli.cluster.local_cluster import LocalCluster
from kcli.testing import Cluster
from tests.support import ROOT
from tests.support.running import in_process
from tests.support.thorough import IS_THOROUGH

pytestmark = [pytest.mark.long, pytest.mark.timeout(3600 if IS_THOROUGH else 600)]

STALL_S = 3


@pytest.mark.campaign
def test_commands_end_as_they_do_without_a_delay():
    """The campaign runs in a separate process, which replaces the clock and forks for every run."""
    command = [sys.executable, "-m", "tests.campaigns.bad_links.slow_responses", *([] if IS_THOROUGH else ["--sample"])]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"{' '.join(command)}\n{result.stdout}{result.stderr}"


@contextmanager
def stalling_controller(cluster, directory):
    """Delay changes in real time: fault rules do not apply to the requests of `kcli cluster`."""
    (controller,) = (node.id for node in nodes.running_nodes(directory.directories()) if node.port is None)
    cluster.pause(controller)
    timer = threading.Timer(STALL_S, cluster.resume, [controller])
    timer.start()
    try:
        yield
    finally:
        timer.join()


def test_a_user_is_created_and_a_broker_removed_while_the_controller_stalls(tmp_path):
    with Cluster(tmp_path, brokers=2, controllers=1, secure=True) as cluster:
        directory = LocalCluster(str(tmp_path))
        with stalling_controller(cluster, directory):
            assert Path(users.add_user(directory, "bob", renew=False)).exists()
        last = [node for node in directory.directories() if nodes.read_node(node).port is not None][-1]
        cluster.stop(last.node)
        with stalling_controller(cluster, directory):
            assert membership.remove_brokers(directory, [last], force=True) == ""


def test_can_stop_waits_for_slow_brokers_beside_an_unreachable_one(tmp_path):
    with Cluster(tmp_path / "cluster", brokers=3, controllers=1) as cluster:
        running = nodes.running_nodes(LocalCluster(str(tmp_path / "cluster")).directories())
        first, stopping, last = (node for node in running if node.port)
        host = cluster.bootstrap.partition(":")[0]
        line = ["brokers", "can-stop", str(stopping.id), "-b", f"{host}:{first.port}"]
        line += ["--connect-to", f"{host}:{last.port}=127.0.0.1:1"]
        expected = in_process.kcli(line, b"", tmp_path)
        with cluster.fault("DescribeQuorum", delay=STALL_S):
            delayed = in_process.kcli(line, b"", tmp_path)
    assert (delayed.stdout, delayed.stderr, delayed.returncode) == (
        expected.stdout,
        expected.stderr,
        expected.returncode,
    )
