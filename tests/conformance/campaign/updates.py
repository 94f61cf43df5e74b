"""Upgrades: from one release of Apache Kafka through kcli to the next, and from kcli's releases with their journals."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from uuid import UUID

from kcli_protocol.ids import NO_LEADER, uuid_of
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponsePartition
from tests.conformance.campaign import moving
from tests.conformance.campaign.checks import Bench, Skipped
from tests.support import ROOT
from tests.support.apache_kafka.kafka import KafkaBroker, PreviousKafkaBroker
from tests.support.servers.broker import Broker, kcli
from tests.support.servers.cluster import Cluster
from tests.support.servers.nodes import HOST, OPEN_WITH_ACLS, SMALL_INTERNAL_TOPICS, Node
from tests.support.waiting import free_port, until
from tests.support.workloads.clients import consume, create_topic, produce
from tests.support.workloads.raw_client import RawClient
from tests.support.workloads.workload import Workload

WAIT_S = 120
ROUND = 100  # records that are acknowledged between two steps of an update
ORDERS = [b"order %d" % number for number in range(10)]
SCRAM = "SCRAM-SHA-256"
LOGIN_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required"
LEVELS_4_3, LEVELS_4_4 = {"metadata.version": 30, "share.version": 1}, {"metadata.version": 33, "share.version": 2}
# The commits of kcli's releases.
VERSION_0_1 = "821f4fb"
VERSION_0_2 = "ccaefbe0"
VERSION_0_3 = "dbd761ab"
RELEASES = {
    "0.1": VERSION_0_1,
    "0.2": VERSION_0_2,
    "0.3": VERSION_0_3,
    "0.4": "134de107",
    "0.5": "74891b2f",
    "0.6": "cb9d29f9",
    "0.7": "d4211b4a",
    "0.8": "757d3eaa",
    "0.9": "5373633b",
    "1.0.0": "08419877",
    "1.0.1": "15de8bfc",
    "1.1.0": "3cbaa157",
    "1.1.1": "7147d2afd",
    "1.2.0": "efbacae96",
    "1.2.1": "7f814dc4e",
    "2.0.0": "9e18de336",
    "3.0.0": "559accb60",
}
LAST_RELEASE = [*RELEASES][-1]
BEFORE_CHANGES = (
    "topics create orders --partitions 2 --config retention.ms=1d",
    "topics create notes --partitions 3 --config cleanup.policy=compact",
    "acls add --allow-principal User:ann --operation Read --topic archive",
    *(
        f"{tool}-groups --reset-offsets --group {group} --topic orders --to-earliest --execute"
        for tool, group in (("consumer", "billing"), ("consumer", "audit"), ("share", "jobs"))
    ),
)
# Each change, with the first release that has recorded it.
JOURNALED_SINCE = {
    "consumer-groups --reset-offsets --group billing --topic orders --to-latest --execute": VERSION_0_1,
    "consumer-groups --delete --group audit": VERSION_0_1,
    "share-groups --reset-offsets --group jobs --topic orders --to-latest --execute": VERSION_0_2,
    "configs --alter --topic orders --add-config retention.ms=172800000,segment.bytes=9999999": VERSION_0_2,
    "configs --alter --user ann --add-config producer_byte_rate=1000": VERSION_0_2,
    "acls --add --allow-principal User:bob --operation Write --topic archive": VERSION_0_3,
    "acls --remove --force --allow-principal User:ann --operation Read --topic archive": VERSION_0_2,
    "features downgrade --feature transaction.version=1": VERSION_0_2,
    "topics --create --topic refunds": VERSION_0_3,
    "topics --delete --topic notes": VERSION_0_3,
    "manifest apply kafka.yaml --yes": VERSION_0_3,
}
STATE_VIEWS = (
    "manifest export",
    "features describe",
    "consumer-groups --describe --all-groups",
    "share-groups --describe --group jobs",
)


def through_both_releases(bench: Bench) -> str:
    """Run 4.3.1, ours, 4.4.0 and ours again on one directory; each must keep all earlier records, offsets and users."""
    node: Node = _with_users(PreviousKafkaBroker(bench.directory / "both-releases"))
    _format(node, "--add-scram", _credential("user-0"))
    bench.stack.callback(lambda: node.stop())
    node.start()
    moving.fill(node, transactions=True)
    users = ["user-0"]
    for number, (kind, levels) in enumerate(((Broker, LEVELS_4_3), (KafkaBroker, LEVELS_4_4), (Broker, LEVELS_4_4)), 1):
        users.append(f"user-{number}")
        _run(node, "configs", "--alter", "--user", users[-1], "--add-config", f"{SCRAM}=[password={users[-1]}]")
        produce(node.bootstrap, "codecs", [b"step %d" % number])
        moving.commit(node, f"step-{number}", number)
        records, offsets = moving.content(node), moving.offsets(node)
        node.stop()
        node = kind.in_place_of(node)
        node.start()
        assert moving.content(node) == records, f"{kind.__name__} has other records"
        moving.wait_for_offsets(node, offsets)
        for user in users:
            _authenticate(node, user)
        assert _levels(node) == levels, f"{kind.__name__} has {_levels(node)}"
        if levels == LEVELS_4_3:
            _upgrade(node)
    return f"{sum(map(len, records.values()))} records, {len(offsets)} groups, {len(users)} users"


def only_formatted(bench: Bench) -> str:
    """Check that the first start uses the features and users passed to `format`, whichever side formats and starts."""
    pairs = ((PreviousKafkaBroker, Broker), (KafkaBroker, Broker), (Broker, KafkaBroker))
    for formatter, server in pairs:
        formatted = _with_users(formatter(bench.directory / f"formatted-by-{formatter.__name__}"))
        _format(
            formatted, "--release-version", "4.2", "--feature", "share.version=0", "--add-scram", _credential("ann")
        )
        node = server.in_place_of(formatted)
        bench.stack.callback(node.stop)
        node.start()
        _authenticate(node, "ann")
        assert _levels(node) == {"metadata.version": 29, "share.version": 0}, (formatter.__name__, _levels(node))
        node.stop()
    return f"{len(pairs)} folders"


def from_release(commit: str, *, node_by_node: bool) -> Callable[[Bench], str]:
    """Return a check that updates three nodes of an earlier kcli release under load, and upgrades their features."""

    def check(bench: Bench) -> str:
        configs = {"min.insync.replicas": "2", "offsets.topic.replication.factor": "3"}
        make = _release(commit, bench.directory / f"source-{commit}")
        with Cluster(bench.directory / f"release-{commit}", properties=configs, make=make) as cluster:
            topic = create_topic(cluster.bootstrap, "codecs", partitions=3, replicas=3)
            for number, group in enumerate(moving.GROUPS[:8]):
                moving.commit(cluster.nodes[0], group, number)
            offsets = moving.offsets(cluster.nodes[0])
            load = Workload(cluster.bootstrap, topic, 3, producers=1, value_bytes=100)
            load.start()
            try:
                _update(cluster, load, node_by_node=node_by_node)
                levels = LEVELS_4_3 if commit in (VERSION_0_1, VERSION_0_2) else LEVELS_4_4
                assert _levels(cluster.nodes[0])["metadata.version"] == levels["metadata.version"]
                _upgrade(cluster.nodes[0])
                _wait_until_healthy(cluster, load)
            finally:
                load.stop()
            anomalies = load.judge()
            assert not anomalies, f"{len(anomalies)} anomalies: {anomalies[:3]}"
            moving.wait_for_offsets(cluster.nodes[0], offsets)
            for node in cluster.nodes:
                assert "Traceback" not in node.log, node.log[-4000:]
        return f"{load.acknowledged} acknowledged records and {len(offsets)} groups are there"

    return check


def lost_replica_of(version: str) -> Callable[[Bench], str]:
    """Return a check that a replica which a release has stored as lost does not lead with an empty log afterwards."""
    return partial(_update_with_lost_replica, version)


def _update_with_lost_replica(version: str, bench: Bench) -> str:
    release = _release(RELEASES[version], bench.directory / f"source-lost-replica-{version}")
    with _cluster_with_lost_replica(bench.directory / f"lost-replica-{version}", release, release) as cluster:
        assert UUID(int=1) in _stored_directories(cluster)
        cluster.down()
        cluster.nodes[:] = map(Broker.in_place_of, cluster.nodes)
        damaged, healthy, controller = cluster.nodes
        disks = damaged.properties["log.dirs"].split(",")
        damaged.properties["log.dirs"] = next(disk for disk in disks if Path(disk).is_dir())
        _start([controller, damaged])
        until(lambda: damaged.node_id not in _partition(damaged).offline_replicas, WAIT_S, "the replica's new log")
        assert _partition(damaged).leader_id == NO_LEADER, "the empty replica leads"
        healthy.start()
        until(lambda: len(_partition(healthy).isr_nodes) == 2, WAIT_S, "both replicas to be in sync")
        assert [record.value for record in consume(cluster.bootstrap, "orders")] == ORDERS
    return f"{len(ORDERS)} acknowledged records are there"


def lost_replica_during_update(bench: Bench) -> str:
    """Check that the controller learns of a lost replica, whether it or the broker is still on 1.1.0."""
    release = _release(RELEASES["1.1.0"], bench.directory / "source-lost-during-update")
    for controller, broker in (release, Broker), (Broker, release):
        with _cluster_with_lost_replica(bench.directory / f"lost-by-{broker.__name__}", controller, broker) as cluster:
            assert _partition(cluster.nodes[0]).leader_id == NO_LEADER, "the lost replica leads"
    return "in both orders"


@contextmanager
def _cluster_with_lost_replica(directory: Path, controller: type[Node], broker: type[Node]) -> Iterator[Cluster]:
    """Yield a cluster in which broker 0, the last leader of `orders`, has a lost replica. Broker 1 is down."""

    def make(path: Path, *, node_id: int, roles: str) -> Node:
        configs = {"log.dirs": f"{path / 'a'},{path / 'b'}", "metadata.log.dir": str(path / "data")}
        return (broker if roles == "broker" else controller)(path, configs, node_id=node_id, roles=roles)

    with Cluster(directory, brokers=2, controllers=1, make=make) as cluster:
        damaged, healthy = cluster.brokers
        create_topic(cluster.bootstrap, "orders", replicas=2)
        produce(cluster.bootstrap, "orders", ORDERS)
        until(lambda: UUID(int=0) not in _stored_directories(cluster), WAIT_S, "the replicas' directories")
        healthy.stop()
        damaged.stop()
        # A broker reports a replica as lost if its log is not in the registered directory, and another one has failed.
        (log,) = damaged.directory.glob("*/orders-0")
        other_disk = damaged.directory / ("b" if log.parent.name == "a" else "a")
        shutil.rmtree(log)
        shutil.rmtree(other_disk)
        other_disk.touch()
        damaged.start()
        until(lambda: UUID(int=1) in _stored_directories(cluster), WAIT_S, "the directory id of a lost replica")
        until(lambda: damaged.node_id in _partition(damaged).offline_replicas, WAIT_S, "the replica to be offline")
        yield cluster


def _stored_directories(cluster: Cluster) -> list[UUID]:
    """Return the directory ids in the latest record of the metadata log that has any."""
    (segment,) = cluster.controllers[0].data.glob("__cluster_metadata-0/*.log")
    dump = kcli("dump-log", "--cluster-metadata-decoder", "--files", str(segment)).stdout.decode()
    return [uuid_of(text) for text in json.loads(re.findall(r'"directories":(\[.*?\])', dump)[-1])]


def _partition(node: Node) -> MetadataResponsePartition:
    with closing(RawClient(node.bootstrap)) as client:
        return client.call(MetadataRequest([MetadataRequestTopic(name="orders")])).topics[0].partitions[0]


def journal_of_release(commit: str) -> Callable[[Bench], str]:
    """Return a check that the current kcli can list and undo the changes that an earlier release journaled."""

    def check(bench: Bench) -> str:
        directory = bench.directory / f"journal-{commit}"
        directory.mkdir()
        paths = check_out(commit, directory / "source")
        (directory / "kafka.yaml").write_text(
            "topics: {orders: {partitions: 2, segment.ms: 1d}, returns: {partitions: 1}}"
        )
        commits = [*RELEASES.values()]
        later_releases = commits[commits.index(commit) + 1 :]
        changes = [line for line, first_release in JOURNALED_SINCE.items() if first_release not in later_releases]
        with Broker(directory / "broker", SMALL_INTERNAL_TOPICS | OPEN_WITH_ACLS) as node:
            for line in BEFORE_CHANGES:
                _run(node, *line.split())
            produce(node.bootstrap, "orders", [b"a", b"b", b"c"])
            initial = _state(node)
            old_entries = _history(node)
            environment = {**os.environ, "PYTHONPATH": paths, "XDG_STATE_HOME": str(node.directory / "state")}
            for line in changes:
                command = [sys.executable, "-m", "kcli", *line.split(), "--bootstrap-server", node.bootstrap]
                result = subprocess.run(command, cwd=directory, env=environment, capture_output=True, check=False)
                assert result.returncode == 0, f"kcli {line}: {(result.stdout + result.stderr).decode()}"
            entries = [entry for entry in _history(node) if entry not in old_entries]
            assert len(entries) == len(changes), f"{len(changes)} changes have the entries {entries}"
            assert _state(node) != initial
            for tool, entry in entries:
                _run(node, tool, "undo", entry, "--yes")
            assert _state(node) == initial, f"{_state(node)} instead of {initial}"
        return f"{len(entries)} changes are undone"

    return check


def _history(node: Node) -> list[tuple[str, str]]:
    """Return the tool and the id of each history entry, the newest first."""
    return [(change["tool"], change["id"]) for change in json.loads(_run(node, "history", "--json"))["changes"]]


def _state(node: Node) -> list[str]:
    """Return the state that the changes affect, without the feature epoch, which an undo does not restore."""
    return [re.sub(r"Epoch: \d+", "", _run(node, *view.split())) for view in STATE_VIEWS]


def _update(cluster: Cluster, load: Workload, *, node_by_node: bool) -> None:
    """Update the nodes.

    While versions are mixed, kill all nodes, so that the controller queries the log end offsets.
    """
    nodes = cluster.nodes
    for indexes in ([0], [1], [2]) if node_by_node else ([0, 1, 2],):
        _wait_until_healthy(cluster, load)
        for index in indexes:
            nodes[index].stop()
            nodes[index] = cluster.brokers[index] = Broker.in_place_of(nodes[index])
        _start([nodes[index] for index in indexes])
        _wait_until_healthy(cluster, load)
        if not all(type(node) is Broker for node in nodes):
            for node in nodes:
                node.kill()
            _start(nodes)


def _start(nodes: list[Node]) -> None:
    for node in nodes:
        node.launch()
    for node in nodes:
        node.wait_ready()


def _wait_until_healthy(cluster: Cluster, load: Workload) -> None:
    goal = load.acknowledged + ROUND
    until(lambda: load.acknowledged >= goal, WAIT_S, f"{ROUND} more acknowledgements")
    until(lambda: (view := cluster.view()) is not None and not view.lagging, WAIT_S, "all replicas to be in sync")


def check_out(commit: str, source: Path) -> str:
    """Write the files of a commit into a new directory, and return its PYTHONPATH. Raises Skipped."""
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, capture_output=True, check=False)
    if archive.returncode:
        raise Skipped(f"it needs a clone with the commit {commit}")
    source.mkdir()
    subprocess.run(["tar", "-x"], input=archive.stdout, cwd=source, check=True)
    return f"{source}{os.pathsep}{source / 'server'}" if (source / "server" / "kcli_server").is_dir() else str(source)


def _release(commit: str, source: Path) -> type[Node]:
    """Return a node class that runs the code of a commit. Raises Skipped."""
    paths = check_out(commit, source)

    class ReleasedBroker(Broker):
        def start_command(self) -> list[str]:
            return [sys.executable, "-m", "kcli_server" if os.pathsep in paths else "server", str(self.config)]

        def environment(self) -> dict[str, str]:
            return {**os.environ, "PYTHONPATH": paths}

    return ReleasedBroker


def _with_users(node: Node) -> Node:
    """Add a listener on which clients authenticate with SCRAM."""
    listener, properties = f"USERS://{HOST}:{free_port()}", node.properties
    properties |= {name: f"{properties[name]},{listener}" for name in ("listeners", "advertised.listeners")}
    properties["listener.security.protocol.map"] += ",USERS:SASL_PLAINTEXT"
    properties["listener.name.users.sasl.enabled.mechanisms"] = SCRAM
    properties[f"listener.name.users.{SCRAM.lower()}.sasl.jaas.config"] = f"{LOGIN_MODULE};"
    return node


def _credential(user: str) -> str:
    return f"{SCRAM}=[name={user},password={user}]"


def _format(node: Node, *options: str) -> None:
    node.write_config()
    command = [*node.format_command(), *options]
    result = subprocess.run(command, env=node.environment(), capture_output=True, text=True, check=False)
    assert result.returncode == 0, f"format failed:\n{result.stdout}{result.stderr}"


def _authenticate(node: Node, user: str) -> None:
    configs = node.directory / "client.properties"
    configs.write_text(
        f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={SCRAM}\n"
        f'sasl.jaas.config={LOGIN_MODULE} username="{user}" password="{user}";\n'
    )
    address = node.properties["listeners"].rpartition("://")[2]
    result = kcli("topics", "--list", "--bootstrap-server", address, "--command-config", str(configs))
    assert result.returncode == 0, f"{user} cannot log in: {result.stderr.decode()}"


def _run(node: Node, tool: str, *words: str) -> str:
    result = kcli(tool, *words, "--bootstrap-server", node.bootstrap, XDG_STATE_HOME=str(node.directory / "state"))
    assert result.returncode == 0, f"kcli {tool} {' '.join(words)}: {(result.stdout + result.stderr).decode()}"
    return result.stdout.decode()


def _levels(node: Node) -> dict[str, int]:
    """Return the levels of the features that differ between 4.3 and 4.4."""
    features = json.loads(_run(node, "features", "describe", "--output", "json"))["features"]
    return {feature["feature"]: feature["level"] for feature in features if feature["feature"] in LEVELS_4_4}


def _upgrade(node: Node) -> None:
    _run(node, "features", "upgrade", "--release-version", "4.4")
    until(lambda: _levels(node) == LEVELS_4_4, WAIT_S, "the levels of 4.4")
