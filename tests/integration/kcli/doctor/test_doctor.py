"""kcli doctor on real clusters with deliberate problems. `--kafka`: on Apache Kafka's."""

import json
import shutil
import tempfile
from pathlib import Path
from typing import Any

import pytest

from kcli.doctor.plan.capacity import NEARLY_FULL
from tests.support.servers.broker import kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import SLOW_FENCING, Node
from tests.support.waiting import SLOW_STEP_S, until

STARTED_S = 60
NOT_HERE = "settings"  # test files are under /tmp, which this check would report


def findings(bootstrap: str, *words: str) -> dict[str, Any]:
    """Run kcli doctor, and return its critical findings and warnings by check."""
    disk = shutil.disk_usage(tempfile.gettempdir())
    if 1 - disk.free / disk.total >= NEARLY_FULL:  # the doctor would rightly report this machine's disk
        words += ("--skip", "disks")
    result = kcli("doctor", *words, "--skip", NOT_HERE, "--output", "json", "--bootstrap-server", bootstrap)
    report = json.loads(result.stdout)
    by_check = {finding["check"]: finding for finding in report["findings"] if finding["severity"] != "note"}
    assert result.returncode == (2 if by_check else 1 if report["unknown"] else 0), result.stderr
    return by_check


@pytest.mark.long
def test_doctor_reports_a_killed_broker_and_its_recovery(tmp_path: Path, broker_kind: type[Node]) -> None:
    with Cluster(tmp_path, properties=SLOW_FENCING, make=broker_kind) as cluster:
        bootstrap = cluster.nodes[0].bootstrap

        def topic(name: str, *words: str) -> None:
            result = kcli("topics", "--create", "--topic", name, *words, "--bootstrap-server", bootstrap)
            assert result.returncode == 0, result.stderr

        topic("safe", "--replica-assignment", "2:0:1,0:1:2")
        assert findings(bootstrap) == {}
        topic("alone", "--replica-assignment", "2")
        topic("never", "--replica-assignment", "0:1:2", "--config", "min.insync.replicas=4")
        assert [*findings(bootstrap, "replication")] == ["replication"]

        cluster.nodes[2].kill()
        assert findings(bootstrap), "the cluster is not healthy, even before the broker is fenced"
        until(
            lambda: "brokers" in findings(bootstrap, "brokers"), STARTED_S, "the cluster misses broker 2", SLOW_STEP_S
        )
        by_check = findings(bootstrap)
        assert {"offline", "brokers", "replication"} <= {*by_check}
        assert "safe-0" in by_check["brokers"]["facts"]["partitions"]
        assert by_check["offline"]["facts"] == {"partitions": ["alone-0"], "brokers": [2]}

        cluster.nodes[2].start()
        until(
            lambda: not findings(bootstrap, "under-replicated", "offline"),
            STARTED_S,
            "broker 2 has caught up",
            SLOW_STEP_S,
        )
        kcli("doctor", "leaders", "replication", "--fix", "--yes", "--bootstrap-server", bootstrap)
        remaining = findings(bootstrap, "leaders", "replication")  # adding replicas is the topic owner's decision
        assert [finding["facts"]["topics"] for finding in remaining.values()] == [["alone"]]
        for node in cluster.nodes:  # in a clean shutdown, the last Apache Kafka node would wait for a controller
            node.kill()


def test_doctor_reports_an_unresolvable_advertised_listener(tmp_path: Path, broker_kind: type[Node]) -> None:
    node = broker_kind(tmp_path)
    node.properties["advertised.listeners"] = "PLAINTEXT://kafka.invalid:9092"
    with node:
        by_check = findings(node.bootstrap)
        assert [*by_check] == ["names"]
        assert by_check["names"]["facts"] == {
            "broker": node.node_id,
            "address": "kafka.invalid:9092",
            "setting": f"advertised.listeners=PLAINTEXT://{node.bootstrap}",
        }
