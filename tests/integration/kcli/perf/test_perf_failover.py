"""kcli producer-perf-test continues when a leader is killed: no record is lost or duplicated."""

import json
from pathlib import Path

import pytest

from tests.support.servers.broker import RunningKcli, kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import SLOW_FENCING
from tests.support.waiting import SLOW_STEP_S, until

pytestmark = pytest.mark.long

RATE, RECORDS_PER_KILL = 5_000, 12_000
SECONDS = 100
PROPERTIES = SLOW_FENCING | {
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "3",
    "transaction.state.log.min.isr": "2",
}


def end(cluster: Cluster, topic: str) -> int:
    result = kcli("get-offsets", "--bootstrap-server", cluster.bootstrap, "--topic", topic)
    line = result.stdout.decode().strip()
    return int(line.rpartition(":")[2]) if line else 0


def leader(cluster: Cluster, topic: str) -> int:
    view = cluster.view()
    return -1 if view is None else view.leaders(topic).get(0, -1)


def kill_leader(cluster: Cluster, topic: str, after_records: int) -> None:
    """Kill the leader of a topic, and start it again when another one leads."""
    until(lambda: end(cluster, "run") > after_records, SECONDS, "a part of the records", SLOW_STEP_S)
    node = cluster.nodes[leader(cluster, topic)]
    node.kill()
    until(lambda: leader(cluster, topic) not in (-1, node.node_id), SECONDS, "another leader", SLOW_STEP_S)
    node.start()


@pytest.mark.parametrize(
    ("more", "killed"),
    [("", ["run"]), ("--transactional-id x --transaction-duration-ms 50", ["run", "__transaction_state"])],
    ids=["plain", "transactions"],
)
def test_producer_perf_test_survives_leader_kills_without_loss(tmp_path: Path, more: str, killed: list[str]) -> None:
    """Kills the leader of the topic and, with transactions, also the transaction coordinator."""
    records = RECORDS_PER_KILL * len(killed)
    with Cluster(tmp_path, brokers=3, properties=PROPERTIES) as cluster:
        created = kcli(
            *("topics", "--bootstrap-server", cluster.bootstrap, "--create", "--topic", "run"),
            *("--partitions", "1", "--replication-factor", "3", "--config", "min.insync.replicas=2"),
        )
        assert created.returncode == 0, created.stderr
        with RunningKcli(
            *("producer-perf-test", "--bootstrap-server", cluster.bootstrap, "--topic", "run", "--payload-monotonic"),
            *("--num-records", str(records), "--throughput", str(RATE), "--output", "json", *more.split()),
            *("--command-property", "acks=all", "batch.size=2000"),
        ) as run:
            for number, topic in enumerate(killed, 1):
                kill_leader(cluster, topic, after_records=RATE * number // 2)
            result = run.wait(SECONDS)
        assert result.returncode == 0, result.stderr.decode()
        report = json.loads(result.stdout)
        assert (report["records"], report["failed"]) == (records, 0)
        read = kcli(
            *("console-consumer", "--bootstrap-server", cluster.bootstrap, "--topic", "run"),
            *("--from-beginning", "--until", "latest", "--isolation-level", "read_committed"),
        )
        assert read.stdout.split() == [b"%d" % number for number in range(records)]
