"""python -m benchmarks.monitored: the cost of monitoring for our broker (docs/reference/metrics.md).

Two nodes do the same work in turn: one without a metrics listener, and one whose metrics a monitor reads every 15 s,
as Prometheus is mostly told to. What counts is the CPU time of the processes: other work on the machine spoils
it least. Then a node with many partitions is read from.
"""

import argparse
import tempfile
import threading
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median
from time import sleep
from urllib.request import urlopen

from benchmarks.bench import AT_ONCE
from benchmarks.fast_paths import AS_IT_IS, SETTLED_S, Cluster, Figures, fill, read, table, write
from benchmarks.parts import say
from tests.support.servers.broker import Broker
from tests.support.waiting import free_port
from tests.support.workloads.clients import create_topic

EVERY_S = 15
PARTITIONS, PAGES = 10_000, 5
MONITOR = "a monitor"


def page(port: int) -> bytes:
    with urlopen(f"http://localhost:{port}/metrics") as response:
        body: bytes = response.read()
    return body


@contextmanager
def monitor(port: int) -> Iterator[None]:
    """Scrape the metrics page every EVERY_S seconds while the context is active."""
    stopped = threading.Event()

    def scrape() -> None:
        while not stopped.wait(EVERY_S):
            page(port)

    thread = threading.Thread(target=scrape)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()


def measured(rounds: int, scale: float, directory: Path) -> Iterator[dict[str, Figures]]:
    """Yield each round's figures, with and without a metrics scraper."""
    with ExitStack() as stack:
        port = free_port()
        clusters: dict[str, Cluster] = {}
        for kind, configs in {AS_IT_IS: {"metrics.listener": f"localhost:{port}"}, MONITOR: {}}.items():
            node = stack.enter_context(Broker(directory / f"node-{len(clusters)}", {**AT_ONCE, **configs}))
            clusters[kind] = Cluster([node], node.bootstrap)
            fill(clusters[kind], scale)
        stack.enter_context(monitor(port))
        sleep(SETTLED_S)
        for number in range(rounds + 1):
            # Alternate the order, because the first one runs on a colder machine.
            turn = [*clusters.items()][:: -1 if number % 2 else 1]
            rates = {kind: write(cluster, scale) | read(cluster, scale) for kind, cluster in turn}
            if number:  # the first round is a warm-up
                yield {kind: rates[kind] for kind in clusters}


def many(directory: Path) -> str:
    """Measure and describe the CPU cost of the metrics page with PARTITIONS partitions."""
    port = free_port()
    with Broker(directory, {"metrics.listener": f"localhost:{port}"}) as node:
        create_topic(node.bootstrap, "many", PARTITIONS, 1)
        sleep(SETTLED_S)
        cluster, spent = Cluster([node], node.bootstrap), list[float]()
        for _ in range(PAGES):
            start = cluster.cpu_s
            text = page(port)
            spent.append(cluster.cpu_s - start)
    line_count = text.count(b"\n")
    return f"{PARTITIONS} partitions: a page of {line_count} lines takes {median(spent) * 1000:.0f} ms of CPU time"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.monitored", description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--scale", type=float, default=1.0)
    options = parser.parse_args()
    say("With a monitor: median and best round; how many times as much without: median (half of the rounds), best")
    with tempfile.TemporaryDirectory(prefix="kcli-monitored-") as directory:
        rounds = list(measured(options.rounds, options.scale, Path(directory)))
        for line in (*table(rounds), many(Path(directory) / "many")):
            say(line)


if __name__ == "__main__":
    main()
