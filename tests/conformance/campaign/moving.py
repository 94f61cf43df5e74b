"""Moves a data directory between Apache Kafka and our server, in both directions."""

from collections.abc import Callable
from pathlib import Path

import confluent_kafka
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, KafkaException, TopicPartition

from tests.conformance.campaign.checks import Bench, run_tool, unpacked
from tests.support.apache_kafka.kafka import KafkaBroker
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.waiting import until
from tests.support.workloads.clients import (
    Record,
    consume,
    create_topic,
    librdkafka_admin,
    librdkafka_consumer,
    log_start,
    produce,
)

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
WAIT_S = 30
# Their hashes have both signs, and cover every partition of __consumer_offsets.
GROUPS = [f"orders-{number}" for number in range(50)]
NOT_YET = (
    KafkaError.NOT_COORDINATOR,
    KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
    KafkaError.COORDINATOR_NOT_AVAILABLE,
)
Content = dict[tuple[str, int], list[Record]]
Offsets = dict[str, dict[int, int]]


def fill(node: Node, *, transactions: bool) -> None:
    """Write topics of all kinds: codecs, segments, keys, deleted records, configs, a deleted topic, transactions."""
    create_topic(node.bootstrap, "codecs", partitions=2, segment_bytes="1048576")
    for number, codec in enumerate(CODECS):
        values = [b"%s-%d-" % (codec.encode(), i) + b"x" * 700 for i in range(600)]
        config = {"compression.type": codec, "enable.idempotence": bool(number % 2)}
        produce(node.bootstrap, "codecs", values, config=config, key=b"k", headers=[("h", b"v")])
        produce(node.bootstrap, "codecs", values[:10], partition=1, config=config)
    create_topic(node.bootstrap, "trimmed", retention_ms="86400000", cleanup_policy="compact,delete")
    produce(node.bootstrap, "trimmed", [b"%d" % i for i in range(100)], key=b"k")
    create_topic(node.bootstrap, "empty", partitions=3)
    create_topic(node.bootstrap, "gone")
    run_tool("topics", "--delete", "--topic", "gone", node=node)
    for number, group in enumerate(GROUPS):
        commit(node, group, number)
    if transactions:
        create_topic(node.bootstrap, "transactions")
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "mover"})
        producer.init_transactions(WAIT_S)
        for number in range(4):
            producer.begin_transaction()
            for i in range(5):
                producer.produce("transactions", b"txn%d-%d" % (number, i), partition=0)
            (producer.abort_transaction if number % 2 else producer.commit_transaction)(WAIT_S)


def commit(node: Node, group: str, offset: int) -> None:
    offsets = [TopicPartition("codecs", partition, offset + partition) for partition in range(2)]

    def committed() -> bool:
        try:
            consumer.commit(offsets=offsets, asynchronous=False)
        except KafkaException as e:  # Kafka's coordinator has not loaded its partitions yet
            if e.args[0].code() not in NOT_YET:
                raise
            return False
        return True

    with librdkafka_consumer(node.bootstrap, {"group.id": group}) as consumer:
        until(committed, WAIT_S, f"a commit of {group}")


def offsets(node: Node) -> Offsets:
    """Return the committed offsets of each group that the node lists."""
    admin = librdkafka_admin(node.bootstrap)
    listed = [group.group_id for group in admin.list_consumer_groups().result(WAIT_S).valid]
    assert len(listed) == len(set(listed)), "a group is listed twice"
    committed: Offsets = {}
    for group in listed:
        result = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(WAIT_S)
        committed[group] = {partition.partition: partition.offset for partition in result.topic_partitions}
    return committed


def wait_for_offsets(node: Node, expected: Offsets) -> None:
    """Wait until the node has the expected offsets; a node that has just started may not list all groups yet."""
    until(lambda: offsets(node) == expected, WAIT_S, f"{len(expected)} groups with their offsets on {node.bootstrap}")


def content(node: Node) -> Content:
    """All records of all topics that librdkafka reads with read_committed."""
    content: Content = {}
    with librdkafka_consumer(node.bootstrap) as consumer:
        topics = consumer.list_topics(timeout=WAIT_S).topics
        for name in sorted(name for name in topics if not name.startswith("__")):
            for partition in sorted(topics[name].partitions):
                start = log_start(consumer, name, partition)
                content[name, partition] = consume(node.bootstrap, name, partition=partition, start=start)
    return content


def _moves(bench: Bench, source: Path, before: Content, kind: type[Node], name: str) -> str:
    node = bench.moved(kind, name, source)
    after = content(node)
    for where in before | after:
        assert after.get(where) == before.get(where), f"{where} differs after the move"
    described = run_tool("topics", "--describe", node=node)
    assert described.count("\tTopic: ") >= len(before), described
    produce(node.bootstrap, "codecs" if ("codecs", 0) in before else "plain", [b"after the move"])
    create_topic(node.bootstrap, "made-after-the-move")
    produce(node.bootstrap, "made-after-the-move", [b"first"])
    grown = content(node)
    assert sum(map(len, grown.values())) == sum(map(len, before.values())) + 2
    node.restart()
    assert content(node) == grown, "what was written after the move is lost by a restart"
    return f"{sum(map(len, before.values()))} records in {len(before)} partitions"


def _groups_move(bench: Bench, source: Path, committed: Offsets, kinds: tuple[type[Node], ...], name: str) -> str:
    """Check that committed offsets, and changes to them, survive moving the data directory between broker kinds."""
    expected = dict(committed)
    for number, kind in enumerate(kinds):
        node = bench.moved(kind, f"{name}-groups-{number}", source)
        wait_for_offsets(node, expected)
        deleted_group, changed = GROUPS[2 * number], GROUPS[2 * number + 1]
        admin = librdkafka_admin(node.bootstrap)
        admin.delete_consumer_groups([deleted_group])[deleted_group].result(WAIT_S)
        commit(node, changed, 1000)
        del expected[deleted_group]
        expected[changed] = {0: 1000, 1: 1001}
        node.restart()
        wait_for_offsets(node, expected)
        node.stop()
        source = node.data
    return f"{len(expected)} groups there and back"


def move(origin: type[Node], target: type[Node]) -> Callable[[Bench], str]:
    def check(bench: Bench) -> str:
        name = f"{origin.__name__}-{target.__name__}"
        node = origin(bench.directory / f"{name}-before")
        with node:
            fill(node, transactions=origin is KafkaBroker)
            before, committed = content(node), offsets(node)
        assert committed == {group: {0: number, 1: number + 1} for number, group in enumerate(GROUPS)}
        lines = _moves(bench, node.data, before, target, name)
        return f"{lines}, {_groups_move(bench, node.data, committed, (target, origin), name)}"

    return check


def move_shares(bench: Bench) -> str:
    """Check that share group state survives moving the data directory, so that each record is delivered once."""
    earliest = (
        "--entity-type",
        "groups",
        "--entity-name",
        "workers",
        "--add-config",
        "share.auto.offset.reset=earliest",
    )
    source, written, read = None, list[str](), list[str]()
    for number, kind in enumerate((Broker, KafkaBroker, Broker, KafkaBroker)):
        name = f"shares-{number}"
        if source is None:
            node = bench.stack.enter_context(kind(bench.directory / name))
            create_topic(node.bootstrap, "jobs")
            run_tool("configs", "--alter", *earliest, node=node)
        else:
            node = bench.moved(kind, name, source)
        values = [f"{number}-{at}" for at in range(4)]
        produce(node.bootstrap, "jobs", [value.encode() for value in values])
        written += values
        count = 3 if kind is Broker else 5  # some records are left for the next broker
        options = ("--topic", "jobs", "--group", "workers", "--max-messages", str(count), "--timeout-ms", "60000")
        read += run_tool("console-share-consumer", *options, node=node).split()
        node.stop()
        source = node.data
    assert read == written, f"written {written}, read {read}"
    return f"{len(read)} records, each of them once"


def from_given_disk(bench: Bench) -> str:
    """Check that our server serves the same records as Kafka from the data directory that the user supplied."""
    source = unpacked(bench)
    theirs = bench.moved(KafkaBroker, "given-theirs", source)
    before = content(theirs)
    theirs.stop()
    return _moves(bench, source, before, Broker, "given-ours")
