"""The CPU time that `produce` and `kcat -P` need for each line. Both use a kcli broker.

A run with a few lines is subtracted on both sides, so that neither the start of a process nor connecting counts.
"""

import shlex
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import cycle, islice
from pathlib import Path
from random import Random
from typing import NamedTuple

from benchmarks import kcat
from benchmarks.applications import KEY_COUNT, json_values
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from benchmarks.support.rounds import Bench, Row, Table, in_turn
from benchmarks.tool_cpu import FEW_RECORDS, MIN_RECORDS
from tests.support.workloads.clients import create_topic

RECORDS = 500_000
KEYS = ("-K", "|")


class Case(NamedTuple):
    """Both tools take the same `options`."""

    what: str
    partitions: int
    options: Sequence[str]


CASES = (
    Case("keys, 100 partitions", 100, KEYS),
    Case("keys, 2,000 partitions, `linger.ms=1000`", 2000, (*KEYS, "-X", "linger.ms=1000")),
    Case("keys and a header, 12 partitions", 12, (*KEYS, "-H", "source=web")),
    Case("keys, lz4, 12 partitions", 12, (*KEYS, "-X", "compression.type=lz4")),
    Case("no keys, 12 partitions", 12, ()),
)


def producers(bench: Bench) -> Iterator[Row]:
    kcat.version()
    bootstrap = bench.ours.bootstrap
    count = max(MIN_RECORDS, bench.records(RECORDS))
    files = {size: _write_lines(bench.directory / f"lines-{size}", size) for size in (FEW_RECORDS, count)}

    def cost_us(command: Sequence[str], topic: str) -> float:
        stored_before = perf_tools.stored_records(bootstrap, topic)
        start_s, total_s = (
            output(["sh", "-c", f"exec {shlex.join(command)} < {shlex.quote(str(file))}"])[1] for file in files.values()
        )
        assert perf_tools.stored_records(bootstrap, topic) - stored_before == sum(files), "not all lines were stored"
        return (total_s - start_s) / (count - FEW_RECORDS) * 1e6

    kcat_configs = ("-X", "partitioner=murmur2_random", "-X", f"queue.buffering.max.messages={count}")
    for case in CASES:
        topic = create_topic(bootstrap, partitions=case.partitions)
        ours = perf_tools.ours("produce", topic, "-b", bootstrap, *case.options)
        theirs = ["kcat", "-P", "-q", "-t", topic, "-b", bootstrap, *kcat_configs, *case.options]
        figures = in_turn(bench.rounds, partial(cost_us, ours, topic), partial(cost_us, theirs, topic))
        yield Row(f"`produce`, {case.what}", "µs", figures, table=Table.LINES)


def _write_lines(path: Path, count: int) -> Path:
    rng = Random(0)
    values = islice(cycle(json_values()), count)
    path.write_text("".join(f"account-{rng.randrange(KEY_COUNT)}|{value}\n" for value in values))
    return path
