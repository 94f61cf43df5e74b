"""The combinations of `kcli perf sweep`, and which of them is the best."""

from collections.abc import Mapping
from typing import NamedTuple

from kcli.perf.model import RunStats, per_second

CLOSE_SHARE = 0.1  # a runner-up within this share of the best figure may win another sweep
REACHED_SHARE = 0.95  # of a target throughput


class Combination(NamedTuple):
    """The configs of one run. `linger_ms` is None if the sweep does not vary it."""

    compression: str
    acks: str
    batch_size: int
    linger_ms: int | None = None

    def __str__(self) -> str:
        linger = "" if self.linger_ms is None else f", linger.ms {self.linger_ms}"
        return f"{self.compression}, acks {self.acks}, batch.size {self.batch_size}{linger}"

    @property
    def configs(self) -> dict[str, str]:
        configs = {"compression.type": self.compression, "acks": self.acks, "batch.size": str(self.batch_size)}
        return configs if self.linger_ms is None else configs | {"linger.ms": str(self.linger_ms)}


class Ranking(NamedTuple):
    """The index of the best run, and that of the runner-up if it is close."""

    best: int
    close_runner_up: int | None


def reaches(stats: RunStats, throughput: float) -> bool:
    """Whether a run has kept up with its target. Its time includes the wait for its backlog, as in the table."""
    return per_second(stats.records, stats.elapsed_ms) >= REACHED_SHARE * throughput


def rank(runs: Mapping[int, RunStats], *, is_paced: bool) -> Ranking | None:
    """Rank runs by their throughput, or paced runs by the 99th percentile of "schedule to ack"; None without runs."""
    figures = {
        index: (stats.from_due.p99_ms or 0.0) if is_paced else per_second(stats.records, stats.elapsed_ms)
        for index, stats in runs.items()
    }
    if not figures:
        return None
    best, *others = sorted(figures, key=figures.__getitem__, reverse=not is_paced)
    is_close = others and abs(figures[others[0]] - figures[best]) <= CLOSE_SHARE * figures[best]
    return Ranking(best, others[0] if is_close else None)
