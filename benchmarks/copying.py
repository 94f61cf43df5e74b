"""kcli copy within one broker, compared with the rate at which kcli's consumer-perf-test reads the same topic."""

import json
import os
from collections.abc import Iterator
from functools import partial
from unittest.mock import patch

from benchmarks import tools
from benchmarks.bench import Bench, Row, in_turn
from benchmarks.measures import output
from benchmarks.throughput import BATCHES, LARGE, RECORD_BYTES, lines, topic

RECORDS, PARTITIONS = 1_000_000, 4


def copy(bench: Bench) -> Iterator[Row]:
    """Measure the copy rate in thousands of records per second, without the startup of either process."""
    file, count, node = bench.directory / "lines.txt", bench.records(RECORDS), bench.ours
    file.write_text("\n".join(lines()))
    bench.stack.enter_context(patch.dict(os.environ, XDG_STATE_HOME=str(bench.directory)))

    def copied(source: str, options: tuple[str, ...]) -> float:
        with topic(node, PARTITIONS) as target:
            arguments = (source, "--to-topic", target, "--bootstrap-server", node.bootstrap, "--output", "json")
            text, _ = output(tools.ours("copy", *arguments, *options))
        result = json.loads(text[text.index("{") :])["result"]
        assert result["records"] == count
        return count / result["seconds"] / 1000

    def consumed(source: str) -> float:
        return tools.consume(tools.ours, node.bootstrap, source, count).records_per_s / 1000

    for name, configs in {**BATCHES, "zstd": {**LARGE, "compression.type": "zstd"}}.items():
        with topic(node, PARTITIONS) as source:
            tools.produce(tools.ours, node.bootstrap, source, count, configs, payload=("--payload-file", str(file)))
            for options in ((), ("--no-verify",)):
                sides = partial(copied, source, options), partial(consumed, source)
                figures = in_turn(bench.rounds, *sides, written=count * RECORD_BYTES)
                what = f"{' '.join(('copy', *options))}, {name}"
                yield Row(what, "k/s", figures, True, note="beside our consumer-perf-test, not Kafka's")
