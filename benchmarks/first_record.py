"""Measures the time from an empty directory to the first record that a group reads.

A test with a dedicated cluster waits this long.
"""

import tempfile
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from time import monotonic

from confluent_kafka import Consumer

from benchmarks.support.rounds import Bench, Row, Table, in_turn
from benchmarks.support.stock_kafka import StockKafka
from kcli.testing import Cluster
from tests.support.workloads.clients import WAIT_S, produce


def first_record(bench: Bench) -> Iterator[Row]:
    """Measure the time to the first record.

    Apache Kafka also gets group.initial.rebalance.delay.ms=0, or it would take 3 s more.
    """

    def ours() -> float:
        began = monotonic()
        with Cluster(tempfile.mkdtemp(dir=bench.directory)) as cluster:
            _write_and_read(cluster.bootstrap)
            return monotonic() - began

    def theirs() -> float:
        began = monotonic()
        with StockKafka(Path(tempfile.mkdtemp(dir=bench.directory))) as node:
            _write_and_read(node.bootstrap)
            seconds = monotonic() - began
            node.kill()
            return seconds

    figures = in_turn(bench.rounds, ours, theirs)
    label = "Time from an empty directory to the first consumed record"
    yield Row(label, "s", figures, table=Table.BROKER)


def _write_and_read(bootstrap: str) -> None:
    produce(bootstrap, "first", [b"record"])
    configs = {"bootstrap.servers": bootstrap, "group.id": "first", "auto.offset.reset": "earliest", "log_level": 0}
    with closing(Consumer(configs | {"enable.auto.commit": False})) as consumer:
        consumer.subscribe(["first"])
        record = consumer.poll(WAIT_S)
        assert record is not None
        assert record.value() == b"record"
