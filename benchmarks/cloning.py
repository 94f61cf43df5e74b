"""Compares `kcli cluster pull` with `kcli consumer-perf-test`, which reads the same records from the same broker.

The Kafka column shows the consumer. Both times are those of the whole process; for a pull that includes syncing its
files.
"""

import shutil
from collections.abc import Iterator
from functools import partial

from benchmarks import tools
from benchmarks.bench import Bench, Row, in_turn, rates
from benchmarks.measures import MB, Ran, process
from benchmarks.throughput import BATCHES, RECORD_BYTES, topic

RECORDS = 3_000_000


def cloning(bench: Bench) -> Iterator[Row]:
    node, count = bench.ours, bench.records(RECORDS)
    empty, clone = bench.directory / "empty-clone", bench.directory / "clone"

    def pull() -> Ran:
        shutil.copytree(empty, clone)
        ran = process(tools.ours("cluster", "pull", "--dir", str(clone)))
        assert sum(path.stat().st_size for path in clone.rglob("*.log")) > count * RECORD_BYTES
        shutil.rmtree(clone)
        return ran

    for batches, configs in BATCHES.items():
        with topic(node) as name:
            source = ("--from-bootstrap-server", node.bootstrap, "--topic", name)
            process(tools.ours("cluster", "up", *source, "--dir", str(empty), "--port", "0"))
            process(tools.ours("cluster", "down", "--dir", str(empty)))
            tools.produce(tools.ours, node.bootstrap, name, count, configs)
            reading = ("--bootstrap-server", node.bootstrap, "--topic", name, "--num-records", str(count))
            consume = partial(process, tools.ours("consumer-perf-test", *reading))
            runs = in_turn(bench.rounds, pull, consume, written=count * RECORD_BYTES)
            yield rates(f"cluster pull beside consumer-perf-test, {batches}", count * RECORD_BYTES / MB, runs)
            shutil.rmtree(empty)
