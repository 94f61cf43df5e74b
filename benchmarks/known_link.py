"""python -m benchmarks.known_link: check the figures of each benchmark behind a link of known delay and bandwidth.

The link is so slow that it determines all figures, and the CPUs do not. So the cases run at the same time, each with
its own link and broker.
"""

import json
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from benchmarks.parts import say
from benchmarks.support import perf_tools
from benchmarks.support.measures import output
from tests.support.servers.broker import Broker
from tests.support.servers.link import Link
from tests.support.workloads.clients import create_topic

# Throughput is measured behind a link that carries 100 records a second. Five batches of 16 KB in flight fill it.
NARROW = {"round_trip_s": 0.1, "bytes_per_s": 100_000}
# Latency is measured behind a distant link, with few and small records.
DISTANT = {"round_trip_s": 1.5}
TOLERANCE = 0.1
TIMEOUT_S = 600
TOPIC = "calibration"
PRODUCE = "perf produce --duration 30s --warmup-time 5s"
OVERLOAD = f"{PRODUCE} -X buffer.memory=1000000"
NO_IDEMPOTENCE = "-X enable.idempotence=false -X acks=1"
SMALL = "--record-size 10 -X linger.ms=0"


class Case(NamedTuple):
    """A command line, the path of a figure in its JSON result, and the range of values that the link implies.

    nearby  options of a producer that writes to the topic without the link; with --duration, it runs during the case
    """

    link: Mapping[str, float]
    line: str
    path: str
    expected: Sequence[float]
    nearby: str = ""


CASES = (
    Case(NARROW, OVERLOAD, "steady.records_per_s", [100]),
    Case(NARROW, f"{OVERLOAD} --throughput 300", "steady.records_per_s", [100]),
    Case(NARROW, f"{OVERLOAD} --producers 2", "steady.records_per_s", [100]),
    # With its defaults, kafka-python does not fill the link.
    Case(NARROW, f"{PRODUCE} --throughput 120 --client kafka-python {NO_IDEMPOTENCE}", "steady.records_per_s", [100]),
    Case(NARROW, "perf sweep --num-records 2000 --acks 1 --batch-sizes 16384", "runs.0.records_per_s", [100]),
    Case(NARROW, "perf max --p99 2s --duration 20s --max-rate 200", "records_per_second", [100]),
    Case(NARROW, "perf consume --warmup-time 10s --timeout 60000", "steady.records_per_s", [100], "--num-records 4k"),
    Case(
        NARROW,
        "share-consumer-perf-test --num-records 10k --timeout 60000",
        "records_per_s",
        [100],
        "--num-records 10k",
    ),
    # If the first record waited a round trip for a connection or a producer id, the average would be a fifth higher.
    Case(DISTANT, f"perf produce --num-records 5 --throughput 0.5 {SMALL}", "latency_ms.avg", [1500]),
    # On average, a record waits half a round trip for the next fetch, whose response takes another half.
    Case(
        DISTANT,
        "perf consume --latency --from-latest --duration 60s --warmup-time 15s --timeout 60000",
        "steady.end_to_end_ms.p50",
        [1500],
        f"--duration 10m --throughput 20 {SMALL}",
    ),
    # The same, after half a round trip to the broker.
    Case(DISTANT, f"perf mixed --num-records 150 --throughput 2.3 {SMALL}", "end_to_end_ms.p50", [2250]),
    # As in Kafka's tool, a fetch leaves with the record and does not wait. If it arrives first, another one follows.
    Case(DISTANT, "e2e-latency --num-records 20 --record-size 10", "latency_ms.avg", [1500, 3000]),
)


def calibrate(cases: Sequence[Case] = CASES) -> bool:
    """Print the figure of each case, and return whether all are within the tolerance."""
    with ThreadPoolExecutor(len(cases)) as pool:
        return all([*pool.map(_check, cases)])


def _run(case: Case) -> subprocess.CompletedProcess[bytes]:
    with tempfile.TemporaryDirectory() as directory, Link(**case.link) as link, ExitStack() as stack:
        node = Broker(Path(directory))
        far_address = link.add_listener(node)
        stack.enter_context(node)
        create_topic(node.bootstrap, TOPIC)
        if case.line.startswith("share"):
            earliest = ("--group", "perf-share-consumer", "--add-config", "share.auto.offset.reset=earliest")
            output(perf_tools.ours("configs", "--alter", *earliest, "-b", node.bootstrap))
        nearby = perf_tools.ours("perf", "produce", TOPIC, *case.nearby.split(), "-b", node.bootstrap)
        if "--duration" in case.nearby:
            stack.callback(stack.enter_context(subprocess.Popen(nearby, stdout=subprocess.DEVNULL)).kill)
        elif case.nearby:
            output(nearby)
        command = perf_tools.ours(*case.line.split(), TOPIC, "-b", far_address, "--json")
        return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT_S, check=False)


def _check(case: Case) -> bool:
    run = _run(case)
    if run.returncode:
        say(f"{case.line}\n    failed: {run.stderr.decode()[-2000:]}")
        return False
    figure = json.loads(run.stdout)
    for step in case.path.split("."):
        figure = figure[int(step) if step.isdigit() else step]
    agrees = (1 - TOLERANCE) * min(case.expected) <= figure <= (1 + TOLERANCE) * max(case.expected)
    expected = " to ".join(map(str, case.expected))
    say(f"{case.line}\n    {case.path}: {figure:.0f} for {expected}{'' if agrees else '  differs'}")
    return agrees


if __name__ == "__main__":
    sys.exit(0 if calibrate() else 1)
