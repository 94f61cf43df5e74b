"""Measures both systems in turn, round by round, so that a change of the machine's speed affects both.

A table row has two series of measurements, one value per round. Its ratio is the ratio of the medians. The spread of
the per-round ratios shows how reliable that ratio is.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from enum import StrEnum
from pathlib import Path
from statistics import median
from typing import NamedTuple

from benchmarks.support.measures import level
from benchmarks.support.stock_kafka import StockKafka
from tests.support.servers.broker import Broker
from tests.support.servers.nodes import Node

# The data of one round is deleted before the next round.
QUICK_DELETION = {"log.segment.delete.delay.ms": "100", "log.initial.task.delay.ms": "100"}
Figures = tuple[Sequence[float], Sequence[float]]  # ours and Kafka's, one value per round


class Unavailable(Exception):
    """A program that a part needs is not installed; the message says how to get it."""


class Table(StrEnum):
    """A table of docs/performance.md, with the titles of its two sides."""

    columns: tuple[str, ...]

    def __new__(cls, name: str, *columns: str) -> Table:
        table = str.__new__(cls, name)
        table._value_ = name
        table.columns = columns
        return table

    TOOLS = "tools", "kcli", "Apache Kafka"
    KCAT = "kcat", "kcli", "kcat"
    PERF_TESTS = "perf_tests", "kcli", "Apache Kafka"
    TOOL_CPU = "tool_cpu", "kcli", "Apache Kafka"
    BROKER = "broker", "kcli", "Apache Kafka"
    BROKER_CPU = "broker_cpu", "kcli", "Apache Kafka"
    THREE_BROKERS = "three_brokers", "kcli", "Apache Kafka"
    WIDE_TOPIC = "wide_topic", "kcli", "kcat"
    SEARCH = "search", "kcli", "kcat and grep"
    TYPED_RECORDS = "typed_records", "kcli", "confluent-kafka"
    LINES = "lines", "kcli", "kcat"
    COPY = "copy", "kcli", "two kcat processes"
    LIBRDKAFKA = "librdkafka", "kcli", "librdkafka"
    SQL = "sql", "kcli sql", "DuckDB"
    PLANNER = "planner"


class Row(NamedTuple):
    """One line of the results, with a figure for each round.

    more_is_better  it is a throughput, and not a time or a size
    table           where docs/performance.md shows it
    """

    what: str
    unit: str
    figures: Figures  # Kafka's series is empty if Kafka has no equivalent
    more_is_better: bool = False
    note: str = ""
    table: Table | None = None

    @property
    def ratio(self) -> float:
        """How many times better our result is."""
        return self._better(*map(median, self.figures))

    @property
    def spread(self) -> tuple[float, float]:
        """The worst and the best round's ratio."""
        ratios = [self._better(*pair) for pair in zip(*self.figures, strict=True)]
        return min(ratios), max(ratios)

    def _better(self, ours: float, theirs: float) -> float:
        first, second = (ours, theirs) if self.more_is_better else (theirs, ours)
        return first / second if second else float("inf")

    def __str__(self) -> str:
        ours, theirs = self.figures
        start = f"{self.what:52}  {median(ours):10.2f} "
        note = f"  {self.note}" if self.note else ""
        if not theirs:
            return f"{start}{'-':>10} {self.unit}{note}"
        low, high = self.spread
        spread = f"({low:.1f}..{high:.1f})"
        return f"{start}{median(theirs):10.2f} {self.unit:4} {self.ratio:6.2f}x {spread:14}{note}".rstrip()


def in_turn[T](
    rounds: int, ours: Callable[[], T], theirs: Callable[[], T], *, written: int = 0
) -> tuple[list[T], list[T]]:
    """Call both sides alternately, `rounds` times, and return the results of each side.

    written  bytes that a call writes, if that is a lot; the machine is then reset to the same state for each call
    """
    runs = in_turns(rounds, {"ours": ours, "theirs": theirs}, written=written)
    return runs["ours"], runs["theirs"]


def in_turns[K, T](rounds: int, sides: Mapping[K, Callable[[], T]], *, written: int = 0) -> dict[K, list[T]]:
    """The same as `in_turn`, for any number of sides."""
    runs: dict[K, list[T]] = {key: [] for key in sides}
    for _ in range(rounds):
        for key, call in sides.items():
            if written:
                level(written)
            runs[key].append(call())
    return runs


def figures_of[T](runs: tuple[Sequence[T], Sequence[T]], pick: Callable[[T], float]) -> Figures:
    """Return one figure from each run of both sides."""
    ours, theirs = runs
    return [pick(run) for run in ours], [pick(run) for run in theirs]


class Bench:
    """The context of a benchmark section: its directory, its scale, and a lazily started node of each system."""

    def __init__(self, stack: ExitStack, directory: Path, rounds: int, scale: float, *, is_smoke: bool) -> None:
        self.is_smoke = is_smoke  # the figures will not be published
        self.rounds = rounds
        self.scale = scale
        self.directory = directory
        self.stack = stack
        self._nodes: dict[type[Node], Node] = {}

    def records(self, count: int) -> int:
        """Return `count` scaled by the benchmark's scale, but at least 1000."""
        return max(1000, int(count * self.scale))

    @property
    def ours(self) -> Node:
        return self._node(Broker)

    @property
    def theirs(self) -> Node:
        return self._node(StockKafka)

    def _node(self, kind: type[Node]) -> Node:
        if kind not in self._nodes:
            self._nodes[kind] = self.stack.enter_context(kind(self.directory / kind.__name__, QUICK_DELETION))
        return self._nodes[kind]


Section = Callable[[Bench], Iterator[Row]]
