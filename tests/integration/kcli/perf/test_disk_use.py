"""The disk space check of a performance test, on a real broker."""

import pytest

from tests.support.servers.broker import kcli
from tests.support.servers.nodes import Node


@pytest.mark.parametrize("command", ["producer-perf-test", "perf mixed"])
def test_perf_run_that_would_fill_a_local_brokers_disk_is_rejected(broker: Node, command: str) -> None:
    """The records are too large to be sent, so that nothing is written even if the run is not rejected."""
    size = ("--num-records", str(10**7), "--record-size", "10MB", "--throughput", "10000")
    done = kcli(*command.split(), *size, "--topic", "never-written", "--bootstrap-server", broker.bootstrap)
    assert done.stderr.startswith(b"The disk of this local cluster has ")
    assert (done.stdout, done.returncode) == (b"", 1)
