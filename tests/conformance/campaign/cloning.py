"""Clones over TLS and SCRAM, from Apache Kafka and from our broker; and Apache Kafka on the directory of a clone."""

import json
import shutil
from collections.abc import Callable
from pathlib import Path

from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import LocalCluster
from kcli.testing import Cluster
from kcli_protocol.special_timestamps import EARLIEST
from tests.conformance.campaign.checks import Bench, run_tool
from tests.support.apache_kafka.kafka import KafkaBroker
from tests.support.servers.broker import kcli
from tests.support.servers.nodes import Node
from tests.support.servers.secured import ACCOUNTS, Secured
from tests.support.waiting import until
from tests.support.workloads import clones
from tests.support.workloads.clients import produce
from tests.support.workloads.clones import RandomTopics, admin_of, ends

MECHANISM, WAIT_S = "SCRAM-SHA-512", 120
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",  # the plain listener, which writes the topics
}


def run(*words: str, code: int = 0) -> tuple[str, str]:
    result = kcli(*words, seconds=WAIT_S)
    assert result.returncode == code, f"kcli {' '.join(words)}: exit {result.returncode}\n{result.stderr.decode()}"
    return result.stdout.decode(), result.stderr.decode()


def clone_of(kind: type[Node]) -> Callable[[Bench], str]:
    """Return a check that a read-only user can clone and pull, and that Apache Kafka starts on the clone's files."""

    def check(bench: Bench) -> str:
        directory = bench.directory / f"cloning-{kind.__name__}"
        source, cluster = (
            kind(directory / "source", clones.QUICK_CLEANER | AUTHORIZER),
            LocalCluster(str(directory / "clone")),
        )
        secured = Secured(directory)
        source.properties |= secured.properties(source)
        bench.stack.callback(lambda: local.kill_nodes(cluster.directories()))
        with source:
            topics = RandomTopics(source.bootstrap, seed=7)
            topics.write()
            topics.delete_some()
            credentials = secured.written("ann.properties", secured.kcli("SASL_SSL", "ann", MECHANISM))
            up = [
                "cluster",
                "up",
                "--from-bootstrap-server",
                secured.bootstrap("SASL_SSL"),
                "--from-config",
                credentials,
            ]
            up += [*topics.options, "--dir", cluster.path, "--port", "0", "--output", "json", "--yes"]
            _allow_reading(source, topics, up)
            bootstrap = json.loads(run(*up)[0])["bootstrapServers"]
            starts = _compare(topics, bootstrap)
            source.restart()  # a new leader epoch
            until(lambda: _has_leaders(source), WAIT_S, "leaders")
            topics.write()
            run("cluster", "down", "--dir", cluster.path)
            run("cluster", "pull", "--dir", cluster.path)
            return _start_kafka_on(cluster, directory / "kafka", topics, starts)

    return check


def without_a_leader(bench: Bench) -> str:
    """Check that a partition whose source broker is down is skipped by the clone, and copied by a later pull."""
    cluster = LocalCluster(str(bench.directory / "cloning-outage" / "clone"))
    bench.stack.callback(lambda: local.kill_nodes(cluster.directories()))

    def logs(output: str) -> list[tuple[int, int, int]]:
        partitions = json.loads(output)["clone"]["partitions"]
        return [(entry["partition"], entry["startOffset"], entry["endOffset"]) for entry in partitions]

    with Cluster(bench.directory / "cloning-outage" / "source", brokers=2, controllers=1) as source:
        run("topics", "--create", "--topic", "t", "--replica-assignment", "0,1", "--bootstrap-server", source.bootstrap)
        for partition in range(2):
            produce(source.bootstrap, "t", [b"v"] * 10, partition=partition)
        source.stop(0)
        common = ("--dir", cluster.path, "--output", "json")
        chosen = ("--from", source.bootstrap, "--topic", "t", "--last", "3", "--port", "0")
        output, errors = run("cluster", "up", *chosen, *common, code=1)
        assert "Not copied: t-0: it has no leader at the source." in errors, errors
        assert logs(output) == [(1, 7, 10)], output
        source.start(0)
        output, _ = run("cluster", "pull", *common)
        assert logs(output) == [(0, 7, 10), (1, 7, 10)], output
    return "one partition at once, the other by a pull"


def _allow_reading(source: Node, topics: RandomTopics, up: list[str]) -> None:
    """Create the user, and grant the permissions that --explain suggests."""
    at = ("--bootstrap-server", source.bootstrap)
    credential = f"{MECHANISM}=[password={ACCOUNTS['ann']}]"
    run("configs", *at, "--alter", "--entity-type", "users", "--entity-name", "ann", "--add-config", credential)
    allow = ("acls", *at, "--add", "--allow-principal", "User:ann")
    assert f"--operation Describe --group {topics.group}" in run(*up, "--explain", code=1)[1]
    run(*allow, "--operation", "Describe", "--group", topics.group)
    assert f"--operation Read --topic {topics.names['plain']}" in run(*up, "--explain", code=1)[1]
    run(*allow, "--operation", "Read", "--operation", "DescribeConfigs", "--topic", "*")


def _has_leaders(node: Node) -> bool:
    with admin_of(node.bootstrap) as admin:
        partitions = [partition for topic in admin.describe_topics() for partition in topic.partitions]
        return bool(partitions) and all(partition.leader is not None for partition in partitions)


def _compare(topics: RandomTopics, bootstrap: str, starts: dict | None = None) -> dict:
    with admin_of(topics.bootstrap) as admin:
        starts, latest = starts or ends(admin, topics.topic_partitions, EARLIEST), ends(admin, topics.topic_partitions)
    clones.assert_same(topics, bootstrap, starts, latest, "read_committed")
    return starts


def _start_kafka_on(cluster: LocalCluster, directory: Path, topics: RandomTopics, starts: dict) -> str:
    """Start Apache Kafka on the clone's files, and check the records, the group's offsets, and that writes work."""
    kafka, name = KafkaBroker(directory), topics.names["transactions"]
    shutil.copytree(cluster.directory(0).data, kafka.data)
    try:
        kafka.start()
        until(lambda: _has_leaders(kafka), WAIT_S, "leaders")
        _compare(topics, kafka.bootstrap, starts)
        with admin_of(kafka.bootstrap) as admin:
            committed = admin.list_group_offsets([topics.group])[topics.group]
        produce(kafka.bootstrap, name, [b"local"], config={"enable.idempotence": True})
        records = clones.consumed(
            kafka.bootstrap,
            [partition for partition in topics.topic_partitions if partition[0] == name],
            "read_committed",
        )
        unread = {
            f"Partition:{partition[1]}\tOffset:{offset}"
            for partition, entries in records.items()
            for offset, *_ in entries
            if offset >= committed[partition].offset
        }
        shown = [f"--formatter-property=print.{text}" for text in ("partition=true", "offset=true", "value=false")]
        reading = ("--topic", name, "--group", topics.group, "--max-messages", str(len(unread)), "--timeout-ms=60000")
        lines = run_tool("console-consumer", *reading, *shown, node=kafka).splitlines()
        assert {line for line in lines if line.startswith("Partition:")} == unread, f"{lines} instead of {unread}"
    finally:
        kafka.stop()
    return f"Java's consumer read the {len(unread)} records that its group had left"
