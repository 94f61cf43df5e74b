"""kcli cluster up --from and kcli cluster pull: a clone serves its source's data, and never mixes in local records."""

import json
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import click
import pytest
from confluent_kafka import Producer

from kcli import cli
from kcli.client.connection import Connection, properties
from kcli.client.connection.properties import parse_addresses
from kcli.client.model import ConfigResource, NewTopic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.clock import wall_clock_ms
from kcli.clones.plan import Origin, Request
from kcli.cluster import guard, membership, node_configs
from kcli.cluster import nodes as local
from kcli.cluster.local_cluster import CLONE_STATE, LocalCluster
from kcli.cluster.offline import pending_snapshot
from kcli.cluster.offline.stopped_cluster import open_stopped_cluster
from kcli.commands.cluster import clone
from kcli.errors import Failure
from kcli.records.registry import AVRO, Reference, RegistryError, Schema, discovery
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization import VALUE
from kcli.records.serialization.decoder import record_decoder
from kcli.records.serialization.framing import HEADERS, header_value, prefix
from kcli.testing import Cluster
from kcli_protocol.special_timestamps import EARLIEST
from tests.support import ROOT
from tests.support.project.schemas import validate
from tests.support.servers.broker import Broker
from tests.support.waiting import free_port
from tests.support.workloads import clones
from tests.support.workloads.clients import produce
from tests.support.workloads.clones import RandomTopics, admin_of, ends

SCHEMA = json.loads((ROOT / "schemas" / "output" / "cluster.schema.json").read_text())


class Result(NamedTuple):
    code: int
    out: str
    err: str

    @property
    def data(self) -> dict:
        assert self.out, self.err
        data = json.loads(self.out)
        validate(data, SCHEMA)
        return data

    @property
    def logs(self) -> dict[tuple[str, int], tuple[int, int]]:
        partitions = self.data["clone"]["partitions"]
        return {
            TopicPartition(entry["topic"], entry["partition"]): (entry["startOffset"], entry["endOffset"])
            for entry in partitions
        }


Kcli = Callable[..., Result]


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Broker]:
    few_partitions = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
    registry = {"schema.registry.listener": f"127.0.0.1:{free_port()}"}
    with Broker(tmp_path_factory.mktemp("source"), clones.QUICK_CLEANER | few_partitions | registry) as broker:
        yield broker


@pytest.fixture
def cluster(tmp_path: Path) -> Iterator[LocalCluster]:
    cluster = LocalCluster(str(tmp_path / "clone"))
    guard.kill_nodes_at_exit(cluster.path)
    yield cluster
    local.kill_nodes(cluster.directories())


@pytest.fixture
def kcli(cluster: LocalCluster, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> Kcli:
    """Runs kcli cluster ... on the directory of the clone."""
    monkeypatch.setenv("XDG_CONFIG_HOME", f"{cluster.path}-config")

    def run(*words: object) -> Result:
        capsys.readouterr()
        code = cli.run(["cluster", *map(str, words), "--dir", cluster.path])
        return Result(code, *capsys.readouterr())

    return run


@pytest.fixture
def topic(source: Broker, request: pytest.FixtureRequest) -> str:
    """A topic of the source with one partition and ten records."""
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic(request.node.name, 1)])
    write(source.bootstrap, request.node.name, 10)
    return request.node.name


def write(bootstrap: str, topic: str, count: int, partition: int = 0, size: int = 10) -> None:
    configs = {"enable.idempotence": True, "batch.num.messages": 5, "retry.backoff.ms": 10}
    produce(bootstrap, topic, [bytes(size)] * count, partition=partition, config=configs)


def stopped_clone(cluster: LocalCluster, source: Broker, *topics: str) -> None:
    """Create a clone as kcli cluster up --from does, but without the cost of starting a node."""
    nodes = node_configs.plan_nodes(1, None, node_configs.NodeAddresses(port=0), local.port_allocator("localhost"))
    with cluster.locked(), click.Context(clone.pull):
        membership.create_cluster(cluster, nodes, {})
        clone.fill(cluster, Request(Origin(bootstrap=source.bootstrap), topics))


def test_clone_of_a_time_range_has_the_source_records_before_and_after_a_pull(kcli: Kcli, source: Broker) -> None:
    """`python -m tests.campaigns.chaos.cloning` tries more seeds, with several brokers and with kills."""
    topics = RandomTopics(source.bootstrap, seed=1)
    topics.write(rounds=2)
    topics.delete_some()
    since, until = sorted([topics.random_time(), topics.random_time()])
    with admin_of(source.bootstrap) as admin:
        latest = ends(admin, topics.topic_partitions)
        first_ends = {
            tp: latest[tp] if at < 0 else at for tp, at in ends(admin, topics.topic_partitions, until).items()
        }
        starts = ends(admin, topics.topic_partitions, since)
        starts = {tp: first_ends[tp] if at < 0 else min(at, first_ends[tp]) for tp, at in starts.items()}

    options = [*topics.options, "--since", since, "--until", until, "--port", 0, "--output", "json"]
    bootstrap = kcli("up", "--from-bootstrap-server", source.bootstrap, *options).data["bootstrapServers"]
    clones.assert_same(topics, bootstrap, starts, first_ends, "read_committed")

    topics.write(rounds=1)
    assert kcli("pull").out.endswith("The cluster is up again.\n")
    with admin_of(source.bootstrap) as admin:
        assert (
            clones.assert_same(topics, bootstrap, starts, ends(admin, topics.topic_partitions), "read_committed") > 50
        )


@pytest.mark.long
def test_read_uncommitted_keeps_aborted_records_and_markers(kcli: Kcli, source: Broker) -> None:
    topics = RandomTopics(source.bootstrap, seed=2)
    topics.write(rounds=2)
    topics.delete_some()
    options = [*topics.options, "--isolation-level", "read_uncommitted", "--port", 0, "--output", "json"]
    bootstrap = kcli("up", "--from-bootstrap-server", source.bootstrap, *options).data["bootstrapServers"]
    with admin_of(source.bootstrap) as admin:
        offsets = ends(admin, topics.topic_partitions, EARLIEST), ends(admin, topics.topic_partitions)
    assert clones.assert_same(topics, bootstrap, *offsets, "read_uncommitted") > 50


def test_pull_into_a_partition_with_locally_produced_records_requires_discard_local(
    kcli: Kcli, source: Broker, topic: str
) -> None:
    with admin_of(source.bootstrap) as admin:
        require(admin.alter_group_offsets({"billing": {TopicPartition(topic, 0): CommittedOffset(2)}})["billing"])
    up = kcli("up", "--from", source.bootstrap, "--group", "billing", "--last", 4, "--port", 0, "--output", "json")
    assert up.logs == {(topic, 0): (6, 10)}
    assert (
        f"The offsets of group billing are before the first copied record: {topic}-0 at 2 (the first is 6)." in up.err
    )
    bootstrap = up.data["bootstrapServers"]
    write(bootstrap, topic, 3)
    write(source.bootstrap, topic, 5)
    with admin_of(bootstrap) as admin:
        *copied, own = clones.stored_records(admin, TopicPartition(topic, 0))
        configs = admin.describe_configs([ConfigResource("topic", topic)], ["retention.ms"])
    assert own.head.producer_id > 10**15 > copied[0].head.producer_id
    assert [config.value for (config,) in configs.values()] == ["-1"]
    kcli("down")

    rejected = kcli("pull")
    assert rejected.code == 1
    assert f"Not copied: {topic}-0 from offset 10 on: locally produced records occupy" in rejected.err
    discarded = kcli("pull", "--discard-local", "--output", "json")
    assert discarded.data["clone"]["partitions"][0]["copiedRecords"] == 5
    assert discarded.logs == {(topic, 0): (6, 15)}


@pytest.mark.long
def test_a_pull_by_time_keeps_its_cut_and_fails_if_most_records_are_late(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    stopped_clone(cluster, source, topic)
    until_ms = wall_clock_ms()
    producer = Producer({"bootstrap.servers": source.bootstrap, "enable.idempotence": True})
    for timestamp in (until_ms + 600_000, *[until_ms - 1] * 11):
        producer.produce(topic, b"", timestamp=timestamp)
    assert producer.flush(60) == 0

    result = kcli("pull", "--until", str(until_ms), "--output", "json")

    assert (result.code, result.logs) == (1, {(topic, 0): (0, 10)})
    assert result.data["clone"]["lateRecords"] == [{"topic": topic, "partition": 0, "cutOffset": 10, "records": 11}]
    assert kcli("pull", "--until", str(until_ms), "--no-read-to-end").code == 0


@pytest.mark.long
def test_a_pull_gets_new_partitions_and_reports_deleted_records(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    stopped_clone(cluster, source, topic)
    write(source.bootstrap, topic, 10)
    with admin_of(source.bootstrap) as admin:
        admin.delete_records({TopicPartition(topic, 0): 13})
        admin.create_partitions({topic: 2})
    write(source.bootstrap, topic, 4, partition=1)

    result = kcli("pull", "--output", "json")

    assert result.logs == {(topic, 0): (0, 20), (topic, 1): (0, 4)}
    assert result.data["clone"]["deletedAtSource"] == [
        {"topic": topic, "partition": 0, "startOffset": 10, "endOffset": 13}
    ]
    assert f"The records of {topic}-0 from offset 10 to 12 were deleted before they could be read." in result.err
    assert kcli("pull").out == (
        f"Copied 0 records, 0 bytes from {source.bootstrap}.\n"
        f"  {topic}-0  offsets 0 to 19\n"
        f"  {topic}-1  offsets 0 to 3\n"
        f"The cluster is down. To start it: kcli cluster up --dir {cluster.path}\n"
    )


@pytest.mark.long
def test_a_topic_that_the_state_file_lacks_is_cloned_again_only_if_it_is_empty(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    """A run that is killed between the creation of a topic and the state file leaves such a topic."""
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic("empty-at-first", 1)])
    stopped_clone(cluster, source, topic, "empty-at-first")
    state_file = Path(cluster.path, CLONE_STATE)
    state = json.loads(state_file.read_text())
    state["topics"].clear()
    state_file.write_text(json.dumps(state))
    write(source.bootstrap, "empty-at-first", 3)

    with cluster.locked(), click.Context(clone.pull):
        with pytest.raises(Failure, match=topic):
            clone.fill(cluster, Request(Origin(bootstrap=source.bootstrap), (topic,)))
        clone.fill(cluster, Request(Origin(bootstrap=source.bootstrap), ("empty-at-first",)))
    assert kcli("pull", "--output", "json").logs == {("empty-at-first", 0): (0, 3)}


@pytest.mark.long
def test_pull_continues_other_topics_if_one_was_deleted_at_the_source(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic("again", 1), NewTopic("gone", 1)])
        stopped_clone(cluster, source, topic, "again", "gone")
        admin.delete_topics(["again", "gone"])
        admin.create_topics([NewTopic("again", 1)])
    write(source.bootstrap, topic, 1)

    result = kcli("pull", "--output", "json")

    assert (result.code, result.logs) == (1, {(topic, 0): (0, 11)})
    assert "Not copied: again: it was deleted and recreated at the source." in result.err
    assert "Not copied: gone: it no longer exists at the source" in result.err


def test_max_size_limits_each_pull_and_leaves_no_gap(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    stopped_clone(cluster, source, topic)
    write(source.bootstrap, topic, 100, size=1000)
    pulls = [kcli("pull", "--max-size", "40kB", "--output", "json").data["clone"]["partitions"][0] for _ in range(3)]
    assert all(20_000 < pull["copiedBytes"] <= 40_000 for pull in pulls)
    assert (sum(pull["copiedRecords"] for pull in pulls), pulls[-1]["endOffset"]) == (100, 110)


def test_pull_detects_a_source_log_that_was_truncated(kcli: Kcli, cluster: LocalCluster, source: Broker) -> None:
    """As after an unclean election: one topic has reused the lost offsets, and the other has not yet."""
    names = ("rewritten", "shorter")
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic(name, 1) for name in names])
    for name in names:
        write(source.bootstrap, name, 10)
    stopped_clone(cluster, source, *names)
    source.kill()
    for name in names:
        (source.data / f"{name}-0" / f"{0:020}.log").write_bytes(b"")
    source.start()
    write(source.bootstrap, "rewritten", 20)

    result = kcli("pull")

    assert result.code == 1
    assert "Not copied: rewritten-0, shorter-0: the source has lost records that the clone has." in result.err


def test_a_clone_with_schemas_decodes_its_records_and_serves_the_same_ids(
    kcli: Kcli, cluster: LocalCluster, source: Broker, tmp_path: Path
) -> None:
    """One schema is found by its subject, one by the id in a record, and one by a reference; one is not needed."""
    registry = RegistryClient({"schema.registry.url": f"http://{source.properties['schema.registry.listener']}"})
    money = {"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "int"}]}
    refund = {"type": "record", "name": "Refund", "fields": [{"name": "amount", "type": "Money"}]}
    registry.register("other-value", Schema(AVRO, '"long"'))
    registry.register("payments-value", Schema(AVRO, '"string"'))
    registry.register("money", Schema(AVRO, json.dumps(money)))
    refund_id = registry.register("Refund", Schema(AVRO, json.dumps(refund), (Reference("Money", "money", 1),)))
    config = tmp_path / "prod.properties"
    config.write_text(f"bootstrap.servers={source.bootstrap}\nschema.registry.url={registry.url}\n")
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic("payments", 1)])
    produce(source.bootstrap, "payments", [prefix(refund_id) + b"\x0e", prefix(99)])

    options = ["--topic", "payments", "--schema-registry", 0, "--port", 0, "--output", "json"]
    up = kcli("up", "--from-config", config, *options)

    assert (up.code, up.data["clone"]["schemas"]) == (0, 3)
    assert "A value in payments appears to use schema 99, which is not in the registry." in up.err
    connection = Connection(parse_addresses(up.data["bootstrapServers"]), {})
    assert discovery.schema_source(connection).path == f"{cluster.path}/clone-schemas"
    assert record_decoder(connection).value(prefix(refund_id) + b"\x0e").value == {"amount": {"cents": 7}}
    imported = discovery.require_registry(connection)
    assert sorted(imported.subjects()) == ["Refund", "money", "payments-value"]
    assert all(imported.version(subject) == registry.version(subject) for subject in imported.subjects())
    own_id = imported.register("own-value", Schema(AVRO, '"int"'))
    assert record_decoder(connection).value(prefix(own_id) + b"\x0e").value == 7


@pytest.mark.long
def test_a_schema_of_the_source_never_takes_the_id_of_an_own_schema(
    kcli: Kcli, cluster: LocalCluster, source: Broker
) -> None:
    registry = RegistryClient({"schema.registry.url": f"http://{source.properties['schema.registry.listener']}"})

    def enum(name: str) -> Schema:
        return Schema(AVRO, json.dumps({"type": "enum", "name": name, "symbols": [name]}))

    first_id = registry.register("first-value", enum("First"))
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic("first", 1), NewTopic("second", 1)])
    up = kcli("up", "--from", source.bootstrap, "--topic", "first", "--port", 0, "--schema-registry", 0, "--json")
    connection = Connection(parse_addresses(up.data["bootstrapServers"]), {})
    own_registry = discovery.require_registry(connection)
    assert own_registry.register("same-value", enum("Same")) == registry.register("same", enum("Same"))
    own_id = own_registry.register("own-value", enum("Own"))
    assert registry.register("second-value", enum("Second")) == own_id
    produce(source.bootstrap, "first", [prefix(first_id) + b"\0", prefix(own_id - 1) + b"\0"])
    refusal = f"The source's schema {own_id} cannot be copied: the clone's registry has given that id to another"

    assert refusal in kcli("up", "--topic", "second").err
    assert record_decoder(connection).value(prefix(own_id) + b"\0").value == "Own"
    assert kcli("pull", "--json").logs == {("first", 0): (0, 2)}

    kcli("down")
    stored = Path(cluster.path, "clone-schemas", "schemas.json").read_text()
    produce(source.bootstrap, "first", [prefix(own_id) + b"\0"])
    pull = kcli("pull")
    assert (pull.code, refusal in pull.err) == (1, True)
    assert Path(cluster.path, "clone-schemas", "schemas.json").read_text() == stored
    with open_stopped_cluster(cluster) as stopped:
        assert (stopped.describe_log(TopicPartition("first", 0)).end, stopped.topic("second")) == (2, None)


@pytest.mark.long
def test_only_a_new_open_clone_of_a_secured_cluster_needs_a_confirmation(
    kcli: Kcli, cluster: LocalCluster, tmp_path: Path
) -> None:
    with closing(Cluster(tmp_path / "source", secure=True)) as secured:
        with admin_of(secured.bootstrap, properties.load(str(secured.client_properties()))) as admin:
            admin.create_topics([NewTopic("orders", 1)])
        origin = ("--from", secured.bootstrap, "--from-config", secured.client_properties(), "--port", 0)
        refused = kcli("up", *origin, "--topic", "orders")
        assert (refused.code, Path(cluster.path).exists()) == (1, False)
        assert "the clone will not: while it runs, every user of this machine can read its records." in refused.err
        assert refused.err.endswith("with --secure.\nNothing was changed. To confirm, add --yes.\n")
        assert kcli("up", *origin, "--topic", "orders", "--yes").code == 0
        assert [kcli(command).code for command in ("down", "pull")] == [0, 0]
        assert kcli("wipe", "--yes").code == 0
        assert kcli("up", *origin, "--topic", "orders", "--secure").code == 0


@pytest.mark.long
@pytest.mark.parametrize("has_registry", [True, False])
def test_a_reset_deletes_the_cloned_schemas_only_if_a_local_registry_reuses_their_ids(
    kcli: Kcli, source: Broker, has_registry: bool
) -> None:
    topic = f"reset-{has_registry}"
    registry = RegistryClient({"schema.registry.url": f"http://{source.properties['schema.registry.listener']}"})
    source_id = registry.register(f"{topic}-value", Schema(AVRO, '"double"'))
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic(topic, 1)])
    options = ["--topic", topic, "--port", 0, "--output", "json", *(["--schema-registry", 0] if has_registry else [])]
    up = kcli("up", "--from", source.bootstrap, *options)
    connection = Connection(parse_addresses(up.data["bootstrapServers"]), {})

    assert kcli("reset", "--yes").code == 0

    if has_registry:
        assert (kcli("up").code, kcli("pull").code) == (0, 0)
        assert discovery.require_registry(connection).subjects() == []
        with pytest.raises(RegistryError):
            discovery.schema_source(connection).schema_by_id(source_id)
        assert kcli("up", "--topic", topic).code == 0
        assert discovery.require_registry(connection).subjects() == [f"{topic}-value"]
    assert discovery.schema_source(connection).version(f"{topic}-value").id == source_id


@pytest.mark.long
def test_clone_without_a_registry_resolves_context_and_guid_schemas(
    kcli: Kcli, cluster: LocalCluster, source: Broker, capsys: pytest.CaptureFixture[str]
) -> None:
    registry = RegistryClient({"schema.registry.url": f"http://{source.properties['schema.registry.listener']}"})
    registry.register("stock-value", Schema(AVRO, '"string"'))
    pay_id = registry.register(":.eu:pay-value", Schema(AVRO, '"int"'))
    registry.register("Owned", Schema(AVRO, '"long"', metadata='{"properties": {"owner": "shop"}}'))
    owned = registry.version("Owned")
    with admin_of(source.bootstrap) as admin:
        admin.create_topics([NewTopic("pay", 1)])
    produce(source.bootstrap, "pay", [prefix(pay_id) + b"\x0e"])
    produce(source.bootstrap, "pay", [b"\x02"], headers=[(HEADERS[VALUE], header_value(owned.guid))])

    up = kcli("up", "--from", source.bootstrap, "--topic", "pay", "--port", 0, "--output", "json")

    bootstrap = up.data["bootstrapServers"]
    connection = Connection(parse_addresses(bootstrap), {})
    assert record_decoder(connection).value(prefix(pay_id) + b"\x0e", (), "pay").value == 7
    assert discovery.schema_source(connection).version("Owned") == owned

    def schemas(*words: str) -> Result:
        return Result(cli.run(["schemas", *words, "--bootstrap-server", bootstrap]), *capsys.readouterr())

    assert schemas("list", "--names") == (0, ":.eu:pay-value\nOwned\n", "")
    assert schemas("show", ":.eu:pay-value") == (0, '"int"\n', f":.eu:pay-value version 1: AVRO, id {pay_id}\n")
    assert schemas("delete", "Owned", "--yes").err.endswith(f"up --schema-registry --dir {cluster.path}\n")


@pytest.mark.long
def test_unreachable_registry_fails_a_pull_only_with_the_schemas_option(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str, tmp_path: Path
) -> None:
    stopped_clone(cluster, source, topic)
    config = tmp_path / "prod.properties"
    config.write_text(f"schema.registry.url=http://127.0.0.1:{free_port()}\n")
    warned = kcli("pull", "--from-config", config)
    assert (warned.code, warned.err.startswith("The source's schemas were not copied: ")) == (0, True)
    assert kcli("pull", "--schemas").code == 1


@pytest.mark.long
def test_pull_restarts_the_nodes_that_an_interrupted_pull_left_stopped(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str
) -> None:
    options = ["--from-offset", 3, "--until-offset", 7, "--port", 0, "--output", "json"]
    assert kcli("up", "--from", source.bootstrap, "--topic", topic, *options).logs == {(topic, 0): (3, 7)}
    with cluster.locked(), click.Context(clone.pull):
        clone.fill(cluster, Request())
    assert not cluster.directories()[0].is_alive
    assert kcli("pull").out.endswith("The cluster is up again.\n")
    kcli("down")
    assert cluster.nodes_to_run() == []


def test_a_cluster_whose_creation_was_killed_is_removed_only_if_no_node_has_run(tmp_path: Path) -> None:
    cluster = LocalCluster(str(tmp_path))
    for name in ("node-1/server.properties", "node-1/data/t-0/00000000000000000000.log"):
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).touch()
    cluster.remove_unfinished()
    assert cluster.missing_configs_file() == f"{tmp_path}/node-0/server.properties"
    shutil.rmtree(tmp_path / "node-1" / "data")
    cluster.remove_unfinished()
    assert list(tmp_path.iterdir()) == []


@pytest.mark.long
def test_node_exits_if_the_command_that_starts_it_is_killed_during_the_launch(source: Broker) -> None:
    """Otherwise the node would hold the cluster's ports, and the next run could neither find nor stop it."""
    result = subprocess.run([*source.start_command(), "--wait-for", "0"], input=b"", capture_output=True, check=False)
    assert (result.returncode, result.stderr) == (1, b"The command that started this node was killed.\n")


def test_interrupted_install_of_a_metadata_snapshot_is_completed_on_all_nodes(tmp_path: Path) -> None:
    cluster = LocalCluster(str(tmp_path))
    nodes = node_configs.plan_nodes(2, None, node_configs.NodeAddresses(port=0), local.port_allocator("localhost"))
    membership.create_cluster(cluster, nodes, {})
    name = f"{7:020}-{2:010}.checkpoint"
    (tmp_path / "pending-snapshot").mkdir()
    (tmp_path / "pending-snapshot" / name).write_bytes(b"metadata")
    shutil.copy(tmp_path / "pending-snapshot" / name, tmp_path / "node-0" / "data" / "__cluster_metadata-0")

    pending_snapshot.install(cluster)

    assert [(path.name, path.read_bytes()) for path in tmp_path.rglob("*.checkpoint")] == [(name, b"metadata")] * 2


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ([], "No topic or group was selected."),
        (["--topic", "no-such-topic"], "Topic no-such-topic does not exist"),
        (["--group", "nobody"], "Group nobody has no committed offsets at the source."),
        (["--topic", "__consumer_offsets"], "__consumer_offsets is an internal topic and cannot be cloned."),
        (["--topic", "t", "--max-size", "much"], "--max-size much is not a number of bytes"),
    ],
)
def test_invalid_clone_options_leave_no_cluster_directory(
    kcli: Kcli, cluster: LocalCluster, source: Broker, options: list[str], message: str
) -> None:
    result = kcli("up", "--from-bootstrap-server", source.bootstrap, "--port", 0, *options)
    assert (result.code, result.err.splitlines()[0]) == (1, message)
    assert not Path(cluster.path).exists()


def test_clone_directory_stores_no_source_secrets_and_can_be_wiped(
    kcli: Kcli, cluster: LocalCluster, source: Broker, topic: str, tmp_path: Path
) -> None:
    stopped_clone(cluster, source, topic)
    (tmp_path / "prod.properties").write_text(f"bootstrap.servers={source.bootstrap}\nssl.key.password=hunter2\n")
    assert kcli("pull", "--from-config", tmp_path / "prod.properties").code == 0
    state = Path(cluster.path, "clone.json")
    assert json.loads(state.read_text())["source"]["commandConfig"] == str(tmp_path / "prod.properties")
    assert not any(b"hunter2" in path.read_bytes() for path in Path(cluster.path).rglob("*") if path.is_file())

    state.write_text('{"version": 2}')
    assert kcli("pull").err == f"{state} has version 2: it was written by a newer kcli.\nUse that version of kcli.\n"
    assert kcli("wipe", "--yes").code == 0
    assert not Path(cluster.path).exists()
