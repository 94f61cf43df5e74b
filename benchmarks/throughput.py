"""Throughput and latency with one warm broker. Tools are compared on Kafka's broker, and brokers under Kafka's tools.

All sides of a load get the same number of records, and take turns in each round.
"""

from collections.abc import Iterator
from contextlib import closing
from functools import partial

from benchmarks.support import perf_tools
from benchmarks.support.loads import (
    DEFAULTS,
    MIN_READ_RECORDS,
    RECORD_BYTES,
    produce_to_new_topic,
    throughput_row,
    topic,
)
from benchmarks.support.measures import level, resident_mb
from benchmarks.support.perf_tools import Measurement
from benchmarks.support.rounds import Bench, Row, Table, figures_of, in_turn, in_turns
from benchmarks.support.stock_kafka import WarmTools
from tests.support.servers.nodes import Node

RECORDS = 400_000
SMALL_RECORDS = 600_000
SMALL_RECORD_BYTES = 200
READ_RECORDS = 1_000_000
WARM_UPS = 2
PACE = 3_000  # records per second
PACED_S = 3


def throughput(bench: Bench) -> Iterator[Row]:
    warm_jvm = bench.stack.enter_context(closing(WarmTools()))
    yield from _produce(bench, warm_jvm)
    yield _produce_small_records(bench, warm_jvm)
    yield from _consume(bench, warm_jvm)
    yield _latency(bench, warm_jvm)
    what = "Memory of a broker after the throughput tests"
    figures = [resident_mb(bench.ours.pid)], [resident_mb(bench.theirs.pid)]
    yield Row(what, "MB", figures, table=Table.BROKER)


def _produce(bench: Bench, warm_jvm: WarmTools) -> Iterator[Row]:
    records = bench.records(RECORDS)
    sides = {
        "our tool": partial(produce_to_new_topic, perf_tools.ours, bench.theirs, records),
        "new JVM": partial(produce_to_new_topic, perf_tools.theirs, bench.theirs, records),
        "Kafka": partial(produce_to_new_topic, warm_jvm, bench.theirs, records),
        "our broker": partial(produce_to_new_topic, warm_jvm, bench.ours, records),
    }
    in_turn(WARM_UPS, sides["our broker"], sides["Kafka"])
    runs = in_turns(bench.rounds, sides, written=records * RECORD_BYTES)
    what = "Throughput of `producer-perf-test`; Kafka's in a warm JVM"
    yield throughput_row(what, Table.PERF_TESTS, runs["our tool"], runs["Kafka"])
    yield throughput_row(what.replace("warm", "new"), Table.PERF_TESTS, runs["our tool"], runs["new JVM"])
    yield throughput_row(
        "Producer throughput, 1 partition, 1 KB records", Table.BROKER, runs["our broker"], runs["Kafka"]
    )


def _produce_small_records(bench: Bench, warm_jvm: WarmTools) -> Row:
    records = bench.records(SMALL_RECORDS)
    sides = [
        partial(produce_to_new_topic, warm_jvm, node, records, partitions=12, size=SMALL_RECORD_BYTES)
        for node in (bench.ours, bench.theirs)
    ]
    in_turn(1, *sides)  # to warm up
    runs = in_turn(bench.rounds, *sides, written=records * SMALL_RECORD_BYTES)
    return throughput_row("Producer throughput, 12 partitions, 200-byte records", Table.BROKER, *runs)


def _consume(bench: Bench, warm_jvm: WarmTools) -> Iterator[Row]:
    records = max(MIN_READ_RECORDS, bench.records(READ_RECORDS))
    with topic(bench.ours) as our_topic, topic(bench.theirs) as kafkas_topic:
        on_ours = bench.ours.bootstrap, our_topic, records
        on_kafka = bench.theirs.bootstrap, kafkas_topic, records
        for source in (on_ours, on_kafka):
            perf_tools.produce(perf_tools.ours, *source, DEFAULTS)
        sides = {
            "our tool": partial(perf_tools.consume_steadily, perf_tools.ours, *on_kafka, perf_tools.NO_CRC_CHECKS),
            "Kafka": partial(perf_tools.consume_steadily, warm_jvm, *on_kafka),
            "our broker": partial(perf_tools.consume_steadily, warm_jvm, *on_ours),
        }
        in_turn(WARM_UPS, sides["our broker"], sides["Kafka"])
        level(0)
        runs = in_turns(bench.rounds, sides)
    what = "Throughput of `consumer-perf-test`; Kafka's in a warm JVM"
    yield throughput_row(what, Table.PERF_TESTS, runs["our tool"], runs["Kafka"])
    yield throughput_row(
        "Consumer throughput, 1 partition, 1 KB records", Table.BROKER, runs["our broker"], runs["Kafka"]
    )


def _latency(bench: Bench, warm_jvm: WarmTools) -> Row:
    def paced(node: Node) -> Measurement:
        with topic(node) as name:
            return perf_tools.produce(
                warm_jvm, node.bootstrap, name, bench.records(PACE * PACED_S), DEFAULTS, throughput=PACE
            )

    runs = in_turn(bench.rounds, partial(paced, bench.ours), partial(paced, bench.theirs))
    # Kafka's tool prints whole milliseconds.
    p99_ms = figures_of(runs, lambda run: max(run.p99_ms, 1.0))
    return Row(f"p99 produce latency at {PACE:,} records/s", "ms", p99_ms, table=Table.BROKER)
