"""Placement rules and `topics create --like` on a real cluster; `pytest --kafka` runs it on Apache Kafka."""

import json
from collections import Counter
from pathlib import Path

import pytest

from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import Node

DEFAULTS = {"num.partitions": "4", "default.replication.factor": "2", "min.insync.replicas": "2"}


@pytest.mark.timeout(300)  # for three nodes of Apache Kafka
def test_new_partitions_follow_the_rules_of_the_context(tmp_path: Path, broker_kind: type[Node]) -> None:
    def run(*words: str, exit_code: int = 0) -> tuple[str, str]:
        result = kcli(*words, XDG_CONFIG_HOME=str(tmp_path / "config"), XDG_STATE_HOME=str(tmp_path / "state"))
        assert result.returncode == exit_code, result.stdout + result.stderr
        return result.stdout.decode(), result.stderr.decode()

    def replicas(topic: str) -> Counter[tuple[int, ...]]:
        (described,) = json.loads(run("topics", "describe", topic, "--json")[0])["topics"]
        return Counter(tuple(partition["replicas"]) for partition in described["partitions"])

    rules = tmp_path / "rules.json"
    rules.write_text(json.dumps({"rules": [{"topics": "audit.*", "brokers": [1, 2]}]}))
    manifest = tmp_path / "kafka.yaml"
    manifest.write_text("topics:\n  audit: {partitions: 8}\n  audit-new: {}\n  audit-typed: {}\n")
    with Cluster(tmp_path, properties=DEFAULTS, make=broker_kind) as cluster:
        run("context", "set", "prod", "--bootstrap-server", cluster.nodes[0].bootstrap, "--placement-rules", str(rules))

        _, messages = run("topics", "create", "audit", "--config", "retention.ms=1d")
        assert str(rules) in messages
        assert "min.insync.replicas is 2 for audit, with 2 replicas" in messages
        assert replicas("audit") == {(1, 2): 2, (2, 1): 2}
        run("topics", "alter", "audit", "--partitions", "6")
        run("topics", "create", "audit-twin", "--like", "audit")
        assert replicas("audit-twin") == {(1, 2): 3, (2, 1): 3}
        assert "retention.ms=86400000" in run("topics", "--describe", "--topic", "audit-twin")[0]
        run("topics", "create", "audit-wide", "--replication-factor", "3", exit_code=1)

        run("configs", "alter", "audit-twin", "min.insync.replicas=1")
        warning = "min.insync.replicas is 2 for audit-twin, with 2 replicas"
        assert (
            warning in run("configs", "alter", "audit-twin", "--delete-config", "min.insync.replicas", "--dry-run")[1]
        )
        pruning = tmp_path / "pruning.yaml"
        pruning.write_text("manages: {topics: [audit-twin]}\ntopics: {audit-twin: {retention.ms: 1d}}\n")
        assert warning in run("manifest", "apply", str(pruning), "--prune", "--dry-run")[0]
        pruning.write_text(pruning.read_text() + "brokers: {default: {min.insync.replicas: 1}}\n")
        assert "acks=all" not in run("manifest", "apply", str(pruning), "--prune", "--dry-run")[0]

        assert "in violation" in run("topics", "create", "audit-typed", "--replica-assignment", "0:1")[1]
        applied = json.loads(run("manifest", "apply", str(manifest), "--yes", "--json")[0])
        assert applied["misplaced"] == [{"topic": "audit-typed", "partition": 0}]
        assert replicas("audit") == {(1, 2): 4, (2, 1): 4}
        assert replicas("audit-new") == {(1, 2): 2, (2, 1): 2}
        assert "'audit-typed-0'" in run("doctor", "placement", exit_code=2)[0]
        run("reassign", "place", "--yes", "--interval", "100")
        run("doctor", "placement")
        for node in cluster.nodes:  # in a clean shutdown, the last Apache Kafka node would wait for a controller
            node.kill()
