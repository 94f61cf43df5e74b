"""python -m benchmarks.fast_paths: what each fast path of our broker gains, by switching it off.

Clusters of our own nodes, one as it is and one for each path without it, do the same work in turn. What counts is the
CPU time of the broker processes for each GB: other work on the machine spoils it least.
"""

import argparse
import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from pathlib import Path
from statistics import median, quantiles
from time import sleep
from typing import NamedTuple

from benchmarks.parts import say
from benchmarks.support import perf_tools
from benchmarks.support.loads import BATCHES, RECORD_BYTES, topic
from benchmarks.support.measures import fetch
from benchmarks.support.rounds import QUICK_DELETION
from benchmarks.support.three_nodes import Trio
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node
from tests.support.workloads.clients import create_topic

WRITTEN, READ, REPLICATED = 400_000, 400_000, 200_000  # records
SETTLED_S = 3
TO_READ = "to-read"
AS_IT_IS = ""
Figures = dict[str, float]  # keyed by the name of the measurement


class Cluster(NamedTuple):
    nodes: Sequence[Node]
    bootstrap: str

    @property
    def cpu_s(self) -> float:
        """The nodes' total CPU seconds, at nanosecond resolution.

        `measures.cpu_s` resolves only hundredths of a second.
        """
        threads = [thread for node in self.nodes for thread in Path(f"/proc/{node.pid}/task").iterdir()]
        return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9

    def create(self, *names: str) -> None:
        for name in names:
            create_topic(self.bootstrap, name, 1, len(self.nodes))


class Work(NamedTuple):
    """A workload that exercises some fast paths on a cluster of `nodes` nodes; `prepare` creates its data."""

    paths: Sequence[str]
    nodes: int
    do: Callable[[Cluster, float], Figures]
    prepare: Callable[[Cluster, float], None] = lambda cluster, scale: None


def write(cluster: Cluster, scale: float) -> Figures:
    """Produce to a new topic, with acks=all if it is replicated, and return the brokers' CPU cost."""
    replicas = len(cluster.nodes)
    count, acks = int((WRITTEN if replicas == 1 else REPLICATED) * scale), 1 if replicas == 1 else "all"
    figures = Figures()
    for label, configs in BATCHES.items():
        with topic(cluster.nodes[0], replicas=replicas) as name:
            start = cluster.cpu_s
            perf_tools.produce(perf_tools.ours, cluster.bootstrap, name, count, {**configs, "acks": acks})
            figures[f"produce, {label}, {replicas} replicas: CPU s/GB"] = (cluster.cpu_s - start) / _gb(count)
    return figures


def fill(cluster: Cluster, scale: float) -> None:
    cluster.create(TO_READ)
    perf_tools.produce(perf_tools.ours, cluster.bootstrap, TO_READ, int(READ * scale), BATCHES["16 KB batches"])


def read(cluster: Cluster, scale: float) -> Figures:
    """Read a topic, with our consumer and with librdkafka's."""
    count, figures = int(READ * scale), Figures()
    for client, consume in {"our consumer": _ours, "librdkafka": _librdkafka}.items():
        start = cluster.cpu_s
        seconds = consume(cluster, count)
        figures[f"consume, {client}: CPU s/GB"] = (cluster.cpu_s - start) / _gb(count)
        figures[f"consume, {client}: s/GB"] = seconds / _gb(count)
    return figures


def _ours(cluster: Cluster, count: int) -> float:
    return (
        count
        / perf_tools.consume(perf_tools.ours, cluster.bootstrap, TO_READ, count, perf_tools.COUNT_ONLY).records_per_s
    )


def _librdkafka(cluster: Cluster, count: int) -> float:
    return fetch(cluster.nodes[0], TO_READ, count)


def _gb(records: int) -> float:
    return records * RECORD_BYTES / 1e9


WORKS = {
    "write": Work(("produce",), 1, write),
    "read": Work(("consumer-fetch",), 1, read, fill),
    "replicate": Work(("follower-fetch", "fetch-from-leader"), 3, write),
}


def measured(work: Work, rounds: int, scale: float, directory: Path) -> Iterator[dict[str, Figures]]:
    """Yield each round's figures, keyed by the fast path that was disabled."""
    with ExitStack() as stack:
        clusters: dict[str, Cluster] = {}
        for off in (AS_IT_IS, *work.paths):
            configs = {**QUICK_DELETION, "fast.paths.off": off}
            if work.nodes == 1:
                node = stack.enter_context(Broker(directory / f"without-{off}", configs))
                clusters[off] = Cluster([node], node.bootstrap)
            else:
                trio = stack.enter_context(Trio(Broker, directory / f"without-{off}", configs))
                clusters[off] = Cluster(trio.nodes, trio.bootstrap)
            work.prepare(clusters[off], scale)
        sleep(SETTLED_S)
        for number in range(rounds + 1):
            costs = {off: work.do(cluster, scale) for off, cluster in clusters.items()}
            if number:  # the first round is a warm-up
                yield costs


def table(rounds: Sequence[dict[str, Figures]]) -> Iterator[str]:
    """Yield report lines: each figure's median and best round, and the ratio with each fast path disabled."""
    for label in rounds[0][AS_IT_IS]:
        with_all = [figures[AS_IT_IS][label] for figures in rounds]
        yield f"{label:48} {median(with_all):8.2f} {min(with_all):8.2f}"
        for off in rounds[0]:
            if off != AS_IT_IS:
                without = [figures[off][label] for figures in rounds]
                ratios = [slow / fast for slow, fast in zip(without, with_all, strict=True)]
                low, _, high = quantiles(ratios, n=4) if len(ratios) > 1 else ratios * 3
                line = f"    without {off:36} {median(without):8.2f} {min(without):8.2f}"
                yield f"{line} {median(ratios):6.2f}x ({low:.2f}..{high:.2f}) {min(without) / min(with_all):6.2f}x"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.fast_paths", description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--scale", type=float, default=1.0)
    parser.add_argument("--only", choices=WORKS, action="append")
    options = parser.parse_args()
    say("Median and best round; how many times as much without a path: median (half of the rounds), best")
    for name in options.only or WORKS:
        rounds: list[dict[str, Figures]] = []
        with tempfile.TemporaryDirectory(prefix="kcli-fast-paths-") as directory:
            for figures in measured(WORKS[name], options.rounds, options.scale, Path(directory)):
                rounds.append(figures)
                say(f"{name}, round {len(rounds)} of {options.rounds}")
        for line in table(rounds):
            say(line)


if __name__ == "__main__":
    main()
