"""The CPU time of a search in small compressed batches, beside kcat piped into grep. Both use a kcli broker."""

import json
import shlex
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import cycle, islice
from random import Random

from confluent_kafka import Producer

from benchmarks import kcat
from benchmarks.applications import KEY_COUNT, json_values
from benchmarks.support import perf_tools
from benchmarks.support.measures import WAIT_S, output
from benchmarks.support.rounds import Bench, Row, Table, in_turn
from tests.support.workloads.clients import create_topic

RECORDS = 300_000
PARTITIONS = 12
BATCH_RECORDS = 2
FIELDS = ("-f", r"record %k %s\n")


def small_batches(bench: Bench) -> Iterator[Row]:
    kcat.version()
    bootstrap = bench.ours.bootstrap
    topic = create_topic(bootstrap, partitions=PARTITIONS)
    values = list(islice(cycle(json_values()), bench.records(RECORDS)))
    fill(bootstrap, topic, values, compression="lz4")
    text = json.loads(values[0])["payment_id"]
    matches = sum(text in value for value in values)
    ours = perf_tools.ours(
        "consume", topic, "-b", bootstrap, "--from-beginning", "--until", "latest", "--grep", text, *FIELDS
    )
    configs = ("-X", "check.crcs=true", "-X", f"queued.min.messages={RECORDS}")
    reading = ["kcat", "-C", "-q", "-e", "-b", bootstrap, "-t", topic, "-o", "beginning", *configs, *FIELDS]
    theirs = ["sh", "-c", f"{shlex.join(reading)} | grep -F {text}"]
    figures = in_turn(bench.rounds, partial(_search, ours, matches), partial(_search, theirs, matches))
    what = f"`consume --grep`, {len(values):,} records in lz4 batches of {BATCH_RECORDS}"
    yield Row(what, "s", figures, table=Table.SEARCH)


def fill(bootstrap: str, topic: str, values: Sequence[str], *, compression: str) -> None:
    """Write the batches that an application writes if it sends keyed records as they come."""
    producer = Producer(
        {
            "bootstrap.servers": bootstrap,
            "batch.num.messages": BATCH_RECORDS,
            "compression.type": compression,
            "queue.buffering.max.messages": len(values),
        }
    )
    rng = Random(0)
    for value in values:
        producer.produce(topic, value, f"account-{rng.randrange(KEY_COUNT)}")
    assert not producer.flush(WAIT_S), "not all records were stored"


def _search(command: Sequence[str], matches: int) -> float:
    """Return the CPU seconds of a search, which has to print this many records."""
    text, cpu_s = output(command)
    printed = sum(line.startswith("record ") for line in text.splitlines())
    assert printed == matches, f"{printed} of {matches} records:\n{text[-2000:]}"
    return cpu_s
