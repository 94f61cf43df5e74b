"""The CPU time of a copy of small batches, beside two kcat processes and a pipe. Both use a kcli broker."""

import shlex
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import cycle, islice

from benchmarks import kcat
from benchmarks.applications import json_values
from benchmarks.search import BATCH_RECORDS, PARTITIONS, fill
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from benchmarks.support.rounds import Bench, Row, Table, in_turn
from tests.support.workloads.clients import create_topic

RECORDS = 200_000


def small_batches(bench: Bench) -> Iterator[Row]:
    kcat.version()
    bootstrap = bench.ours.bootstrap
    source = create_topic(bootstrap, partitions=PARTITIONS)
    count = bench.records(RECORDS)
    fill(bootstrap, source, list(islice(cycle(json_values()), count)), compression="none")

    def ours(destination: str) -> list[str]:
        return perf_tools.ours("copy", source, "--to-topic", destination, "--yes", "-b", bootstrap)

    def theirs(destination: str) -> list[str]:
        command = ["kcat", "-q", "-b", bootstrap, "-K:"]
        configs = ("-X", "check.crcs=true", "-X", f"queued.min.messages={count}")
        reading = [*command, "-C", "-e", "-t", source, "-o", "beginning", *configs]
        writing = [*command, "-P", "-t", destination, "-X", f"queue.buffering.max.messages={count}"]
        return ["sh", "-c", f"{shlex.join(reading)} | {shlex.join(writing)}"]

    def copy(command: Callable[[str], Sequence[str]]) -> float:
        destination = create_topic(bootstrap, partitions=PARTITIONS)
        _, cpu_s = output(command(destination))
        assert perf_tools.stored_records(bootstrap, destination) == count, "not all records were copied"
        return cpu_s

    figures = in_turn(bench.rounds, partial(copy, ours), partial(copy, theirs))
    yield Row(f"`copy`, {count:,} records in uncompressed batches of {BATCH_RECORDS}", "s", figures, table=Table.COPY)
