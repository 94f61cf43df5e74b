"""console-consumer --grep, compared with printing the same records and with searching in kcat and kcl."""

import random
import shlex
import shutil
from collections.abc import Iterator
from functools import partial

from benchmarks import tools
from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import process
from benchmarks.throughput import topic

RECORDS, RECORD_BYTES, PARTITIONS = 2_000_000, 100, 4
ONE_IN, TEXT = 10_000, "order-4711"  # one record in ONE_IN contains TEXT


def search(bench: Bench) -> Iterator[Row]:
    """Measure search speed in thousands of records per second, including process startup."""
    node, count = bench.ours, bench.records(RECORDS)
    with topic(node, PARTITIONS) as name:
        connection = ("--bootstrap-server", node.bootstrap, "--topic", name)
        process(tools.ours("console-producer", *connection), _lines(count))
        printing = shlex.join(tools.ours("console-consumer", *connection, "--from-beginning", "--until", "latest"))
        others = {
            "our plain printing": printing,
            "kcat piped into grep": f"kcat -C -b {node.bootstrap} -t {name} -e -q | grep -F {TEXT}",
            "kcl consume -G": f"kcl -B {node.bootstrap} consume {name} -o :end -G v:{TEXT}",
        }

        def rate(command: str) -> float:
            return count / process(["sh", "-c", f"{command} > /dev/null"]).seconds / 1000

        for label, command in others.items():
            if command is printing or shutil.which(command.split()[0]):
                figures = in_turn(bench.rounds, partial(rate, f"{printing} --grep {TEXT}"), partial(rate, command))
                yield Row(f"--grep, {count:,} records of 100 bytes", "k/s", figures, True, note=f"beside {label}")


def _lines(count: int) -> bytes:
    rng = random.Random(0)
    texts = [rng.randbytes(RECORD_BYTES // 2).hex() for _ in range(ONE_IN)]
    texts[0] = TEXT + texts[0][len(TEXT) :]
    return "".join(f"{texts[index % ONE_IN]}\n" for index in range(count)).encode()
