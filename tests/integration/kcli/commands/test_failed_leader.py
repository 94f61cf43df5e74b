"""Commands that start after a leader has failed, and before the controller has fenced it, turn to the new leader."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from kcli.testing import Cluster
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.workloads.clients import produce

CONFIGS = SLOW_FENCING | {"offsets.topic.num.partitions": "1"}
READS = (
    "get-offsets --topic orders",
    "consume --unread-by billing",
    "lag billing --json",
    "topics describe orders --sizes --json",
)


@pytest.mark.parametrize("fail", [Cluster.kill, pytest.param(Cluster.pause, marks=pytest.mark.long)])
def test_reads_are_complete_although_the_leader_has_just_failed(tmp_path, fail):
    with Cluster(tmp_path, brokers=3, controllers=1, config=CONFIGS) as cluster:

        def output_of(line):
            result = kcli(*line.split(), "--bootstrap-server", cluster.addresses[0])
            assert result.returncode == 0, (line, result.stderr)
            return result.stdout.decode()

        # Broker 0 has no replica, since kcli's followers hide a killed leader from clients, unlike Apache Kafka's.
        output_of("topics create orders __consumer_offsets --replica-assignment 1:2")
        assert produce(cluster.bootstrap, "orders", [b"a", b"b", b"c"]).errors == {}
        output_of("consumer-groups --reset-offsets --group billing --topic orders --to-offset 1 --execute")
        fail(cluster, 1)
        with ThreadPoolExecutor(len(READS)) as threads:
            offsets, unread, lag, sizes = threads.map(output_of, READS)
    assert (offsets, unread) == ("orders:0:3\n", "b\nc\n")
    assert json.loads(lag)["groups"][0]["lag"] == 2
    assert json.loads(sizes)["topics"][0]["partitions"][0]["bytes"] > 0
