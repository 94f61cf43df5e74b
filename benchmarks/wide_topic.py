"""The CPU time of the consoles beside kcat's, on a topic of thousands of partitions in librdkafka's mock cluster."""

import re
import shlex
from collections.abc import Iterator, Sequence
from functools import partial
from uuid import uuid4

from benchmarks import kcat
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from benchmarks.support.mock_cluster import mock_cluster
from benchmarks.support.rounds import Bench, Row, Table, in_turn

BROKERS = 48
MIN_BROKERS = 4
PARTITIONS = 2_000
RECORDS_PER_PARTITION = 100
VALUE_BYTES = 50
CONSUMED_TOPIC = "consumed"
PRODUCED_TOPIC = "produced"
POSITIONS = ("-f", r"record %p %o\n")


def consoles(bench: Bench) -> Iterator[Row]:
    kcat.version()
    brokers = max(MIN_BROKERS, int(BROKERS * bench.scale))
    partitions = max(brokers, int(PARTITIONS * bench.scale))
    records = partitions * RECORDS_PER_PARTITION
    bootstrap = bench.stack.enter_context(mock_cluster(brokers, (CONSUMED_TOPIC, PRODUCED_TOPIC), partitions))
    lines = bench.directory / "records.txt"
    lines.write_text("".join(f"key{number}:{number:0{VALUE_BYTES}}\n" for number in range(records)))

    def kcli_command(line: str) -> list[str]:
        return perf_tools.ours(*line.split(), "-b", bootstrap)

    def kcat_command(line: str) -> list[str]:
        return ["kcat", "-q", "-b", bootstrap, *line.split()]

    def piped(command: Sequence[str]) -> list[str]:
        return ["sh", "-c", f"cat {shlex.quote(str(lines))} | {shlex.join(command)}"]

    def consuming(what: str, our_line: str, kcat_line: str, count: int) -> Row:
        ours = partial(_consume, kcli_command(f"consume {CONSUMED_TOPIC} {our_line}"), count)
        theirs = partial(_consume, kcat_command(f"-e {kcat_line} {CONSUMED_TOPIC}"), count)
        return Row(what, "s", in_turn(bench.rounds, ours, theirs), table=Table.WIDE_TOPIC)

    metadata, _ = output(kcat_command(f"-L -t {CONSUMED_TOPIC}"))
    assert len(set(re.findall(r"leader (\d+)", metadata))) == brokers, "not every broker leads a partition"
    # Each partition gets one batch, however fast the machine is.
    output(piped(kcli_command(f"produce {CONSUMED_TOPIC} -K: -X linger.ms=60000")))
    yield consuming("`consume --last 1`", "--last 1", "-C -o -1 -t", partitions)
    yield consuming("`consume` to the end", "--until latest", "-C -o beginning -t", records)
    yield consuming(
        "`consume` to the end in a new group",
        "-g GROUP --from-beginning --until latest",
        "-G GROUP -X auto.offset.reset=earliest",
        records,
    )

    our_producer = kcli_command(f"produce {PRODUCED_TOPIC} -K: -X linger.ms=1000")
    kcat_producer = kcat_command(
        f"-P -t {PRODUCED_TOPIC} -K: -X linger.ms=1000 -X queue.buffering.max.messages={records}"
    )
    figures = in_turn(bench.rounds, lambda: output(piped(our_producer))[1], lambda: output(piped(kcat_producer))[1])
    stored = perf_tools.stored_records(bootstrap, PRODUCED_TOPIC)
    assert stored == 2 * bench.rounds * records, f"the producers have stored {stored} records"
    yield Row("`produce` with keys, from a pipe", "s", figures, table=Table.WIDE_TOPIC)


def _consume(command: Sequence[str], count: int) -> float:
    """Return the CPU seconds of a consumer, which has to print `count` different records. GROUP is a new group."""
    text, cpu_s = output([*(uuid4().hex if word == "GROUP" else word for word in command), *POSITIONS])
    positions = [line for line in text.splitlines() if line.startswith("record ")]
    assert len(positions) == len(set(positions)) == count, f"{len(positions)} of {count} records:\n{text[-2000:]}"
    return cpu_s
