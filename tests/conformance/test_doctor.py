"""kcli doctor on real clusters with deliberate problems. `--kafka`: on Apache Kafka's."""

import json
from pathlib import Path
from typing import Any

from tests.support.broker import kcli
from tests.support.cluster import Cluster
from tests.support.nodes import Node
from tests.support.waiting import SLOW_STEP_S, until

STARTED_S = 60
NOT_HERE = "settings"  # a test's files are below /tmp, which is one of its findings


def findings(bootstrap: str, *words: str) -> dict[str, Any]:
    """The critical findings and warnings by check."""
    result = kcli("doctor", *words, "--skip", NOT_HERE, "--output", "json", "--bootstrap-server", bootstrap)
    report = json.loads(result.stdout)
    found = {one["check"]: one for one in report["findings"] if one["severity"] != "note"}
    assert result.returncode == (2 if found else 1 if report["unknown"] else 0), result.stderr
    return found


def test_a_cluster_falls_ill_and_recovers(tmp_path: Path, broker_kind: type[Node]) -> None:
    with Cluster(tmp_path, make=broker_kind) as cluster:
        ask = cluster.nodes[0].bootstrap

        def topic(name: str, *words: str) -> None:
            result = kcli("topics", "--create", "--topic", name, *words, "--bootstrap-server", ask)
            assert result.returncode == 0, result.stderr

        topic("safe", "--replica-assignment", "2:0:1,0:1:2")
        assert findings(ask) == {}
        topic("alone", "--replica-assignment", "2")
        topic("never", "--replica-assignment", "0:1:2", "--config", "min.insync.replicas=4")
        assert [*findings(ask, "replication")] == ["replication"]

        cluster.nodes[2].kill()
        until(lambda: "brokers" in findings(ask, "brokers"), STARTED_S, "the cluster misses broker 2", SLOW_STEP_S)
        found = findings(ask)
        assert {"offline", "brokers", "replication"} <= {*found}
        assert "safe-0" in found["brokers"]["facts"]["partitions"]
        assert found["offline"]["facts"] == {"partitions": ["alone-0"], "brokers": [2]}

        cluster.nodes[2].start()
        until(
            lambda: not findings(ask, "under-replicated", "offline"), STARTED_S, "broker 2 has caught up", SLOW_STEP_S
        )
        kcli("doctor", "leaders", "replication", "--fix", "--yes", "--bootstrap-server", ask)
        remaining = findings(ask, "leaders", "replication")  # more replicas are for their owner to decide
        assert [one["facts"]["topics"] for one in remaining.values()] == [["alone"]]
        for node in cluster.nodes:  # the last of Apache Kafka's to stop would wait for a controller
            node.kill()


def test_a_broker_that_sends_clients_astray(tmp_path: Path, broker_kind: type[Node]) -> None:
    node = broker_kind(tmp_path)
    node.properties["advertised.listeners"] = "PLAINTEXT://kafka.invalid:9092"
    with node:
        found = findings(node.bootstrap)
        assert [*found] == ["names"]
        assert found["names"]["facts"] == {
            "broker": node.node_id,
            "address": "kafka.invalid:9092",
            "setting": f"advertised.listeners=PLAINTEXT://{node.bootstrap}",
        }
