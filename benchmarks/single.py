"""One node of either system: its start, the topics command, the console tools, librdkafka as an independent client."""

import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from benchmarks.bench import Bench, Row, Table, each, in_turn, processes, rates
from benchmarks.measures import MB, Ran, fetch, process, produce, resident_mb, start_up
from benchmarks.stock import StockKafka, tool_command
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic, librdkafka_admin, rdkafka

KCLI = str(Path(sys.executable).with_name("kcli"))
RECORD_BYTES = 1000
BATCHES: dict[str, dict[str, object]] = {
    "16 KB batches": {"batch.size": 16_384, "linger.ms": 5, "acks": "1"},
    "1 MB batches": {"batch.size": 1_000_000, "linger.ms": 20, "batch.num.messages": 100_000, "acks": "1"},
    "idempotent, acks all": {"enable.idempotence": True, "linger.ms": 5, "acks": "all"},
}


def starting(bench: Bench) -> Iterator[Row]:
    nodes = [kind(bench.directory / f"{kind.__name__}-fresh") for kind in (Broker, StockKafka)]
    for node in nodes:
        node.format()
    runs = in_turn(bench.rounds, *(partial(start_up, node) for node in nodes))
    yield Row("Startup time of a broker", "s", each(runs, lambda run: run.seconds), table=Table.BROKER)
    yield Row("Memory of a broker after startup", "MB", each(runs, lambda run: run.peak_mb), table=Table.BROKER)


def topics(bench: Bench) -> Iterator[Row]:
    node = bench.ours
    create_topic(node.bootstrap, "one")
    for what, program in ("Python alone", ""), ("Python with click imported", "import click"):
        command = [sys.executable, "-c", f"import os\n{program}\nos._exit(0)"]
        yield Row(what, "ms", ([process(command).seconds * 1000 for _ in range(bench.rounds)], []))
    for count in (1, 1000):
        if count > 1:
            _create_many(node, count - 1)
        for action in ("--list", "--describe"):
            args = ("--bootstrap-server", node.bootstrap, action)
            row = _tools(bench, f"Run time of `topics {action}`, {count:,} topic{'s' * (count > 1)}", "topics", args)
            headline = "Run time of `topics --list`" if (action, count) == ("--list", 1) else ""
            yield row._replace(table=Table.TOOLS, headline=headline)


def _create_many(node: Node, count: int) -> None:
    admin = librdkafka_admin(node.bootstrap)
    topics = [rdkafka.NewTopic(f"many-{number:04}", num_partitions=3, replication_factor=1) for number in range(count)]
    for future in admin.create_topics(topics, operation_timeout=60, request_timeout=90).values():
        future.result(120)


def _tools(bench: Bench, label: str, name: str, args: tuple[str, ...], stdin: bytes = b"") -> Row:
    """Time kcli's and Kafka's tool of this name against kcli's broker."""
    ours, theirs = [KCLI, name, *args], tool_command(name, *args)
    return processes(label, in_turn(bench.rounds, lambda: process(ours, stdin), lambda: process(theirs, stdin)))


def clients(bench: Bench) -> Iterator[Row]:
    """librdkafka with the same configs on both brokers."""
    records = bench.records(300_000)
    size_mb = records * RECORD_BYTES / MB
    for name, config in BATCHES.items():
        topic = create_topic(bench.ours.bootstrap)
        create_topic(bench.theirs.bootstrap, topic)

        def write(node: Node, topic: str = topic, config: dict[str, object] = config) -> Ran:
            return Ran(produce(node.bootstrap, topic, records, RECORD_BYTES, config), resident_mb(node.pid))

        yield rates(f"librdkafka produces, {name}", size_mb, bench.both(write, written=records * RECORD_BYTES))
        runs = bench.both(lambda node, topic=topic: fetch(node, topic, records))  # type: ignore[misc]
        yield rates(f"librdkafka fetches, {name}", size_mb, runs)


def console(bench: Bench) -> Iterator[Row]:
    node, count = bench.ours, bench.records(1_000_000)
    lines = b"".join(b"%d\n" % number for number in range(1, count + 1))
    args = ("--bootstrap-server", node.bootstrap, "--topic", create_topic(node.bootstrap))
    yield _tools(bench, f"console-producer, {count:,} lines", "console-producer", args, lines)
    reading = (*args, "--partition", "0", "--offset", "earliest", "--max-messages", str(count))
    yield _tools(bench, f"console-consumer, {count:,} lines", "console-consumer", reading)
