"""Throughput and CPU time with three replicas, on the cluster that the README starts: three nodes on one machine."""

from collections.abc import Iterator
from contextlib import closing
from functools import partial

from benchmarks import broker_cpu
from benchmarks.applications import Applications, Load
from benchmarks.broker_cpu import Case
from benchmarks.support import perf_tools
from benchmarks.support.cpu_time import NOT_WARM, CpuTime, measuring, warm_up
from benchmarks.support.loads import RECORD_BYTES, produce_to_new_topic, throughput_row
from benchmarks.support.rounds import QUICK_DELETION, Bench, Row, Table, in_turn
from benchmarks.support.stock_kafka import StockKafka, WarmTools
from benchmarks.support.three_nodes import NODES, Trio
from tests.support.servers.broker import Broker

RECORDS = 200_000
# Three JVMs share the cores, so they compile for longer than one does.
MAX_WARM_UP_S = 90
CASES = [
    Case("Broker CPU time per flush: 70 records without keys, 1 partition", Load(1, records=70, keys=0), 1_000),
    Case("Broker CPU time per flush: 100 keyed records, 12 partitions", Load(12, records=100), 300),
]


def three_brokers(bench: Bench) -> Iterator[Row]:
    ours = bench.stack.enter_context(Trio(Broker, bench.directory / "kcli", QUICK_DELETION))
    # Starting three JVMs would take most of a smoke test's time, so there Kafka's clients use kcli's brokers.
    theirs = ours
    if not bench.is_smoke:
        theirs = bench.stack.enter_context(Trio(StockKafka, bench.directory / "kafka", QUICK_DELETION))
    yield _throughput(bench, ours, theirs)
    applications = Applications(bench)
    for case in CASES:
        yield broker_cpu.measure(bench, applications, case, Table.THREE_BROKERS, (ours.nodes, theirs.nodes))


def _throughput(bench: Bench, ours: Trio, theirs: Trio) -> Row:
    records = bench.records(RECORDS)
    with closing(WarmTools()) as jvm:
        with_kcli = partial(produce_to_new_topic, perf_tools.ours, ours.nodes[0], records, replicas=NODES)
        with_kafka = partial(produce_to_new_topic, jvm, theirs.nodes[0], records, replicas=NODES)

        def kafkas_cpu_time() -> CpuTime:
            with measuring(jvm.pid, *(node.pid for node in theirs.nodes)) as cpu_time:
                with_kafka()
            return cpu_time

        is_warm = warm_up(kafkas_cpu_time, MAX_WARM_UP_S * bench.scale)
        runs = in_turn(bench.rounds, with_kcli, with_kafka, written=NODES * records * RECORD_BYTES)
    what = "Throughput of `producer-perf-test` with 3 replicas, each system with its own tool and brokers"
    row = throughput_row(what, Table.THREE_BROKERS, *runs)
    return row._replace(note="" if is_warm else NOT_WARM)
