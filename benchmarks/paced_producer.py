"""python -m benchmarks.paced_producer: how closely `kcli produce --rate` keeps its rate, by the broker's timestamps.

It exits with 1 if a rate is missed by more than 5%.
"""

import argparse
import sys
import tempfile
from collections import Counter
from pathlib import Path

from benchmarks.parts import say
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from tests.support.servers.broker import Broker

RATES = (20, 1_000, 50_000)
SECONDS = 10
VALUE_BYTES = 100
WINDOW_MS = 100
TOLERANCE = 0.05


def produce(bootstrap: str, directory: Path, rate: int, count: int) -> tuple[list[int], float]:
    """Produce a file. Return the times at which the broker has appended its records, and the producer's CPU seconds."""

    def kcli_command(line: str) -> list[str]:
        return perf_tools.ours(*line.split(), "-b", bootstrap)

    topic = f"paced-{rate}"
    path = directory / f"{topic}.txt"
    path.write_text("".join(f"{number:0{VALUE_BYTES}}\n" for number in range(count)))
    output(kcli_command(f"topics create {topic} --partitions 1 --config message.timestamp.type=LogAppendTime"))
    _, cpu_s = output(["sh", "-c", '"$@" < "$0"', str(path), *kcli_command(f"produce {topic} --rate {rate}")])
    text, _ = output([*kcli_command(f"consume {topic} --until latest"), "-f", r"record %T %s\n"])
    records = [line.split() for line in text.splitlines() if line.startswith("record ")]
    assert [int(value) for _, _, value in records] == [*range(count)], "the records differ from the input"
    return [int(time_ms) for _, time_ms, _ in records], cpu_s


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.paced_producer", description=__doc__)
    parser.add_argument("--smoke", action="store_true", help="Run each rate for one second, and accept any result.")
    options = parser.parse_args()
    seconds = 1 if options.smoke else SECONDS
    has_missed = False
    say(f"| `--rate` | records/s | most records in {WINDOW_MS} ms | CPU time in {seconds} s |\n|---|---|---|---|")
    with tempfile.TemporaryDirectory(prefix="kcli-paced-") as directory, Broker(Path(directory, "broker")) as broker:
        for rate in RATES:
            times_ms, cpu_s = produce(broker.bootstrap, Path(directory), rate, rate * seconds)
            reached_rate = 1000 * (len(times_ms) - 1) / (times_ms[-1] - times_ms[0])
            windows = Counter((time_ms - times_ms[0]) // WINDOW_MS for time_ms in times_ms)
            say(f"| {rate:,} | {reached_rate:,.1f} | {max(windows.values()):,} | {cpu_s:.2f} s |")
            has_missed |= abs(reached_rate / rate - 1) > TOLERANCE
    return int(has_missed and not options.smoke)


if __name__ == "__main__":
    sys.exit(main())
